package org.haarbiter.agent.engine.mysql.mariadb;

import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;

/**
 * Decides how a MariaDB replica starts to follow a source, and whether its relay log may be discarded. Pure functions;
 * {@link MariadbReplica} carries out the results.
 *
 * <p>The server discards the relay log whenever a thread starts while both are stopped, and a change of the channel
 * requires both stopped. The relay log may hold the last copy of an acknowledged write. So a running applier without a
 * delay first applies it, and is interrupted only if the source {@linkplain FollowRequest#sourceHasAll has all} such
 * writes.
 *
 * <p>Three further cases discard it without a verdict, whatever the source has: the rest of an operator's channel with
 * file positions that takes more than half the timeout; a restart of the receiver while the applier is stopped; and
 * replication metadata that the server cannot read.
 */
final class MariadbFollowPlanner {
    /** What becomes of the unapplied part of the relay log. Each constant that discards it names the reason. */
    enum RelayLogVerdict {
        KEEP,
        APPLY,
        /** A delayed replica would take too long. The caller queries the delay, which costs a request. */
        APPLY_UNLESS_DELAYED,
        /** The start position has been moved past the server's own writes, so the relay log no longer fits it. */
        DISCARD_POSITION_MOVED,
        /** The applier has failed, or is not started for a channel that is about to change. */
        DISCARD_APPLIER_STOPPED,
        /** The applier runs with a delay. */
        DISCARD_DELAYED,
        /** The source has these writes. The caller checks that it is writable, and so can resend them. */
        DISCARD_IF_SOURCE_WRITABLE
    }

    /** Why a wait for the applier has ended before the end of the relay log. */
    enum Backlog {
        /** This is the first attempt, or the applied or received position has changed since the last. */
        PROGRESSING,
        /** Two attempts have ended at the same position, as on a partially received transaction. */
        STUCK,
        /** The applier rebuilds a table, which may take hours. */
        TABLE_REBUILD
    }

    /** How the channel differs from one that the agent has configured, apart from its source. */
    enum Channel {
        CURRENT,
        /** Its account, TLS options or retry interval should be changed, but not at the cost of the relay log. */
        OUTDATED_OPTIONS,
        /** It uses file positions, or is stopped and delayed and has an outdated account. */
        MUST_CHANGE
    }

    /** What to do with the channel. */
    enum Step {
        NONE,
        /** The receiver runs as requested, and the applier stays stopped. */
        KEEP_APPLIER_STOPPED,
        START_THREADS,
        /** The relay log survives only if the applier runs. */
        RESTART_RECEIVER,
        /** Reconnects the receiver without a stop. If that fails and the acks must change, it is restarted. */
        RESET_CONNECTION,
        /** A repoint to the same source that is given up if the relay log is not applied. Not for a delayed replica. */
        UPDATE_OPTIONS,
        APPLY_BY_FILE_POSITION_AND_REPOINT,
        /** Changes the channel as {@link MariadbFollowPlanner#beforeRepoint} allows. */
        REPOINT
    }

    private MariadbFollowPlanner() {}

    /**
     * The verdict at the beginning of a request. After an operator's {@code STOP SLAVE}, a plain start would discard
     * the relay log, and the source may fail before it has resent that.
     *
     * @param positionMoved true if {@link MariadbApplier#skipWritesOfFormerIds} has just changed the position
     */
    static RelayLogVerdict beforeStart(FollowRequest request, ReplicaStatus status, boolean positionMoved) {
        if (status.isReceiverStarted() || status.applierRunning()) {
            return RelayLogVerdict.KEEP;
        }
        if (positionMoved) {
            return RelayLogVerdict.DISCARD_POSITION_MOVED;
        }
        return request.source().equals(status.source()) && status.applierErrno() == 0
                ? RelayLogVerdict.APPLY_UNLESS_DELAYED
                : RelayLogVerdict.DISCARD_APPLIER_STOPPED;
    }

    /**
     * The verdict once a repoint has stopped the receiver.
     *
     * @param delayed true if the applier runs with a delay
     * @param recovered true if the agent has recovered or resumed the relay log, and a part of that is unapplied. The
     *     source may have failed at the same time as this server
     */
    static RelayLogVerdict beforeRepoint(
            FollowRequest request, ReplicaStatus status, boolean delayed, boolean recovered) {
        if (status.applierRunning() && !delayed) {
            return RelayLogVerdict.APPLY;
        }
        if (recovered && request.source().equals(status.source())) {
            return RelayLogVerdict.DISCARD_IF_SOURCE_WRITABLE;
        }
        return status.applierRunning() ? RelayLogVerdict.DISCARD_DELAYED : RelayLogVerdict.DISCARD_APPLIER_STOPPED;
    }

    /** The verdict on what a repoint has not been able to apply. If that is kept, the repoint fails. */
    static RelayLogVerdict afterWait(FollowRequest request, Backlog backlog) {
        return request.sourceHasAll() && backlog != Backlog.PROGRESSING
                ? RelayLogVerdict.DISCARD_IF_SOURCE_WRITABLE
                : RelayLogVerdict.KEEP;
    }

    /**
     * The step that brings the channel into the requested state.
     *
     * @param kept the threads that stay stopped
     */
    static Step nextStep(FollowRequest request, ReplicaStatus status, ReplicationThreads kept, Channel channel) {
        if (!request.source().equals(status.source())) {
            return Step.REPOINT;
        }
        if (channel == Channel.MUST_CHANGE) {
            return status.applierRunning() ? Step.APPLY_BY_FILE_POSITION_AND_REPOINT : Step.REPOINT;
        }
        if (channel == Channel.OUTDATED_OPTIONS && status.applierRunning()) {
            return Step.UPDATE_OPTIONS;
        }
        if (!status.isReceiverStarted()) {
            // Also after error 1236, which the server does not retry: the source has caught up by now, or soon will.
            return Step.START_THREADS;
        }
        if (request.reconnect() || !status.matchesAcks(request.sendsAcks())) {
            return kept.hasApplier() ? Step.RESET_CONNECTION : Step.RESTART_RECEIVER;
        }
        if (kept.hasApplier()) {
            return Step.KEEP_APPLIER_STOPPED;
        }
        return status.applierRunning() ? Step.NONE : Step.START_THREADS;
    }
}
