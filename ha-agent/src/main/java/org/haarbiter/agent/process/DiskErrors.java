package org.haarbiter.agent.process;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.haarbiter.common.model.text.ErrorText;

/** Classifies the errors of file operations. */
public final class DiskErrors {
    private static final int EIO = 5;
    private static final int EROFS = 30;
    /** What ext4 and XFS return for corrupt metadata. */
    private static final int EUCLEAN = 117;

    private DiskErrors() {}

    /**
     * True if the device has failed, or its file system is corrupt or read-only. False for a full disk, and for the
     * errors that concern only this process, such as a lack of file descriptors.
     */
    public static boolean isFailedDisk(IOException e) {
        return IntStream.of(EIO, EROFS, EUCLEAN).anyMatch(errno -> hasErrno(e, errno));
    }

    /**
     * True if the error only says that this process sees the directory through a read-only mount of a working file
     * system, as under systemd's {@code ProtectSystem}. Also true if that cannot be ruled out. Reads the mount table.
     */
    public static boolean isCausedBySandbox(IOException e, Path directory) {
        if (!hasErrno(e, EROFS)) {
            return false;
        }
        try {
            String mounts = new String(Files.readAllBytes(Path.of("/proc/self/mountinfo")), StandardCharsets.UTF_8);
            return isOnlyMountReadOnly(mounts, directory.toRealPath().toString());
        } catch (IOException unreadable) {
            return !isFailedDisk(unreadable);
        }
    }

    /** The format is that of proc_pid_mountinfo(5). Of several mounts at one path, the last is visible. */
    static boolean isOnlyMountReadOnly(String mountInfo, String directory) {
        boolean result = true;
        int longest = 0;
        for (String line : mountInfo.lines().toList()) {
            String[] fields = line.split(" ", -1);
            String mountPoint = fields[4].replace("\\040", " ");
            String prefix = mountPoint.endsWith("/") ? mountPoint : mountPoint + "/";
            if ((directory + "/").startsWith(prefix) && prefix.length() >= longest) {
                longest = prefix.length();
                List<String> superblock = List.of(fields[fields.length - 1].split(",", -1));
                // Since Linux 6.15, ext4 stays "rw" after an error.
                result = fields[5].startsWith("ro")
                        && !superblock.contains("ro")
                        && !superblock.contains("emergency_ro");
            }
        }
        return result;
    }

    private static boolean hasErrno(IOException e, int errno) {
        // Java exposes the errno only as the C library's text, in the language of this process.
        return ErrorText.of(e).endsWith(LibC.strerror(errno));
    }
}
