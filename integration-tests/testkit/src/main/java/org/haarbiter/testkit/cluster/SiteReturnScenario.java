package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;

/**
 * Real MySQL and MariaDB groups lose the site of their primaries under load. The site returns with errant transactions,
 * and the arbiter rebuilds its members without a command. Needs root. Not thread-safe.
 *
 * <p>The MySQL group has a replica in the lost site too. It receives commits that lack their second ack, so it diverges
 * without a crash.
 */
public final class SiteReturnScenario {
    /** The fleet's bandwidth limit, in MiB/s. There is one slot. */
    public static final int MAX_MIB_PER_SECOND = 16;

    private static final Duration TIMEOUT = Duration.ofMinutes(5);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);
    private static final double MIB = 1 << 20;

    /** Allows for packet headers and the poll interval. */
    private static final double BANDWIDTH_TOLERANCE = 1.25;

    private record LoadedGroup(String name, List<SqlServer> servers, List<SqlServer> north, WriteWorkload load) {}

    /** The bytes that a host had received and read at a time. */
    private record Sample(long nanos, long bytes) {}

    private final TestCluster cluster;
    private final Consumer<String> out;
    private final List<LoadedGroup> groups = new ArrayList<>();
    private final Map<String, List<Sample>> received = new TreeMap<>();
    private final List<String> violations = new ArrayList<>();
    private long returnedAtMillis;

    private SiteReturnScenario(TestCluster cluster, Consumer<String> out) {
        this.cluster = cluster;
        this.out = out;
    }

    /**
     * Runs the scenario in an empty directory.
     *
     * @param groupCount one MySQL group of four members; the others are MariaDB groups of three
     * @param dataMib the size of a table that each group gets first
     * @param out receives the progress and the measurements, line by line
     * @return the violations; empty if all checks passed
     */
    public static List<String> run(int groupCount, int dataMib, Path workDir, String profile, Consumer<String> out)
            throws IOException, SQLException {
        List<String> mariadbGroups = new ArrayList<>();
        List<String> hosts = new ArrayList<>();
        for (int i = 1; i < groupCount; i++) {
            String name = "maria" + i;
            mariadbGroups.add(name);
            hosts.addAll(List.of(name + "-1", name + "-2", name + "-3"));
        }
        String settings =
                "rebuild: {policy: automatic, max-concurrent: 1, max-mib-per-second: " + MAX_MIB_PER_SECOND + "}\n";
        TestClusterSpec spec = new TestClusterSpec(
                TestClusterSpec.Engine.MYSQL,
                4,
                workDir,
                TestClusterSpec.Layout.SITES,
                3,
                profile,
                "lossless",
                settings);
        try (TestCluster cluster = TestCluster.open(spec.withExtraHosts(hosts))) {
            SiteReturnScenario scenario = new SiteReturnScenario(cluster, out);
            try {
                scenario.startGroups(mariadbGroups);
                scenario.fill(dataMib);
                scenario.loseSite();
                scenario.returnSite();
            } finally {
                scenario.groups.forEach(group -> group.load().close());
            }
            scenario.checkRebuilds();
            for (LoadedGroup group : scenario.groups) {
                scenario.checkData(group);
            }
            return scenario.violations;
        }
    }

    private void startGroups(List<String> mariadbGroups) throws IOException {
        Map<String, List<SqlServer>> servers = new TreeMap<>();
        servers.put(TestCluster.GROUP, cluster.servers().sqlGroup().servers());
        for (String name : mariadbGroups) {
            servers.put(
                    name,
                    cluster.prepareGroup(name, servers.size(), TestClusterSpec.Engine.MARIADB).servers().stream()
                            .map(SqlServer.class::cast)
                            .toList());
            // A MariaDB failover must seal every replica.
            Path file = cluster.agents().configFile(name + "-2");
            Files.writeString(file, Files.readString(file).replace("site: north", "site: south"));
            for (int i = 1; i <= TestCluster.EXTRA_GROUP_MEMBERS; i++) {
                cluster.agent(name + "-" + i).start();
            }
        }
        servers.forEach((name, members) -> {
            cluster.api().awaitRecovered(name, members.size(), TIMEOUT);
            WriteWorkload load = WriteWorkload.start(
                    new WriteWorkload.DnsName(
                            cluster.dns().server().address(), name + "-rw." + TestCluster.ZONE + ".", TestServers.PORT),
                    WriteWorkload.Config.of(2, 50).withHost(cluster.topology().clientHost()));
            groups.add(new LoadedGroup(name, members, members.subList(0, members.size() / 2), load));
        });
        groups.forEach(group -> group.load().awaitAcknowledged(50, TIMEOUT));
    }

    private void fill(int dataMib) throws SQLException {
        for (LoadedGroup group : groups) {
            List<String> statements =
                    new ArrayList<>(List.of("CREATE TABLE app.padding (id INT PRIMARY KEY, data LONGBLOB)"));
            for (int i = 0; i < dataMib; i++) {
                statements.add("INSERT INTO app.padding VALUES (" + i + ", REPEAT('x', 1048576))");
            }
            group.north().get(0).executeAsRoot(statements.toArray(String[]::new));
            for (SqlServer server : group.servers()) {
                Polling.await(server.name() + " has the table", TIMEOUT)
                        .pollInterval(POLL_INTERVAL)
                        .ignoreExceptionsInstanceOf(SQLException.class)
                        .until(() -> server.queryAsRoot("SELECT COUNT(*) FROM app.padding")
                                .equals(Integer.toString(dataMib)));
            }
        }
    }

    /** The clients still reach the lost site, so its primaries log commits that are never acknowledged. */
    private void loseSite() throws IOException {
        VirtualNetwork network = cluster.topology().network();
        List<VirtualNetwork.Node> lost = cluster.topology().siteHosts("north");
        groups.stream()
                .filter(group -> !group.name().equals(TestCluster.GROUP))
                .forEach(group -> lost.add(network.host(group.north().get(0).name())));
        List<VirtualNetwork.Node> others = network.hosts();
        others.removeAll(lost);
        others.removeIf(cluster.topology().clientHost()::equals);
        long lostNanos = System.nanoTime();
        network.partition(lost, others);
        out.accept("site north is lost, with the primaries of " + groups.size() + " groups");
        for (LoadedGroup group : groups) {
            SqlServer oldPrimary = group.north().get(0);
            group.load().awaitOutageEnd(lostNanos, oldPrimary.address(), TIMEOUT);
            // The master in the lost site may still name the old primary until it steps down.
            String primary = Polling.await(group.name() + " is steady with a new primary", TIMEOUT)
                    .pollInterval(POLL_INTERVAL)
                    .until(
                            () -> cluster.api().awaitSteady(group.name(), TIMEOUT),
                            name -> !name.equals(oldPrimary.name()));
            out.accept(group.name() + " has failed over to " + primary);
            if (!group.name().equals(TestCluster.GROUP)) {
                diverge(oldPrimary);
            }
        }
    }

    /**
     * Gives a fenced MariaDB primary an errant transaction. It would otherwise drop its waiting commits, and need no
     * rebuild.
     */
    private static void diverge(SqlServer oldPrimary) {
        Polling.await(oldPrimary.name() + " is fenced", TIMEOUT)
                .pollInterval(POLL_INTERVAL)
                .ignoreExceptionsInstanceOf(SQLException.class)
                .until(() -> oldPrimary
                        .queryAsRoot("SELECT @@global.read_only OR @@global.init_connect<>''")
                        .equals("1"));
        // The fence may still reset a new connection.
        Polling.await(oldPrimary.name() + " has an errant row", TIMEOUT)
                .pollInterval(POLL_INTERVAL)
                .ignoreExceptionsInstanceOf(SQLException.class)
                .until(() -> {
                    oldPrimary.executeAsRoot(
                            "SET GLOBAL rpl_semi_sync_master_enabled=0",
                            "REPLACE INTO app.padding VALUES (-1, 'errant')");
                    return true;
                });
    }

    private void returnSite() throws IOException {
        cluster.topology().network().healAll();
        long returnedNanos = System.nanoTime();
        returnedAtMillis = System.currentTimeMillis();
        out.accept("site north is back");
        List<LoadedGroup> pending = new ArrayList<>(groups);
        Polling.await("every group has all its members", TIMEOUT)
                .pollInterval(POLL_INTERVAL)
                .until(() -> {
                    for (LoadedGroup group : List.copyOf(pending)) {
                        GroupView view = cluster.api().group(group.name());
                        if (view != null
                                && ArbiterApi.isRecovered(view, group.servers().size())) {
                            pending.remove(group);
                            long now = System.nanoTime();
                            out.accept(String.format(
                                    Locale.ROOT,
                                    "%s has full redundancy after %.1f s; its longest gap between writes meanwhile was %.0f ms",
                                    group.name(),
                                    (now - returnedNanos) / 1e9,
                                    group.load()
                                            .history()
                                            .between(returnedNanos, now)
                                            .maxGapMillis()));
                        } else if (view != null) {
                            watch(group, view);
                        }
                    }
                    return pending.isEmpty();
                });
    }

    /**
     * Samples the traffic of a member that is being rebuilt. Like systemd, restarts an old primary that its agent has
     * killed.
     */
    private void watch(LoadedGroup group, GroupView view) throws IOException {
        for (SqlServer server : group.north()) {
            if (view.members().stream()
                    .anyMatch(member ->
                            member.name().equals(server.name()) && member.role().equals("rebuilt"))) {
                received.computeIfAbsent(server.name(), name -> new ArrayList<>())
                        .add(sample(server));

            } else if (!server.isAlive()) {
                server.restart();
            }
        }
    }

    private Sample sample(SqlServer server) throws IOException {
        Path net = Path.of("/proc/" + cluster.agent(server.name()).pid() + "/net");
        for (String line : Files.readAllLines(net.resolve("dev"))) {
            String[] fields = line.strip().split("[: ]+", -1);
            if (fields[0].equals("eth0")) {
                return new Sample(System.nanoTime(), Long.parseLong(fields[1]) - unreadBytes(net));
            }
        }
        throw new IOException("the host of " + server.name() + " has no eth0");
    }

    /**
     * The bytes in a host's TCP receive buffers. A throttle paces the reads, and the kernel may buffer tens of MiB
     * ahead of them.
     */
    private static long unreadBytes(Path net) throws IOException {
        long bytes = 0;
        for (Path table : List.of(net.resolve("tcp"), net.resolve("tcp6"))) {
            List<String> lines = Files.exists(table) ? Files.readAllLines(table) : List.of();
            for (int i = 1; i < lines.size(); i++) {
                // The fifth column is tx_queue:rx_queue, in hexadecimal.
                String queues = lines.get(i).strip().split(" +", -1)[4];
                bytes += Long.parseLong(queues.substring(queues.indexOf(':') + 1), 16);
            }
        }
        return bytes;
    }

    private void checkRebuilds() throws IOException {
        List<EventView> events = new ArrayList<>(cluster.api().events());
        events.sort(Comparator.comparingLong(EventView::index));
        List<String> running = new ArrayList<>();
        List<String> rebuiltGroups = new ArrayList<>();
        for (EventView event : events) {
            String member = event.details().getOrDefault("member", "");
            if (event.kind().startsWith("rebuild-")
                    || (event.kind().equals("member-rejoined") && running.contains(member))) {
                out.accept(String.format(
                        Locale.ROOT,
                        "%5.1f s  %s: %s",
                        (event.timestampMillis() - returnedAtMillis) / 1e3,
                        event.actor(),
                        event.message()));
            }
            if (event.kind().equals("rebuild-started")) {
                check(running.isEmpty(), member + " was rebuilt at the same time as " + running);
                running.add(member);
                rebuiltGroups.add(event.group());
            } else if (event.kind().equals("member-rejoined") || event.kind().equals("rebuild-ended")) {
                running.remove(member);
            }
        }
        groups.forEach(
                group -> check(rebuiltGroups.contains(group.name()), "no member of " + group.name() + " was rebuilt"));
        for (Map.Entry<String, List<Sample>> member : received.entrySet()) {
            checkBandwidth(member.getKey(), member.getValue());
            Path directory = cluster.agents().configFile(member.getKey()).resolveSibling("state/errant-transactions");
            try (Stream<Path> files = Files.isDirectory(directory) ? Files.list(directory) : Stream.empty()) {
                check(
                        files.anyMatch(file -> file.toString().endsWith(".sql")),
                        "the errant transactions of " + member.getKey() + " were not saved");
            }
        }
    }

    /** Measures from the last sample before the transfer to the first one after it. */
    private void checkBandwidth(String member, List<Sample> samples) throws IOException {
        Sample first = samples.get(0);
        Sample last = samples.getLast();
        Sample start = samples.stream()
                .filter(sample -> sample.bytes() - first.bytes() < MIB)
                .reduce(first, (a, b) -> b);
        Sample end = samples.stream()
                .filter(sample -> last.bytes() - sample.bytes() < MIB)
                .findFirst()
                .orElse(last);
        Sample middle = samples.stream()
                .filter(sample -> 2 * sample.bytes() <= start.bytes() + end.bytes())
                .reduce(start, (a, b) -> b);
        String message = String.format(
                Locale.ROOT,
                "%s received %.0f MiB at %.1f MiB/s, the second half at %.1f MiB/s (the limit is %d)",
                member,
                (end.bytes() - start.bytes()) / MIB,
                mibPerSecond(start, end),
                mibPerSecond(middle, end),
                MAX_MIB_PER_SECOND);
        out.accept(message);
        // MySQL's throttle starts with a burst that grows with the machine's speed, so only its setting is checked.
        boolean throttled = Files.readString(cluster.agents().configFile(member).resolveSibling("log"))
                .contains("SET GLOBAL clone_max_network_bandwidth=" + MAX_MIB_PER_SECOND);
        check(throttled || mibPerSecond(start, end) <= MAX_MIB_PER_SECOND * BANDWIDTH_TOLERANCE, message);
    }

    private static double mibPerSecond(Sample from, Sample to) {
        return (to.bytes() - from.bytes()) / MIB / ((to.nanos() - from.nanos()) / 1e9);
    }

    private void checkData(LoadedGroup group) throws IOException {
        SqlServer primary =
                TestServers.findByName(group.servers(), cluster.api().awaitSteady(group.name(), TIMEOUT));
        for (SqlServer server : group.servers()) {
            Polling.await(server.name() + " has the data of " + primary.name(), TIMEOUT)
                    .pollInterval(POLL_INTERVAL)
                    .until(() -> checksum(server).equals(checksum(primary)));
        }
        int lost = group.load().findLostWrites(primary).size();
        String message =
                group.name() + ": equal checksums on " + group.servers().size() + " members, " + lost + " of "
                        + group.load().history().ids().size() + " acknowledged writes lost";
        out.accept(message);
        check(lost == 0, message);
    }

    private static String checksum(SqlServer server) throws SQLException {
        try (Connection connection = server.connectAsRoot();
                Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery("CHECKSUM TABLE app.writes")) {
            return rows.next() ? String.valueOf(rows.getString("Checksum")) : "";
        }
    }

    private void check(boolean condition, String violation) {
        if (!condition) {
            violations.add(violation);
        }
    }
}
