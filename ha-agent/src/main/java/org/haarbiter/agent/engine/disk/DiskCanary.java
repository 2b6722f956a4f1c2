package org.haarbiter.agent.engine.disk;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.AccessMode;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.process.DiskErrors;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes and syncs 4 KiB to the server's disk every second, because a server with a failed or full disk still serves
 * reads. Uses its own thread, since the write may block forever.
 */
public final class DiskCanary implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DiskCanary.class);
    private static final int CLOSE_TIMEOUT_MILLIS = 1_000;
    private static final int BLOCK_BYTES = 4096;
    private static final long INTERVAL_NANOS = 1_000_000_000;
    private static final long MIN_FREE_BYTES = 1 << 20;
    /** A single I/O error, as when a storage path fails over, must not cause a failover. */
    private static final int FAILED_DISK_WRITES = 3;

    private final Path directory;
    private final Path file;
    private final int diskTimeoutMillis;
    private final BooleanSupplier adopted;
    private final ByteBuffer block = ByteBuffer.allocateDirect(BLOCK_BYTES);
    private final Thread thread;
    private volatile boolean closed;

    /** The start time of the current write; 0 if there is none. */
    private volatile long writeStartNanos;

    private volatile boolean everSucceeded;
    private volatile @Nullable String writeError;
    private volatile @Nullable DiskFailure persistentError;
    private volatile @Nullable Problem unavailable;

    private volatile @Nullable Problem rootProblem;

    /** A disk failure and its evidence. */
    public record DiskFailure(Kind kind, String detail) {
        /** How the disk fails. */
        public enum Kind {
            /** It is full, or has had an error that may pass. */
            REJECTS_WRITES,
            /** It keeps returning I/O errors, or has become read-only. */
            FAILED,
            /** A write does not return. */
            HUNG
        }

        /**
         * The server state that this implies. A failed disk does not recover while clients wait, so its primary is
         * replaced like a hung one. Once that server is fenced it counts as responding, so that its agent can confirm
         * the fence.
         */
        public ServerState state(boolean primary) {
            return kind == Kind.HUNG || (kind == Kind.FAILED && primary) ? ServerState.HUNG : ServerState.BLOCKED;
        }
    }

    /**
     * Creates the canary. Nothing is written before {@link #start}.
     *
     * @param adopted while false, the canary only checks the directory's permissions and free space, and writes nothing
     */
    public DiskCanary(Path directory, int diskTimeoutMillis, BooleanSupplier adopted) {
        this.adopted = adopted;
        this.directory = directory;
        this.file = directory.resolve(".ha-arbiter-canary");
        this.diskTimeoutMillis = diskTimeoutMillis;
        this.thread = DaemonThreads.create("disk-canary", this::run);
    }

    /** Starts the periodic writes. */
    public void start() {
        thread.start();
    }

    /** The current disk failure; null if there is none. */
    public @Nullable DiskFailure failure() {
        long startNanos = writeStartNanos;
        long elapsedMillis = startNanos == 0 ? 0 : (System.nanoTime() - startNanos) / 1_000_000;
        if (elapsedMillis >= diskTimeoutMillis) {
            return new DiskFailure(
                    DiskFailure.Kind.HUNG,
                    "the disk of " + directory + " is not responding: a write of 4 KiB has taken " + elapsedMillis
                            + " ms (must be less than " + diskTimeoutMillis + ")");
        }
        String error = writeError;
        if (error == null) {
            return null;
        }
        DiskFailure persistent = persistentError;
        return persistent != null ? persistent : new DiskFailure(DiskFailure.Kind.REJECTS_WRITES, error);
    }

    /** The failure if the latest writes have all found the disk failed or read-only; otherwise null. */
    public @Nullable DiskFailure persistentError() {
        return persistentError;
    }

    /** Why the disk cannot be monitored; null if it is monitored. */
    public @Nullable Problem unavailable() {
        return unavailable;
    }

    /** A problem if the agent writes as root to a directory whose owner could place links there; otherwise null. */
    public @Nullable Problem rootProblem() {
        return rootProblem;
    }

    private void run() {
        FileStore store = null;
        int failedWrites = 0;
        while (!closed) {
            DiskFailure failedDisk = null;
            writeStartNanos = System.nanoTime();
            try {
                if (adopted.getAsBoolean()) {
                    write();
                    everSucceeded = true;
                } else {
                    if (everSucceeded) {
                        // The server was released.
                        Files.deleteIfExists(file);
                        everSucceeded = false;
                    }
                    directory.getFileSystem().provider().checkAccess(directory, AccessMode.WRITE);
                }
                unavailable = null;
                if (store == null) {
                    // Only once, because it reads the entire mount table.
                    store = Files.getFileStore(directory);
                    UserPrincipal owner = Files.getOwner(directory);
                    rootProblem =
                            ServerProcess.effectiveUid() != 0 || owner.getName().equals("root")
                                    ? null
                                    : Problem.info(
                                            ProblemCode.AGENT_RUNS_AS_ROOT,
                                            "The agent runs as root, but its server runs as " + owner.getName() + ".",
                                            "Run the agent as " + owner.getName() + ", as its systemd unit does.");
                }
                long freeBytes = store.getUsableSpace();
                writeError = freeBytes >= MIN_FREE_BYTES
                        ? null
                        : "the disk of " + directory + " is full: " + freeBytes + " bytes free (must be at least "
                                + MIN_FREE_BYTES + "): free space on that disk";
            } catch (FileAlreadyExistsException e) {
                LOG.debug("{} was created concurrently by another process", file);
            } catch (AccessDeniedException | NoSuchFileException e) {
                unavailable = notMonitoredProblem(ErrorText.of(e));
            } catch (IOException e) {
                String error = "the disk of " + directory + " failed a write of 4 KiB: " + ErrorText.of(e);
                // The disk may have failed before this agent started.
                if (DiskErrors.isFailedDisk(e) && (everSucceeded || !DiskErrors.isCausedBySandbox(e, directory))) {
                    failedDisk = new DiskFailure(DiskFailure.Kind.FAILED, error);
                }
                if (everSucceeded || failedDisk != null) {
                    writeError = error;
                } else {
                    writeError = null;
                    unavailable = notMonitoredProblem(ErrorText.of(e));
                }
            }
            failedWrites = failedDisk == null ? 0 : Math.min(FAILED_DISK_WRITES, failedWrites + 1);
            persistentError = failedWrites == FAILED_DISK_WRITES ? failedDisk : null;
            writeStartNanos = 0;
            LockSupport.parkNanos(this, INTERVAL_NANOS);
        }
    }

    private Problem notMonitoredProblem(String error) {
        return Problem.warning(
                ProblemCode.DISK_NOT_MONITORED,
                "The disk is not monitored, because the agent cannot write " + file + ": " + error + ".",
                "Run the agent as the server's user, and check data-directory and the ReadWritePaths of its unit.");
    }

    /**
     * Recreates the canary file each time, because overwriting needs no space and would succeed on a full disk. If
     * another process (a preflight check or an exiting agent) creates the file concurrently, that is not a disk
     * failure.
     */
    private void write() throws IOException {
        try (FileChannel channel = DurableFiles.recreate(file)) {
            block.clear();
            while (block.hasRemaining()) {
                channel.write(block);
            }
            channel.force(true);
        }
    }

    /** Waits at most one second for a write in progress, which may block forever. */
    @Override
    public void close() {
        closed = true;
        LockSupport.unpark(thread);
        DaemonThreads.join(thread, CLOSE_TIMEOUT_MILLIS);
    }
}
