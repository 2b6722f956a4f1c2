package org.haarbiter.testkit.chaos;

import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.SiteClients;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.SharedCounter;
import org.haarbiter.testkit.workload.WriteHistory;

/**
 * Runs an episode's clients and faults on a cluster without the arbiter, and reports what the clients saw. Nothing
 * fails over, so every fault is healed. Plain replication promises nothing, so a lost write is counted but is no
 * violation.
 */
final class ControlEpisode {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** Replaces each wait for the arbiter. It is longer than the servers' semi-sync timeout of 10 s. */
    private static final long HOLD_MILLIS = 15_000;

    private final ChaosCluster chaos;
    private final TestCluster cluster;
    private final DatabaseServer primary;
    private final EpisodeRoles roles;
    private final Timeline timeline = new Timeline();
    private final List<String> notes = new CopyOnWriteArrayList<>();
    private final List<Closeable> unhealed = new CopyOnWriteArrayList<>();

    ControlEpisode(ChaosCluster chaos) {
        this.chaos = chaos;
        this.cluster = chaos.cluster();
        this.primary = cluster.servers().group().primary();
        this.roles = EpisodeRoles.of(cluster, primary.name(), "m1");
    }

    /**
     * Runs the episode, with the write IDs from {@code firstId}. Uses up the cluster, because nothing repairs its
     * replicas.
     */
    EpisodeRunner.Result run(List<ScheduledFault> faults, long firstId, ClientOptions options)
            throws IOException, InterruptedException, ExecutionException {
        SiteClients clients = SiteClients.startApplications(
                cluster,
                firstId,
                SharedCounter.create(primary, firstId),
                options.queryTimeoutSeconds(),
                options.requestRate());
        double outageMillis;
        try (clients;
                BackgroundJobs jobs = new BackgroundJobs(cluster, options)) {
            clients.awaitMoreWrites(EpisodeRunner.WARM_UP_WRITES, TIMEOUT);
            timeline.start();
            EpisodeRunner.runConcurrently(faults, fault -> () -> inject(fault));
            Thread.sleep(unhealed.isEmpty() ? 0 : HOLD_MILLIS);
            for (Closeable repair : unhealed) {
                repair.close();
            }
            long settledNanos = System.nanoTime() + EpisodeRunner.SETTLING_TIME.toNanos();
            Polling.await("writes resume", TIMEOUT)
                    .pollInterval(Duration.ofMillis(250))
                    .until(() -> chaos.isUpExcept(Set.of()) && clients.wroteThroughDnsSince(settledNanos));
            notes.addAll(jobs.finish());
            outageMillis = timeline.finish(clients.acks());
        }
        clients.describeRequests().ifPresent(notes::add);
        notes.addAll(chaos.takeUnexpectedExits());
        Set<Long> lost = new TreeSet<>(new WriteHistory(clients.acks()).ids());
        lost.removeAll(cluster.servers().dataClient().storedIds(primary, firstId));
        return new EpisodeRunner.Result(
                List.of(),
                String.format(
                        Locale.ROOT,
                        "outage %.1f s, %d acknowledged, %d lost; without the arbiter",
                        outageMillis / 1_000,
                        clients.acks().size(),
                        lost.size()),
                notes,
                String.join("\n", clients.failures()),
                timeline.draw(cluster.servers().group().servers(), clients.acks(), lost, List.of()),
                false);
    }

    private ScheduledFault inject(ScheduledFault fault) throws IOException, InterruptedException {
        Thread.sleep(fault.startsWhenSettled() ? HOLD_MILLIS : fault.startMillis());
        if (fault.needsArbiter()) {
            notes.add(fault + " has no effect without the arbiter");
            Thread.sleep(Math.max(0, fault.durationMillis()));
            return fault;
        }
        Runnable ended = timeline.beginFault(fault.toString());
        Closeable injected = chaos.inject(fault, roles, notes::add);
        fault.healWhenDue(
                () -> {
                    injected.close();
                    ended.run();
                },
                unhealed);
        return fault;
    }
}
