package org.haarbiter.agent.engine.mysql.rebuild;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Deadline;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ErrantTransactionExporterTest {
    private static final String GTID = "3e11fa47-71ca-11e1-9e33-c80aa9429562:5";

    /** The real program exits on a common setting of the host, such as {@code [client] default-character-set}. */
    @Test
    void everyRunOfProgramIgnoresOptionFiles(@TempDir Path directory) throws Exception {
        Path program = Files.writeString(directory.resolve("mysqlbinlog"), """
                #!/bin/sh
                echo "$1" >> "$0.first-arguments"
                echo "SET @@SESSION.GTID_NEXT= '%s'"
                """.formatted(GTID));
        assertThat(program.toFile().setExecutable(true)).isTrue();

        new ErrantTransactionExporter(
                        new ExternalTools(directory, SqlDialect.MYSQL),
                        new MysqlErrantTransactions(MysqlGtidSet.parse(GTID)),
                        () -> new ErrantTransactionExporter.Login(new Credentials("repl", "secret"), List.of()))
                .export(
                        "1",
                        List.of(Files.createFile(directory.resolve("binlog.000001"))),
                        directory.resolve("exports"),
                        Deadline.after(Duration.ofSeconds(60)));

        // The version check, the log's header, and the export.
        assertThat(Files.readAllLines(directory.resolve("mysqlbinlog.first-arguments")))
                .hasSize(3)
                .containsOnly("--no-defaults");
    }
}
