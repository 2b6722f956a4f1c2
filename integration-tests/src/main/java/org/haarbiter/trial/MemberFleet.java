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
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.lab.Account;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.lab.ElasticsearchCluster;
import org.haarbiter.lab.NetworkLab;
import org.haarbiter.lab.ReplicatedGroup;
import org.haarbiter.lab.RocketMq;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * The member data path as a user runs it: an arbiter with a group of MySQL servers for the members, a group of Redis servers for each of two
 * centres, and a group of two Elasticsearch clusters; RocketMQ between them, the service, and what feeds the copies. Everything is on this
 * machine. One thread.
 */
final class MemberFleet implements AutoCloseable {
    /** A laptop has one group for all 16 shards. */
    static final int SERVERS = 3;

    /** The group of search clusters. */
    static final String SEARCH = "search";

    /** A search cluster that the arbiter doesn't keep: it is for callers who may not hurt the others. */
    static final String MARKET = "market";

    /** What stands beside the members' servers. */
    enum Copies {
        NONE,
        /** A cache in each centre, two search clusters, and the stream that feeds them. */
        USUAL,
        /** And {@link #MARKET}. */
        WITH_MARKET
    }

    private static final int SHARDS = 16;
    private static final String SERVICE = "127.0.0.1:18080";
    private static final String PASSWORD = "lab-member";
    private static final String INDEX = "members-1";
    private static final String ALIAS = "members";
    private static final int CLUSTERS = 2;
    /** Of a program that runs for a minute, the better compiler would take more than it gives. */
    private static final String JAVA_OPTIONS = "HA_ARBITER_JAVA_OPTIONS=-XX:TieredStopAtLevel=1";

    private static final int WARM_SECONDS = 8;

    /** Searches a second that {@link #MARKET} may ask for. */
    static final int MARKET_RATE = 20;

    /** Bindings a second: more than 30 processes share this machine. */
    static final int RATE = 30;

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
     * Starts all of it, in an empty directory, and waits until each group is whole and the service takes requests.
     *
     * @param layout where each server has a host of its own, so have the caches' and the clusters'; the service, the stream and the clients are where
     *     nobody is cut off
     */
    MemberFleet(Path work, ArenaPlan.Layout layout, Copies copies)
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
                .withNeighbours(Stream.of(hosts("north"), hosts("south"))
                        .flatMap(List::stream)
                        .toList()));
        this.service = program("member", "serve");
        this.feed = program("feed", "feed");
        try {
            start();
        } catch (IOException | SQLException | InterruptedException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** The hosts of a site's cache and search cluster. */
    private static List<String> hosts(String site) {
        List<String> hosts = new ArrayList<>();
        for (int i = 1; i <= Arena.NEIGHBOURS_MEMBERS; i++) {
            hosts.add("cache-" + site + "-" + i);
        }
        hosts.add(SEARCH + (site.equals("north") ? "-1-1" : "-2-1"));
        return hosts;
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

    private void start() throws IOException, SQLException, InterruptedException {
        if (copies != Copies.NONE) {
            startCopies();
        }
        SqlServer primary = arena.awaitSteady(LIMIT);
        arena.makeWhole(LIMIT);
        primary.asRoot(
                "CREATE USER 'member'@'%' IDENTIFIED BY '" + PASSWORD + "'",
                "GRANT ALL ON `member\\_%`.* TO 'member'@'%'");
        writeSettings(primary);
        demand("schema");
        if (copies != Copies.NONE) {
            keepCopies();
        }
        service.start();
        awaitLine(work.resolve("member.log"), "member: http://" + SERVICE);
        for (String centre : caches.keySet()) {
            arena.api().awaitWhole("cache-" + centre, Arena.NEIGHBOURS_MEMBERS, LIMIT);
        }
        if (copies != Copies.NONE) {
            arena.api().awaitWhole(SEARCH, CLUSTERS, LIMIT);
        }
        // Java compiles what is used: the first seconds' answers would say more of that than of the servers.
        Ended warm = load(WARM_SECONDS, work.resolve("warm-up").toString());
        if (warm.code() != 0) {
            throw new IOException("member load: " + warm.said());
        }
    }

    private void startCopies() throws IOException {
        RocketMq started = new RocketMq(work.resolve("rocketmq"), arena.clients());
        brokers = started;
        started.start();
        for (String centre : List.of("north", "south")) {
            caches.put(centre, arena.addNeighbour("cache-" + centre, caches.size() + 1, ArenaPlan.Engine.REDIS));
        }
        clusters = arena.startClusters(SEARCH, caches.size() + 1, CLUSTERS);
        if (copies == Copies.WITH_MARKET) {
            market = arena.startClusters(MARKET, caches.size() + 2, 1).get(0);
        }
    }

    private void keepCopies() throws IOException {
        feed.start();
        clusters.get(0).openToClients(INDEX, ALIAS, true);
        arena.keepClusters(SEARCH, ALIAS, clusters);
    }

    private void writeSettings(SqlServer primary) throws IOException {
        secret("member-credentials.yaml", "member", PASSWORD);
        secret("cache-credentials.yaml", Account.APPLICATION.user(), Account.APPLICATION.password());
        Files.writeString(
                settings, shards(SERVICE, primary, "member", SHARDS) + (copies == Copies.NONE ? "" : copies()));
    }

    private String shards(String listen, SqlServer primary, String prefix, int schemas) {
        return """
                listen: "%s"
                dns: ["%s"]
                credentials-file: member-credentials.yaml
                groups:
                  members: {writes: %s, %sport: %d, buckets: 0-4095, schemas: %d, schema-prefix: %s}
                """.formatted(
                        listen,
                        arena.dns().address(),
                        arena.writeName(),
                        // Without copies this is a bench, which measures what a read costs the primary.
                        copies == Copies.NONE ? "" : "reads: " + arena.readName() + ", ",
                        primary.address().port(),
                        schemas,
                        prefix);
    }

    private String copies() {
        String sentinels =
                arena.sentinels().stream().map(one -> "\"" + one + "\"").collect(Collectors.joining(", "));
        return """
                centre: north
                caches:
                  north: {sentinels: [%s], group: cache-north, credentials-file: cache-credentials.yaml}
                  south: {sentinels: [%s], group: cache-south, credentials-file: cache-credentials.yaml}
                stream: {name-servers: ["%s"]}
                search:
                  reads: "%s"
                  clusters:
                    %s: {nodes: ["%s"]}
                    %s: {nodes: ["%s"]}
                """.formatted(
                                sentinels,
                                sentinels,
                                brokers().nameServer(),
                                new Endpoint(
                                        SEARCH + "-rw." + Arena.ZONE,
                                        clusters.get(0).address().port()),
                                clusters.get(0).name(),
                                clusters.get(0).address(),
                                clusters.get(1).name(),
                                clusters.get(1).address())
                + (market == null
                        ? ""
                        : """
                    %s: {nodes: ["%s"]}
                callers:
                  %s: {rate: %d, search: "%s"}
                """.formatted(MARKET, market.address(), MARKET, MARKET_RATE, market.address()));
    }

    /** One more service, for as many schemas in the members' group, without copies; it ends with the one that is given back. */
    ServerProcess serve(int schemas, int port) throws IOException, InterruptedException {
        String listen = "127.0.0.1:" + port;
        Path file = work.resolve("member-" + schemas + ".yaml");
        Files.writeString(file, shards(listen, primary(), "member_" + schemas, schemas));
        Ended made = run(file, "schema");
        if (made.code() != 0) {
            throw new IOException("member schema: " + made.said());
        }
        Path log = work.resolve("member-" + schemas + ".log");
        ServerProcess second = new ServerProcess(
                "member-" + schemas,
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

    /** Where the service takes requests. */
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
        String name = arena.api().awaitSteady("cache-" + centre, LIMIT);
        return Objects.requireNonNull(caches.get(centre), centre).servers().stream()
                .filter(server -> server.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    /** The search cluster that the service asks. */
    ElasticsearchCluster searchPrimary() {
        String name = arena.api().awaitSteady(SEARCH, LIMIT);
        return clusters.stream()
                .filter(cluster -> cluster.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    /** As systemd would do, or a person. */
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

    /** Clients at the service, for so many seconds. Any thread. */
    Ended load(int seconds, String ledger) {
        return load(url(), RATE, 2, seconds, ledger);
    }

    /**
     * The same at any service. Any thread.
     *
     * @param rate bindings a second
     * @param reads members read for each of these
     * @param more options of {@code member load}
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
