package org.haarbiter.agent.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchIOException;

import java.nio.file.Files;
import java.nio.file.Path;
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
}
