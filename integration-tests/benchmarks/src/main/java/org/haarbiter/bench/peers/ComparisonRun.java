package org.haarbiter.bench.peers;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.HistoryChecker;
import org.haarbiter.testkit.workload.SteadyLoad;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteHistory.Acknowledgement;

/**
 * Injects one fault into a group's first server under load. Only the clients observe the result, so the run is the same
 * for every system.
 */
final class ComparisonRun {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
    /** Below the IDs of the clients. */
    private static final long MARKER_ID = 0;

    private static final long SECOND_CLIENT_FIRST_ID = 100_000_000;
    private static final Duration PAUSE = Duration.ofSeconds(1);

    /**
     * The load beside the measured clients, in transactions or writes a second. Two cores must carry it for all three
     * servers: under more than the replicas can apply, the outage would depend on how long the load has run.
     */
    private static final int MYSQL_RATE = 100;

    private static final int MARIADB_RATE = 300;
    private static final int REDIS_RATE = 15_000;
    private static final Duration LOAD_BEFORE_FAULT = Duration.ofSeconds(10);

    /** How long a fault lasts after the failover, and how long the clients must then agree on the primary. */
    private static final Duration HOLD = Duration.ofSeconds(3);

    /** What happens to the primary. A server that has exited is not restarted, because no route leads back to it. */
    enum Fault {
        KILL,
        /** SIGSTOP of the server. */
        HANG,
        /** Its host drops all packets, and its processes are killed. */
        POWER_LOSS,
        /** Its host is cut off, together with a second client. */
        PARTITION,
        /**
         * Its host drops all packets and runs no process for 1 s, like a virtual machine that migrates. No failover is
         * needed.
         */
        PAUSE;

        String label() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    /**
     * What the clients observed.
     *
     * @param outageMillis the longest time between two acknowledged writes of the client that is not cut off
     * @param lost the acknowledged writes that the final primary lacks
     * @param twoWritersMillis from the first to the last write that an old primary acknowledged after a new one had
     *     begun to
     * @param failovers how often the primary changed
     * @param oldPrimaryExited true if its server no longer runs, because of the fault or the failover system
     */
    record Result(
            long outageMillis,
            int acknowledged,
            int lost,
            long twoWritersMillis,
            int failovers,
            boolean oldPrimaryExited) {}

    private final Testbed testbed;
    private final TestCluster cluster;
    private final DatabaseServer oldPrimary;
    private final VirtualNetwork.Node oldHost;
    private final List<RoutedClient> clients = new ArrayList<>();

    private ComparisonRun(Testbed testbed) {
        this.testbed = testbed;
        this.cluster = testbed.cluster();
        this.oldPrimary = cluster.servers().group().primary();
        this.oldHost = cluster.topology().node(oldPrimary.name());
    }

    /**
     * Runs one fault.
     *
     * @throws IllegalStateException if there is a failover before the fault, or the clients do not settle on one
     *     primary after it
     */
    static Result run(Testbed testbed, ClientRoute.Factory routes, Fault fault) throws Exception {
        ComparisonRun run = new ComparisonRun(testbed);
        long faultNanos;
        Host clientHost = run.cluster.topology().clientHost();
        int rate = switch (run.cluster.spec().engine()) {
            case MYSQL -> MYSQL_RATE;
            case MARIADB -> MARIADB_RATE;
            case REDIS -> REDIS_RATE;
            case ELASTICSEARCH -> throw new IllegalArgumentException("The comparison has no load for Elasticsearch.");
        };
        try (SteadyLoad load = new SteadyLoad(clientHost, run.oldPrimary, rate)) {
            // The replicas must not start with the backlog of the load's tables.
            run.cluster.servers().awaitReplicas(run.oldPrimary, MARKER_ID);
            run.startClient(routes, clientHost, 1);
            if (fault == Fault.PARTITION) {
                run.startClient(routes, run.oldHost, SECOND_CLIENT_FIRST_ID);
            }
            load.sustain(LOAD_BEFORE_FAULT);
            run.awaitSteadyWrites();
            faultNanos = System.nanoTime();
            run.inject(fault);
            run.awaitOnePrimary();
        } finally {
            run.clients.forEach(RoutedClient::close);
        }
        return run.evaluate(faultNanos);
    }

    private void startClient(ClientRoute.Factory routes, Host host, long firstId) throws Exception {
        clients.add(new RoutedClient(routes.open(host), host, firstId));
    }

    private void awaitSteadyWrites() throws InterruptedException {
        await(
                "the clients write",
                () -> clients.stream().allMatch(client -> client.acknowledged() >= 2 * RoutedClient.WRITES_PER_SECOND));
        // At random, or the fault would always hit the same phase of a system's polling.
        TimeUnit.MILLISECONDS.sleep(ThreadLocalRandom.current().nextLong(testbed.pollMillis()));
        if (!acks().stream().allMatch(ack -> ack.server().equals(oldPrimary.address()))) {
            throw new IllegalStateException("the group failed over before the fault");
        }
    }

    private void inject(Fault fault) throws IOException, InterruptedException {
        switch (fault) {
            case KILL -> {
                oldPrimary.kill9();
                awaitFailover();
            }
            case HANG -> {
                oldPrimary.freeze();
                holdAfterFailover();
                oldPrimary.thaw();
            }
            case POWER_LOSS -> {
                setIsolated(true);
                oldHost.signalAll("KILL");
                awaitFailover();
            }
            case PARTITION -> {
                setIsolated(true);
                holdAfterFailover();
                setIsolated(false);
            }
            case PAUSE -> pause();
        }
    }

    private void pause() throws IOException, InterruptedException {
        setIsolated(true);
        oldHost.signalAll("STOP");
        TimeUnit.MILLISECONDS.sleep(PAUSE.toMillis());
        setIsolated(false);
        oldHost.signalAll("CONT");
        // A failover may still follow, and a watchdog may kill an agent.
        long resumedNanos = System.nanoTime();
        while (System.nanoTime() - resumedNanos < HOLD.toNanos()) {
            TimeUnit.MILLISECONDS.sleep(POLL_INTERVAL.toMillis());
            testbed.restartExitedServices();
        }
    }

    private void setIsolated(boolean isolated) throws IOException {
        cluster.servers().setIsolated(oldPrimary.name(), isolated);
    }

    private void awaitFailover() {
        long sinceNanos = System.nanoTime();
        await(
                "another server acknowledges a write",
                () -> !List.of(oldPrimary.address()).containsAll(clients.get(0).serversSince(sinceNanos)));
    }

    private void holdAfterFailover() throws InterruptedException {
        awaitFailover();
        TimeUnit.MILLISECONDS.sleep(HOLD.toMillis());
    }

    private void awaitOnePrimary() throws InterruptedException {
        TimeUnit.MILLISECONDS.sleep(HOLD.toMillis());
        await("all clients write to one server", () -> {
            long nowNanos = System.nanoTime();
            List<HostPort> recent = clients.get(0).serversSince(nowNanos - HOLD.toNanos());
            // The first client must be writing now, or its outage would be cut short.
            return recent.size() == 1
                    && !clients.get(0)
                            .serversSince(nowNanos - POLL_INTERVAL.toNanos())
                            .isEmpty()
                    && clients.stream()
                            .allMatch(client -> recent.containsAll(client.serversSince(nowNanos - HOLD.toNanos())));
        });
    }

    private void await(String description, Callable<Boolean> condition) {
        if (!Polling.becomesTrue(TIMEOUT, POLL_INTERVAL, condition)) {
            throw new IllegalStateException(
                    "waited " + TIMEOUT.toSeconds() + " s in vain until " + description + "; the clients' last errors: "
                            + clients.stream().map(RoutedClient::lastError).toList());
        }
    }

    private List<Acknowledgement> acks() {
        return clients.stream()
                .flatMap(client -> client.history().acks().stream())
                .toList();
    }

    private Result evaluate(long faultNanos) throws IOException {
        WriteHistory history = clients.get(0).history();
        List<HostPort> primaries = new ArrayList<>(
                history.acks().stream().map(Acknowledgement::server).distinct().toList());
        HostPort last = history.acks().get(history.acks().size() - 1).server();
        if (!last.equals(primaries.getLast())) {
            primaries.add(last);
        }
        List<Acknowledgement> acks = acks();
        HistoryChecker.CheckResult check = HistoryChecker.check(
                primaries,
                acks,
                List.of(),
                List.of(),
                cluster.servers()
                        .dataClient()
                        .storedIds(cluster.servers().group().serverAt(last), 1),
                false);
        long lastBeforeNanos = history.acks().stream()
                .map(Acknowledgement::ackedNanos)
                .filter(nanos -> nanos - faultNanos < 0)
                .reduce((earlier, later) -> later)
                .orElseThrow();
        return new Result(
                Math.round(history.between(lastBeforeNanos, System.nanoTime()).maxGapMillis()),
                check.acknowledged(),
                check.lost().size(),
                (long) Math.ceil(check.overlapMillis()),
                primaries.size() - 1,
                !oldPrimary.isAlive());
    }
}
