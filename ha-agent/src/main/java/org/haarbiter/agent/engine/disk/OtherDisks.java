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
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the directories that a server writes to besides its data directory, if they are on other disks. A directory that every
 * commit needs gets a canary; the others are only checked for free space. Threads: any.
 */
public final class OtherDisks implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(OtherDisks.class);
    private static final long LEAST_FREE_BYTES = 1 << 20;

    private final Path dataDirectory;
    private final int diskMillis;
    private final BooleanSupplier adopted;
    private final Map<Path, DiskCanary> canaries = new ConcurrentSkipListMap<>();

    private volatile List<Path> looked = List.of();

    private volatile boolean closed;

    /** Watches nothing before {@link #watch}, and writes nothing while {@code adopted} is false. */
    public OtherDisks(Path dataDirectory, int diskMillis, BooleanSupplier adopted) {
        this.adopted = adopted;
        this.dataDirectory = dataDirectory;
        this.diskMillis = diskMillis;
    }

    /**
     * Sets the directories that the server writes to; repeating the call changes nothing.
     *
     * @param needed the directories that every commit needs
     * @param others the directories that only some work needs
     */
    public synchronized void watch(Set<Path> needed, Set<Path> others) {
        looked = others.stream().filter(this::apart).toList();
        canaries.entrySet().removeIf(entry -> {
            boolean gone = !needed.contains(entry.getKey());
            if (gone) {
                entry.getValue().close();
            }
            return gone;
        });
        for (Path directory : needed) {
            if (!closed && !canaries.containsKey(directory) && apart(directory)) {
                DiskCanary canary = new DiskCanary(directory, diskMillis, adopted);
                canaries.put(directory, canary);
                canary.start();
            }
        }
    }

    private boolean apart(Path directory) {
        try {
            return Files.isDirectory(directory)
                    && !Files.getAttribute(directory, "unix:dev").equals(Files.getAttribute(dataDirectory, "unix:dev"));
        } catch (IOException | UnsupportedOperationException e) {
            LOG.debug("looking on which disk {} is", directory, e);
            return false;
        }
    }

    /** The current fault of a disk that every commit needs; null if there is none. */
    public DiskCanary.@Nullable Trouble trouble() {
        for (DiskCanary canary : canaries.values()) {
            DiskCanary.Trouble trouble = canary.trouble();
            if (trouble != null) {
                return trouble;
            }
        }
        return null;
    }

    /** The other disk problems. This reads tables of the operating system, so don't call it for every probe. */
    public List<Problem> problems() {
        List<Problem> found = new ArrayList<>();
        // A canary that may not write there, as in a unit with few ReadWritePaths, leaves the room to be looked at.
        canaries.forEach((directory, canary) -> {
            if (canary.unavailable() != null) {
                look(directory, found);
            }
        });
        looked.forEach(directory -> look(directory, found));
        return found;
    }

    private static void look(Path directory, List<Problem> found) {
        try {
            if (Files.getFileStore(directory).getUsableSpace() < LEAST_FREE_BYTES) {
                found.add(Problem.warning(
                        ProblemCode.DISK_FULL, "The disk of " + directory + " is full.", "Free space on that disk."));
            }
        } catch (IOException e) {
            LOG.debug("looking how much room {} has", directory, e);
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        canaries.values().forEach(DiskCanary::close);
    }
}
