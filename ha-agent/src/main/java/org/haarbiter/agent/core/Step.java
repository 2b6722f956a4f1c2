package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.TargetRole;
import org.jspecify.annotations.Nullable;

/** An idempotent command to the engine. */
public sealed interface Step {

    /** One constant for each type of step. Switch on it, so that a missing case fails to compile. */
    enum Kind {
        FENCE,
        DRAIN,
        KILL,
        SEAL,
        SERVE_REPLICAS,
        PROMOTE,
        ELECT,
        FINISH_PROMOTION,
        FOLLOW,
        DISCONNECT_CLIENTS,
        REBUILD,
        SET_REQUIRED_ACKS,
        RELEASE_COMMITS,
        ACCEPT_ERRANT
    }

    /** The constant for this step's type. */
    Kind kind();

    /** The epoch of the goal that requires this step. */
    long epoch();

    /**
     * See {@link org.haarbiter.agent.engine.Engine#fence}. May be issued while another step is running.
     *
     * @param provisional true if the leader may still regard the server as the primary; see
     *     {@link org.haarbiter.agent.engine.Engine#fenceProvisionally}
     */
    record Fence(long epoch, String reason, boolean provisional) implements Step {
        /** A fence that the leader has asked for, or that a fault of the server requires. */
        Fence(long epoch, String reason) {
            this(epoch, reason, false);
        }

        /** A fence that only the lack of a lease requires. */
        static Fence provisional(long epoch, String reason) {
            return new Fence(epoch, reason, true);
        }

        @Override
        public Kind kind() {
            return Kind.FENCE;
        }
    }

    /** See {@link org.haarbiter.agent.engine.Engine#drain}. */
    record Drain(long epoch) implements Step {
        @Override
        public Kind kind() {
            return Kind.DRAIN;
        }
    }

    /** See {@link org.haarbiter.agent.engine.Engine#kill}. */
    record Kill(long epoch) implements Step {
        @Override
        public Kind kind() {
            return Kind.KILL;
        }
    }

    /**
     * See {@link org.haarbiter.agent.engine.Engine#seal}.
     *
     * @param resumesStream true if the member need not stay fenced, so that
     *     {@link org.haarbiter.agent.engine.Engine#resumeStream} follows
     * @param keepsCommits true if {@link org.haarbiter.agent.engine.Engine#completeWaitingCommits} comes first
     */
    record Seal(long epoch, boolean resumesStream, boolean keepsCommits) implements Step {
        /** A seal that leaves a fence in place. */
        public Seal(long epoch) {
            this(epoch, false, false);
        }

        @Override
        public Kind kind() {
            return Kind.SEAL;
        }
    }

    /** See {@link org.haarbiter.agent.engine.Engine#serveReplicas}. */
    record ServeReplicas(long epoch) implements Step {
        @Override
        public Kind kind() {
            return Kind.SERVE_REPLICAS;
        }
    }

    /** See {@link org.haarbiter.agent.engine.Engine#promote}. */
    record Promote(long epoch, PromoteRequest request) implements Step {
        @Override
        public Kind kind() {
            return Kind.PROMOTE;
        }
    }

    /** See {@link org.haarbiter.agent.engine.Engine#elect}. */
    record Elect(long epoch, TargetRole role, HostPort primary) implements Step {
        @Override
        public Kind kind() {
            return Kind.ELECT;
        }
    }

    /** See {@link org.haarbiter.agent.engine.Engine#finishPromotion}. */
    record FinishPromotion(long epoch) implements Step {
        @Override
        public Kind kind() {
            return Kind.FINISH_PROMOTION;
        }
    }

    /** See {@link org.haarbiter.agent.engine.Engine#follow}. */
    record Follow(long epoch, FollowRequest request) implements Step {
        @Override
        public Kind kind() {
            return Kind.FOLLOW;
        }
    }

    /** See {@link org.haarbiter.agent.engine.Engine#disconnectClients}. */
    record DisconnectClients(long epoch) implements Step {
        @Override
        public Kind kind() {
            return Kind.DISCONNECT_CLIENTS;
        }
    }

    /**
     * Exports errant transactions, then runs {@link org.haarbiter.agent.engine.Engine#rebuild}. Long-running; only
     * {@link Fence} and {@link DisconnectClients} may be issued meanwhile.
     *
     * @param savedBeyond the position beyond which this server's transactions are exported
     * @param exportErrant true if the server may have errant transactions; false if an interrupted rebuild has already
     *     replaced its data
     * @param maxMibPerSecond the bandwidth limit of an automatic attempt; 0 for an operator's rebuild
     */
    record Rebuild(long epoch, HostPort donor, String savedBeyond, boolean exportErrant, int maxMibPerSecond)
            implements Step {
        /** False if this is an automatic attempt that the leader has stopped, and the server still has its own data. */
        public boolean mayErase(@Nullable Goal goal) {
            return maxMibPerSecond == 0 || !exportErrant || isRebuildOfEpoch(goal);
        }

        /** True if this goal still asks for a rebuild from this donor, in this epoch. */
        public boolean isCurrent(@Nullable Goal goal) {
            return goal != null && isRebuildOfEpoch(goal) && donor.equals(goal.source());
        }

        private boolean isRebuildOfEpoch(@Nullable Goal goal) {
            return goal != null && goal.role() == TargetRole.REBUILT && goal.epoch() == epoch;
        }

        @Override
        public Kind kind() {
            return Kind.REBUILD;
        }
    }

    /** See {@link org.haarbiter.agent.engine.Engine#setRequiredAcks}. */
    record SetRequiredAcks(long epoch, int previousAcks, int requiredAcks) implements Step {
        @Override
        public Kind kind() {
            return Kind.SET_REQUIRED_ACKS;
        }
    }

    /** See {@link org.haarbiter.agent.engine.Engine#releaseCommits}. */
    record ReleaseCommits(long epoch, String replicated) implements Step {
        @Override
        public Kind kind() {
            return Kind.RELEASE_COMMITS;
        }
    }

    /**
     * See {@link org.haarbiter.agent.engine.Engine#commitEmptyTransactions} for the primary, and {@link
     * org.haarbiter.agent.engine.Engine#skipPurgedTransactions} for any other member.
     */
    record AcceptErrant(long epoch, String gtids, boolean primary) implements Step {
        @Override
        public Kind kind() {
            return Kind.ACCEPT_ERRANT;
        }
    }
}
