package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;

/**
 * The settings of one process: a file for one server, or a directory with a file for each.
 *
 * @param path the file or the directory
 */
record SettingsFiles(Path path) {
    /** The number of agents that fit in the launcher's heap. */
    static final int MAX_SERVERS = 64;

    private static final String EXTENSION = ".yaml";

    /**
     * Returns the settings selected by {@code --config}, followed by the directory NAME.d if it exists next to
     * NAME.yaml. The directory replaces a missing file, so that one unit supports both. A running process may have been
     * started with either.
     */
    static List<SettingsFiles> of(Path configPath) {
        SettingsFiles directory = new SettingsFiles(fallbackDirectory(configPath));
        if (!configPath.toString().endsWith(EXTENSION) || !directory.isDirectory()) {
            return List.of(new SettingsFiles(configPath));
        }
        return Files.exists(configPath) ? List.of(new SettingsFiles(configPath), directory) : List.of(directory);
    }

    /** The directory that is used if this file does not exist. */
    static Path fallbackDirectory(Path file) {
        return file.resolveSibling(name(file) + ".d");
    }

    /** True if the process may manage several servers. */
    boolean isDirectory() {
        return Files.isDirectory(path);
    }

    /** The server's name in the log: the file name without its extension. */
    static String name(Path file) {
        String name = String.valueOf(file.getFileName());
        return name.endsWith(EXTENSION) ? name.substring(0, name.length() - EXTENSION.length()) : name;
    }

    /**
     * Lists the current settings files, sorted by name. Skips hidden files and subdirectories.
     *
     * @throws SettingsException if the directory cannot be read
     */
    List<Path> list() {
        if (!isDirectory()) {
            return List.of(path);
        }
        try (Stream<Path> entries = Files.list(path)) {
            return entries.filter(file -> file.toString().endsWith(EXTENSION)
                            && !name(file).startsWith(".")
                            && !Files.isDirectory(file))
                    .sorted()
                    .toList();
        } catch (IOException e) {
            throw new SettingsException(
                    List.of(path + ": cannot be read: " + ErrorText.of(e) + " (must be readable by the agent's user)"),
                    e);
        }
    }

    /**
     * Like {@link #list}, but requires at least one file.
     *
     * @throws SettingsException also if there is no file
     */
    List<Path> listNonEmpty() {
        List<Path> files = list();
        if (files.isEmpty()) {
            throw new SettingsException(
                    List.of(path + ": contains no .yaml file (one is required for each server)"), null);
        }
        return files;
    }

    /**
     * Rejects a server that cannot be managed in the same process as the others.
     *
     * @throws SettingsException if the process is at its server limit, or the settings share an address or state
     *     directory with another agent
     */
    static void checkConflicts(Path file, AgentSettings settings, Map<Path, AgentSettings> others) {
        if (others.size() >= MAX_SERVERS) {
            throw new SettingsException(
                    List.of(file + ": one process manages at most " + MAX_SERVERS
                            + " servers (move this file to another unit's directory)"),
                    null);
        }
        new TreeMap<>(others).forEach((otherFile, other) -> {
            String conflict = findConflict(settings, other);
            if (conflict != null) {
                throw new SettingsException(
                        List.of(file + ": " + conflict + " is already used by " + otherFile.getFileName()
                                + " (must differ)"),
                        null);
            }
        });
    }

    private static @Nullable String findConflict(AgentSettings settings, AgentSettings other) {
        if (settings.identity().address().equals(other.identity().address())) {
            return "address: " + settings.identity().address();
        }
        if (settings.identity().agent().equals(other.identity().agent())) {
            return "agent-address: " + settings.identity().agent();
        }
        Path state = settings.stateDirectory().toAbsolutePath().normalize();
        return state.equals(other.stateDirectory().toAbsolutePath().normalize()) ? "state-directory: " + state : null;
    }
}
