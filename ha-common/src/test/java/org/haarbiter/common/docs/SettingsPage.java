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
 * description is edited in the page's last column, and is preserved.
 */
public final class SettingsPage {
    private static final GeneratedPage PAGE = new GeneratedPage("reference/configuration.md");
    private static final Pattern ROW = Pattern.compile("(?m)^\\| `([^`]+)`.* \\| (.*) \\|$");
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

    /** Fails if the table under the heading differs from this reader's keys, or if a key has no description. */
    public static void check(String heading, Function<SettingsSection, ?> reader) throws IOException {
        TreeMap<String, SettingsKeyScanner.Key> keys = SettingsKeyScanner.of(reader);
        if (reader != COMMON) {
            keys.entrySet().removeAll(SettingsKeyScanner.of(COMMON).entrySet());
        }
        TreeMap<String, String> descriptions = new TreeMap<>();
        Matcher row = ROW.matcher(PAGE.table(heading));
        while (row.find()) {
            descriptions.put(row.group(1), row.group(2));
        }
        StringBuilder table =
                new StringBuilder("| key | allowed values | default | description |\n| --- | --- | --- | --- |\n");
        keys.forEach((name, key) -> table.append("| `")
                .append(name)
                .append(key.onlyWith().isEmpty() ? "`" : "` (" + String.join(", ", key.onlyWith()) + ")")
                .append(" | ")
                .append(withUnit(name, key.expected()))
                .append(" | ")
                .append(withUnit(name, key.defaultValue()))
                .append(" | ")
                .append(descriptions.getOrDefault(name, "?"))
                .append(" |\n"));
        PAGE.checkTable(heading, table.toString());
        assertThat(keys.keySet())
                .as("every key needs a description: replace its '?' in docs/reference/configuration.md")
                .allMatch(name -> descriptions.getOrDefault(name, "?").length() > 1);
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
