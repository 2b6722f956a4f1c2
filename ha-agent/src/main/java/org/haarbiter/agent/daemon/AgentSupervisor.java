package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps an agent with the desired settings running for one server. Each supervisor has its own thread, because starts
 * and stops may hang on a failed disk. Thread-safe.
 */
final class AgentSupervisor {
    private static final Logger LOG = LoggerFactory.getLogger(AgentSupervisor.class);
    private static final long RETRY_SECONDS = 5;

    /** One read of a settings file. Compared by identity: a new instance restarts the agent. */
    static final class Version {
        final AgentSettings settings;

        /** The file's modification time and content. */
        final String fingerprint;

        Version(AgentSettings settings, String fingerprint) {
            this.settings = settings;
            this.fingerprint = fingerprint;
        }
    }

    private final ServiceManager unit;
    private final Consumer<String> statusSink;
    private final @Nullable String label;
    private final CompletableFuture<Boolean> stopResult = new CompletableFuture<>();
    private final CompletableFuture<Void> terminated = new CompletableFuture<>();
    private volatile @Nullable RunningAgent agent;
    private volatile @Nullable Version started;
    private volatile @Nullable Exception failure;

    /** The settings used to fence the server if no agent starts in time; null while no start is pending. */
    private volatile @Nullable AgentSettings pendingStartSettings;

    // Guarded by this.
    private @Nullable Version desired;
    private boolean stalled;

    // Confined to the thread that calls checkLiveness.
    private long stalledMillis;
    private long pendingStartMillis;

    /**
     * Starts the supervisor thread.
     *
     * @param label the prefix for its log lines; null if the process has no other server
     * @param predecessors completes when the agents that may hold this one's ports have terminated
     */
    AgentSupervisor(
            Version initial,
            ServiceManager unit,
            Consumer<String> statusSink,
            @Nullable String label,
            CompletableFuture<?> predecessors) {
        this.desired = initial;
        this.unit = unit;
        this.statusSink = statusSink;
        this.label = label;
        this.pendingStartSettings = initial.settings;
        // The first start competes for CPU with all other agents, so it gets twice the time.
        this.pendingStartMillis = -initial.settings.timing().leaseMillis() / 2;
        startThread("agent-supervisor", () -> {
            predecessors.join();
            try {
                supervise();
            } catch (InterruptedException e) {
                throw new IllegalStateException("unexpected interrupt of the supervisor thread", e);
            }
            unit.setMayNeedFence(this, false, System.nanoTime());
            terminated.complete(null);
        });
    }

    private void startThread(String name, Runnable work) {
        Thread thread = DaemonThreads.create(name, () -> {
            if (label != null) {
                Logging.labelThread(label);
            }
            work.run();
        });
        thread.setUncaughtExceptionHandler(AgentMain::fail);
        thread.start();
    }

    /** The desired settings; null once the agent has been asked to stop permanently. */
    synchronized @Nullable Version desired() {
        return desired;
    }

    /** Replaces the agent with one that uses these settings. Null stops it gracefully and permanently. */
    synchronized void setDesired(@Nullable Version version) {
        desired = version;
        notifyAll();
    }

    /** Completes when the last agent has stopped: true if the server was left in a safe state. */
    CompletableFuture<Boolean> stopResult() {
        return stopResult;
    }

    /** Completes when the last agent has also released its ports. */
    CompletableFuture<Void> terminated() {
        return terminated;
    }

    /** True while an agent is running and has probed the server. */
    boolean isReady() {
        RunningAgent running = agent;
        return running != null && running.hasProbed();
    }

    /** Why the last start failed; null if it did not. */
    @Nullable
    Exception failure() {
        return failure;
    }

    /**
     * True if the desired agent is running and {@link #checkLiveness} has observed that. Call on the same thread as
     * that method.
     */
    boolean isStable() {
        return isReady() && started == desired() && pendingStartMillis == 0;
    }

    /**
     * Triggers a fence if the agent is hung, or if none has started within half a lease. Measures time by counting
     * calls, so a pause of the entire process does not count as a hang.
     *
     * @param timeoutMillis how long an agent's loop may make no progress while its server may need a fence; 0 to disable that check
     */
    void checkLiveness(long elapsedMillis, long timeoutMillis) {
        RunningAgent running = agent;
        stalledMillis = running == null || running.watchdog().pollProgress() ? 0 : stalledMillis + elapsedMillis;
        boolean urgent = running != null && running.watchdog().mayNeedFence();
        if (timeoutMillis > 0
                && stalledMillis >= Math.max(timeoutMillis, urgent ? 0 : ServiceManager.RELAXED_WATCHDOG_MILLIS)) {
            stalledMillis = 0;
            synchronized (this) {
                stalled = true;
                notifyAll();
            }
        }
        AgentSettings settings = pendingStartSettings;
        long before = pendingStartMillis;
        pendingStartMillis = settings == null ? 0 : before + elapsedMillis;
        if (settings != null
                && before < settings.timing().leaseMillis() / 2
                && pendingStartMillis >= settings.timing().leaseMillis() / 2) {
            startThread("fence-hook", () -> {
                LOG.error("no agent started for this server in time");
                StopHook.fenceAndClose(settings);
            });
        }
    }

    private void supervise() throws InterruptedException {
        Version lastStarted = null;
        for (Version version = desired(); version != null; version = desired()) {
            RunningAgent running = start(version);
            if (running == null) {
                if (lastStarted == null && !EpochFile.exists(version.settings.stateDirectory())) {
                    // The server has never had a lease, so this agent must not fence it.
                    pendingStartSettings = null;
                }
                retry(version, lastStarted);
                continue;
            }
            pendingStartSettings = null;
            lastStarted = version;
            started = version;
            boolean wasStalled = awaitChange(version);
            agent = null;
            if (wasStalled) {
                LOG.error("this agent is hung: fencing its server; a new agent starts once this one has stopped");
                running.abandon();
            } else {
                stopGracefully(running, version.settings);
            }
            running.close();
        }
        // If stopped between two agents, the previous one may have left a lease that no agent enforces.
        stopResult.complete(lastStarted == null || pendingStartSettings == null);
    }

    private void stopGracefully(RunningAgent running, AgentSettings settings) {
        pendingStartSettings = settings;
        boolean graceful = running.stopGracefully();
        if (desired() == null) {
            pendingStartSettings = null;
            stopResult.complete(graceful);
        }
        if (!graceful) {
            StopHook.fenceAndClose(settings);
        }
    }

    private @Nullable RunningAgent start(Version version) {
        try {
            agent = new RunningAgent(version.settings, unit, this, statusSink);
            failure = null;
        } catch (IOException | SettingsException e) {
            Exception last = failure;
            if (last == null || !String.valueOf(last.getMessage()).equals(e.getMessage())) {
                LOG.error("the agent cannot start: {}", e.getMessage());
            }
            failure = e;
        }
        return agent;
    }

    /** Reverts to the last working settings, or else waits before the same settings are retried. */
    private synchronized void retry(Version failed, @Nullable Version lastGood) throws InterruptedException {
        if (desired == failed && lastGood != null && lastGood != failed) {
            LOG.warn("reverting the agent to its previous settings");
            desired = lastGood;
        } else if (desired == failed) {
            TimeUnit.SECONDS.timedWait(this, RETRY_SECONDS);
        }
    }

    /** Waits until the settings change or the agent stalls; returns true for a stall. */
    private synchronized boolean awaitChange(Version running) throws InterruptedException {
        stalled = false;
        while (desired == running && !stalled) {
            wait();
        }
        return stalled;
    }
}
