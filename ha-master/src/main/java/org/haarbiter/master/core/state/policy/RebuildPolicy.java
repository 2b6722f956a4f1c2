package org.haarbiter.master.core.state.policy;

import org.haarbiter.common.model.position.ReplicationProtocol;
import org.jspecify.annotations.Nullable;

/** Who decides that the data of a member that cannot rejoin is replaced. */
public enum RebuildPolicy {
    /** An operator, with {@code hactl rebuild}. */
    MANUAL,
    /** The leader. */
    AUTOMATIC;

    /**
     * The policy of a group that has not chosen one. A Redis replica resynchronizes on its own without the arbiter too.
     */
    public static RebuildPolicy defaultFor(ReplicationProtocol kind) {
        return kind.resyncsAutomatically() ? AUTOMATIC : MANUAL;
    }

    /** The reason why groups of this kind cannot have this policy; null if they can. */
    public @Nullable String problem(ReplicationProtocol kind) {
        if (this == AUTOMATIC && kind.streamed()) {
            return "rebuild: the arbiter cannot rebuild an Elasticsearch cluster (must be manual)";
        }
        return this == MANUAL && kind.electsPrimary()
                ? "rebuild: a Redis Cluster node resynchronizes on its own (must be automatic)"
                : null;
    }
}
