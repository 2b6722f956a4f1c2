package org.haarbiter.agent.engine.mysql;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.RebuildSettings;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The checks that need no server. */
class SqlEngineTest {
    @Test
    void rejectsPromotionDuringAPlannedShutdown(@TempDir Path directory) {
        Credentials account = new Credentials("agent", "");
        try (SqlEngine engine = new MysqlEngine(new MysqlSettings(
                directory.resolve("none"),
                new HostPort("127.0.0.1", 1),
                directory,
                account,
                "none",
                ReplicationAccount.of(account),
                ReplicationTls.NONE,
                null,
                new ServerTimeouts(1_000, 1_000, 1_000, 100),
                new RebuildSettings(directory, null, ServerCommands.NONE, 0, null),
                false))) {
            CompletableFuture.runAsync(engine.local.shutdownLock()::lock, task -> new Thread(task).start())
                    .join();
            assertThatThrownBy(() -> engine.promote(new PromoteRequest(2, "", 0), () -> true, Duration.ofSeconds(1)))
                    .hasMessage("enabling writes: the server is being restarted, or its accounts are being changed");
        }
    }
}
