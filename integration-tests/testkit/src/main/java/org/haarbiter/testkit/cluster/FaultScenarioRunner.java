package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import org.awaitility.core.ConditionTimeoutException;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.HistoryChecker;
import org.jspecify.annotations.Nullable;

/**
 * Runs one scenario on a healthy test cluster with clients in both sites, and checks the client histories. Leaves the
 * cluster healthy unless the result reports a violation. Not thread-safe.
 */
public final class FaultScenarioRunner {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Duration GRACE_PERIOD = Duration.ofSeconds(30);
    /** The replication lag tolerated on an overloaded host. */
    private static final long LAG_MILLIS = 500;

    private static final int POST_FAULT_WRITES = 50;
    private static final long POLL_NANOS = 100_000_000;

    /**
     * The result of one run. Times are in ms.
     *
     * @param violations the violation messages; empty if all checks passed
     * @param outageMillis the longest interval after fault injection without any acknowledged write
     * @param maxClientOutageMillis the longest outage of any single client
     * @param recoveryMillis the time from the end of the fault until the group recovered; negative if it did not
     * recover
     * @param writes the write statistics
     * @param reads the read statistics
     * @param roles the primary and the leader before the fault
     * @param switchSummary the switches that the arbiter performed
     * @param notes diagnostic notes
     */
    public record Result(
            TestClusterSpec.Engine engine,
            FaultScenario scenario,
            List<String> violations,
            double outageMillis,
            double maxClientOutageMillis,
            double recoveryMillis,
            Writes writes,
            Reads reads,
            String roles,
            String switchSummary,
            List<String> notes) {
        public Result {
            violations = List.copyOf(violations);
            notes = List.copyOf(notes);
        }

        /**
         * The write statistics of a run.
         *
         * @param acknowledged the number of acknowledged writes of all clients
         * @param lost the number of acknowledged writes that are missing on the final primary
         * @param lostMillis see {@link HistoryChecker.CheckResult#lostMillis}
         * @param twoWritersMillis the duration of split brain that clients observed: how long a former primary kept
         * acknowledging writes
         */
        record Writes(int acknowledged, int lost, double lostMillis, double twoWritersMillis) {}

        /**
         * The read statistics of a run.
         *
         * @param stale the number of reads that missed a write that had already been acknowledged or read
         * @param total the number of reads of all clients
         * @param maxStalenessMillis the maximum staleness of any read
         */
        record Reads(int stale, int total, double maxStalenessMillis) {}

        private Result withViolation(String message) {
            List<String> all = new ArrayList<>(violations);
            all.add(message);
            return new Result(
                    engine,
                    scenario,
                    all,
                    outageMillis,
                    maxClientOutageMillis,
                    recoveryMillis,
                    writes,
                    reads,
                    roles,
                    switchSummary,
                    notes);
        }

        /** The result as one line. */
        public String summary() {
            return String.format(
                    Locale.ROOT,
                    "%-7s %-26s %-6s outage %5.0f ms (longest %5.0f), recovery %5.0f ms, acknowledged %5d, lost %d (%.0f ms), two writers %.0f ms,"
                            + " stale reads %d of %d (%.0f ms); %s: %s",
                    engine.label(),
                    scenario.name(),
                    violations.isEmpty() ? "ok" : "FAILED",
                    outageMillis,
                    maxClientOutageMillis,
                    recoveryMillis,
                    writes.acknowledged(),
                    writes.lost(),
                    writes.lostMillis(),
                    writes.twoWritersMillis(),
                    reads.stale(),
                    reads.total(),
                    reads.maxStalenessMillis(),
                    roles,
                    switchSummary);
        }
    }

    private final TestCluster cluster;
    private final FaultScenario scenario;
    private final Random random;
    private final List<String> violations = new ArrayList<>();
    private final List<String> notes = new ArrayList<>();
    private final SiteClients clients;
    private String roles = "no fault was injected";
    private long faultNanos;
    private double recoveryMillis = -1;
    private FaultScenario.Expected expected = FaultScenario.Expected.EITHER;
    private @Nullable GroupView before;
    private @Nullable GroupView duringFault;

    private FaultScenarioRunner(TestCluster cluster, FaultScenario scenario, Random random, SiteClients clients) {
        this.cluster = cluster;
        this.scenario = scenario;
        this.random = random;
        this.clients = clients;
    }

    /**
     * Runs the scenario once.
     *
     * @param random the source of the scenario's random choices
     * @param firstId the first of the {@link SiteClients#IDS_PER_RUN} write IDs that the clients may use
     */
    public static Result run(TestCluster cluster, FaultScenario scenario, Random random, long firstId)
            throws IOException {
        cluster.recover(TIMEOUT);
        FaultScenario.Fixture fixture = scenario.setup().prepare(cluster, random);
        SiteClients clients = SiteClients.start(cluster, firstId);
        FaultScenarioRunner runner = new FaultScenarioRunner(cluster, scenario, random, clients);
        try (clients) {
            runner.injectAndRecover(fixture.injection());
        }
        Result result = runner.checkResults();
        try {
            fixture.teardown().undo();
        } catch (IOException | IllegalStateException | ConditionTimeoutException e) {
            return result.withViolation("the scenario's setup can't be undone: " + e.getMessage());
        }
        return result;
    }

    private void injectAndRecover(FaultScenario.Injection injection) {
        try {
            clients.awaitStarted(TIMEOUT);
            FaultContext context = new FaultContext(cluster, random);
            before = cluster.api().group(TestCluster.GROUP);
            expected = scenario.expectation().of(context);
            roles = context.primary().name() + " with leader " + context.leader();
            notes.add("fault injected at " + Instant.now() + ", " + roles);
            faultNanos = System.nanoTime();
            FaultScenario.Undo undo = injection.inject(context);
            try {
                FaultContext.sleep(1_000L * scenario.seconds());
                duringFault = expected == FaultScenario.Expected.NO_SWITCH_DURING_FAULT
                        ? cluster.api().group(TestCluster.GROUP)
                        : null;
            } finally {
                undo.undo();
            }
            notes.add("fault ended at " + Instant.now());
            long healedNanos = System.nanoTime();
            boolean clientsRunning = recover(healedNanos);
            recoveryMillis = (System.nanoTime() - healedNanos) / 1e6;
            if (clientsRunning) {
                clients.awaitMoreWrites(POST_FAULT_WRITES, TIMEOUT);
                // A thawed agent fences its server only after the group looks recovered, and kills it if that is too
                // slow.
                recover(healedNanos);
            }
        } catch (IOException | DataClient.Failure | IllegalStateException | ConditionTimeoutException e) {
            violations.add(String.valueOf(e.getMessage()));
        }
    }

    /**
     * Waits until the group has recovered, restarting exited servers as a service manager would and rebuilding diverged
     * members. Stops the clients after a grace period, because on an overloaded host a member never catches up under
     * load. Returns true if the clients are still running.
     */
    private boolean recover(long healedNanos) throws IOException {
        boolean clientsRunning = true;
        Set<String> rebuilt = new HashSet<>();
        while (true) {
            if (clientsRunning
                    && System.nanoTime() - healedNanos > GRACE_PERIOD.toNanos()
                    && clients.allWroteSince(healedNanos)) {
                notes.add("the clients were stopped " + GRACE_PERIOD.toSeconds()
                        + " s after the fault, so that all members catch up");
                clients.close();
                clientsRunning = false;
            }
            for (DatabaseServer server : cluster.servers().group().servers()) {
                if (!server.isAlive()) {
                    notes.add(server.name() + " had been killed and was restarted");
                    server.restart();
                }
            }
            GroupView group = cluster.api().group(TestCluster.GROUP);
            if (group != null) {
                if (ArbiterApi.isRecovered(group, cluster.spec().members())) {
                    return clientsRunning;
                }
                for (MemberView member : group.members()) {
                    if (ArbiterApi.needsRebuild(member) && rebuilt.add(member.name())) {
                        rebuild(member.name());
                    }
                }
            }
            if (System.nanoTime() - healedNanos > TIMEOUT.toNanos()) {
                throw new IllegalStateException("the group has not recovered " + TIMEOUT.toSeconds()
                        + " s after the fault: " + (group == null ? "no leader reports the group" : group));
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    private void rebuild(String member) throws IOException {
        notes.add(member + " had errant transactions and was rebuilt");
        cluster.rebuild(member);
    }

    private Result checkResults() {
        checkProcessesAlive();
        RunVerifier verifier = new RunVerifier(cluster, clients, before);
        List<SwitchView> switches = verifier.switches();
        GroupView initial = before;
        if (initial != null) {
            expectSwitches(switches.size(), initial.epoch());
        }
        HistoryChecker.CheckResult checkResult = verifier.checkHistory(switches, storedIds(verifier));
        checkLostWrites(checkResult);
        violations.addAll(RunVerifier.twoWriters(checkResult));
        violations.addAll(verifier.staleReads(checkResult.staleReads(), 0));
        return new Result(
                cluster.spec().engine(),
                scenario,
                violations,
                clients.outageMillis(faultNanos),
                clients.maxClientOutageMillis(faultNanos),
                recoveryMillis,
                new Result.Writes(
                        checkResult.acknowledged(),
                        checkResult.lost().size(),
                        checkResult.lostMillis(),
                        checkResult.twoWritersMillis()),
                new Result.Reads(
                        checkResult.staleReads().size(), clients.reads().size(), checkResult.maxStalenessMillis()),
                roles,
                RunVerifier.describe(switches),
                notes);
    }

    /**
     * Checks that all masters and agents are running. A scenario restarts every process that it stops, so any exit is a
     * violation.
     */
    private void checkProcessesAlive() {
        for (String master : cluster.masters().names()) {
            if (!cluster.master(master).isAlive()) {
                violations.add("master " + master + " exited unexpectedly");
            }
        }
        for (DatabaseServer server : cluster.servers().group().servers()) {
            if (!cluster.agent(server.name()).isAlive()) {
                violations.add("the agent of " + server.name() + " exited unexpectedly");
            }
        }
    }

    private void expectSwitches(int switches, long epoch) {
        switch (expected) {
            case SWITCH -> {
                if (switches == 0) {
                    violations.add("no switch happened (expected one)");
                }
            }
            case NO_SWITCH -> {
                if (switches > 0) {
                    violations.add("a switch happened (expected none)");
                }
            }
            case NO_SWITCH_DURING_FAULT -> {
                GroupView view = duringFault;
                if (view == null || view.epoch() != epoch) {
                    violations.add("a switch happened before the fault was over (expected none)");
                }
            }
            case EITHER -> {}
        }
    }

    /**
     * Checks for lost writes. With asynchronous replication, a primary may lose the writes that it acknowledged while
     * it was partitioned and still held its lease. A client that waits for a replica must not lose any write that a
     * reachable replica received.
     */
    private void checkLostWrites(HistoryChecker.CheckResult checkResult) {
        boolean lossless = cluster.spec().engine().isSql();
        SortedSet<Long> forbiddenLosses = new TreeSet<>(checkResult.lost());
        if (!lossless) {
            forbiddenLosses.removeIf(id -> scenario.ackingReplicaMayBeLost() || !clients.waitedForReplica(id));
        }
        if (!forbiddenLosses.isEmpty()) {
            violations.add(forbiddenLosses.size() + " acknowledged writes are missing on the final primary, IDs "
                    + forbiddenLosses.first() + " to " + forbiddenLosses.last());
        }
        long maxLossMillis = RunVerifier.leaseMillis(cluster) + LAG_MILLIS;
        if (!lossless && checkResult.lostMillis() > maxLossMillis) {
            violations.add(String.format(
                    Locale.ROOT,
                    "%d writes were lost, from the last %.0f ms of a former primary (must be at most %d ms)",
                    checkResult.lost().size(),
                    checkResult.lostMillis(),
                    maxLossMillis));
        }
    }

    /**
     * Returns the write IDs of this run that are stored on the final primary. Records a violation for each member whose
     * data differs.
     */
    private Set<Long> storedIds(RunVerifier verifier) {
        Set<Long> ids = new HashSet<>();
        try {
            DatabaseServer finalPrimary = cluster.awaitPrimary(TIMEOUT);
            ids.addAll(client().storedIds(finalPrimary, clients.writers().get(0).first()));
            violations.addAll(
                    verifier.differences(finalPrimary, cluster.servers().group().servers(), client()::summary));
        } catch (IOException | IllegalStateException | ConditionTimeoutException e) {
            violations.add("can't read the members' final data: " + e.getMessage());
        }
        return ids;
    }

    private DataClient client() {
        return cluster.servers().dataClient();
    }

    /** Saves the logs, the configuration files and a report of a run to a directory. */
    public static Path saveLogs(TestCluster cluster, Result result, Path directory) throws IOException {
        WorkDirectories.saveLogs(cluster.spec().workDir(), directory);
        StringBuilder text = new StringBuilder();
        text.append(result.scenario().description())
                .append('\n')
                .append(result.summary())
                .append("\n\nfailures:\n");
        result.violations().forEach(b -> text.append(b).append('\n'));
        text.append("\nnotes:\n");
        result.notes().forEach(n -> text.append(n).append('\n'));
        text.append("\nswitches:\n");
        cluster.api().switches(TestCluster.GROUP).forEach(s -> text.append(s).append('\n'));
        text.append("\ngroup:\n").append(cluster.api().group(TestCluster.GROUP)).append('\n');
        Files.writeString(directory.resolve("report.txt"), text);
        return directory;
    }
}
