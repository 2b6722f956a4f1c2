package org.haarbiter.agent.join;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostChangesTest {
    @Test
    void deletesDropInDirectoryOnlyIfEmpty(@TempDir Path units) throws Exception {
        Path directory = Files.createDirectory(units.resolve("agent.service.d"));
        Path override = Files.createFile(directory.resolve("override.conf"));
        HostChanges changes = new HostChanges(false, System.out);

        changes.deleteEmptyParent(directory.resolve("10-join.conf"));
        assertThat(override).exists();

        Files.delete(override);
        changes.deleteEmptyParent(directory.resolve("10-join.conf"));
        assertThat(directory).doesNotExist();
    }
}
