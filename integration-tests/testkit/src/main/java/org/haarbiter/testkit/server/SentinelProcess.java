package org.haarbiter.testkit.server;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * A real Redis Sentinel process, for comparisons with the arbiter and for testing migration from Sentinel. Thread-safe.
 */
public final class SentinelProcess implements AutoCloseable {

    /** The ACL that Sentinel's account needs on the monitored servers, as listed in the Redis documentation. */
    public static final String SERVER_ACL = "nocommands resetkeys allchannels +multi +slaveof +replicaof +ping +exec"
            + " +subscribe +config|rewrite +role +publish +info +client|setname +client|kill +script|kill";

    private static final int RESPONSE_TIMEOUT_MILLIS = 2_000;

    /**
     * A group that the Sentinel monitors.
     *
     * @param name the master name in Sentinel's configuration
     * @param primary the initial primary
     * @param quorum the number of Sentinels that must agree that the primary is down
     * @param downAfterMillis {@code down-after-milliseconds}
     * @param failoverTimeoutMillis {@code failover-timeout}, in ms
     * @param parallelSyncs the number of replicas that are repointed to a new primary concurrently
     * @param account the account that Sentinel uses on the servers; {@link #SERVER_ACL} is sufficient
     */
    public record MonitoredGroup(
            String name,
            HostPort primary,
            int quorum,
            int downAfterMillis,
            int failoverTimeoutMillis,
            int parallelSyncs,
            TestAccount account) {

        /**
         * Creates a group with a quorum of 2, the root account, a failover timeout of 60 s and {@code parallel-syncs}
         * 1.
         */
        public static MonitoredGroup of(String name, HostPort primary, int downAfterMillis) {
            return new MonitoredGroup(name, primary, 2, downAfterMillis, 60_000, 1, TestAccount.ROOT);
        }
    }

    private final String name;
    private final HostPort address;
    private final Host host;
    private final Path directory;
    private final List<MonitoredGroup> groups;
    private final List<String> settings;
    private final ChildProcess process;

    /**
     * Creates a Sentinel without starting it. Throws if Redis is not installed.
     *
     * @param name the name used in messages and file names; unique in the work directory
     * @param address the listen address; a literal IP address of the host
     * @param workDir the work directory. All files go into {@code workDir/name}, which is created
     * @param groups the groups to monitor at first start; afterwards Sentinel maintains its own configuration file
     * @param settings additional configuration lines, such as {@code requirepass secret}
     */
    public SentinelProcess(
            String name,
            HostPort address,
            Host host,
            Path workDir,
            List<MonitoredGroup> groups,
            List<String> settings) {
        this.name = name;
        this.address = address;
        this.host = host;
        this.directory = workDir.resolve(name).toAbsolutePath();
        this.groups = List.copyOf(groups);
        this.settings = List.copyOf(settings);
        this.process = new ChildProcess(
                name,
                host,
                List.of(ServerBinaries.redis().path().toString(), file().toString(), "--sentinel"),
                directory.resolve("output.log"));
    }

    /**
     * Configures running Redis servers as in a typical Sentinel deployment: each restarts in its current role, not
     * fenced.
     */
    public static void configureServers(List<? extends DatabaseServer> servers) {
        for (DatabaseServer server : servers) {
            // Sentinel rewrites the configuration file only at its first failover.
            try (Jedis root = ((RedisServer) server).connect(TestAccount.ROOT)) {
                root.configRewrite();
            }
        }
    }

    private Path file() {
        return directory.resolve("sentinel.conf");
    }

    private String configuration() {
        StringBuilder text = new StringBuilder("daemonize no\nprotected-mode no\nsentinel resolve-hostnames no\n");
        text.append("bind ").append(address.host()).append('\n');
        text.append("port ").append(address.port()).append('\n');
        text.append("dir ").append(directory).append('\n');
        // Otherwise all Sentinels on one machine would announce the same source IP address.
        text.append("sentinel announce-ip ").append(address.host()).append('\n');
        text.append("sentinel announce-port ").append(address.port()).append('\n');
        for (MonitoredGroup group : groups) {
            HostPort primary = group.primary();
            appendSetting(text, "monitor", group, primary.host() + " " + primary.port() + " " + group.quorum());
            appendSetting(text, "down-after-milliseconds", group, group.downAfterMillis());
            appendSetting(text, "failover-timeout", group, group.failoverTimeoutMillis());
            appendSetting(text, "parallel-syncs", group, group.parallelSyncs());
            appendSetting(text, "auth-user", group, group.account().user());
            appendSetting(text, "auth-pass", group, group.account().password());
        }
        settings.forEach(line -> text.append(line).append('\n'));
        return text.toString();
    }

    private static void appendSetting(StringBuilder text, String setting, MonitoredGroup group, Object value) {
        text.append("sentinel ").append(setting).append(' ').append(group.name());
        text.append(' ').append(value).append('\n');
    }

    /** The Sentinel's name, used in messages and for its directory. */
    public String name() {
        return name;
    }

    /** The Sentinel's listen address. */
    public HostPort address() {
        return address;
    }

    /** Starts the Sentinel without waiting for it to be ready. */
    public void start() throws IOException {
        if (!Files.exists(file())) {
            Files.createDirectories(directory);
            Files.writeString(file(), configuration(), StandardCharsets.UTF_8);
        }
        process.start();
    }

    /** Opens an unauthenticated connection from the Sentinel's own host, with a 2 s timeout. */
    public Jedis connect() {
        try {
            return host.call(() -> new Jedis(
                    new HostAndPort(address.host(), address.port()),
                    DefaultJedisClientConfig.builder()
                            .autoNegotiateProtocol(false)
                            .connectionTimeoutMillis(RESPONSE_TIMEOUT_MILLIS)
                            .socketTimeoutMillis(RESPONSE_TIMEOUT_MILLIS)
                            .build()));
        } catch (RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException("can't connect to " + this + " from its host", e);
        }
    }

    /** Waits until the Sentinel responds. If it exits or the timeout expires, throws with the tail of its log. */
    public void awaitReady(Duration timeout) throws IOException {
        await("doesn't respond", timeout, () -> {
            try (Jedis client = connect()) {
                return client.sentinelMyId().isEmpty() ? "has no id" : null;
            }
        });
    }

    /**
     * Waits until the Sentinel has discovered the given numbers of replicas and other Sentinels, and reports the
     * primary and all replicas as up.
     *
     * @throws IOException on timeout; the message includes the state that the Sentinel reported
     */
    public void awaitDiscovery(String group, int replicas, int otherSentinels, Duration timeout) throws IOException {
        await("has not discovered all of " + group, timeout, () -> {
            try (Jedis client = connect()) {
                var primary = client.sentinelMaster(group);
                var knownReplicas = client.sentinelReplicas(group);
                boolean complete = "master".equals(primary.get("flags"))
                        && knownReplicas.size() == replicas
                        && knownReplicas.stream()
                                .allMatch(replica -> "slave".equals(replica.get("flags"))
                                        && "ok".equals(replica.get("master-link-status")))
                        && client.sentinelSentinels(group).size() == otherSentinels;
                return complete ? null : "primary " + primary + ", replicas " + knownReplicas;
            }
        });
    }

    /** Polls until {@code check} returns null. Any other value describes the unmet condition. */
    private void await(String description, Duration timeout, Supplier<@Nullable String> check) throws IOException {
        AtomicReference<@Nullable String> mismatch = new AtomicReference<>();
        boolean finished = Polling.becomesTrue(timeout, Duration.ofMillis(10), () -> {
            try {
                mismatch.set(check.get());
            } catch (JedisException e) {
                mismatch.set(e.toString());
            }
            return mismatch.get() == null || !process.isAlive();
        });
        if (mismatch.get() != null) {
            throw new IOException(
                    this + (finished ? " exited" : " " + description + " after " + timeout.toMillis() + " ms") + ": "
                            + mismatch.get() + ". Its log ends with:\n" + process.logTail());
        }
    }

    /** Sends SIGKILL and returns at once. */
    public void kill9() {
        process.kill9();
    }

    /** Sends SIGSTOP and waits until all threads have stopped. */
    public void freeze() {
        process.freeze();
    }

    /** Sends SIGCONT. */
    public void thaw() {
        process.thaw();
    }

    /** Kills the Sentinel and waits for it to exit. Its directory is kept. */
    @Override
    public void close() throws IOException {
        process.close();
    }

    @Override
    public String toString() {
        return "Sentinel " + name + " at " + address;
    }
}
