package org.haarbiter.bench.member;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestTopology;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.ElasticsearchNode;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.RocketMq;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.jspecify.annotations.Nullable;

/**
 * A complete deployment of the member service on this machine. The arbiter manages two MySQL groups with the member
 * data, a Redis group in each of two data centres, and a group of two Elasticsearch clusters. A consumer feeds these
 * derived stores from RocketMQ. With two centres, accessors refer to the north. Not thread-safe.
 */
public final class MemberFleet implements AutoCloseable {
    /** The number of servers in each group. */
    static final int SERVERS = 3;

    /**
     * The second MySQL group. It holds the other half of the shards, so half of the bindings involve both groups. Its
     * primary never fails.
     */
    static final String SECOND_GROUP = "members-b";

    /** The endpoint group of the services in both data centres. */
    static final String ENDPOINT_GROUP = "member-api";

    /** The group of search clusters. */
    public static final String SEARCH = "search";

    /**
     * A search cluster that the arbiter does not manage. It isolates the marketing caller's searches from those of
     * other callers.
     */
    public static final String MARKET = "market";

    /** The derived stores that are deployed in addition to the MySQL servers. */
    public enum Stores {
        /**
         * No derived stores and no second group, so that direct database clients should see the same outage as the
         * service.
         */
        NONE,
        /** A cache in each data centre, one search cluster without agents, and the stream that feeds them. */
        ONE_CLUSTER,
        /**
         * A cache in each data centre, two search clusters that the arbiter manages, and the stream that feeds them.
         */
        DEFAULTS,
        /** The default stores, plus the {@link #MARKET} cluster. */
        WITH_MARKET,
        /**
         * The default stores, with a service, a consumer and a stream in each data centre, behind an endpoint group.
         * Needs the multi-site layout.
         */
        TWO_CENTRES
    }

    private static final int SHARDS = 16;
    private static final int SERVICE_PORT = 18_080;
    private static final String PASSWORD = "secret-member";
    private static final String INDEX = "members-1";
    private static final String ALIAS = "members";
    private static final int CLUSTERS = 2;
    /**
     * The JVM options of the {@code member} processes. They run for about a minute, too briefly for the optimising
     * compiler to pay off.
     */
    private static final String JAVA_OPTIONS = "HA_ARBITER_JAVA_OPTIONS=-XX:TieredStopAtLevel=1";

    private static final int WARM_UP_SECONDS = 8;

    /** The rate limit of the {@link #MARKET} caller, in searches per second. */
    public static final int MARKET_RATE = 5;

    /**
     * The default load, in bindings per second. When idle, the 40 processes already use one CPU; at 30 bindings per
     * second, two CPUs were saturated and requests took seconds.
     */
    public static final int RATE = Math.min(100, 5 * Runtime.getRuntime().availableProcessors());

    /** The load with two centres, whose idle processes leave less CPU time, in bindings per second. */
    private static final int TWO_CENTRE_RATE = Math.max(3, RATE / 3);

    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private final Path workDir;
    private final Stores stores;
    private final TestCluster cluster;
    private final Map<String, ReplicatedGroup<? extends DatabaseServer>> caches = new TreeMap<>();
    private final List<MemberCentre> centres;
    private final Map<String, RocketMq> brokers = new TreeMap<>();
    private List<? extends DatabaseServer> secondGroup = List.of();
    private List<ElasticsearchCluster> clusters = List.of();
    private @Nullable ElasticsearchCluster market;

    /**
     * Starts the fleet in an empty directory, and waits until every group is healthy and the service accepts requests.
     *
     * @param layout the host layout. If each database server has its own host, so do the cache and search servers. The
     * service, the stream and the clients run on a host that is never partitioned, unless there are two centres
     * @param progress receives a message as each component comes up
     */
    public MemberFleet(Path workDir, TestClusterSpec.Layout layout, Stores stores, Consumer<String> progress)
            throws IOException, SQLException, InterruptedException {
        this.workDir = workDir;
        this.stores = stores;
        this.cluster = TestCluster.open(new TestClusterSpec(
                        TestClusterSpec.Engine.MYSQL,
                        SERVERS,
                        workDir,
                        layout,
                        3,
                        "normal",
                        "lossless",
                        "redis: {durability: bounded}\n")
                .withExtraHosts(Stream.of(hosts("north"), hosts("south"), servers(SECOND_GROUP))
                        .flatMap(List::stream)
                        .toList()));
        this.centres = stores == Stores.TWO_CENTRES
                ? TestTopology.CLIENT_SITES.stream().map(this::newCentre).toList()
                : List.of(newCentre("north", "", cluster.topology().clientHost(), "127.0.0.1", "consume"));
        try {
            start(progress);
        } catch (IOException | SQLException | InterruptedException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** The hosts of a site's cache and search cluster. */
    private static List<String> hosts(String site) {
        List<String> hosts = new ArrayList<>(servers("cache-" + site));
        hosts.add(searchCluster(site) + "-1");
        return hosts;
    }

    private static String searchCluster(String site) {
        return SEARCH + "-" + (TestTopology.CLIENT_SITES.indexOf(site) + 1);
    }

    /** The servers of a MySQL group that are in a site. */
    private List<String> mysqlServers(String group, String site) {
        return IntStream.rangeClosed(1, SERVERS)
                .filter(i -> cluster.topology().siteOfMember(i).equals(site))
                .mapToObj(i ->
                        group.equals(TestCluster.GROUP) ? cluster.topology().memberName(i) : group + "-" + i)
                .toList();
    }

    private List<VirtualNetwork.Node> siteHosts(String site) {
        List<VirtualNetwork.Node> nodes = cluster.topology().siteHosts(site);
        Stream.concat(hosts(site).stream(), mysqlServers(SECOND_GROUP, site).stream())
                .forEach(host -> nodes.add(cluster.topology().node(host)));
        return nodes;
    }

    private static List<String> servers(String group) {
        return IntStream.rangeClosed(1, TestCluster.EXTRA_GROUP_MEMBERS)
                .mapToObj(i -> group + "-" + i)
                .toList();
    }

    /** Switches the main group over to a server in the given site, and waits for it to recover. */
    void movePrimaryTo(String site) throws IOException {
        DatabaseServer target = cluster.servers().group().servers().stream()
                .filter(server -> cluster.servers().siteOf(server).equals(site))
                .findFirst()
                .orElseThrow();
        cluster.switchOver(target.name(), "prepare a site loss");
        Polling.await(target.name() + " is the primary", TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .until(() -> cluster.api().awaitSteady(TestCluster.GROUP, TIMEOUT), target.name()::equals);
        cluster.recover(TIMEOUT);
    }

    /**
     * Waits until each server of a MySQL group is healthy or needs a rebuild, and returns true if all are healthy. Like
     * systemd, it restarts servers that have exited: an agent kills an old primary whose commits wait for an ack.
     */
    boolean awaitRejoined(String group, Consumer<String> progress) {
        List<? extends DatabaseServer> servers = group.equals(SECOND_GROUP)
                ? secondGroup
                : cluster.servers().group().servers();
        Polling.await("the servers of " + group + " have rejoined", TIMEOUT)
                .pollInterval(Duration.ofMillis(250))
                .until(() -> {
                    for (DatabaseServer server : servers) {
                        if (!server.isAlive()) {
                            progress.accept(server.name() + " has exited; restarting it as systemd would");
                            server.restart();
                        }
                    }
                    GroupView view = cluster.api().group(group);
                    return view != null
                            && (ArbiterApi.isRecovered(view, SERVERS)
                                    || view.members().stream().anyMatch(ArbiterApi::needsRebuild));
                });
        return cluster.api().awaitRecoveredOrDiverged(group, SERVERS, TIMEOUT);
    }

    /** Partitions a site from all other hosts. Only in the multi-site layout. */
    void cutSite(String site) throws IOException {
        List<VirtualNetwork.Node> lost = siteHosts(site);
        List<VirtualNetwork.Node> others = cluster.topology().network().hosts();
        others.removeAll(lost);
        cluster.topology().network().partition(lost, others);
    }

    private MemberCentre newCentre(String site) {
        VirtualNetwork.Node host = cluster.topology().clientHost(site);
        String localStores = MemberSettings.cacheName(site) + "," + MemberSettings.clusterName(searchCluster(site));
        return newCentre(site, "-" + site, host, host.address(), "consume", "--only", localStores);
    }

    private MemberCentre newCentre(String site, String suffix, Host host, String address, String... consume) {
        Path file = workDir.resolve("member" + suffix + ".yaml");
        return new MemberCentre(
                site,
                host,
                new HostPort(address, SERVICE_PORT),
                file,
                newProcess("member" + suffix, host, file, "serve"),
                newProcess("consumer" + suffix, host, file, consume));
    }

    private ChildProcess newProcess(String name, Host host, Path file, String... arguments) {
        return new ChildProcess(name, host, command(file, arguments), workDir.resolve(name + ".log"));
    }

    private List<String> command(Path file, String... arguments) {
        List<String> command = new ArrayList<>(
                List.of("env", JAVA_OPTIONS, "HA_MASTERS=" + cluster.api().addresses()));
        command.addAll(List.of(Checkout.launcher("member"), "--config", file.toString()));
        command.addAll(List.of(arguments));
        return command;
    }

    MemberCentre centre(String site) {
        return centres.get(TestTopology.CLIENT_SITES.indexOf(site));
    }

    private void start(Consumer<String> progress) throws IOException, SQLException, InterruptedException {
        if (stores != Stores.NONE) {
            // Start the slowest component first, before other processes compete with it for CPU time.
            clusters = cluster.servers().startClusters(SEARCH, 3, stores == Stores.ONE_CLUSTER ? 1 : CLUSTERS);
            progress.accept("the search clusters are up");
            for (MemberCentre centre : centres) {
                RocketMq rocketMq = new RocketMq(
                        workDir.resolve("rocketmq-" + centre.site()),
                        centre.host(),
                        centre.listen().host(),
                        // With two centres, the other stream provides the redundancy.
                        stores == Stores.TWO_CENTRES ? 1 : 2);
                brokers.put(centre.site(), rocketMq);
                rocketMq.launch();
            }
            if (stores == Stores.WITH_MARKET) {
                market = cluster.servers().startClusters(MARKET, 4, 1).get(0);
            }
            secondGroup = cluster.addGroup(SECOND_GROUP, 9, TestClusterSpec.Engine.MYSQL)
                    .servers();
            for (String site : List.of("north", "south")) {
                caches.put(
                        site, cluster.prepareGroup("cache-" + site, caches.size() + 1, TestClusterSpec.Engine.REDIS));
                for (String server : servers("cache-" + site)) {
                    startAgent(server, site);
                }
            }
            brokers.values().forEach(RocketMq::awaitBrokers);
            progress.accept("the caches and the brokers are up");
        }
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        cluster.recover(TIMEOUT);
        createAccount(primary);
        if (!secondGroup.isEmpty()) {
            cluster.api().awaitRecovered(SECOND_GROUP, SERVERS, TIMEOUT);
            createAccount((SqlServer) primaryOf(SECOND_GROUP, secondGroup));
        }
        if (stores == Stores.TWO_CENTRES) {
            createTrafficClasses();
            createEndpointGroup();
        }
        writeSettings(primary.address().port());
        createSchema(progress);
        progress.accept("the shard tables exist");
        if (stores != Stores.NONE) {
            for (MemberCentre centre : centres) {
                centre.consumer().start();
            }
        }
        if (clusters.size() == CLUSTERS) {
            clusters.get(0).setWritable(INDEX, ALIAS, true);
            for (int i = 0; i < CLUSTERS; i++) {
                ElasticsearchNode node = clusters.get(i).nodes().get(0);
                // With the whole fleet on two cores, a node's garbage collection can exceed the default of 1,500 ms.
                cluster.agents()
                        .configureNode(SEARCH, ALIAS, i + 1, clusters.get(i), node, "probe-timeout-millis: 10000");
                startAgent(node.name(), TestTopology.CLIENT_SITES.get(i));
            }
        }
        for (MemberCentre centre : centres) {
            centre.service().start();
        }
        centres.forEach(MemberFleet::awaitReady);
        awaitDerivedStores();
        progress.accept("the service is up");
    }

    /** Starts an agent in the given site. By default, the testkit spreads each group over both sites. */
    private void startAgent(String server, String site) throws IOException {
        Path file = cluster.agents().configFile(server);
        Files.writeString(file, Files.readString(file).replaceFirst("(?m)^site: .*", "site: " + site));
        cluster.agent(server).start();
    }

    private void createTrafficClasses() throws IOException, InterruptedException {
        for (String group : List.of(TestCluster.GROUP, SECOND_GROUP)) {
            for (String site : TestTopology.CLIENT_SITES) {
                String pins = "--pin=" + String.join(",", mysqlServers(group, site));
                hactl(
                        "traffic-class",
                        "set",
                        group,
                        group + "-" + site,
                        pins,
                        "--fallback=any",
                        "--reason=local reads");
            }
        }
    }

    private void createEndpointGroup() throws IOException, InterruptedException {
        StringBuilder text = new StringBuilder("""
                ttl-seconds: 1
                check: {kind: http, port: %d, path: /readyz, interval-millis: 1000}
                endpoints:
                """.formatted(SERVICE_PORT));
        for (MemberCentre centre : centres) {
            text.append("  %s: {address: %s, site: %s}\n"
                    .formatted(centre.site(), centre.listen().host(), centre.site()));
        }
        Path file = Files.writeString(workDir.resolve(ENDPOINT_GROUP + ".yaml"), text);
        hactl("endpoint", "set", ENDPOINT_GROUP, "--file", file.toString(), "--reason", "two centres");
    }

    private void hactl(String... arguments) throws IOException, InterruptedException {
        CommandOutput output = HactlRunner.capture(cluster, arguments);
        if (output.exitCode() != 0) {
            throw new IOException("hactl " + String.join(" ", arguments) + ": " + output.combined());
        }
    }

    private static void awaitReady(MemberCentre centre) {
        Polling.await(centre.url() + " is ready", TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .ignoreExceptionsInstanceOf(IOException.class)
                .until(() -> {
                    if (!centre.service().isAlive()) {
                        throw new IllegalStateException(
                                "member serve exited: " + centre.service().logTail());
                    }
                    return !get(centre, "/readyz").isEmpty();
                });
    }

    /** Returns the body of a successful response from a centre's service. */
    static String get(MemberCentre centre, String path) throws IOException {
        try {
            return centre.host().call(() -> {
                URLConnection connection =
                        URI.create(centre.url() + path).toURL().openConnection();
                connection.setReadTimeout((int) TIMEOUT.toMillis());
                // A service without callers ignores it.
                connection.setRequestProperty("Authorization", "Bearer " + SearchClients.token("orders"));
                try (InputStream in = connection.getInputStream()) {
                    return new String(in.readAllBytes(), StandardCharsets.UTF_8);
                }
            });
        } catch (Exception e) {
            throw new IOException("GET " + centre.url() + path + ": " + e.getMessage(), e);
        }
    }

    /** Waits until the arbiter reports all caches and search clusters as healthy. */
    void awaitDerivedStores() {
        for (String site : caches.keySet()) {
            cluster.api().awaitRecovered("cache-" + site, TestCluster.EXTRA_GROUP_MEMBERS, TIMEOUT);
        }
        if (clusters.size() == CLUSTERS) {
            cluster.api().awaitRecovered(SEARCH, CLUSTERS, TIMEOUT);
        }
    }

    /** Warms the service up, for callers that measure latencies. */
    public void warmUp() throws IOException {
        // During the first seconds, latencies reflect JIT compilation rather than the servers.
        CommandOutput output =
                runLoad(WARM_UP_SECONDS, workDir.resolve("warm-up").toString());
        if (output.exitCode() != 0) {
            throw new IOException("member load: " + output.combined());
        }
    }

    private static void createAccount(SqlServer primary) throws SQLException {
        primary.executeAsRoot(
                "CREATE USER 'member'@'%' IDENTIFIED BY '" + PASSWORD + "'",
                "GRANT ALL ON `member\\_%`.* TO 'member'@'%'");
    }

    private <S extends DatabaseServer> S primaryOf(String group, List<S> servers) {
        String name = cluster.api().awaitSteady(group, TIMEOUT);
        return servers.stream()
                .filter(server -> server.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    private void writeSettings(int port) throws IOException {
        writeCredentials("member-credentials.yaml", "member", PASSWORD);
        writeCredentials("cache-credentials.yaml", TestAccount.APPLICATION.user(), TestAccount.APPLICATION.password());
        for (MemberCentre centre : centres) {
            // Without derived stores, no read name is configured: benchmarks measure the cost of reads on the primary.
            String reads = stores == Stores.TWO_CENTRES ? centre.site() : "ro";
            String text = stores == Stores.NONE
                    ? groupLine(TestCluster.GROUP, TestCluster.GROUP, port, "buckets: 0-4095, schemas: " + SHARDS)
                    : halfGroupLine(TestCluster.GROUP, reads, port, "0-2047")
                            + halfGroupLine(SECOND_GROUP, reads, port, "2048-4095")
                            + derivedStoreSettings(centre.site());
            Files.writeString(centre.settings(), settingsHeader(centre.listen().toString()) + text);
        }
    }

    private String settingsHeader(String listen) {
        return """
                listen: "%s"
                masters: [%s]
                dns: ["%s"]
                credentials-file: member-credentials.yaml
                groups:
                """.formatted(
                        listen,
                        cluster.masters().sentinelAddresses().stream()
                                .map(address -> "\"" + address + "\"")
                                .collect(Collectors.joining(", ")),
                        cluster.dns().server().address());
    }

    /**
     * One group's line in the service's settings.
     *
     * @param arbiterGroup the arbiter's name for the group
     */
    private static String groupLine(String name, String arbiterGroup, int port, String extra) {
        return "  %s: {writes: %s-rw.%s., port: %d, %s}\n".formatted(name, arbiterGroup, TestCluster.ZONE, port, extra);
    }

    private String halfGroupLine(String name, String readSuffix, int port, String buckets) {
        // Both centres poll every shard for each derived store, which two CPUs cannot sustain for 16 shards.
        int schemas = stores == Stores.TWO_CENTRES ? 1 : SHARDS / 2;
        return groupLine(
                name,
                name,
                port,
                "reads: %s-%s.%s., buckets: %s, schemas: %d"
                        .formatted(name, readSuffix, TestCluster.ZONE, buckets, schemas));
    }

    private String derivedStoreSettings(String site) {
        String sentinels = cluster.masters().sentinelAddresses().stream()
                .map(item -> "\"" + item + "\"")
                .collect(Collectors.joining(", "));
        HostPort local = clusters.get(TestTopology.CLIENT_SITES.indexOf(site)).address();
        HostPort search = clusters.size() == CLUSTERS && stores != Stores.TWO_CENTRES
                ? new HostPort(SEARCH + "-rw." + TestCluster.ZONE, local.port())
                : local;
        StringBuilder text = new StringBuilder("""
                site: %s
                caches:
                  north: {sentinels: [%s], group: cache-north, credentials-file: cache-credentials.yaml}
                  south: {sentinels: [%s], group: cache-south, credentials-file: cache-credentials.yaml}
                search:
                  reads: "%s"
                  clusters:
                """.formatted(site, sentinels, sentinels, search));
        for (ElasticsearchCluster cluster : clusters) {
            text.append("    %s: {nodes: [\"%s\"]}\n".formatted(cluster.name(), cluster.address()));
        }
        if (market != null) {
            text.append("""
                        %s: {nodes: ["%s"]}
                    callers:
                      %s: {rate: %d, search: "%s", token-file: "%s"}
                      orders: {rate: 1000, reserved: 500, token-file: "%s"}
                    rate-limits: {anonymous: 4000}
                    """.formatted(
                            MARKET,
                            market.address(),
                            MARKET,
                            MARKET_RATE,
                            market.address(),
                            SearchClients.writeTokenFile(workDir, MARKET),
                            SearchClients.writeTokenFile(workDir, "orders")));
        }
        if (stores == Stores.TWO_CENTRES) {
            text.append("streams:\n");
            brokers.forEach((name, stream) ->
                    text.append("  %s: {name-servers: [\"%s\"]}\n".formatted(name, stream.nameServer())));
            text.append("reads: {local-networks: %s}\n"
                    .formatted(siteHosts(site).stream()
                            .map(host -> host.address() + "/32")
                            .toList()));
        } else {
            text.append("stream: {name-servers: [\"%s\"]}\n".formatted(brokers().nameServer()));
        }
        return text.toString();
    }

    /**
     * Starts an additional service instance without derived stores; the caller must close the returned process. Each
     * shard is configured as a separate group with its own connection pool, as in a large fleet, although all map to
     * the same server. The schemas are named {@code member_SHARDS_NUMBER_0}.
     */
    public ChildProcess startService(int shards, int port) throws IOException, InterruptedException {
        String listen = "127.0.0.1:" + port;
        int databasePort = primary().address().port();
        StringBuilder text = new StringBuilder(settingsHeader(listen));
        for (int i = 0; i < shards; i++) {
            text.append(groupLine(
                    "g" + i,
                    TestCluster.GROUP,
                    databasePort,
                    "buckets: %d-%d, schema-prefix: member_%d_%d"
                            .formatted(
                                    i * ShardMap.BUCKETS / shards,
                                    (i + 1) * ShardMap.BUCKETS / shards - 1,
                                    shards,
                                    i)));
        }
        Path file = Files.writeString(workDir.resolve("member-" + shards + ".yaml"), text + "connections: 4\n");
        CommandOutput output = run(file, "schema");
        if (output.exitCode() != 0) {
            throw new IOException("member schema: " + output.combined());
        }
        return serve("member-" + shards, file, listen);
    }

    private ChildProcess serve(String name, Path file, String listen) throws IOException {
        ChildProcess process = newProcess(name, cluster.topology().clientHost(), file, "serve");
        process.start();
        awaitLine(workDir.resolve(name + ".log"), "member: http://" + listen);
        return process;
    }

    /** Appends top-level keys to the service's settings, and restarts the service. */
    public void reconfigure(String yaml) throws IOException {
        Files.writeString(settings(), yaml, StandardOpenOption.APPEND);
        service().terminate();
        service().awaitExit(TIMEOUT);
        service().start();
        awaitReady(centres.get(0));
    }

    /** Starts another instance with the service's current settings on this port; the caller must close it. */
    public ChildProcess startInstance(int port) throws IOException {
        String listen = "127.0.0.1:" + port;
        String text =
                Files.readString(settings()).replace(centres.get(0).listen().toString(), listen);
        return serve("member-" + port, Files.writeString(workDir.resolve("member-" + port + ".yaml"), text), listen);
    }

    /** The service's process. */
    public ChildProcess service() {
        return centres.get(0).service();
    }

    /** Retries, because a broker that has just started may not have registered as the master yet. */
    private void createSchema(Consumer<String> progress) throws IOException, InterruptedException {
        long deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
        CommandOutput output = runCommand("schema");
        while (output.exitCode() != 0 && !brokers.isEmpty() && System.nanoTime() - deadlineNanos < 0) {
            progress.accept("retrying member schema: " + output.err().strip());
            output = runCommand("schema");
        }
        if (output.exitCode() != 0) {
            throw new IOException("member schema: " + output.combined());
        }
    }

    private void writeCredentials(String name, String user, String password) throws IOException {
        WorkDirectories.writeSecret(workDir.resolve(name), "user: " + user + "\npassword: " + password + "\n");
    }

    private static void awaitLine(Path log, String line) throws IOException {
        Polling.await(log + " contains '" + line + "'", TIMEOUT)
                .pollInterval(Duration.ofMillis(50))
                .until(() -> Files.exists(log) && Files.readString(log).contains(line));
    }

    /** The underlying test cluster, with the arbiter and the MySQL servers. */
    public TestCluster cluster() {
        return cluster;
    }

    /** This fleet's default load, in bindings per second. */
    public int rate() {
        return stores == Stores.TWO_CENTRES ? TWO_CENTRE_RATE : RATE;
    }

    /** The base URL of the service. */
    public String url() {
        return centres.get(0).url();
    }

    /** The service's configuration file. */
    public Path settings() {
        return centres.get(0).settings();
    }

    /** The primary of the main MySQL group. */
    public SqlServer primary() throws IOException {
        return cluster.awaitSteady(TIMEOUT);
    }

    /** The primary of a data centre's cache group. */
    public DatabaseServer cachePrimary(String site) {
        return primaryOf(
                "cache-" + site, Objects.requireNonNull(caches.get(site), site).servers());
    }

    /** The primary search cluster, which the service queries. */
    public ElasticsearchCluster searchPrimary() {
        return primaryOf(SEARCH, clusters);
    }

    /** Waits for a search cluster to exit and restarts it, as systemd or an operator would. */
    public void restartCluster(String cluster) throws IOException {
        for (ElasticsearchCluster item : clusters) {
            if (item.name().equals(cluster)) {
                item.awaitExit(TIMEOUT);
                item.start();
            }
        }
    }

    /** The stream's brokers. */
    public RocketMq brokers() {
        return Objects.requireNonNull(brokers.get("north"), "a fleet without derived stores has no stream");
    }

    /** Runs a {@code member} command and waits for it to exit. */
    public CommandOutput runCommand(String... arguments) throws IOException, InterruptedException {
        return run(settings(), arguments);
    }

    private CommandOutput run(Path file, String... arguments) throws IOException, InterruptedException {
        return run(cluster.topology().clientHost(), file, arguments);
    }

    private CommandOutput run(Host host, Path file, String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(host.commandPrefix());
        command.addAll(command(file, arguments));
        return CommandOutput.run(new ProcessBuilder(command));
    }

    /**
     * Waits until the load generator has this many bind or unbind results in its new ledger. A fault injected after a
     * fixed delay could precede the first request, because the load generator needs ten seconds to start on an
     * overloaded host.
     */
    public static void awaitLedger(String ledger, int results, Future<?> load) throws IOException {
        Path file = Path.of(ledger);
        while (true) {
            boolean finished = load.isDone();
            if (Files.exists(file) && countResults(file) >= results) {
                return;
            }
            if (finished) {
                throw new IOException(
                        "the load generator exited before its ledger had " + results + " results: " + ledger);
            }
            LockSupport.parkNanos(100_000_000);
        }
    }

    /** Matches text, because the last line may be incomplete. */
    private static long countResults(Path ledger) throws IOException {
        try (Stream<String> lines = Files.lines(ledger)) {
            return lines.filter(line -> line.contains("\"outcome\":") && !line.contains("\"sent\""))
                    .count();
        }
    }

    /** Runs the load generator against the service for the given number of seconds. Thread-safe. */
    public CommandOutput runLoad(int seconds, String ledger) {
        return runLoad(url(), rate(), 2, seconds, ledger);
    }

    /**
     * Runs the load generator against the service at the given URL. Thread-safe.
     *
     * @param rate bindings per second
     * @param reads the number of member reads per binding
     * @param extra additional options for {@code member load}
     */
    public CommandOutput runLoad(String url, int rate, int reads, int seconds, String ledger, String... extra) {
        return runLoad(cluster.topology().clientHost(), url, rate, reads, seconds, ledger, extra);
    }

    /** Runs the load generator in a centre, against that centre's service, with JSON output. Thread-safe. */
    CommandOutput runLoad(MemberCentre centre, int seconds, String ledger) {
        return runLoad(centre.host(), centre.url(), rate(), 2, seconds, ledger, "-o", "json");
    }

    private CommandOutput runLoad(
            Host host, String url, int rate, int reads, int seconds, String ledger, String... extra) {
        List<String> arguments = new ArrayList<>(List.of("load", "--url", url, "--ledger", ledger));
        arguments.addAll(List.of("--rate", Integer.toString(rate), "--reads", Integer.toString(reads)));
        arguments.addAll(List.of("--seconds", Integer.toString(seconds)));
        arguments.addAll(List.of(extra));
        try {
            return run(host, settings(), arguments.toArray(new String[0]));
        } catch (IOException e) {
            throw new IllegalStateException("member load", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("member load", e);
        }
    }

    @Override
    public void close() throws IOException {
        for (MemberCentre centre : centres) {
            centre.close();
        }
        for (RocketMq rocketMq : brokers.values()) {
            rocketMq.close();
        }
        cluster.close();
    }
}
