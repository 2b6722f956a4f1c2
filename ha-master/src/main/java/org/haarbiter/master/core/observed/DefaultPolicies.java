package org.haarbiter.master.core.observed;

import org.haarbiter.common.model.position.PositionKind;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.Policy;
import org.jspecify.annotations.Nullable;

/**
 * The policies that groups get when they are adopted.
 *
 * @param semiSync the policy for groups whose commits can be made to wait for acknowledgements
 * @param asynchronous the policy for groups whose commits can't wait, as with Redis; never lossless
 * @param streamed the policy for groups whose members get the writes from a message stream, as clusters of Elasticsearch do
 */
public record DefaultPolicies(Policy semiSync, Policy asynchronous, Policy streamed) {

    /** A policy that loses at most ten seconds of writes. When no replica is left, writes go on after a while. */
    public static final Policy ASYNCHRONOUS =
            new Policy(Durability.BOUNDED, 10_000, 0, NoSyncReplicaPolicy.DEGRADE, Policy.DEFAULT_PRIORITY);

    /** Refuses a promise that nobody could keep. */
    public DefaultPolicies {
        String problem = problem(PositionKind.REPLICATION_OFFSET, asynchronous.durability());
        if (problem != null) {
            throw new IllegalArgumentException(problem);
        }
    }

    /** The usual promise for all groups to which it can be made. */
    public static DefaultPolicies of(Policy policy) {
        return new DefaultPolicies(policy, policy.durability() == Durability.LOSSLESS ? ASYNCHRONOUS : policy, policy);
    }

    /** Why groups with such positions can't be promised this; null where they can. */
    public static @Nullable String problem(PositionKind kind, Durability durability) {
        return durability == Durability.LOSSLESS ? kind.losslessUnsupportedReason() : null;
    }

    public Policy of(PositionKind kind) {
        if (kind.streamed()) {
            return streamed;
        }
        return kind.maxRequiredAcks() == 0 ? asynchronous : semiSync;
    }
}
