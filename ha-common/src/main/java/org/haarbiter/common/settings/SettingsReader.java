package org.haarbiter.common.settings;

import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.lowlevel.Compose;
import org.snakeyaml.engine.v2.exceptions.Mark;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.Tag;

/**
 * Reads one settings file. {@link #read} passes the root {@link SettingsSection} to a function that builds the settings
 * record, and then reports all errors at once. Not thread-safe.
 *
 * <pre>{@code
 * AgentSettings settings = SettingsReader.file(path).read(root -> new AgentSettings(
 *         root.name("group"), root.hostPort("server"), Timing.read(root.section("timing"))));
 * }</pre>
 */
public final class SettingsReader {
    private record SettingError(int line, String key, String text) {}

    private static final Pattern VARIABLE = Pattern.compile("\\$\\{env:([^}]*)}");

    private final String label;
    private final @Nullable Map<String, String> environment;
    private final @Nullable Path directory;
    private final @Nullable KeyRecorder recorder;
    private final List<SettingError> errors = new ArrayList<>();
    private final List<SettingsSection> sections = new ArrayList<>();
    private final @Nullable MappingNode mapping;
    private final SettingsSection root;
    private final Map<String, Path> confinements = new TreeMap<>();

    private SettingsReader(
            String label,
            @Nullable Path directory,
            String yaml,
            @Nullable KeyRecorder recorder,
            @Nullable Map<String, String> environment) {
        this.environment = environment;
        this.label = label;
        this.directory = directory;
        this.recorder = recorder;
        this.mapping = parseMapping(label, yaml);
        this.root = new SettingsSection(this, "", mapping, 1);
    }

    /**
     * Reads a file in UTF-8. <code>${env:NAME}</code> in a value is replaced by that environment variable.
     *
     * @throws SettingsException if the file is unreadable or is not a single YAML mapping
     */
    public static SettingsReader file(Path file) {
        return file(file, System.getenv());
    }

    /** Like {@link #file(Path)}, but substitutes no environment variables. */
    public static SettingsReader literalFile(Path file) {
        return file(file, null);
    }

    static SettingsReader file(Path file, @Nullable Map<String, String> environment) {
        return new SettingsReader(
                file.toString(), file.toAbsolutePath().getParent(), readContent(file), null, environment);
    }

    /**
     * Reads settings from a string.
     *
     * @param label replaces the file name in messages
     * @throws SettingsException if the string is not a single YAML mapping
     */
    public static SettingsReader text(String label, String yaml) {
        return new SettingsReader(label, null, yaml, null, null);
    }

    /** Creates a reader whose values come from the recorder instead of a file. */
    static SettingsReader of(KeyRecorder recorder) {
        return new SettingsReader("", null, "", recorder, null);
    }

    @Nullable
    KeyRecorder recorder() {
        return recorder;
    }

    static String readContent(Path file) {
        try {
            return Files.readString(file);
        } catch (NoSuchFileException e) {
            throw new SettingsException(file + ": not found (must be a readable file)", e);
        } catch (CharacterCodingException e) {
            throw new SettingsException(file + ": not UTF-8 (must be a text file in UTF-8)", e);
        } catch (IOException e) {
            throw new SettingsException(
                    file + ": cannot be read (" + ErrorText.of(e) + "); must be a readable file", e);
        }
    }

    private static @Nullable MappingNode parseMapping(String label, String yaml) {
        Optional<Node> node;
        try {
            node = new Compose(LoadSettings.builder().setLabel(label).build()).composeString(yaml);
        } catch (MarkedYamlEngineException e) {
            // Omit the library's message, which quotes the surrounding text and could reveal a password.
            int line = e.getProblemMark().map(mark -> mark.getLine() + 1).orElse(1);
            throw new SettingsException(label + ":" + line + ": " + e.getProblem() + " (must be valid YAML)", e);
        } catch (YamlEngineException e) {
            throw new SettingsException(label + ": " + e.getMessage() + " (must be valid YAML)", e);
        }
        if (node.isEmpty() || node.get().getTag().equals(Tag.NULL)) {
            return null;
        }
        if (node.get() instanceof MappingNode mapping) {
            return mapping;
        }
        throw new SettingsException(
                label + ":" + lineOf(node.get(), 1) + ": must be a mapping of KEY: VALUE lines", null);
    }

    /**
     * Builds and validates the settings.
     *
     * @param builder reads every supported key; it gets a legal placeholder for an invalid or missing value, so that it
     *     can continue
     * @throws SettingsException with all errors, including unknown and duplicate keys
     */
    public <T> T read(Function<SettingsSection, T> builder) {
        T settings = build(builder);
        if (!errors.isEmpty()) {
            throw exception(null);
        }
        return settings;
    }

    /**
     * Like {@link #read}, for a file whose valid parts are useful without the others. The result has placeholders for
     * invalid values.
     *
     * @param onError receives each error's full key and its message, in file order
     * @throws SettingsException only if the builder rejects a placeholder
     */
    public <T> T readDespiteErrors(Function<SettingsSection, T> builder, BiConsumer<String, String> onError) {
        T settings = build(builder);
        sortedErrors().forEach(error -> onError.accept(error.key(), describe(error)));
        return settings;
    }

    private <T> T build(Function<SettingsSection, T> builder) {
        T settings;
        try {
            settings = builder.apply(root);
        } catch (RuntimeException e) {
            // The record's constructor may reject a placeholder; the collected errors are more informative.
            if (errors.isEmpty()) {
                throw e;
            }
            throw exception(e);
        }
        List.copyOf(sections).forEach(SettingsSection::reportUnknownKeys);
        return settings;
    }

    /**
     * Settings that may be invalid.
     *
     * @param settings has a default or a placeholder for each value that is malformed or out of range
     * @param errors each error as {@code KEY: VALUE (must be ...)}
     * @param invalidKeys the known keys that have an error
     */
    public record Checked<T>(T settings, List<String> errors, List<String> invalidKeys) {}

    /** As {@link #read}, for a process that must continue whatever the settings are. */
    public <T> Checked<T> readLeniently(Function<SettingsSection, T> builder) {
        List<String> invalidKeys = new ArrayList<>();
        T settings = build(section -> {
            T built = builder.apply(section);
            errors.forEach(error -> invalidKeys.add(error.key()));
            return built;
        });
        return new Checked<>(
                settings,
                errors.stream()
                        .map(error -> error.key() + ": " + error.text())
                        .distinct()
                        .toList(),
                invalidKeys);
    }

    /** All settings, without validating their keys and values. */
    public SettingsDocument document() {
        return mapping == null ? SettingsDocument.EMPTY : SettingsDocument.of(mapping, UnaryOperator.identity());
    }

    private SettingsException exception(@Nullable Throwable cause) {
        return new SettingsException(sortedErrors().map(this::describe).toList(), cause);
    }

    private Stream<SettingError> sortedErrors() {
        return errors.stream()
                .sorted(Comparator.comparingInt(SettingError::line))
                .distinct();
    }

    private String describe(SettingError error) {
        return label + ":" + error.line() + ": " + error.key() + ": " + error.text();
    }

    void add(SettingsSection section) {
        sections.add(section);
    }

    void addError(int line, String key, String text) {
        errors.add(new SettingError(line, key, text));
    }

    /**
     * Replaces the environment variables in a parsed value, so that their content is never read as YAML. Returns null
     * and records an error if one is not set.
     */
    @Nullable
    String substitute(String value, int line, String key) {
        Map<String, String> variables = environment;
        if (variables == null) {
            return value;
        }
        int errorsBefore = errors.size();
        String result = VARIABLE.matcher(value).replaceAll(match -> {
            String content = variables.get(match.group(1));
            if (content == null) {
                addError(
                        line,
                        key,
                        "the environment variable '" + match.group(1) + "' is not set (must be set for this process)");
                return "";
            }
            return Matcher.quoteReplacement(content);
        });
        return errors.size() == errorsBefore ? result : null;
    }

    void confine(String prefix, Path allowed) {
        confinements.put(prefix, allowed);
    }

    /** The directory that the files of this section must be in; null for any. */
    @Nullable
    Path confinement(String prefix) {
        return confinements.entrySet().stream()
                .filter(entry -> prefix.startsWith(entry.getKey()))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse(null);
    }

    boolean hasError(String key) {
        return errors.stream().anyMatch(error -> error.key().equals(key));
    }

    /** Resolves a path against the directory of the settings file, so that the working directory does not matter. */
    Path resolve(String path) {
        return directory == null ? Path.of(path) : directory.resolve(path).normalize();
    }

    static int lineOf(Node node, int fallback) {
        Optional<Mark> mark = node.getStartMark();
        return mark.map(start -> start.getLine() + 1).orElse(fallback);
    }
}
