package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One settings file's server, and a thread that keeps an agent with the wanted settings beside it. Starts and stops may hang on a
 * dead disk, so no server shares that thread with another. Any thread.
 */
final class AgentSupervisor {
    private static final Logger LOG = LoggerFactory.getLogger(AgentSupervisor.class);
    private static final long RETRY_SECONDS = 5;

    /** Settings as they were read once. A file that is read again gives another object, and that restarts the agent. */
    static final class Version {
        final AgentSettings settings;

        /** The file's time and text. */
        final String fingerprint;

        Version(AgentSettings settings, String fingerprint) {
            this.settings = settings;
            this.fingerprint = fingerprint;
        }
    }

    private final SystemdUnit unit;
    private final Consumer<String> statusSink;
    private final @Nullable String label;
    private final CompletableFuture<Boolean> stopResult = new CompletableFuture<>();
    private final CompletableFuture<Void> terminated = new CompletableFuture<>();
    private volatile @Nullable RunningAgent agent;
    private volatile @Nullable Version started;
    private volatile @Nullable Exception failure;

    /** The settings by which the server is fenced if no agent comes up for it in time; null while nothing like that is awaited. */
    private volatile @Nullable AgentSettings unattendedSettings;

    // Under the lock.
    private @Nullable Version desired;
    private boolean stalled;

    // Only the caller of watch uses these.
    private long stalledMillis;
    private long unattendedMillis;

    /**
     * Starts the thread.
     *
     * @param label begins its lines in the log; null if the process has no other server
     * @param predecessors completes when agents that may hold this one's ports have ended
     */
    AgentSupervisor(
            Version initial,
            SystemdUnit unit,
            Consumer<String> statusSink,
            @Nullable String label,
            CompletableFuture<?> predecessors) {
        this.desired = initial;
        this.unit = unit;
        this.statusSink = statusSink;
        this.label = label;
        this.unattendedSettings = initial.settings;
        // A first start shares the processors with all others, so it has twice the time.
        this.unattendedMillis = -initial.settings.timing().leaseMillis() / 2;
        startThread("serve", () -> {
            predecessors.join();
            try {
                supervise();
            } catch (InterruptedException e) {
                throw new IllegalStateException("nobody interrupts this thread", e);
            }
            terminated.complete(null);
        });
    }

    private void startThread(String name, Runnable work) {
        Thread thread = new Thread(
                () -> {
                    if (label != null) {
                        Logging.labelThread(label);
                    }
                    work.run();
                },
                name);
        thread.setUncaughtExceptionHandler(AgentMain::fail);
        thread.setDaemon(true);
        thread.start();
    }

    /** The settings that are wanted; null once the server is given up. */
    synchronized @Nullable Version desired() {
        return desired;
    }

    /** Replaces the agent by one with these settings. Null stops it in good order, for good. */
    synchronized void setDesired(@Nullable Version version) {
        desired = version;
        notifyAll();
    }

    /** Completes when the last agent has ended its work: true if the server was left in good order. */
    CompletableFuture<Boolean> stopResult() {
        return stopResult;
    }

    /** Completes when the last agent has freed its ports, too. */
    CompletableFuture<Void> terminated() {
        return terminated;
    }

    /** True while an agent runs that has looked at the server. */
    boolean isReady() {
        RunningAgent running = agent;
        return running != null && running.hasProbed();
    }

    /** Why the last start failed; null if it didn't. */
    @Nullable
    Exception failure() {
        return failure;
    }

    /** True if the agent that is wanted runs, and {@link #checkLiveness} has seen that. For the caller of watch. */
    boolean isStable() {
        return isReady() && started == desired() && unattendedMillis == 0;
    }

    /**
     * Has the server fenced if its agent stands still, or if none has come up within half a lease. Counts calls, so a pause of the whole
     * process is no standstill.
     *
     * @param timeoutMillis how long an agent's loop may stand still; 0 if that isn't watched here
     */
    void checkLiveness(long elapsedMillis, long timeoutMillis) {
        RunningAgent running = agent;
        stalledMillis = running == null || running.watchdog().pollProgress() ? 0 : stalledMillis + elapsedMillis;
        if (timeoutMillis > 0 && stalledMillis >= timeoutMillis) {
            stalledMillis = 0;
            synchronized (this) {
                stalled = true;
                notifyAll();
            }
        }
        AgentSettings settings = unattendedSettings;
        long before = unattendedMillis;
        unattendedMillis = settings == null ? 0 : before + elapsedMillis;
        if (settings != null
                && before < settings.timing().leaseMillis() / 2
                && unattendedMillis >= settings.timing().leaseMillis() / 2) {
            startThread("hook", () -> {
                LOG.error("no agent has come up for this server in time");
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
                    // It has never had a lease, and isn't ours to fence.
                    unattendedSettings = null;
                }
                retry(version, lastStarted);
                continue;
            }
            unattendedSettings = null;
            lastStarted = version;
            started = version;
            boolean wasStalled = awaitChange(version);
            agent = null;
            if (wasStalled) {
                LOG.error(
                        "this agent stands still: its server is fenced, and gets another agent once this one has ended");
                running.abandon();
            } else {
                stopGracefully(running, version.settings);
            }
            running.close();
        }
        // Given up between two agents: one before may have left a lease that nobody keeps.
        stopResult.complete(lastStarted == null || unattendedSettings == null);
    }

    private void stopGracefully(RunningAgent running, AgentSettings settings) {
        unattendedSettings = settings;
        boolean graceful = running.stopGracefully();
        if (desired() == null) {
            unattendedSettings = null;
            stopResult.complete(graceful);
        }
        if (!graceful) {
            StopHook.fenceAndClose(settings);
        }
    }

    private @Nullable RunningAgent start(Version version) {
        try {
            agent = new RunningAgent(version.settings, unit, statusSink);
            failure = null;
        } catch (IOException | SettingsException e) {
            Exception last = failure;
            if (last == null || !String.valueOf(last.getMessage()).equals(e.getMessage())) {
                LOG.error("the agent can't start: {}", e.getMessage());
            }
            failure = e;
        }
        return agent;
    }

    /** Goes back to the settings that worked, or else waits before the same are tried again. */
    private synchronized void retry(Version failed, @Nullable Version lastGood) throws InterruptedException {
        if (desired == failed && lastGood != null && lastGood != failed) {
            LOG.warn("the agent goes back to the settings that it had before");
            desired = lastGood;
        } else if (desired == failed) {
            TimeUnit.SECONDS.timedWait(this, RETRY_SECONDS);
        }
    }

    /** Waits for other settings, or a standstill; true for the latter. */
    private synchronized boolean awaitChange(Version running) throws InterruptedException {
        stalled = false;
        while (desired == running && !stalled) {
            wait();
        }
        return stalled;
    }
}
