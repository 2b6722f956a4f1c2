package org.haarbiter.common.docs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.logging.LogSettings;
import org.haarbiter.common.settings.SettingsKeyScanner;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.tls.TlsSettings;

/**
 * Generates the tables of the configuration reference. A key's path, allowed values and default come from the code. Its
 * description and its place among the topics are edited in the page, and are preserved. A new key is added to the last
 * table of its file.
 */
public final class SettingsPage {
    private static final GeneratedPage PAGE = new GeneratedPage("reference/configuration.md");
    private static final Pattern ROW = Pattern.compile("(?m)^\\| `([^`]+)`.* \\| (.*) \\|\\n");
    private static final Pattern LINE = Pattern.compile("(?m)^[# ]*([a-z]+(?:-[a-z]+)*):(?: |$)");
    private static final Pattern NUMBER = Pattern.compile("-?[0-9]+( to -?[0-9]+| or more)?");
    private static final Map<String, String> UNITS =
            new TreeMap<>(Map.of("-millis", " ms", "-seconds", " s", "-percent", " %", "-per-mille", " ‰"));

    /** The settings that masters and agents share, which the page lists once. */
    public static final Function<SettingsSection, ?> COMMON = root -> List.of(
            Timing.read(root.section("timing")),
            LogSettings.read(root.section("log")),
            TlsSettings.readForArbiter(root.section("tls"), null) == null);

    private SettingsPage() {}

    /** Fails if the tables under the heading differ from this reader's keys, or if a key has no description. */
    public static void check(String heading, Function<SettingsSection, ?> reader) throws IOException {
        TreeMap<String, SettingsKeyScanner.Key> keys = SettingsKeyScanner.of(reader);
        if (!reader.equals(COMMON)) {
            keys.entrySet().removeAll(SettingsKeyScanner.of(COMMON).entrySet());
        }
        String page = PAGE.text();
        int start = page.indexOf("\n" + heading + "\n");
        assertThat(start).as("the heading '%s'", heading).isNotNegative();
        int next = page.indexOf("\n## ", start + 1);
        Matcher row = ROW.matcher(page).region(start, next < 0 ? page.length() : next);
        StringBuilder expected = new StringBuilder();
        int copied = 0;
        while (row.find()) {
            expected.append(page, copied, row.start());
            copied = row.end();
            SettingsKeyScanner.Key key = keys.remove(row.group(1));
            if (key != null) {
                expected.append(row(row.group(1), key, row.group(2)));
            }
        }
        assertThat(copied).as("a table under '%s'", heading).isPositive();
        keys.forEach((name, key) -> expected.append(row(name, key, "?")));
        PAGE.check(expected.append(page, copied, page.length()).toString());
        assertThat(ROW.matcher(PAGE.text())
                        .results()
                        .filter(result -> result.group(2).length() <= 1)
                        .map(result -> result.group(1)))
                .as(
                        "keys without a description: in docs/reference/configuration.md, replace the '?' and move the row to its topic")
                .isEmpty();
    }

    private static String row(String name, SettingsKeyScanner.Key key, String description) {
        return "| `%s`%s | %s | %s | %s |\n"
                .formatted(
                        name,
                        key.onlyWith().isEmpty() ? "" : " (" + String.join(", ", key.onlyWith()) + ")",
                        withUnit(name, key.expected()),
                        withUnit(name, key.defaultValue()),
                        description);
    }

    /** Every segment of every documented key path. */
    static TreeSet<String> documentedKeys() throws IOException {
        TreeSet<String> keys = new TreeSet<>();
        Matcher row = ROW.matcher(PAGE.text());
        while (row.find()) {
            keys.addAll(List.of(row.group(1).split("\\.|\\[]", -1)));
        }
        return keys;
    }

    /** The keys that start a line in the sample, including commented-out ones. */
    static TreeSet<String> keysOf(Path sample) throws IOException {
        TreeSet<String> keys = new TreeSet<>();
        Matcher line = LINE.matcher(Files.readString(sample));
        while (line.find()) {
            keys.add(line.group(1));
        }
        return keys;
    }

    private static String withUnit(String name, String text) {
        for (Map.Entry<String, String> unit : UNITS.entrySet()) {
            if (name.endsWith(unit.getKey())) {
                return NUMBER.matcher(text).replaceAll("$0" + unit.getValue());
            }
        }
        return text;
    }
}
