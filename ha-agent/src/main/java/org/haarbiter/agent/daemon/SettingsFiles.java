package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;

/**
 * The settings of one process: a file for one server, or a directory with a file for each.
 *
 * @param path the file or the directory
 */
record SettingsFiles(Path path) {
    /** The launcher's heap holds so many agents. */
    static final int MAX_SERVERS = 64;

    private static final String EXTENSION = ".yaml";

    /**
     * The settings that {@code --config} means, and then the directory NAME.d if it exists beside NAME.yaml. The directory stands in for a
     * missing file, so that one unit serves both. A process that runs may have been started with either.
     */
    static List<SettingsFiles> of(Path configPath) {
        SettingsFiles directory = new SettingsFiles(fallbackDirectory(configPath));
        if (!configPath.toString().endsWith(EXTENSION) || !directory.isDirectory()) {
            return List.of(new SettingsFiles(configPath));
        }
        return Files.exists(configPath) ? List.of(new SettingsFiles(configPath), directory) : List.of(directory);
    }

    /** The directory that may stand in for this file. */
    static Path fallbackDirectory(Path file) {
        return file.resolveSibling(name(file) + ".d");
    }

    /** True if the process may serve several servers. */
    boolean isDirectory() {
        return Files.isDirectory(path);
    }

    /** A server's name in the log: its file's, without the ending. */
    static String name(Path file) {
        String name = String.valueOf(file.getFileName());
        return name.endsWith(EXTENSION) ? name.substring(0, name.length() - EXTENSION.length()) : name;
    }

    /**
     * The servers' files as they are now, by name. Hidden files and subdirectories are left out.
     *
     * @throws SettingsException if the directory can't be read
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
                    List.of(path + ": can't be read: " + e + " (must be open to the agent's user)"), e);
        }
    }

    /**
     * The same as {@link #list}.
     *
     * @throws SettingsException also if there is no file
     */
    List<Path> listNonEmpty() {
        List<Path> files = list();
        if (files.isEmpty()) {
            throw new SettingsException(
                    List.of(path + ": no file in it ends in .yaml (must be one for each server)"), null);
        }
        return files;
    }

    /**
     * Refuses a server that can't be served beside the others.
     *
     * @throws SettingsException if the process is full, or the settings share what only one agent can have
     */
    static void checkConflicts(Path file, AgentSettings settings, Map<Path, AgentSettings> others) {
        if (others.size() >= MAX_SERVERS) {
            throw new SettingsException(
                    List.of(file + ": one process serves at most " + MAX_SERVERS
                            + " servers (put it into another unit's directory)"),
                    null);
        }
        new TreeMap<>(others).forEach((otherFile, other) -> {
            String conflict = findConflict(settings, other);
            if (conflict != null) {
                throw new SettingsException(
                        List.of(file + ": " + conflict + " is " + otherFile.getFileName() + "'s already (must differ)"),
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
