package org.haarbiter.agent.engine.disk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.process.DiskErrors;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Monitors the server's directories that are on a different disk than its data directory. A directory that every commit
 * needs gets a canary; the others are only checked for free space. Thread-safe.
 */
public final class SecondaryDiskMonitor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SecondaryDiskMonitor.class);
    private static final long MIN_FREE_BYTES = 1 << 20;

    private final Path dataDirectory;
    private final int diskTimeoutMillis;
    private final BooleanSupplier adopted;
    private final Map<Path, DiskCanary> canaries = new ConcurrentSkipListMap<>();

    private volatile List<Path> spaceChecked = List.of();

    private volatile boolean closed;

    /** Monitors nothing before {@link #watch}, and writes nothing while {@code adopted} is false. */
    public SecondaryDiskMonitor(Path dataDirectory, int diskTimeoutMillis, BooleanSupplier adopted) {
        this.adopted = adopted;
        this.dataDirectory = dataDirectory;
        this.diskTimeoutMillis = diskTimeoutMillis;
    }

    /**
     * Sets the directories that the server writes to. Idempotent.
     *
     * @param critical the directories that every commit needs
     * @param auxiliary the directories that only some operations need
     */
    public synchronized void watch(Set<Path> critical, Set<Path> auxiliary) {
        spaceChecked = auxiliary.stream().filter(this::isOnOtherDisk).toList();
        canaries.entrySet().removeIf(entry -> {
            boolean removed = !critical.contains(entry.getKey());
            if (removed) {
                entry.getValue().close();
            }
            return removed;
        });
        for (Path directory : critical) {
            if (!closed && !canaries.containsKey(directory) && isOnOtherDisk(directory)) {
                DiskCanary canary = new DiskCanary(directory, diskTimeoutMillis, adopted);
                canaries.put(directory, canary);
                canary.start();
            }
        }
    }

    private boolean isOnOtherDisk(Path directory) {
        try {
            return !Files.getAttribute(directory, "unix:dev").equals(Files.getAttribute(dataDirectory, "unix:dev"))
                    && Files.isDirectory(directory);
        } catch (IOException | UnsupportedOperationException e) {
            LOG.debug("cannot determine the disk of {}", directory, e);
            // XFS fails even this call once it has shut down.
            return e instanceof IOException error && DiskErrors.isFailedDisk(error);
        }
    }

    /** The current failure of a disk that every commit needs; null if there is none. */
    public DiskCanary.@Nullable DiskFailure failure() {
        for (DiskCanary canary : canaries.values()) {
            DiskCanary.DiskFailure failure = canary.failure();
            if (failure != null) {
                return failure;
            }
        }
        return null;
    }

    /** The other disk problems. Reads the mount table, so do not call it for every probe. */
    public List<Problem> problems() {
        List<Problem> found = new ArrayList<>();
        // If a canary has no write access, as in a unit with restricted ReadWritePaths, check free space instead.
        canaries.forEach((directory, canary) -> {
            Problem unavailable = canary.unavailable();
            if (unavailable != null) {
                found.add(unavailable);
                checkFreeSpace(directory, found);
            }
        });
        spaceChecked.forEach(directory -> checkFreeSpace(directory, found));
        return found;
    }

    private static void checkFreeSpace(Path directory, List<Problem> found) {
        try {
            if (Files.getFileStore(directory).getUsableSpace() < MIN_FREE_BYTES) {
                found.add(Problem.warning(
                        ProblemCode.DISK_FULL, "The disk of " + directory + " is full.", "Free space on that disk."));
            }
        } catch (IOException e) {
            LOG.debug("cannot determine the free space of {}", directory, e);
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        canaries.values().forEach(DiskCanary::close);
    }
}
