package org.haarbiter.agent.engine.mysql.client;

import java.nio.file.Path;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;

/** Settings for tests that have no real server. */
public final class MysqlSettingsSamples {
    private MysqlSettingsSamples() {}

    /** Settings whose socket and data are in this directory. Nothing listens at their address. */
    public static MysqlSettings inDirectory(Path directory) {
        Credentials account = new Credentials("agent", "secret");
        return new MysqlSettings(
                directory.resolve("sock"),
                new HostPort("127.0.0.1", 1),
                directory,
                account,
                "none",
                ReplicationAccount.of(account),
                ReplicationTls.NONE,
                null,
                new ServerTimeouts(1_000, 1_000, 1_000, 100),
                new RebuildSettings(directory, null, ServerCommands.NONE, 0, null),
                false);
    }
}
