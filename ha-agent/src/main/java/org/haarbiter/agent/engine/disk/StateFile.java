package org.haarbiter.agent.engine.disk;

import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Properties;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A small file of named values in the agent's state directory, in the format of {@link Properties}. Every change is
 * atomic, and durable when it returns. Each caller decides what a damaged file means. Writes must not run concurrently.
 */
public final class StateFile {
    private final Path directory;
    private final Path file;

    /** The file could be read, but its content is not what an agent writes. */
    public static final class DamagedException extends IOException {
        private static final long serialVersionUID = 1L;

        private DamagedException(Path file, String detail) {
            super(file + " is damaged: " + detail);
        }
    }

    /** The content of the file. An accessor throws if its value is missing or malformed. */
    public record Values(Path file, NavigableMap<String, String> byName) {
        public String text(String name) throws DamagedException {
            String value = byName.get(name);
            if (value == null) {
                throw new DamagedException(file, name + " is missing");
            }
            return value;
        }

        public long number(String name) throws DamagedException {
            try {
                return Long.parseLong(text(name));
            } catch (NumberFormatException e) {
                throw new DamagedException(file, name + " is not a number");
            }
        }

        public boolean flag(String name) throws DamagedException {
            return switch (text(name)) {
                case "true" -> true;
                case "false" -> false;
                default -> throw new DamagedException(file, name + " is neither true nor false");
            };
        }
    }

    /** The first write creates the directory and the file. */
    public StateFile(Path directory, String name) {
        this.directory = directory;
        this.file = directory.resolve(name);
    }

    /** Returns the values; null if the file does not exist. */
    public @Nullable Values read() throws IOException {
        String text;
        try {
            text = Files.readString(file);
        } catch (NoSuchFileException e) {
            return null;
        }
        // A value that was cut short could still be well-formed.
        if (!text.isEmpty() && !text.endsWith("\n")) {
            throw new DamagedException(file, "its last line is incomplete");
        }
        Properties properties = new Properties();
        try {
            properties.load(new StringReader(text));
        } catch (IllegalArgumentException e) {
            throw new DamagedException(file, String.valueOf(e.getMessage()));
        }
        NavigableMap<String, String> values = new TreeMap<>();
        properties.forEach((name, value) -> values.put((String) name, (String) value));
        return new Values(file, values);
    }

    /** Replaces the content with the text forms of these values. */
    public void write(Map<String, ?> values, FileAttribute<?>... attributes) throws IOException {
        Properties properties = new Properties();
        values.forEach((name, value) -> properties.setProperty(name, value.toString()));
        StringWriter text = new StringWriter();
        properties.store(text, null);
        Files.createDirectories(directory);
        DurableFiles.replace(file, text.toString(), attributes);
    }

    /** Deletes the file if it exists. */
    public void delete() throws IOException {
        DurableFiles.delete(file);
    }

    /** The file's path, for messages. */
    @Override
    public String toString() {
        return file.toString();
    }
}
