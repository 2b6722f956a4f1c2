package org.haarbiter.testkit.cluster;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.server.DatabaseServer;

/** A healthy test cluster, with its primary and leader as of the start of a fault scenario. Not thread-safe. */
final class FaultContext {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final TestCluster cluster;
    private final Random random;
    private final DatabaseServer primary;
    private final String leader;

    FaultContext(TestCluster cluster, Random random) {
        this.cluster = cluster;
        this.random = random;
        this.primary = cluster.awaitPrimary(TIMEOUT);
        this.leader = cluster.masters().awaitLeader(TIMEOUT);
    }

    TestCluster cluster() {
        return cluster;
    }

    VirtualNetwork network() {
        return cluster.topology().network();
    }

    DatabaseServer primary() {
        return primary;
    }

    /** A random number from 0 to the given maximum. */
    long randomUpTo(int max) {
        return random.nextInt(max + 1);
    }

    /** The current primary. */
    DatabaseServer currentPrimary() {
        return cluster.awaitPrimary(TIMEOUT);
    }

    /** All members except the initial primary. */
    List<DatabaseServer> replicas() {
        List<DatabaseServer> replicas =
                new ArrayList<>(cluster.servers().group().servers());
        replicas.remove(primary);
        return replicas;
    }

    /** A random replica. */
    DatabaseServer randomReplica() {
        List<DatabaseServer> replicas = replicas();
        return replicas.get(random.nextInt(replicas.size()));
    }

    /** The name of the leader at the start of the scenario. */
    String leader() {
        return leader;
    }

    ChildProcess leaderProcess() {
        return cluster.master(leader);
    }

    List<ChildProcess> masters() {
        return cluster.masters().names().stream().map(cluster::master).toList();
    }

    VirtualNetwork.Node host(DatabaseServer server) {
        return cluster.topology().node(server.name());
    }

    VirtualNetwork.Node leaderHost() {
        return cluster.topology().node(leader);
    }

    List<VirtualNetwork.Node> masterHosts() {
        return cluster.masters().names().stream().map(cluster.topology()::node).toList();
    }

    /**
     * The primary's host and the client host in its site, so that those clients can still reach the primary during a
     * partition.
     */
    List<VirtualNetwork.Node> primaryWithClients() {
        return List.of(
                host(primary), cluster.topology().clientHost(cluster.servers().siteOf(primary)));
    }

    /**
     * The hosts of the servers and clients in the primary's site, and the leader's host. The leader is the only master
     * among them, so the other masters are a majority.
     */
    List<VirtualNetwork.Node> primarySiteWithLeader() {
        List<VirtualNetwork.Node> side =
                new ArrayList<>(cluster.topology().siteHosts(cluster.servers().siteOf(primary)));
        side.removeAll(masterHosts());
        side.add(leaderHost());
        return side;
    }

    /** All hosts in the three sites, except those on the given side. */
    List<VirtualNetwork.Node> hostsExcept(List<VirtualNetwork.Node> side) {
        List<VirtualNetwork.Node> others = new ArrayList<>();
        for (String site : TestTopology.SITES) {
            others.addAll(cluster.topology().siteHosts(site));
        }
        others.removeAll(side);
        return others;
    }

    /** Sleeps for the given time, typically while a fault is active. */
    static void sleep(long millis) {
        sleepUntil(System.nanoTime() + millis * 1_000_000L);
    }

    /** Sleeps until the given {@link System#nanoTime} deadline. */
    static void sleepUntil(long deadline) {
        while (System.nanoTime() - deadline < 0) {
            LockSupport.parkNanos(deadline - System.nanoTime());
        }
    }
}
