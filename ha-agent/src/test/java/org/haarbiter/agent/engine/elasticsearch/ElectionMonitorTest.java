package org.haarbiter.agent.engine.elasticsearch;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.Test;

/** Tests how long a cluster of three voting nodes may have no elected node. */
class ElectionMonitorTest {
    private static final int TIMEOUT_MILLIS = 6_000;
    private static final long TIMEOUT_NANOS = TIMEOUT_MILLIS * 1_000_000L;

    @Test
    void electionGetsLongerOnlyWhileMajorityResponds() throws IOException {
        ElasticsearchClusterState state = ElasticsearchClusterState.of(new ObjectMapper().readTree("""
                {"metadata": {"cluster_coordination": {"last_committed_config": ["a", "b", "c"]}}}
                """), null, null);
        try (FakeElasticsearchCluster a = new FakeElasticsearchCluster();
                FakeElasticsearchCluster b = new FakeElasticsearchCluster()) {
            Map<String, HostPort> addresses = Map.of("a", a.address(), "b", b.address());
            ElectionMonitor monitor = new ElectionMonitor(
                    new ElasticsearchSettings(
                            a.address(), null, null, null, List.of("orders"), "c", 1_500, TIMEOUT_MILLIS, false),
                    new JsonHttpClient(null, null, null),
                    addresses::get);

            monitor.onNoElectedNode(state, 0);
            assertThat(monitor.hasFailed(state, TIMEOUT_NANOS - 1)).isFalse();
            assertThat(monitor.hasFailed(state, TIMEOUT_NANOS))
                    .as("no node has responded recently")
                    .isTrue();

            long limitNanos = 10 * TIMEOUT_NANOS;
            monitor.onNoElectedNode(state, limitNanos - 1);
            Eventually.await("two nodes respond", Duration.ofSeconds(20))
                    .until(() -> !monitor.hasFailed(state, limitNanos - 1));
            assertThat(monitor.hasFailed(state, limitNanos)).isTrue();

            monitor.reset();
            assertThat(monitor.onNoElectedNode(state, limitNanos)).isZero();
        }
    }
}
