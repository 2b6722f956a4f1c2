package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Root sets a master up in directories that the service user can change. */
class MasterHostTest {
    @Test
    void doesNotChangePermissionsThroughALink(@TempDir Path directory) throws IOException {
        Path victim = Files.createDirectory(directory.resolve("victim"));
        MasterHost.setPermissions(victim, "rwx------");
        Path link = Files.createSymbolicLink(directory.resolve("tls"), victim);
        assertThatThrownBy(() -> MasterHost.setPermissions(link, "rwxr-x---")).isInstanceOf(IOException.class);
        assertThat(Files.getPosixFilePermissions(victim)).isEqualTo(PosixFilePermissions.fromString("rwx------"));
    }
}
