package org.haarbiter.bench.member;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MappingIterator;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.dns.DnsQuery;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;

/**
 * Partitions the south of a two-centre {@link MemberFleet} while clients use the north, and then heals the partition.
 * The south takes with it a MySQL primary, a master, its cache, search cluster, brokers, service and consumer.
 */
public final class MemberSiteLoss {
    private static final int LOAD_SECONDS = 30;
    private static final int PRE_FAULT_SECONDS = 15;
    private static final int RETURN_SECONDS = 8;
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    /**
     * On two cores, reads are sent three times a second and take up to 800 ms, so a shorter failover may contain none.
     */
    private static final long MIN_SAMPLED_FAILOVER_MILLIS = 2_500;

    /**
     * The results of a run. Both recovery times include the command that creates the partition.
     *
     * @param load the JSON output of {@code member load} in the north
     * @param verification the JSON output of {@code member verify} after the south's return, before any operator action
     * @param serviceMillis the time until the service acknowledged the binding of a {@link BindingProbe}
     * @param directMillis the time until the new primary acknowledged a write of a bare database client in the north
     * @param readsDuringFailover the reads and lookups of that group's members that succeeded before that write
     * @param readsWaitedForFailover true if the failover was long enough to contain complete reads, but contained none
     * @param remoteReads the queries for reads that the north sent to the south
     * @param rebuilt true if the old primary had errant transactions, and was rebuilt with {@code hactl}
     * @param returnedLoad the JSON output of {@code member load} in the south after its return
     */
    public record Result(
            CommandOutput load,
            CommandOutput verification,
            long serviceMillis,
            long directMillis,
            long readsDuringFailover,
            boolean readsWaitedForFailover,
            long remoteReads,
            boolean rebuilt,
            CommandOutput returnedLoad) {}

    private MemberSiteLoss() {}

    /** Runs the scenario. Throws if DNS does not follow the centres' readiness, or a group does not recover. */
    public static Result run(MemberFleet fleet, String ledger, Consumer<String> progress)
            throws IOException, InterruptedException {
        TestCluster cluster = fleet.cluster();
        MemberCentre north = fleet.centre("north");
        MemberCentre south = fleet.centre("south");
        progress.accept("moving the primary of " + TestCluster.GROUP + " to the south, which will be lost");
        fleet.movePrimaryTo(south.site());
        awaitSecondGroup(fleet, progress);
        cluster.api().awaitStable();
        awaitEndpoints(cluster, List.of(north, south), progress);
        SqlServer primary = fleet.primary();
        BindingProbe probe = new BindingProbe(north, TestCluster.GROUP);
        long remoteReadsBefore = remoteReads(north);
        CompletableFuture<CommandOutput> load = CompletableFuture.supplyAsync(
                () -> fleet.runLoad(north, LOAD_SECONDS, ledger), Thread.ofPlatform()::start);
        MemberFleet.awaitLedger(ledger, 1, load);
        long faultMillis;
        long cutMillis;
        long serviceMillis;
        double directMillis;
        CommandOutput loadOutput;
        try (WriteWorkload direct = WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(4, MemberFleet.RATE).withHost(north.host()))) {
            MemberFleet.awaitLedger(ledger, PRE_FAULT_SECONDS * fleet.rate(), load);
            // On a busy machine, the failover can end before the command returns.
            long faultNanos = System.nanoTime();
            faultMillis = System.currentTimeMillis();
            fleet.cutSite(south.site());
            cutMillis = System.currentTimeMillis();
            progress.accept("the south is partitioned, with " + primary.name()
                    + ", a master, and its service, consumer, brokers, cache and search cluster");
            serviceMillis = TimeUnit.NANOSECONDS.toMillis(probe.bind() - faultNanos);
            awaitEndpoints(cluster, List.of(north), progress);
            loadOutput = load.join();
            directMillis = direct.history()
                    .outage(faultNanos, primary.address())
                    .orElseThrow(() -> new IOException("the bare database client never wrote to a new primary"))
                    .firstNewMillis();
        }
        long remoteReads = remoteReads(north) - remoteReadsBefore;

        cluster.topology().network().healAll();
        progress.accept("the partition is healed");
        awaitEndpoints(cluster, List.of(north, south), progress);
        fleet.awaitDerivedStores();
        awaitSecondGroup(fleet, progress);
        CommandOutput verification = fleet.runCommand("verify", "--wait", "120", "--ledger", ledger, "-o", "json");
        CommandOutput returnedLoad = fleet.runLoad(south, RETURN_SECONDS, ledger + "-south");
        boolean rebuilt = !fleet.awaitRejoined(TestCluster.GROUP, progress);
        if (rebuilt) {
            progress.accept(primary.name() + " has commits that were never acknowledged; running hactl rebuild");
            cluster.recover(TIMEOUT);
        }
        long writableMillis = faultMillis + Math.round(directMillis);
        long reads = countReads(fleet, ledger, cutMillis, writableMillis);
        return new Result(
                loadOutput,
                verification,
                serviceMillis,
                Math.round(directMillis),
                reads,
                reads == 0 && writableMillis - cutMillis >= MIN_SAMPLED_FAILOVER_MILLIS,
                remoteReads,
                rebuilt,
                returnedLoad);
    }

    /** Counts the reads within a period that returned a member of the group that lost its primary. */
    private static long countReads(MemberFleet fleet, String ledger, long fromMillis, long toMillis)
            throws IOException {
        ShardMap shards = MemberSettings.read(fleet.settings()).shards();
        try (MappingIterator<JsonNode> lines = new ObjectMapper()
                .readerFor(JsonNode.class)
                .readValues(Path.of(ledger).toFile())) {
            return lines.readAll().stream()
                    .filter(line -> line.path("request").asText().matches("READ|LOOKUP"))
                    .filter(line -> line.path("status").asText().equals("200"))
                    .filter(line -> line.path("dueMillis").asLong() > fromMillis)
                    .filter(line -> line.path("respondedMillis").asLong() < toMillis)
                    .map(line -> shards.ofMember(line.path("member").asLong()).group())
                    .filter(TestCluster.GROUP::equals)
                    .count();
        }
    }

    private static void awaitSecondGroup(MemberFleet fleet, Consumer<String> progress) throws IOException {
        if (!fleet.awaitRejoined(MemberFleet.SECOND_GROUP, progress)) {
            throw new IOException(
                    MemberFleet.SECOND_GROUP + " has failed over without a fault; is this host overloaded?");
        }
    }

    private static void awaitEndpoints(TestCluster cluster, List<MemberCentre> centres, Consumer<String> progress) {
        String name = MemberFleet.ENDPOINT_GROUP + "." + TestCluster.ZONE + ".";
        Set<String> addresses =
                centres.stream().map(centre -> centre.listen().host()).collect(Collectors.toSet());
        String condition = name + " resolves to the "
                + centres.stream().map(MemberCentre::site).collect(Collectors.joining(" and the "));
        Polling.await(condition, TIMEOUT)
                .pollInterval(Duration.ofMillis(250))
                .ignoreExceptions()
                .until(
                        () -> cluster.topology()
                                .clientHost()
                                .call(() -> Set.copyOf(
                                        DnsQuery.query(cluster.dns().server().address(), name, "A"))),
                        addresses::equals);
        progress.accept(condition);
    }

    private static long remoteReads(MemberCentre centre) throws IOException {
        return MemberFleet.get(centre, "/metrics")
                .lines()
                .filter(line -> line.startsWith("member_remote_reads_total{"))
                .mapToLong(line -> (long) Double.parseDouble(line.substring(line.lastIndexOf(' '))))
                .sum();
    }
}
