package org.haarbiter.agent.engine.mysql.mariadb;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.mysql.FullProbe;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.SqlObserver;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.ResumableQuery;
import org.haarbiter.agent.engine.mysql.replication.ApplierStallDetector;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/** Stops or reconnects the receiver thread of MariaDB's group channel. Command thread only. */
final class MariadbReceiver {
    private static final Duration QUERY_WAIT = Duration.ofMillis(20);
    private static final long POST_KILL_PAUSE_NANOS = 50_000_000;

    /** A source with more recent contact than this is expected to respond when the replica disconnects. */
    private static final long SOURCE_IDLE_MILLIS = 400;

    /**
     * The initial pause between connection resets; it doubles each time. Each reset takes 1 to 3 ms of CPU time from
     * the server.
     */
    private static final long INITIAL_RESET_PAUSE_NANOS = 2_000_000;

    private static final int NOT_CONFIGURED = 1200;

    private final LocalServer local;
    private final CommandRunner commands;
    private final FenceRunner fences;
    private final SqlObserver observer;
    private final MariadbFence fence;

    MariadbReceiver(SqlComponents parts, MariadbFence fence) {
        this.local = parts.local();
        this.commands = parts.commands();
        this.fences = parts.fences();
        this.observer = parts.observer();
        this.fence = fence;
    }

    /**
     * Stops the receiver thread. If the source's host is unreachable, the statement takes 2 s, because the replica
     * reconnects to kill its session there. That connection is therefore reset until the statement returns. If the
     * agent cannot reset connections and the source is idle, the thread is killed first.
     *
     * @return the status after the stop; null if the server has no source
     */
    @Nullable
    FullProbe stop(String operation, Deadline deadline) throws EngineException {
        ReplicaStatus status = observer.lastReplication();
        long lastSeenMillis = observer.sourceLastSeenMillis();
        if (!local.canResetConnections()
                && status != null
                && status.receiver() == ReplicaStatus.ReceiverState.RUNNING
                && (lastSeenMillis < 0 || lastSeenMillis > SOURCE_IDLE_MILLIS)) {
            kill(operation, deadline);
        }
        // A reader's table lock blocks the applier, which in turn blocks STOP SLAVE.
        Deadline readerDeadline = deadline.half().atMost(ApplierStallDetector.STALL_TIMEOUT);
        boolean disconnected = false;
        long pauseNanos = INITIAL_RESET_PAUSE_NANOS;
        Duration wait = local.canResetConnections() && status != null ? QUERY_WAIT : readerDeadline.remaining();
        Query<FullProbe> query = observer.fullProbe().after("STOP SLAVE IO_THREAD");
        ResumableQuery stop = new ResumableQuery(query.sql());
        while (true) {
            try {
                return query.parse(commands.tryRun(stop, deadline.atMost(wait)));
            } catch (MysqlException e) {
                if (isNotReplicaError(e)) {
                    return null;
                }
                if (e.kind() != MysqlException.Kind.TIMEOUT || deadline.hasPassed()) {
                    throw commands.failure(operation, e);
                }
            }
            HostPort source = status == null ? null : status.source();
            if (source != null) {
                local.resetOutgoing(source.port(), local.process());
            }
            if (!disconnected && readerDeadline.hasPassed()) {
                disconnected = true;
                fence.killClientSessions(local.process());
            }
            wait = local.canResetConnections() && status != null ? Duration.ofNanos(pauseNanos) : deadline.remaining();
            pauseNanos = Math.min(2 * pauseNanos, QUERY_WAIT.toNanos());
        }
    }

    private void kill(String operation, Deadline deadline) throws EngineException {
        List<String> threads = commands.run(operation, MariadbQueries.RECEIVER_THREADS, deadline);
        if (threads.size() > 1) {
            // One of them belongs to an unmanaged channel, and they cannot be distinguished.
            return;
        }
        for (String thread : threads) {
            fences.queryOrNull(
                    "killing the receiver thread", local.process(), "KILL " + thread, Deadline.after(QUERY_WAIT));
        }
        if (!threads.isEmpty()) {
            // There is no way to observe when the killed thread is ready to be stopped without delay.
            LockSupport.parkNanos(POST_KILL_PAUSE_NANOS);
        }
    }

    private static boolean isNotReplicaError(MysqlException e) {
        return e.kind() == MysqlException.Kind.REJECTED && e.code() == NOT_CONFIGURED;
    }

    /**
     * Resets the receiver's connection, so that it reconnects and reads the semi-sync setting again. With the applier
     * stopped, a restart of the receiver would discard the relay log, and acknowledged transactions would be missing
     * until they are fetched again.
     *
     * @return false if the receiver may not have the requested setting
     */
    boolean resetConnection(FollowRequest request, String operation, Deadline deadline) throws EngineException {
        if (local.resetOutgoing(request.source().port(), local.process()) <= 0) {
            return false;
        }
        Deadline halfDeadline = deadline.half();
        while (!observer.queryReplication(operation, deadline).matchesAcks(request.sendsAcks())) {
            if (halfDeadline.hasPassed()) {
                return false;
            }
            LockSupport.parkNanos(QUERY_WAIT.toNanos());
        }
        return true;
    }
}
