package org.haarbiter.agent.engine.mysql.mariadb;

import static org.haarbiter.agent.engine.mysql.client.MysqlConnection.FIRST_EVENT_OFFSET;
import static org.haarbiter.common.model.position.MariadbGtidSet.parse;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ResumableQuery;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/**
 * Finds the unapplied transactions in the relay logs of a restarted MariaDB replica. A busy replica's logs can take
 * longer than one command may, so a scan continues where it has timed out. Not thread-safe.
 */
final class MariadbRelayLogScan {
    private static final MariadbGtidSet EMPTY = parse("");

    /** Relay logs larger than this are read only from where the applier stopped: reading a whole log takes too long. */
    private static final long MAX_FULL_SCAN_BYTES = 64 << 20;

    /** An event has the whole text of a client's statement. These limits keep a page within 2 MB. */
    private static final int MAX_PAGE_EVENTS = 1_000;

    private static final int MAX_ROW_BYTES = 2_000;
    private static final int UNREADABLE_LOG = 1220;
    private static final Pattern GTID = Pattern.compile("\\d+-\\d+-\\d+");
    private static final Pattern LOG_NAME = Pattern.compile("(.*\\.)(\\d+)");

    /**
     * What a scan's result depends on.
     *
     * @param instance identifies the server process
     * @param log the relay log in which the applier has stopped, at {@code offset}
     * @param totalBytes the size of all relay logs
     */
    record Start(String instance, MariadbGtidSet applied, String log, long offset, long totalBytes) {}

    /**
     * The result of a scan.
     *
     * @param complete true if the logs continue the applied position without a gap, and replication has not run since
     *     the restart
     * @param log the relay log in which the first unapplied transaction begins, at {@code offset}
     */
    record Backlog(boolean complete, MariadbGtidSet unapplied, String log, long offset) {}

    private final Start start;
    private String log;
    private long pageOffset;
    private int pageEvents = MAX_PAGE_EVENTS;

    /** The number of events that have been read from {@link #log}. */
    private long eventCount;

    private boolean onlyFormatEvents = true;

    /** True if the last log that was read is a later one, with only the events that the server writes at startup. */
    private boolean untouched;

    /** True if there is no gap between the applied position and the logs. */
    private boolean contiguous;

    private MariadbGtidSet unapplied = EMPTY;
    private String unappliedLog = "";
    private long unappliedOffset;

    /** True if the current transaction is a single statement, which no COMMIT follows. */
    private boolean singleStatement;

    /**
     * The current unapplied transaction. The last one in the logs may be partial, in which case it was never
     * acknowledged.
     */
    private MariadbGtidSet openTransaction = EMPTY;

    MariadbRelayLogScan(Start start) {
        this.start = start;
        this.log = start.log();
        this.pageOffset = start.totalBytes() <= MAX_FULL_SCAN_BYTES ? FIRST_EVENT_OFFSET : start.offset();
    }

    Start start() {
        return start;
    }

    /**
     * Reads the rest of the logs.
     *
     * @throws IllegalArgumentException if an event is damaged
     */
    Backlog finish(CommandRunner commands, Deadline deadline) throws EngineException, MysqlException {
        for (Matcher name = LOG_NAME.matcher(log); name.matches(); name = LOG_NAME.matcher(log)) {
            boolean first = log.equals(start.log());
            if (!readLog(commands, deadline)) {
                if (first) {
                    throw MysqlException.rejected(UNREADABLE_LOG, log + " is missing");
                }
                break;
            }
            untouched = onlyFormatEvents && !first;
            String number = Long.toString(Long.parseLong(name.group(2)) + 1);
            log = name.group(1) + "0".repeat(Math.max(0, name.group(2).length() - number.length())) + number;
            pageOffset = FIRST_EVENT_OFFSET;
            eventCount = 0;
            onlyFormatEvents = true;
        }
        return new Backlog(untouched && contiguous, unapplied, unappliedLog, unappliedOffset);
    }

    /** Reads the rest of the current log. Returns false if there is no such log. */
    private boolean readLog(CommandRunner commands, Deadline deadline) throws EngineException, MysqlException {
        while (true) {
            QueryResult events = readPage(commands, deadline);
            if (events == null) {
                return false;
            }
            if (events.isEmpty() && pageOffset == FIRST_EVENT_OFFSET) {
                // Every log starts with a format description, unless the server was killed while deleting it.
                throw MysqlException.rejected(UNREADABLE_LOG, log + " is empty");
            }
            // No column has the offset of the next event, so a page begins with the last event of the one before.
            for (int row = eventCount == 0 ? 0 : 1; row < events.size(); row++) {
                onEvent(events, row);
            }
            if (events.size() < pageEvents) {
                return true;
            }
            pageOffset = Long.parseLong(events.text(pageEvents - 1, "Pos"));
            pageEvents = Math.min(MAX_PAGE_EVENTS, 2 * pageEvents);
        }
    }

    /** Null if there is no such log. */
    private @Nullable QueryResult readPage(CommandRunner commands, Deadline deadline)
            throws EngineException, MysqlException {
        String sql =
                "SHOW RELAYLOG EVENTS IN " + SqlLiterals.quote(log) + " FROM " + pageOffset + " LIMIT " + pageEvents;
        try {
            return commands.tryRun(new ResumableQuery(sql, MAX_ROW_BYTES), deadline)
                    .get(0);
        } catch (MysqlException e) {
            // A damaged log has the same code. The server does not translate this part of the message.
            if (e.code() == UNREADABLE_LOG
                    && pageOffset == FIRST_EVENT_OFFSET
                    && String.valueOf(e.getMessage()).contains("Could not find target log")) {
                return null;
            }
            // A page of large events may never fit into one timeout.
            pageEvents = Math.max(2, pageEvents / 4);
            throw e;
        }
    }

    private void onEvent(QueryResult events, int row) {
        String type = events.text(row, "Event_type");
        String info = events.text(row, "Info");
        eventCount++;
        onlyFormatEvents &= type.equals("Format_desc") || type.equals("Start_encryption");
        if (type.startsWith("X") || (type.startsWith("Query") && endsTransaction(info))) {
            onTransactionEnd();
        } else if (type.equals("Gtid")) {
            singleStatement = !info.startsWith("BEGIN") && !info.startsWith("XA START");
            onGtid(gtidsIn(info), events.number(row, "Pos", 0));
        } else if (type.equals("Gtid_list") && !info.endsWith(QueryResult.TRUNCATED)) {
            contiguous |= start.applied().covers(gtidsIn(info));
        }
    }

    /** True if the statement ends its transaction. An InnoDB transaction ends with an event of its own. */
    private boolean endsTransaction(String statement) {
        return singleStatement || statement.endsWith("COMMIT") || statement.endsWith("ROLLBACK");
    }

    private static MariadbGtidSet gtidsIn(String info) {
        return GTID.matcher(info).results().map(gtid -> parse(gtid.group())).reduce(EMPTY, MariadbGtidSet::union);
    }

    private void onGtid(MariadbGtidSet gtids, long offset) {
        onTransactionEnd();
        MariadbGtidSet applied = start.applied();
        if (applied.covers(gtids)) {
            contiguous = true;
            return;
        }
        if (unapplied.isEmpty()) {
            // Check that it directly follows the applied position.
            contiguous |= applied.canResumeFrom(gtids.predecessor()) && !applied.canResumeFrom(gtids);
            unappliedLog = log;
            unappliedOffset = offset;
        }
        openTransaction = gtids;
    }

    private void onTransactionEnd() {
        unapplied = unapplied.union(openTransaction);
        openTransaction = EMPTY;
    }
}
