package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;
import static org.haarbiter.master.core.state.Entries.steady;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/** The log entries about what a group promises: its policy, its acknowledgements, and the peers that can extend its primary's lease. */
public final class PromiseEntries {
    /** The entries of this file that are an {@link Entry.AtEpoch}. */
    sealed interface AtEpoch extends Entry.AtEpoch {}

    private PromiseEntries() {}

    /**
     * The number of acknowledgements that commits wait for has changed. A higher number is in force already; a lower number applies
     * from this entry on.
     */
    @Entry.Kind("acknowledgers-changed")
    public record AcknowledgersChanged(String group, long epoch, int acknowledgers, String evidence, long wallMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = steady(state, group, epoch);
            if (present == null) {
                return state;
            }
            return state.with(
                    present.withAcknowledgers(acknowledgers),
                    event(
                            index,
                            this,
                            epoch,
                            "acknowledgers-changed",
                            "arbiter",
                            present.positionKind().acknowledgement(acknowledgers) + " (before: "
                                    + present.acknowledgers() + ")",
                            details("evidence", evidence)));
        }
    }

    /**
     * No replica is left to acknowledge, and commits go on without acknowledgement. From here on a failover may lose writes, so no
     * failover is automatic until the log says again that commits wait.
     */
    @Entry.Kind("degraded")
    public record Degraded(String group, long epoch, String evidence, long wallMillis) implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = steady(state, group, epoch);
            if (present == null) {
                return state;
            }
            return state.with(
                    present.withAcknowledgers(0),
                    event(
                            index,
                            this,
                            epoch,
                            "degraded",
                            "arbiter",
                            present.positionKind().acknowledgersLimit() > 0
                                    ? "commits go on without acknowledgement, and no switch is automatic until they wait"
                                            + " again"
                                    : "writes go on without any replica, and no switch is automatic until one is attached"
                                            + " again",
                            details("evidence", evidence)));
        }
    }

    /**
     * Begins or ends the period in which acknowledged writes may exist only on the primary and outside the group. It applies in any
     * phase, since a primary also takes writes before a switchover drains it and before a failover is complete.
     *
     * @param clients see {@link Group.Reign#unmanagedAcks}; empty to end the period
     */
    @Entry.Kind("unmanaged-acks-changed")
    public record UnmanagedAcksChanged(String group, long epoch, String clients, String evidence, long wallMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (present == null || present.epoch() != epoch) {
                return state;
            }
            return state.with(
                    present.withUnmanagedAcks(clients),
                    event(index, this, epoch, "unmanaged-acks-changed", "arbiter", evidence, new TreeMap<>()));
        }
    }

    /** A person has changed what the group promises. */
    @Entry.Kind("policy-changed")
    public record PolicyChanged(String group, long epoch, Policy policy, String by, String reason, long wallMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = steady(state, group, epoch);
            if (present == null) {
                return state;
            }
            return state.with(
                    present.withPolicy(policy),
                    event(
                            index,
                            this,
                            epoch,
                            "policy-changed",
                            by,
                            policy.words(present.positionKind()) + " (before: "
                                    + present.policy().words(present.positionKind()) + "): " + reason,
                            new TreeMap<>()));
        }
    }

    /**
     * The primary's agent has all these members in its list of peers. It may go on without masters only while all of them grant it
     * a lease.
     */
    @Entry.Kind("peers-changed")
    public record PeersChanged(String group, long epoch, SortedSet<String> peers, long wallMillis) implements AtEpoch {
        /** Copies the peers. */
        public PeersChanged {
            peers = Collections.unmodifiableSortedSet(new TreeSet<>(peers));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = steady(state, group, epoch);
            if (present == null || present.peers().equals(peers)) {
                return state;
            }
            String names = String.join(", ", peers);
            return state.with(
                    present.withPeers(peers),
                    event(
                            index,
                            this,
                            epoch,
                            "peers-changed",
                            "arbiter",
                            "without masters, " + present.primary() + " goes on while the agents of " + names
                                    + " permit it",
                            details("peers", names)));
        }
    }
}
