package org.haarbiter.agent.engine.mysql.rebuild;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.mysql.client.RebuildSettings;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ExternalToolsTest {
    @TempDir
    Path directory;

    private @Nullable Problem problem(SqlDialect dialect, int backupPort) {
        RebuildSettings settings =
                new RebuildSettings(directory, directory, new ServerCommands(null, null, null), backupPort, null);
        return ExternalTools.missingToolsProblem(settings, dialect, "");
    }

    private void install(String name) throws IOException {
        assertThat(Files.createFile(directory.resolve(name)).toFile().setExecutable(true))
                .isTrue();
    }

    @Test
    void reportsMissingProgramsUntilTheyAreInstalled() throws IOException {
        install("mariadb-binlog");
        assertThat(problem(SqlDialect.MARIADB, 7404)).asString().contains("cannot find mariadb-backup, mbstream.");
        assertThat(problem(SqlDialect.MYSQL, 0)).asString().contains("cannot find mysqlbinlog.");
        assertThat(problem(SqlDialect.MYSQL, 0)).extracting(Problem::code).isEqualTo(ProblemCode.REBUILD_TOOL_MISSING);
        assertThat(problem(SqlDialect.MARIADB, 0)).as("not set up for rebuilds").isNull();

        install("mariadb-backup");
        install("mbstream");
        assertThat(problem(SqlDialect.MARIADB, 7404)).isNull();
    }
}
