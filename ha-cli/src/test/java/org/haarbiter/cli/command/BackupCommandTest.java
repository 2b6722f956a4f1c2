package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.stream.Stream;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.JsonRecordReader;
import org.haarbiter.common.api.Backup;
import org.haarbiter.master.codec.StateCodec;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("ci")
class BackupCommandTest {
    @TempDir
    private Path directory;

    private HactlResult hactl(SingleNodeArbiter arbiter, String... arguments) {
        return HactlResult.run(directory, Map.of("HA_MASTERS", arbiter.address()), "", false, arguments);
    }

    @Test
    void backupOfThousandGroupsIsCompleteSmallAndPrivate() throws IOException {
        Path file = directory.resolve("backup.json");
        try (SingleNodeArbiter arbiter = new SingleNodeArbiter()) {
            for (int i = 0; i < 1_000; i++) {
                arbiter.addGroup("g%04d".formatted(i), i, 2);
            }
            arbiter.converge();
            HactlResult result = hactl(arbiter, "backup", file.toString());
            assertThat(result.out()).as(result.err()).contains("1000 groups");
        }
        Backup backup = new JsonRecordReader().read(Files.readString(file), Backup.class);
        assertThat(new StateCodec().state(backup.verifiedState()).groups()).hasSize(1_000);
        assertThat(Files.size(file)).isLessThan(1 << 20);
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
    }

    @Test
    void overwritesOnlyOnRequestAndNeverWithEmptyState() throws IOException {
        Path file = Files.writeString(directory.resolve("backup.json"), "old");
        try (SingleNodeArbiter arbiter = new SingleNodeArbiter()) {
            assertThat(hactl(arbiter, "backup", file.toString(), "--overwrite").err())
                    .contains("state is empty");
            arbiter.addGroup("orders", 1, 2);
            arbiter.converge();
            HactlResult rejected = hactl(arbiter, "backup", file.toString());
            assertThat(rejected.code()).isEqualTo(ExitCode.USAGE);
            assertThat(rejected.err()).contains("--overwrite");
            assertThat(file).hasContent("old");

            HactlResult replaced = hactl(arbiter, "-o", "json", "backup", file.toString(), "--overwrite");
            assertThat(replaced.out()).as(replaced.err()).contains("sha256");
            assertThat(Files.readString(file)).contains("formatVersion");
        }
        try (Stream<Path> files = Files.list(directory)) {
            assertThat(files).containsExactly(file);
        }
    }
}
