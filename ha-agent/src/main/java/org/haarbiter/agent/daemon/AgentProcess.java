package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.process.Niceness;
import org.haarbiter.settings.SettingsException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The agents of one process, one for each settings file. They share the JVM and the service manager, and no thread or connection.
 *
 * <p>With one file, systemd's watchdog guards the agent. With a directory it guards the process, and an agent that stands still is
 * dealt with here: killing the process would fence all servers.
 */
final class AgentProcess {
    private static final Logger LOG = LoggerFactory.getLogger(AgentProcess.class);
    private static final long START_TICK_MILLIS = 10;
    private static final long TICK_MILLIS = 100;

    /** The process is ready after this time even if an agent's start still hangs. It is a third of the unit's TimeoutStartSec. */
    private static final long START_LIMIT_MILLIS = 20_000;

    /** More than an agent takes to leave its server, or to give that up. */
    private static final long STOP_LIMIT_MILLIS = 6_000;

    /** How long an agent that has left its server is given to free its ports. */
    private static final long CLOSING_MILLIS = 500;

    private final SettingsFiles files;
    private final boolean many;
    private final ServiceUnit unit;
    private final Map<Path, ServedServer> served = new ConcurrentSkipListMap<>();
    private final AtomicBoolean reloadAsked = new AtomicBoolean();

    /** Wakes the thread of {@link #run}. It has nothing to watch while the only agent runs. */
    private final Semaphore wakes = new Semaphore(0);

    /** The files that weren't taken, with their mistakes. Only the thread of {@link #run} uses it. */
    private final Map<Path, String> refused = new TreeMap<>();

    /** Under the lock. */
    private boolean stopping;

    AgentProcess(SettingsFiles files, ServiceUnit unit) {
        this.files = files;
        this.many = files.many();
        this.unit = unit;
    }

    /** Has the files read again. Any thread. */
    void reload() {
        reloadAsked.set(true);
        wakes.release();
    }

    /**
     * Starts the agents, and keeps them until the process ends.
     *
     * @throws SettingsException if no file is free of mistakes
     * @throws IOException if no agent could start
     */
    void run() throws IOException, InterruptedException {
        read(files.listSome());
        if (served.isEmpty()) {
            throw new SettingsException(List.copyOf(refused.values()), null);
        }
        sayRefused();
        awaitStarts();
        unit.supervisor().ready();
        Niceness.lowerCompilers();
        while (true) {
            if (!many && !served.isEmpty() && served.values().stream().allMatch(ServedServer::settled)) {
                wakes.acquire();
            }
            TimeUnit.MILLISECONDS.sleep(TICK_MILLIS);
            tick();
        }
    }

    private void awaitStarts() throws IOException, InterruptedException {
        for (long waited = 0;
                (!many || waited < START_LIMIT_MILLIS)
                        && !served.values().stream().allMatch(one -> one.up() || one.failure() != null);
                waited += START_TICK_MILLIS) {
            TimeUnit.MILLISECONDS.sleep(START_TICK_MILLIS);
            if (many) {
                served.values().forEach(one -> one.watch(START_TICK_MILLIS, 0));
            }
        }
        if (served.values().stream().allMatch(one -> one.failure() != null)) {
            Exception failure = served.values().iterator().next().failure();
            if (failure instanceof SettingsException mistake) {
                throw mistake;
            }
            throw new IOException(failure == null ? "see above" : failure.getMessage(), failure);
        }
    }

    private void tick() {
        if (reloadAsked.getAndSet(false)) {
            try {
                LOG.info("{} is read again", files.path());
                read(files.list());
                sayRefused();
            } catch (SettingsException e) {
                LOG.error("nothing is reloaded: {}", e.getMessage());
            }
        }
        served.values().removeIf(one -> one.ended().isDone());
        long up = served.values().stream().filter(ServedServer::up).count();
        if (many || up == 0) {
            // The agents are watched from here, so the process is alive while this thread is.
            unit.supervisor().turned(System.nanoTime());
        }
        long limitMillis = many ? Math.max(0, unit.supervisor().watchdogMillis() - TICK_MILLIS) : 0;
        served.values().forEach(one -> one.watch(TICK_MILLIS, limitMillis));
        if (many && unit.supervisor().present()) {
            unit.supervisor()
                    .status(up + " of " + served.size() + " agents are up"
                            + (refused.isEmpty()
                                    ? ""
                                    : "; not taken: "
                                            + refused.keySet().stream()
                                                    .map(Path::getFileName)
                                                    .toList()));
        }
    }

    /** Starts, replaces and stops agents as the files say now. A file with a mistake changes nothing. */
    private synchronized void read(List<Path> listed) {
        if (stopping) {
            return;
        }

        List<Path> gone =
                served.keySet().stream().filter(file -> !listed.contains(file)).toList();
        if (!gone.isEmpty() && listed.stream().anyMatch(file -> !served.containsKey(file) && !readable(file))) {
            LOG.warn("{} are gone, but their agents go on: a new file has a mistake, and may be one of them", gone);
        } else {
            for (Path file : gone) {
                LOG.warn("{} is gone: its agent stops, and nobody watches its server any more", file);
                Objects.requireNonNull(served.get(file)).want(null);
            }
        }
        refused.clear();
        for (Path file : listed) {
            try {
                take(file);
            } catch (SettingsException e) {
                refused.put(file, String.valueOf(e.getMessage()));
            }
        }
    }

    private static boolean readable(Path file) {
        try {
            AgentSettings.read(file);
            return true;
        } catch (SettingsException e) {
            // It is read again in a moment, and then the mistake is told.
            return false;
        }
    }

    private void take(Path file) {
        String stamp = stamp(file);
        ServedServer known = served.get(file);
        ServedServer.Version before = known == null ? null : known.wanted();
        if (before != null && before.stamp.equals(stamp)) {
            return;
        }
        if (known != null && before == null) {
            throw new SettingsException(List.of(file + ": its last agent is still stopping (reload again)"), null);
        }
        AgentSettings settings = AgentSettings.read(file);
        Map<Path, AgentSettings> others = new HashMap<>();
        served.forEach((otherFile, other) -> {
            ServedServer.Version version = other.wanted();
            if (version != null && !otherFile.equals(file)) {
                others.put(otherFile, version.settings);
            }
        });
        SettingsFiles.checkBeside(file, settings, others);
        ServedServer.Version version = new ServedServer.Version(settings, stamp);
        if (known == null) {
            served.put(
                    file,
                    new ServedServer(
                            version,
                            unit,
                            many ? sentence -> {} : unit.supervisor()::status,
                            many ? SettingsFiles.name(file) : null,
                            stopped()));
        } else {
            LOG.info("{} has changed: its agent is replaced", file);
            known.want(version);
        }
    }

    /** Completes when the agents that are stopping have ended, or soon anyway. A new file may be a renamed one. */
    private CompletableFuture<?> stopped() {
        return CompletableFuture.allOf(served.values().stream()
                        .filter(one -> one.wanted() == null)
                        .map(ServedServer::ended)
                        .toArray(CompletableFuture<?>[]::new))
                .completeOnTimeout(null, CLOSING_MILLIS, TimeUnit.MILLISECONDS);
    }

    private static String stamp(Path file) {
        try {
            return Files.getLastModifiedTime(file) + Files.readString(file);
        } catch (IOException e) {
            // The reader of the settings says what is wrong with the file.
            return e.toString();
        }
    }

    private void sayRefused() {
        refused.forEach((file, mistakes) -> LOG.error(
                "{} isn't taken, and {}: {}",
                file,
                served.containsKey(file) ? "its agent goes on as it was" : "no agent is started for it",
                mistakes));
    }

    /**
     * Stops all agents at once, in good order; false if a server couldn't be left so in time. Among many, one that hangs mustn't use
     * up the leases that the others have left. Any thread.
     */
    boolean stop() {
        unit.supervisor().stopping();
        List<ServedServer> all = new ArrayList<>();
        long limitMillis = STOP_LIMIT_MILLIS;
        synchronized (this) {
            stopping = true;
            for (ServedServer one : served.values()) {
                ServedServer.Version version = one.wanted();
                if (version != null) {
                    all.add(one);
                    limitMillis = many
                            ? Math.min(limitMillis, version.settings.timing().leaseMillis() / 2)
                            : limitMillis;
                }
            }
        }
        for (ServedServer one : all) {
            one.left().completeOnTimeout(false, limitMillis, TimeUnit.MILLISECONDS);
            one.want(null);
        }
        wakes.release();
        if (!all.stream().allMatch(one -> one.left().join())) {
            return false;
        }
        stopped().join();
        return true;
    }
}
