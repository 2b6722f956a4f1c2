package org.haarbiter.common.settings;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.lowlevel.Compose;
import org.snakeyaml.engine.v2.api.lowlevel.Parse;
import org.snakeyaml.engine.v2.common.ScalarStyle;
import org.snakeyaml.engine.v2.events.AliasEvent;
import org.snakeyaml.engine.v2.events.Event;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;
import org.snakeyaml.engine.v2.nodes.Tag;

/**
 * Settings as a flat map that knows no key, so that a new setting changes no stored format. Equal settings give equal
 * maps, however they were written. Methods throw {@link SettingsException} for malformed input. Immutable.
 *
 * @param values the values by key. A key is a path such as {@code dns.zone}, in which a name that contains {@code .} or
 *     {@code =} has double quotes. A value is a string, or a list in YAML's flow style; a string that would be read as
 *     YAML has double quotes
 */
public record SettingsDocument(SortedMap<String, String> values) {
    /** No settings. */
    public static final SettingsDocument EMPTY = new SettingsDocument(new TreeMap<>());

    /** Also ends the recursion of a YAML alias that refers to itself. */
    private static final int MAX_DEPTH = 8;

    private static final Pattern NAME = Pattern.compile("\"([^\"\\p{Cc}]+)\"|([^.=\"\\p{Cc}]+)");
    private static final Pattern ASSIGNMENT = Pattern.compile("(?s)((?:\"[^\"]*+\"|[^=\"]++)++)=(.*)");
    private static final Pattern PLAIN = Pattern.compile("(?!null$)[A-Za-z0-9_/][A-Za-z0-9_./@+=-]*");

    public SettingsDocument {
        values = Collections.unmodifiableSortedMap(new TreeMap<>(values));
    }

    /** Flattens a mapping. Empty sections and keys without a value are left out. */
    static SettingsDocument of(Node mapping, UnaryOperator<String> substitute) {
        TreeMap<String, String> values = new TreeMap<>();
        flatten("", mapping, substitute, 0, values);
        return new SettingsDocument(values);
    }

    /**
     * These settings with one key or section replaced. An empty value removes it; a section's value is a mapping in
     * flow style.
     */
    public SettingsDocument with(String key, String value) {
        TreeMap<String, String> changed = new TreeMap<>(values);
        if (value.isEmpty() && changed.remove(key) != null) {
            return new SettingsDocument(changed);
        }
        List<String> names = split(key);
        String path = names.stream().map(SettingsDocument::quoteName).collect(Collectors.joining("."));
        changed.keySet()
                .removeIf(other -> other.equals(path)
                        || other.startsWith(path + ".")
                        || (!value.isEmpty() && path.startsWith(other + ".")));
        if (!value.isEmpty()) {
            flatten(path, parse(value), UnaryOperator.identity(), names.size(), changed);
        }
        return new SettingsDocument(changed);
    }

    /** These settings after an assignment from a command line: {@code KEY=VALUE}, or {@code KEY=} to remove the key. */
    public SettingsDocument with(String assignment) {
        Matcher parts = ASSIGNMENT.matcher(assignment);
        if (!parts.matches()) {
            throw new SettingsException("'" + assignment + "' (must be KEY=VALUE, or KEY= to remove the key)", null);
        }
        return with(parts.group(1), parts.group(2));
    }

    /** The keys whose values differ, with the value in {@code other}, which is empty if that lacks the key. */
    public SortedMap<String, String> changesTo(SettingsDocument other) {
        TreeMap<String, String> changes = new TreeMap<>(other.values);
        values.keySet().forEach(key -> changes.putIfAbsent(key, ""));
        changes.entrySet().removeAll(values.entrySet());
        return changes;
    }

    /** The settings as the text of a file. */
    public String toYaml() {
        StringBuilder yaml = new StringBuilder();
        List<String> open = new ArrayList<>();
        values.forEach((key, value) -> {
            List<String> names = split(key);
            int last = names.size() - 1;
            int depth = 0;
            while (depth < last && depth < open.size() && open.get(depth).equals(names.get(depth))) {
                depth++;
            }
            for (; depth <= last; depth++) {
                yaml.append("  ".repeat(depth))
                        .append(scalar(names.get(depth)))
                        .append(depth < last ? ":" : ": " + flow(parse(value), UnaryOperator.identity(), names.size()))
                        .append('\n');
            }
            open.clear();
            open.addAll(names.subList(0, last));
        });
        return yaml.toString();
    }

    private static List<String> split(String key) {
        List<String> names = new ArrayList<>();
        Matcher name = NAME.matcher(key);
        for (int start = 0; name.region(start, key.length()).lookingAt(); start = name.end() + 1) {
            names.add(name.group(1) != null ? name.group(1) : name.group(2));
            if (name.end() == key.length()) {
                checkDepth(names.size());
                return names;
            } else if (key.charAt(name.end()) != '.') {
                break;
            }
        }
        throw new SettingsException(
                "key: '" + key + "' (must be names separated by dots; a name that contains . or = needs double quotes)",
                null);
    }

    private static String quoteName(String name) {
        if (name.isEmpty() || name.chars().anyMatch(each -> each == '"' || Character.isISOControl(each))) {
            throw new SettingsException("a key is empty, or contains a double quote or a control character", null);
        }
        return name.contains(".") || name.contains("=") ? '"' + name + '"' : name;
    }

    private static void checkDepth(int depth) {
        if (depth > MAX_DEPTH) {
            throw new SettingsException(
                    "the settings are nested too deeply (must be at most " + MAX_DEPTH + " levels)", null);
        }
    }

    private static void flatten(
            String path, Node node, UnaryOperator<String> substitute, int depth, SortedMap<String, String> values) {
        checkDepth(depth);
        if (node instanceof MappingNode mapping) {
            entries(mapping)
                    .forEach((name, value) -> flatten(
                            (path.isEmpty() ? "" : path + ".") + quoteName(name),
                            value,
                            substitute,
                            depth + 1,
                            values));
        } else if (node instanceof ScalarNode scalar) {
            String text = substitute.apply(scalar.getValue());
            boolean literal = !text.isEmpty()
                    && text.equals(text.strip())
                    && text.chars().noneMatch(Character::isISOControl)
                    && parseYaml(text) == null;
            values.put(path, literal ? text : scalar(text));
        } else {
            values.put(path, flow(node, substitute, depth));
        }
    }

    private static SortedMap<String, Node> entries(MappingNode mapping) {
        TreeMap<String, Node> entries = new TreeMap<>();
        TreeSet<String> seen = new TreeSet<>();
        for (NodeTuple tuple : mapping.getValue()) {
            if (!(tuple.getKeyNode() instanceof ScalarNode key)) {
                throw new SettingsException("a key is a list or a mapping (must be a string)", null);
            } else if (!seen.add(key.getValue())) {
                throw new SettingsException(key.getValue() + ": duplicate key", null);
            } else if (!tuple.getValueNode().getTag().equals(Tag.NULL)) {
                entries.put(key.getValue(), tuple.getValueNode());
            }
        }
        return entries;
    }

    private static String flow(Node node, UnaryOperator<String> substitute, int depth) {
        checkDepth(depth);
        if (node instanceof SequenceNode sequence) {
            return sequence.getValue().stream()
                    .map(element -> flow(element, substitute, depth + 1))
                    .collect(Collectors.joining(", ", "[", "]"));
        } else if (node instanceof MappingNode mapping) {
            return entries(mapping).entrySet().stream()
                    .map(entry -> scalar(entry.getKey()) + ": " + flow(entry.getValue(), substitute, depth + 1))
                    .collect(Collectors.joining(", ", "{", "}"));
        }
        return scalar(substitute.apply(((ScalarNode) node).getValue()));
    }

    private static String scalar(String text) {
        if (PLAIN.matcher(text).matches()) {
            return text;
        }
        StringBuilder quoted = new StringBuilder("\"");
        for (int i = 0; i < text.length(); i++) {
            char each = text.charAt(i);
            if (Character.isISOControl(each)) {
                quoted.append(each < 16 ? "\\x0" : "\\x").append(Integer.toHexString(each));
            } else {
                quoted.append(each == '"' || each == '\\' ? "\\" : "").append(each);
            }
        }
        return quoted.append('"').toString();
    }

    private static Node parse(String value) {
        Node node = parseYaml(value);
        return node != null ? node : new ScalarNode(Tag.STR, value, ScalarStyle.PLAIN);
    }

    /** Returns null for a value that is taken literally, such as {@code {group}-rw} or {@code [::1]:53}. */
    private static @Nullable Node parseYaml(String value) {
        if (!value.matches("(?s)\\[.*]|\\{.*}|\".*\"")) {
            return null;
        }
        try {
            LoadSettings settings = LoadSettings.builder().build();
            for (Event event : new Parse(settings).parseString(value)) {
                // Aliases would expand a short value beyond the heap.
                if (event instanceof AliasEvent) {
                    return null;
                }
            }
            Node node = new Compose(settings).composeString(value).orElse(null);
            // {group} is a template, not a key without a value.
            return node instanceof MappingNode && !value.contains(":") ? null : node;
        } catch (YamlEngineException e) {
            // The reader of the setting rejects the string if it needs a list.
            return null;
        }
    }
}
