package org.haarbiter.common.formats;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.settings.SettingsKeyScanner;
import org.haarbiter.common.settings.SettingsSection;

/**
 * Checks that a settings file which a release accepts is still accepted: each key remains, for each engine or provider
 * that had it, with all its values and its whole range, and nothing else has become required. Defaults may change.
 */
public final class ReleasedSettings {
    private static final String SEPARATOR = " | ";
    private static final String HEADER = "# KEY | required or optional | the choices that enable it | its values\n";
    private static final Pattern RANGE = Pattern.compile("(a list of )?(-?\\d+) (?:to (-?\\d+)|or more)");
    private static final Pattern CHOICES =
            Pattern.compile("(?:^|one of |, each )([a-z][a-z0-9-]*(?:(?:, | or )[a-z0-9-]+)*)$");

    /** A line of the file. The choices that enable the key are empty if it always exists. */
    private record KeyRule(boolean required, List<String> onlyWith, String expected) {
        /** The values of an enumeration; empty for any other key. */
        List<String> values() {
            Matcher choices = CHOICES.matcher(expected);
            return choices.find() ? List.of(choices.group(1).split(", | or ", -1)) : List.of();
        }

        boolean acceptsValuesOf(KeyRule released) {
            return values().containsAll(released.values())
                    && values().isEmpty() == released.values().isEmpty()
                    && coversRangeOf(released);
        }

        private boolean coversRangeOf(KeyRule released) {
            Matcher now = RANGE.matcher(expected);
            Matcher before = RANGE.matcher(released.expected);
            boolean hasRange = now.lookingAt();
            if (hasRange != before.lookingAt()) {
                return false;
            }
            return !hasRange
                    || (Objects.equals(now.group(1), before.group(1))
                            && Long.parseLong(now.group(2)) <= Long.parseLong(before.group(2))
                            && maximum(now) >= maximum(before));
        }

        private static long maximum(Matcher range) {
            return range.group(3) == null ? Long.MAX_VALUE : Long.parseLong(range.group(3));
        }
    }

    private ReleasedSettings() {}

    /** Compares the keys that the reader uses with {@code settings/NAME.txt} of each release. */
    public static void check(String name, Function<SettingsSection, ?> reader) throws IOException {
        StringBuilder text = new StringBuilder(HEADER);
        SettingsKeyScanner.of(reader)
                .forEach((path, key) -> text.append(String.join(
                                SEPARATOR,
                                path,
                                key.defaultValue().contains("required") ? "required" : "optional",
                                key.onlyWith().isEmpty() ? "any" : String.join(",", key.onlyWith()),
                                key.expected()))
                        .append('\n'));
        for (Path released : ReleasedFormats.generated("settings/" + name + ".txt", text.toString())) {
            assertThat(incompatibilities(parse(Files.readString(released)), parse(text.toString())))
                    .as(ReleasedFormats.describe(released))
                    .isEmpty();
        }
    }

    private static Map<String, KeyRule> parse(String text) {
        Map<String, KeyRule> keys = new TreeMap<>();
        text.lines()
                .filter(line -> !line.startsWith("#"))
                .map(line -> line.split(Pattern.quote(SEPARATOR), 4))
                .forEach(fields -> keys.put(
                        fields[0],
                        new KeyRule(
                                fields[1].equals("required"),
                                fields[2].equals("any") ? List.of() : List.of(fields[2].split(",", -1)),
                                fields[3])));
        return keys;
    }

    private static List<String> incompatibilities(Map<String, KeyRule> released, Map<String, KeyRule> current) {
        List<String> found = new ArrayList<>();
        released.forEach((path, before) -> {
            KeyRule now = current.get(path);
            if (now == null) {
                found.add(path + " was removed");
            } else if (!now.onlyWith().isEmpty()
                    && (before.onlyWith().isEmpty() || !now.onlyWith().containsAll(before.onlyWith()))) {
                found.add(path + " is now accepted only with " + now.onlyWith());
            } else if (now.required() && !before.required()) {
                found.add(path + " has become required");
            } else if (!now.acceptsValuesOf(before)) {
                found.add(path + " was " + before.expected() + ", and is now " + now.expected());
            }
        });
        List<String> releasedChoices =
                released.values().stream().flatMap(key -> key.values().stream()).toList();
        current.forEach((path, now) -> {
            boolean needsNewChoice =
                    !now.onlyWith().isEmpty() && now.onlyWith().stream().noneMatch(releasedChoices::contains);
            if (now.required()
                    && !needsNewChoice
                    && !released.containsKey(path)
                    && !isInNewOptionalSection(path, released, current)) {
                found.add(path + " is new and required");
            }
        });
        return found;
    }

    /**
     * A section is optional if it is listed as a key, or is an entry of a list or of a mapping with user-defined names.
     */
    private static boolean isInNewOptionalSection(
            String path, Map<String, KeyRule> released, Map<String, KeyRule> current) {
        return Pattern.compile("\\.|$")
                .matcher(path)
                .results()
                .map(end -> path.substring(0, end.start()))
                .filter(section -> released.keySet().stream().noneMatch(key -> (key + ".").startsWith(section + ".")))
                .anyMatch(section -> section.endsWith(".NAME")
                        || section.endsWith("[]")
                        || (!section.equals(path) && current.containsKey(section)));
    }
}
