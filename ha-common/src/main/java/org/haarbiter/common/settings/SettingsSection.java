package org.haarbiter.common.settings;

import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.common.model.text.EnumLabels;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.common.ScalarStyle;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;
import org.snakeyaml.engine.v2.nodes.Tag;

/**
 * One mapping of a settings file. Keys that are never read are reported as unknown. An invalid or missing value is
 * recorded as an error and replaced by a legal placeholder; {@link SettingsReader#read} then throws. A default is
 * used for an absent key and is not validated. Not thread-safe.
 */
public final class SettingsSection {
    private static final Pattern ANY_TEXT = Pattern.compile("(?s).+");

    private static final Pattern PATH = Pattern.compile("\\P{Cc}+");

    static final String HOST_PORT_EXPECTED = "HOST:PORT, the port 1 to 65535, an IPv6 address as [ADDRESS]";

    private record Entry(Node value, int line) {}

    private final SettingsReader reader;
    private final String prefix;
    private final int line;
    private final boolean present;
    private final Map<String, Entry> entries = new LinkedHashMap<>();
    private final Set<String> knownKeys = new LinkedHashSet<>();

    SettingsSection(SettingsReader reader, String prefix, @Nullable MappingNode node, int line) {
        this.reader = reader;
        this.prefix = prefix;
        this.line = line;
        this.present = node != null;
        reader.add(this);
        for (NodeTuple tuple : node == null ? List.<NodeTuple>of() : node.getValue()) {
            int keyLine = SettingsReader.lineOf(tuple.getKeyNode(), line);
            if (!(tuple.getKeyNode() instanceof ScalarNode key)) {
                reader.addError(keyLine, prefix + "?", "the key is a list or a mapping (must be a string)");
                continue;
            }
            Entry earlier = entries.putIfAbsent(key.getValue(), new Entry(tuple.getValueNode(), keyLine));
            if (earlier != null) {
                errorAt(keyLine, key.getValue(), "duplicate key (also on line " + earlier.line + ")");
            }
        }
    }

    /** Whether this section is present in the file, even without known keys. */
    public boolean isPresent() {
        KeyRecorder recorder = reader.recorder();
        return recorder == null ? present : recorder.has(prefix.substring(0, Math.max(0, prefix.length() - 1)));
    }

    /** Whether the key is present in the file. Marks the key as known. */
    public boolean has(String key) {
        knownKeys.add(key);
        KeyRecorder recorder = reader.recorder();
        return recorder == null ? entries.containsKey(key) : recorder.has(prefix + key);
    }

    /** A required, non-empty string. */
    public String string(String key) {
        return string(key, ANY_TEXT, "a string");
    }

    /** A required string that must match the pattern entirely. */
    public String string(String key, Pattern pattern, String expected) {
        return required(key, "?", expected, matching(pattern));
    }

    /** An optional string, which must not be empty if present. */
    public String string(String key, String defaultValue) {
        return string(key, defaultValue, ANY_TEXT, "a string");
    }

    /** An optional string, which must match the pattern entirely if present. */
    public String string(String key, String defaultValue, Pattern pattern, String expected) {
        return optional(key, defaultValue, expected, matching(pattern));
    }

    /** A required group, member or site name; see {@link NameSyntax#NAME}. */
    public String name(String key) {
        return string(key, NameSyntax.NAME, NameSyntax.NAME_EXPECTED);
    }

    /** The name of a group; see {@link NameSyntax#groupNameError}. */
    public String groupName(String key) {
        String name = name(key);
        check(name.indexOf('_') < 0, key, name, NameSyntax.NO_UNDERSCORE);
        return name;
    }

    /** An optional name. */
    public String name(String key, String defaultValue) {
        return string(key, defaultValue, NameSyntax.NAME, NameSyntax.NAME_EXPECTED);
    }

    /** A required string that is never quoted in messages. */
    public String secret(String key) {
        Node node = find(key, "a string", null);
        if (node instanceof ScalarNode scalar && !scalar.getValue().isEmpty()) {
            return scalar.getValue();
        }
        error(key, node == null ? "missing (must be a non-empty string)" : "(must be a non-empty string)");
        return "?";
    }

    /** A required integer from {@code min} to {@code max}. */
    public int intAt(String key, int min, int max) {
        return (int) longAt(key, min, max);
    }

    /** An optional integer from {@code min} to {@code max}. */
    public int intAt(String key, int defaultValue, int min, int max) {
        return (int) longAt(key, defaultValue, min, max);
    }

    /** A required integer from {@code min} to {@code max}. */
    public long longAt(String key, long min, long max) {
        return required(key, min, range(min, max), number(min, max));
    }

    /** An optional integer from {@code min} to {@code max}. */
    public long longAt(String key, long defaultValue, long min, long max) {
        return optional(key, defaultValue, range(min, max), number(min, max));
    }

    /** {@code true} or {@code false}. */
    public boolean flag(String key, boolean defaultValue) {
        return optional(key, defaultValue, "true or false", text -> switch (text) {
            case "true" -> true;
            case "false" -> false;
            default -> null;
        });
    }

    /** A required enum constant in kebab-case. */
    public <E extends Enum<E>> E oneOf(String key, Class<E> type) {
        E[] constants = type.getEnumConstants();
        return required(key, constants[0], "one of " + joinNames(constants), constant(constants));
    }

    /** An optional enum constant in kebab-case. */
    public <E extends Enum<E>> E oneOf(String key, E defaultValue) {
        E[] constants = defaultValue.getDeclaringClass().getEnumConstants();
        return optional(key, defaultValue, "one of " + joinNames(constants), constant(constants));
    }

    /** A required {@code HOST:PORT}. */
    public HostPort hostPort(String key) {
        return required(key, new HostPort("unknown", 1), HOST_PORT_EXPECTED, SettingsSection::toHostPort);
    }

    /** An optional {@code HOST:PORT}. */
    public HostPort hostPort(String key, HostPort defaultValue) {
        return optional(key, defaultValue, HOST_PORT_EXPECTED, SettingsSection::toHostPort);
    }

    /** A list of {@code min} to {@code max} distinct {@code HOST:PORT} values; empty if absent and min is 0. */
    public List<HostPort> hostPorts(String key, int min, int max) {
        return list(key, min, max, HOST_PORT_EXPECTED, SettingsSection::toHostPort);
    }

    /** A list of {@code min} to {@code max} distinct strings; empty if absent and min is 0. */
    public List<String> strings(String key, int min, int max, Pattern pattern, String expected) {
        return list(key, min, max, expected, matching(pattern));
    }

    /** A required path, resolved against the directory of the settings file. */
    public Path path(String key) {
        Path allowed = reader.confinement(prefix);
        return required(key, Path.of("?"), allowed == null ? "a file path" : "a file in " + allowed, this::toPath);
    }

    /** An optional path. The default is resolved like a value. */
    public Path path(String key, String defaultValue) {
        return reader.resolve(string(key, defaultValue, PATH, "a file path"));
    }

    /**
     * From now on, {@link #path(String)} of this section and its subsections is resolved against this directory, and
     * must be inside it.
     */
    public void confineFilesTo(Path directory) {
        reader.confine(prefix, directory.normalize());
    }

    /** A section without validation of its keys and values; empty if absent. */
    public SettingsDocument document(String key) {
        if (!has(key) || !(find(key) instanceof MappingNode mapping)) {
            section(key);
            return SettingsDocument.EMPTY;
        }
        try {
            return SettingsDocument.of(
                    mapping,
                    text -> Objects.requireNonNullElse(reader.substitute(text, lineOf(key), prefix + key), ""));
        } catch (SettingsException e) {
            error(key, String.valueOf(e.getMessage()));
            return SettingsDocument.EMPTY;
        }
    }

    /** Records an error if the key is present. This is for a key that belongs elsewhere. */
    public void reject(String key, String reason) {
        if (entries.containsKey(key)) {
            knownKeys.add(key);
            error(key, reason);
        }
    }

    /** A mapping of strings, in file order; empty if absent. */
    public Map<String, String> stringMap(String key) {
        SettingsSection section = section(key);
        Map<String, String> map = new LinkedHashMap<>();
        section.names().forEach(name -> map.put(name, section.string(name)));
        return Collections.unmodifiableMap(map);
    }

    /** A nested mapping. If absent it is empty, so that its required keys are reported as missing. */
    public SettingsSection section(String key) {
        KeyRecorder recorder = reader.recorder();
        if (recorder != null) {
            recorder.section(prefix + key);
        }
        Node node = find(key);
        return node == null ? new SettingsSection(reader, prefix + key + ".", null, line) : nested(key, node);
    }

    /** Nested mappings by name, in file order; empty if absent. */
    public Map<String, SettingsSection> sectionMap(String key) {
        return sectionMap(key, name -> null);
    }

    /**
     * Nested mappings by name, in file order; empty if absent. Each key must be a valid name.
     *
     * @param validator returns the error for a name, such as {@code 'a b' (must be ...)}; null for a valid name
     */
    public Map<String, SettingsSection> sectionMap(String key, Function<String, @Nullable String> validator) {
        SettingsSection section = section(key);
        Map<String, SettingsSection> map = new LinkedHashMap<>();
        section.names().forEach(name -> {
            String error = validator.apply(name);
            if (error != null) {
                section.error(name, error);
            }
            map.put(name, section.section(name));
        });
        return Collections.unmodifiableMap(map);
    }

    /** A list of mappings, in file order; empty if absent. */
    public List<SettingsSection> sections(String key) {
        Node node = find(key);
        List<SettingsSection> list = new ArrayList<>();
        if (reader.recorder() != null) {
            list.add(new SettingsSection(reader, prefix + key + "[].", null, line));
        } else if (node instanceof SequenceNode sequence) {
            for (Node element : sequence.getValue()) {
                list.add(nested(key + "[" + list.size() + "]", element));
            }
        } else if (node != null) {
            error(key, describe(node) + "(must be a list of mappings)");
        }
        return List.copyOf(list);
    }

    /**
     * Records an error unless the condition holds, for constraints between values. Does nothing if the key already has
     * an error.
     *
     * @param value the key's configured or default value
     * @param expected the constraint, such as {@code must be at least 3 x heartbeat-interval-millis = 600}
     */
    public void check(boolean condition, String key, Object value, String expected) {
        if (!condition && !reader.hasError(prefix + key)) {
            error(key, value + " (" + expected + ")");
        }
    }

    private SettingsSection nested(String key, Node node) {
        int nodeLine = SettingsReader.lineOf(node, lineOf(key));
        if (node instanceof MappingNode mapping) {
            return new SettingsSection(reader, prefix + key + ".", mapping, nodeLine);
        }
        if (!node.getTag().equals(Tag.NULL)) {
            errorAt(nodeLine, key, describe(node) + "(must be a mapping of KEY: VALUE lines)");
        }
        return new SettingsSection(reader, prefix + key + ".", null, nodeLine);
    }

    private <T> T required(String key, T placeholder, String expected, Function<String, @Nullable T> parser) {
        Node node = find(key, expected, null);
        if (node == null) {
            error(key, "missing (must be " + expected + ")");
            return placeholder;
        }
        T value = parse(key, node, expected, parser);
        return value == null ? placeholder : value;
    }

    private <T> T optional(String key, T defaultValue, String expected, Function<String, @Nullable T> parser) {
        Node node = find(key, expected, defaultValue);
        T value = node == null ? null : parse(key, node, expected, parser);
        return value == null ? defaultValue : value;
    }

    private <T> List<T> list(String key, int min, int max, String expected, Function<String, @Nullable T> parser) {
        String length = "a list of " + range(min, max) + " entries";
        Node node = find(key, length + ", each " + expected, min == 0 ? List.of() : null);
        Set<T> values = new LinkedHashSet<>();
        if (node instanceof SequenceNode sequence) {
            for (Node element : sequence.getValue()) {
                T value = parse(key, element, expected, parser);
                if (value != null && !values.add(value)) {
                    errorAt(SettingsReader.lineOf(element, line), key, value + " (must be listed only once)");
                }
            }
            check(
                    sequence.getValue().size() >= min && sequence.getValue().size() <= max,
                    key,
                    sequence.getValue().size() + " entries",
                    "must be " + length);
        } else if (node != null) {
            error(key, describe(node) + "(must be " + length + ", each " + expected + ")");
        } else if (min > 0) {
            error(key, "missing (must be " + length + ", each " + expected + ")");
        }
        return List.copyOf(values);
    }

    private <T> @Nullable T parse(String key, Node node, String expected, Function<String, @Nullable T> parser) {
        int valueLine = SettingsReader.lineOf(node, lineOf(key));
        String found = describe(node);
        if (node instanceof ScalarNode scalar && !node.getTag().equals(Tag.NULL)) {
            String text = reader.substitute(scalar.getValue(), valueLine, prefix + key);
            if (text == null) {
                return null;
            }
            T value = parser.apply(text);
            if (value != null) {
                return value;
            }
            found = describe(text);
        }
        errorAt(valueLine, key, found + "(must be " + expected + ")");
        return null;
    }

    /** The keys of a mapping with user-defined keys. */
    public Set<String> names() {
        return reader.recorder() == null ? Collections.unmodifiableSet(entries.keySet()) : Set.of(KeyRecorder.ANY_NAME);
    }

    /** Finds a key's value node in the file or from the recorder. The default is null if the key is required. */
    private @Nullable Node find(String key, String expected, @Nullable Object defaultValue) {
        KeyRecorder recorder = reader.recorder();
        if (recorder == null) {
            return find(key);
        }
        String value = recorder.value(prefix + key, expected, defaultValue);
        return value == null ? null : new ScalarNode(Tag.STR, value, ScalarStyle.PLAIN);
    }

    private @Nullable Node find(String key) {
        knownKeys.add(key);
        Entry entry = entries.get(key);
        return entry == null ? null : entry.value;
    }

    private int lineOf(String key) {
        Entry entry = entries.get(key);
        return entry == null ? line : entry.line;
    }

    private void error(String key, String text) {
        errorAt(lineOf(key), key, text);
    }

    private void errorAt(int errorLine, String key, String text) {
        reader.addError(errorLine, prefix + key, text);
    }

    void reportUnknownKeys() {
        entries.forEach((key, entry) -> {
            if (!knownKeys.contains(key)) {
                errorAt(entry.line, key, "unknown (" + suggestion(key) + ")");
            }
        });
    }

    private String suggestion(String key) {
        String nearest = TypoSuggester.nearest(key, knownKeys);
        return nearest != null ? "did you mean " + nearest + "?" : "valid keys: " + String.join(", ", knownKeys);
    }

    private static String describe(Node node) {
        if (!(node instanceof ScalarNode scalar)) {
            return node instanceof SequenceNode ? "a list " : "a mapping ";
        }
        return describe(scalar.getValue());
    }

    private static String describe(String text) {
        return text.isEmpty() ? "empty " : (text.length() > 80 ? text.substring(0, 80) + "..." : text) + " ";
    }

    private static String range(long min, long max) {
        return max == Integer.MAX_VALUE || max == Long.MAX_VALUE ? min + " or more" : min + " to " + max;
    }

    private static Function<String, @Nullable Long> number(long min, long max) {
        return text -> {
            if (!text.matches("-?[0-9]{1,18}")) {
                return null;
            }
            long value = Long.parseLong(text);
            return value < min || value > max ? null : value;
        };
    }

    private static Function<String, @Nullable String> matching(Pattern pattern) {
        return text -> pattern.matcher(text).matches() ? text : null;
    }

    private static @Nullable HostPort toHostPort(String text) {
        try {
            return HostPort.parse(text);
        } catch (IllegalArgumentException e) {
            return null;
        }
    }

    private @Nullable Path toPath(String text) {
        try {
            Path allowed = reader.confinement(prefix);
            if (allowed == null) {
                return reader.resolve(text);
            }
            Path file = allowed.resolve(text).normalize();
            return file.startsWith(allowed) ? file : null;
        } catch (InvalidPathException e) {
            return null;
        }
    }

    private static <E extends Enum<E>> Function<String, @Nullable E> constant(E[] constants) {
        return text -> Arrays.stream(constants)
                .filter(constant -> EnumLabels.kebab(constant).equals(text))
                .findFirst()
                .orElse(null);
    }

    private static <E extends Enum<E>> String joinNames(E[] constants) {
        return Arrays.stream(constants).map(EnumLabels::kebab).collect(Collectors.joining(", "));
    }
}
