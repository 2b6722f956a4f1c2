package org.haarbiter.testkit;

import com.sun.jna.LastErrorException;
import com.sun.jna.Library;
import com.sun.jna.Native;
import com.sun.jna.NativeLong;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;

/**
 * An ext4 loopback file system mounted at a directory, for injecting full, failed, hung and slow disks and power
 * losses. The directory's contents are copied to the disk on mount and copied back on close. Requires root and loop
 * devices. Not thread-safe.
 */
public final class LoopbackDisk implements AutoCloseable {

    /** The free space below which an agent reports a disk as full. */
    private static final long MIN_FREE_BYTES = 1 << 20;

    private static final long MAX_FILLER_BYTES = 16L << 20;
    private static final int FREEZES_PER_SECOND = 5;

    /** EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_NOLOGFLUSH in the kernel's uapi/linux/ext4.h. */
    private static final long SHUTDOWN_REQUEST = 0x8004587DL;

    private static final int WITHOUT_FLUSH = 2;

    private interface LibC extends Library {
        LibC INSTANCE = Native.load("c", LibC.class);

        int open(String path, int flags) throws LastErrorException;

        int ioctl(int descriptor, NativeLong request, int[] argument) throws LastErrorException;

        int close(int descriptor);
    }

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
                            "-b",
                            "4096",
                            "-i",
                            "65536",
                            "-J",
                            "size=" + Math.max(4, Math.min(32, megabytes / 64)),
                            disk.image.toString()),
                    "");
            Files.move(disk.directory, disk.backup);
            Files.createDirectory(disk.directory);
            disk.mount();
            Files.delete(disk.directory.resolve("lost+found"));
            Shell.run(List.of("cp", "-a", disk.backup + "/.", disk.directory.toString()), "");
            disk.sync();
        } catch (IOException e) {
            disk.removeQuietly();
            Runtime.getRuntime().removeShutdownHook(disk.cleaner);
            throw e;
        }
        return disk;
    }

    private void mount() throws IOException {
        // With discard, deleted files free their space in the image, which is usually in memory. The image
        // itself never loses power, so barriers would only add to the time of a flush.
        Shell.run(
                List.of("mount", "-o", "loop,discard,nobarrier,noinit_itable", image.toString(), directory.toString()),
                "");
    }

    /** Makes everything durable that has been written so far. */
    public void sync() throws IOException {
        Shell.run(List.of("sync", "--file-system", directory.toString()), "");
    }

    /** True if this text is on the device, and not only in the file system's cache. */
    public boolean hasStored(String text) throws IOException {
        return !Shell.run(List.of("sh", "-c", "grep -alF -e \"$0\" \"$1\" || [ $? = 1 ]", text, image.toString()), "")
                .isBlank();
    }

    /** Discards whatever has not been flushed or written back. All access fails until {@link #powerOn}. */
    public void powerOff() throws IOException {
        if (failed) {
            return;
        }
        try {
            int descriptor = LibC.INSTANCE.open(directory.toString(), 0);
            try {
                LibC.INSTANCE.ioctl(descriptor, new NativeLong(SHUTDOWN_REQUEST, true), new int[] {WITHOUT_FLUSH});
            } finally {
                LibC.INSTANCE.close(descriptor);
            }
        } catch (LastErrorException e) {
            throw new IOException("The disk at " + directory + " cannot be powered off: " + e.getMessage(), e);
        }
        failed = true;
    }

    /** Mounts the disk again after {@link #powerOff}, which replays the file system's journal. */
    public void powerOn() throws IOException {
        Shell.run(List.of("umount", "-l", directory.toString()), "");
        // Each process that "ip netns exec" has started has a copy of the mount, until the mount point is deleted.
        Files.delete(directory);
        Files.createDirectory(directory);
        // An exiting process may still hold the old file system. With the same image, mount would return that one.
        Path copy = sibling("disk.new");
        Shell.run(List.of("cp", "--sparse=always", image.toString(), copy.toString()), "");
        Files.move(copy, image, StandardCopyOption.REPLACE_EXISTING);
        mount();
        failed = false;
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

    /**
     * Makes the file system reject all writes for good, as ext4 does after an I/O error. Its contents are lost on
     * close.
     */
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
