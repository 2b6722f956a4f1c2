package org.haarbiter.common.settings;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.haarbiter.common.model.NameSyntax;
import org.jspecify.annotations.Nullable;

/**
 * Finds every key that a settings reader uses by running it. Keys, ranges and defaults can depend on other keys, so the
 * reader runs once for each value of an enumerated key and once without each optional key.
 */
public final class SettingsKeyScanner {
    private static final String ONE_OF = "one of ";

    private static final KeySpec SECTION = new KeySpec("a section", "none");

    /**
     * How one run read a key.
     *
     * @param expected the valid values, as worded in error messages
     * @param defaultValue null if the key is required
     */
    private record KeySpec(String expected, @Nullable String defaultValue) {
        /**
         * Some readers fetch a key as plain text only to quote it in a message. Any other read of that key is more
         * specific.
         */
        boolean isGeneric() {
            return expected.equals("a string") || equals(SECTION);
        }
    }

    /**
     * A key and its dependencies on other keys' values.
     *
     * @param spec the specification when all other keys have their defaults
     * @param onlyWith the choices that enable the key; empty if it always exists
     * @param variants the specifications that differ, by choice
     */
    public record Key(KeySpec spec, Set<String> onlyWith, Map<String, KeySpec> variants) {
        private Key(KeySpec spec) {
            this(spec, new LinkedHashSet<>(), new LinkedHashMap<>());
        }

        /** The valid values. */
        public String expected() {
            return withVariants(KeySpec::expected);
        }

        /** The default value. */
        public String defaultValue() {
            return withVariants(each -> each.defaultValue() == null ? "required" : each.defaultValue());
        }

        private String withVariants(Function<KeySpec, String> part) {
            String defaultText = part.apply(spec);
            List<String> differences = new ArrayList<>();
            variants.forEach((choice, other) -> {
                if (!part.apply(other).equals(defaultText)) {
                    differences.add(choice + ": " + part.apply(other));
                }
            });
            return differences.isEmpty() ? defaultText : defaultText + " (" + String.join(", ", differences) + ")";
        }
    }

    /** One run of the reader. */
    private static final class ReadPass implements KeyRecorder {
        private final Map<String, String> choices;
        private final @Nullable String absentKey;
        private final Map<String, KeySpec> specs = new LinkedHashMap<>();
        private final Set<String> sections = new LinkedHashSet<>();
        private final Set<String> optional = new LinkedHashSet<>();

        ReadPass(Map<String, String> choices, @Nullable String absentKey) {
            this.choices = choices;
            this.absentKey = absentKey;
        }

        @Override
        public void section(String key) {
            sections.add(key);
        }

        @Override
        public boolean has(String key) {
            optional.add(key);
            specs.putIfAbsent(key, SECTION);
            return !key.equals(absentKey);
        }

        @Override
        public @Nullable String value(String key, String expected, @Nullable Object defaultValue) {
            KeySpec before = specs.get(key);
            if (before == null || before.isGeneric()) {
                String abbreviated = expected.replace(SettingsSection.HOST_PORT_EXPECTED, "HOST:PORT")
                        .replace(NameSyntax.NAME_EXPECTED, "a name");
                specs.put(
                        key,
                        new KeySpec(
                                abbreviated,
                                defaultValue == null && optional.contains(key) ? "none" : text(defaultValue)));
            }
            return choices.get(key);
        }

        private static @Nullable String text(@Nullable Object defaultValue) {
            if (defaultValue instanceof Enum<?> constant) {
                return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
            }
            String text = defaultValue == null ? null : defaultValue.toString();
            return text != null && (text.isEmpty() || text.equals("[]")) ? "none" : text;
        }

        /** Adds sections whose keys are named elsewhere in the file and therefore do not appear in an empty one. */
        void addSectionsWithoutKeys() {
            for (String section : sections) {
                if (specs.keySet().stream().noneMatch(key -> key.startsWith(section + "."))) {
                    specs.putIfAbsent(section, SECTION);
                }
            }
        }
    }

    private final Function<SettingsSection, ?> reader;

    private SettingsKeyScanner(Function<SettingsSection, ?> reader) {
        this.reader = reader;
    }

    /** Returns every key by path. {@code NAME} stands for a user-defined name. */
    public static TreeMap<String, Key> of(Function<SettingsSection, ?> reader) {
        return new TreeMap<>(new SettingsKeyScanner(reader).keys(Map.of(), Set.of()));
    }

    /**
     * The keys that are read with the given choices.
     *
     * @param known the keys that are read without these choices
     */
    private Map<String, Key> keys(Map<String, String> choices, Set<String> known) {
        ReadPass first = read(choices, null);
        Map<String, Key> keys = new LinkedHashMap<>();
        first.specs.forEach((key, spec) -> keys.put(key, new Key(spec)));
        for (String key : first.optional) {
            if (!known.contains(key)) {
                read(choices, key)
                        .specs
                        .forEach((other, spec) -> keys.merge(
                                other,
                                new Key(spec),
                                (before, current) -> before.spec().isGeneric()
                                                && !current.spec().equals(SECTION)
                                        ? current
                                        : before));
            }
        }
        Set<String> allKeys = new LinkedHashSet<>(known);
        allKeys.addAll(first.specs.keySet());
        first.specs.forEach((key, spec) -> {
            boolean newKey = !known.contains(key);
            // A key enabled by one choice may depend on a second. Combinations of more than two would take too long.
            if (spec.expected().startsWith(ONE_OF) && (newKey || (choices.size() == 1 && !choices.containsKey(key)))) {
                Map<String, Map<String, Key>> byChoice = new LinkedHashMap<>();
                for (String choice : spec.expected().substring(ONE_OF.length()).split(", ", -1)) {
                    Map<String, String> extended = new LinkedHashMap<>(choices);
                    extended.put(key, choice);
                    byChoice.put(choice, keys(extended, allKeys));
                }
                if (newKey) {
                    byChoice.values().forEach(found -> found.forEach(keys::putIfAbsent));
                }
                keys.forEach((name, each) -> {
                    if (!known.contains(name)) {
                        compare(name, each, byChoice);
                    }
                });
            }
        });
        return keys;
    }

    private static void compare(String name, Key key, Map<String, Map<String, Key>> byChoice) {
        Set<String> choicesWithKey = new LinkedHashSet<>();
        byChoice.forEach((choice, found) -> {
            Key other = found.get(name);
            if (other != null) {
                choicesWithKey.add(choice);
                if (!other.spec().equals(key.spec()) && !other.spec().isGeneric()) {
                    key.variants().put(choice, other.spec());
                }
            }
        });
        if (!choicesWithKey.isEmpty() && choicesWithKey.size() < byChoice.size()) {
            key.onlyWith().addAll(choicesWithKey);
        }
    }

    private ReadPass read(Map<String, String> choices, @Nullable String absentKey) {
        ReadPass pass = new ReadPass(choices, absentKey);
        try {
            SettingsReader.of(pass).read(reader);
        } catch (SettingsException e) {
            // Most required keys are missing, which is expected: only the reads matter.
            assert !e.errors().isEmpty() : e;
        }
        pass.addSectionsWithoutKeys();
        return pass;
    }
}
