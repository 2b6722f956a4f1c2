package org.haarbiter.agent.engine.mysql.mariadb;

import static org.haarbiter.common.model.position.MariadbGtidSet.parse;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.mysql.ServerStarter;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.SqlHousekeeper;
import org.haarbiter.agent.engine.mysql.SqlObserver;
import org.haarbiter.agent.engine.mysql.StatusReader;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MariadbOfflineMode;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.ResumableQuery;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.engine.mysql.replication.CancelledCommitTracker;
import org.haarbiter.agent.engine.mysql.replication.ExternalChannel;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.truncation.MariadbBinlogTail;
import org.haarbiter.agent.engine.mysql.workarounds.AgentReplica;
import org.haarbiter.agent.engine.mysql.workarounds.ShutdownGuard;
import org.haarbiter.agent.engine.mysql.workarounds.StallResolver;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides what becomes of MariaDB's commits that wait for a semi-sync ack. Such a commit is in the binary log, but not
 * yet committed. One session waits for its whole commit group, and all later commits queue behind that session.
 *
 * <p>Invariant: while acks are required, the agent ends a wait only if the replicas have the commit, or if no client
 * can be told that it succeeded. These events end a wait. A # marks a method of this class, and a client that is told
 * nothing has lost its connection first. A server is offline if it was fenced while commits waited.
 *
 * <pre>
 * event                    | when                                                    | the commit  | client is told
 * -------------------------+---------------------------------------------------------+-------------+---------------
 * a replica's ack          | normally                                                | completes   | success
 * #release                 | the ack was lost, and the replicas have the whole log   | completes   | success
 * #setRequiredAcks(0), or  | the leader has logged that the group needs no acks      | completes   | success
 *   such a promotion       |                                                         |             |
 * #remove                  | an offline server is sealed, or follows another         | rolled back | nothing
 * #complete                | the server is offline, and the failover may need its    | completes   | nothing
 *                          | position, or #remove or #keepForPromotion is impossible |             |
 *                          | (#afterProbe has it fenced if the agent's acks fail)    |             |
 * BlockedCloneResolver     | it has waited 5 s, and blocks the backup for a rebuild  | completes   | nothing
 * #disableOnReplica        | it is the applier's, on a former primary                | completes   | no client
 * ShutdownGuard's kill     | a shutdown begins after KILL SOFT                       | (3)         | nothing
 * the fence's kill         | the server cannot be fenced in time                     | (3)         | nothing
 * a crash                  | at any time                                             | (3)         | nothing
 * SqlReleasePlan           | hactl release turns semi-sync off again                 | completes   | success
 * -------------------------+---- not by the agent; each can lose a write ------------+-------------+---------------
 * KILL QUERY or KILL       | a query timeout or an operator hits the waiting session | completes   | success (1)
 * semi-sync is turned off  | an operator changes its settings                        | completes   | success (2)
 * a shutdown               | the session has not had KILL SOFT                       | completes   | maybe success (4)
 * </pre>
 *
 * <p>(1) {@code StalledCommitGuard} forestalls that with {@code KILL SOFT}, and {@link CancelledCommitTracker} reports
 * the commits that get past it. (2) {@link MariadbStatusReader} then reports that no acks are required. (3) Crash
 * recovery completes the commit, or rolls it back. (4) {@link #onShutdown} reports the commit as cancelled.
 *
 * <p>These do not end a wait: the loss of all replicas, a reset of the client's connection, {@code max_statement_time},
 * {@code KILL SOFT}, and a fence that does not kill the server. {@code KILL SOFT} only closes the connection.
 * Waiting commits block {@code read_only}, so a fence uses {@link MariadbOfflineMode}.
 * After {@code KILL SOFT} the session ignores kills and shutdowns, so the agent sends an ack as {@link AgentReplica}.
 *
 * <p>The methods that throw {@link EngineException} are for the command thread, and {@link #afterProbe} is for the
 * probe thread. The others are thread-safe.
 */
final class MariadbWaitingCommits implements ShutdownGuard.WaitingCommits {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbWaitingCommits.class);

    private static final Duration SESSION_END_WAIT = Duration.ofSeconds(2);
    private static final Duration SESSION_POLL_INTERVAL = Duration.ofMillis(50);
    private static final Duration APPLIER_POLL_INTERVAL = Duration.ofMillis(20);

    /** In ms: 49 days. */
    private static final String MAX_ACK_TIMEOUT = "4294967295";

    private final MysqlSettings settings;
    private final LocalServer local;
    private final CommandRunner commands;
    private final FenceRunner fences;
    private final SqlObserver observer;
    private final SqlHousekeeper housekeeper;
    private final StallResolver stallResolver;
    private final ExternalChannel externalChannel;
    private final ServerStarter starter;
    private final CancelledCommitTracker cancelledCommits;
    private final UnackedCommitTracker unackedCommits;

    /** True if the last probe or fence found the server in {@linkplain MariadbOfflineMode offline mode}. */
    private volatile boolean offline;

    MariadbWaitingCommits(SqlComponents parts) {
        this.settings = parts.local().settings();
        this.local = parts.local();
        this.commands = parts.commands();
        this.fences = parts.fences();
        this.observer = parts.observer();
        this.housekeeper = parts.housekeeper();
        this.stallResolver = parts.stallResolver();
        this.externalChannel = parts.externalChannel();
        this.starter = parts.starter();
        this.cancelledCommits =
                new CancelledCommitTracker(settings.rebuild().stateDirectory(), ReplicationProtocol.MARIADB);
        this.unackedCommits = new UnackedCommitTracker(settings.rebuild().stateDirectory());
    }

    // The state, and the events that change it.

    boolean isOffline() {
        return offline;
    }

    /** See {@link StatusReader#cancelledCommits}. */
    CancelledCommitTracker cancelledCommits() {
        return cancelledCommits;
    }

    UnackedCommitTracker unackedCommits() {
        return unackedCommits;
    }

    void onProbe(boolean isOffline) {
        offline = isOffline;
    }

    /** Processes a reading of the status, in which the completed commits end at this offset of this binary log. */
    void onStatus(MariadbQueries.UnackedCommits unacked, boolean waitsDurably, String logFile, long offset) {
        boolean cancelled = trackCancelledCommits(unacked);
        boolean moved = unackedCommits.update(
                logFile, offset, () -> parse(unacked.logged()), local.isAdopted() && waitsDurably, unacked.writable());
        if (cancelled) {
            // The waiting commits may block the housekeeper.
            unackedCommits.store();
        } else if (moved) {
            housekeeper.wakeUp();
        }
    }

    /** Housekeeping thread only. A server that has the whole boundary need not read its log. */
    void verifyUnackedCommits(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        unackedCommits.verify(boundary -> connection
                        .run(server, MariadbQueries.POSITIONS, deadline)
                        .union()
                        .covers(parse(boundary.position()))
                || connection.run(server, MariadbQueries.logReaches(boundary), deadline));
    }

    private boolean trackCancelledCommits(MariadbQueries.UnackedCommits unacked) {
        boolean cancelled = cancelledCommits.update(
                unacked.count() + stallResolver.agentReplica().acks(),
                () -> parse(unacked.logged()),
                local.isAdopted() && unacked.semiSyncEnabled(),
                unacked.writable());
        if (cancelled) {
            unackedCommits.onUnackedCommit();
        }
        return cancelled;
    }

    void onRestart() {
        cancelledCommits.onRestart();
        unackedCommits.onRestart();
    }

    /** Records that writes are about to be enabled. */
    void onPromoted() {
        cancelledCommits.onPromoted(observer::mayHaveApplied);
        unackedCommits.onPromoted(observer::mayHaveApplied);
    }

    /** Records that the server replicates from a primary that has all its data. */
    void onFollowing() {
        cancelledCommits.clear();
        unackedCommits.clear();
    }

    // Whether commits wait at all.

    static void requireAtMostOne(int requiredAcks) throws EngineException {
        if (requiredAcks > 1) {
            throw new EngineException("setting required acks to " + requiredAcks
                    + ": MariaDB supports at most one: lower the group's required acks to 1");
        }
    }

    static String requiredAcksSql(int requiredAcks) {
        return requiredAcks > 0
                ? "SET GLOBAL rpl_semi_sync_master_timeout=" + MAX_ACK_TIMEOUT
                        + ", GLOBAL rpl_semi_sync_master_wait_no_slave=1"
                        + ", GLOBAL rpl_semi_sync_master_wait_point=AFTER_SYNC"
                        + ", GLOBAL rpl_semi_sync_master_enabled=1"
                : "SET GLOBAL rpl_semi_sync_master_enabled=0";
    }

    void setRequiredAcks(String operation, int requiredAcks, Deadline deadline) throws EngineException {
        commands.run(operation, requiredAcksSql(requiredAcks), deadline);
    }

    /**
     * Turns semi-sync off on a read-only server, whose applier's commits would otherwise wait forever. This ends every
     * wait, so the caller must ensure that no connected client's commit waits.
     */
    void disableOnReplica(String operation, Deadline deadline) throws EngineException {
        setRequiredAcks(operation, 0, deadline);
    }

    // Lost acks.

    /**
     * Cancels the wait of the first commit group. That frees the binary log for the next commit, whose ack covers the
     * rest. The query ID cannot match a later statement of the same session. A session that the agent has disconnected
     * ignores that, so it gets an ack.
     */
    void release(String replicated, Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "releasing the commits up to " + replicated;
        // In this order, so that the position includes the waiting group, and everything that an ack would cover.
        AgentReplica.LogPosition end = endOfLog(deadline);
        record Stall(Optional<MariadbQueries.Waiter> waiter, Set<String> runningAppliers) {}
        Stall stall = commands.run(
                operation, MariadbQueries.WAITER.and(MariadbQueries.RUNNING_APPLIERS, Stall::new), deadline);
        MariadbQueries.Waiter waiter = stall.waiter().orElse(null);
        if (waiter == null || !parse(replicated).covers(parse(waiter.logged()))) {
            return;
        }
        try {
            // A parallel applier does not stop when its worker is killed, so it could not be restarted either.
            if (waiter.isKilled()
                    || (waiter.isParallelWorker()
                            && end != null
                            && stallResolver.agentReplica().mayConnect(deadline))) {
                stallResolver.agentReplica().acknowledge(end, commands.connection(), local.process(), deadline);
                return;
            }
            commands.tryRun("KILL QUERY ID " + waiter.queryId(), deadline);
        } catch (MysqlException e) {
            if (e.code() != MysqlException.NO_SUCH_QUERY) {
                throw commands.failure(operation, e);
            }
            return;
        }
        if (waiter.isApplier()) {
            restartKilledApplier(stall.runningAppliers(), deadline);
        }
    }

    /**
     * An applier stops after a kill of its query. The process list does not show its channel, so this waits for one of
     * these to stop.
     */
    private void restartKilledApplier(Set<String> wereRunning, Deadline deadline) throws EngineException {
        String operation = "restarting the applier whose commit was released";
        while (!deadline.hasPassed()) {
            Set<String> stopped = new TreeSet<>(wereRunning);
            stopped.removeAll(commands.run(operation, MariadbQueries.RUNNING_APPLIERS, deadline));
            for (String channel : stopped) {
                if (externalChannel.restartLater(channel)) {
                    housekeeper.wakeUp();
                } else {
                    commands.run(operation, "START SLAVE " + SqlLiterals.quote(channel) + " SQL_THREAD", deadline);
                }
            }
            if (!stopped.isEmpty()) {
                return;
            }
            LockSupport.parkNanos(APPLIER_POLL_INTERVAL.toNanos());
        }
        throw new EngineException(operation + ": it has not stopped yet; start it if it does");
    }

    private AgentReplica.@Nullable LogPosition endOfLog(Deadline deadline) throws EngineException {
        try {
            return stallResolver.agentReplica().endOfLog(commands.connection(), local.process(), deadline);
        } catch (MysqlException e) {
            throw commands.failure("locating the binary log", e);
        }
    }

    /**
     * After {@code KILL SOFT}, only an ack or turning semi-sync off ends a wait. If the agent cannot send the ack, it
     * asks for a fence, after which {@link #keepForPromotion} can turn semi-sync off without telling any client.
     */
    Observation afterProbe(Observation observation) {
        cancelledCommits.retryWrite();
        if (observation.waitingMillis() <= 0) {
            stallResolver.agentReplica().onProgress();
        }
        return local.isAdopted() && stallResolver.agentReplica().hasFailed()
                ? observation.withCommitsStuck()
                : observation;
    }

    /**
     * A shutdown kills each session, but accepts no ack for one that has had {@code KILL SOFT}, and waits for it
     * without a limit ({@code close_connections} in {@code sql/mysqld.cc}).
     */
    @Override
    public boolean outlastShutdown(Observation last) {
        return offline || stallResolver.hasKilledWaiter();
    }

    @Override
    public void onShutdown(@Nullable Position stalled) {
        cancelledCommits.onShutdown(stalled);
        unackedCommits.onUnackedCommit();
    }

    // Offline mode, and the three ways out of it.

    /**
     * Kills the sessions that block read_only, but ends no wait for an ack.
     *
     * @return true if commits wait, so that the server is now fenced by offline mode
     */
    boolean disconnectOrGoOffline(ServerProcess target, ResumableQuery disconnect, Deadline deadline) {
        List<QueryResult> results = fences.queryOrNull("disconnecting clients", target, disconnect, deadline);
        if (results == null || !MariadbOfflineMode.isOnAfterDisconnect(results)) {
            return false;
        }
        offline = true;
        LOG.warn("clients and replicas are locked out, but read_only is blocked by unacknowledged commits");
        return true;
    }

    /** Null if the server is not offline. A replica is not queried. */
    private MariadbOfflineMode.@Nullable Status offlineStatus(Deadline deadline) throws EngineException {
        ReplicaStatus status = observer.lastReplication();
        if (!offline && status != null && !status.semiSync().sourceEnabled()) {
            return null;
        }
        MariadbOfflineMode.Status result =
                commands.run("checking for waiting commits", MariadbOfflineMode.STATUS, deadline);
        return result.offline() ? result : null;
    }

    /**
     * Makes an offline server that is no longer the primary read-only. If commits still wait, it is killed, so that its
     * crash recovery rolls them back. If that would not work they are committed, and become errant transactions unless
     * the new primary has them.
     *
     * @throws EngineException also if it has killed the server
     */
    void remove(Deadline deadline) throws EngineException {
        MariadbOfflineMode.Status status = offlineStatus(deadline);
        if (status == null) {
            return;
        }
        if (status.hasWaitingCommit()) {
            ServerProcess server = local.process();
            String obstacle = recoveryObstacle(server, deadline);
            if (obstacle == null) {
                throw starter.killForWaitingCommits(server);
            }
            LOG.warn("completing the unacknowledged commits, so the member may need a rebuild: {}", obstacle);
        }
        complete(deadline);
    }

    /** Why a kill would not remove the waiting commits; null if it would. */
    private @Nullable String recoveryObstacle(ServerProcess server, Deadline deadline) throws EngineException {
        if (server.killProblem() != null) {
            return "the agent cannot kill the server";
        }
        Set<String> sessions = awaitUnpreparedSessions(deadline);
        if (!sessions.isEmpty()) {
            return "crash recovery might not undo the statements of the sessions " + sessions;
        }
        // Recovery also removes a commit that is missing from the redo log, if innodb_flush_log_at_trx_commit is not 3.
        MariadbQueries.LastCommit lastCommit = commands.run(
                "locating the unacknowledged commits",
                MariadbQueries.LAST_COMMIT.after("FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS"),
                deadline);
        try {
            return MariadbBinlogTail.isRemovable(lastCommit.path(settings.dataDirectory()), lastCommit.offset())
                    ? null
                    : "crash recovery cannot undo DDL, XA or a write to a non-transactional table";
        } catch (IOException e) {
            return "the binary log cannot be read (" + ErrorText.of(e) + ")";
        }
    }

    /** Gives the disconnected sessions time to end, and returns the rest that are not prepared. */
    private Set<String> awaitUnpreparedSessions(Deadline deadline) throws EngineException {
        String operation = "listing the pending statements";
        Query<Set<String>> unprepared = MariadbPendingStatements.unpreparedSessions(settings);
        Deadline waitDeadline = deadline.half().atMost(SESSION_END_WAIT);
        Set<String> sessions = commands.run(operation, unprepared, deadline);
        while (!sessions.isEmpty() && !waitDeadline.hasPassed()) {
            LockSupport.parkNanos(SESSION_POLL_INTERVAL.toNanos());
            // Later sessions are logins that offline mode is rejecting.
            sessions.retainAll(commands.run(operation, unprepared, deadline));
        }
        return sessions;
    }

    void completeIfOffline(Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        if (offlineStatus(deadline) != null) {
            LOG.warn("completing any unacknowledged commits, because the failover may need this server's position");
            complete(deadline);
        }
    }

    /** Commits what waits on an offline server without telling any client, and replaces offline mode with read_only. */
    private void complete(Deadline deadline) throws EngineException {
        String operation = "completing the unacknowledged commits";
        commands.run(operation, MariadbOfflineMode.disconnectSql(settings, false), deadline);
        trackCancelledCommits(commands.run(operation, MariadbQueries.UNACKED_COMMITS, deadline));
        cancelledCommits.onFenced();
        commands.run(operation, requiredAcksSql(0) + ";SET GLOBAL read_only=1;" + MariadbOfflineMode.DISABLE, deadline);
        // The counter must be read before the promotion, after which its increase would count as a cancellation.
        observer.queryReplication(operation, deadline);
    }

    /**
     * Prepares the promotion of a server that may be offline. Its commits keep waiting for the replicas, so that a
     * later failover can still remove them, except in these cases:
     *
     * <ul>
     *   <li>It was selected with a position that includes them. Every later primary must have that, so no crash
     *       recovery may remove them.
     *   <li>One of their sessions was killed and the agent cannot send an ack, so that {@link #release} could not end
     *       its wait.
     *   <li>The server ID must be restored, which kills every session.
     * </ul>
     *
     * @return true if the server is still offline
     */
    boolean keepForPromotion(PromoteRequest request, Deadline deadline) throws EngineException {
        MariadbOfflineMode.Status status = offlineStatus(deadline);
        if (status == null) {
            return false;
        }
        String serverId = commands.run("reading the server ID", MariadbQueries.SERVER_ID, deadline);
        if (request.targetPosition().isEmpty()
                && (!status.hasKilledCommit() || endOfLog(deadline) != null)
                && (request.writerId().isEmpty() || request.writerId().equals(serverId))) {
            if (status.hasKilledCommit()) {
                commands.run(
                        "revoking the cancellations of commits", MariadbOfflineMode.REVOKE_CANCELLATIONS, deadline);
            }
            return true;
        }
        complete(deadline);
        return false;
    }
}
