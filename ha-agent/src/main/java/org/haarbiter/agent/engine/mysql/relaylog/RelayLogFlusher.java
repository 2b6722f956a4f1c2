package org.haarbiter.agent.engine.mysql.relaylog;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Flushes an adopted server's relay log in the background, and tracks whether it may have lost unflushed transactions.
 *
 * <p><b>The invariant:</b> while the {@linkplain #generation generation} stays the same, the relay log has lost nothing
 * in a restart or a storage failure. An outdated or missing state file only begins a new generation too early, unless
 * it claims that the server flushes every event. So that claim is stored only after a flush, and withdrawn before
 * replication starts.
 *
 * <p>Thread-safe. Its own thread does all writing, which may block forever.
 */
public final class RelayLogFlusher implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RelayLogFlusher.class);
    /** Bounds what a seal must flush, and what a power loss removes. Linux alone would wait 30 s. */
    private static final long INTERVAL_MILLIS = 1_000;

    private final Path dataDirectory;
    private final StateFile stateFile;
    private final BooleanSupplier adopted;
    private final ScheduledThreadPoolExecutor executor =
            new ScheduledThreadPoolExecutor(1, DaemonThreads.factory("relay-log-flusher"));

    private volatile RelayLogGeneration stored = RelayLogGeneration.UNKNOWN;
    private volatile @Nullable Problem problem;
    private volatile boolean receiving;
    /**
     * Stands for a cache that has no {@link PageCacheId}, for as long as this agent uses its directory without an
     * error.
     */
    private volatile String watchedCache = newId();

    // Changed only while holding this object's lock.
    private volatile RelayLogGeneration current;
    private volatile @Nullable RelayLogFiles files;
    private volatile boolean serverSyncs;
    private volatile boolean mayBeTorn;
    private volatile boolean cacheLost;

    /** Reads the state file, and starts the thread. Nothing is flushed until {@code adopted} is true. */
    public RelayLogFlusher(Path dataDirectory, Path stateDirectory, BooleanSupplier adopted) {
        this.dataDirectory = dataDirectory;
        this.stateFile = RelayLogGeneration.file(stateDirectory);
        this.adopted = adopted;
        try {
            stored = RelayLogGeneration.read(stateFile);
        } catch (IOException e) {
            LOG.warn("cannot read {}, so the relay log may be incomplete: {}", stateFile, ErrorText.of(e));
        }
        current = stored;
        executor.setRemoveOnCancelPolicy(true);
        executor.scheduleWithFixedDelay(
                this::flushInBackground, INTERVAL_MILLIS, INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
    }

    private static String newId() {
        return UUID.randomUUID().toString();
    }

    /** True if {@link #onSettings} was last called for this server process. */
    public boolean isAttachedTo(String instance) {
        return files != null && current.instance().equals(instance);
    }

    /** Takes the settings that a server process has just reported. Call it before using that process's position. */
    public synchronized void onSettings(String instance, RelayLogSettings settings) {
        serverSyncs = settings.synced();
        if (!isAttachedTo(instance)) {
            RelayLogFiles found = new RelayLogFiles(dataDirectory, settings);
            RelayLogGeneration next = current.continuedBy(instance, cacheOf(found.directory()), settings, newId());
            if (!current.id().isEmpty() && !next.id().equals(current.id())) {
                LOG.info(
                        "the relay log may have lost transactions in the restart of the server, its host or its storage");
            }
            mayBeTorn = !current.instance().isEmpty() && !current.instance().equals(instance);
            cacheLost = !current.cache().equals(next.cache());
            files = found;
            current = next;
        } else if (current.synced() && !serverSyncs) {
            current = current.withSynced(false);
        }
    }

    private String cacheOf(Path directory) {
        try {
            return Objects.requireNonNullElse(PageCacheId.of(directory), watchedCache);
        } catch (IOException e) {
            LOG.warn(
                    "cannot identify the file system of {}, so each restart counts as a power loss: {}",
                    directory,
                    ErrorText.of(e));
            return newId();
        }
    }

    /** See {@link org.haarbiter.agent.engine.Observation#relayLogGeneration}. */
    public String generation() {
        return current.id();
    }

    /** Records whether the receiver runs, in which case there must be a relay log. */
    public void setReceiving(boolean running) {
        receiving = running;
    }

    /** Why the last flush in the background has failed; null if it has not. */
    public @Nullable Problem problem() {
        return problem;
    }

    /**
     * Repairs the files after a crash. Call it before a replication thread starts. It usually has nothing to do.
     *
     * @throws EngineException if the deadline passes, or the state file cannot be corrected
     */
    public void beforeReplication(Deadline deadline) throws EngineException {
        if (mayBeTorn) {
            await("repairing the relay log", this::trim, deadline);
        }
        if (stored.synced() && !current.synced()) {
            await("updating " + stateFile, this::store, deadline);
        }
    }

    /**
     * Makes everything durable that the server has received. Model rule: {@code FLUSH_BEFORE_SEAL}.
     *
     * @throws EngineException if the deadline passes, or the files cannot be flushed
     */
    public void flush(Deadline deadline) throws EngineException {
        if (!current.synced()) {
            await("flushing the relay log", () -> flushFiles(Objects.requireNonNull(files), true), deadline);
        }
    }

    /**
     * Begins a new generation, because the relay log cannot be read or flushed.
     *
     * @throws EngineException if that cannot be stored before the deadline
     */
    public void distrust(Deadline deadline) throws EngineException {
        beginGeneration();
        await("updating " + stateFile, this::store, deadline);
    }

    private synchronized void beginGeneration() {
        current = current.withId(newId());
    }

    private interface DiskTask {
        void run() throws IOException;
    }

    private void await(String operation, DiskTask task, Deadline deadline) throws EngineException {
        try {
            Future<?> result = executor.submit(() -> {
                task.run();
                return null;
            });
            try {
                result.get(deadline.remaining().toNanos(), TimeUnit.NANOSECONDS);
            } finally {
                result.cancel(false);
            }
        } catch (ExecutionException e) {
            throw new EngineException(operation + ": " + ErrorText.of(Objects.requireNonNullElse(e.getCause(), e)), e);
        } catch (TimeoutException e) {
            throw new EngineException(operation + ": timed out", e);
        } catch (RejectedExecutionException e) {
            throw new EngineException(operation + ": the agent is stopping", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new EngineException(operation + ": interrupted", e);
        }
    }

    private void trim() {
        RelayLogFiles attached = files;
        if (attached == null || !mayBeTorn) {
            return;
        }
        try {
            // A crash of the process tears only an event that was not acknowledged yet. A disk may have lost more.
            if (attached.trimTornEvent() && cacheLost) {
                beginGeneration();
            }
        } catch (IOException | EngineException e) {
            LOG.warn(
                    "cannot repair the relay log, so it is fetched again if the server cannot read it: {}",
                    ErrorText.of(e));
        }
        synchronized (this) {
            mayBeTorn = files != attached;
        }
    }

    private void flushInBackground() {
        RelayLogFiles attached = files;
        boolean active = adopted.getAsBoolean();
        try {
            // First, because the flush may hang. A released server may be adopted again.
            if (active || (stored.synced() && !current.synced())) {
                store();
            }
        } catch (IOException e) {
            LOG.debug("writing {}; the probe of the state directory reports the cause", stateFile, e);
        }
        if (attached == null || !active) {
            return;
        }
        try {
            flushFiles(attached, receiving);
            problem = null;
        } catch (IOException e) {
            problem = Problem.warning(
                    ProblemCode.DISK_NOT_MONITORED,
                    "The agent cannot flush the relay log (" + ErrorText.of(e)
                            + "), so a failover waits until this replica has applied it.",
                    "Check the disk, and that the agent can read " + attached.directory() + ".");
        }
    }

    private void flushFiles(RelayLogFiles attached, boolean required) throws IOException {
        boolean syncedBefore = serverSyncs;
        boolean found;
        try {
            found = attached.flush();
            synchronized (this) {
                current = current.withSynced(serverSyncs && (syncedBefore || current.synced()));
            }
        } catch (IOException e) {
            watchedCache = newId();
            if (e instanceof RelayLogFiles.FlushException && !current.synced()) {
                beginGeneration();
            }
            throw e;
        }
        if (!found && required) {
            throw new IOException("the agent finds none in " + attached.directory());
        }
    }

    private void store() throws IOException {
        RelayLogGeneration latest = current;
        if (latest.equals(stored)) {
            return;
        }
        try {
            latest.write(stateFile);
            stored = latest;
        } catch (IOException e) {
            LOG.debug("cannot write {}; deleting it, which also works on a full disk", stateFile, e);
            stateFile.delete();
            stored = RelayLogGeneration.UNKNOWN;
        }
    }

    /** Stores the generation for the next agent, and waits up to a second for that. */
    @Override
    public void close() {
        try {
            if (adopted.getAsBoolean() && !current.equals(stored)) {
                await("updating " + stateFile, this::store, Deadline.after(Duration.ofSeconds(1)));
            }
        } catch (EngineException e) {
            LOG.warn("{}", e.getMessage());
        }
        executor.shutdown();
    }
}
