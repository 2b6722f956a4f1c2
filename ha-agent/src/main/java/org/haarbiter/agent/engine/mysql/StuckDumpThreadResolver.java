package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Frees a MariaDB primary whose only replica can't attach any more (seen in 10.11.19). A thread that sends the binary log may end right after its
 * start, as after {@code START SLAVE; STOP SLAVE}. It then waits for the thread of acknowledgements, which sleeps until another replica attaches.
 * The same replica's next sender waits for the first, and all commits wait for that replica.
 *
 * <p>So the agent attaches as a replica for a moment. It starts before the first transaction and never answers, so it acknowledges nothing. One
 * thread, on which the server is also looked at: else a look would count the agent as a replica.
 */
final class StuckDumpThreadResolver {
    private static final Logger LOG = LoggerFactory.getLogger(StuckDumpThreadResolver.class);

    private static final String COUNT_EXITING_SQL =
            "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='Waiting to finalize termination'";

    /**
     * The statement that sets a session up as a replica's. By its heartbeats, every 100 ms, the sender notices if this agent has gone
     * without ending it.
     */
    private static final String REPLICA_INIT_SQL = "SET @rpl_semi_sync_slave=1, @mariadb_slave_capability=4,"
            + " @master_binlog_checksum=@@global.binlog_checksum, @master_heartbeat_period=100000000";

    private static final int NO_SUCH_SESSION = 1094;

    /** After this many probes, the agent attaches only once in every such number of probes. */
    private static final int FAST_RETRIES = 10;

    private static final long PROBE_INTERVAL_NANOS = 1_000_000_000;
    private static final long ATTACH_TIMEOUT_NANOS = 500_000_000;
    private static final long POLL_NANOS = 5_000_000;

    private final MysqlSettings settings;
    private long nextCheckNanos = System.nanoTime();

    /** The number of probes in a row that have found an ending sender. One says little: every sender passes through that state. */
    private int stuckProbes;

    StuckDumpThreadResolver(MysqlSettings settings) {
        this.settings = settings;
    }

    /** Checks a server that takes writes for a stuck sender, and tries to free it. */
    void check(ReconnectingMysqlConnection connection, ServerProcess server, ReplicaStatus status, long deadline)
            throws MysqlException {
        if (status.semiSync().syncReplicas() >= status.semiSync().requiredAcks()) {
            stuckProbes = 0;
        } else if (System.nanoTime() - nextCheckNanos >= 0) {
            stuckProbes = hasExitingThread(connection, server, deadline) ? stuckProbes + 1 : 0;
            if (stuckProbes > 1 && (stuckProbes <= FAST_RETRIES || stuckProbes % FAST_RETRIES == 0)) {
                unblock(connection, server);
            }
            nextCheckNanos = System.nanoTime() + PROBE_INTERVAL_NANOS;
        }
    }

    private static boolean hasExitingThread(ReconnectingMysqlConnection connection, ServerProcess server, long deadline)
            throws MysqlException {
        return connection.run(server, COUNT_EXITING_SQL, deadline).get(0).number(0, "COUNT(*)", 0) > 0;
    }

    private void unblock(ReconnectingMysqlConnection connection, ServerProcess server) {
        LOG.warn("a stuck binary log dump thread keeps its replica from connecting: attaching for a moment");
        long deadline = System.nanoTime() + ATTACH_TIMEOUT_NANOS;
        try (RemoteMysqlConnection session =
                RemoteMysqlConnection.connect(settings.address(), tlsVerifier(), deadline)) {
            session.login(settings.replication());
            session.run(REPLICA_INIT_SQL);
            // One of the highest ids, and another each time: this sender, too, might not end.
            session.requestBinlogDump(-stuckProbes);
            try {
                while (System.nanoTime() - deadline < 0
                        && hasExitingThread(connection, server, deadline + ATTACH_TIMEOUT_NANOS)) {
                    LockSupport.parkNanos(POLL_NANOS);
                }
            } finally {
                detach(connection, server, session);
            }
        } catch (MysqlException | IOException | GeneralSecurityException e) {
            LOG.warn("attaching as a replica: {}", e.getMessage());
        }
    }

    /** The proof for the agent's own attachment. The connection is encrypted if the server offers that, since the account may demand it. */
    private SourceTlsVerifier tlsVerifier() throws IOException, GeneralSecurityException {
        SourceTlsVerifier verifier = SourceTlsVerifier.of(settings.replicationTls(), true);
        return verifier.usesTls() ? verifier : SourceTlsVerifier.encryptOnly(true);
    }

    /** Kills the agent's replica session at once, so that the next probe doesn't count it. */
    private static void detach(
            ReconnectingMysqlConnection connection, ServerProcess server, RemoteMysqlConnection session)
            throws MysqlException {
        try {
            connection.run(server, "KILL " + session.connectionId(), System.nanoTime() + ATTACH_TIMEOUT_NANOS);
        } catch (MysqlException e) {
            if (e.code() != NO_SUCH_SESSION) {
                throw e;
            }
        }
    }

    /** The problem of a stuck sender; null if there is nothing to report. */
    @Nullable
    Problem problem() {
        return stuckProbes > 2
                ? Problem.critical(
                        ProblemCode.BINLOG_DUMP_THREAD_STUCK,
                        "A binary log dump thread does not exit, and keeps its replica from connecting.",
                        "Attach another replica, or restart this server.")
                : null;
    }
}
