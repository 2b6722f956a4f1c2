package org.haarbiter.agent.engine.mysql;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.PositionKind;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recovers the changes that a MariaDB replica had received but not applied when its server ended. They are in the relay logs, and
 * the next START SLAVE drops them, though they were acknowledged. After an outage of all servers they may be all that is left of the
 * newest writes. So they are applied first, from the place in the logs where the server stopped. That works by files only, not by
 * GTIDs (as {@link MariadbDelay} says, too).
 *
 * <p>One command at a time; {@link #received} and {@link #lostMillis} from any thread.
 */
final class MariadbRelayLogRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbRelayLogRecovery.class);
    private static final String OPERATION = "applying what was received before the restart";
    private static final MariadbGtidSet EMPTY = parse("");

    /** Relay logs larger than this are read only from where the applier stopped: reading a whole log takes too long. */
    private static final long MAX_FULL_SCAN_BYTES = 64 << 20;

    private static final int PAGE_SIZE = 5_000;
    private static final int FIRST_EVENT_OFFSET = 4;
    private static final int NO_SUCH_LOG = 1220;
    private static final Pattern GTID = Pattern.compile("\\d+-\\d+-\\d+");
    private static final Pattern LOG_NAME = Pattern.compile("(.*\\.)(\\d+)");

    private volatile String instance = "";
    private volatile MariadbGtidSet received = EMPTY;
    private volatile boolean complete;

    /** The findings of one read through the relay logs. */
    private static final class ScanResult {
        /** True if the logs connect to what the server has applied: nothing is missing before the rest. */
        private boolean contiguous;

        private MariadbGtidSet unapplied = EMPTY;
        private String file = "";
        private long position;
        private int logCount;

        /** True if the current transaction is a single statement, which no COMMIT follows. */
        private boolean singleStatement;

        /** True if the newest log holds only what the server writes into it at its start. */
        private boolean untouched;

        /** The unapplied transaction that has begun. The logs may hold only a part of the last one, which was never acknowledged. */
        private MariadbGtidSet openTransaction = EMPTY;

        private void onGtid(MariadbGtidSet gtids, MariadbGtidSet applied, String log, long offset) {
            onTransactionEnd();
            if (applied.covers(gtids)) {
                contiguous = true;
                return;
            }
            if (unapplied.isEmpty()) {
                // It is the next.
                contiguous |= applied.canResumeFrom(gtids.predecessor()) && !applied.canResumeFrom(gtids);
                file = log;
                position = offset;
            }
            openTransaction = gtids;
        }

        private void onTransactionEnd() {
            unapplied = unapplied.union(openTransaction);
            openTransaction = EMPTY;
        }
    }

    /** The changes in the relay logs that will be applied in this run of the server; empty if unknown. */
    Position received() {
        return received;
    }

    /** {@link org.haarbiter.common.model.Eligibility#lostMillis} of this run of the server: 0 if the server was a replica and its logs are complete. */
    long lostMillis() {
        return complete ? 0 : -1;
    }

    /** Resets the state, because the server has a new process. */
    void onRestart() {
        complete = false;
        received = EMPTY;
        instance = "";
    }

    /** Notes that the received changes are dropped now, since they can't be applied. */
    void onDropped(MariadbGtidSet applied) {
        if (!applied.covers(received)) {
            complete = false;
        }
        received = EMPTY;
    }

    /** True if the relay logs were already taken up in this run of the server. */
    boolean isRecovered(String serverInstance) {
        return instance.equals(serverInstance);
    }

    /**
     * Starts applying the relay logs; called once for each run of the server. Does nothing if somebody has started replication already.
     *
     * @param serverInstance the server's current run
     * @param applied the position that the server has applied
     */
    void recover(CommandRunner commands, String serverInstance, MariadbGtidSet applied, long deadline)
            throws EngineException {
        QueryResult status =
                commands.run(OPERATION, "SHOW SLAVE STATUS", deadline).get(0);
        boolean applierRunning =
                !status.isEmpty() && status.text(0, "Slave_SQL_Running").equals("Yes");
        if (!status.isEmpty()
                && status.text(0, "Slave_IO_Running").equals("No")
                // By files: begun by the agent before this one, or by a command that was answered too late.
                && (!applierRunning || status.text(0, "Using_Gtid").equals("No"))
                && !status.text(0, "Master_Host").isEmpty()) {
            try {
                ScanResult scan = read(commands, status, applied, deadline);
                if (scan.untouched && scan.contiguous) {
                    if (!applierRunning && !scan.unapplied.isEmpty()) {
                        startApplier(commands, scan.unapplied, scan.file, scan.position, deadline);
                    }
                    received = scan.unapplied;
                    complete = true;
                }
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.REJECTED) {
                    throw commands.failure(OPERATION, e);
                }
                // A log that ends in the middle of an event, for one.
                LOG.warn("{}: the relay logs can't be read ({})", OPERATION, e.getMessage());
            }
        }
        instance = serverInstance;
    }

    /**
     * Starts applying the relay logs of a running server whose applier somebody has stopped. The received position is known without
     * reading the logs.
     *
     * @param status the replication status
     */
    void resume(CommandRunner commands, String serverInstance, QueryResult status, long deadline)
            throws EngineException {
        MariadbGtidSet gtidSet = parse(status.text(0, "Gtid_IO_Pos"));
        startApplier(
                commands,
                gtidSet,
                status.text(0, "Relay_Log_File"),
                status.number(0, "Relay_Log_Pos", FIRST_EVENT_OFFSET),
                deadline);
        received = gtidSet;
        instance = serverInstance;
    }

    private static void startApplier(
            CommandRunner commands, MariadbGtidSet gtids, String file, long position, long deadline)
            throws EngineException {
        LOG.info("{}: {}", OPERATION, gtids);
        commands.run(
                OPERATION,
                "CHANGE MASTER TO MASTER_USE_GTID=no, RELAY_LOG_FILE=" + SqlLiterals.quote(file) + ", RELAY_LOG_POS="
                        + position + ";START SLAVE SQL_THREAD",
                deadline);
    }

    private static ScanResult read(CommandRunner commands, QueryResult status, MariadbGtidSet applied, long deadline)
            throws EngineException, MysqlException {
        ScanResult scan = new ScanResult();
        String log = status.text(0, "Relay_Log_File");
        Matcher name = LOG_NAME.matcher(log);
        long from = status.number(0, "Relay_Log_Space", 0) <= MAX_FULL_SCAN_BYTES
                ? FIRST_EVENT_OFFSET
                : status.number(0, "Relay_Log_Pos", FIRST_EVENT_OFFSET);
        while (name.matches()) {
            try {
                scan.untouched = read(commands, log, from, applied, scan, deadline) && scan.logCount > 0;
            } catch (MysqlException e) {
                if (e.code() == NO_SUCH_LOG && scan.logCount > 0) {
                    return scan;
                }
                throw e;
            }
            scan.logCount++;
            from = FIRST_EVENT_OFFSET;
            String next = Long.toString(Long.parseLong(name.group(2)) + 1);
            log = name.group(1) + "0".repeat(Math.max(0, name.group(2).length() - next.length())) + next;
            name = LOG_NAME.matcher(log);
        }
        return scan;
    }

    /** Reads one relay log. Returns whether the log holds nothing but descriptions of its format. */
    private static boolean read(
            CommandRunner commands, String log, long from, MariadbGtidSet applied, ScanResult scan, long deadline)
            throws EngineException, MysqlException {
        boolean onlyFormatEvents = true;
        long next = from;
        while (true) {
            QueryResult events = commands.tryRun(
                            "SHOW RELAYLOG EVENTS IN " + SqlLiterals.quote(log) + " FROM " + next + " LIMIT "
                                    + PAGE_SIZE,
                            deadline)
                    .get(0);
            if (events.isEmpty() && next == FIRST_EVENT_OFFSET) {
                // Each log begins with a description: the server was killed while it dropped this one, and doesn't say
                // so.
                throw MysqlException.rejected(NO_SUCH_LOG, log + " is empty");
            }
            for (int i = 0; i < events.size(); i++) {
                String type = events.text(i, "Event_type");
                onlyFormatEvents &= type.equals("Format_desc");
                if (type.startsWith("X")
                        || (type.equals("Query") && endsTransaction(events.text(i, "Info"), scan.singleStatement))) {
                    scan.onTransactionEnd();
                }
                if (type.equals("Gtid") || type.equals("Gtid_list")) {
                    Matcher matcher = GTID.matcher(events.text(i, "Info"));
                    MariadbGtidSet gtidSet = EMPTY;
                    while (matcher.find()) {
                        gtidSet = gtidSet.union(parse(matcher.group()));
                    }
                    if (type.equals("Gtid")) {
                        scan.singleStatement = !events.text(i, "Info").startsWith("BEGIN");
                        scan.onGtid(gtidSet, applied, log, events.number(i, "Pos", 0));
                    } else {
                        scan.contiguous |= applied.covers(gtidSet);
                    }
                }
            }
            long last = events.isEmpty() ? next : events.number(events.size() - 1, "Pos", next);
            if (events.size() < PAGE_SIZE || last <= next) {
                return onlyFormatEvents;
            }
            next = last;
        }
    }

    /** True if the statement ends its transaction. An InnoDB transaction ends with an event of its own. */
    private static boolean endsTransaction(String statement, boolean singleStatement) {
        return singleStatement || statement.endsWith("COMMIT") || statement.endsWith("ROLLBACK");
    }

    private static MariadbGtidSet parse(String text) {
        return (MariadbGtidSet) PositionKind.MARIADB_GTID.parse(text);
    }
}
