package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.client.Collector.MetricFamilySamples.Sample;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.engine.memory.MemoryEngine;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.docs.MetricsPage;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.ratelimit.RejectionMetrics;
import org.haarbiter.common.settings.Timing;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The metrics reference matches what an agent exports. */
class AgentMetricsPageTest {

    @Test
    void referenceMatchesExportedMetrics(@TempDir Path directory) throws Exception {
        MemoryFleet fleet = new MemoryFleet();
        MemoryServer server = fleet.add(new HostPort("127.0.0.1", 13_306));
        List<MetricsPage.Row> rows;
        try (AgentNode node = new AgentNode(
                new MemberIdentity("members", "a", "here", server.address(), new HostPort("127.0.0.1", 17_401), true),
                new MemoryEngine(fleet, server),
                Timing.Profile.NORMAL.timing(),
                0,
                directory.resolve("state"),
                List.of(new HostPort("127.0.0.1", 1)),
                null,
                WatchdogReporter.none())) {
            // No master listens at that address, which the agent reports as a problem.
            Eventually.await("the agent reports a problem", Duration.ofSeconds(60))
                    .until(() -> !problems(node).isEmpty());
            assertThat(problems(node)).singleElement().satisfies(sample -> {
                assertThat(sample.labelValues).containsExactly("members", "a", "MASTER_LINK_DOWN", "warning");
                assertThat(sample.value).isEqualTo(1);
            });
            rows = Stream.of(new AgentMetrics(node), new RejectionMetrics(() -> List.of(node.limits())))
                    .flatMap(collector -> collector.collect().stream())
                    .map(family -> MetricsPage.row(family.name, family.type, family.help, family))
                    .toList();
        }
        MetricsPage.check("## Agent", rows);
        Matcher kept = Pattern.compile("regex: \"(ha_[^\"]+)\"")
                .matcher(Files.readString(Path.of("../conf/prometheus/prometheus.yml")));
        assertThat(kept.find()).isTrue();
        assertThat(rows)
                .as("the sample keeps every metric")
                .allMatch(row -> row.name().matches(kept.group(1)));
    }

    @Test
    void sampleLimitsAgentScrapes() {
        assertThat(Path.of("../conf/prometheus/prometheus.yml"))
                .content()
                .containsSubsequence("job_name: ha-agent", "sample_limit: ", "body_size_limit: ");
    }

    private static List<Sample> problems(AgentNode node) {
        return new AgentMetrics(node)
                .collect().stream()
                        .filter(family -> family.name.equals("ha_agent_problems"))
                        .flatMap(family -> family.samples.stream())
                        .toList();
    }
}
