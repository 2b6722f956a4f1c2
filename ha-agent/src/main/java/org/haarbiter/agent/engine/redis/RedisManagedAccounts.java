package org.haarbiter.agent.engine.redis;

import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ManagedAccounts;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * The managed replication accounts of a Redis server. They exist only in its memory, because the agent writes none of
 * its files, and are created again after a restart or an {@code ACL LOAD}.
 */
final class RedisManagedAccounts implements ManagedAccounts, AutoCloseable {
    private static final long TIMEOUT_NANOS = 2_000_000_000L;

    private final ReplicationAccount account;
    private final ReconnectingRedisConnection connection;
    private final Supplier<@Nullable RedisProcess> currentProcess;
    private final Runnable onChange;

    RedisManagedAccounts(
            ReplicationAccount account,
            RedisConnections connections,
            Supplier<@Nullable RedisProcess> currentProcess,
            Runnable onChange) {
        this.account = account;
        this.connection = new ReconnectingRedisConnection(connections);
        this.currentProcess = currentProcess;
        this.onChange = onChange;
    }

    @Override
    public ReplicationAccount account() {
        return account;
    }

    @Override
    public Duration checkInterval() {
        return Duration.ofSeconds(1);
    }

    @Override
    public void create(Credentials created) throws EngineException {
        if (!users().contains(created.user())) {
            // Valkey uses SYNC with dual-channel replication.
            call(("ACL SETUSER " + created.user() + " reset on " + AclRequirements.passwordRule(created.password())
                            + " +psync +sync +replconf +ping")
                    .split(" ", -1));
            onChange.run();
        }
    }

    /** Redis closes the connections of an account that it deletes. */
    @Override
    public void dropReplacedBy(long generation) throws EngineException {
        for (String user : users()) {
            if (account.isReplacedBy(user, generation)) {
                call("ACL", "DELUSER", user);
                onChange.run();
            }
        }
    }

    @Override
    public Channel channel() throws EngineException {
        ServerInfo info = ServerInfo.parse(RedisConnection.text(call("INFO", "replication")));
        if (info.primary()) {
            return Channel.CURRENT;
        }
        if (account.isOutdated(
                LiveSettings.toMap(call("CONFIG", "GET", "masteruser")).getOrDefault("masteruser", ""))) {
            return Channel.OUTDATED;
        }
        return info.link().up() ? Channel.CURRENT : Channel.DISCONNECTED;
    }

    private List<String> users() throws EngineException {
        return ((List<?>) call("ACL", "USERS"))
                .stream().map(RedisConnection::text).toList();
    }

    private Object call(String... command) throws EngineException {
        RedisProcess server = currentProcess.get();
        if (server == null) {
            throw new EngineException("the agent is not connected to the server");
        }
        try {
            return connection
                    .run(server, System.nanoTime() + TIMEOUT_NANOS, command)
                    .get(0);
        } catch (RedisException e) {
            throw new EngineException(command[0] + " " + command[1] + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        connection.close();
    }
}
