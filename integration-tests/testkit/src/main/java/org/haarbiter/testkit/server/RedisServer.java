package org.haarbiter.testkit.server;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.Shell;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * A Redis (7.0 or newer) or Valkey server. Outside a Redis Cluster, its fence at the start is to replicate from an
 * unreachable address. Authentication is required.
 */
public final class RedisServer extends ChildServer {

    /** The ACL of the agent's account, as listed in {@code docs/without-join/first-redis-group.md}. */
    public static final String AGENT_ACL = "nocommands resetkeys resetchannels +ping +info +role +replicaof +client|id"
            + " +client|list +client|kill +client|pause +client|unpause +config|get +config|set +script|kill"
            + " +function|kill +bgsave +failover|abort +acl|dryrun +acl|list +subscribe &__sentinel__:hello";

    /** The ACL of the agent's account on a Redis Cluster node, as listed in {@code docs/how-to/redis-cluster.md}. */
    public static final String CLUSTER_AGENT_ACL =
            "nocommands resetkeys resetchannels +info +client|id +config|get +acl|dryrun"
                    + " +cluster|info +cluster|nodes +cluster|failover";

    /**
     * The ACL line of the default user. Login is disabled, but the user keeps all permissions because Redis replays its
     * append-only file as that user.
     */
    public static final String DEFAULT_USER_ACL = "user default off ~* &* +@all";

    private static final String COMPACT_SETTINGS = """
            repl-timeout 5
            repl-backlog-size 64mb
            min-replicas-max-lag 2
            save ""
            appendonly no
            """;

    private static final int CONNECT_TIMEOUT_MILLIS = 2_000;
    private static final int RESPONSE_TIMEOUT_MILLIS = 10_000;

    /** Creates the server without starting it. Throws if Redis is not installed. */
    public RedisServer(ServerSpec spec) {
        this(spec, ServerBinaries.redis());
    }

    /** Creates a server that uses the given binary, without starting it. */
    public RedisServer(ServerSpec spec, ServerBinaries.Program program) {
        super(spec, List.of(program.path().toString(), configuration(spec).toString()), 0);
    }

    @Override
    String configuration() {
        StringBuilder text = new StringBuilder("daemonize no\nprotected-mode no\n");
        boolean clustered = spec().settings().contains("cluster-enabled yes");
        if (spec().base() != BaseSettings.STOCK) {
            text.append("repl-ping-replica-period 1\nrepl-backlog-ttl 0\nrepl-diskless-sync-delay 0\n");
            text.append(spec().base() == BaseSettings.COMPACT ? COMPACT_SETTINGS : "repl-backlog-size 16mb\n");
            text.append(clustered ? "" : "replicaof 127.0.0.1 1\n");
        }
        text.append("bind ").append(address().host()).append('\n');
        text.append("port ").append(address().port()).append('\n');
        // Otherwise the primary, and through it the Sentinels, would list all replicas on one machine under the same
        // source IP address.
        text.append("replica-announce-ip ").append(address().host()).append('\n');
        text.append("unixsocket ").append(socket()).append('\n');
        text.append("dir ").append(dataDir()).append('\n');
        text.append("logfile ").append(errorLog()).append('\n');
        text.append("masteruser ").append(TestAccount.REPLICATION.user()).append('\n');
        text.append("masterauth ").append(TestAccount.REPLICATION.password()).append('\n');
        text.append(DEFAULT_USER_ACL).append('\n');
        appendUser(text, TestAccount.ROOT, "~* &* +@all");
        appendUser(text, TestAccount.AGENT, clustered ? CLUSTER_AGENT_ACL : AGENT_ACL);
        appendUser(text, TestAccount.REPLICATION, "nocommands resetkeys resetchannels +psync +replconf +ping");
        // Behind a virtual IP, a client reads a setting to tell which server it has reached.
        boolean wildcard = spec().settings().stream().anyMatch(line -> line.startsWith("bind *"));
        appendUser(text, TestAccount.APPLICATION, "~* &* +@all -@admin -@dangerous" + (wildcard ? " +config|get" : ""));
        for (String line : spec().settings()) {
            text.append(line).append('\n');
        }
        return text.toString();
    }

    private static void appendUser(StringBuilder text, TestAccount account, String acl) {
        text.append("user ").append(account.user()).append(" on >").append(account.password());
        text.append(' ').append(acl).append('\n');
    }

    @Override
    void createDataDir() throws IOException {
        Files.createDirectories(dataDir());
    }

    @Override
    @Nullable
    Exception checkReady() throws IOException {
        try (Jedis root = connect(TestAccount.ROOT)) {
            root.dbSize();
            return null;
        } catch (JedisException e) {
            if (String.valueOf(e.getMessage()).contains("WRONGPASS")) {
                throw new IOException(
                        name() + " at " + address() + " rejects root's password: another server has this address?", e);
            }
            return e;
        }
    }

    /** Truncates a damaged end of the append-only file, if the server has one. Redis does not start otherwise. */
    public void repairAppendOnlyFile() throws IOException {
        Path manifest = dataDir().resolve("appendonlydir/appendonly.aof.manifest");
        if (Files.exists(manifest)) {
            Shell.run(
                    List.of(ServerBinaries.onPath("redis-check-aof").toString(), "--fix", manifest.toString()), "y\n");
        }
    }

    /** Opens a connection as the given account, from the server's own host. */
    public Jedis connect(TestAccount account) {
        return connect(account, RESPONSE_TIMEOUT_MILLIS);
    }

    /** Opens a connection as the given account, with the given socket timeout. */
    public Jedis connect(TestAccount account, int timeoutMillis) {
        try {
            return spec().host().call(() -> {
                Jedis jedis = new Jedis(
                        new HostAndPort(address().host(), address().port()),
                        DefaultJedisClientConfig.builder()
                                .user(account.user())
                                .password(account.password())
                                .autoNegotiateProtocol(false)
                                .connectionTimeoutMillis(CONNECT_TIMEOUT_MILLIS)
                                .socketTimeoutMillis(timeoutMillis)
                                .build());
                try {
                    jedis.connect();
                    return jedis;
                } catch (JedisException e) {
                    jedis.close();
                    throw e;
                }
            });
        } catch (RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException("can't connect to " + name() + " from its host", e);
        }
    }

    /** Appends a line to the configuration file. Takes effect at the next start. */
    public void addSetting(String line) throws IOException {
        Files.writeString(configuration(spec()), line + "\n", StandardOpenOption.APPEND);
    }

    /** Replaces a line of the configuration file. Takes effect at the next start. */
    public void changeSetting(String line, String replacement) throws IOException {
        String before = Files.readString(configuration(spec()));
        if (!before.contains(line + "\n")) {
            throw new IllegalArgumentException(name() + " has no line '" + line + "' in its configuration file");
        }
        Files.writeString(configuration(spec()), before.replace(line + "\n", replacement + "\n"));
    }

    /** Starts the server for the first time, loading the given RDB snapshot. */
    public void startFrom(Path snapshot) throws IOException {
        Files.createDirectories(dataDir());
        Files.copy(snapshot, dataDir().resolve("dump.rdb"));
        Files.writeString(configuration(spec()), configuration());
        start();
    }

    /** Runs CONFIG GET as root and returns the value. */
    public String configGet(String name) {
        try (Jedis root = connect(TestAccount.ROOT)) {
            String value = root.configGet(name).get(name);
            if (value == null) {
                throw new IllegalArgumentException(name() + " has no setting '" + name + "'");
            }
            return value;
        }
    }

    /** Runs CONFIG SET as root. */
    public void configSet(String name, String value) {
        try (Jedis root = connect(TestAccount.ROOT)) {
            root.configSet(name, value);
        }
    }

    @Override
    public void provisionReplicaOf(DatabaseServer source) {
        // No-op: REPLICAOF starts replication immediately, so the source can't be configured in advance.
    }

    @Override
    public void enableWritesManually() throws IOException {
        replicaOf("NO", "ONE");
    }

    @Override
    public void replicateManually(DatabaseServer source) throws IOException {
        replicaOf(source.address().host(), Integer.toString(source.address().port()));
    }

    private void replicaOf(String host, String port) throws IOException {
        try (Jedis root = connect(TestAccount.ROOT)) {
            root.sendCommand(redis.clients.jedis.Protocol.Command.REPLICAOF, host, port);
        } catch (JedisException e) {
            throw new IOException(this + ": REPLICAOF " + host + " " + port + ": " + e.getMessage(), e);
        }
    }
}
