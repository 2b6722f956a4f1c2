package org.haarbiter.agent.engine.mysql.workarounds;

import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ServerProcess;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a query timeout from completing MariaDB's stalled commits without an ack. One session waits for the ack of its
 * whole commit group. If it gets {@code KILL QUERY}, which drivers send when a statement times out, all these commits
 * succeed ({@code commit_trx} in {@code sql/semisync_master.cc}).
 *
 * <p>So that session's TCP connection is reset before the timeout. Its driver reports an error and sends no kill, and
 * the server does not notice. All later commits queue behind it on a mutex, which no kill interrupts. Their clients
 * stay connected: each would reconnect and leave another session behind, until no replica could connect.
 *
 * <p>{@link CancelledCommitTracker} detects the commits that get past this. Confined to the probe thread.
 * Model rule: {@code CANCEL_RESETS_CLIENT}.
 */
final class StalledCommitGuard {
    private static final Logger LOG = LoggerFactory.getLogger(StalledCommitGuard.class);

    /**
     * Longer than one TCP retransmission (200 ms). With a probe every 100 ms, the reset follows within 600 ms, before a
     * timeout of 1 s, the shortest in JDBC.
     */
    private static final long STALL_MILLIS = 400;

    /** A large transaction gets time for its transfer, at 100 Mbit/s. Otherwise a bulk load would always fail. */
    private static final long BYTES_PER_MILLI = 12_500;

    private static final String WAITING_SESSION_SQL =
            "SELECT ID, HOST FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'";

    private final ConnectionReset connectionReset;

    private long ackedCommits = -1;

    /** The size of the binary log at the probe before the one that last saw a commit complete. */
    private long ackedBytes;

    /** Its size at the previous probe; -1 if the server was read-only. */
    private long lastBytes = -1;

    private String lastSession = "";

    StalledCommitGuard(ConnectionReset connectionReset) {
        this.connectionReset = connectionReset;
    }

    /**
     * Evaluates a probe of a writable server.
     *
     * @param waitingMillis how long commits have waited without any ack
     */
    void check(
            ReconnectingMysqlConnection connection,
            ServerProcess server,
            ReplicaStatus.SemiSyncState semiSync,
            long waitingMillis,
            long deadline)
            throws MysqlException {
        if (semiSync.ackedCommits() != ackedCommits || !semiSync.sourceEnabled()) {
            ackedCommits = semiSync.ackedCommits();
            // This probe's size may already include a large transaction that followed the last ack.
            ackedBytes = lastBytes < 0 || semiSync.waitingCommits() == 0 ? semiSync.loggedBytes() : lastBytes;
        }
        lastBytes = semiSync.loggedBytes();
        if (waitingMillis < STALL_MILLIS + Math.max(0, semiSync.loggedBytes() - ackedBytes) / BYTES_PER_MILLI) {
            return;
        }
        QueryResult waiting =
                connection.run(server, WAITING_SESSION_SQL, deadline).get(0);
        if (waiting.isEmpty() || lastSession.equals(server.instance() + " " + waiting.text(0, 0))) {
            return;
        }
        lastSession = server.instance() + " " + waiting.text(0, 0);
        String host = waiting.text(0, 1);
        String port = host.substring(host.lastIndexOf(':') + 1);
        if (port.matches("\\d{1,5}") && connectionReset.resetClient(Integer.parseInt(port)) > 0) {
            LOG.warn(
                    "a commit has waited {} ms for an ack: reset the connection of its client {}, whose query timeout"
                            + " would complete the waiting commits without one",
                    waitingMillis,
                    host);
        } else {
            LOG.warn(
                    "a commit has waited {} ms for an ack, and the agent cannot reset the connection of its client '{}':"
                            + " a query timeout would complete the waiting commits without one",
                    waitingMillis,
                    host);
        }
    }

    /** Records that the server is read-only. What it logs as a replica needs no ack. */
    void onReadOnly() {
        ackedCommits = -1;
        lastBytes = -1;
    }
}
