package org.haarbiter.member;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.client.Collector;
import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.docs.GeneratedPage;
import org.haarbiter.common.docs.MetricsPage;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Checks the metrics reference and the alert rules against the registered metrics. {@code -Ddocs.rewrite=true} updates
 * the page.
 */
class MemberMetricsPageTest {
    private static final GeneratedPage PAGE = new GeneratedPage("member-service/metrics.md");
    private static final Path SOURCES = Path.of("src", "main", "java");
    private static final Path CONF = Path.of("..", "conf");
    private static final Map<String, MetricsPage.Row> METRICS = new TreeMap<>();

    /** Metrics are static fields, which are registered when their class is initialized. */
    @BeforeAll
    static void findMetrics() throws IOException, ReflectiveOperationException {
        try (Stream<Path> files = Files.walk(SOURCES)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                if (Files.readString(file).contains("import io.prometheus")) {
                    addMetrics(Class.forName(SOURCES.relativize(file)
                            .toString()
                            .replace(".java", "")
                            .replace('/', '.')));
                }
            }
        }
    }

    private static void addMetrics(Class<?> type) throws IllegalAccessException {
        for (Field field : type.getDeclaredFields()) {
            if (Collector.class.isAssignableFrom(field.getType())) {
                field.setAccessible(true);
                Collector collector = (Collector) field.get(null);
                Collector.MetricFamilySamples family = collector.collect().get(0);
                assertThat(Collections.list(CollectorRegistry.defaultRegistry.metricFamilySamples()))
                        .anyMatch(exported -> exported.name.equals(family.name));
                MetricsPage.Row row = MetricsPage.row(family.name, family.type, family.help, collector);
                METRICS.put(row.name(), row);
            }
        }
    }

    @Test
    void pageListsEveryMetric() throws IOException {
        StringBuilder table =
                new StringBuilder("| metric | type | labels | description |\n| --- | --- | --- | --- |\n");
        for (MetricsPage.Row row : METRICS.values()) {
            String labels =
                    row.labels().stream().map(label -> "`" + label + "`").collect(Collectors.joining(", "));
            table.append("| `%s` | %s | %s | %s |\n".formatted(row.name(), row.type(), labels, row.help()));
        }
        PAGE.checkTable("## Metrics", table.toString());
    }

    @Test
    void alertsUseExportedMetricsAndLabels() throws IOException {
        String nginx = Files.readString(CONF.resolve("member/nginx-between-centres.conf"));
        assertThat(findAll("alert: .*\n +expr: (.*)", rules())).isNotEmpty().allSatisfy(expression -> {
            List<String> labels = new ArrayList<>(List.of("job", "instance"));
            for (String name : findAll("(member_\\w+?)(?:_count)?\\b", expression)) {
                assertThat(METRICS).containsKey(name);
                labels.addAll(requireNonNull(METRICS.get(name)).labels());
            }
            assertThat(findAll("(nginx_\\w+)", expression)).allMatch(name -> nginx.contains("# TYPE " + name + " "));
            assertThat(findAll("(\\w+)[=!~]+\"", expression)).isSubsetOf(labels);
            findAll("by \\((.*?)\\)", expression)
                    .forEach(list -> assertThat(labels).contains(list.split(", ", -1)));
        });
    }

    @Test
    void everyAlertHasTestsAndRunbook() throws IOException {
        List<String> alerts = findAll("- alert: (\\w+)", rules());
        String tests = Files.readString(CONF.resolve("prometheus/member-rules_test.yml"));
        assertThat(findAll("name: (\\w+) fires", tests)).isEqualTo(alerts);
        assertThat(findAll("name: (\\w+) is quiet", tests)).isEqualTo(alerts);
        assertThat(findAll("### (\\w+)", PAGE.text())).isEqualTo(alerts);
    }

    private static String rules() throws IOException {
        return Files.readString(CONF.resolve("prometheus/member-rules.yml"));
    }

    private static List<String> findAll(String regex, String text) {
        return Pattern.compile(regex)
                .matcher(text)
                .results()
                .map(match -> match.group(1))
                .toList();
    }
}
