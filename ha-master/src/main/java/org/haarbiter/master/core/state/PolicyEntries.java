package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;

/**
 * The log entries about a group's guarantees: its policy, its required acks and sync replicas, and its primary's lease
 * peers.
 */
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
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady()) {
                return null;
            }
            String message =
                    current.protocol().describeAcks(requiredAcks) + " (before: " + current.requiredAcks() + ")";
            return GroupChange.of(current.withRequiredAcks(requiredAcks), message, "evidence", evidence);
        }
    }

    /**
     * Replicas get other {@linkplain AckRole roles}. One that joins the sync set may send acks from this entry on.
     *
     * @param roles the new roles, by replica
     */
    @LogEntry.Kind("sync-replicas-changed")
    public record SyncReplicasChanged(
            String group, long epoch, SortedMap<String, AckRole> roles, String cause, long timestampMillis)
            implements AtEpoch {
        public SyncReplicasChanged {
            roles = Collections.unmodifiableSortedMap(new TreeMap<>(roles));
        }

        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady()) {
                return null;
            }
            Group next = current.withAckRoles(roles);
            String names = next.syncSet().stream().map(Member::name).collect(Collectors.joining(","));
            return GroupChange.of(next, cause, "sync_replicas", names);
        }
    }

    /**
     * No sync replica is left, and commits continue without acks. A failover may now lose writes, so automatic failover
     * is disabled until the log records that commits wait again.
     */
    @LogEntry.Kind("degraded")
    public record Degraded(String group, long epoch, String evidence, long timestampMillis) implements AtEpoch {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady()) {
                return null;
            }
            String message = current.protocol().maxRequiredAcks() > 0
                    ? "commits continue without acknowledgement; automatic failover is disabled until they wait for acks again"
                    : "writes continue without any replica; an automatic failover needs one within the lag limit";
            return GroupChange.of(current.withRequiredAcks(0), message, "evidence", evidence);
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
        public GroupChange change(Group current, ClusterState state, long index) {
            return GroupChange.of(current.withUnmanagedAcks(clients), evidence);
        }
    }

    /**
     * The primary has completed commits without their acks or without logging them, so every later candidate must have
     * them. It applies in any phase, as {@link UnmanagedAcksChanged} does.
     *
     * @param position a GTID set that contains those commits
     */
    @LogEntry.Kind("unreplicated-commits")
    public record UnreplicatedCommits(String group, long epoch, String position, String evidence, long timestampMillis)
            implements AtEpoch {
        @Override
        public GroupChange change(Group current, ClusterState state, long index) {
            return GroupChange.of(current.withMinPositionCovering(position), evidence);
        }
    }

    /** An operator has changed the group's policy. */
    @LogEntry.Kind("policy-changed")
    public record PolicyChanged(
            String group, long epoch, Policy policy, String actor, String reason, long timestampMillis)
            implements AtEpoch {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady()) {
                return null;
            }
            String message = policy.describe(current.protocol()) + " (before: "
                    + current.policy().describe(current.protocol()) + "): " + reason;
            TreeMap<String, AckRole> roles = new TreeMap<>();
            if (policy.durability() != Durability.LOSSLESS) {
                current.members().keySet().forEach(member -> roles.put(member, AckRole.SYNC));
            }
            return GroupChange.of(current.withPolicy(policy).withAckRoles(roles), message)
                    .by(actor);
        }
    }

    /**
     * The primary's agent has all these members in its peer list. Without masters, the primary stays writable only
     * while all of them grant it a lease.
     */
    @LogEntry.Kind("peers-changed")
    public record PeersChanged(String group, long epoch, SortedSet<String> peers, long timestampMillis)
            implements AtEpoch {
        public PeersChanged {
            peers = Collections.unmodifiableSortedSet(new TreeSet<>(peers));
        }

        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady() || current.peers().equals(peers)) {
                return null;
            }
            String names = String.join(", ", peers);
            String message = "if quorum is lost, " + current.primary() + " stays writable while the agents of " + names
                    + " renew its lease";
            return GroupChange.of(current.withPeers(peers), message, "peers", names);
        }
    }

    /**
     * The primary's agent may get a {@linkplain org.haarbiter.common.model.Leases#restartMillis restart lease}, or
     * holds none any more.
     *
     * @param restartId the lease's ID; 0 for none
     */
    @LogEntry.Kind("restart-lease-changed")
    public record RestartLeaseChanged(String group, long epoch, long restartId, long timestampMillis)
            implements AtEpoch {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady() || current.primaryTerm().restartId() == restartId) {
                return null;
            }
            return GroupChange.of(
                    current.withRestartId(restartId),
                    "the agent of " + current.primary()
                            + (restartId == 0
                                    ? " is running again, and has an ordinary lease"
                                    : " is stopping, and gets a longer lease for its restart"));
        }
    }
}
