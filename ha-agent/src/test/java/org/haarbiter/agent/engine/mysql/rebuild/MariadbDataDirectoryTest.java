package org.haarbiter.agent.engine.mysql.rebuild;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.time.Deadline;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MariadbDataDirectoryTest {
    private static final int NOBODY = 65_534;

    @TempDir
    Path directory;

    @Test
    void ownerCannotEscalatePrivilegesThroughRootAgent() throws Exception {
        assumeTrue("root".equals(System.getProperty("user.name")), "needs root, to create files of another user");
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
        Path secret = Files.writeString(
                Files.createDirectory(directory.resolve("etc")).resolve("shadow"), "root's own");
        Path data = Files.createDirectory(directory.resolve("data"));
        Files.setAttribute(data, "unix:uid", NOBODY);
        Files.setAttribute(data, "unix:gid", NOBODY);
        MariadbDataDirectory dataDirectory = dataDirectory(data);
        dataDirectory.createIncoming();
        assertThat(Files.getAttribute(dataDirectory.incoming(), "unix:uid")).isEqualTo(NOBODY);

        // After the backup is received, but before it is moved, its directory is replaced by a symbolic link.
        Files.delete(dataDirectory.incoming());
        Files.createSymbolicLink(dataDirectory.incoming(), secret.getParent());
        assertThatThrownBy(dataDirectory::replace)
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("denied");
        assertThat(data.resolve("shadow")).doesNotExist();
        assertThat(secret).hasContent("root's own");
        assertThat(Files.getAttribute(secret, "unix:uid")).isEqualTo(0);
        assertThat(Files.getAttribute(secret.getParent(), "unix:uid")).isEqualTo(0);
    }

    @Test
    void stripsPluginOptionsFromDonorConfig() throws Exception {
        MariadbDataDirectory dataDirectory = dataDirectory(directory);
        dataDirectory.createIncoming();
        Path options =
                Files.writeString(dataDirectory.incoming().resolve("backup-my.cnf"), """
                # The server
                [mysqld]
                innodb_page_size=16384
                innodb_undo_directory=./
                plugin_dir="/var/lib/mysql/shop"
                plugin_load=evil=evil
                innodb_page_size=%splugin_load=evil=evil
                """.formatted("0".repeat(494)));
        dataDirectory.prepare(Path.of("true"));
        assertThat(options).hasContent("[mysqld]\ninnodb_page_size=16384\ninnodb_undo_directory=./\n");
    }

    @Test
    void backupReplacesEverythingExceptKeys() throws Exception {
        for (String name : new String[] {"ibdata1", "server.key", "shop"}) {
            Files.writeString(directory.resolve(name), "old");
        }
        MariadbDataDirectory dataDirectory = dataDirectory(directory);
        dataDirectory.createIncoming();
        for (String name : new String[] {"ibdata1", "xtrabackup_info"}) {
            Files.writeString(dataDirectory.incoming().resolve(name), "new");
        }
        dataDirectory.replace();
        assertThat(directory.resolve("ibdata1")).hasContent("new");
        assertThat(directory.resolve("server.key")).hasContent("old");
        assertThat(dataDirectory.oldData().resolve("shop")).hasContent("old");
        dataDirectory.cleanUp();
        assertThat(directory.toFile().list()).containsExactlyInAnyOrder("ibdata1", "server.key");
        dataDirectory.clear();
        assertThat(directory.toFile().list()).containsExactly("server.key");
    }

    private static MariadbDataDirectory dataDirectory(Path data) throws EngineException {
        return new MariadbDataDirectory(
                data,
                new ExternalTools(null, SqlDialect.MARIADB),
                "rebuilding",
                Deadline.after(Duration.ofSeconds(60)));
    }
}
