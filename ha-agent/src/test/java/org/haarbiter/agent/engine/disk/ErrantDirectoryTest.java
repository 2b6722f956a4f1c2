package org.haarbiter.agent.engine.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Objects;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ErrantDirectoryTest {
    private static final long GIB = 1L << 30;

    @TempDir
    Path state;

    @Test
    void reportsTenFilesUntilOneIsRemoved() throws IOException {
        Path directory = ErrantDirectory.in(state);
        for (int i = 0; i < 10; i++) {
            assertThat(ErrantDirectory.measure(directory).problem()).isNull();
            ErrantDirectory.measure(directory).prepareSave();
            Files.writeString(directory.resolve("errant-" + i + ".sql"), "INSERT");
        }

        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(directory)))
                .isEqualTo("rwx------");
        assertThat(ErrantDirectory.measure(directory).bytes()).isEqualTo(60);
        assertThat(ErrantDirectory.measure(directory).problem())
                .returns(ProblemCode.SAVED_TRANSACTIONS_ACCUMULATE, Problem::code);
        Files.delete(directory.resolve("errant-0.sql"));
        assertThat(ErrantDirectory.measure(directory).problem()).isNull();
    }

    @Test
    void warnsBeforeItStopsSaving() throws IOException {
        assertThat(new ErrantDirectory(state, 1, GIB, 4 * GIB).problem()).isNull();

        ErrantDirectory large = new ErrantDirectory(state, 2, 2 * GIB, 3 * GIB);
        assertThat(Objects.requireNonNull(large.problem()).message())
                .contains("2 file(s) with 2048 MiB")
                .doesNotContain("fail");
        large.prepareSave();

        ErrantDirectory full = new ErrantDirectory(state, 3, 3 * GIB, 2 * GIB);
        assertThat(Objects.requireNonNull(full.problem()).message()).contains("a rebuild that must save more may fail");
        assertThatThrownBy(full::prepareSave).hasMessageContaining("move or delete them");
    }

    @Test
    void oneFileTakesAtMostHalfOfTheFreeSpace() throws IOException {
        ErrantDirectory usage = new ErrantDirectory(Path.of("errant"), 0, 0, 1_000);
        usage.requireSpace(500);
        assertThatThrownBy(() -> usage.requireSpace(501)).hasMessageContaining("501 bytes");
    }
}
