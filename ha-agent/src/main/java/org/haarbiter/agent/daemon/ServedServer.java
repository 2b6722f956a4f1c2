package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Path;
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

    final Path file;
    private final ServiceUnit unit;
    private final Consumer<String> status;
    private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
    private volatile @Nullable RunningAgent agent;
    private volatile @Nullable Exception failure;

    // Under the lock.
    private @Nullable Version wanted;
    private boolean stalled;

    /** Only the caller of {@link #watch} uses it. */
    private long stillMillis;

    /** Starts the thread. Its log lines bear the server's name if {@code labelled}. */
    ServedServer(Path file, Version first, ServiceUnit unit, Consumer<String> status, boolean labelled) {
        this.file = file;
        this.wanted = first;
        this.unit = unit;
        this.status = status;
        Thread thread = new Thread(
                () -> {
                    if (labelled) {
                        Logging.labelThread(SettingsFiles.name(file));
                    }
                    try {
                        ended.complete(keep());
                    } catch (InterruptedException | RuntimeException e) {
                        LOG.error("a fault in the agent itself: the process ends, so that the stop hook runs", e);
                        Runtime.getRuntime().halt(1);
                    }
                },
                "serve");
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

    /** Completes after the last stop: true if the server was left in good order. */
    CompletableFuture<Boolean> ended() {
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

    /** Gives the agent up when its loop has stood still for the limit. Counts calls, so a pause of the whole process is no standstill. */
    void watch(long passedMillis, long limitMillis) {
        RunningAgent running = agent;
        stillMillis =
                running == null || !running.looked() || running.supervision().hasTurned()
                        ? 0
                        : stillMillis + passedMillis;
        if (stillMillis >= limitMillis) {
            stillMillis = 0;
            synchronized (this) {
                stalled = true;
                notifyAll();
            }
        }
    }

    private boolean keep() throws InterruptedException {
        Version before = null;
        boolean left = true;
        boolean fenced = false;
        for (Version version = wanted(); version != null; version = wanted()) {
            RunningAgent running = start(version);
            if (running == null) {
                if (version == before && !fenced) {
                    // The agent before may have left a lease, and none comes to keep it.
                    StopHook.fenceAndClose(version.settings);
                    fenced = true;
                }
                retry(version, before);
                continue;
            }
            fenced = false;
            before = version;
            boolean stoodStill = awaitChange(version);
            agent = null;
            left = !stoodStill && running.stop();
            if (stoodStill) {
                LOG.error("this agent stands still: its server is fenced, and the agent is started anew");
                running.abandon();
            } else if (!left) {
                StopHook.fenceAndClose(version.settings);
            }
        }
        return left;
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
