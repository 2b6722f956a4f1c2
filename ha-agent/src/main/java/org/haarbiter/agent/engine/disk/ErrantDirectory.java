package org.haarbiter.agent.engine.disk;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Objects;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * The usage of the directory in which an agent saves errant transactions. Its files may be the only copy of their data,
 * so the agent never deletes one. They must not fill the disk either, because a failover waits until the agent has
 * stored its epoch there. So the agent asks for their removal early, and exports nothing more once they take half of
 * the space that is available to them.
 *
 * @param bytes the size of all files
 * @param freeBytes the free space on their file system
 */
public record ErrantDirectory(Path path, int files, long bytes, long freeBytes) {
    /** So many files are evidently not being reviewed, however small they are. */
    private static final int WARNING_FILES = 10;

    /** The warning begins at a fifth of the available space. */
    private static final int WARNING_FREE_RATIO = 4;

    /** The directory's path. */
    public static Path in(Path stateDirectory) {
        return stateDirectory.resolve("errant-transactions");
    }

    /** Reads the directory. A missing one is empty. Blocks on file I/O. */
    public static ErrantDirectory measure(Path path) {
        // Unlike Files, File tolerates an operator who removes the files meanwhile.
        File[] files = Objects.requireNonNullElse(path.toFile().listFiles(File::isFile), new File[0]);
        long bytes = 0;
        for (File file : files) {
            bytes += file.length();
        }
        File existing =
                path.toFile().exists() ? path.toFile() : path.resolveSibling("").toFile();
        return new ErrantDirectory(path, files.length, bytes, existing.getUsableSpace());
    }

    /**
     * Prepares for a new file: creates the directory, for its owner only, if it is missing.
     *
     * @throws IOException also if the directory is full
     */
    public void prepareSave() throws IOException {
        if (isFull()) {
            throw new IOException("the files that were saved earlier take more space (" + mebibytes()
                    + ") than their disk has left: review them, and move or delete them");
        }
        create(path);
    }

    /** True if the directory is not full, and {@link #requireSpace} accepts a file of this size. */
    public boolean hasSpaceFor(long fileBytes) {
        return !isFull() && fileBytes <= freeBytes / 2;
    }

    /**
     * Checks that a file of this size leaves room for the agent's state.
     *
     * @throws IOException if it would take more than half of the free space
     */
    public void requireSpace(long fileBytes) throws IOException {
        if (fileBytes > freeBytes / 2) {
            throw new IOException("the transactions to save (" + fileBytes
                    + " bytes) need more than half of the free space in " + path + " (" + freeBytes + " bytes)");
        }
    }

    /** Creates the directory, for its owner only, if it is missing, and returns it. */
    public static Path create(Path path) throws IOException {
        return Files.createDirectories(
                path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }

    /**
     * The request to remove the files; null if they are few and small. It omits the free space, which changes all the
     * time.
     */
    public @Nullable Problem problem() {
        if (files < WARNING_FILES && bytes <= freeBytes / WARNING_FREE_RATIO) {
            return null;
        }
        return Problem.warning(
                ProblemCode.SAVED_TRANSACTIONS_ACCUMULATE,
                path + " holds " + files + " file(s) with " + mebibytes() + " of saved errant transactions."
                        + (isFull()
                                ? " That is more than its disk has left, so a rebuild that must save more may fail."
                                : ""),
                "Review the files, and then move or delete them. The agent never deletes them.");
    }

    private boolean isFull() {
        return bytes > freeBytes;
    }

    private String mebibytes() {
        return ((bytes + (1 << 20) - 1) >> 20) + " MiB";
    }
}
