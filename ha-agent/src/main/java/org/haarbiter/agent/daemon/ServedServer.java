package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.haarbiter.logging.Logging;
import org.haarbiter.settings.SettingsException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One settings file's server, and a thread that keeps an agent with the wanted settings beside it. Starts and stops may hang on a
 * dead disk, so no server shares that thread with another. Any thread.
 */
final class ServedServer {
    private static final Logger LOG = LoggerFactory.getLogger(ServedServer.class);
    private static final long RETRY_SECONDS = 5;

    /** Settings as they were read once. A file that is read again gives another object, and that restarts the agent. */
    static final class Version {
        final AgentSettings settings;

        /** The file's time and text. */
        final String stamp;

        Version(AgentSettings settings, String stamp) {
            this.settings = settings;
            this.stamp = stamp;
        }
    }

    private final ServiceUnit unit;
    private final Consumer<String> status;
    private final @Nullable String label;
    private final CompletableFuture<Boolean> left = new CompletableFuture<>();
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private volatile @Nullable RunningAgent agent;
    private volatile @Nullable Version started;
    private volatile @Nullable Exception failure;

    /** The settings by which the server is fenced if no agent comes up for it in time; null while nothing like that is awaited. */
    private volatile @Nullable AgentSettings unattended;

    // Under the lock.
    private @Nullable Version wanted;
    private boolean stalled;

    // Only the caller of watch uses these.
    private long stillMillis;
    private long unattendedMillis;

    /**
     * Starts the thread.
     *
     * @param label begins its lines in the log; null if the process has no other server
     * @param after completes when agents that may hold this one's ports have ended
     */
    ServedServer(
            Version first,
            ServiceUnit unit,
            Consumer<String> status,
            @Nullable String label,
            CompletableFuture<?> after) {
        this.wanted = first;
        this.unit = unit;
        this.status = status;
        this.label = label;
        this.unattended = first.settings;
        // A first start shares the processors with all others, so it has twice the time.
        this.unattendedMillis = -first.settings.timing().leaseMillis() / 2;
        inThread("serve", () -> {
            after.join();
            try {
                keep();
            } catch (InterruptedException e) {
                throw new IllegalStateException("nobody interrupts this thread", e);
            }
            ended.complete(null);
        });
    }

    private void inThread(String name, Runnable work) {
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
    synchronized @Nullable Version wanted() {
        return wanted;
    }

    /** Replaces the agent by one with these settings. Null stops it in good order, for good. */
    synchronized void want(@Nullable Version version) {
        wanted = version;
        notifyAll();
    }

    /** Completes when the last agent has ended its work: true if the server was left in good order. */
    CompletableFuture<Boolean> left() {
        return left;
    }

    /** Completes when the last agent has freed its ports, too. */
    CompletableFuture<Void> ended() {
        return ended;
    }

    /** True while an agent runs that has looked at the server. */
    boolean up() {
        RunningAgent running = agent;
        return running != null && running.looked();
    }

    /** Why the last start failed; null if it didn't. */
    @Nullable
    Exception failure() {
        return failure;
    }

    /** True if the agent that is wanted runs, and {@link #watch} has seen that. For the caller of watch. */
    boolean settled() {
        return up() && started == wanted() && unattendedMillis == 0;
    }

    /**
     * Has the server fenced if its agent stands still, or if none has come up within half a lease. Counts calls, so a pause of the whole
     * process is no standstill.
     *
     * @param limitMillis how long an agent's loop may stand still; 0 if that isn't watched here
     */
    void watch(long passedMillis, long limitMillis) {
        RunningAgent running = agent;
        stillMillis = running == null || running.supervision().hasTurned() ? 0 : stillMillis + passedMillis;
        if (limitMillis > 0 && stillMillis >= limitMillis) {
            stillMillis = 0;
            synchronized (this) {
                stalled = true;
                notifyAll();
            }
        }
        AgentSettings settings = unattended;
        long before = unattendedMillis;
        unattendedMillis = settings == null ? 0 : before + passedMillis;
        if (settings != null
                && before < settings.timing().leaseMillis() / 2
                && unattendedMillis >= settings.timing().leaseMillis() / 2) {
            inThread("hook", () -> {
                LOG.error("no agent has come up for this server in time");
                StopHook.fenceAndClose(settings);
            });
        }
    }

    private void keep() throws InterruptedException {
        Version before = null;
        for (Version version = wanted(); version != null; version = wanted()) {
            RunningAgent running = start(version);
            if (running == null) {
                if (before == null && !EpochFile.exists(version.settings.stateDirectory())) {
                    // It has never had a lease, and isn't ours to fence.
                    unattended = null;
                }
                retry(version, before);
                continue;
            }
            unattended = null;
            before = version;
            started = version;
            boolean stoodStill = awaitChange(version);
            agent = null;
            if (stoodStill) {
                LOG.error(
                        "this agent stands still: its server is fenced, and gets another agent once this one has ended");
                running.abandon();
            } else {
                leave(running, version.settings);
            }
            running.close();
        }
        // Given up between two agents: one before may have left a lease that nobody keeps.
        left.complete(before == null || unattended == null);
    }

    private void leave(RunningAgent running, AgentSettings settings) {
        unattended = settings;
        boolean inGoodOrder = running.leave();
        if (wanted() == null) {
            unattended = null;
            left.complete(inGoodOrder);
        }
        if (!inGoodOrder) {
            StopHook.fenceAndClose(settings);
        }
    }

    private @Nullable RunningAgent start(Version version) {
        try {
            agent = new RunningAgent(version.settings, unit, status);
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
    private synchronized void retry(Version failed, @Nullable Version worked) throws InterruptedException {
        if (wanted == failed && worked != null && worked != failed) {
            LOG.warn("the agent goes back to the settings that it had before");
            wanted = worked;
        } else if (wanted == failed) {
            TimeUnit.SECONDS.timedWait(this, RETRY_SECONDS);
        }
    }

    /** Waits for other settings, or a standstill; true for the latter. */
    private synchronized boolean awaitChange(Version running) throws InterruptedException {
        stalled = false;
        while (wanted == running && !stalled) {
            wait();
        }
        return stalled;
    }
}
