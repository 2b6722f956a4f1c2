package org.haarbiter.agent.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchIOException;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class DiskErrorsTest {
    @Test
    void ioErrorIsFailedDiskButFullDiskIsNot() {
        // Address 0 is not mapped, so the kernel returns EIO.
        assertThat(catchIOException(() -> Files.readAllBytes(Path.of("/proc/self/mem"))))
                .matches(DiskErrors::isFailedDisk);
        assertThat(DiskErrors.isFailedDisk(catchIOException(() -> Files.write(Path.of("/dev/full"), new byte[1]))))
                .isFalse();
    }

    @Test
    void readOnlyMountIsSandboxButReadOnlyFileSystemIsNot() {
        String mounts = """
                1 0 8:1 / / ro,relatime shared:1 - ext4 /dev/sda1 rw,errors=remount-ro
                2 1 8:2 / /logs ro,relatime - ext4 /dev/sda2 ro
                3 1 8:3 / /redo\\040logs ro,relatime - ext4 /dev/sda3 rw,emergency_ro
                4 1 8:4 / /data ro,relatime - xfs /dev/sda4 rw
                5 4 8:4 / /data rw,relatime - xfs /dev/sda4 rw
                """;
        assertThat(List.of("/var/lib/redis", "/logs2"))
                .allMatch(directory -> DiskErrors.isOnlyMountReadOnly(mounts, directory));
        assertThat(List.of("/logs", "/logs/bin", "/redo logs", "/data"))
                .noneMatch(directory -> DiskErrors.isOnlyMountReadOnly(mounts, directory));
    }
}
