package org.haarbiter.testkit.chaos;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLSocketFactory;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.chaos.EpisodeGenerator.Episode;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.DaemonSetup;
import org.haarbiter.testkit.cluster.TestCertificateAuthority;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.SqlServer;

/**
 * The endurance test: its episodes, what an operator does between them, and the verdict on the resources of the masters
 * and agents. No fault ends one of these processes, because a restart would hide a leak. Not thread-safe.
 */
final class EnduranceRun implements DaemonSetup, AutoCloseable {
    /**
     * The audit log and the backups reach these limits during the warm-up. The adoption waits for a slow agent, which
     * TLS would exclude afterwards.
     */
    static final String MASTER_SETTINGS = TestCertificateAuthority.ACCESS_SETTING + """
            adoption-delay-millis: 15000
            audit-max-megabytes: 1
            backup: {interval-seconds: 60, keep: 3}
            """;

    /** A shorter run may end before each history has filled up, and each sawtooth has dropped. */
    static final int JUDGED_MINUTES = 120;

    /**
     * The same for a machine that is too slow: the saved transactions of a SQL member are removed every 60 episodes.
     */
    private static final int MIN_SAMPLES = 100;

    private static final List<String> ROUND = List.of(
            "kill:primary@0+3",
            "hang:primary@0+5",
            "pause:primary@0+5",
            "isolate:primary@0+5",
            "switchover:primary@0+0",
            "kill:primary@0+4,pause:leader@0.2+4",
            "isolate:leader@0+4,kill:replica1@1+2");

    /**
     * With so many commands before each episode, the masters' bounded histories are full after 25 episodes, and the
     * Raft log is compacted several times. Otherwise they would still be filling up at the end, which looks like a
     * leak.
     */
    private static final int COMMANDS_PER_EPISODE = 80;

    private static final String LONG_REASON = "endurance ".repeat(90);
    private static final String ACTOR = "chaos";
    private static final Duration UNAIDED_TIMEOUT = Duration.ofMinutes(1);
    private static final Duration REPAIR_TIMEOUT = Duration.ofMinutes(4);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

    private final int minutes;
    private final Path output;
    private final long startNanos = System.nanoTime();
    private final ShortLivedCertificates certificates = new ShortLivedCertificates();
    private final Map<String, ResourceSamples> processes = new LinkedHashMap<>();
    private final Map<String, Integer> errantWrites = new TreeMap<>();
    private int episodes;
    private long switches;
    private long lastEventIndex;
    private int rebuilds;
    private int removedFiles;

    /** The samples are written to {@code output}. */
    EnduranceRun(int minutes, Path output) throws IOException {
        this.minutes = minutes;
        this.output = output;
    }

    /**
     * Endless rounds of the same episodes, so that each part of a run has the same load. The order depends only on the
     * seed.
     */
    static Stream<Episode> episodes(long seed, List<String> sites) {
        Random random = new Random(seed);
        List<Episode> round = new ArrayList<>();
        // Not flatMap, whose iterator would draw a whole round before the deadline is checked.
        return Stream.generate(() -> {
            if (round.isEmpty()) {
                ROUND.forEach(text -> round.add(new Episode(sites, ScheduledFault.parseAll(text))));
                Collections.shuffle(round, random);
            }
            return round.remove(0);
        });
    }

    @Override
    public String prepare(Daemon daemon) throws IOException {
        processes.put(daemon.name(), new ResourceSamples(daemon, output));
        return certificates.enroll(daemon);
    }

    @Override
    public List<String> environment(Daemon daemon) {
        return List.of("HA_ARBITER_JAVA_OPTIONS="
                + Objects.requireNonNullElse(System.getenv("HA_ARBITER_JAVA_OPTIONS"), "") + " "
                + ResourceSamples.javaOptions(daemon));
    }

    @Override
    public SSLSocketFactory adminSockets() {
        return certificates.adminSockets();
    }

    /**
     * Repairs what the last episode has left behind, does the operator's chores, and samples the processes while no
     * client runs.
     */
    void beforeEpisode(TestCluster cluster) throws IOException, InterruptedException {
        GroupView group = repair(cluster);
        // A Redis primary gets errant writes whenever it is cut off. SQL members are too well protected for that.
        if (cluster.spec().engine().isSql() && ++episodes % 2 == 0) {
            divergeAndRebuild(cluster, group);
            group = awaitRecovered(cluster, REPAIR_TIMEOUT);
        }
        switches = group.epoch() - 1;
        countRebuilds(cluster.api().events());
        for (int i = 0; i < COMMANDS_PER_EPISODE; i++) {
            // A rejection, after an election, only shortens the history.
            cluster.api()
                    .submit(
                            new AdminCommand.AckWarning(
                                    null, ProblemCode.SHARD_ON_ONE_HOST.name(), i % 2 == 1, ACTOR, LONG_REASON),
                            UNAIDED_TIMEOUT);
        }
        for (ResourceSamples process : processes.values()) {
            Daemon daemon = process.daemon();
            process.take(
                    (daemon.master() ? cluster.master(daemon.name()) : cluster.agent(daemon.name())).pid(),
                    elapsed().toSeconds());
        }
        for (MemberView member : group.members()) {
            if (reports(member, ProblemCode.SAVED_TRANSACTIONS_ACCUMULATE)) {
                for (File file :
                        Objects.requireNonNull(processes.get(member.name())).errantFiles()) {
                    removedFiles += Files.deleteIfExists(file.toPath()) ? 1 : 0;
                }
            }
        }
    }

    private void countRebuilds(List<EventView> newestFirst) {
        for (EventView event : newestFirst) {
            rebuilds += event.index() > lastEventIndex && event.kind().equals("rebuild-started") ? 1 : 0;
        }
        lastEventIndex =
                newestFirst.isEmpty() ? lastEventIndex : newestFirst.get(0).index();
    }

    private static boolean reports(MemberView member, ProblemCode code) {
        return member.problems().stream().anyMatch(problem -> problem.code() == code);
    }

    private static GroupView awaitRecovered(TestCluster cluster, Duration timeout) {
        return cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has recovered",
                        timeout,
                        group -> ArbiterApi.isRecovered(group, cluster.spec().members()));
    }

    /**
     * The run must outlast a failed episode, so an operator replaces each member that does not return automatically.
     */
    private static GroupView repair(TestCluster cluster) throws IOException {
        try {
            return awaitRecovered(cluster, UNAIDED_TIMEOUT);
        } catch (IllegalStateException e) {
            System.out.println("    the group has not recovered automatically, so the test repairs it");
        }
        GroupView group = Objects.requireNonNull(cluster.api().group(TestCluster.GROUP), "no leader responds");
        for (MemberView member : group.members()) {
            if (!member.healthy() && !member.name().equals(group.primary())) {
                if (!cluster.database(member.name()).isAlive()) {
                    cluster.database(member.name()).restart();
                }
                rebuild(cluster, member.name());
            }
        }
        return awaitRecovered(cluster, REPAIR_TIMEOUT);
    }

    /**
     * Writes directly to the replica that has had the fewest such writes, and applies the remedy of the resulting
     * problem.
     */
    private void divergeAndRebuild(TestCluster cluster, GroupView group) throws IOException {
        String replica = group.members().stream()
                .map(MemberView::name)
                .filter(name -> !name.equals(group.primary()))
                .min(Comparator.comparing(name -> errantWrites.getOrDefault(name, 0)))
                .orElseThrow();
        errantWrites.merge(replica, 1, Integer::sum);
        SqlServer server = cluster.server(replica);
        String[] statements = {
            server instanceof MysqlServer ? "SET GLOBAL super_read_only=0" : "DO 0",
            "CREATE TABLE IF NOT EXISTS app.errant (id INT PRIMARY KEY)",
            "REPLACE INTO app.errant VALUES (1)"
        };
        // The agent may restore the setting or close the session in between.
        Polling.await(replica + " has an errant transaction", UNAIDED_TIMEOUT)
                .pollInterval(POLL_INTERVAL)
                .ignoreExceptionsInstanceOf(SQLException.class)
                .untilAsserted(() -> server.executeAsRoot(statements));
        rebuild(cluster, replica);
    }

    private static void rebuild(TestCluster cluster, String member) {
        String reason = "errant transactions";
        // Both are rejected if an earlier attempt has had their effect.
        cluster.api().submit(new AdminCommand.Fence(TestCluster.GROUP, member, 0, ACTOR, reason), UNAIDED_TIMEOUT);
        try {
            command(cluster, new AdminCommand.Rebuild(TestCluster.GROUP, member, null, 0, ACTOR, reason));
        } finally {
            cluster.api().submit(new AdminCommand.Unfence(TestCluster.GROUP, member, ACTOR, reason), UNAIDED_TIMEOUT);
        }
    }

    private static void command(TestCluster cluster, AdminCommand command) {
        Polling.await("the leader accepts " + command, UNAIDED_TIMEOUT)
                .pollInterval(POLL_INTERVAL)
                .ignoreExceptionsInstanceOf(IOException.class)
                .until(() -> cluster.api().tryCommand(command), CommandResult::accepted);
    }

    private Duration elapsed() {
        return Duration.ofNanos(System.nanoTime() - startNanos);
    }

    private int samples() {
        return processes.values().stream().mapToInt(ResourceSamples::size).min().orElse(0);
    }

    private int savedFiles() {
        return removedFiles
                + processes.values().stream()
                        .mapToInt(process -> process.errantFiles().size())
                        .sum();
    }

    /**
     * Why the run has not shown that all resources level off; empty if it has, or is too short to be judged. Call
     * before the cluster is deleted.
     */
    List<String> failures(boolean complete) {
        List<String> failures = new ArrayList<>();
        if (!complete) {
            failures.add("errors have ended the run after " + elapsed().toMinutes() + " of " + minutes + " minutes");
        }
        boolean judged = minutes >= JUDGED_MINUTES;
        if (judged
                && (samples() < MIN_SAMPLES
                        || Math.min(Math.min(switches, rebuilds), savedFiles()) < MIN_SAMPLES / 4)) {
            failures.add("too little has happened (must be " + MIN_SAMPLES + " samples, and " + MIN_SAMPLES / 4
                    + " each of switches, rebuilds and saved files)");
        }
        processes.forEach((name, process) -> {
            if (process.wasRestarted()) {
                failures.add(name + " was restarted");
            }
            if (judged) {
                process.leaks()
                        .forEach(resource ->
                                failures.add(ScheduledFault.label(resource) + " of " + name + " does not level off"));
            }
        });
        return failures;
    }

    /** What has happened, each resource's last value and rise, and the verdict. */
    String report(List<String> failures) {
        List<String> lines = new ArrayList<>();
        lines.add(String.format(
                Locale.ROOT,
                "%d samples in %s; %d switches, %d rebuilds, %d files of errant transactions, %d renewals of each certificate",
                samples(),
                output,
                switches,
                rebuilds,
                savedFiles(),
                certificates.renewals()));
        lines.add(row("last (rise)", process -> process.daemon().name()));
        for (Resource resource : Resource.values()) {
            lines.add(row(ScheduledFault.label(resource), process -> process.describe(resource)));
        }
        failures.forEach(failure -> lines.add("endurance FAILED: " + failure));
        if (failures.isEmpty()) {
            lines.add(
                    minutes >= JUDGED_MINUTES
                            ? "endurance ok: all resources level off"
                            : "endurance not judged: that needs " + JUDGED_MINUTES + " minutes");
        }
        return String.join("\n", lines);
    }

    private String row(String label, Function<ResourceSamples, String> cell) {
        return String.format(Locale.ROOT, "%-15s", label)
                + processes.values().stream()
                        .map(process -> String.format(Locale.ROOT, "%17s", cell.apply(process)))
                        .collect(Collectors.joining());
    }

    @Override
    public void close() {
        certificates.close();
    }
}
