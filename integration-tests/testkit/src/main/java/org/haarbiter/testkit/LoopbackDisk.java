package org.haarbiter.testkit;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * A disk of its own under a directory: an ext4 file system in a file. It can be filled, and made to hang and to be slow, without
 * harm to anything beside it. Needs root and loop devices. What was in the directory is on the disk then, and stays in
 * the directory when the disk is taken away. Threads: one.
 */
public final class LoopbackDisk implements AutoCloseable {

    /** The free space at which an agent begins to report a disk as full. */
    private static final long MIN_FREE_BYTES = 1 << 20;

    private static final long MAX_FILLER_BYTES = 16L << 20;
    private static final int FREEZES_PER_SECOND = 5;

    private final Path directory;
    private final Path image;
    private final Path backup;
    private final Path ballast;
    private final Thread cleaner = new Thread(this::removeQuietly, "loopback-disk-cleanup");

    private LoopbackDisk(Path directory) {
        this.directory = directory.toAbsolutePath();
        this.image = sibling("disk");
        this.backup = sibling("backup");
        this.ballast = this.directory.resolve("ballast");
    }

    private Path sibling(String suffix) {
        return directory.resolveSibling(directory.getFileName() + "." + suffix);
    }

    /** Puts a disk under a directory that nobody uses now. */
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

    /** Fills all remaining space, without a write that would hold up other writers. */
    public void fill() throws IOException {
        long freeBytes = Files.getFileStore(directory).getUsableSpace();
        // What is in use by then, and the crumbs, go to whoever is quickest; it ends where there is no room for more.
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

    /** Gives the room back. */
    public void freeSpace() throws IOException {
        Files.deleteIfExists(ballast);
    }

    /** Blocks all writers from now on, for the given time. The hang ends by itself, also without this JVM. */
    public void hang(int seconds) throws IOException {
        runInBackground("fsfreeze -f \"$0\"; sleep " + seconds + "; fsfreeze -u \"$0\"");
    }

    /** Blocks all writers for most of each fifth of a second, for the given time. The slowness ends by itself, also without this JVM. */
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

    /** Takes the disk away from under a directory that nobody uses now; what is on it stays in the directory. */
    @Override
    public void close() throws IOException {
        Runtime.getRuntime().removeShutdownHook(cleaner);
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
            // A disk that still hangs can't be unmounted for whoever waits on it.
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
