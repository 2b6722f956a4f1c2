package org.haarbiter.testkit;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * An ext4 loopback file system mounted at a directory, for injecting full, failed, hung and slow disks in
 * isolation. The directory's contents are copied to the disk on mount and copied back on close. Requires root and loop
 * devices. Not thread-safe.
 */
public final class LoopbackDisk implements AutoCloseable {

    /** The free space below which an agent reports a disk as full. */
    private static final long MIN_FREE_BYTES = 1 << 20;

    private static final long MAX_FILLER_BYTES = 16L << 20;
    private static final int FREEZES_PER_SECOND = 5;

    private final Path directory;
    private final Path image;
    private final Path backup;
    private final Path ballast;
    private final Thread cleaner = new Thread(this::removeQuietly, "loopback-disk-cleanup");

    private boolean failed;

    private LoopbackDisk(Path directory) {
        this.directory = directory.toAbsolutePath();
        this.image = sibling("disk");
        this.backup = sibling("backup");
        this.ballast = this.directory.resolve("ballast");
    }

    private Path sibling(String suffix) {
        return directory.resolveSibling(directory.getFileName() + "." + suffix);
    }

    /** Mounts a new disk at the directory, which must not be in use. */
    public static LoopbackDisk mountAt(Path directory, int megabytes) throws IOException {
        LoopbackDisk disk = new LoopbackDisk(directory);
        Runtime.getRuntime().addShutdownHook(disk.cleaner);
        try {
            Shell.run(List.of("truncate", "-s", megabytes + "M", disk.image.toString()), "");
            Shell.run(
                    List.of(
                            ServerBinaries.onPath("mkfs.ext4").toString(),
                            "-q",
                            "-F",
                            "-m",
                            "0",
                            "-O",
                            "^has_journal",
                            disk.image.toString()),
                    "");
            Files.move(disk.directory, disk.backup);
            Files.createDirectory(disk.directory);
            Shell.run(List.of("mount", "-o", "loop", disk.image.toString(), disk.directory.toString()), "");
            Files.delete(disk.directory.resolve("lost+found"));
            Shell.run(List.of("cp", "-a", disk.backup + "/.", disk.directory.toString()), "");
        } catch (IOException e) {
            disk.removeQuietly();
            Runtime.getRuntime().removeShutdownHook(disk.cleaner);
            throw e;
        }
        return disk;
    }

    /** Fills all remaining space, using {@code fallocate} to avoid a large write that would stall other writers. */
    public void fill() throws IOException {
        long freeBytes = Files.getFileStore(directory).getUsableSpace();
        // Other writers may take space meanwhile, and fallocate may leave a remainder, so ignore errors and append
        // zeros until the disk is full.
        Shell.run(
                List.of(
                        "sh",
                        "-c",
                        "fallocate -l \"$1\" \"$0\" 2>/dev/null; head -c \"$2\" /dev/zero >>\"$0\" 2>/dev/null; true",
                        ballast.toString(),
                        Long.toString(freeBytes),
                        Long.toString(MAX_FILLER_BYTES)),
                "");
        long remaining = Files.getFileStore(directory).getUsableSpace();
        if (remaining > MIN_FREE_BYTES) {
            throw new IOException(directory + " has " + remaining + " bytes left after it was filled");
        }
    }

    /** Makes the file system reject all writes for good, as ext4 does after an I/O error. Its contents are lost on close. */
    public void fail() throws IOException {
        failed = true;
        Shell.run(List.of("mount", "-o", "remount,abort", directory.toString()), "");
    }

    /** Releases the space taken by {@link #fill}. */
    public void freeSpace() throws IOException {
        Files.deleteIfExists(ballast);
    }

    /**
     * Freezes the file system in the background, blocking all writers for the given time. It thaws automatically, even
     * if this JVM exits.
     */
    public void hang(int seconds) throws IOException {
        runInBackground("fsfreeze -f \"$0\"; sleep " + seconds + "; fsfreeze -u \"$0\"");
    }

    /**
     * Blocks all writers for 150 ms of every 200 ms, for the given time. The fault ends automatically, even if this JVM
     * exits.
     */
    public void slow(int seconds) throws IOException {
        runInBackground("i=0; while [ $i -lt " + seconds * FREEZES_PER_SECOND
                + " ]; do i=$((i+1)); fsfreeze -f \"$0\"; sleep 0.15; fsfreeze -u \"$0\"; sleep 0.05; done");
    }

    private void runInBackground(String script) throws IOException {
        new ProcessBuilder("sh", "-c", script, directory.toString())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectInput(ProcessBuilder.Redirect.from(new File("/dev/null")))
                .start();
    }

    /** Unmounts the disk and copies its contents back to the directory, which must not be in use. */
    @Override
    public void close() throws IOException {
        Runtime.getRuntime().removeShutdownHook(cleaner);
        if (failed) {
            removeQuietly();
            return;
        }
        freeSpace();
        Shell.run(List.of("rm", "-rf", backup.toString()), "");
        Shell.run(List.of("cp", "-a", directory + "/.", Files.createDirectory(backup) + "/"), "");
        Shell.run(List.of("umount", "-l", directory.toString()), "");
        Files.delete(directory);
        Files.move(backup, directory);
        Files.delete(image);
    }

    private void removeQuietly() {
        try {
            // Thaw first: processes blocked on a frozen file system prevent the unmount.
            Shell.run(
                    List.of(
                            "sh",
                            "-c",
                            "if mountpoint -q \"$0\"; then fsfreeze -u \"$0\" 2>/dev/null; umount -l \"$0\"; fi; rm -f \"$1\"",
                            directory.toString(),
                            image.toString()),
                    "");
        } catch (IOException e) {
            System.err.println("the disk at " + directory + " couldn't be removed: " + e.getMessage() + ". 'umount -l "
                    + directory + "' removes it.");
        }
    }
}
