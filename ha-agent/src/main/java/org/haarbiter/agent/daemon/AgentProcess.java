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
import org.haarbiter.common.logging.LogSettings;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.Niceness;
import org.haarbiter.common.settings.SettingsException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the agents of one process, one per settings file. They share the JVM and the service manager, but no threads or
 * connections.
 *
 * <p>With a single file, the watchdog monitors the agent. With a directory it monitors only the process, and this
 * class handles a hung agent, because killing the process would fence all servers.
 */
final class AgentProcess {
    private static final Logger LOG = LoggerFactory.getLogger(AgentProcess.class);
    private static final long START_TICK_MILLIS = 10;
    private static final long TICK_MILLIS = 100;

    /**
     * The process reports readiness after this time even if an agent's start is hung. One third of the unit's
     * TimeoutStartSec.
     */
    private static final long START_TIMEOUT_MILLIS = 20_000;

    /** Longer than an agent's own timeout for a graceful stop. */
    private static final long STOP_TIMEOUT_MILLIS = 6_000;

    /** How long a stopped agent may take to release its ports. */
    private static final long CLOSE_TIMEOUT_MILLIS = 500;

    private final SettingsFiles files;
    private final boolean multiServer;
    private final ServiceManager unit;
    private final Map<Path, AgentSupervisor> supervisors = new ConcurrentSkipListMap<>();
    private final AtomicBoolean reloadRequested = new AtomicBoolean();

    /** Wakes the thread of {@link #run}, which has nothing to monitor while a single agent is running. */
    private final Semaphore wakeups = new Semaphore(0);

    /** The rejected files and their errors. Confined to the thread of {@link #run}. */
    private final Map<Path, String> rejected = new TreeMap<>();

    /** Guarded by {@code this}. */
    private boolean stopping;

    AgentProcess(SettingsFiles files, ServiceManager unit) {
        this.files = files;
        this.multiServer = files.isDirectory();
        this.unit = unit;
    }

    /** Requests a reload of the settings files. Thread-safe. */
    void reload() {
        reloadRequested.set(true);
        wakeups.release();
    }

    /**
     * Starts the agents and supervises them until the process exits.
     *
     * @throws SettingsException if no file is valid
     * @throws IOException if no agent could start
     */
    void run() throws IOException, InterruptedException {
        applyFiles(files.listNonEmpty());
        if (supervisors.isEmpty()) {
            throw new SettingsException(List.copyOf(rejected.values()), null);
        }
        logRejected();
        if (SettingsFiles.of(files.path()).size() > 1) {
            LOG.warn("{} is ignored because {} exists", SettingsFiles.fallbackDirectory(files.path()), files.path());
        }
        awaitStarts();
        unit.notifyReady();
        Niceness.deprioritizeCompilerThreads();
        AgentWarmup.start();
        while (true) {
            if (!multiServer
                    && !supervisors.isEmpty()
                    && supervisors.values().stream().allMatch(AgentSupervisor::isStable)) {
                wakeups.acquire();
            }
            TimeUnit.MILLISECONDS.sleep(TICK_MILLIS);
            tick();
        }
    }

    private void awaitStarts() throws IOException, InterruptedException {
        for (long waitedMillis = 0;
                (!multiServer || waitedMillis < START_TIMEOUT_MILLIS)
                        && !supervisors.values().stream()
                                .allMatch(supervisor -> supervisor.isReady() || supervisor.failure() != null);
                waitedMillis += START_TICK_MILLIS) {
            TimeUnit.MILLISECONDS.sleep(START_TICK_MILLIS);
            if (multiServer) {
                supervisors.values().forEach(supervisor -> supervisor.checkLiveness(START_TICK_MILLIS, 0));
            }
        }
        if (supervisors.values().stream().allMatch(supervisor -> supervisor.failure() != null)) {
            Exception failure = supervisors.values().iterator().next().failure();
            if (failure instanceof SettingsException error) {
                throw error;
            }
            throw new IOException(failure == null ? "see above" : ErrorText.of(failure), failure);
        }
    }

    private void tick() {
        if (reloadRequested.getAndSet(false)) {
            try {
                LOG.info("reloading {}", files.path());
                applyFiles(files.list());
                logRejected();
            } catch (SettingsException e) {
                LOG.error("reload failed: {}", e.getMessage());
            }
        }
        supervisors.values().removeIf(supervisor -> supervisor.terminated().isDone());
        long readyCount =
                supervisors.values().stream().filter(AgentSupervisor::isReady).count();
        if (multiServer || readyCount == 0) {
            // This thread monitors the agents, so the process is alive as long as this thread runs.
            unit.keepAlive(System.nanoTime());
        }
        long timeoutMillis = multiServer ? Math.max(0, unit.watchdogMillis() - TICK_MILLIS) : 0;
        supervisors.values().forEach(supervisor -> supervisor.checkLiveness(TICK_MILLIS, timeoutMillis));
        if (multiServer && unit.notifier().isEnabled()) {
            unit.notifier()
                    .notifyStatus(readyCount + " of " + supervisors.size() + " agents are up"
                            + (rejected.isEmpty()
                                    ? ""
                                    : "; rejected: "
                                            + rejected.keySet().stream()
                                                    .map(Path::getFileName)
                                                    .toList()));
        }
    }

    /** Starts, replaces and stops agents to match the files. An invalid file changes nothing. */
    private synchronized void applyFiles(List<Path> paths) {
        if (stopping) {
            return;
        }

        List<Path> removed = supervisors.keySet().stream()
                .filter(file -> !paths.contains(file))
                .toList();
        if (!removed.isEmpty() && paths.stream().anyMatch(file -> !supervisors.containsKey(file) && !isValid(file))) {
            LOG.warn(
                    "{} were removed, but their agents keep running: a new file is invalid and may be one of them renamed",
                    removed);
        } else {
            for (Path file : removed) {
                LOG.warn("{} was removed: stopping its agent; its server is no longer monitored", file);
                Objects.requireNonNull(supervisors.get(file)).setDesired(null);
            }
        }
        rejected.clear();
        for (Path file : paths) {
            try {
                applyFile(file);
            } catch (SettingsException e) {
                rejected.put(file, String.valueOf(e.getMessage()));
            }
        }
        applyLogSettings(desiredSettings());
    }

    /** The settings of the agents that are not being stopped, by file. */
    private Map<Path, AgentSettings> desiredSettings() {
        Map<Path, AgentSettings> settings = new HashMap<>();
        supervisors.forEach((file, supervisor) -> {
            AgentSupervisor.Version version = supervisor.desired();
            if (version != null) {
                settings.put(file, version.settings);
            }
        });
        return settings;
    }

    /** All agents of a process share one log. Without any agent, the current settings stay. */
    private static void applyLogSettings(Map<Path, AgentSettings> agents) {
        LogSettings merged = null;
        for (AgentSettings agent : agents.values()) {
            merged = merged == null ? agent.log() : merged.merge(agent.log());
        }
        if (merged != null) {
            Logging.apply(merged);
        }
    }

    private static boolean isValid(Path file) {
        try {
            AgentSettings.read(file);
            return true;
        } catch (SettingsException e) {
            // The error is reported when applyFile reads the file again.
            return false;
        }
    }

    private void applyFile(Path file) {
        String fingerprint = fingerprint(file);
        AgentSupervisor existing = supervisors.get(file);
        AgentSupervisor.Version before = existing == null ? null : existing.desired();
        if (before != null && before.fingerprint.equals(fingerprint)) {
            return;
        }
        if (existing != null && before == null) {
            throw new SettingsException(List.of(file + ": its previous agent is still stopping (reload again)"), null);
        }
        AgentSettings settings = AgentSettings.read(file);
        Map<Path, AgentSettings> agents = desiredSettings();
        agents.remove(file);
        SettingsFiles.checkConflicts(file, settings, agents);
        agents.put(file, settings);
        // Before the agent starts, so that its first messages have the right level and format.
        applyLogSettings(agents);
        AgentSupervisor.Version version = new AgentSupervisor.Version(settings, fingerprint);
        if (existing == null) {
            supervisors.put(
                    file,
                    new AgentSupervisor(
                            version,
                            unit,
                            multiServer ? message -> {} : unit.notifier()::notifyStatus,
                            multiServer ? SettingsFiles.name(file) : null,
                            pendingStops()));
        } else {
            LOG.info("{} has changed", file);
            existing.setDesired(version);
        }
    }

    /**
     * Completes when the stopping agents have terminated, or after a short timeout. A new file may be a renamed one.
     */
    private CompletableFuture<?> pendingStops() {
        return CompletableFuture.allOf(supervisors.values().stream()
                        .filter(supervisor -> supervisor.desired() == null)
                        .map(AgentSupervisor::terminated)
                        .toArray(CompletableFuture<?>[]::new))
                .completeOnTimeout(null, CLOSE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }

    private static String fingerprint(Path file) {
        try {
            return Files.getLastModifiedTime(file) + Files.readString(file);
        } catch (IOException e) {
            // The settings reader reports the error.
            return ErrorText.of(e);
        }
    }

    private void logRejected() {
        rejected.forEach((file, errors) -> LOG.error(
                "{} was rejected, and {}: {}",
                file,
                supervisors.containsKey(file) ? "its agent keeps the previous settings" : "no agent is started for it",
                errors));
    }

    /**
     * Stops all agents gracefully, in parallel; returns false if a server could not be left in a safe state in time.
     * With several agents, a hung one must not use up the others' remaining leases. Thread-safe.
     */
    boolean stop() {
        if (supervisors.values().stream().anyMatch(AgentSupervisor::hasLease) && !unit.inspectStop()) {
            moveVirtualIps();
        }
        unit.notifier().notifyStopping();
        List<AgentSupervisor> active = new ArrayList<>();
        long timeoutMillis = STOP_TIMEOUT_MILLIS;
        synchronized (this) {
            stopping = true;
            for (AgentSupervisor supervisor : supervisors.values()) {
                AgentSupervisor.Version version = supervisor.desired();
                if (version != null) {
                    active.add(supervisor);
                    timeoutMillis = multiServer
                            ? Math.min(timeoutMillis, version.settings.timing().leaseMillis() / 2)
                            : timeoutMillis;
                }
            }
        }
        for (AgentSupervisor supervisor : active) {
            supervisor.stopResult().completeOnTimeout(false, timeoutMillis, TimeUnit.MILLISECONDS);
            supervisor.setDesired(null);
        }
        wakeups.release();
        if (!active.stream().allMatch(supervisor -> supervisor.stopResult().join())) {
            return false;
        }
        pendingStops().join();
        return true;
    }

    /** A virtual IP expires with its agent's lease, so its primary is switched over if no other agent follows. */
    private void moveVirtualIps() {
        CompletableFuture.allOf(supervisors.values().stream()
                        .filter(AgentSupervisor::holdsVirtualIp)
                        .map(AgentSupervisor::switchOverBeforeStop)
                        .toArray(CompletableFuture<?>[]::new))
                .join();
    }
}
