package org.haarbiter.agent.engine.mysql.workarounds;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a query timeout from completing MariaDB's stalled commits without an ack. One session waits for the ack of its
 * whole commit group. If it gets {@code KILL QUERY}, which drivers send when a statement times out, all these commits
 * succeed ({@code commit_trx} in {@code sql/semisync_master.cc}).
 *
 * <p>So that session gets {@code KILL SOFT} before the timeout. That closes its connection but does not end its wait,
 * and the server ignores every later kill. A TCP reset is not enough: if a partition drops it, the client cancels the
 * commit once the link is back. All later commits queue behind the session on a mutex, which no kill interrupts. Their
 * clients stay connected: each would reconnect and leave another session behind, until no replica could connect.
 *
 * <p>The kill gives its client an error for a commit that usually succeeds later, so a healthy group is spared. No
 * session is killed while a sync replica is receiving. While a sync replica's host and the leader respond, the guard
 * waits as long as the documented query timeout allows: the leader would learn of an earlier cancellation from the next
 * probe.
 *
 * <p>A partition also delays statements, which then arrive just before their cancellations. So a server that is cut off
 * closes its idle sessions, and those statements never run.
 *
 * <p>{@code CancelledCommitTracker} detects the commits that get past this. Confined to the probe thread.
 * Model rule: {@code CANCEL_RESETS_CLIENT}.
 */
final class StalledCommitGuard {
    private static final Logger LOG = LoggerFactory.getLogger(StalledCommitGuard.class);

    /**
     * Longer than one TCP retransmission (200 ms). With a probe every 100 ms, the kill follows within 600 ms, before a
     * timeout of 1 s, the shortest in JDBC.
     */
    private static final long STALL_MILLIS = 400;

    /** The shortest query timeout that write-loss.md recommends. */
    private static final long QUERY_TIMEOUT_MILLIS = 3_000;

    /** The part of that timeout that is left for the client's statement and for the guard's own. */
    private static final long STATEMENTS_MILLIS = 250;

    /**
     * The limit in the second after a pause of the host. The statements that the pause has delayed have used up most of
     * their timeouts before they run. This is longer than an ack from another site takes.
     */
    private static final long STALL_AFTER_PAUSE_MILLIS = 50;

    private static final long AFTER_PAUSE_NANOS = 1_000_000_000;

    /** The shortest gap between two probes that indicates a pause. */
    private static final long MIN_PAUSE_GAP_MILLIS = 450;

    /**
     * A large transaction gets at least the time for 100 Mbit/s. TCP does not show a replica that works through its
     * receive buffer.
     */
    private static final long BYTES_PER_MILLI = 12_500;

    private static final String WAITING_SESSION_SQL = "SELECT ID, HOST, COMMAND, ROUND(TIME_MS) AS AGE,"
            + " INFO REGEXP '^[[:space:]]*(/[*].*[*]/[[:space:]]*)?XA[[:space:]]+COMMIT'"
            + " AND INFO NOT LIKE '%ONE PHASE%' AS XA"
            + " FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'";

    private static final String IDLE_SESSIONS_SQL =
            "SELECT ID, USER FROM information_schema.PROCESSLIST WHERE COMMAND='Sleep' AND HOST LIKE '%:%'";

    /**
     * The time after the last ack in which the guard looks for a partition. Each look makes the kernel walk its table
     * of connections, so a busy server and an idle one are spared.
     */
    private static final long WATCH_FROM_NANOS = 300_000_000;

    private static final long WATCH_UNTIL_NANOS = 10_000_000_000L;

    private final ConnectionReset connectionReset;
    private final AgentReplica agentReplica;
    private final long pauseGapNanos;
    private final long healthyStallMillis;
    private final ReplicaTransferTracker transfers = new ReplicaTransferTracker();
    private volatile Deadline leaderContactEnd = Deadline.now();

    private long ackedCommits = -1;

    /** The size of the binary log at the probe before the one that last saw a commit complete. */
    private long ackedBytes;

    /** Its size at the previous probe; -1 if the server was read-only. */
    private long lastBytes = -1;

    private String lastSession = "";
    private long ackedNanos;
    private long checkedNanos;
    /** The end of the time in which {@link #STALL_AFTER_PAUSE_MILLIS} applies. */
    private long afterPauseUntilNanos = System.nanoTime();

    /** True if the idle sessions have been closed since the last ack. */
    private boolean idleSessionsClosed;

    private boolean killedWaiter;

    StalledCommitGuard(ConnectionReset connectionReset, AgentReplica agentReplica, ServerTimeouts timeouts) {
        // A slower timing probes less often, and its ordinary gaps must not count as pauses.
        this.pauseGapNanos = Math.max(MIN_PAUSE_GAP_MILLIS, 2L * timeouts.probeIntervalMillis()) * 1_000_000;
        // One probe interval passes before a wait is noticed, and another before its limit is.
        this.healthyStallMillis =
                Math.max(STALL_MILLIS, QUERY_TIMEOUT_MILLIS - STATEMENTS_MILLIS - 2L * timeouts.probeIntervalMillis());
        this.agentReplica = agentReplica;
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
            Deadline deadline)
            throws MysqlException {
        long now = System.nanoTime();
        if (lastBytes >= 0 && now - checkedNanos >= pauseGapNanos) {
            afterPauseUntilNanos = now + AFTER_PAUSE_NANOS;
        }
        checkedNanos = now;
        if (semiSync.ackedCommits() != ackedCommits || !semiSync.sourceEnabled()) {
            ackedCommits = semiSync.ackedCommits();
            ackedNanos = now;
            idleSessionsClosed = false;
            // This probe's size may already include a large transaction that followed the last ack.
            ackedBytes = lastBytes < 0 || semiSync.waitingCommits() == 0 ? semiSync.loggedBytes() : lastBytes;
        }
        lastBytes = semiSync.loggedBytes();
        killedWaiter &= semiSync.waitingCommits() > 0;
        if (waitingMillis == 0 || semiSync.syncReplicas() <= 0) {
            transfers.reset();
        } else {
            List<Integer> ports = replicaPorts(connection, server, deadline);
            transfers.update(
                    connectionReset.deliveries(Set.copyOf(ports)),
                    ports.size(),
                    semiSync.syncReplicas(),
                    semiSync.loggedBytes() - ackedBytes,
                    !leaderContactEnd.hasPassed(),
                    waitingMillis);
        }
        long stallMillis = now - afterPauseUntilNanos < 0 ? STALL_AFTER_PAUSE_MILLIS : STALL_MILLIS;
        if (waitingMillis >= stallMillis + Math.max(0, semiSync.loggedBytes() - ackedBytes) / BYTES_PER_MILLI) {
            QueryResult waiting =
                    connection.run(server, WAITING_SESSION_SQL, deadline).get(0);
            // A fence, a backup's release or an earlier agent may have killed it.
            killedWaiter |= !waiting.isEmpty() && waiting.text(0, "COMMAND").equals("Killed");
            boolean healthy = transfers.syncReplicaResponds() && !leaderContactEnd.hasPassed();
            // The timeout counts from the start of the statement. One that has outlasted it has a longer timeout, or
            // none.
            long ageMillis = waiting.isEmpty() ? 0 : waiting.number(0, "AGE", 0);
            boolean timeoutIsNear = ageMillis >= healthyStallMillis && ageMillis < QUERY_TIMEOUT_MILLIS;
            if (transfers.idleMillis(waitingMillis) >= (healthy && !timeoutIsNear ? healthyStallMillis : stallMillis)) {
                disconnectWaitingSession(waiting, connection, server, waitingMillis, deadline);
            }
        }
        long sinceAckNanos = System.nanoTime() - ackedNanos;
        if (!idleSessionsClosed
                && sinceAckNanos >= WATCH_FROM_NANOS
                && sinceAckNanos < WATCH_UNTIL_NANOS
                && isCutOff(connection, server, deadline)) {
            // An administrator's idle session may hold the lock of a backup.
            Set<String> admins = BlockedWriteResolver.adminUsers(connection, server, deadline);
            int closed = 0;
            QueryResult idle =
                    connection.run(server, IDLE_SESSIONS_SQL, deadline).get(0);
            for (int i = 0; i < idle.size(); i++) {
                if (!admins.contains(idle.text(i, "USER"))) {
                    killSoftly(connection, server, idle.text(i, "ID"), deadline);
                    closed++;
                }
            }
            idleSessionsClosed = true;
            LOG.warn(
                    "no replica's host responds: closed {} idle sessions, whose delayed commits a query timeout would"
                            + " complete without an ack",
                    closed);
        }
    }

    private void disconnectWaitingSession(
            QueryResult waiting,
            ReconnectingMysqlConnection connection,
            ServerProcess server,
            long waitingMillis,
            Deadline deadline)
            throws MysqlException {
        if (waiting.isEmpty() || lastSession.equals(server.instance() + " " + waiting.text(0, "ID"))) {
            return;
        }
        if (waiting.number(0, "XA", 0) == 1) {
            // Its transaction manager would retry, and take XAER_NOTA for a success, although the next primary may
            // still have the transaction prepared. No driver sets a timeout for that statement.
            return;
        }
        String host = waiting.text(0, "HOST");
        int port = portOf(host);
        boolean disconnected = port > 0;
        // Only an ack ends the wait after this kill. If the replica's is lost, the agent sends one. A shutdown
        // would hang, so the agent must be able to kill the server.
        if (disconnected
                && server.killProblem() == null
                && agentReplica.endOfLog(connection, server, deadline) != null) {
            killedWaiter = true;
            killSoftly(connection, server, waiting.text(0, "ID"), deadline);
        } else if (disconnected) {
            disconnected = connectionReset.resetClient(port) > 0;
        }
        lastSession = server.instance() + " " + waiting.text(0, "ID");
        if (disconnected) {
            LOG.warn(
                    "a commit has waited {} ms for an ack: disconnected its client {}, whose query timeout"
                            + " would complete the waiting commits without one",
                    waitingMillis,
                    host);
        } else {
            LOG.warn(
                    "a commit has waited {} ms for an ack, and the agent cannot disconnect its client '{}':"
                            + " a query timeout would complete the waiting commits without one",
                    waitingMillis,
                    host);
        }
    }

    /**
     * True if TCP gets no answer from any replica's host. One silent connection is more likely the fault of its other
     * end.
     */
    private boolean isCutOff(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        Set<Integer> silent = connectionReset.unresponsiveClientPorts(1);
        if (silent.size() < 2) {
            return false;
        }
        List<Integer> ports = replicaPorts(connection, server, deadline);
        return !ports.isEmpty()
                && silent.containsAll(ports)
                && connectionReset.deliveries(Set.copyOf(ports)).values().stream()
                        .allMatch(ReplicaTransferTracker::isSilent);
    }

    /** The remote port of each binary log dump thread. */
    private static List<Integer> replicaPorts(
            ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline) throws MysqlException {
        QueryResult threads = connection
                .run(server, SqlDialect.MARIADB.dumpThreadsSql(), deadline)
                .get(0);
        List<Integer> ports = new ArrayList<>();
        for (int i = 0; i < threads.size(); i++) {
            ports.add(portOf(threads.text(i, "HOST")));
        }
        return ports;
    }

    /** The port in the process list's host column; 0 for an applier or a client on the Unix socket. */
    private static int portOf(String host) {
        String port = host.substring(host.lastIndexOf(':') + 1);
        return port.matches("\\d{1,5}") ? Integer.parseInt(port) : 0;
    }

    private static void killSoftly(
            ReconnectingMysqlConnection connection, ServerProcess server, String session, Deadline deadline)
            throws MysqlException {
        try {
            connection.run(server, "KILL SOFT " + session, deadline);
        } catch (MysqlException e) {
            if (e.code() != MysqlException.NO_SUCH_SESSION) {
                throw e;
            }
        }
    }

    /** See {@link org.haarbiter.agent.engine.Engine#markLeaderContact}. Thread-safe. */
    void markLeaderContact(Duration validity) {
        leaderContactEnd = Deadline.after(validity);
    }

    /** True if a waiting session has had {@code KILL SOFT} during the current stall. */
    boolean hasKilledWaiter() {
        return killedWaiter;
    }

    /** Records that the server is read-only. What it logs as a replica needs no ack. */
    void onReadOnly() {
        ackedCommits = -1;
        lastBytes = -1;
    }
}
