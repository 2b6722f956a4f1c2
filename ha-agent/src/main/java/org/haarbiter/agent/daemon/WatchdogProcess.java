package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.settings.SettingsException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The command {@code ha-agent watchdog}: one {@link ServerWatchdog} for each settings file. It watches the files
 * for changes, because only the agent is told to reload.
 */
final class WatchdogProcess {
    /** The ha-agent subcommand. */
    static final String COMMAND = "watchdog";

    private static final Logger LOG = LoggerFactory.getLogger(WatchdogProcess.class);
    private static final long SCAN_SECONDS = 1;

    private record Source(Path file, AgentSettings settings) {}

    private final SettingsFiles files;

    /** The last valid settings, by socket. */
    private final Map<Path, Source> sources = new ConcurrentHashMap<>();

    /** Each file's modification time when it was last applied. */
    private final Map<Path, Long> versions = new HashMap<>();

    /** The last error of each rejected file. It is retried, because the cause may be another file or a directory. */
    private final Map<Path, String> errors = new HashMap<>();

    WatchdogProcess(SettingsFiles files) {
        this.files = files;
    }

    /**
     * Runs until the process exits.
     *
     * @throws SettingsException if there is no file, or the only one is invalid
     * @throws IOException if the only socket cannot be created
     */
    void run() throws IOException, InterruptedException {
        if (!files.isDirectory()) {
            Logging.apply(AgentSettings.read(files.path()).log());
            apply(files.path());
        } else {
            files.listNonEmpty();
        }
        while (true) {
            scan();
            TimeUnit.SECONDS.sleep(SCAN_SECONDS);
        }
    }

    /** Never fails: in a container that owns the pid namespace, an exit would kill the servers. */
    private void scan() {
        try {
            for (Path file : files.list()) {
                Long version = Files.exists(file) ? file.toFile().lastModified() : 0;
                if (!version.equals(versions.get(file))) {
                    try {
                        apply(file);
                        versions.put(file, version);
                        errors.remove(file);
                    } catch (SettingsException | IOException e) {
                        String error = ErrorText.of(e);
                        if (!error.equals(errors.put(file, error))) {
                            LOG.error("{} was rejected: {}", file, error);
                        }
                    }
                }
            }
        } catch (SettingsException e) {
            LOG.error("cannot list the settings: {}", e.getMessage());
        }
    }

    private void apply(Path file) throws IOException {
        AgentSettings settings = AgentSettings.read(file);
        Path socket = WatchdogConnection.socket(settings).toAbsolutePath().normalize();
        ServerWatchdog added = sources.containsKey(socket)
                ? null
                : new ServerWatchdog(socket, () -> currentSettings(socket), WatchdogProcess::fence);
        sources.put(socket, new Source(file, settings));
        if (added == null) {
            return;
        }
        Thread thread = DaemonThreads.create("watchdog", () -> {
            if (files.isDirectory()) {
                Logging.labelThread(SettingsFiles.name(file));
            }
            LOG.info("watchdog of member {} is up at {}", settings.identity().member(), socket);
            try {
                added.run();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        thread.setUncaughtExceptionHandler(AgentMain::fail);
        thread.start();
    }

    /** Reads the file again, as the connecting agent has just done: a credentials file may have changed too. */
    private AgentSettings currentSettings(Path socket) {
        Source source = Objects.requireNonNull(sources.get(socket));
        try {
            return AgentSettings.read(source.file());
        } catch (SettingsException e) {
            LOG.warn("using the previous settings: {}", e.getMessage());
            return source.settings();
        }
    }

    private static void fence(AgentSettings settings) {
        try {
            StopHook.fenceAndClose(settings);
        } catch (RuntimeException e) {
            LOG.error("internal error while fencing", e);
        }
    }
}
