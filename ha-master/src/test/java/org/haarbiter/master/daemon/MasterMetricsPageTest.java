package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.client.Collector;
import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.docs.MetricsPage;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.ratelimit.RejectionMetrics;
import org.haarbiter.dns.server.AuthoritativeServer;
import org.haarbiter.dns.server.DnsServerSettings;
import org.haarbiter.dns.server.Staleness;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The metrics reference matches what a master exports, and alerts and the dashboard use only documented metrics. */
class MasterMetricsPageTest {
    private static final Path CONF = Path.of("..", "conf");
    private static final Pattern ALERT = Pattern.compile("- alert: (\\w+)");

    /** Exposes the registered collectors. */
    private static final class RecordingRegistry extends CollectorRegistry {
        final List<Collector> collectors = new ArrayList<>();

        @Override
        public void register(Collector collector) {
            collectors.add(collector);
            super.register(collector);
        }
    }

    @Test
    void pageListsMasterMetrics() throws IOException {
        RecordingRegistry registry = new RecordingRegistry();
        assertThat(new MasterMetrics(registry)).isNotNull();
        List<MetricsPage.Row> rows = new ArrayList<>();
        for (Collector collector : registry.collectors) {
            Collector.MetricFamilySamples family =
                    ((Collector.Describable) collector).describe().get(0);
            rows.add(MetricsPage.row(family.name, family.type, family.help, collector));
        }
        Collector.MetricFamilySamples problems = new ProblemMetrics(
                        () -> null, () -> List.of(Problem.warning(ProblemCode.AUDIT_LOG_UNWRITABLE, "It is full.", "")))
                .collect()
                .get(0);
        rows.add(MetricsPage.row(problems.name, problems.type, problems.help, problems));
        MetricsPage.check("## Master", rows);
    }

    @Test
    void pageListsDnsServerMetrics() throws IOException {
        try (AuthoritativeServer server = new AuthoritativeServer(
                DnsServerSettings.defaults(new HostPort("127.0.0.1", 53), List.of("db.test")),
                () -> new Staleness(0, 0))) {
            MetricsPage.check(
                    "## Embedded DNS server",
                    new DnsServerCollector(() -> server)
                            .collect().stream()
                                    .map(family -> MetricsPage.row(family.name, family.type, family.help, family))
                                    .toList());
        }
    }

    @Test
    void pageListsRejectionMetrics() throws IOException {
        MetricsPage.check(
                "## Rejections",
                new RejectionMetrics(() -> List.of(new ConnectionLimits("admin", 1, 1)))
                        .collect().stream()
                                .map(family -> MetricsPage.row(family.name, family.type, family.help, family))
                                .toList());
    }

    @ParameterizedTest
    @ValueSource(strings = {"prometheus/rules.yml", "prometheus/rules_test.yml", "grafana/ha-arbiter.json"})
    void alertsAndDashboardUseOnlyDocumentedMetrics(String file) throws IOException {
        TreeSet<String> used = MetricsPage.metricNames(Files.readString(CONF.resolve(file)));
        assertThat(used).isNotEmpty();
        assertThat(MetricsPage.documentedMetrics()).containsAll(used);
    }

    @Test
    void everyAlertIsTestedFiringAndQuiet() throws IOException {
        String tests = Files.readString(CONF.resolve("prometheus/rules_test.yml"));
        for (String alert : findAll(ALERT, Files.readString(CONF.resolve("prometheus/rules.yml")))) {
            assertThat(tests).contains("- name: " + alert + " fires\n", "- name: " + alert + " is quiet\n");
        }
    }

    private static TreeSet<String> findAll(Pattern pattern, String text) {
        TreeSet<String> names = new TreeSet<>();
        Matcher matcher = pattern.matcher(text);
        while (matcher.find()) {
            names.add(matcher.group(1));
        }
        return names;
    }
}
