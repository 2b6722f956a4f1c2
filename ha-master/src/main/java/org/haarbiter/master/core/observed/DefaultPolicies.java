package org.haarbiter.master.core.observed;

import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.core.state.policy.RebuildPolicy;
import org.jspecify.annotations.Nullable;

/**
 * The policies that groups get on adoption.
 *
 * @param semiSync the policy for groups whose commits can wait for acks
 * @param asynchronous the policy for groups whose commits cannot wait, such as Redis; never lossless
 * @param streamed the policy for groups whose members consume writes from a message stream, such as Elasticsearch
 *     clusters
 * @param adoption whether groups are adopted without a command
 * @param namesRebuild true if an operator has chosen the rebuild policy of {@code semiSync}; see
 *     {@link GroupSnapshot#policyOnAdoption}
 */
public record DefaultPolicies(
        Policy semiSync, Policy asynchronous, Policy streamed, AdoptionMode adoption, boolean namesRebuild) {

    /** Loses at most ten seconds of writes. If no replica is left, writes continue after a timeout. */
    public static final Policy ASYNCHRONOUS =
            new Policy(Durability.BOUNDED, 10_000, 0, NoSyncReplicaPolicy.DEGRADE, Policy.DEFAULT_PRIORITY);

    /** Rejects a durability that asynchronous replication cannot provide. */
    public DefaultPolicies {
        String problem = problem(ReplicationProtocol.REDIS, asynchronous.durability());
        if (problem != null) {
            throw new IllegalArgumentException(problem);
        }
    }

    /** Uses the given policy for every kind of group that supports it, and adopts groups automatically. */
    public static DefaultPolicies of(Policy policy) {
        return new DefaultPolicies(
                policy,
                policy.durability() == Durability.LOSSLESS ? ASYNCHRONOUS : policy,
                policy,
                AdoptionMode.AUTOMATIC,
                true);
    }

    /** A copy with this adoption mode. */
    public DefaultPolicies withAdoption(AdoptionMode mode) {
        return new DefaultPolicies(semiSync, asynchronous, streamed, mode, namesRebuild);
    }

    /** The reason why groups with this protocol cannot have this durability; null if they can. */
    public static @Nullable String problem(ReplicationProtocol kind, Durability durability) {
        if (kind.electsPrimary() && durability != Durability.AVAILABLE) {
            return "the arbiter cannot limit the data loss of a Redis Cluster shard (must be available)";
        }
        return durability == Durability.LOSSLESS ? kind.losslessUnsupportedReason() : null;
    }

    public Policy of(ReplicationProtocol kind) {
        if (kind.electsPrimary()) {
            return new Policy(
                    Durability.AVAILABLE,
                    0,
                    0,
                    asynchronous.onNoSyncReplica(),
                    asynchronous.priority(),
                    asynchronous.drills(),
                    asynchronous.promotion(),
                    RebuildPolicy.defaultFor(kind),
                    asynchronous.survive(),
                    0);
        }
        if (kind.streamed()) {
            return streamed.withRebuild(RebuildPolicy.defaultFor(kind));
        }
        return kind.maxRequiredAcks() == 0 ? asynchronous.withRebuild(RebuildPolicy.defaultFor(kind)) : semiSync;
    }
}
