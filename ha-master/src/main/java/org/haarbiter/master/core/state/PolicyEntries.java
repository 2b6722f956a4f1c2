package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;
import static org.haarbiter.master.core.state.Entries.steadyGroup;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/** The log entries about a group's guarantees: its policy, its required acks, and its primary's lease peers. */
public final class PolicyEntries {
    /** The entries of this file that are an {@link LogEntry.AtEpoch}. */
    sealed interface AtEpoch extends LogEntry.AtEpoch {}

    private PolicyEntries() {}

    /**
     * The number of required acks has changed. A higher number is already in effect; a lower one applies from this
     * entry on.
     */
    @LogEntry.Kind("required-acks-changed")
    public record RequiredAcksChanged(String group, long epoch, int requiredAcks, String evidence, long timestampMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = steadyGroup(state, group, epoch);
            if (current == null) {
                return state;
            }
            return state.with(
                    current.withRequiredAcks(requiredAcks),
                    event(
                            index,
                            this,
                            epoch,
                            "required-acks-changed",
                            "arbiter",
                            current.positionKind().describeAcks(requiredAcks) + " (before: " + current.requiredAcks()
                                    + ")",
                            details("evidence", evidence)));
        }
    }

    /**
     * No sync replica is left, and commits continue without acks. A failover may now lose writes, so automatic failover
     * is disabled until the log records that commits wait again.
     */
    @LogEntry.Kind("degraded")
    public record Degraded(String group, long epoch, String evidence, long timestampMillis) implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = steadyGroup(state, group, epoch);
            if (current == null) {
                return state;
            }
            return state.with(
                    current.withRequiredAcks(0),
                    event(
                            index,
                            this,
                            epoch,
                            "degraded",
                            "arbiter",
                            current.positionKind().maxRequiredAcks() > 0
                                    ? "commits continue without acknowledgement; automatic failover is disabled until they wait for acks again"
                                    : "writes continue without any replica; automatic failover is disabled until one is attached again",
                            details("evidence", evidence)));
        }
    }

    /**
     * Starts or ends the period in which acknowledged writes may exist only on the primary and outside the group. It
     * applies in any phase, because a primary also accepts writes before a switchover drains it and before a failover
     * is complete.
     *
     * @param clients see {@link Group.PrimaryTerm#unmanagedAcks}; empty to end the period
     */
    @LogEntry.Kind("unmanaged-acks-changed")
    public record UnmanagedAcksChanged(String group, long epoch, String clients, String evidence, long timestampMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            if (current == null || current.epoch() != epoch) {
                return state;
            }
            return state.with(
                    current.withUnmanagedAcks(clients),
                    event(index, this, epoch, "unmanaged-acks-changed", "arbiter", evidence, new TreeMap<>()));
        }
    }

    /**
     * The primary has completed commits without their acks, so every later candidate must have them. It applies in any
     * phase, as {@link UnmanagedAcksChanged} does.
     *
     * @param position a GTID set that contains those commits
     */
    @LogEntry.Kind("commits-cancelled")
    public record CommitsCancelled(String group, long epoch, String position, String evidence, long timestampMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            if (current == null || current.epoch() != epoch) {
                return state;
            }
            return state.with(
                    current.withMinPositionCovering(position),
                    event(index, this, epoch, "commits-cancelled", "arbiter", evidence, new TreeMap<>()));
        }
    }

    /** An operator has changed the group's policy. */
    @LogEntry.Kind("policy-changed")
    public record PolicyChanged(
            String group, long epoch, Policy policy, String actor, String reason, long timestampMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = steadyGroup(state, group, epoch);
            if (current == null) {
                return state;
            }
            return state.with(
                    current.withPolicy(policy),
                    event(
                            index,
                            this,
                            epoch,
                            "policy-changed",
                            actor,
                            policy.describe(current.positionKind()) + " (before: "
                                    + current.policy().describe(current.positionKind()) + "): " + reason,
                            new TreeMap<>()));
        }
    }

    /**
     * The primary's agent has all these members in its peer list. Without masters, the primary stays writable only
     * while all of them grant it a lease.
     */
    @LogEntry.Kind("peers-changed")
    public record PeersChanged(String group, long epoch, SortedSet<String> peers, long timestampMillis)
            implements AtEpoch {
        /** Copies the peers. */
        public PeersChanged {
            peers = Collections.unmodifiableSortedSet(new TreeSet<>(peers));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = steadyGroup(state, group, epoch);
            if (current == null || current.peers().equals(peers)) {
                return state;
            }
            String names = String.join(", ", peers);
            return state.with(
                    current.withPeers(peers),
                    event(
                            index,
                            this,
                            epoch,
                            "peers-changed",
                            "arbiter",
                            "if quorum is lost, " + current.primary() + " stays writable while the agents of " + names
                                    + " renew its lease",
                            details("peers", names)));
        }
    }
}
