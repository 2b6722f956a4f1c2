package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.dns.DnsQuery;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.DataClient;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisConnectionException;

/**
 * Masters and members have stable host names, and get other IP addresses when they restart, as in a Kubernetes
 * StatefulSet. Each of three database hosts runs a member of a MariaDB group and of a Redis group. Every host has its
 * own hosts file, so its answers can be stale.
 */
@Tag("routing")
class HostNamesIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final List<String> MASTERS = List.of("m1", "m2", "m3");
    private static final List<String> MEMBERS = List.of("db1", "db2", "db3");
    private static final List<String> HOSTS =
            Stream.concat(MASTERS.stream(), MEMBERS.stream()).toList();
    private static final String CLIENT = "client";
    private static final String SQL = "mariadb";
    private static final String REDIS = "redis";
    private static final Map<String, Integer> PORTS = new TreeMap<>(Map.of(SQL, 13_306, REDIS, 16_379));
    private static final int ADMIN_PORT = 7_301;
    private static final int SENTINEL_PORT = 7_401;
    private static final int DNS_PORT = 7_501;

    private final Map<String, String> addresses = new ConcurrentHashMap<>();
    private final Map<String, ChildProcess> daemons = new HashMap<>();
    private final Map<String, DatabaseServer> servers = new HashMap<>();
    private final Map<String, Writer> writers = new TreeMap<>();
    private Path workDir;
    private VirtualNetwork network;

    @BeforeEach
    void openNetwork() throws IOException {
        RootPrivileges.assumeNetworkNamespaces();
        workDir = WorkDirectories.create("ha-arbiter-names-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        List<String> all = Stream.concat(HOSTS.stream(), Stream.of(CLIENT)).toList();
        network = VirtualNetwork.open(all);
    }

    @Test
    void mastersAndMembersReturnAtNewAddressesWithoutAnOperator() throws Exception {
        try (VirtualNetwork opened = network) {
            opened.hosts().forEach(node -> addresses.put(node.name(), node.address()));
            try {
                startCluster();
                restartReplicaAgent();
                restartOneAtATime();
                restartAllWithStaleNames();
                failOver();
                loseResolver();
            } finally {
                for (Writer writer : writers.values()) {
                    writer.stop();
                }
                stop(HOSTS);
                for (ChildProcess daemon : daemons.values()) {
                    daemon.close();
                }
                for (DatabaseServer server : servers.values()) {
                    server.close();
                }
            }
        }
        WorkDirectories.delete(workDir);
    }

    private void startCluster() throws Exception {
        Files.writeString(workDir.resolve("resolv.conf"), "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n");
        publish(HOSTS, addresses);
        for (String master : MASTERS) {
            configureMaster(master);
        }
        for (String member : MEMBERS) {
            configureMember(member);
        }
        start(HOSTS);
        for (DatabaseServer server : servers.values()) {
            server.awaitReady(TIMEOUT);
        }
        server(REDIS, "db1").enableWritesManually();
        for (String replica : List.of("db2", "db3")) {
            ((MariadbServer) server(SQL, replica))
                    .executeAsRoot(
                            "CHANGE MASTER TO MASTER_HOST='db1.test', MASTER_PORT=" + port(SQL) + ", MASTER_USER='"
                                    + TestAccount.REPLICATION.user() + "', MASTER_PASSWORD='"
                                    + TestAccount.REPLICATION.password()
                                    + "', MASTER_USE_GTID=slave_pos, MASTER_CONNECT_RETRY=1, MASTER_HEARTBEAT_PERIOD=0.2");
            try (Jedis root = ((RedisServer) server(REDIS, replica)).connect(TestAccount.ROOT)) {
                root.replicaof("db1.test", port(REDIS));
            }
        }
        writers.put(SQL, new Writer(SQL, DataClient.jdbc()));
        writers.put(REDIS, new Writer(REDIS, DataClient.redisWithWait(2, 1_000)));
        awaitHealthy();
    }

    /** The new agent finds Redis replicating from an IP address, and must keep the link. */
    private void restartReplicaAgent() throws Exception {
        assertThat(redisInfo("db2")).contains("master_host:" + address("db1"));
        ChildProcess agent = Objects.requireNonNull(daemons.get("db2"));
        agent.kill9();
        agent.awaitExit(TIMEOUT);
        Files.writeString(log("db2"), "");
        agent.start();
        awaitLog("db2", "replicate from db1.test:" + port(REDIS));
        awaitHealthy();
        assertThat(Files.readString(log("db2"))).doesNotContain("REPLICAOF " + address("db1"));
    }

    /** A master, a replica, and then the primary, which gets the replica's old address. */
    private void restartOneAtATime() throws Exception {
        restart("m1", "127.77.0.101");
        String freed = address("db3");
        long epoch = group(SQL).epoch();
        restart("db3", "127.77.0.102");
        assertThat(group(SQL).epoch()).isEqualTo(epoch);
        restart("db1", freed);
    }

    private void restart(String host, String address) throws Exception {
        stop(List.of(host));
        assign(Map.of(host, address));
        publish(HOSTS, addresses);
        start(List.of(host));
        awaitHealthy();
    }

    /**
     * Every master gets another master's address, and every member another member's. DNS is corrected in three steps.
     */
    private void restartAllWithStaleNames() throws Exception {
        stop(HOSTS);
        Map<String, String> old = Map.copyOf(addresses);
        Map<String, String> rotated = new HashMap<>();
        for (List<String> kind : List.of(MASTERS, MEMBERS)) {
            for (int i = 0; i < kind.size(); i++) {
                rotated.put(kind.get(i), old.get(kind.get((i + 1) % kind.size())));
            }
        }
        assign(rotated);
        publish(List.of("m1", "db1"), Map.of());
        for (String host : HOSTS) {
            Files.writeString(log(host), "");
        }
        start(HOSTS);
        awaitLog("m1", "the name cannot be resolved");
        awaitLog("db1", "the name cannot be resolved");
        awaitLog("m2", "which is not an address of this host");
        awaitLog("db2", "which is not an address of this host");

        // Each host learns its own address. The masters' links then lead to the wrong masters.
        for (String host : HOSTS) {
            Map<String, String> view = new HashMap<>(old);
            view.put(host, address(host));
            publish(List.of(host), view);
        }
        for (String master : MASTERS) {
            awaitLog(master, "is up");
        }

        // The masters learn all addresses. The replicas still connect to the primary's old address.
        publish(MASTERS, addresses);
        awaitLog("m1", "has moved to");
        for (String group : PORTS.keySet()) {
            api().awaitSteady(group, TIMEOUT);
        }

        publish(MEMBERS, addresses);
        awaitHealthy();

        List<String> hactl = new ArrayList<>(host("m1").commandPrefix());
        hactl.addAll(List.of("env", "HA_MASTERS=m3.test:" + ADMIN_PORT, Checkout.launcher("hactl"), "status"));
        assertThat(CommandOutput.run(new ProcessBuilder(hactl)).combined()).contains(SQL, REDIS);
    }

    private void failOver() throws Exception {
        for (String group : PORTS.keySet()) {
            String primary = group(group).primary();
            server(group, primary).kill9();
            api().await(
                            group,
                            "has failed over",
                            TIMEOUT,
                            view -> !view.primary().equals(primary));
        }
        awaitHealthy();
    }

    /**
     * The members' lookups hang for longer than this test waits. Redis still fails over, and the stop hook still fences
     * it.
     */
    private void loseResolver() throws Exception {
        List<DatagramSocket> resolvers = new ArrayList<>();
        try {
            for (String member : MEMBERS) {
                resolvers.add(host(member).call(() -> new DatagramSocket(53, InetAddress.getLoopbackAddress())));
            }
            publish(MEMBERS, Map.of());
            for (DatagramSocket resolver : resolvers) {
                resolver.setSoTimeout((int) TIMEOUT.toMillis());
                resolver.receive(new DatagramPacket(new byte[512], 512));
            }
            String old = group(REDIS).primary();
            server(REDIS, old).kill9();
            api().await(
                            REDIS,
                            "has failed over",
                            TIMEOUT,
                            view -> !view.primary().equals(old));
            String primary = group(REDIS).primary();
            String replica = MEMBERS.stream()
                    .filter(member -> !member.equals(old) && !member.equals(primary))
                    .findFirst()
                    .orElseThrow();
            Polling.await(replica + " replicates from the new primary's IP address", TIMEOUT)
                    .untilAsserted(() -> assertThat(redisInfo(replica))
                            .contains("master_host:" + address(primary), "master_link_status:up"));

            ChildProcess agent = Objects.requireNonNull(daemons.get(primary));
            agent.kill9();
            agent.awaitExit(TIMEOUT);
            assertThat(redisInfo(primary)).contains("role:master");
            List<String> hook = new ArrayList<>(host(primary).commandPrefix());
            hook.addAll(List.of(
                    "env",
                    "SERVICE_RESULT=signal",
                    Checkout.launcher("ha-agent"),
                    "fence-after-stop",
                    "--config",
                    workDir.resolve(primary).resolve("agents/redis.yaml").toString()));
            assertThat(CommandOutput.run(new ProcessBuilder(hook)).combined())
                    .contains("the stop hook fenced the server");
        } finally {
            resolvers.forEach(DatagramSocket::close);
        }
    }

    /** Retries, because the agent disconnects all clients when it changes the server's role. */
    private String redisInfo(String member) {
        return Polling.await(member + " responds to INFO", TIMEOUT)
                .ignoreExceptionsInstanceOf(JedisConnectionException.class)
                .until(
                        () -> {
                            try (Jedis root = ((RedisServer) server(REDIS, member)).connect(TestAccount.ROOT)) {
                                return root.info("replication");
                            }
                        },
                        info -> true);
    }

    /**
     * Waits until DNS and Sentinel have the current addresses and both replicas acknowledge, and checks that no write
     * is lost.
     */
    private void awaitHealthy() throws Exception {
        for (String group : PORTS.keySet()) {
            Writer writer = Objects.requireNonNull(writers.get(group));
            Polling.await(group + " has recovered", TIMEOUT).untilAsserted(() -> {
                // As a container runtime would. On an overloaded host an agent may fence its server by killing it.
                for (DatabaseServer server : servers.values()) {
                    server.start();
                }
                assertThat(api().group(group))
                        .isNotNull()
                        .matches(view -> ArbiterApi.isRecovered(view, MEMBERS.size()));
            });
            Polling.await(group + " is served at its current addresses", TIMEOUT)
                    .ignoreExceptions()
                    .untilAsserted(() -> assertServed(group));
            int before = writer.acknowledged.size();
            Polling.await(group + " accepts writes at its write name", TIMEOUT)
                    .until(() -> writer.acknowledged.size() > before + 5);
            Set<Long> acknowledged = Set.copyOf(writer.acknowledged);
            assertThat(writer.client.storedIds(server(group, group(group).primary()), 1))
                    .containsAll(acknowledged);
        }
    }

    private void assertServed(String group) throws Exception {
        String primary = group(group).primary();
        List<String> replicas = MEMBERS.stream()
                .filter(member -> !member.equals(primary))
                .map(this::address)
                .toList();
        assertThat(onClient(() -> lookUp(group + "-rw"))).containsExactly(address(primary));
        assertThat(onClient(() -> lookUp(group + "-ro"))).containsExactlyInAnyOrderElementsOf(replicas);
        if (server(group, primary) instanceof MariadbServer sql) {
            assertThat(sql.queryAsRoot("SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS"
                            + " WHERE VARIABLE_NAME='RPL_SEMI_SYNC_MASTER_CLIENTS'"))
                    .isEqualTo("2");
            return;
        }
        assertThat(onClient(() -> {
                    try (Jedis sentinel = new Jedis(address("m2"), SENTINEL_PORT)) {
                        return sentinel.sentinelGetMasterAddrByName(group);
                    }
                }))
                .containsExactly(address(primary), Integer.toString(port(group)));
    }

    /** Writes through the group's write name, on a new connection after every failure. */
    private final class Writer {
        final DataClient client;
        final Set<Long> acknowledged = ConcurrentHashMap.newKeySet();
        private final Thread thread;
        private volatile boolean stopped;
        private long nextId = 1;

        Writer(String group, DataClient client) {
            this.client = client;
            this.thread = network.host(CLIENT).threadFactory("writer").newThread(() -> {
                while (!stopped) {
                    try {
                        for (String address : lookUp(group + "-rw")) {
                            write(client.connect(new HostPort(address, port(group)), 1_000, 3_000));
                        }
                    } catch (IOException | DataClient.Failure e) {
                        // Expected while hosts restart. The write is not acknowledged.
                    }
                    LockSupport.parkNanos(200_000_000);
                }
            });
            thread.start();
        }

        private void write(DataClient.Session session) throws DataClient.Failure {
            try {
                while (!stopped) {
                    long id = nextId++;
                    session.write(id);
                    acknowledged.add(id);
                    LockSupport.parkNanos(50_000_000);
                }
            } finally {
                session.abort();
            }
        }

        void stop() throws InterruptedException {
            stopped = true;
            thread.join();
        }
    }

    private void configureMaster(String name) throws IOException {
        String masters = MASTERS.stream()
                .map(master ->
                        "  M: {raft: 'M.test:7101', agents: 'M.test:7201', admin: 'M.test:%d', sentinel: 'M.test:%d'}"
                                .formatted(ADMIN_PORT, SENTINEL_PORT)
                                .replace("M", master))
                .collect(Collectors.joining("\n"));
        Path config = Files.writeString(
                Files.createDirectories(workDir.resolve(name)).resolve("ha-master.yaml"),
                """
                cluster-id: names
                allow-plaintext: true
                name: %s
                masters:
                %s
                data-directory: raft
                audit-file: audit.jsonl
                timing: {profile: %s}
                initial-settings:
                  adoption: automatic
                  failover-cooldown: {initial-millis: 0}
                  durability: lossless
                  redis: {durability: bounded}
                  dns: {zone: ha.test, port: %d}
                """.formatted(name, masters, TestClusterSpec.LONG_LEASE_PROFILE, DNS_PORT));
        List<String> command = List.of(Checkout.launcher("ha-master"), "--config", config.toString());
        daemons.put(name, new ChildProcess(name, host(name), command, log(name)));
    }

    private void configureMember(String name) throws IOException {
        Path directory = Files.createDirectories(workDir.resolve(name));
        Path configs = Files.createDirectories(directory.resolve("agents"));
        for (TestAccount account : List.of(TestAccount.AGENT, TestAccount.REPLICATION)) {
            Path file = directory.resolve(account.user());
            Files.writeString(file, "user: " + account.user() + "\npassword: " + account.password() + "\n");
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        }
        for (String group : PORTS.keySet()) {
            // The test reaches each server on its host's loopback interface, whatever the host's address.
            ServerSpec spec = ServerSpec.of(
                            group, new HostPort("127.0.0.1", port(group)), MEMBERS.indexOf(name) + 1, directory)
                    .withHost(host(name));
            DatabaseServer server = group.equals(SQL)
                    ? new MariadbServer(
                            spec.withSettings(List.of("bind_address=0.0.0.0", "report_host=" + name + ".test")))
                    : new RedisServer(spec.withSettings(List.of(
                            "bind 0.0.0.0", "replica-announce-ip \"\"", "appendonly yes", "appendfsync always")));
            servers.put(group + "/" + name, server);
            Files.writeString(configs.resolve(group + ".yaml"), """
                    group: %1$s
                    member: %2$s
                    site: north
                    address: "%2$s.test:%3$d"
                    agent-address: "%2$s.test:%4$d"
                    allow-plaintext: true
                    masters: [%5$s]
                    state-directory: ../%1$s-state
                    client-eviction-millis: 1000
                    timing: {profile: %6$s}
                    engine: %1$s
                    server:
                      socket: %7$s
                      data-directory: %8$s
                      credentials-file: ../%9$s
                      replication-credentials-file: ../%10$s
                      %11$s
                    """.formatted(
                            group,
                            name,
                            port(group),
                            port(group) + 1,
                            masterList(7_201),
                            TestClusterSpec.LONG_LEASE_PROFILE,
                            server.socket(),
                            server.dataDir(),
                            TestAccount.AGENT.user(),
                            TestAccount.REPLICATION.user(),
                            group.equals(SQL) ? "replication-tls: disabled" : ""));
        }
        List<String> command = List.of(Checkout.launcher("ha-agent"), "--config", configs.toString());
        // Only exit code 1 leads to a restart.
        daemons.put(
                name,
                new ChildProcess(
                        name,
                        host(name),
                        command,
                        log(name),
                        new ChildProcess.Supervision(1, directory.resolve("start"))));
    }

    private static String masterList(int port) {
        return MASTERS.stream()
                .map(master -> "'" + master + ".test:" + port + "'")
                .collect(Collectors.joining(", "));
    }

    private List<DatabaseServer> serversOn(String host) {
        return PORTS.keySet().stream()
                .map(group -> servers.get(group + "/" + host))
                .filter(Objects::nonNull)
                .toList();
    }

    private void start(List<String> hosts) throws IOException {
        for (String host : hosts) {
            for (DatabaseServer server : serversOn(host)) {
                server.start();
            }
            Objects.requireNonNull(daemons.get(host)).start();
        }
    }

    private void stop(List<String> hosts) throws IOException {
        List<ChildProcess> running = hosts.stream()
                .map(daemons::get)
                .filter(Objects::nonNull)
                .filter(ChildProcess::isAlive)
                .toList();
        List<DatabaseServer> databases = hosts.stream()
                .flatMap(host -> serversOn(host).stream())
                .filter(DatabaseServer::isAlive)
                .toList();
        running.forEach(ChildProcess::kill9);
        databases.forEach(DatabaseServer::kill9);
        for (ChildProcess daemon : running) {
            daemon.awaitExit(TIMEOUT);
        }
        for (DatabaseServer server : databases) {
            server.awaitExit(TIMEOUT);
        }
    }

    private void assign(Map<String, String> changes) throws IOException {
        addresses.putAll(changes);
        network.renumber(changes);
    }

    /**
     * Sets the answers that these hosts get. The file is mounted, so it is overwritten in place, at a constant length.
     */
    private void publish(List<String> hosts, Map<String, String> view) throws IOException {
        StringBuilder text = new StringBuilder("127.0.0.1 localhost\n");
        view.forEach((name, address) -> text.append(address + " " + name + ".test\n"));
        byte[] bytes = "%-500s\n".formatted(text).getBytes(StandardCharsets.UTF_8);
        for (String host : hosts) {
            Files.write(workDir.resolve(host + ".hosts"), bytes, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        }
    }

    /** The host, with its own hosts file. {@code ip netns exec} gives each process a private mount namespace. */
    private Host host(String name) {
        Host node = network.host(name);
        return new Host() {
            @Override
            public List<String> commandPrefix() {
                List<String> prefix = new ArrayList<>(node.commandPrefix());
                prefix.addAll(List.of(
                        "sh",
                        "-c",
                        "mount --bind \"$0\" /etc/hosts && mount --bind \"${0%/*}/resolv.conf\" /etc/resolv.conf && exec \"$@\"",
                        workDir.resolve(name + ".hosts").toString()));
                return prefix;
            }

            @Override
            public ThreadFactory threadFactory(String threadName) {
                return node.threadFactory(threadName);
            }

            @Override
            public <T> T call(Callable<T> task) throws Exception {
                return node.call(task);
            }
        };
    }

    private String address(String host) {
        return Objects.requireNonNull(addresses.get(host));
    }

    private Path log(String host) {
        return workDir.resolve(host).resolve("log");
    }

    private void awaitLog(String host, String text) {
        Polling.await(host + " logs '" + text + "'", TIMEOUT)
                .until(() -> Files.readString(log(host)).contains(text));
    }

    private List<String> lookUp(String name) throws IOException {
        return DnsQuery.query(new HostPort(address("m2"), DNS_PORT), name + ".ha.test.", "A");
    }

    private <T> T onClient(Callable<T> task) throws Exception {
        return network.host(CLIENT).call(task);
    }

    private ArbiterApi api() {
        return new ArbiterApi(
                MASTERS.stream()
                        .map(master -> new HostPort(address(master), ADMIN_PORT))
                        .toList(),
                network.host(CLIENT));
    }

    private GroupView group(String name) {
        return Objects.requireNonNull(api().group(name));
    }

    private DatabaseServer server(String group, String member) {
        return Objects.requireNonNull(servers.get(group + "/" + member));
    }

    private static int port(String group) {
        return Objects.requireNonNull(PORTS.get(group));
    }
}
