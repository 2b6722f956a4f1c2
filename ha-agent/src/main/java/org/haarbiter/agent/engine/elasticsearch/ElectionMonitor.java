package org.haarbiter.agent.engine.elasticsearch;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a cluster without an elected node counts as hung, which costs it all its remaining nodes. Elasticsearch
 * backs off between election attempts, so a cluster that has a quorum gets much longer than one that cannot elect any
 * node. Confined to the probe thread.
 */
final class ElectionMonitor {
    /** A cluster with a quorum gets this many election timeouts. */
    private static final int QUORUM_FACTOR = 10;

    /** Any node responds to this without an elected node. The path {@code /} needs a module that a build may lack. */
    private static final String PING_PATH = "/_nodes/_local?filter_path=nodes.*.name";

    private final JsonHttpClient client;
    private final Function<String, @Nullable HostPort> addresses;
    private final Duration requestTimeout;
    private final long timeoutNanos;

    /** When the latest successful request to each voting node was sent, by id. The client's threads write it. */
    private final Map<String, Long> respondedNanos = new ConcurrentHashMap<>();

    private boolean electing;
    private long sinceNanos;

    /**
     * Creates a monitor that has seen no election.
     *
     * @param addresses returns the client address of the node with an id; null if it is unknown
     */
    ElectionMonitor(
            ElasticsearchSettings settings, JsonHttpClient client, Function<String, @Nullable HostPort> addresses) {
        this.client = client;
        this.addresses = addresses;
        this.requestTimeout = Duration.ofMillis(settings.electionTimeoutMillis());
        this.timeoutNanos = requestTimeout.toNanos();
    }

    /** Records that a node is elected, or that the local node has restarted. */
    void reset() {
        electing = false;
        respondedNanos.clear();
    }

    /** Records a probe that found no elected node, and returns for how long there has been none, in ms. */
    long onNoElectedNode(ElasticsearchClusterState state, long nowNanos) {
        sinceNanos = electing ? sinceNanos : nowNanos;
        electing = true;
        for (String id : state.votingNodeIds()) {
            HostPort address = addresses.apply(id);
            if (address != null) {
                var _ = client.send(address, "GET", PING_PATH, "", requestTimeout)
                        .thenRun(() -> respondedNanos.merge(id, nowNanos, Math::max));
            }
        }
        return (nowNanos - sinceNanos) / 1_000_000;
    }

    /** True if the election that {@link #onNoElectedNode} has recorded is not expected to succeed. */
    boolean hasFailed(ElasticsearchClusterState state, long nowNanos) {
        long responding = state.votingNodeIds().stream()
                .map(respondedNanos::get)
                .filter(nanos -> nanos != null && nowNanos - nanos < timeoutNanos)
                .count();
        boolean quorum = 2 * responding > state.votingNodeIds().size();
        return nowNanos - sinceNanos >= (quorum ? QUORUM_FACTOR * timeoutNanos : timeoutNanos);
    }
}
