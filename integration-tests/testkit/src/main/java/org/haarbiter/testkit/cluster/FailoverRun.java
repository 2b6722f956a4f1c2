package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SortedMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.HistoryChecker;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteWorkload;

/**
 * One failover under load: a client writes continuously, a fault is injected into the primary, and the client's history
 * is checked.
 */
public final class FailoverRun {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int PRE_FAULT_SECONDS = 3;
    private static final int POST_FAULT_WRITES = 300;

    /** The size of the ID range reserved for the clients of one run. */
    public static final long IDS_PER_RUN = 1_000_000;

    /** How the client finds the primary. */
    public enum Client {
        /** The client resolves the primary's DNS name on each connect. */
        DNS,
        /** The client connects to the group's virtual IPv4 address. */
        VIP,
        /** The client tries every member. */
        ANY,
        /** The client queries the masters over the Sentinel protocol. */
        SENTINEL;

        /** Returns the name used on the command line. */
        public String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /**
     * The result of a failover. Times are in ms, measured from the fault unless stated otherwise.
     *
     * @param outageMillis the time from the old primary's last acknowledged write to the new primary's first
     * @param firstWriteMillis the time of the first write acknowledged by the new primary
     * @param system the HA system that managed the group
     * @param phases the phase durations that the arbiter logged
     * @param acknowledged the total number of acknowledged writes
     * @param lost the number of acknowledged writes that are missing on the final primary
     * @param twoWritersMillis how long a former and a later primary both acknowledged writes, as proven by the client
     * histories
     */
    public record Result(
            String engine,
            String system,
            String fault,
            String client,
            String from,
            String to,
            double outageMillis,
            double firstWriteMillis,
            SortedMap<String, Double> phases,
            long acknowledged,
            long lost,
            double twoWritersMillis) {}

    private FailoverRun() {}

    /**
     * The specification of one failover run.
     *
     * @param client how the client finds the primary
     * @param dataClient the database client
     * @param writesPerSecond 1 to 20,000
     * @param firstId the first ID to write; the run may use {@link #IDS_PER_RUN} IDs
     */
    public record Spec(Fault fault, Client client, DataClient dataClient, int writesPerSecond, long firstId) {}

    /** Runs one failover with the engine's default database client and the test cluster's arbiter. */
    public static Result run(TestCluster cluster, Fault fault, Client client, int writesPerSecond, long firstId)
            throws IOException {
        return run(
                cluster,
                new ArbiterSystem(cluster),
                new Spec(fault, client, cluster.servers().dataClient(), writesPerSecond, firstId));
    }

    /**
     * Runs one failover; the group must be healthy. A killed or hung server is left in that state; a partition is
     * removed at the end.
     */
    public static Result run(TestCluster cluster, HaSystem system, Spec spec) throws IOException {
        return run(cluster, system, spec, system.awaitRecovered(TIMEOUT));
    }

    /** The same for this primary, without waiting until the group is healthy. */
    public static Result run(TestCluster cluster, HaSystem system, Spec spec, DatabaseServer oldPrimary)
            throws IOException {
        WriteWorkload.Config config = WriteWorkload.Config.of(8, spec.writesPerSecond())
                .withWarmServers(cluster.servers().addresses())
                .withFirstId(spec.firstId())
                .withHost(cluster.topology().clientHost())
                .withClient(spec.dataClient());
        WriteWorkload workload = WriteWorkload.start(system.target(spec.client()), config);
        WriteHistory.Outage outage;
        try {
            workload.awaitAcknowledged(PRE_FAULT_SECONDS * spec.writesPerSecond(), TIMEOUT);
            long faultNanos = System.nanoTime();
            spec.fault().inject(cluster, system, oldPrimary);
            outage = workload.awaitOutageEnd(faultNanos, oldPrimary.address(), TIMEOUT);
            workload.awaitAcknowledged(workload.history().ids().size() + POST_FAULT_WRITES, TIMEOUT);
        } finally {
            workload.close();
        }
        if (spec.fault() == Fault.PARTITION) {
            cluster.servers().setIsolated(oldPrimary.name(), false);
        }
        if (spec.fault() == Fault.POWER_LOSS) {
            spec.fault().heal(cluster, oldPrimary);
        }
        DatabaseServer finalPrimary = system.awaitSettled(TIMEOUT);
        List<HostPort> primaries = new ArrayList<>(List.of(oldPrimary.address(), outage.newServer()));
        if (!finalPrimary.address().equals(outage.newServer())) {
            primaries.add(finalPrimary.address());
        }
        HistoryChecker.CheckResult checkResult = HistoryChecker.check(
                primaries,
                workload.history().acks(),
                List.of(),
                List.of(),
                storedIds(cluster, spec, finalPrimary),
                false);
        return new Result(
                cluster.spec().engine().label(),
                system.label(),
                spec.fault().label(),
                spec.client().label(),
                oldPrimary.name(),
                cluster.servers().group().serverAt(outage.newServer()).name(),
                outage.durationMillis(),
                outage.firstNewMillis(),
                system.phases(),
                checkResult.acknowledged(),
                checkResult.lost().size(),
                checkResult.overlapMillis());
    }

    private static Set<Long> storedIds(TestCluster cluster, Spec spec, DatabaseServer finalPrimary) throws IOException {
        try {
            return cluster.topology()
                    .clientHost()
                    .call(() -> spec.dataClient().storedIds(finalPrimary, spec.firstId()));
        } catch (IOException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IOException("can't read from " + finalPrimary.name() + " the client's writes", e);
        }
    }
}
