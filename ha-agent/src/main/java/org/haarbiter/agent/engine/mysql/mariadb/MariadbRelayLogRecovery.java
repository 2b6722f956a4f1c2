package org.haarbiter.agent.engine.mysql.mariadb;

import static org.haarbiter.common.model.position.MariadbGtidSet.parse;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recovers the transactions that a MariaDB replica had received but not applied when its server stopped. The next START
 * SLAVE would discard the relay logs, although their transactions were acknowledged. After an outage of all servers
 * they may be the only record of the newest writes. They are therefore applied first, from where the applier stopped.
 * This requires file positions instead of GTIDs (see also {@code MariadbDelay}).
 *
 * <p>Commands must not run concurrently; {@link #received} and {@link #lostMillis} are thread-safe.
 */
final class MariadbRelayLogRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbRelayLogRecovery.class);
    private static final String OPERATION = "applying the relay logs from before the restart";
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

    /** The result of one scan of the relay logs. */
    private static final class ScanResult {
        /** True if there is no gap between the applied position and the logs. */
        private boolean contiguous;

        private MariadbGtidSet unapplied = EMPTY;
        private String file = "";
        private long position;
        private int logCount;

        /** True if the current transaction is a single statement, which no COMMIT follows. */
        private boolean singleStatement;

        /** True if the newest log contains only the events that the server writes at startup. */
        private boolean untouched;

        /**
         * The current unapplied transaction. The last one in the logs may be partial, in which case it was never
         * acknowledged.
         */
        private MariadbGtidSet openTransaction = EMPTY;

        private void onGtid(MariadbGtidSet gtids, MariadbGtidSet applied, String log, long offset) {
            onTransactionEnd();
            if (applied.covers(gtids)) {
                contiguous = true;
                return;
            }
            if (unapplied.isEmpty()) {
                // Check that it directly follows the applied position.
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

    /** The relay log transactions that the current server process will apply; empty if unknown. */
    Position received() {
        return received;
    }

    /**
     * {@link org.haarbiter.agent.engine.ObservedData#lostMillis} of the current server process: 0 if the server was a
     * replica and its logs are complete.
     */
    long lostMillis() {
        return complete ? 0 : -1;
    }

    /** Resets the state, because the server has a new process. */
    void onRestart() {
        complete = false;
        received = EMPTY;
        instance = "";
    }

    /** Records that the received transactions are being discarded, because they cannot be applied. */
    void onDropped(MariadbGtidSet applied) {
        if (!applied.covers(received)) {
            complete = false;
        }
        received = EMPTY;
    }

    /** True if recovery has already run for this server process. */
    boolean isRecovered(String serverInstance) {
        return instance.equals(serverInstance);
    }

    /**
     * Starts applying the relay logs; called once per server process. Does nothing if replication has already been
     * started.
     *
     * @param serverInstance identifies the current server process
     * @param applied the server's applied position
     */
    void recover(CommandRunner commands, String serverInstance, MariadbGtidSet applied, Deadline deadline)
            throws EngineException {
        MariadbChannelStatus status = commands.run(OPERATION, MariadbChannelStatus.QUERY, deadline);
        boolean applierRunning = status.exists() && status.applierRunning();
        if (status.exists()
                && status.receiver() == ReplicaStatus.ReceiverState.STOPPED
                // An applier that uses file positions was started by the previous agent process, or by a command that
                // timed out.
                && (!applierRunning || status.usesFilePositions())
                && !status.sourceHost().isEmpty()) {
            try {
                ScanResult scan = read(commands, status, applied, deadline);
                if (scan.untouched && scan.contiguous) {
                    if (!applierRunning && !scan.unapplied.isEmpty()) {
                        startApplier(commands, status, scan.unapplied, scan.file, scan.position, deadline);
                    }
                    received = scan.unapplied;
                    complete = true;
                }
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.REJECTED) {
                    throw commands.failure(OPERATION, e);
                }
                // For example, a log that ends in the middle of an event.
                LOG.warn("{}: cannot read the relay logs ({})", OPERATION, e.getMessage());
            } catch (IllegalArgumentException e) {
                // The server lists events without verifying their checksums.
                LOG.warn("{}: the relay logs are damaged ({})", OPERATION, e.getMessage());
            }
        }
        instance = serverInstance;
    }

    /**
     * Starts applying the relay logs of a running server whose applier was stopped externally. The received position is
     * known without scanning the logs.
     *
     * @param status the replication status
     */
    void resume(CommandRunner commands, String serverInstance, MariadbChannelStatus status, Deadline deadline)
            throws EngineException {
        MariadbGtidSet gtidSet = status.received();
        startApplier(commands, status, gtidSet, status.relayLogFile(), status.relayLogOffset(), deadline);
        received = gtidSet;
        instance = serverInstance;
    }

    private static void startApplier(
            CommandRunner commands,
            MariadbChannelStatus status,
            MariadbGtidSet gtids,
            String file,
            long position,
            Deadline deadline)
            throws EngineException {
        LOG.info("{}: {}", OPERATION, gtids);
        // A channel with GTIDs does not store the name of its source's log. Without one, the parallel applier
        // crashes the server in compare_log_name (seen on 10.11.19). No receiver starts before GTIDs are on again.
        String sourceLog = status.sourceLogFile().isEmpty() ? ", MASTER_LOG_FILE='unknown.000000'" : "";
        commands.run(
                OPERATION,
                "CHANGE MASTER TO MASTER_USE_GTID=no, RELAY_LOG_FILE=" + SqlLiterals.quote(file) + ", RELAY_LOG_POS="
                        + position + sourceLog + ";START SLAVE SQL_THREAD",
                deadline);
    }

    private static ScanResult read(
            CommandRunner commands, MariadbChannelStatus status, MariadbGtidSet applied, Deadline deadline)
            throws EngineException, MysqlException {
        ScanResult scan = new ScanResult();
        String log = status.relayLogFile();
        Matcher name = LOG_NAME.matcher(log);
        long from = status.relayLogBytes() <= MAX_FULL_SCAN_BYTES ? FIRST_EVENT_OFFSET : status.relayLogOffset();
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

    /** Scans one relay log. Returns whether it contains only format description events. */
    private static boolean read(
            CommandRunner commands, String log, long from, MariadbGtidSet applied, ScanResult scan, Deadline deadline)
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
                // Every log starts with a format description. The server was killed while deleting this one, and
                // reports no error for it.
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
}
