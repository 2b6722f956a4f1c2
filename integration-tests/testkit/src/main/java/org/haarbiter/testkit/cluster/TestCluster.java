package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.BindServer;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.DataClient;
import org.haarbiter.testkit.DatabaseServer;
import org.haarbiter.testkit.ElasticsearchCluster;
import org.haarbiter.testkit.ElasticsearchNode;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.MariadbServer;
import org.haarbiter.testkit.MessageStream;
import org.haarbiter.testkit.MysqlServer;
import org.haarbiter.testkit.RedisServer;
import org.haarbiter.testkit.ReplicatedGroup;
import org.haarbiter.testkit.ServerSpec;
import org.haarbiter.testkit.SqlServer;
import org.haarbiter.testkit.TestAccount;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.WriteWorkload;
import org.haarbiter.testkit.ZoneKey;
import org.jspecify.annotations.Nullable;

/**
 * One arbiter with everything round it: masters, a group of database servers with an agent beside each, a DNS server with the
 * zone. All are processes that a user would start in the same way; their files are in the work directory. One thread.
 */
public final class TestCluster implements AutoCloseable {
    private static final long DELETE_TIMEOUT_NANOS = 10_000_000_000L;

    /** The group's name. */
    public static final String GROUP = "members";

    /** The zone of the group's names. */
    public static final String ZONE = "ha.test";

    /** The sites in which clients can run. */
    static final List<String> CLIENT_SITES = List.of("north", "south");

    private static final List<String> MASTER_SITES = List.of("north", "south", "west");

    /** The host from which the arena asks the masters. It is never cut off. */
    private static final String CONTROL = "control";

    private static final String DNS = "dns";
    private static final int DATABASE_PORT = 13_306;
    private static final int METRICS_PORT = 17_400;
    private static final int HEALTH_PORT = 17_800;
    private static final int DNS_PORT = 15_353;
    private static final long MIN_TMPFS_BYTES = 4L << 30;
    private static final Duration START_TIMEOUT = Duration.ofSeconds(60);

    private static final int ELECTABLE_CLUSTERS = 2;

    /** The number of servers in each group that {@link #addGroup} adds. */
    public static final int EXTRA_GROUP_MEMBERS = 3;

    private final TestClusterSpec spec;
    private final @Nullable VirtualNetwork network;
    private final TreeMap<String, ChildProcess> masters = new TreeMap<>();
    private final TreeMap<String, ChildProcess> agents = new TreeMap<>();
    private final List<AutoCloseable> resources = new ArrayList<>();
    private final ArbiterApi api;
    private @Nullable BindServer dns;
    private @Nullable ReplicatedGroup<? extends DatabaseServer> databases;
    /** The stream that feeds Elasticsearch clusters. */
    private final MessageStream stream = new MessageStream();

    private List<ElasticsearchCluster> clusters = List.of();
    /** The database servers, if they are SQL servers. */
    private @Nullable ReplicatedGroup<SqlServer> sqlGroup;

    private TestCluster(TestClusterSpec spec, @Nullable VirtualNetwork network) {
        this.spec = spec;
        this.network = network;
        List<HostPort> admins = new ArrayList<>();
        for (int i = 1; i <= spec.masters(); i++) {
            admins.add(new HostPort(masterAddress(i), 17_300 + i));
        }
        this.api = new ArbiterApi(admins, controlHost());
    }

    /** Starts everything and waits until the group is adopted, its primary open and the DNS right. */
    public static TestCluster open(TestClusterSpec spec) throws IOException, SQLException {
        Files.createDirectories(spec.workDir());
        List<String> hosts = hosts(spec);
        VirtualNetwork network = hosts.isEmpty() ? null : VirtualNetwork.open(hosts);
        TestCluster cluster = new TestCluster(spec, network);
        try {
            cluster.start();
        } catch (IOException | SQLException | RuntimeException e) {
            cluster.close();
            throw e;
        }
        return cluster;
    }

    /** The names of the lab's hosts; none where everything is on this machine. */
    private static List<String> hosts(TestClusterSpec spec) {
        List<String> hosts = new ArrayList<>();
        if (spec.layout() == TestClusterSpec.Layout.ONE_MACHINE) {
            return hosts;
        }
        hosts.add(CONTROL);
        hosts.addAll(spec.extraHosts());
        for (int i = 1; i <= spec.members(); i++) {
            hosts.addAll(serverHosts(spec, i));
        }
        if (spec.layout() == TestClusterSpec.Layout.SITES) {
            for (int i = 1; i <= spec.masters(); i++) {
                hosts.add("m" + i);
            }
            hosts.add(DNS);
            CLIENT_SITES.forEach(site -> hosts.add(clientHostName(site)));
        }
        return hosts;
    }

    private static String clientHostName(String site) {
        return "client-" + site;
    }

    private static String memberName(TestClusterSpec spec, int number) {
        return spec.engine().label() + "-" + number;
    }

    /** The names of a member's servers, and of their hosts: one, or the nodes of a cluster. */
    private static List<String> serverHosts(TestClusterSpec spec, int number) {
        String member = memberName(spec, number);
        if (spec.engine() != TestClusterSpec.Engine.ELASTICSEARCH) {
            return List.of(member);
        }
        // Further clusters than two have one, and are never promoted: they are for classes of traffic.
        int nodes = number == 1 ? spec.nodes() : number == 2 ? Math.max(1, spec.nodes() - 1) : 1;
        return IntStream.rangeClosed(1, nodes).mapToObj(i -> member + "-" + i).toList();
    }

    private void start() throws IOException, SQLException {
        ZoneKey key = ZoneKey.random("arbiter");
        Path dnsDirectory = spec.workDir().resolve("dns");
        HostPort dnsAddress = new HostPort(
                network == null ? "127.0.1.53" : network.host(dnsHostName()).address(), DNS_PORT);
        BindServer bind = spec.embeddedDns()
                ? BindServer.secondary(dnsDirectory, dnsAddress, ZONE, key, masterDnsAddresses(), host(dnsHostName()))
                : BindServer.primary(dnsDirectory, dnsAddress, ZONE, key, List.of(), host(dnsHostName()));
        dns = bind;
        resources.add(bind);
        if (!spec.embeddedDns()) {
            bind.start();
        }
        writeMasterSettings(key, bind.address());
        masters.values().forEach(this::startProcess);
        List<ServerSpec> servers = new ArrayList<>();
        for (int i = 1; i <= spec.members(); i++) {
            servers.add(ServerSpec.of(memberName(spec, i), databaseAddress(i), i, spec.workDir())
                    .withHost(host(serverHosts(spec, i).get(0))));
        }
        ReplicatedGroup<? extends DatabaseServer> started = startDatabases(servers);
        if (spec.embeddedDns()) {
            // It copies the zone from the masters, which are up by now.
            bind.start();
        }
        bind.awaitReady(START_TIMEOUT);
        for (int i = 1; i <= spec.members(); i++) {
            DatabaseServer server = started.servers().get(i - 1);
            if (server instanceof ElasticsearchCluster cluster) {
                for (ElasticsearchNode node : cluster.nodes()) {
                    writeNodeAgentSettings(GROUP, ElasticsearchCluster.WRITE_ALIAS, i, cluster, node);
                }
            } else {
                writeAgentSettings(GROUP, i, server, spec.engine());
            }
        }
        agents.values().forEach(this::startProcess);
    }

    private ReplicatedGroup<? extends DatabaseServer> startDatabases(List<ServerSpec> servers) throws IOException {
        ReplicatedGroup<? extends DatabaseServer> started = switch (spec.engine()) {
            case MYSQL -> registerSqlGroup(ReplicatedGroup.start(servers, MysqlServer::new));
            case MARIADB -> registerSqlGroup(ReplicatedGroup.start(servers, MariadbServer::new));
            case REDIS -> ReplicatedGroup.start(servers, RedisServer::new);
            case ELASTICSEARCH -> startConsumers(ReplicatedGroup.start(servers, this::newElasticsearchCluster));
        };
        databases = started;
        resources.add(started);
        if (spec.engine() == TestClusterSpec.Engine.REDIS) {
            // Fenced Redis servers follow nobody, so there is no topology to adopt but one that is at work.
            started.enableWritesManually();
        }
        return started;
    }

    /** Creates a member's cluster. Each node has an address of its own, and a host of its own if the arena has hosts. */
    private ElasticsearchCluster newElasticsearchCluster(ServerSpec server) {
        List<ServerSpec> nodes = new ArrayList<>();
        for (String name : serverHosts(spec, server.serverId())) {
            String address = network == null
                    ? "127.0.1." + (10 * server.serverId() + nodes.size() + 1)
                    : network.host(name).address();
            nodes.add(ServerSpec.of(
                            name,
                            new HostPort(address, DATABASE_PORT),
                            server.serverId(),
                            server.workDir().resolve(server.name()))
                    .withHost(host(name)));
        }
        return new ElasticsearchCluster(server.name(), server.workDir().resolve(server.name()), nodes);
    }

    /**
     * Sets the clusters up by hand, as they were before the arbiter. The first cluster is open, and a consumer of the stream brings each
     * cluster what it lacks. The consumers run on the DNS server's host. In the layout of sites they don't reach a cluster whose site is
     * cut off.
     */
    private ReplicatedGroup<ElasticsearchCluster> startConsumers(ReplicatedGroup<ElasticsearchCluster> started)
            throws IOException {
        clusters = started.servers();
        started.enableWritesManually();
        for (ElasticsearchCluster cluster : clusters) {
            stream.startConsumer(cluster, host(dnsHostName()));
        }
        resources.add(stream);
        return started;
    }

    private ReplicatedGroup<SqlServer> registerSqlGroup(ReplicatedGroup<SqlServer> started) {
        sqlGroup = started;
        return started;
    }

    private void startProcess(ChildProcess process) {
        try {
            process.start();
        } catch (IOException e) {
            throw new IllegalStateException("can't start: " + e.getMessage(), e);
        }
    }

    private void writeMasterSettings(ZoneKey key, HostPort dnsAddress) throws IOException {
        Path keyFile = spec.workDir().resolve("zone-key.yaml");
        writeSecret(keyFile, "user: " + key.name() + "\npassword: \"" + key.secret() + "\"\n");
        StringBuilder masterLines = new StringBuilder("masters:\n");
        for (int i = 1; i <= spec.masters(); i++) {
            masterLines.append(masterLine(i));
        }
        for (int i = 1; i <= spec.masters(); i++) {
            Path directory = Files.createDirectories(spec.workDir().resolve("m" + i));
            Path file = directory.resolve("ha-master.yaml");
            Files.writeString(file, """
                    cluster-id: arena
                    name: m%d
                    %sdata-directory: raft
                    audit-file: audit.jsonl
                    %s%s%s
                    timing: {profile: %s}
                    dns:
                      zone: %s
                      verify-interval-millis: 5000
                    %s""".formatted(
                            i,
                            masterLines,
                            spec.masterSettings(),
                            // Most trials strike again and again; without this each strike would wait for longer.
                            spec.masterSettings().contains("failover-cooldown")
                                    ? ""
                                    : "failover-cooldown: {initial-millis: 0}\n",
                            durabilityLines(),
                            spec.profile(),
                            ZONE,
                            (spec.embeddedDns()
                                            ? embeddedDnsLines(i, dnsAddress, key, keyFile)
                                            : dnsUpdateLines(dnsAddress, keyFile))
                                    .indent(2)));
            masters.put("m" + i, process("m" + i, "ha-master", file, masterHost(i), directory.resolve("log")));
        }
    }

    private static String dnsUpdateLines(HostPort dnsAddress, Path keyFile) {
        return """
                update-server: "%s"
                authoritative-servers: ["%s"]
                key-file: %s
                """.formatted(dnsAddress, dnsAddress, keyFile.toAbsolutePath());
    }

    /**
     * The settings of a master's own DNS server. The trial asks from this machine, as the masters do, and this machine is near to the
     * south. The secondary gets the usual answers.
     */
    private String embeddedDnsLines(int master, HostPort secondary, ZoneKey key, Path keyFile) throws IOException {
        Path regions = Files.writeString(
                keyFile.resolveSibling("regions"), "127.0.0.0/8 near # this machine\n10.0.0.0/8 far\n");
        List<HostPort> servers = new ArrayList<>(masterDnsAddresses());
        servers.add(secondary);
        return """
                provider: embedded
                authoritative-servers: [%s]
                name-servers: {ns1: %s}
                region-sites: {near: [south, north], far: [north, south]}
                server:
                  listen: ["%s"]
                  regions: [near, far]
                  regions-file: %s
                  keys: [{key-file: %s}]
                  zones:
                    %s: {transfer-keys: [%s], secondaries: [{address: "%s", key: %s}]}
                """.formatted(
                        servers.stream().map(server -> "\"" + server + "\"").collect(Collectors.joining(", ")),
                        secondary.host(),
                        masterDnsAddresses().get(master - 1),
                        regions.toAbsolutePath(),
                        keyFile.toAbsolutePath(),
                        ZONE,
                        key.name(),
                        secondary,
                        key.name());
    }

    /** The addresses of the masters' own DNS servers, the first master's first. */
    public List<HostPort> masterDnsAddresses() {
        return IntStream.rangeClosed(1, spec.masters())
                .mapToObj(i -> new HostPort(masterAddress(i), DNS_PORT + 10 + i))
                .toList();
    }

    private String durabilityLines() {
        String line = "durability: " + spec.durability();
        return spec.engine().isSql() ? line : spec.engine().label() + ":\n  " + line;
    }

    /**
     * Adds a group to this arena's masters, as a neighbour on the same machine: three servers with an agent beside each. The names of
     * the servers begin with the group's name.
     *
     * @param number 1 to 99; determines the group's addresses
     */
    public ReplicatedGroup<? extends DatabaseServer> addGroup(String name, int number, TestClusterSpec.Engine engine)
            throws IOException {
        ReplicatedGroup<? extends DatabaseServer> added = prepareGroup(name, number, engine);
        added.servers().forEach(server -> startProcess(agent(server.name())));
        return added;
    }

    /** The same, but the agents' settings are only written. */
    public ReplicatedGroup<? extends DatabaseServer> prepareGroup(
            String name, int number, TestClusterSpec.Engine engine) throws IOException {
        ReplicatedGroup<? extends DatabaseServer> added = startUnmanagedGroup(name, number, engine);
        for (int i = 1; i <= EXTRA_GROUP_MEMBERS; i++) {
            writeAgentSettings(name, i, added.servers().get(i - 1), engine);
        }
        return added;
    }

    /** The settings file of a server's agent. */
    public Path agentSettings(String server) {
        return spec.workDir().resolve("agent-" + server).resolve("ha-agent.yaml");
    }

    /**
     * Starts clusters of one node each, whose primary shards run, without agents and without a stream.
     *
     * @param number 1 to 99; determines the clusters' addresses
     */
    List<ElasticsearchCluster> startClusters(String name, int number, int count) throws IOException {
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
            cluster.liftStartFence(START_TIMEOUT);
        }
        return started.servers();
    }

    /** Starts the agents of one-node clusters, as a group of the arbiter. */
    void startClusterAgents(String group, String alias, List<ElasticsearchCluster> clusters) throws IOException {
        for (int i = 1; i <= clusters.size(); i++) {
            ElasticsearchCluster cluster = clusters.get(i - 1);
            ElasticsearchNode node = cluster.nodes().get(0);
            writeNodeAgentSettings(group, alias, i, cluster, node);
            startProcess(agent(node.name()));
        }
    }

    /** Starts a neighbour group without agents, open and replicating by hand: for another keeper. */
    public ReplicatedGroup<? extends DatabaseServer> startUnmanagedGroup(
            String name, int number, TestClusterSpec.Engine engine) throws IOException {
        List<ServerSpec> servers = new ArrayList<>();
        for (int i = 1; i <= EXTRA_GROUP_MEMBERS; i++) {
            servers.add(extraServerSpec(name + "-" + i, name + "-" + i, number, i));
        }
        ReplicatedGroup<? extends DatabaseServer> started = switch (engine) {
            case MYSQL -> ReplicatedGroup.start(servers, MysqlServer::new);
            case MARIADB -> ReplicatedGroup.start(servers, MariadbServer::new);
            case REDIS -> ReplicatedGroup.start(servers, RedisServer::new);
            case ELASTICSEARCH -> throw new IllegalArgumentException("neighbours are single servers, not clusters");
        };
        resources.add(started);
        if (engine == TestClusterSpec.Engine.REDIS) {
            started.enableWritesManually();
        }
        return started;
    }

    /** The plan of a neighbour's server: on the host of that name, or on this machine with an address of its own. */
    private ServerSpec extraServerSpec(String server, String host, int number, int member) {
        String address = network == null
                ? "127.0." + (100 + number) + "." + member
                : network.host(host).address();
        return ServerSpec.of(server, new HostPort(address, DATABASE_PORT), member, spec.workDir())
                .withHost(host(host));
    }

    private void writeAgentSettings(String groupName, int number, DatabaseServer server, TestClusterSpec.Engine engine)
            throws IOException {
        Path directory = Files.createDirectories(spec.workDir().resolve("agent-" + server.name()));
        Path credentials = directory.resolve("credentials.yaml");
        writeSecret(
                credentials,
                "user: " + TestAccount.AGENT.user() + "\npassword: " + TestAccount.AGENT.password() + "\n");
        Path replication = directory.resolve("replication.yaml");
        writeSecret(
                replication,
                "user: " + TestAccount.REPLICATION.user() + "\npassword: " + TestAccount.REPLICATION.password() + "\n");
        Path file = directory.resolve("ha-agent.yaml");
        Files.writeString(file, """
                group: %s
                member: %s
                site: %s
                address: "%s"
                agent-address: "%s:%d"
                masters: [%s]
                state-directory: state
                metrics: "%s:%d"
                health: "%s"
                # The test clients cache no names.
                client-eviction-millis: 1000
                timing: {profile: %s}
                engine: %s
                server:
                  socket: %s
                  credentials-file: credentials.yaml
                  replication-credentials-file: replication.yaml
                  data-directory: %s
                %s""".formatted(
                        groupName,
                        server.name(),
                        siteOfMember(number),
                        server.address(),
                        server.address().host(),
                        17_500 + number,
                        masterAddresses(),
                        server.address().host(),
                        METRICS_PORT + number,
                        new HostPort(server.address().host(), HEALTH_PORT + number),
                        spec.profile(),
                        engine.label(),
                        server.socket().toAbsolutePath(),
                        server.dataDir().toAbsolutePath(),
                        server instanceof SqlServer sql ? sqlLines(sql) : ""));
        agents.put(
                server.name(),
                process("agent-" + server.name(), "ha-agent", file, host(server.name()), directory.resolve("log")));
    }

    /** The address at which a database server's agent answers load balancers. Clusters have no such address. */
    public HostPort healthAddress(DatabaseServer server) {
        return new HostPort(
                server.address().host(), HEALTH_PORT + databases().servers().indexOf(server) + 1);
    }

    /** The address at which Prometheus reads a database server's agent. Clusters have no such address. */
    public HostPort metricsAddress(DatabaseServer server) {
        return new HostPort(
                server.address().host(), METRICS_PORT + databases().servers().indexOf(server) + 1);
    }

    private String masterAddresses() {
        return agentListenerAddresses().stream()
                .map(address -> "\"" + address + "\"")
                .collect(Collectors.joining(", "));
    }

    private void writeNodeAgentSettings(
            String groupName, String alias, int number, ElasticsearchCluster cluster, ElasticsearchNode node)
            throws IOException {
        Path directory = Files.createDirectories(spec.workDir().resolve("agent-" + node.name()));
        Path file = directory.resolve("ha-agent.yaml");
        int index = cluster.nodes().indexOf(node);
        Files.writeString(file, """
                group: %s
                member: %s
                site: %s
                address: "%s"
                agent-address: "%s:%d"
                masters: [%s]
                state-directory: state
                metrics: "%s:%d"
                timing: {profile: %s}
                electable: %s
                engine: elasticsearch
                server:
                  aliases: [%s]
                """.formatted(
                        groupName,
                        cluster.name(),
                        siteOfMember(number),
                        node.http(),
                        node.http().host(),
                        17_500 + 10 * number + index,
                        masterAddresses(),
                        node.http().host(),
                        METRICS_PORT + 10 * number + index,
                        spec.profile(),
                        number <= ELECTABLE_CLUSTERS,
                        alias));
        agents.put(
                node.name(),
                process("agent-" + node.name(), "ha-agent", file, host(node.name()), directory.resolve("log")));
    }

    private static String sqlLines(SqlServer server) {
        return """
                  replication-tls: disabled
                  tools-directory: %s
                  stop-command: %s
                  start-command: %s
                  backup-port: 17600
                """.formatted(server.toolsDir().toAbsolutePath(), server.stopCommand(), server.startCommand());
    }

    private static ChildProcess process(String name, String launcher, Path settings, Host host, Path log) {
        return process(name, List.of(), launcher, settings, host, log);
    }

    private static ChildProcess process(
            String name, List<String> environment, String launcher, Path settings, Host host, Path log) {
        List<String> command = new ArrayList<>();
        if (!environment.isEmpty()) {
            command.add("env");
            command.addAll(environment);
        }
        command.add(launcher(launcher));
        command.add("--config");
        command.add(settings.toAbsolutePath().toString());
        return new ChildProcess(name, host, command, log);
    }

    /** Ends a master in good order and starts it again by another program, as an upgrade does; returns at once. */
    public void upgradeMaster(String name, Path program) throws IOException {
        stopGracefully(master(name));
        Path directory = spec.workDir().resolve(name);
        masters.put(name, startUpgraded(name, program, "ha-master", masterHost(masterNumber(name)), directory));
    }

    /** Stops a database server's agent cleanly and starts it again by another program, as an upgrade does; returns at once. */
    public void upgradeAgent(String server, Path program) throws IOException {
        stopGracefully(agent(server));
        String name = "agent-" + server;
        agents.put(
                server,
                startUpgraded(
                        name, program, "ha-agent", host(server), spec.workDir().resolve(name)));
    }

    private ChildProcess startUpgraded(String name, Path program, String settings, Host host, Path directory) {
        ChildProcess process = new ChildProcess(
                name,
                host,
                List.of(
                        program.toAbsolutePath().toString(),
                        "--config",
                        directory.resolve(settings + ".yaml").toAbsolutePath().toString()),
                directory.resolve("log"));
        startProcess(process);
        return process;
    }

    /** Restarts a master with the given environment variables, each as {@code NAME=VALUE}, and waits until the master follows. */
    void restartMaster(String name, List<String> environment) throws IOException {
        stopGracefully(master(name));
        Path directory = spec.workDir().resolve(name);
        ChildProcess process = process(
                name,
                environment,
                "ha-master",
                directory.resolve("ha-master.yaml"),
                masterHost(masterNumber(name)),
                directory.resolve("log"));
        masters.put(name, process);
        process.start();
        long deadline = System.nanoTime() + START_TIMEOUT.toNanos();
        StatusView status = api.localStatus(adminAddress(name));
        while (status == null || status.leader().isEmpty()) {
            if (System.nanoTime() - deadline > 0) {
                throw new IllegalStateException(
                        name + " knows no leader " + START_TIMEOUT.toSeconds() + " s after its start");
            }
            LockSupport.parkNanos(20_000_000);
            status = api.localStatus(adminAddress(name));
        }
    }

    /** Restarts a server's agent with the given environment variables, each as {@code NAME=VALUE}. */
    public void restartAgent(String server, List<String> environment) throws IOException {
        stopGracefully(agent(server));
        Path directory = spec.workDir().resolve("agent-" + server);
        ChildProcess process = process(
                "agent-" + server,
                environment,
                "ha-agent",
                directory.resolve("ha-agent.yaml"),
                host(server),
                directory.resolve("log"));
        agents.put(server, process);
        process.start();
    }

    private static void stopGracefully(ChildProcess process) throws IOException {
        process.terminate();
        process.awaitExit(START_TIMEOUT);
        process.close();
    }

    /**
     * Creates a directory for an arena's files, in memory if the machine has room there. Several durable servers on one disk make each
     * other wait, which servers on hosts of their own don't.
     */
    public static Path newWorkDirectory(String prefix) throws IOException {
        Path memory = Path.of("/dev/shm");
        boolean hasSpace =
                Files.isWritable(memory) && Files.getFileStore(memory).getUsableSpace() > MIN_TMPFS_BYTES;
        return hasSpace ? Files.createTempDirectory(memory, prefix) : Files.createTempDirectory(prefix);
    }

    /** A new work directory that is gone when this process ends, in whatever way but by kill -9. */
    public static Path tempWorkDirectory(String prefix) throws IOException {
        Path workDir = newWorkDirectory(prefix);
        Runtime.getRuntime()
                .addShutdownHook(new Thread(() -> deleteWithRetries(workDir), "delete-" + workDir.getFileName()));
        return workDir;
    }

    /** Copies the logs of an arena's processes, and their settings without secrets, to a directory that stays. */
    public static Path saveLogs(Path workDir, Path directory) throws IOException {
        Files.createDirectories(directory);
        try (Stream<Path> files = Files.walk(workDir, 2)) {
            for (Path file : files.filter(TestCluster::isDiagnosticFile).toList()) {
                Path copy =
                        directory.resolve(workDir.relativize(file).toString().replace('/', '-'));
                Files.copy(file, copy, StandardCopyOption.REPLACE_EXISTING);
            }
        }
        return directory;
    }

    private static boolean isDiagnosticFile(Path file) {
        String name = String.valueOf(file.getFileName());
        return Files.isRegularFile(file)
                && (name.equals("log")
                        || name.endsWith(".log")
                        || name.endsWith(".jsonl")
                        || name.endsWith(".yaml")
                        || name.endsWith(".cnf"))
                && !name.contains("credentials")
                && !name.contains("zone-key")
                && !name.contains("replication");
    }

    /** Deletes a work directory, with retries: the servers are being killed at the same time, and may still write. */
    private static void deleteWithRetries(Path workDir) {
        long deadline = System.nanoTime() + DELETE_TIMEOUT_NANOS;
        while (Files.exists(workDir)) {
            try {
                deleteWorkDirectory(workDir);
            } catch (IOException | UncheckedIOException e) {
                if (System.nanoTime() - deadline > 0) {
                    System.err.println(workDir + " is left behind: " + e);
                    return;
                }
                LockSupport.parkNanos(20_000_000);
            }
        }
    }

    /** Takes a work directory away with everything in it. */
    public static void deleteWorkDirectory(Path workDir) throws IOException {
        try (Stream<Path> files = Files.walk(workDir)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(file);
            }
        }
    }

    /** The script that starts ha-master, ha-agent or hactl. */
    public static String launcher(String name) {
        return checkoutRoot().resolve("scripts").resolve(name).toString();
    }

    /** The checkout: where the launchers are. */
    public static Path checkoutRoot() {
        Path directory = Path.of("").toAbsolutePath();
        while (directory != null
                && !Files.isExecutable(directory.resolve("scripts").resolve("ha-master"))) {
            directory = directory.getParent();
        }
        if (directory == null) {
            throw new IllegalStateException(
                    "scripts/ha-master isn't above " + Path.of("").toAbsolutePath() + ": run this inside the checkout");
        }
        return directory;
    }

    private static void writeSecret(Path file, String text) throws IOException {
        Files.deleteIfExists(file);
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(file, text);
    }

    private Host controlHost() {
        return host(CONTROL);
    }

    private String dnsHostName() {
        return spec.layout() == TestClusterSpec.Layout.SITES ? DNS : CONTROL;
    }

    private String masterHostName(int number) {
        return spec.layout() == TestClusterSpec.Layout.SITES ? "m" + number : CONTROL;
    }

    private Host masterHost(int number) {
        return host(masterHostName(number));
    }

    private String masterAddress(int number) {
        return network == null
                ? "127.0.0.1"
                : network.host(masterHostName(number)).address();
    }

    private static String siteOfMaster(int number) {
        return MASTER_SITES.get((number - 1) % MASTER_SITES.size());
    }

    private String siteOfMember(int number) {
        return number <= (spec.members() + 1) / 2 ? "north" : "south";
    }

    /** The hosts of a site, clients' and DNS server's among them. Only in the layout of sites. */
    public List<VirtualNetwork.Node> siteHosts(String name) {
        List<VirtualNetwork.Node> hosts = new ArrayList<>();
        for (int i = 1; i <= spec.members(); i++) {
            if (siteOfMember(i).equals(name)) {
                serverHosts(spec, i).forEach(host -> hosts.add(node(host)));
            }
        }
        for (int i = 1; i <= spec.masters(); i++) {
            if (siteOfMaster(i).equals(name)) {
                hosts.add(node("m" + i));
            }
        }
        hosts.add(node(CLIENT_SITES.contains(name) ? clientHostName(name) : DNS));
        return hosts;
    }

    /** The site of a database server. */
    public String siteOf(DatabaseServer server) {
        return siteOfMember(databases().servers().indexOf(server) + 1);
    }

    /** The lab's host of that name: a server's, a master's, {@code dns}, {@code client-SITE}. */
    VirtualNetwork.Node node(String name) {
        return network().host(name);
    }

    /** The hosts' network. */
    public VirtualNetwork network() {
        VirtualNetwork current = network;
        if (current == null) {
            throw new IllegalStateException("the arena has no hosts of its own to cut off");
        }
        return current;
    }

    private Host host(String name) {
        return network == null ? Host.local() : network.host(name);
    }

    private HostPort databaseAddress(int number) {
        String address = network == null
                ? "127.0.1." + number
                : network.host(serverHosts(spec, number).get(0)).address();
        return new HostPort(address, DATABASE_PORT);
    }

    /** The client of the masters' admin API. */
    public ArbiterApi api() {
        return api;
    }

    /** The database servers, of whatever engine. */
    public ReplicatedGroup<? extends DatabaseServer> databases() {
        ReplicatedGroup<? extends DatabaseServer> started = databases;
        if (started == null) {
            throw new IllegalStateException("the arena's servers aren't started");
        }
        return started;
    }

    /** The database servers, for callers that need SQL. Throws if the servers don't speak SQL. */
    public ReplicatedGroup<SqlServer> sqlGroup() {
        if (!spec.engine().isSql()) {
            throw new IllegalStateException(
                    "the arena's servers are " + spec.engine().label() + ", which speaks no SQL: ask databases()");
        }
        ReplicatedGroup<SqlServer> started = sqlGroup;
        if (started == null) {
            throw new IllegalStateException("the arena's servers aren't started");
        }
        return started;
    }

    /** The DNS server. */
    public BindServer dns() {
        BindServer started = dns;
        if (started == null) {
            throw new IllegalStateException("the arena's DNS server isn't started");
        }
        return started;
    }

    /** A master's process. */
    public ChildProcess master(String name) {
        return requireProcess(masters, name);
    }

    /** The masters' names. */
    public List<String> masterNames() {
        return List.copyOf(masters.keySet());
    }

    /** A master's admin address. */
    public HostPort adminAddress(String master) {
        return new HostPort(masterAddress(masterNumber(master)), 17_300 + masterNumber(master));
    }

    /** Waits until a master's audit file holds all the given texts. A follower writes them a moment after the leader. */
    public void awaitAudited(String master, Duration timeout, String... texts) throws IOException {
        Path file = spec.workDir().resolve(master).resolve("audit.jsonl");
        long deadline = System.nanoTime() + timeout.toNanos();
        while (!Stream.of(texts).allMatch(Files.readString(file)::contains)) {
            if (System.nanoTime() - deadline > 0) {
                throw new IllegalStateException(
                        file + " doesn't hold all of " + List.of(texts) + " within " + timeout.toSeconds() + " s");
            }
            LockSupport.parkNanos(5_000_000);
        }
    }

    /** A master's Raft address. */
    public HostPort raftAddress(String master) {
        return new HostPort(masterAddress(masterNumber(master)), 17_100 + masterNumber(master));
    }

    private static int masterNumber(String master) {
        return Integer.parseInt(master.substring(1));
    }

    /** Waits until one of the masters leads; returns its name. */
    public String awaitLeader(Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        while (System.nanoTime() - deadline < 0) {
            StatusView status = api.status();
            if (status != null && !status.leader().isEmpty()) {
                return status.leader();
            }
            LockSupport.parkNanos(5_000_000);
        }
        throw new IllegalStateException("no master leads within " + timeout.toSeconds() + " s");
    }

    /** Waits until all masters are up, and makes the given master the leader. */
    public void transferLeadership(String master, Duration timeout) throws IOException {
        long deadline = System.nanoTime() + timeout.toNanos();
        String message = "";
        while (!awaitLeader(timeout).equals(master)) {
            if (System.nanoTime() - deadline > 0) {
                throw new IllegalStateException(
                        master + " doesn't lead within " + timeout.toSeconds() + " s: " + message);
            }
            message = api.command(
                            new AdminCommand.TransferLeader(raftAddress(master).toString(), "trial", "it begins here"))
                    .message();
        }
    }

    /** The addresses at which agents reach the masters. */
    public List<HostPort> agentListenerAddresses() {
        List<HostPort> addresses = new ArrayList<>();
        for (int i = 1; i <= spec.masters(); i++) {
            addresses.add(new HostPort(masterAddress(i), 17_200 + i));
        }
        return addresses;
    }

    /** Creates the settings of one more master, which joins a running quorum. The master isn't started. */
    public ChildProcess newJoiningMaster() throws IOException {
        int number = spec.masters() + 1;
        String name = "m" + number;
        String template = Files.readString(spec.workDir().resolve("m1").resolve("ha-master.yaml"));
        Path directory = Files.createDirectories(spec.workDir().resolve(name));
        Path file = directory.resolve("ha-master.yaml");
        Files.writeString(
                file,
                template.replace("name: m1\n", "name: " + name + "\njoin: true\n")
                        .replace("data-directory:", masterLine(number) + "data-directory:"));
        ChildProcess process = process(name, "ha-master", file, masterHost(number), directory.resolve("log"));
        masters.put(name, process);
        return process;
    }

    private String masterLine(int number) {
        return "  m%d: {raft: \"%s:%d\", agents: \"%s:%d\", admin: \"%s:%d\", sentinel: \"%s\", site: %s}\n"
                .formatted(
                        number,
                        masterAddress(number),
                        17_100 + number,
                        masterAddress(number),
                        17_200 + number,
                        masterAddress(number),
                        17_300 + number,
                        sentinel(number),
                        siteOfMaster(number));
    }

    private HostPort sentinel(int master) {
        return new HostPort(masterAddress(master), 17_700 + master);
    }

    /** Ends the agents in good order, which leaves the servers as they are, and then the masters. */
    public void stopArbiter() throws IOException {
        for (ChildProcess agent : agents.values()) {
            stopGracefully(agent);
        }
        for (ChildProcess master : masters.values()) {
            stopGracefully(master);
        }
    }

    /** The addresses at which the masters answer clients of Redis Sentinel. */
    public List<HostPort> sentinels() {
        return masters.keySet().stream()
                .map(name -> sentinel(masterNumber(name)))
                .toList();
    }

    /** The process of the agent beside a database server. */
    public ChildProcess agent(String server) {
        return requireProcess(agents, server);
    }

    private static ChildProcess requireProcess(Map<String, ChildProcess> processes, String name) {
        ChildProcess process = processes.get(name);
        if (process == null) {
            throw new IllegalArgumentException("no process '" + name + "' (there are " + processes.keySet() + ")");
        }
        return process;
    }

    /** The server of that name, for callers that need SQL. Throws if the server doesn't speak SQL. */
    public SqlServer server(String name) {
        return findByName(sqlGroup().servers(), name);
    }

    /** The server of that name, of whatever engine. */
    public DatabaseServer database(String name) {
        return findByName(databases().servers(), name);
    }

    private static <S extends DatabaseServer> S findByName(List<S> servers, String name) {
        return servers.stream()
                .filter(s -> s.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("no server '" + name + "'"));
    }

    /** Waits until the group has an open primary, every other member follows, and the DNS shows it; returns the primary. */
    public DatabaseServer awaitPrimary(Duration timeout) {
        return database(api.awaitSteady(GROUP, timeout));
    }

    /** Waits until the group is steady and returns its primary, for callers that need SQL. Throws if the primary doesn't speak SQL. */
    public SqlServer awaitSteady(Duration timeout) {
        return server(api.awaitSteady(GROUP, timeout));
    }

    /**
     * Waits until every member is there and healthy, and acts as an operator would. A server that has ended is started again, and a
     * server that can't come back with its data is rebuilt. Either may happen after a kill under load.
     *
     * @param timeout the limit for each wait
     */
    public GroupView recover(Duration timeout) throws IOException {
        while (true) {
            GroupView group = api.await(
                    GROUP,
                    "is whole, or needs its operator",
                    timeout,
                    g -> ArbiterApi.isRecovered(g, spec.members())
                            || g.members().stream().anyMatch(m -> ArbiterApi.needsRebuild(m) || hasExited(m)));
            if (ArbiterApi.isRecovered(group, spec.members())) {
                return group;
            }
            for (MemberView member : group.members()) {
                if (hasExited(member)) {
                    database(member.name()).restart();
                } else if (ArbiterApi.needsRebuild(member)) {
                    rebuild(member.name());
                    api.await(
                            GROUP,
                            "has " + member.name() + " back",
                            timeout,
                            g -> g.members().stream()
                                    .noneMatch(m -> m.name().equals(member.name()) && ArbiterApi.needsRebuild(m)));
                }
            }
        }
    }

    private boolean hasExited(MemberView member) {
        return !database(member.name()).isAlive();
    }

    /** Has a member's data replaced by a copy of another's, and waits for it. */
    void rebuild(String member) throws IOException {
        try {
            CommandOutput hactl =
                    HactlRunner.capture(this, "rebuild", GROUP, member, "--yes", "--reason", "its history has parted");
            if (hactl.exitCode() != 0) {
                throw new IOException("hactl rebuild of " + member + " failed: " + hactl.combined());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while " + member + " is rebuilt", e);
        }
    }

    /** Asks for a planned switch, to the member that the arbiter finds best where {@code to} is empty; returns at once. */
    public void switchOver(String to, String reason) throws IOException {
        switchOver(GROUP, to, reason);
    }

    /** Asks for a planned switch of any group whose agents use this arena's masters; returns at once. */
    void switchOver(String group, String to, String reason) throws IOException {
        CommandResult result = api.command(new AdminCommand.Switchover(group, to, 0, 0, "bench", reason));
        if (!result.accepted()) {
            throw new IOException("the planned switch was refused: " + result.message());
        }
    }

    /** The write name, absolute. */
    public String writeName() {
        return GROUP + "-rw." + ZONE + ".";
    }

    /** The name by which readers know the group. */
    public String readName() {
        return GROUP + "-ro." + ZONE + ".";
    }

    /** The target for a client that knows only the write name. */
    public WriteWorkload.DnsName dnsTarget() {
        return new WriteWorkload.DnsName(dns().address(), writeName(), DATABASE_PORT);
    }

    /** The target for a client that knows every member. */
    public WriteWorkload.Target anyMemberTarget() {
        return new WriteWorkload.AnyMember(addresses());
    }

    /** The engine's plain client, which gets every acknowledgement from the primary. */
    public DataClient dataClient() {
        return switch (spec.engine()) {
            case MYSQL, MARIADB -> DataClient.jdbc();
            case REDIS -> DataClient.redis();
            case ELASTICSEARCH -> DataClient.elasticsearch(stream, clusters);
        };
    }

    /** The addresses of all database servers; for clusters, the addresses of their nodes. */
    public List<HostPort> addresses() {
        if (!clusters.isEmpty()) {
            return clusters.stream()
                    .flatMap(cluster -> cluster.nodes().stream())
                    .<HostPort>map(ElasticsearchNode::http)
                    .toList();
        }
        return databases().servers().stream()
                .<HostPort>map(DatabaseServer::address)
                .toList();
    }

    /** The host on which clients run. */
    public Host clientHost() {
        return controlHost();
    }

    /** The host on which a site's clients run. Only in the layout of sites. */
    public VirtualNetwork.Node clientHost(String site) {
        return node(clientHostName(site));
    }

    /** The hosts of a database server: one, or those of a cluster's nodes. */
    List<VirtualNetwork.Node> hostsOf(DatabaseServer server) {
        return serverHosts(spec, databases().servers().indexOf(server) + 1).stream()
                .map(this::node)
                .toList();
    }

    /**
     * Cuts a database server's host off from everything, or joins it again. For a cluster this applies to all its hosts. Only with
     * separate hosts.
     */
    public void setIsolated(String server, boolean isolated) throws IOException {
        List<VirtualNetwork.Node> hosts = hostsOf(database(server));
        if (isolated && hosts.size() > 1) {
            List<VirtualNetwork.Node> others = network().hosts();
            others.removeAll(hosts);
            network().partition(hosts, others);
            return;
        }
        for (VirtualNetwork.Node host : hosts) {
            if (isolated) {
                network().cut(host);
            } else {
                network().heal(host);
            }
        }
    }

    /** The plan from which the arena was made. */
    public TestClusterSpec spec() {
        return spec;
    }

    /** Ends every process and removes the hosts; the files stay. Fails if a process has logged a password. */
    @Override
    public void close() throws IOException {
        IOException failure = null;
        List<AutoCloseable> closeables = new ArrayList<>(agents.values());
        closeables.addAll(masters.values());
        for (int i = resources.size() - 1; i >= 0; i--) {
            closeables.add(resources.get(i));
        }
        if (network != null) {
            closeables.add(network);
        }
        for (AutoCloseable resource : closeables) {
            try {
                resource.close();
            } catch (Exception e) {
                failure = failure == null ? new IOException("can't close everything", e) : failure;
            }
        }
        if (failure != null) {
            throw failure;
        }
        SecretLeakScanner.assertNoLeaks(spec.workDir());
    }

    /** Copies an agent's settings into the directory of a process that serves many servers. */
    public Path copyAgentSettings(String server, Path directory) throws IOException {
        Path file = agentSettings(server);
        return Files.writeString(
                Files.createDirectories(directory).resolve(server + ".yaml"),
                Files.readString(file)
                        .replaceAll(
                                "(state-directory|credentials-file): ",
                                "$1: " + file.toAbsolutePath().getParent() + "/"));
    }

    /** Starts one process with the agents of a directory. */
    public ChildProcess startSharedAgent(Path directory) throws IOException {
        ChildProcess process = process("agent-shared", "ha-agent", directory, controlHost(), directory.resolve("log"));
        agents.put("shared", process);
        process.start();
        return process;
    }
}
