package org.haarbiter.agent.engine.mysql.checks;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.haarbiter.common.model.report.DataContents;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DatabaseScannerTest {
    private static DataContents scan(Path directory) {
        DatabaseScanner scanner = new DatabaseScanner(directory);
        scanner.locate("process", directory);
        scanner.update("process", true, 0);
        return scanner.contents();
    }

    @Test
    void onlyAFreshInstallationIsEmpty(@TempDir Path data) throws IOException {
        assertThat(scan(data.resolve("missing"))).isEqualTo(DataContents.SOME);
        assertThat(scan(data)).as("not a data directory").isEqualTo(DataContents.SOME);
        for (String name : List.of(
                "mysql", "sys", "performance_schema", "#innodb_redo", "lost+found", ".ha-arbiter-incoming", "test")) {
            Files.createDirectory(data.resolve(name));
        }
        assertThat(scan(data))
                .as("a MySQL database, whose tables may be in a general tablespace")
                .isEqualTo(DataContents.SOME);
        Files.createFile(data.resolve("test/db.opt"));
        assertThat(scan(data)).isEqualTo(DataContents.NONE);
        Files.createFile(data.resolve("test/t.frm"));
        assertThat(scan(data)).isEqualTo(DataContents.SOME);
    }

    @Test
    void leftoverDirectoryOfAnotherInstallationProvesNothing(@TempDir Path leftover, @TempDir Path data)
            throws IOException {
        Files.createDirectory(leftover.resolve("mysql"));
        DatabaseScanner scanner = new DatabaseScanner(leftover);
        scanner.locate("process", data);
        scanner.update("process", true, 0);
        assertThat(scanner.contents()).isEqualTo(DataContents.SOME);
    }

    @Test
    void newDatabaseIsSeenAtOnce(@TempDir Path data) throws IOException {
        Files.createDirectory(data.resolve("mysql"));
        DatabaseScanner scanner = new DatabaseScanner(data);
        scanner.locate("process", data);
        scanner.update("process", false, 0);
        assertThat(scanner.contents()).isEqualTo(DataContents.NONE);
        Files.createDirectory(data.resolve("shop"));
        scanner.update("process", false, 1);
        assertThat(scanner.contents()).isEqualTo(DataContents.SOME);
    }
}
