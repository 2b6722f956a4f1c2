package org.haarbiter.common.docs;

import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The metrics reference, whose tables are generated from the code. */
public final class MetricsPage {
    private static final GeneratedPage PAGE = new GeneratedPage("reference/metrics.md");
    private static final Path RULES = Path.of("..", "conf", "prometheus", "rules.yml");
    private static final Pattern NAME = Pattern.compile("\\bha_[a-z_]+");
    private static final Pattern ROW = Pattern.compile("(?m)^\\| `(ha_[a-z_]+)` \\| ([a-z]+)");

    /**
     * One metric.
     *
     * @param name the exported name
     * @param type for example gauge
     * @param help the exported help text
     */
    public record Row(String name, String type, List<String> labels, String help) {}

    private MetricsPage() {}

    /** The row for a metric family. Counter names get the suffix {@code _total}. */
    public static Row row(String family, Enum<?> type, String help, Object collector) {
        String kind = type.name().toLowerCase(Locale.ROOT);
        return new Row(kind.equals("counter") ? family + "_total" : family, kind, labels(collector), help);
    }

    /** The library does not expose label names, and a family without series has no sample to read them from. */
    private static List<String> labels(Object collector) {
        for (Class<?> type = collector.getClass(); type != null; type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                if (field.getName().equals("labelNames")) {
                    return readStrings(field, collector);
                }
            }
        }
        return List.of();
    }

    private static List<String> readStrings(Field field, Object collector) {
        try {
            field.setAccessible(true);
            List<String> names = new ArrayList<>();
            ((List<?>) field.get(collector)).forEach(name -> names.add(String.valueOf(name)));
            return names;
        } catch (IllegalAccessException e) {
            throw new AssertionError("cannot read the label names of " + collector, e);
        }
    }

    /** Fails unless the first table under the heading lists exactly these metrics, sorted by name. */
    public static void check(String heading, List<Row> rows) throws IOException {
        TreeMap<String, Row> sorted = new TreeMap<>();
        rows.forEach(row -> sorted.put(row.name(), row));
        TreeMap<String, List<String>> alerts = alertsByMetric();
        StringBuilder table = new StringBuilder(
                "| metric | type | labels | description | alerts |\n| --- | --- | --- | --- | --- |\n");
        for (Row row : sorted.values()) {
            table.append("| `")
                    .append(row.name())
                    .append("` | ")
                    .append(row.type())
                    .append(" | ");
            table.append(quote(row.labels())).append(" | ").append(row.help()).append(" | ");
            table.append(quote(alerts.getOrDefault(row.name(), List.of()))).append(" |\n");
        }
        PAGE.checkTable(heading, table.toString());
    }

    private static String quote(List<String> names) {
        return names.stream().map(name -> "`" + name + "`").collect(Collectors.joining(", "));
    }

    /** The alerts that use each metric. */
    private static TreeMap<String, List<String>> alertsByMetric() throws IOException {
        TreeMap<String, List<String>> alerts = new TreeMap<>();
        String alert = "";
        for (String line : Files.readAllLines(RULES)) {
            if (line.contains("- alert: ")) {
                alert = line.substring(line.indexOf(": ") + 2);
            } else if (line.contains("expr: ")) {
                for (String name : metricNames(line)) {
                    alerts.computeIfAbsent(name, n -> new ArrayList<>()).add(alert);
                }
            }
        }
        return alerts;
    }

    /** The metrics mentioned in a text, with histogram suffixes removed. */
    public static TreeSet<String> metricNames(String text) {
        TreeSet<String> names = new TreeSet<>();
        Matcher matcher = NAME.matcher(text);
        while (matcher.find()) {
            names.add(matcher.group().replaceFirst("_(bucket|sum|count)$", ""));
        }
        return names;
    }

    /** The metrics on the page. */
    public static TreeSet<String> documentedMetrics() throws IOException {
        TreeSet<String> names = new TreeSet<>();
        Matcher matcher = ROW.matcher(PAGE.text());
        while (matcher.find()) {
            names.add(matcher.group(1));
        }
        return names;
    }
}
