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
 * Finds every key that a reader of settings asks for, by letting it read. Where a key takes one of some words, it reads once with each:
 * other keys, ranges and defaults may depend on it. So it does without each key that may be left out.
 */
public final class SettingsKeyScanner {
    private static final String ONE_OF = "one of ";

    private static final KeySpec SECTION = new KeySpec("a section", "none");

    /**
     * What one reading asked of a key.
     *
     * @param expected what its value must be, as mistakes say it
     * @param fallback what counts where it isn't given; null where it must be
     */
    private record KeySpec(String expected, @Nullable String fallback) {
        /** Some ask for any text only to quote it in a message: whatever else is asked of the same key says more. */
        boolean isGeneric() {
            return expected.equals("a string") || equals(SECTION);
        }
    }

    /**
     * A key, and what depends on words elsewhere in the file.
     *
     * @param spec as it is with the default words
     * @param onlyWith the words with which alone the key exists; empty where that depends on none
     * @param variants what is different, by word
     */
    public record Key(KeySpec spec, Set<String> onlyWith, Map<String, KeySpec> variants) {
        private Key(KeySpec spec) {
            this(spec, new LinkedHashSet<>(), new LinkedHashMap<>());
        }

        /** What its value must be. */
        public String expected() {
            return withVariants(KeySpec::expected);
        }

        /** What counts where it isn't given. */
        public String fallback() {
            return withVariants(each -> each.fallback() == null ? "required" : each.fallback());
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

    /** One reading. */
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
        public @Nullable String value(String key, String expected, @Nullable Object fallback) {
            KeySpec before = specs.get(key);
            if (before == null || before.isGeneric()) {
                String abbreviated = expected.replace(SettingsSection.HOST_PORT_EXPECTED, "HOST:PORT")
                        .replace(NameSyntax.NAME_EXPECTED, "a name");
                specs.put(
                        key,
                        new KeySpec(abbreviated, fallback == null && optional.contains(key) ? "none" : text(fallback)));
            }
            return choices.get(key);
        }

        private static @Nullable String text(@Nullable Object fallback) {
            if (fallback instanceof Enum<?> constant) {
                return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
            }
            String text = fallback == null ? null : fallback.toString();
            return text != null && (text.isEmpty() || text.equals("[]")) ? "none" : text;
        }

        /** Those whose keys are chosen elsewhere in the file, where nothing is. */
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

    /** Every key by its path, in which {@code NAME} stands for names that people choose. */
    public static TreeMap<String, Key> of(Function<SettingsSection, ?> reader) {
        return new TreeMap<>(new SettingsKeyScanner(reader).keys(Map.of(), Set.of()));
    }

    /**
     * All that is asked where the file has these words.
     *
     * @param known keys that were asked for without them, too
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
                                (before, current) -> before.spec().isGeneric() ? current : before));
            }
        }
        Set<String> allKeys = new LinkedHashSet<>(known);
        allKeys.addAll(first.specs.keySet());
        first.specs.forEach((key, spec) -> {
            boolean newKey = !known.contains(key);
            // What only one word brings may depend on another that was known. More than two together would take for
            // ever.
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
            // Most of what must be given is missing. It was asked for, which is all that counts.
            assert !e.errors().isEmpty() : e;
        }
        pass.addSectionsWithoutKeys();
        return pass;
    }
}
