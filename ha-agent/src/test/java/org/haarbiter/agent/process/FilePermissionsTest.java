package org.haarbiter.agent.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Uses a process of another user, because root can write everywhere. */
class FilePermissionsTest {
    private static final String NOBODY = "65534";

    @Test
    void reportsMissingWriteAccessWithRemedy(@TempDir Path directory) throws Exception {
        Assumptions.assumeTrue(
                "root".equals(System.getProperty("user.name")), "needs root, to start another user's process");
        Process server = new ProcessBuilder("setpriv", "--reuid=" + NOBODY, "--clear-groups", "sleep", "60").start();
        try {
            int pid = (int) server.pid();
            Eventually.await("the process runs sleep", Duration.ofSeconds(60))
                    .until(() ->
                            Files.readString(Path.of("/proc/" + pid + "/comm")).startsWith("sleep"));
            Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
            assertThat(FilePermissions.checkWriteAccess(pid, directory))
                    .isEqualTo(new FilePermissions.Denial(
                            "it belongs to user 0 with mode 755, and the server runs as user 65534",
                            "chown 65534 " + directory));
            Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwxrwx"));
            assertThat(FilePermissions.checkWriteAccess(pid, directory)).isNull();
        } finally {
            server.destroy();
        }
    }
}
