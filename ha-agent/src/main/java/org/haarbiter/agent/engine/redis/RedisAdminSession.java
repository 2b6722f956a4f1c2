package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import javax.net.ssl.SSLContext;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.Connection;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.DefaultJedisSocketFactory;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisSocketFactory;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * An administrator's connection to the server on this host, for {@code ha-agent join} and {@code leave}. A method
 * throws {@link EngineException} with a message for the operator if the server rejects it or takes more than 10 s. Not
 * thread-safe.
 */
public final class RedisAdminSession implements AutoCloseable {
    private static final int TIMEOUT_MILLIS = 10_000;

    /** What a joined agent needs in addition, to maintain the replication account. */
    private static final List<String> JOIN_RULES = List.of("+acl|users", "+acl|setuser", "+acl|deluser");

    private HostPort address;
    private @Nullable SSLContext tls;
    private final RedisConfigFile file;
    private Connection connection;

    /** The arguments of the successful AUTH, which may be none; null before the login. */
    private @Nullable List<String> authArguments;

    /** Reads the lines of the configuration file, or of a file that it names. */
    @FunctionalInterface
    public interface ConfigReader {
        /** Throws if the file is unreadable. */
        List<String> lines(Path file) throws IOException;
    }

    /** Reads the server's configuration file, and connects at the first command. */
    public RedisAdminSession(HostPort address, Path configFile, ConfigReader reader) throws IOException {
        this.address = address;
        this.file = new RedisConfigFile(configFile, reader);
        this.connection = newConnection(address, null);
    }

    /** A directive's value in the configuration file; empty if it is not there. */
    public String fileSetting(String directive) {
        return file.value(directive);
    }

    /**
     * Selects another port of the server. Call it before the login.
     *
     * @param context null for plaintext. The host name is not verified
     */
    public void usePort(int port, @Nullable SSLContext context) {
        address = new HostPort(address.host(), port);
        tls = context;
        connection = newConnection(address, tls);
    }

    private static Connection newConnection(HostPort address, @Nullable SSLContext tls) {
        JedisSocketFactory plain = new DefaultJedisSocketFactory(
                new HostAndPort(address.host(), address.port()),
                DefaultJedisClientConfig.builder().timeoutMillis(TIMEOUT_MILLIS).build());
        return new Connection(
                tls == null
                        ? plain
                        : () -> {
                            try {
                                return tls.getSocketFactory()
                                        .createSocket(plain.createSocket(), address.host(), address.port(), true);
                            } catch (IOException e) {
                                throw new JedisConnectionException(e);
                            }
                        });
    }

    /**
     * Logs in, rejects a server that the agent cannot manage, and returns its version.
     *
     * @param admin null for the file's {@code requirepass}, or for no login without one
     */
    public String login(@Nullable Credentials admin) throws EngineException {
        List<String> auth = admin != null
                ? List.of(admin.user(), admin.password())
                : file.requirePass().isEmpty() ? List.of() : List.of(file.requirePass());
        if (!auth.isEmpty()) {
            call("AUTH", auth.toArray(String[]::new));
        }
        ServerInfo.Instance instance = instance();
        authArguments = auth;
        if (!ServerVersion.isAtLeast(instance.version(), 7, 0, 0)) {
            throw new EngineException("Redis " + instance.version() + " is not supported (must be 7.0 or newer).");
        }
        if (instance.clustered()) {
            throw new EngineException("The server is a node of Redis Cluster, which chooses its own primaries.");
        }
        return instance.version();
    }

    private ServerInfo.Instance instance() throws EngineException {
        return ServerInfo.parse(RedisConnection.text(call("INFO"))).instance();
    }

    /** The configuration file that the server reports; empty for none. */
    public String configFile() throws EngineException {
        return instance().configFile();
    }

    /** A setting's current value; empty if the server has no such setting. */
    public String setting(String name) throws EngineException {
        return LiveSettings.toMap(call("CONFIG", "GET", name)).getOrDefault(name, "");
    }

    /** The server's names for those of the agent's commands that it has renamed; empty names for removed commands. */
    public Map<String, String> renamedCommands() {
        Map<String, String> names = new TreeMap<>(file.renamedCommands());
        names.keySet().retainAll(AclRequirements.COMMANDS);
        return names;
    }

    /**
     * True if an account of this name exists, and is not from an earlier join of this server or of the one it was
     * copied from.
     */
    public boolean isTaken(String user) throws EngineException {
        List<String> rules = AclRequirements.rulesOf(user, call("ACL", "LIST"));
        return !rules.isEmpty()
                && !(rules.containsAll(JOIN_RULES) && rules.contains("&" + SentinelDiscovery.HELLO_CHANNEL));
    }

    /** The names of all accounts. */
    public List<String> users() throws EngineException {
        return ((List<?>) call("ACL", "USERS"))
                .stream().map(RedisConnection::text).toList();
    }

    /**
     * The line for a configuration or ACL file that defines the agent's account. It contains only the password's hash.
     */
    public static String accountLine(Credentials agent) {
        return "user " + agent.user() + " "
                + AclRequirements.accountRules("resetpass " + AclRequirements.passwordRule(agent.password())) + " "
                + String.join(" ", JOIN_RULES);
    }

    /** Creates the account of {@link #accountLine} until the server restarts. */
    public void createAccount(Credentials agent) throws EngineException {
        call("ACL", accountLine(agent).replaceFirst("user", "SETUSER").split(" ", -1));
    }

    /** Deletes an account, if it exists, until the server restarts. */
    public void dropAccount(String user) throws EngineException {
        call("ACL", "DELUSER", user);
    }

    private Object call(String command, String... arguments) throws EngineException {
        try {
            return sendWithReconnect(command, arguments);
        } catch (JedisDataException e) {
            throw new EngineException(
                    Problem.withPeriod("Redis at " + address + " rejected " + command + ": " + e.getMessage())
                            + " Name an administrator's account with --admin-credentials-file.",
                    e);
        } catch (JedisConnectionException e) {
            throw new EngineException(
                    Problem.withPeriod("Cannot reach Redis at " + address + ": " + e.getMessage())
                            + " Its configuration file must have its current port and TLS settings.",
                    e);
        }
    }

    /**
     * A Sentinel or an agent closes all client connections when it changes the server's role. Every command here is
     * idempotent.
     */
    private Object sendWithReconnect(String command, String... arguments) {
        try {
            return send(command, arguments);
        } catch (JedisConnectionException e) {
            if (authArguments == null) {
                throw e;
            }
            connection.close();
            connection = newConnection(address, tls);
            if (!authArguments.isEmpty()) {
                send("AUTH", authArguments.toArray(String[]::new));
            }
            return send(command, arguments);
        }
    }

    private Object send(String command, String... arguments) {
        byte[] name = file.renamedCommands().getOrDefault(command, command).getBytes(StandardCharsets.UTF_8);
        connection.sendCommand(() -> name, arguments);
        return connection.getOne();
    }

    @Override
    public void close() {
        connection.close();
    }
}
