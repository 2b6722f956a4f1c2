package org.haarbiter.agent.engine.mysql.mysqld;

import java.util.Set;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;

/**
 * Decides how a MySQL replica starts to follow a source, and whether its relay log may be discarded. Pure functions;
 * {@link MysqlReplica} carries out the results.
 *
 * <p>The server discards the relay log if the channel is changed while both threads are stopped. The relay log may hold
 * the last copy of an acknowledged write, so the applier runs during a change. One further case discards it without a
 * decision here: the server rejects the change unless the applier is stopped.
 */
final class MysqlFollowPlanner {
    static final int RELAY_LOG_READ_FAILURE = 13121;

    /**
     * ER_RELAY_LOG_INIT and ER_REPLICA_RLI_INIT_REPOSITORY of a statement, and the applier's
     * ER_REPLICA_RELAY_LOG_READ_FAILURE and ER_SERVER_REPLICA_AM_INIT_REPOSITORY.
     */
    private static final Set<Integer> UNREADABLE_RELAY_LOG = Set.of(1380, 1872, RELAY_LOG_READ_FAILURE, 13124);

    /** What becomes of the unapplied part of the relay log. */
    enum RelayLogVerdict {
        KEEP,
        /** It is kept by starting the applier before the change. */
        START_APPLIER,
        /** The request {@linkplain FollowRequest#keepStopped keeps the applier stopped}. */
        DISCARD_APPLIER_STOPPED,
        /** It is unreadable, and the source has every acknowledged write. The caller queries the source. */
        DISCARD_IF_SOURCE_WRITABLE
    }

    /** What to do with the channel. Only a repoint can discard the relay log. */
    enum Step {
        NONE,
        START_THREADS,
        RESTART_RECEIVER,
        /** Changes the channel as {@link MysqlFollowPlanner#beforeRepoint} allows. */
        REPOINT
    }

    private MysqlFollowPlanner() {}

    /** True if this error of a statement or of the applier means that the relay log cannot be read. */
    static boolean isUnreadable(int error) {
        return UNREADABLE_RELAY_LOG.contains(error);
    }

    /** True if a new relay log should cure the error. A second such error in one process is not caused by a crash. */
    static boolean needsNewRelayLog(int error, boolean discardedBefore) {
        return isUnreadable(error) && !discardedBefore;
    }

    /**
     * The verdict after an error of a statement or of the applier.
     *
     * @param error 0 for none
     * @param discardedBefore true if an unreadable relay log of this server process has already been discarded
     */
    static RelayLogVerdict afterError(FollowRequest request, int error, boolean discardedBefore) {
        return needsNewRelayLog(error, discardedBefore) && request.sourceHasAll()
                ? RelayLogVerdict.DISCARD_IF_SOURCE_WRITABLE
                : RelayLogVerdict.KEEP;
    }

    /**
     * The verdict for a change of an existing channel.
     *
     * @param kept the threads that stay stopped
     */
    static RelayLogVerdict beforeRepoint(ReplicaStatus status, ReplicationThreads kept) {
        if (status.applierRunning()) {
            return RelayLogVerdict.KEEP;
        }
        return kept.hasApplier() ? RelayLogVerdict.DISCARD_APPLIER_STOPPED : RelayLogVerdict.START_APPLIER;
    }

    /**
     * The step that brings the channel into the requested state.
     *
     * @param configured true if the channel has the requested source, and its options need no change now
     * @param changesAcks true if the semi-sync setting changes, which the receiver reads only when it starts
     */
    static Step nextStep(FollowRequest request, ReplicaStatus status, boolean configured, boolean changesAcks) {
        if (!configured) {
            return Step.REPOINT;
        }
        if (changesAcks) {
            return Step.RESTART_RECEIVER;
        }
        return request.reconnect() || !status.isReceiverStarted() || !status.applierRunning()
                ? Step.START_THREADS
                : Step.NONE;
    }

    /**
     * True if the receiver must be stopped in a request of its own before the step. That stop resets a connection
     * attempt, and in a combined request the reset could hit the connection to the new source.
     */
    static boolean stopsReceiverFirst(FollowRequest request, ReplicaStatus status, Step step) {
        boolean connecting = status.receiver() == ReplicaStatus.ReceiverState.CONNECTING;
        return switch (step) {
            case NONE, START_THREADS -> request.reconnect();
            case RESTART_RECEIVER -> request.reconnect() || connecting;
            case REPOINT -> connecting;
        };
    }
}
