package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.server.ChildServer;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.ElasticsearchNode;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.MessageStream;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.Jedis;

/** The database servers of a {@link TestCluster}: its main group, and any additional groups. Not thread-safe. */
public final class TestServers {
    static final int PORT = 13_306;

    private static final Duration MARKER_TIMEOUT = Duration.ofSeconds(90);
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofMinutes(30);

    private final TestClusterSpec spec;
    private final TestTopology topology;
    private final TestDisks disks;

    /** Issues the servers' certificates; null if they have none. Only SQL servers get them. */
    private final @Nullable TestCertificateAuthority serverAuthority;

    private final List<AutoCloseable> resources = new ArrayList<>();

    /** Feeds the Elasticsearch clusters. */
    private final MessageStream stream = new MessageStream();

    private @Nullable ReplicatedGroup<? extends DatabaseServer> group;
    private @Nullable ReplicatedGroup<SqlServer> sqlGroup;
    private List<ElasticsearchCluster> clusters = List.of();

    /** The main group's MariaDB, Elasticsearch or OpenSearch; null for the engine's default. */
    private ServerBinaries.@Nullable Program program;

    TestServers(
            TestClusterSpec spec,
            TestTopology topology,
            TestDisks disks,
            @Nullable TestCertificateAuthority authority) {
        this.serverAuthority = spec.engine().isSql() ? authority : null;
        this.spec = spec;
        this.topology = topology;
        this.disks = disks;
    }

    /** Everything that has been started, in the order in which to close it. */
    List<AutoCloseable> resources() {
        List<AutoCloseable> reversed = new ArrayList<>(resources);
        Collections.reverse(reversed);
        return reversed;
    }

    void useProgram(ServerBinaries.Program version) {
        program = version;
    }

    /** Starts the main group, ready for adoption. */
    void startForArbiter(Function<ServerSpec, SqlServer> mysqlFactory, List<String> extraSettings) throws IOException {
        List<String> settings = new ArrayList<>(extraSettings);
        if (spec.layout() == TestClusterSpec.Layout.VIRTUAL_IP) {
            settings.add(spec.engine().isSql() ? "bind_address=*" : "bind * ::*");
        }
        start(mysqlFactory, number -> settings);
        if (spec.engine() == TestClusterSpec.Engine.REDIS) {
            // A fenced Redis server has no source, so only a running topology can be adopted.
            group().enableWritesManually();
        }
        verifySources();
    }

    /**
     * Encrypts the replication of a SQL group with TLS, as {@code hactl adopt} does. An agent leaves a channel alone
     * that already has the right source.
     */
    private void verifySources() throws IOException {
        if (serverAuthority == null) {
            return;
        }
        String change = spec.engine() == TestClusterSpec.Engine.MYSQL
                ? "CHANGE REPLICATION SOURCE TO SOURCE_SSL=1, SOURCE_SSL_VERIFY_SERVER_CERT=1, SOURCE_SSL_CA='%s'"
                : "CHANGE MASTER TO MASTER_SSL=1, MASTER_SSL_VERIFY_SERVER_CERT=1, MASTER_SSL_CA='%s'";
        for (SqlServer replica : sqlGroup().servers().subList(1, spec.members())) {
            try {
                replica.executeAsRoot(change.formatted(tlsFiles(replica.name()).ca()));
            } catch (SQLException e) {
                throw new IOException("cannot turn on TLS for " + replica + ": " + e.getMessage(), e);
            }
        }
    }

    /** The certificate, key and CA of a SQL server of the main group, if the cluster has TLS. */
    TlsDirectory tlsFiles(String server) {
        return new TlsDirectory(spec.workDir().toAbsolutePath().resolve("tls-" + server));
    }

    /** Starts the main group as {@link TestCluster#openControl} describes. */
    void startControl(boolean semiSync, List<String> settings) throws IOException {
        start(
                MysqlServer::new,
                number -> Stream.concat(controlSettings(number == 1, semiSync).stream(), settings.stream())
                        .toList());
        verifySources();
        startReplication(TestCluster.START_TIMEOUT);
    }

    /** Without the arbiter, makes the first server writable, and waits until all others are connected to it. */
    public void startReplication(Duration timeout) throws IOException {
        group().enableWritesManually();
        Polling.await("the replicas are connected", timeout)
                .pollInterval(Polling.backOff())
                .until(() -> connectedReplicas() == spec.members() - 1);
    }

    /** Writes a new ID to the main group's primary, and waits until all of its servers have that write. */
    public void awaitReplicas(DatabaseServer primary, long id) throws DataClient.Failure {
        DataClient client = dataClient();
        DataClient.Session session = connectFromClientHost(client, primary);
        try {
            session.write(id);
        } finally {
            session.abort();
        }
        for (DatabaseServer server : group().servers()) {
            Polling.await(server + " has caught up", CATCH_UP_TIMEOUT)
                    .pollInterval(Polling.backOff())
                    .until(() -> client.storedIds(server, id).contains(id));
        }
    }

    private DataClient.Session connectFromClientHost(DataClient client, DatabaseServer server)
            throws DataClient.Failure {
        int timeoutMillis = Math.toIntExact(MARKER_TIMEOUT.toMillis());
        try {
            return topology.clientHost().call(() -> client.connect(server.address(), timeoutMillis, timeoutMillis));
        } catch (DataClient.Failure e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException("cannot connect to " + server + " from the clients' host", e);
        }
    }

    private List<String> controlSettings(boolean primary, boolean semiSync) {
        if (spec.engine() == TestClusterSpec.Engine.REDIS) {
            return primary ? List.of() : List.of("replicaof " + memberAddress(1).host() + " " + PORT);
        }
        boolean mysql = spec.engine() == TestClusterSpec.Engine.MYSQL;
        String enabled = "rpl_semi_sync_%s_enabled=" + (semiSync ? "ON" : "OFF");
        // The applier of an adopted server. One that falls behind would leave the primary more of the shared CPUs.
        String applier = mysql ? "replica_parallel_workers=16" : "slave_parallel_threads=16";
        return primary
                ? List.of(enabled.formatted(mysql ? "source" : "master"))
                : List.of(enabled.formatted(mysql ? "replica" : "slave"), "read_only=ON", applier);
    }

    private long connectedReplicas() throws SQLException {
        if (group().primary() instanceof RedisServer redis) {
            try (Jedis root = redis.connect(TestAccount.ROOT)) {
                return root.info("replication")
                        .lines()
                        .filter(line -> line.contains("state=online"))
                        .count();
            }
        }
        return Long.parseLong(sqlGroup()
                .primary()
                .queryAsRoot("SELECT COUNT(*) FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'"));
    }

    private HostPort memberAddress(int number) {
        return new HostPort(topology.address(topology.serverHosts(number).get(0), "127.0.1." + number), PORT);
    }

    /** Starts the main group's servers, with additional configuration lines for each member's number, from 1. */
    void start(Function<ServerSpec, SqlServer> mysqlFactory, IntFunction<List<String>> settings) throws IOException {
        List<ServerSpec> servers = new ArrayList<>();
        for (int i = 1; i <= spec.members(); i++) {
            List<String> lines = new ArrayList<>(settings.apply(i));
            if (spec.productDefaults() && spec.engine() == TestClusterSpec.Engine.REDIS) {
                // Without persistence, nothing would be left to check after a power-off of all members.
                lines.add("appendonly yes");
            }
            if (serverAuthority != null) {
                TlsDirectory files = tlsFiles(topology.memberName(i));
                serverAuthority.writeServerFiles(files.path(), memberAddress(i).host());
                lines.addAll(
                        List.of("ssl_ca=" + files.ca(), "ssl_cert=" + files.certificate(), "ssl_key=" + files.key()));
                if (spec.engine() == TestClusterSpec.Engine.MARIADB) {
                    lines.add("ssl");
                }
            }
            servers.add(ServerSpec.of(topology.memberName(i), memberAddress(i), i, spec.workDir())
                    .withHost(topology.host(topology.serverHosts(i).get(0)))
                    .withBase(spec.serverSettings())
                    .withSettings(lines));
        }
        ReplicatedGroup<? extends DatabaseServer> started = switch (spec.engine()) {
            case MYSQL -> registerSqlGroup(startOnDisks(servers, mysqlFactory));
            case MARIADB ->
                registerSqlGroup(startOnDisks(
                        servers,
                        server -> new MariadbServer(
                                server, Objects.requireNonNullElseGet(program, ServerBinaries::mariadb))));
            case REDIS -> startOnDisks(servers, RedisServer::new);
            case ELASTICSEARCH -> startConsumers(ReplicatedGroup.start(servers, this::newElasticsearchCluster));
        };
        group = started;
        resources.add(started);
    }

    private <S extends DatabaseServer> ReplicatedGroup<S> startOnDisks(
            List<ServerSpec> specs, Function<ServerSpec, S> factory) throws IOException {
        return ReplicatedGroup.start(specs, factory, server -> {
            ((ChildServer) server).initialize();
            disks.mount(server.name(), server.dataDir());
        });
    }

    /** Creates a member's cluster. Each node has its own address, and its own host if the layout has hosts. */
    private ElasticsearchCluster newElasticsearchCluster(ServerSpec server) {
        List<ServerSpec> nodes = new ArrayList<>();
        for (String name : topology.serverHosts(server.serverId())) {
            String address = topology.address(name, "127.0.1." + (10 * server.serverId() + nodes.size() + 1));
            nodes.add(ServerSpec.of(
                            name,
                            new HostPort(address, PORT),
                            server.serverId(),
                            server.workDir().resolve(server.name()))
                    .withHost(topology.host(name))
                    .withSettings(server.settings()));
        }
        return new ElasticsearchCluster(
                server.name(),
                server.workDir().resolve(server.name()),
                nodes,
                Objects.requireNonNullElseGet(program, ServerBinaries::elasticsearch));
    }

    /**
     * Sets the clusters up as an operator would without the arbiter: the first is writable, and a stream consumer feeds
     * each. The consumers run on the DNS server's host, so in the multi-site layout they cannot reach a cluster in a
     * partitioned site.
     */
    private ReplicatedGroup<ElasticsearchCluster> startConsumers(ReplicatedGroup<ElasticsearchCluster> started)
            throws IOException {
        clusters = started.servers();
        started.enableWritesManually();
        for (ElasticsearchCluster cluster : clusters) {
            stream.startConsumer(cluster, topology.host(topology.dnsHostName()));
        }
        resources.add(stream);
        return started;
    }

    private ReplicatedGroup<SqlServer> registerSqlGroup(ReplicatedGroup<SqlServer> started) {
        sqlGroup = started;
        return started;
    }

    /**
     * Starts single-node Elasticsearch clusters without agents or a stream, and waits for their primary shards.
     *
     * @param number 1 to 99; determines the clusters' addresses
     */
    public List<ElasticsearchCluster> startClusters(String name, int number, int count) throws IOException {
        List<ServerSpec> servers = new ArrayList<>();
        for (int i = 1; i <= count; i++) {
            servers.add(extraServerSpec(name + "-" + i, name + "-" + i + "-1", number, i));
        }
        ReplicatedGroup<ElasticsearchCluster> started = ReplicatedGroup.start(
                servers,
                server -> new ElasticsearchCluster(
                        server.name(),
                        server.workDir().resolve(server.name()),
                        List.of(ServerSpec.of(
                                        server.name() + "-1",
                                        server.address(),
                                        server.serverId(),
                                        server.workDir().resolve(server.name()))
                                .withHost(server.host()))));
        resources.add(started);
        for (ElasticsearchCluster cluster : started.servers()) {
            cluster.liftStartFence(TestCluster.START_TIMEOUT);
        }
        return started.servers();
    }

    /**
     * Starts an additional replicating group without agents, for example for Sentinel to manage.
     *
     * @param number 1 to 99; determines the group's addresses
     */
    public ReplicatedGroup<? extends DatabaseServer> startUnmanagedGroup(
            String name, int number, TestClusterSpec.Engine engine) throws IOException {
        List<ServerSpec> servers = new ArrayList<>();
        for (int i = 1; i <= TestCluster.EXTRA_GROUP_MEMBERS; i++) {
            servers.add(extraServerSpec(name + "-" + i, name + "-" + i, number, i));
        }
        ReplicatedGroup<? extends DatabaseServer> started = switch (engine) {
            case MYSQL -> ReplicatedGroup.start(servers, MysqlServer::new);
            case MARIADB -> ReplicatedGroup.start(servers, MariadbServer::new);
            case REDIS -> ReplicatedGroup.start(servers, RedisServer::new);
            case ELASTICSEARCH -> throw new IllegalArgumentException("An additional group cannot use Elasticsearch.");
        };
        resources.add(started);
        if (engine == TestClusterSpec.Engine.REDIS) {
            started.enableWritesManually();
        }
        return started;
    }

    /** A server of an additional group: on the host of that name, or on its own loopback address. */
    private ServerSpec extraServerSpec(String server, String host, int number, int member) {
        String address = topology.address(host, "127.0." + (100 + number) + "." + member);
        return ServerSpec.of(server, new HostPort(address, PORT), member, spec.workDir())
                .withHost(topology.host(host));
    }

    /** The main group, of any engine. */
    public ReplicatedGroup<? extends DatabaseServer> group() {
        ReplicatedGroup<? extends DatabaseServer> started = group;
        if (started == null) {
            throw new IllegalStateException("The servers have not been started.");
        }
        return started;
    }

    /** The main group. Throws unless its engine is MySQL or MariaDB. */
    public ReplicatedGroup<SqlServer> sqlGroup() {
        if (!spec.engine().isSql()) {
            throw new IllegalStateException(spec.engine().label() + " is not a SQL engine; use group() instead.");
        }
        ReplicatedGroup<SqlServer> started = sqlGroup;
        if (started == null) {
            throw new IllegalStateException("The servers have not been started.");
        }
        return started;
    }

    /** A server's position in the main group, from 1. */
    int number(DatabaseServer server) {
        return group().servers().indexOf(server) + 1;
    }

    /** The site of a server of the main group. */
    public String siteOf(DatabaseServer server) {
        return topology.siteOfMember(number(server));
    }

    /** The hosts of a server: one, or those of an Elasticsearch cluster's nodes. */
    List<VirtualNetwork.Node> hostsOf(DatabaseServer server) {
        return topology.serverHosts(number(server)).stream().map(topology::node).toList();
    }

    /** Partitions a server's hosts from all others, or heals that partition. Not in the one-machine layout. */
    public void setIsolated(String server, boolean isolated) throws IOException {
        List<VirtualNetwork.Node> hosts = hostsOf(findByName(group().servers(), server));
        if (isolated && hosts.size() > 1) {
            List<VirtualNetwork.Node> others = topology.network().hosts();
            others.removeAll(hosts);
            topology.network().partition(hosts, others);
            return;
        }
        for (VirtualNetwork.Node host : hosts) {
            if (isolated) {
                topology.network().cut(host);
            } else {
                topology.network().heal(host);
            }
        }
    }

    static <S extends DatabaseServer> S findByName(List<S> servers, String name) {
        return servers.stream()
                .filter(s -> s.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("no server '" + name + "'"));
    }

    /** The addresses of the main group's servers; for Elasticsearch, of all nodes. */
    public List<HostPort> addresses() {
        if (!clusters.isEmpty()) {
            return clusters.stream()
                    .flatMap(cluster -> cluster.nodes().stream())
                    .<HostPort>map(ElasticsearchNode::http)
                    .toList();
        }
        return group().servers().stream().<HostPort>map(DatabaseServer::address).toList();
    }

    /** The target for a client that knows every member. */
    public WriteWorkload.Target anyMemberTarget() {
        return new WriteWorkload.AnyMember(addresses());
    }

    /** The target for a client that knows only one of {@link TestTopology#VIRTUAL_IPS}. */
    public WriteWorkload.Target virtualIpTarget(String address) {
        return new WriteWorkload.VirtualIp(new HostPort(address, PORT));
    }

    /** The engine's default client, for which the primary's acknowledgement is sufficient. */
    public DataClient dataClient() {
        return switch (spec.engine()) {
            case MYSQL, MARIADB -> DataClient.jdbc();
            case REDIS -> DataClient.redis();
            case ELASTICSEARCH -> DataClient.elasticsearch(stream, clusters);
        };
    }
}
