package org.haarbiter.testkit.chaos;

import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.VirtualNetwork.Node;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.server.ChildServer;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.LoadToolRunner;

/**
 * A test cluster whose hosts restart their processes, and the faults that can hit it. Faults may be injected from any
 * thread.
 */
final class ChaosCluster implements AutoCloseable {
    private static final Duration SETUP_TIMEOUT = Duration.ofMinutes(2);
    private static final int LOSS_PERCENT = 30;
    private static final int SUPERVISION_MILLIS = 50;

    private final TestCluster cluster;
    private final Map<String, SupervisedHost> hosts = new TreeMap<>();
    private final ScheduledExecutorService supervisor =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("supervisor"));
    private final Future<?> supervision;

    private boolean hasTables;

    /** Takes over a cluster with disks, or its control. */
    ChaosCluster(TestCluster cluster) {
        this.cluster = cluster;
        cluster.masters().names().forEach(name -> hosts.put(name, SupervisedHost.ofMaster(cluster, name)));
        for (DatabaseServer server : cluster.servers().group().servers()) {
            hosts.put(server.name(), SupervisedHost.ofMember(cluster, (ChildServer) server));
        }
        supervision = supervisor.scheduleWithFixedDelay(this::supervise, 0, SUPERVISION_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void supervise() {
        try {
            for (SupervisedHost host : hosts.values()) {
                host.supervise();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    TestCluster cluster() {
        return cluster;
    }

    /** Creates the tables of the {@link BackgroundJobs}, and waits until each member has them. */
    void createTables() throws IOException {
        DatabaseServer primary = cluster.hasArbiter()
                ? cluster.awaitPrimary(SETUP_TIMEOUT)
                : cluster.servers().group().primary();
        new LoadToolRunner(cluster.topology().clientHost()).createTables(primary.address());
        hasTables = true;
        String expected = tableChecksums(primary);
        for (DatabaseServer server : cluster.servers().group().servers()) {
            Polling.await(server + " has the tables", SETUP_TIMEOUT)
                    .pollInterval(Duration.ofMillis(500))
                    .ignoreExceptionsInstanceOf(IOException.class)
                    .until(() -> tableChecksums(server), expected::equals);
        }
    }

    /** Continues a summary of a server's data; empty without those tables. */
    String tableChecksums(DatabaseServer server) throws IOException {
        return hasTables ? ", sysbench tables " + LoadToolRunner.checksums((SqlServer) server) : "";
    }

    /** True if all processes of the other hosts run. Throws if one could not be started. */
    boolean isUpExcept(Set<String> lostHosts) throws ExecutionException, InterruptedException {
        if (supervision.isDone()) {
            supervision.get();
        }
        return hosts.keySet().stream()
                .allMatch(name -> lostHosts.contains(name) || host(name).isUp());
    }

    /** The latest process of each server. */
    List<Long> serverPids() {
        return cluster.servers().group().servers().stream()
                .map(server -> ((ChildServer) server).process().pid())
                .toList();
    }

    List<String> takeUnexpectedExits() {
        return hosts.values().stream()
                .flatMap(host -> host.takeUnexpectedExits().stream())
                .toList();
    }

    /**
     * Injects a fault, and returns the action that heals it.
     *
     * @param notes receives what did not take effect because of another fault
     */
    Closeable inject(ScheduledFault fault, EpisodeRoles roles, Consumer<String> notes) throws IOException {
        List<Node> side = nodes(roles.hosts(fault.target()));
        List<Node> masters = nodes(roles.masters());
        List<Node> members = nodes(roles.members());
        List<Node> everything = cluster.topology().network().hosts();
        everything.remove((Node) cluster.topology().clientHost());
        // Clients are cut off only with their site. One that still reaches a partitioned server can reveal a second
        // writer.
        List<Node> others = fault.target().isSite()
                ? everything
                : Stream.concat(masters.stream(), members.stream()).toList();
        String name = side.get(0).name();
        return switch (fault.kind()) {
            case KILL -> host(name).kill();
            case HANG -> host(name).hang(fault.isLasting());
            case PAUSE, POWER_OFF -> stopHosts(side, everything, fault.kind() == ScheduledFault.Kind.PAUSE);
            case RESTART -> {
                disconnectMysqlClients(name, notes);
                host(name).restart();
                yield () -> {};
            }
            case SHUTDOWN -> host(name).shutDown();
            case DISK_FULL -> host(name).fillDisks();
            case KILL_AGENT -> {
                host(name).killAgent();
                yield () -> {};
            }
            case RESTART_AGENT -> host(name).stopAgent();
            case SWITCHOVER -> {
                requestSwitchover(notes);
                yield () -> {};
            }
            case ISOLATE -> drop(side, except(others, side), true, 100);
            case DROP_INBOUND -> drop(except(others, side), side, false, 100);
            case DROP_OUTBOUND -> drop(side, except(others, side), false, 100);
            case CUT_MEMBERS -> drop(side, except(members, side), true, 100);
            case CUT_MASTERS -> drop(side, except(masters, side), true, 100);
            case CUT_LINK -> drop(side, nodes(roles.hosts(ScheduledFault.Target.OTHER_SITE)), true, 100);
            case PACKET_LOSS -> drop(side, except(others, side), true, LOSS_PERCENT);
        };
    }

    private List<Node> nodes(List<String> names) {
        return names.stream().map(cluster.topology()::node).toList();
    }

    /** The network goes first and returns last, so that no process reports the fault and no connection is reset. */
    private Closeable stopHosts(List<Node> side, List<Node> everything, boolean pause) throws IOException {
        Deque<Closeable> repairs = new ArrayDeque<>();
        repairs.push(drop(side, everything, true, 100));
        for (Node node : side) {
            SupervisedHost host = hosts.get(node.name());
            if (host != null) {
                repairs.push(pause ? host.pause() : host.powerOff());
            }
        }
        return () -> {
            for (Closeable repair : repairs) {
                repair.close();
            }
        };
    }

    /** As {@code conf/servers/mysql-stop.conf} does, whose failure does not prevent the stop either. */
    private void disconnectMysqlClients(String name, Consumer<String> notes) {
        if (cluster.hasArbiter()
                && !cluster.masters().names().contains(name)
                && cluster.database(name) instanceof MysqlServer server) {
            try {
                server.executeAsRoot("SET GLOBAL offline_mode=1");
            } catch (SQLException e) {
                notes.accept("the stop command of " + name + " failed with SQLSTATE " + e.getSQLState());
            }
        }
    }

    private synchronized void requestSwitchover(Consumer<String> notes) {
        try {
            cluster.switchOver("", "chaos test");
        } catch (IOException e) {
            notes.accept("no switchover: " + e.getMessage());
        }
    }

    private Closeable drop(List<Node> senders, List<Node> receivers, boolean bothWays, int percent) throws IOException {
        return cluster.topology().network().dropUntilClosed(senders, receivers, bothWays, percent);
    }

    private static List<Node> except(List<Node> nodes, List<Node> excluded) {
        return nodes.stream().filter(node -> !excluded.contains(node)).toList();
    }

    private SupervisedHost host(String name) {
        return Objects.requireNonNull(hosts.get(name), name);
    }

    /** Kills everything on the hosts, including hooks and the programs of a rebuild. Keeps the logs. */
    @Override
    public void close() throws IOException {
        supervisor.shutdown();
        try (cluster) {
            for (SupervisedHost host : hosts.values()) {
                host.powerOff();
            }
        }
    }
}
