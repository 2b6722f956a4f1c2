package org.haarbiter.trial;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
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
import org.haarbiter.lab.Account;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.lab.ElasticsearchCluster;
import org.haarbiter.lab.NetworkLab;
import org.haarbiter.lab.ReplicatedGroup;
import org.haarbiter.lab.RocketMq;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * The member data path as a user runs it. An arbiter keeps two groups of MySQL servers for the members, and a group of Redis servers
 * for each of two centres. It also keeps a group of two Elasticsearch clusters. RocketMQ stands between them; the service and the
 * feed of the copies run too. Everything is on this machine. One thread.
 */
final class MemberFleet implements AutoCloseable {
    /** The number of servers in each group. */
    static final int SERVERS = 3;

    /** The second MySQL group. It has the other half of the shards, and is never struck: half of the bindings need both groups. */
    static final String SECOND = "members-b";

    /** The group of search clusters. */
    static final String SEARCH = "search";

    /** A search cluster that the arbiter doesn't keep. It serves callers that must not hurt the other callers. */
    static final String MARKET = "market";

    /** The copies that stand beside the members' servers. */
    enum Copies {
        /** No copies, and no second group: bare clients of the only group should see the same outage as the service. */
        NONE,
        /** A cache in each centre, one search cluster without agents, and the stream that feeds them. */
        ONE_CLUSTER,
        /** A cache in each centre, two search clusters that the arbiter keeps, and the stream that feeds them. */
        USUAL,
        /** The usual copies, and {@link #MARKET} as well. */
        WITH_MARKET
    }

    private static final int SHARDS = 16;
    private static final String SERVICE = "127.0.0.1:18080";
    private static final String PASSWORD = "lab-member";
    private static final String INDEX = "members-1";
    private static final String ALIAS = "members";
    private static final int CLUSTERS = 2;
    /** The programs' Java options. In a program that runs for a minute, the optimising compiler would cost more than it saves. */
    private static final String JAVA_OPTIONS = "HA_ARBITER_JAVA_OPTIONS=-XX:TieredStopAtLevel=1";

    private static final int WARM_SECONDS = 8;

    /** Searches a second that {@link #MARKET} may ask for. */
    static final int MARKET_RATE = 5;

    /**
     * Bindings a second. At rest the 40 processes take one processor. With 30 bindings a second, two processors were so busy that a
     * request took seconds.
     */
    static final int RATE = Math.min(100, 5 * Runtime.getRuntime().availableProcessors());

    private static final Duration LIMIT = Duration.ofMinutes(2);

    private final Path work;
    private final Copies copies;
    private final Arena arena;
    private final Map<String, ReplicatedGroup<? extends DatabaseServer>> caches = new TreeMap<>();
    private final Path settings;
    private final ServerProcess service;
    private final ServerProcess feed;
    private @Nullable RocketMq brokers;
    private List<ElasticsearchCluster> clusters = List.of();
    private @Nullable ElasticsearchCluster market;

    /**
     * Starts the whole fleet in an empty directory, and waits until each group is whole and the service takes requests.
     *
     * @param layout the layout. If each server has a host of its own, so do the servers of the caches and the clusters. The service,
     *     the stream and the clients run on a host that is never cut off
     * @param progress is told of each part that is up
     */
    MemberFleet(Path work, ArenaPlan.Layout layout, Copies copies, Consumer<String> progress)
            throws IOException, SQLException, InterruptedException {
        this.work = work;
        this.copies = copies;
        this.settings = work.resolve("member.yaml");
        this.arena = Arena.open(new ArenaPlan(
                        ArenaPlan.Engine.MYSQL,
                        SERVERS,
                        work,
                        layout,
                        3,
                        "normal",
                        "lossless",
                        "redis: {durability: bounded}\n")
                .withNeighbours(Stream.of(hosts("north"), hosts("south"), servers(SECOND))
                        .flatMap(List::stream)
                        .toList()));
        this.service = program("member", "serve");
        this.feed = program("feed", "feed");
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
        hosts.add(SEARCH + (site.equals("north") ? "-1-1" : "-2-1"));
        return hosts;
    }

    private static List<String> servers(String group) {
        return IntStream.rangeClosed(1, Arena.NEIGHBOURS_MEMBERS)
                .mapToObj(i -> group + "-" + i)
                .toList();
    }

    /** Lets a server of this site take the members' writes. */
    void lead(String site) throws IOException {
        DatabaseServer wanted = arena.databases().servers().stream()
                .filter(server -> arena.siteOf(server).equals(site))
                .findFirst()
                .orElseThrow();
        arena.switchOver(wanted.name(), "this site is to be lost");
        long end = System.nanoTime() + LIMIT.toNanos();
        while (!arena.api().awaitSteady(Arena.GROUP, LIMIT).equals(wanted.name())) {
            if (System.nanoTime() - end > 0) {
                throw new IOException(wanted.name() + " doesn't become the primary");
            }
            LockSupport.parkNanos(100_000_000);
        }
        arena.makeWhole(LIMIT);
    }

    /** Cuts a whole site off from everything else. Only in the layout of sites. */
    void cutSite(String site) throws IOException {
        List<NetworkLab.Node> lost = arena.site(site);
        hosts(site).forEach(host -> lost.add(arena.node(host)));
        List<NetworkLab.Node> others = arena.network().hosts();
        others.removeAll(lost);
        arena.network().part(lost, others);
    }

    private ServerProcess program(String name, String command) {
        return new ServerProcess(
                name,
                arena.clients(),
                List.of("env", JAVA_OPTIONS, Arena.launcher("member"), "--config", settings.toString(), command),
                work.resolve(name + ".log"));
    }

    private void start(Consumer<String> progress) throws IOException, SQLException, InterruptedException {
        List<? extends DatabaseServer> second = List.of();
        if (copies != Copies.NONE) {
            // What takes longest to start comes first: whatever runs already takes processor time from it.
            clusters = arena.startClusters(SEARCH, 3, copies == Copies.ONE_CLUSTER ? 1 : CLUSTERS);
            progress.accept("the search clusters run");
            RocketMq started = new RocketMq(work.resolve("rocketmq"), arena.clients());
            brokers = started;
            started.launch();
            if (copies == Copies.WITH_MARKET) {
                market = arena.startClusters(MARKET, 4, 1).get(0);
            }
            second = arena.addNeighbour(SECOND, 9, ArenaPlan.Engine.MYSQL).servers();
            for (String centre : List.of("north", "south")) {
                caches.put(centre, arena.addNeighbour("cache-" + centre, caches.size() + 1, ArenaPlan.Engine.REDIS));
            }
            ServerProcess unused = started.master();
            progress.accept("the caches and the brokers run");
        }
        SqlServer primary = arena.awaitSteady(LIMIT);
        arena.makeWhole(LIMIT);
        makeAccount(primary);
        if (!second.isEmpty()) {
            arena.api().awaitWhole(SECOND, SERVERS, LIMIT);
            makeAccount((SqlServer) primaryOf(SECOND, second));
        }
        writeSettings(primary);
        demand("schema");
        progress.accept("the shards have their tables");
        if (copies != Copies.NONE) {
            feed.start();
        }
        if (clusters.size() == CLUSTERS) {
            clusters.get(0).openToClients(INDEX, ALIAS, true);
            arena.keepClusters(SEARCH, ALIAS, clusters);
        }
        service.start();
        awaitLine(work.resolve("member.log"), "member: http://" + SERVICE);
        for (String centre : caches.keySet()) {
            arena.api().awaitWhole("cache-" + centre, Arena.NEIGHBOURS_MEMBERS, LIMIT);
        }
        if (clusters.size() == CLUSTERS) {
            arena.api().awaitWhole(SEARCH, CLUSTERS, LIMIT);
        }
        progress.accept("the service runs");
    }

    /** Warms the service up, for callers that measure latencies. */
    void warmUp() throws IOException {
        // Java compiles what is used: the first seconds' answers would say more of that than of the servers.
        Ended warm = load(WARM_SECONDS, work.resolve("warm-up").toString());
        if (warm.code() != 0) {
            throw new IOException("member load: " + warm.said());
        }
    }

    private static void makeAccount(SqlServer primary) throws SQLException {
        primary.asRoot(
                "CREATE USER 'member'@'%' IDENTIFIED BY '" + PASSWORD + "'",
                "GRANT ALL ON `member\\_%`.* TO 'member'@'%'");
    }

    private <S extends DatabaseServer> S primaryOf(String group, List<S> servers) {
        String name = arena.api().awaitSteady(group, LIMIT);
        return servers.stream()
                .filter(server -> server.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    private void writeSettings(SqlServer primary) throws IOException {
        secret("member-credentials.yaml", "member", PASSWORD);
        secret("cache-credentials.yaml", Account.APPLICATION.user(), Account.APPLICATION.password());
        int port = primary.address().port();
        // Without copies this is a bench, which measures what a read costs the primary.
        Files.writeString(
                settings,
                copies == Copies.NONE
                        ? head(SERVICE) + group(Arena.GROUP, Arena.GROUP, port, "buckets: 0-4095, schemas: " + SHARDS)
                        : head(SERVICE)
                                + half(Arena.GROUP, port, "0-2047")
                                + half(SECOND, port, "2048-4095")
                                + copies());
    }

    private String head(String listen) {
        return """
                listen: "%s"
                dns: ["%s"]
                credentials-file: member-credentials.yaml
                groups:
                """.formatted(listen, arena.dns().address());
    }

    /**
     * One group's line in the service's settings.
     *
     * @param arbiters the arbiter's name for the group
     */
    private static String group(String name, String arbiters, int port, String more) {
        return "  %s: {writes: %s-rw.%s., port: %d, %s}\n".formatted(name, arbiters, Arena.ZONE, port, more);
    }

    private static String half(String name, int port, String buckets) {
        return group(
                name,
                name,
                port,
                "reads: %s-ro.%s., buckets: %s, schemas: %d".formatted(name, Arena.ZONE, buckets, SHARDS / 2));
    }

    private String copies() {
        String sentinels =
                arena.sentinels().stream().map(one -> "\"" + one + "\"").collect(Collectors.joining(", "));
        Endpoint first = clusters.get(0).address();
        StringBuilder text = new StringBuilder("""
                centre: north
                caches:
                  north: {sentinels: [%s], group: cache-north, credentials-file: cache-credentials.yaml}
                  south: {sentinels: [%s], group: cache-south, credentials-file: cache-credentials.yaml}
                stream: {name-servers: ["%s"]}
                search:
                  reads: "%s"
                  clusters:
                """.formatted(
                sentinels,
                sentinels,
                brokers().nameServer(),
                clusters.size() == CLUSTERS ? new Endpoint(SEARCH + "-rw." + Arena.ZONE, first.port()) : first));
        for (ElasticsearchCluster cluster : clusters) {
            text.append("    %s: {nodes: [\"%s\"]}\n".formatted(cluster.name(), cluster.address()));
        }
        if (market != null) {
            text.append("""
                        %s: {nodes: ["%s"]}
                    callers:
                      %s: {rate: %d, search: "%s"}
                    """.formatted(MARKET, market.address(), MARKET, MARKET_RATE, market.address()));
        }
        return text.toString();
    }

    /**
     * Starts one more service, without copies; it ends with the returned process. The service treats each shard as a group with a pool
     * of its own, as in a fleet, though one server is behind them all. The schemas are {@code member_SHARDS_NUMBER_0}.
     */
    ServerProcess serve(int shards, int port) throws IOException, InterruptedException {
        String listen = "127.0.0.1:" + port;
        int serversPort = primary().address().port();
        StringBuilder text = new StringBuilder(head(listen));
        for (int i = 0; i < shards; i++) {
            text.append(group(
                    "g" + i,
                    Arena.GROUP,
                    serversPort,
                    "buckets: %d-%d, schema-prefix: member_%d_%d"
                            .formatted(
                                    i * ShardMap.BUCKETS / shards,
                                    (i + 1) * ShardMap.BUCKETS / shards - 1,
                                    shards,
                                    i)));
        }
        Path file = Files.writeString(work.resolve("member-" + shards + ".yaml"), text + "connections: 4\n");
        Ended made = run(file, "schema");
        if (made.code() != 0) {
            throw new IOException("member schema: " + made.said());
        }
        Path log = work.resolve("member-" + shards + ".log");
        ServerProcess second = new ServerProcess(
                "member-" + shards,
                arena.clients(),
                List.of("env", JAVA_OPTIONS, Arena.launcher("member"), "--config", file.toString(), "serve"),
                log);
        second.start();
        awaitLine(log, "member: http://" + listen);
        return second;
    }

    /** The service's process. */
    ServerProcess service() {
        return service;
    }

    private void demand(String command) throws IOException, InterruptedException {
        Ended ended = member(command);
        if (ended.code() != 0) {
            throw new IOException("member " + command + ": " + ended.said());
        }
    }

    private void secret(String name, String user, String password) throws IOException {
        Path file = Files.createFile(
                work.resolve(name), PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(file, "user: " + user + "\npassword: " + password + "\n");
    }

    private static void awaitLine(Path log, String line) throws IOException {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (!Files.exists(log) || !Files.readString(log).contains(line)) {
            if (System.nanoTime() - end > 0) {
                throw new IOException("'" + line + "' doesn't come in " + log);
            }
            LockSupport.parkNanos(50_000_000);
        }
    }

    /** The arbiter and the members' servers. */
    Arena arena() {
        return arena;
    }

    /** The URL at which the service takes requests. */
    String url() {
        return "http://" + SERVICE;
    }

    /** The service's settings. */
    Path settings() {
        return settings;
    }

    /** The server that takes the members' writes. */
    SqlServer primary() throws IOException {
        return arena.awaitSteady(LIMIT);
    }

    /** The server that takes the writes of a centre's cache. */
    DatabaseServer cachePrimary(String centre) {
        return primaryOf(
                "cache-" + centre,
                Objects.requireNonNull(caches.get(centre), centre).servers());
    }

    /** The search cluster that the service asks. */
    ElasticsearchCluster searchPrimary() {
        return primaryOf(SEARCH, clusters);
    }

    /** Starts a search cluster again, as systemd or an operator would. */
    void startAgain(String cluster) throws IOException {
        for (ElasticsearchCluster one : clusters) {
            if (one.name().equals(cluster)) {
                one.awaitEnd(LIMIT);
                one.start();
            }
        }
    }

    /** The stream's brokers. */
    RocketMq brokers() {
        return Objects.requireNonNull(brokers, "a fleet without copies has no stream");
    }

    /** Runs a command of the program to its end. */
    Ended member(String... arguments) throws IOException, InterruptedException {
        return run(settings, arguments);
    }

    private Ended run(Path file, String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(arena.clients().enter());
        command.addAll(List.of("env", JAVA_OPTIONS, Arena.launcher("member"), "--config", file.toString()));
        command.addAll(List.of(arguments));
        return Ended.of(new ProcessBuilder(command));
    }

    /**
     * Waits until a running load has written the given number of lines into its new ledger. A strike timed by the clock could come
     * before the load's first request: on a busy machine the load needs ten seconds to start.
     */
    static void awaitLedger(String ledger, int lines, Future<?> load) throws IOException {
        Path file = Path.of(ledger);
        while (true) {
            boolean ended = load.isDone();
            if (Files.exists(file) && Files.readAllLines(file).size() >= lines) {
                return;
            }
            if (ended) {
                throw new IOException("the load has ended before its ledger had " + lines + " lines: " + ledger);
            }
            LockSupport.parkNanos(100_000_000);
        }
    }

    /** Runs clients against the service for the given number of seconds. Any thread. */
    Ended load(int seconds, String ledger) {
        return load(url(), RATE, 2, seconds, ledger);
    }

    /**
     * Runs clients against the service at the given URL. Any thread.
     *
     * @param rate bindings a second
     * @param reads the members that are read for each binding
     * @param more further options of {@code member load}
     */
    Ended load(String url, int rate, int reads, int seconds, String ledger, String... more) {
        List<String> arguments = new ArrayList<>(List.of("load", "--url", url, "--ledger", ledger));
        arguments.addAll(List.of("--rate", Integer.toString(rate), "--reads", Integer.toString(reads)));
        arguments.addAll(List.of("--seconds", Integer.toString(seconds)));
        arguments.addAll(List.of(more));
        try {
            return member(arguments.toArray(new String[0]));
        } catch (IOException e) {
            throw new IllegalStateException("member load", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("member load", e);
        }
    }

    @Override
    public void close() throws IOException {
        service.close();
        feed.close();
        if (brokers != null) {
            brokers.close();
        }
        arena.close();
    }
}
