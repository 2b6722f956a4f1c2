package org.haarbiter.agent.engine.inspect;

import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/**
 * A server's place in its replication topology, as the server itself reports it.
 *
 * @param address where it was reached
 * @param instance equal for all addresses of one server, and only for them
 * @param replicationId the ID by which its replicas know it; empty for none
 * @param engine the value of the agent's setting {@code engine}
 * @param position what it has applied; null if it records no comparable position
 * @param source its link to its source; null if it has none
 * @param replicaHosts the host of each connected replica
 * @param replicaAddresses where these replicas may listen. Some may be wrong, or belong to unrelated servers
 */
public record TopologyNode(
        HostPort address,
        String instance,
        String replicationId,
        String engine,
        String version,
        boolean writable,
        @Nullable Position position,
        @Nullable Source source,
        List<String> replicaHosts,
        List<HostPort> replicaAddresses) {

    /**
     * A replica's link to its source.
     *
     * @param address the source as the replica names it
     * @param replicationId the source's {@link TopologyNode#replicationId}; valid only while {@code receiving}
     * @param error the last replication error; empty for none
     * @param lagSeconds null if unknown
     */
    public record Source(
            HostPort address,
            String replicationId,
            boolean receiving,
            boolean applying,
            String error,
            @Nullable Long lagSeconds) {}
}
