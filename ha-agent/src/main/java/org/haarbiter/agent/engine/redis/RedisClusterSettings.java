package org.haarbiter.agent.engine.redis;

import java.nio.file.Path;
import java.util.Map;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineContext;
import org.haarbiter.agent.engine.EngineSettings;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.tls.TlsSettings;

/**
 * The {@code server} section for a Redis Cluster node. It has only those keys of {@link RedisSettings} that concern the
 * agent's own connections.
 *
 * @param server the connection settings and timeouts
 */
public record RedisClusterSettings(RedisSettings server) implements EngineSettings {

    /** Reads the {@code server} section, and records each error in it. */
    public static RedisClusterSettings read(SettingsSection section, EngineContext context) {
        Path agentFile = section.path("credentials-file");
        return new RedisClusterSettings(new RedisSettings(
                context.address(),
                section.has("socket") ? section.path("socket") : null,
                null,
                Credentials.read(section, "credentials-file", agentFile),
                agentFile.toString(),
                null,
                Map.of(),
                TlsSettings.read(section.section("tls")),
                ServerTimeouts.read(section, context.timing()),
                context.stateDirectory(),
                context.secure(),
                ServerCommands.NONE,
                SentinelAccess.DEFAULT));
    }

    @Override
    public Engine open() {
        return new RedisClusterEngine(server);
    }
}
