package org.haarbiter.agent.engine.disk;

import java.io.IOException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.common.model.text.ErrorText;

/**
 * The values that a server's settings had before the agent changed them, in a file that only the agent's user can read.
 * Every write is durable when it returns. Each method throws {@link EngineException} if the file cannot be read or
 * written. Thread-safe.
 */
public final class OriginalSettings {
    private final StateFile file;

    /** Uses a file in the agent's state directory, which is created by the first write. */
    public OriginalSettings(Path stateDirectory) {
        this.file = new StateFile(stateDirectory, "original-settings");
    }

    /** The stored values by name; empty if nothing is stored. */
    public synchronized NavigableMap<String, String> read() throws EngineException {
        try {
            StateFile.Values values = file.read();
            return values == null ? new TreeMap<>() : values.byName();
        } catch (IOException e) {
            throw failure("read", e);
        }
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
            file.delete();
        } catch (IOException e) {
            throw failure("delete", e);
        }
    }

    private void write(Map<String, String> values) throws EngineException {
        try {
            file.write(values, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        } catch (IOException e) {
            throw failure("write", e);
        }
    }

    private EngineException failure(String verb, Exception cause) {
        return new EngineException(
                "cannot " + verb + " the server's original settings in " + file + ": " + ErrorText.of(cause), cause);
    }
}
