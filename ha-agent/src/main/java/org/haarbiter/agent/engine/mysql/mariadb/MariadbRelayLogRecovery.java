package org.haarbiter.agent.engine.mysql.mariadb;

import static org.haarbiter.common.model.position.MariadbGtidSet.parse;

import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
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

    private volatile String instance = "";
    private volatile MariadbGtidSet received = EMPTY;
    private volatile boolean complete;

    private @Nullable MariadbRelayLogScan lastScan;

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
                MariadbRelayLogScan.Backlog backlog =
                        scanOf(serverInstance, applied, status).finish(commands, deadline);
                if (backlog.complete()) {
                    if (!applierRunning && !backlog.unapplied().isEmpty()) {
                        startApplier(commands, status, backlog.unapplied(), backlog.log(), backlog.offset(), deadline);
                    }
                    received = backlog.unapplied();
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

    /** Continues the last scan if nothing has changed since. */
    private MariadbRelayLogScan scanOf(String serverInstance, MariadbGtidSet applied, MariadbChannelStatus status) {
        MariadbRelayLogScan.Start start = new MariadbRelayLogScan.Start(
                serverInstance, applied, status.relayLogFile(), status.relayLogOffset(), status.relayLogBytes());
        if (lastScan == null || !lastScan.start().equals(start)) {
            lastScan = new MariadbRelayLogScan(start);
        }
        return lastScan;
    }
}
