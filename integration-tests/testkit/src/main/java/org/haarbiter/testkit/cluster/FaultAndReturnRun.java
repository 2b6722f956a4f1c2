package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.DataClient;
import org.haarbiter.testkit.DatabaseServer;
import org.haarbiter.testkit.HistoryChecker;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.WriteHistory;
import org.haarbiter.testkit.WriteHistory.Acknowledgement;
import org.haarbiter.testkit.WriteWorkload;
import org.jspecify.annotations.Nullable;

/**
 * Fails a group's first server under load, and brings it back after the failover. Only the clients observe the result. They try every
 * member, so the run is the same under any HA system. Needs separate hosts.
 */
public final class FaultAndReturnRun {
    /** The time allowed for a failover. */
    public static final Duration FAILOVER_TIMEOUT = Duration.ofSeconds(60);

    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
    private static final int CONNECTIONS = 4;
    private static final int WRITES_PER_SECOND = 200;
    private static final long SECOND_CLIENT_FIRST_ID = 100_000_000;
    private static final int PAUSE_MILLIS = 200;

    /** How long the fault lasts after the failover, and how long the returned server must acknowledge nothing for the run to end. */
    private static final Duration HOLD = Duration.ofSeconds(3);

    /** The time allowed to stop a returned server from acknowledging writes. Sentinel takes up to 18 s. */
    private static final Duration DEMOTION_TIMEOUT = Duration.ofSeconds(25);

    /**
     * What the clients observed.
     *
     * @param outageMillis from the old primary's last acknowledgement to the new primary's first, for the client that is not cut off; null
     * if there was no failover within {@link #FAILOVER_TIMEOUT}
     * @param lost the acknowledged writes that the final primary lacks
     * @param twoWritersMillis from the first to the last write that the old primary acknowledged after the new one had begun to
     * @param twoWritersAtEnd true if that had not stopped when the run ended, so that the other two figures are lower bounds
     */
    public record Result(
            @Nullable Long outageMillis,
            long acknowledged,
            long lost,
            long twoWritersMillis,
            boolean twoWritersAtEnd) {}

    private FaultAndReturnRun() {}

    /**
     * Runs one fault other than a switchover.
     *
     * @param pauses how often to suspend the primary for 200 ms before the fault
     * @throws IllegalStateException if there is a failover before the fault or a second one after it, or no server is writable at the end
     */
    public static Result run(TestCluster cluster, Fault fault, int pauses) throws IOException {
        DatabaseServer oldPrimary = cluster.servers().group().primary();
        DataClient dataClient = cluster.servers().dataClient();
        WriteWorkload.Target target = cluster.servers().anyMemberTarget();
        WriteWorkload.Config config =
                WriteWorkload.Config.of(CONNECTIONS, WRITES_PER_SECOND).withClient(dataClient);
        WriteWorkload client =
                WriteWorkload.start(target, config.withHost(cluster.topology().clientHost()));
        List<WriteWorkload> clients = new ArrayList<>(List.of(client));
        Optional<WriteHistory.Outage> outage;
        boolean demoted;
        try {
            if (fault == Fault.PARTITION) {
                clients.add(WriteWorkload.start(
                        target,
                        config.withFirstId(SECOND_CLIENT_FIRST_ID)
                                .withHost(cluster.servers().hostsOf(oldPrimary).get(0))));
            }
            clients.forEach(each -> each.awaitAcknowledged(2 * WRITES_PER_SECOND, TIMEOUT));
            requireStablePrimary(client, oldPrimary, pauses);

            long faultNanos = System.nanoTime();
            // Only a switchover would use the HA system.
            fault.inject(cluster, new ArbiterSystem(cluster), oldPrimary);
            Polling.becomesTrue(
                    FAILOVER_TIMEOUT,
                    POLL_INTERVAL,
                    () -> client.history()
                            .outage(faultNanos, oldPrimary.address())
                            .isPresent());
            outage = client.history().outage(faultNanos, oldPrimary.address());

            FaultContext.sleep(HOLD.toMillis());
            fault.heal(cluster, oldPrimary);
            awaitRunning(oldPrimary);
            FaultContext.sleep(HOLD.toMillis());
            demoted = Polling.becomesTrue(
                    DEMOTION_TIMEOUT,
                    POLL_INTERVAL,
                    () -> recentWriters(clients).size() == 1);
        } finally {
            clients.forEach(WriteWorkload::close);
        }

        List<HostPort> writers = recentWriters(clients);
        if (writers.isEmpty()) {
            throw new IllegalStateException("no server is writable after the fault: " + client.failures());
        }
        // Of two writers, the promoted one is the primary.
        HostPort finalPrimary = writers.stream()
                .filter(server -> !server.equals(oldPrimary.address()))
                .findFirst()
                .orElse(oldPrimary.address());
        List<HostPort> primaries = List.of(oldPrimary.address(), finalPrimary);
        if (outage.isPresent()
                && (finalPrimary.equals(oldPrimary.address())
                        || acks(clients).stream().anyMatch(ack -> !primaries.contains(ack.server())))) {
            throw new IllegalStateException("unstable: it failed over more than once");
        }
        HistoryChecker.CheckResult check = HistoryChecker.check(
                primaries,
                acks(clients),
                List.of(),
                List.of(),
                dataClient.storedIds(cluster.servers().group().serverAt(finalPrimary), 1),
                false);
        return new Result(
                outage.map(found -> Math.round(found.durationMillis())).orElse(null),
                check.acknowledged(),
                check.lost().size(),
                (long) Math.ceil(check.overlapMillis()),
                !demoted);
    }

    private static void requireStablePrimary(WriteWorkload client, DatabaseServer primary, int pauses) {
        for (int i = 0; i < pauses; i++) {
            primary.freeze();
            FaultContext.sleep(PAUSE_MILLIS);
            primary.thaw();
            FaultContext.sleep(2 * PAUSE_MILLIS);
        }
        // Long enough for a failover after the last pause. Random, or the fault would always hit the same phase of a
        // peer's polling.
        FaultContext.sleep(
                (pauses > 0 ? 2_000 : 0) + ThreadLocalRandom.current().nextInt(1_000));
        if (client.history().acks().stream().anyMatch(ack -> !ack.server().equals(primary.address()))) {
            throw new IllegalStateException("unstable: it failed over before the fault");
        }
    }

    /** Restarts the server like a service manager if the HA system kills it as it returns. */
    private static void awaitRunning(DatabaseServer server) throws IOException {
        try {
            server.awaitReady(TIMEOUT);
        } catch (IOException e) {
            if (server.isAlive()) {
                throw e;
            }
            server.restart();
            server.awaitReady(TIMEOUT);
        }
    }

    /** The servers that acknowledged a write during the last {@link #HOLD}. */
    private static List<HostPort> recentWriters(List<WriteWorkload> clients) {
        long sinceNanos = System.nanoTime() - HOLD.toNanos();
        return acks(clients).stream()
                .filter(ack -> ack.ackedNanos() - sinceNanos > 0)
                .map(Acknowledgement::server)
                .distinct()
                .toList();
    }

    private static List<Acknowledgement> acks(List<WriteWorkload> clients) {
        return clients.stream()
                .flatMap(client -> client.history().acks().stream())
                .toList();
    }
}
