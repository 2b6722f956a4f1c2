package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.system.packaging.RollingRestart.MEMBERS;
import static org.haarbiter.system.packaging.RollingRestart.TIMEOUT;
import static org.haarbiter.system.packaging.RollingRestart.WRITES;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.DaemonSetup;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Upgrades a MariaDB group under load to a build of the next format version, which is this checkout with
 * {@code next-format.patch}. Its agents report their process IDs, and its leader keeps trying to log them, with a new
 * kind of entry and in a new field of the state.
 */
@Tag("upgrades")
class FormatUpgradeIT {
    private static final int NEXT = FormatVersion.CURRENT + 1;
    private static final Path OLD = Checkout.root().resolve("scripts/bin");

    @Test
    void upgradesUnderLoadWithFailoversAndRollsBackUntilActivation() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-upgrade-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        Path next = buildNextVersion(workDir.resolve("next"));
        TestClusterSpec spec = new TestClusterSpec(
                TestClusterSpec.Engine.MARIADB,
                MEMBERS,
                workDir,
                false,
                3,
                TestClusterSpec.LONG_LEASE_PROFILE,
                "lossless",
                "");
        // Frequent snapshots, so that each build must read the other's.
        try (TestCluster cluster = TestCluster.openWith(spec, DaemonSetup.FREQUENT_SNAPSHOTS)) {
            cluster.recover(TIMEOUT);
            WriteWorkload load = WriteWorkload.start(
                    cluster.dns().writeTarget(),
                    WriteWorkload.Config.of(4, WRITES)
                            .withLongTimeouts()
                            .withWarmServers(cluster.servers().addresses())
                            .withHost(cluster.topology().clientHost()));
            try (load) {
                Upgrade upgrade = new Upgrade(cluster, load, next);
                upgrade.failsOverWithMixedVersions();
                upgrade.rollsBackBeforeActivation();
                upgrade.activatesOnceAllAreUpgraded();
                upgrade.oldMasterRefusesToStart();
                load.awaitAcknowledged(load.history().ids().size() + WRITES, TIMEOUT);
            }
            assertThat(load.findLostWrites(cluster.awaitSteady(TIMEOUT)))
                    .as("acknowledged writes lost")
                    .isEmpty();
        }
        WorkDirectories.delete(workDir);
    }

    /** The steps of the test, in their order. {@code next} is the directory of the new launchers. */
    private record Upgrade(TestCluster cluster, WriteWorkload load, Path next) {
        void failsOverWithMixedVersions() throws Exception {
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            SqlServer replica = servers().stream()
                    .filter(server -> !server.name().equals(primary.name()))
                    .findFirst()
                    .orElseThrow();
            awaitFullLease();
            RollingRestart.run(cluster, load, next, List.of("m1"), List.of(replica));
            cluster.masters().transferLeadership("m2", TIMEOUT);
            assertRejected("the leader does not support format version " + NEXT);
            failOver();
            cluster.masters().transferLeadership("m1", TIMEOUT);
            assertRejected("master m2 has format version " + FormatVersion.CURRENT);
            failOver();
        }

        void rollsBackBeforeActivation() throws Exception {
            RollingRestart.run(cluster, load, next, List.of("m2", "m3"), List.of());
            assertRejected("2 agent(s) have format version " + FormatVersion.CURRENT);
            RollingRestart.run(cluster, load, next, List.of(), servers());
            awaitProblems("UPGRADE_UNFINISHED", "Run 'hactl master activate-format " + NEXT);
            Path leaderLog = cluster.spec()
                    .workDir()
                    .resolve(cluster.masters().awaitLeader(TIMEOUT))
                    .resolve("log");
            Polling.await("the leader has withheld the new entry", TIMEOUT)
                    .until(() -> Files.readString(leaderLog).contains("needs format version " + NEXT));
            failOver();
            assertThat(newEvents()).isEmpty();

            RollingRestart.run(cluster, load, OLD, List.of(), servers());
            RollingRestart.run(cluster, load, OLD, cluster.masters().names(), List.of());
        }

        void activatesOnceAllAreUpgraded() throws Exception {
            RollingRestart.run(cluster, load, next, cluster.masters().names(), servers());
            cluster.masters().transferLeadership("m1", TIMEOUT);
            ChildProcess absent = cluster.master("m3");
            absent.kill9();
            absent.awaitExit(TIMEOUT);
            awaitProblems("master m3 is unreachable");
            assertRejected("master m3 is unreachable");
            absent.start();
            awaitProblems("Run 'hactl master activate-format " + NEXT);

            CommandOutput activation = activate();
            assertThat(activation.exitCode()).as(activation.combined()).isZero();
            assertThat(activate().combined()).contains("is active already");
            for (SqlServer server : servers()) {
                String message = server.name() + " has agent process "
                        + cluster.agent(server.name()).pid();
                Polling.await("the log records that " + message, TIMEOUT)
                        .until(() -> newEvents().contains(message));
            }
            for (String master : cluster.masters().names()) {
                Path directory = cluster.spec().workDir().resolve(master).resolve("raft");
                Polling.await(master + " has a snapshot in the new format", TIMEOUT)
                        .until(() -> {
                            try (Stream<Path> files = Files.walk(directory.resolve("snapshots"))) {
                                List<Path> states = files.filter(file -> file.endsWith("state"))
                                        .toList();
                                return states.size() == 1
                                        && Files.readString(states.get(0), StandardCharsets.ISO_8859_1)
                                                .contains("{\"formatVersion\":" + NEXT);
                            } catch (NoSuchFileException | UncheckedIOException e) {
                                return false; // a snapshot is being replaced
                            }
                        });
            }
            Polling.await("the upgrade is finished", TIMEOUT)
                    .untilAsserted(() -> assertThat(problems()).isNotEmpty().doesNotContain("UPGRADE_UNFINISHED"));
            failOver();
        }

        void oldMasterRefusesToStart() throws Exception {
            cluster.masters().transferLeadership("m1", TIMEOUT);
            RollingRestart.awaitCaughtUp(cluster, "m3");
            cluster.masters().upgrade("m3", OLD.resolve("ha-master"));
            cluster.master("m3").awaitExit(TIMEOUT);
            assertThat(cluster.master("m3").logTail()).contains("has format version " + NEXT, "cannot be rolled back");
            cluster.masters().upgrade("m3", next.resolve("ha-master"));
            RollingRestart.awaitCaughtUp(cluster, "m3");
        }

        private List<? extends SqlServer> servers() {
            return cluster.servers().sqlGroup().servers();
        }

        private void failOver() throws IOException {
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            cluster.api().awaitStable();
            long startNanos = System.nanoTime();
            load.awaitAcknowledged(load.history().ids().size() + WRITES, TIMEOUT);
            long killedNanos = System.nanoTime();
            primary.kill9();
            load.awaitOutageEnd(killedNanos, primary.address(), TIMEOUT);
            cluster.recover(TIMEOUT);
            assertThat(cluster.awaitSteady(TIMEOUT).name()).isNotEqualTo(primary.name());
            awaitFullLease();
            assertThat(load.history().between(startNanos, System.nanoTime()).provenTwoWritersMillis())
                    .isZero();
        }

        /** Without a leader, an agent that stops within a lease of enabling writes fences its server. */
        private void awaitFullLease() {
            int writes = WRITES * (TestClusterSpec.LONG_LEASE_MILLIS / 1_000 + 2);
            load.awaitAcknowledged(load.history().ids().size() + writes, TIMEOUT.multipliedBy(2));
        }

        private CommandOutput activate() throws IOException, InterruptedException {
            return HactlRunner.capture(
                    cluster, "master", "activate-format", String.valueOf(NEXT), "--reason", "test", "--yes");
        }

        /** Repeats the command, because a restarted master learns the others' versions only as they connect. */
        private void assertRejected(String reason) {
            Polling.await("the activation is rejected: " + reason, TIMEOUT).until(() -> {
                CommandOutput result = activate();
                assertThat(result.exitCode()).as(result.combined()).isNotZero();
                return result.combined().contains(reason);
            });
        }

        private String problems() {
            StatusView status = cluster.api().status();
            return status == null ? "" : status.problems().toString();
        }

        private void awaitProblems(String... texts) {
            Polling.await("the status has " + List.of(texts), TIMEOUT)
                    .untilAsserted(() -> assertThat(problems()).contains(texts));
        }

        private List<String> newEvents() {
            return cluster.api().events().stream()
                    .filter(event -> event.kind().equals("agent-process-recorded"))
                    .map(EventView::message)
                    .toList();
        }
    }

    /** Returns the directory of the new build's launchers. Maven runs offline, with what has built the checkout. */
    private static Path buildNextVersion(Path copy) throws IOException, InterruptedException {
        Files.createDirectories(copy);
        String script = """
                set -euo pipefail
                tar -c -C "$1" --exclude=target --exclude=.git --exclude=node_modules . | tar -x
                git apply integration-tests/system-tests/src/test/resources/next-format.patch
                sed -i "s/int CURRENT = .*/int CURRENT = $2;/" ha-common/src/main/java/org/haarbiter/common/protocol/FormatVersion.java
                mvn -B -o -q -Pquick -pl ha-master,ha-agent -am package
                """;
        Path log = copy.resolveSibling("build.log");
        Process build = new ProcessBuilder(
                        "bash", "-c", script, "build", Checkout.root().toString(), String.valueOf(NEXT))
                .directory(copy.toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        try {
            assertThat(build.waitFor(15, TimeUnit.MINUTES))
                    .as("the build has ended")
                    .isTrue();
        } finally {
            build.descendants().forEach(ProcessHandle::destroyForcibly);
        }
        assertThat(build.exitValue()).as(Files.readString(log)).isZero();
        return copy.resolve("scripts/bin");
    }
}
