package org.haarbiter.agent.engine.mysql.relaylog;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.haarbiter.agent.process.ServerProcess;
import org.jspecify.annotations.Nullable;

/**
 * Identifies the page cache of a file system, which ends with the host's boot or with the file system's last mount.
 * Stateless.
 */
final class PageCacheId {
    /** These file systems create {@code /sys/fs/TYPE/DEVICE} at each mount, and sysfs does not reuse inode numbers. */
    private static final List<String> TYPES_IN_SYSFS = List.of("ext4", "xfs");

    private PageCacheId() {}

    /**
     * The ID for the directory's file system; null if its mounts cannot be told apart. The kernel's mount ID would not
     * do: it is reused, and differs for each agent that systemd starts in a mount namespace.
     */
    static @Nullable String of(Path directory) throws IOException {
        long device = (Long) Files.getAttribute(directory, "unix:dev");
        // See new_encode_dev in the kernel's linux/kdev_t.h.
        String number = ((device >> 8) & 0xfff) + ":" + ((device & 0xff) | ((device >> 12) & 0xfff00));
        String prefix = ServerProcess.BOOT_ID + "/" + number;
        Path blockDevice = Path.of("/sys/dev/block", number);
        if (Files.isSymbolicLink(blockDevice)) {
            for (String type : TYPES_IN_SYSFS) {
                Path mount = Path.of("/sys/fs", type)
                        .resolve(Files.readSymbolicLink(blockDevice).getFileName());
                if (Files.isDirectory(mount)) {
                    return prefix + "/" + Files.getAttribute(mount, "unix:ino");
                }
            }
            return null;
        }
        // Nothing of a file system in memory outlasts its mount.
        return Files.getFileStore(directory).type().equals("tmpfs") ? prefix : null;
    }
}
