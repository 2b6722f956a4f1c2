package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.dns.DnsQuery;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Restores a master's log to an earlier state, while real servers and BIND know later epochs. */
@Tag("masters")
class RestoredMastersIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final int MEMBERS = 3;

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("restored-masters");

    @Test
    void restoredAndEmptyMastersContinueAboveAgentAndDnsEpochs() throws Exception {
        Path workDir = Files.createDirectory(RESOURCES.workDir().resolve("a"));
        try (TestCluster cluster = TestCluster.open(new TestClusterSpec(
                TestClusterSpec.Engine.MARIADB, MEMBERS, workDir, false, 1, "normal", "lossless", ""))) {
            verifyRestoreAndWipe(cluster, workDir);
        }
    }

    @Test
    void embeddedDnsDoesNotServeStalePrimaryAfterRestore() throws Exception {
        Path workDir = Files.createDirectory(RESOURCES.workDir().resolve("b"));
        try (TestCluster cluster = TestCluster.open(
                new TestClusterSpec(TestClusterSpec.Engine.REDIS, MEMBERS, workDir, false, 1, "normal", "bounded", "")
                        .withEmbeddedDns())) {
            backUpAndSwitch(cluster, workDir);
            String primary = cluster.awaitPrimary(TIMEOUT).address().host();
            restore(cluster, workDir);
            List<String> firstAnswer = Polling.await("the embedded DNS server responds", TIMEOUT)
                    .pollInterval(Duration.ofMillis(20))
                    .ignoreExceptionsInstanceOf(IOException.class)
                    .until(
                            () -> DnsQuery.query(
                                    cluster.dns().embeddedServers().get(0),
                                    cluster.dns().writeName(),
                                    "A"),
                            answer -> true);
            assertThat(firstAnswer).containsExactly(primary);
        }
    }

    private static void backUpAndSwitch(TestCluster cluster, Path workDir) throws Exception {
        cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
        cluster.master("m1").freeze();
        copy(raftLog(workDir), workDir.resolve("backup"));
        cluster.master("m1").thaw();
        hactl(cluster, "switchover", TestCluster.GROUP);
        cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
    }

    private static void restore(TestCluster cluster, Path workDir) throws Exception {
        cluster.master("m1").kill9();
        cluster.master("m1").awaitExit(TIMEOUT);
        WorkDirectories.delete(raftLog(workDir));
        copy(workDir.resolve("backup"), raftLog(workDir));
        cluster.master("m1").start();
    }

    private static Path raftLog(Path workDir) {
        return workDir.resolve("m1").resolve("raft");
    }

    private static void verifyRestoreAndWipe(TestCluster cluster, Path workDir) throws Exception {
        backUpAndSwitch(cluster, workDir);
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        long lostEpoch = awaitServed(cluster, 1).epoch();

        WriteWorkload load = WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(2, 50).withHost(cluster.topology().clientHost()));
        try (load) {
            restore(cluster, workDir);
            assertThat(awaitServed(cluster, lostEpoch).primary()).isEqualTo(primary.name());
            load.awaitAcknowledged(load.history().ids().size() + 50, TIMEOUT);
        }
        assertThat(load.findLostWrites(primary)).as("acknowledged writes lost").isEmpty();

        // The agents lose their state too, so only the zone knows the newest epoch.
        GroupView recovered = awaitServed(cluster, lostEpoch);
        List<String> members =
                recovered.members().stream().map(MemberView::name).toList();
        cluster.master("m1").kill9();
        cluster.master("m1").awaitExit(TIMEOUT);
        WorkDirectories.delete(raftLog(workDir));
        for (String member : members) {
            cluster.agent(member).kill9();
            cluster.agent(member).awaitExit(TIMEOUT);
            WorkDirectories.delete(workDir.resolve("agent-" + member).resolve("state"));
        }
        cluster.master("m1").start();
        for (String member : members) {
            cluster.agent(member).start();
        }
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "is adopted below the zone's epoch",
                        TIMEOUT,
                        group -> group.epoch() == 1
                                && group.phase().equals("steady")
                                && group.dns().detail().contains("newer than 1"));
        hactl(cluster, "dns", "repair");
        assertThat(awaitServed(cluster, recovered.epoch()).primary()).isEqualTo(primary.name());
    }

    private static GroupView awaitServed(TestCluster cluster, long aboveEpoch) {
        return cluster.api()
                .await(
                        TestCluster.GROUP,
                        "is served by DNS at an epoch above " + aboveEpoch,
                        TIMEOUT,
                        group -> group.epoch() > aboveEpoch
                                && group.phase().equals("steady")
                                && group.dns().state().equals("current"));
    }

    private static void hactl(TestCluster cluster, String command, String argument) throws Exception {
        CommandOutput result = HactlRunner.capture(cluster, command, argument, "--reason", "test");
        assertThat(result.exitCode()).as(result.combined()).isZero();
    }

    private static void copy(Path from, Path to) throws IOException {
        try (Stream<Path> files = Files.walk(from)) {
            for (Path file : files.toList()) {
                Files.copy(file, to.resolve(from.relativize(file)));
            }
        }
    }
}
