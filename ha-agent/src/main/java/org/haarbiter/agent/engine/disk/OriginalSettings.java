package org.haarbiter.agent.engine.disk;

import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Properties;
import java.util.TreeMap;
import org.haarbiter.agent.engine.EngineException;

/**
 * The values that a server's settings had before the agent changed them, in a file that only the agent's user can read. Every write
 * is durable when it returns. Each method throws {@link EngineException} if the file cannot be read or written. Thread-safe.
 */
public final class OriginalSettings {
    private final Path file;

    /** Uses a file in the agent's state directory, which is created by the first write. */
    public OriginalSettings(Path stateDirectory) {
        this.file = stateDirectory.resolve("original-settings");
    }

    /** The stored values by name; empty if nothing is stored. */
    public synchronized NavigableMap<String, String> read() throws EngineException {
        NavigableMap<String, String> values = new TreeMap<>();
        Properties properties = new Properties();
        try {
            properties.load(new StringReader(Files.readString(file)));
        } catch (NoSuchFileException e) {
            return values;
        } catch (IOException | IllegalArgumentException e) {
            throw failure("read", e);
        }
        properties.forEach((name, value) -> values.put((String) name, (String) value));
        return values;
    }

    /** Stores the values whose names are not stored yet: the first value of a setting is the original one. */
    public synchronized void recordIfAbsent(Map<String, String> values) throws EngineException {
        NavigableMap<String, String> stored = read();
        if (!stored.keySet().containsAll(values.keySet())) {
            values.forEach(stored::putIfAbsent);
            write(stored);
        }
    }

    /** Stores or replaces one value, such as a record of progress that must survive a restart of the agent. */
    public synchronized void put(String name, String value) throws EngineException {
        NavigableMap<String, String> stored = read();
        if (!value.equals(stored.put(name, value))) {
            write(stored);
        }
    }

    /** Deletes all values. */
    public synchronized void delete() throws EngineException {
        try {
            if (Files.deleteIfExists(file)) {
                DurableFiles.syncDirectory(file.toAbsolutePath().resolveSibling(""));
            }
        } catch (IOException e) {
            throw failure("delete", e);
        }
    }

    private void write(Map<String, String> values) throws EngineException {
        Properties properties = new Properties();
        properties.putAll(values);
        StringWriter text = new StringWriter();
        try {
            properties.store(text, "The server's settings before its adoption. 'hactl release' restores them.");
            DurableFiles.replace(
                    file,
                    text.toString(),
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        } catch (IOException e) {
            throw failure("write", e);
        }
    }

    private EngineException failure(String verb, Exception cause) {
        return new EngineException(
                "cannot " + verb + " the server's original settings in " + file + ": " + cause, cause);
    }
}
