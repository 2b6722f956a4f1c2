package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbEngine;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlEngine;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.LoopbackDisk;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a replica has received but not applied reaches its disk, although the server does not flush it. */
@Tag("engines")
class RelayLogFlushIT {
    /** Linux itself writes a page back after 30 s. */
    private static final Duration BEFORE_WRITEBACK = Duration.ofSeconds(20);

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void agentFlushesBeforeASealAndInTheBackground(boolean mysql, @TempDir Path workDir) throws Exception {
        RootPrivileges.assumeMounts("to see what has reached a disk");
        SqlServer source = newServer(mysql, 1, workDir);
        SqlServer server = newServer(mysql, 2, workDir);
        server.initialize();
        try (LoopbackDisk disk = LoopbackDisk.mountAt(server.dataDir(), 512);
                EngineNode<SqlServer> primary = newNode(source, workDir);
                EngineNode<SqlServer> replica = newNode(server, workDir);
                source;
                server) {
            for (EngineNode<SqlServer> node : List.of(primary, replica)) {
                node.server.start();
                node.awaitState(ServerState.RUNNING);
            }
            source.enableWritesManually();
            source.executeAsRoot("SET sql_log_bin=1", "CREATE TABLE app.texts (id SERIAL, body MEDIUMTEXT)");
            replica.engine.follow(new FollowRequest(source.address(), false), EngineNode.TIMEOUT);
            String created = primary.probe().applied();
            replica.await("the table", obs -> obs.applied().equals(created));
            try (Connection blocker = server.connectAsRoot();
                    Statement statement = blocker.createStatement()) {
                statement.execute("LOCK TABLES app.texts READ");

                // Before the adoption, nothing is flushed in the background.
                String first = replicateText(primary, replica);
                assertThat(disk.hasStored(first)).isFalse();
                replica.engine.seal(EngineNode.TIMEOUT);
                assertThat(disk.hasStored(first)).isTrue();

                server.executeAsRoot("START REPLICA IO_THREAD");
                String second = replicateText(primary, replica);
                assertThat(disk.hasStored(second)).isFalse();
                replica.engine.markAdopted();
                Polling.await("the flush", BEFORE_WRITEBACK).until(() -> disk.hasStored(second));
            }
        }
    }

    /** Returns the end of the text. It is in a new block, which no commit of the file system's journal writes. */
    private static String replicateText(EngineNode<SqlServer> primary, EngineNode<SqlServer> replica)
            throws SQLException {
        String end = UUID.randomUUID().toString();
        // MariaDB also logs the statement, so that has the text reversed. A block's end splits at most one copy.
        primary.server.executeAsRoot(
                "SET sql_log_bin=1",
                "INSERT INTO app.texts (body) VALUES (CONCAT(REPEAT('x', 20000), REPEAT(REVERSE('"
                        + new StringBuilder(end).reverse() + "'), 2)))");
        String written = primary.probe().applied();
        replica.await("the text", obs -> obs.received().equals(written));
        return end;
    }

    private static SqlServer newServer(boolean mysql, int number, Path workDir) {
        ServerSpec spec = ServerSpec.of("db-" + number, new HostPort("127.0.196." + number, 24_316), number, workDir);
        return mysql ? new MysqlServer(spec) : new MariadbServer(spec);
    }

    private static EngineNode<SqlServer> newNode(SqlServer server, Path workDir) {
        MysqlSettings settings = SqlContract.defaultSettings(server, workDir);
        Engine engine = server instanceof MariadbServer ? new MariadbEngine(settings) : new MysqlEngine(settings);
        return new EngineNode<>(server, engine, new SqlContract.JdbcClientFactory());
    }
}
