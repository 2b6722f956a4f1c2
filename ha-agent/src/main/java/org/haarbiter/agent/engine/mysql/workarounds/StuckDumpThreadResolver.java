package org.haarbiter.agent.engine.mysql.workarounds;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Unblocks a MariaDB primary whose only replica can no longer connect (seen in 10.11.19). A binary log dump thread may
 * exit right after it starts, as after {@code START SLAVE; STOP SLAVE}. It then waits for the ack receiver thread,
 * which sleeps until another replica connects. The same replica's next dump thread waits for the first, and all commits
 * wait for that replica.
 *
 * <p>The agent therefore connects briefly as a replica. It starts before the first transaction and never replies, so it
 * acknowledges nothing. Confined to the probe thread; otherwise a probe would count the agent as a replica.
 */
final class StuckDumpThreadResolver {
    private static final Logger LOG = LoggerFactory.getLogger(StuckDumpThreadResolver.class);

    private static final String COUNT_EXITING_SQL =
            "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='Waiting to finalize termination'";

    /** After this many probes, the agent connects only once per that many probes. */
    private static final int FAST_RETRIES = 10;

    private static final Duration PROBE_INTERVAL = Duration.ofSeconds(1);
    private static final Duration ATTACH_TIMEOUT = Duration.ofMillis(500);
    private static final long POLL_NANOS = 5_000_000;

    private final AgentReplica replica;
    private Deadline nextCheck = Deadline.now();

    /**
     * The number of consecutive probes that found an exiting dump thread. One proves little: every dump thread passes
     * through that state.
     */
    private int stuckProbes;

    StuckDumpThreadResolver(AgentReplica replica) {
        this.replica = replica;
    }

    /** Checks a writable server for a stuck dump thread, and tries to unblock it. */
    void check(ReconnectingMysqlConnection connection, ServerProcess server, ReplicaStatus status, Deadline deadline)
            throws MysqlException {
        if (status.semiSync().syncReplicas() >= status.semiSync().requiredAcks()) {
            stuckProbes = 0;
        } else if (nextCheck.hasPassed()) {
            stuckProbes = hasExitingThread(connection, server, deadline) ? stuckProbes + 1 : 0;
            if (stuckProbes > 1 && (stuckProbes <= FAST_RETRIES || stuckProbes % FAST_RETRIES == 0)) {
                unblock(connection, server);
            }
            nextCheck = Deadline.after(PROBE_INTERVAL);
        }
    }

    private static boolean hasExitingThread(
            ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline) throws MysqlException {
        return connection.run(server, COUNT_EXITING_SQL, deadline).get(0).number(0, "COUNT(*)", 0) > 0;
    }

    private void unblock(ReconnectingMysqlConnection connection, ServerProcess server) {
        LOG.warn(
                "a stuck binary log dump thread keeps its replica from connecting: connecting briefly as a replica to unblock it");
        Deadline deadline = Deadline.after(ATTACH_TIMEOUT);
        try (MysqlConnection session = replica.connect(deadline)) {
            // Use one of the highest server IDs, and a different one each time: this dump thread may get stuck too.
            session.requestBinlogDump(-stuckProbes, "", MysqlConnection.FIRST_EVENT_OFFSET);
            try {
                while (!deadline.hasPassed() && hasExitingThread(connection, server, deadline.plus(ATTACH_TIMEOUT))) {
                    LockSupport.parkNanos(POLL_NANOS);
                }
            } finally {
                AgentReplica.detach(connection, server, session);
            }
        } catch (MysqlException | IOException | GeneralSecurityException e) {
            LOG.warn("cannot connect as a replica: {}", ErrorText.of(e));
        }
    }

    /** The problem of a stuck dump thread; null if there is nothing to report. */
    @Nullable
    Problem problem() {
        return problemAfter(stuckProbes);
    }

    /** The problem after this many consecutive probes with an exiting thread; null until one unblocking has failed. */
    static @Nullable Problem problemAfter(int probes) {
        return probes > 2
                ? Problem.critical(
                        ProblemCode.BINLOG_DUMP_THREAD_STUCK,
                        "A binary log dump thread does not exit, and keeps its replica from connecting.",
                        "Attach another replica, or restart this server.")
                : null;
    }
}
