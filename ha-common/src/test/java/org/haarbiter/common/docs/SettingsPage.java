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
 * The reference of settings. What the code knows of a key is printed: its path, what it must be, its default. What it is for is
 * written by hand in the last column of the page, and nowhere else, so that is kept.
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

    /** Fails where the table under the heading isn't that of this reader's keys, or doesn't say what one is for. */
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
                new StringBuilder("| key | must be | default | what it is for |\n| --- | --- | --- | --- |\n");
        keys.forEach((name, key) -> table.append("| `")
                .append(name)
                .append(key.onlyWith().isEmpty() ? "`" : "` (" + String.join(", ", key.onlyWith()) + ")")
                .append(" | ")
                .append(withUnit(name, key.expected()))
                .append(" | ")
                .append(withUnit(name, key.fallback()))
                .append(" | ")
                .append(descriptions.getOrDefault(name, "?"))
                .append(" |\n"));
        PAGE.checkTable(heading, table.toString());
        assertThat(keys.keySet())
                .as(
                        "keys of which docs/reference/configuration.md doesn't say yet what they are for: write it there, in place of '?'")
                .allMatch(name -> descriptions.getOrDefault(name, "?").length() > 1);
    }

    /** Each word of each path on the page. */
    static TreeSet<String> documentedKeys() throws IOException {
        TreeSet<String> keys = new TreeSet<>();
        Matcher row = ROW.matcher(PAGE.text());
        while (row.find()) {
            keys.addAll(List.of(row.group(1).split("\\.|\\[]", -1)));
        }
        return keys;
    }

    /** The keys that begin a line of this file, in a comment or not. */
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
