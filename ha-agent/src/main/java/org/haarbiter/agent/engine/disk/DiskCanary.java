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
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes 4 KiB to the server's disk each second and waits until they are on it. A server whose disk is dead or full still
 * answers every read. The write may never return; so it has a thread of its own.
 */
public final class DiskCanary implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DiskCanary.class);
    private static final int CLOSING_MILLIS = 1_000;
    private static final int BYTES = 4096;
    private static final long INTERVAL_NANOS = 1_000_000_000;
    private static final long LEAST_FREE_BYTES = 1 << 20;

    private final Path directory;
    private final Path file;
    private final int diskMillis;
    private final BooleanSupplier adopted;
    private final ByteBuffer block = ByteBuffer.allocateDirect(BYTES);
    private final Thread thread;
    private volatile boolean closed;

    /** The start time of the write that is under way; 0 while there is none. */
    private volatile long beganNanos;

    private volatile boolean worked;
    private volatile @Nullable String refused;
    private volatile @Nullable Problem unavailable;

    private volatile @Nullable Problem asRoot;

    /** A fault of the disk. */
    public record Trouble(ServerState state, String detail) {}

    /**
     * Nothing is written before {@link #start}.
     *
     * @param adopted while false, the canary only checks the directory's permissions and free space, and writes nothing
     */
    public DiskCanary(Path directory, int diskMillis, BooleanSupplier adopted) {
        this.adopted = adopted;
        this.directory = directory;
        this.file = directory.resolve(".ha-arbiter-canary");
        this.diskMillis = diskMillis;
        this.thread = new Thread(this::run, "disk-canary");
        thread.setDaemon(true);
    }

    /** Starts the periodic writes. */
    public void start() {
        thread.start();
    }

    /** The disk's current fault; null if there is none. */
    public @Nullable Trouble trouble() {
        long began = beganNanos;
        long millis = began == 0 ? 0 : (System.nanoTime() - began) / 1_000_000;
        if (millis >= diskMillis) {
            return new Trouble(
                    ServerState.HUNG,
                    "the disk of " + directory + " doesn't answer: a write of 4 KiB has taken " + millis
                            + " ms (must be less than " + diskMillis + ")");
        }
        String said = refused;
        return said == null ? null : new Trouble(ServerState.REFUSING, said);
    }

    /** Why the disk can't be watched; null where it is. */
    public @Nullable Problem unavailable() {
        return unavailable;
    }

    /** A problem if the agent writes as root into the directory of a user who may put links there; null otherwise. */
    public @Nullable Problem asRoot() {
        return asRoot;
    }

    private void run() {
        FileStore store = null;
        while (!closed) {
            beganNanos = System.nanoTime();
            try {
                if (adopted.getAsBoolean()) {
                    write();
                    worked = true;
                } else {
                    directory.getFileSystem().provider().checkAccess(directory, AccessMode.WRITE);
                }
                unavailable = null;
                if (store == null) {
                    // Once: it reads the whole table of mounts.
                    store = Files.getFileStore(directory);
                    UserPrincipal owner = Files.getOwner(directory);
                    asRoot = ServerProcess.ownUser() != 0 || owner.getName().equals("root")
                            ? null
                            : Problem.info(
                                    ProblemCode.AGENT_RUNS_AS_ROOT,
                                    "The agent runs as root, but its server runs as " + owner.getName() + ".",
                                    "Run the agent as " + owner.getName() + ", as its systemd unit does.");
                }
                long free = store.getUsableSpace();
                refused = free >= LEAST_FREE_BYTES
                        ? null
                        : "the disk of " + directory + " is full: " + free + " bytes free (must be at least "
                                + LEAST_FREE_BYTES + "): make room";
            } catch (FileAlreadyExistsException e) {
                LOG.debug("{} was made by somebody else meanwhile", file);
            } catch (AccessDeniedException | NoSuchFileException e) {
                unavailable = unmonitored(e.toString());
            } catch (IOException e) {
                if (worked) {
                    refused = "the disk of " + directory + " refuses a write of 4 KiB: " + e.getMessage();
                } else {
                    unavailable = unmonitored(String.valueOf(e.getMessage()));
                }
            }
            beganNanos = 0;
            LockSupport.parkNanos(this, INTERVAL_NANOS);
        }
    }

    private Problem unmonitored(String error) {
        return Problem.warning(
                ProblemCode.DISK_NOT_MONITORED,
                "The disk is not monitored, because the agent cannot write " + file + ": " + error + ".",
                "Run the agent as the server's user, and check data-directory.");
    }

    /**
     * Writes the canary file anew each time: overwriting an old file needs no room, and would succeed on a full disk. If another process
     * (a host check, an ending agent) has created the file in between, that is no fault of the disk.
     */
    private void write() throws IOException {
        try (FileChannel channel = Durable.anew(file)) {
            block.clear();
            while (block.hasRemaining()) {
                channel.write(block);
            }
            channel.force(true);
        }
    }

    /** Returns once nothing is written any more, or after a second: a write may never end. */
    @Override
    public void close() {
        closed = true;
        LockSupport.unpark(thread);
        try {
            thread.join(CLOSING_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
