package org.haarbiter.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringReader;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.command.Hactl;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code hactl adopt} and {@code hactl release} with real masters and agents. Servers and DNS are in memory. */
@Tag("components")
class AdoptReleaseIT {

    @TempDir
    Path directory;

    private MemoryArbiter arbiter;

    @BeforeEach
    void startMasters() throws Exception {
        arbiter = new MemoryArbiter(directory, MemoryArbiter.RELAXED_TIMING, 3);
        arbiter.setInitially("adoption", "manual");
        arbiter.startMasters();
    }

    @AfterEach
    void stop() {
        arbiter.close();
        assertThat(arbiter.errors).isEmpty();
    }

    @Test
    void adoptsAndReleasesTwoMembersWithoutBlockingCommits() throws Exception {
        startGroup("a", "b");
        assertThat(hactl(0, "adopt", "orders", "--dry-run"))
                .contains("restart_setting", "without a timeout", "--no-switchover");
        assertThat(hactl(ExitCode.USAGE, "adopt", "orders")).contains("--yes");
        assertThat(hactl(ExitCode.USAGE, "adopt", "--all", "--concurrency", "0"))
                .contains("1 to 100");
        hactl(ExitCode.NOT_FOUND, "adopt", "orders", "other", "--yes");
        hactl(0, "freeze", "--reason", "the sale");
        assertThat(hactl(ExitCode.REJECTED, "adopt", "orders", "--yes")).contains("nothing was changed", "frozen");
        hactl(0, "unfreeze", "--reason", "the sale is over");
        assertThat(arbiter.server("b").preparer().applied()).isEmpty();

        assertThat(hactl(0, "adopt", "--all", "--yes", "--no-switchover"))
                .contains("the primary is a", "still needs a restart");
        CountDownLatch start = arbiter.server("a").preparer().delayStart();
        CompletableFuture<String> adoption =
                CompletableFuture.supplyAsync(() -> hactl(0, "adopt", "orders", "--yes"), Thread.ofPlatform()::start);
        awaitStopped("a");
        assertThat(arbiter.server("b").write("while the only replica restarts", 10))
                .isTrue();
        start.countDown();
        assertThat(adoption.get()).contains("the primary is b");
        assertThat(Objects.requireNonNull(
                                arbiter.master(arbiter.awaitLeader()).loop().group("orders"))
                        .requiredAcks())
                .isEqualTo(1);

        assertThat(hactl(0, "release", "orders", "--yes")).contains("released; the primary is a");
        assertRestored();
        assertThat(arbiter.server("a").payloads()).contains("while the only replica restarts");
        assertThat(arbiter.dns.addresses("orders-rw")).containsExactly(MemoryArbiter.host(1));
        awaitReport("b", report -> report.agentStatus().stamp().releasedEpoch() > 0);
        assertThat(directory.resolve("agent-b").resolve("released-epoch")).exists();
        hactl(0, "group", "forget", "orders", "--yes", "--reason", "clients have moved");
        arbiter.await(
                "the names to be removed",
                () -> arbiter.dns.addresses("orders-rw").isEmpty());

        hactl(0, "adopt", "orders", "--yes", "--no-switchover");
        arbiter.server("a").kill();
        assertThat(arbiter.awaitPrimary("a")).isEqualTo("b");
    }

    @Test
    void undoesAnAdoptionThatLostItsLeaderAndAnAgentDuringARestart() throws Exception {
        startGroup("a", "b", "c");
        CountDownLatch startB = arbiter.server("b").preparer().delayStart();
        CountDownLatch startC = arbiter.server("c").preparer().delayStart();
        CompletableFuture<String> adoption = CompletableFuture.supplyAsync(
                () -> hactl(ExitCode.INCOMPLETE, "adopt", "orders", "--yes"), Thread.ofPlatform()::start);
        awaitStopped("b");
        arbiter.stopAgent("b");
        arbiter.stopMaster(arbiter.awaitLeader());
        startB.countDown();
        arbiter.startAgent("b");
        awaitStopped("c");

        CompletableFuture<String> release =
                CompletableFuture.supplyAsync(() -> hactl(0, "release", "orders", "--yes"), Thread.ofPlatform()::start);
        assertThat(adoption.get()).contains("changed by another command");
        startC.countDown();
        assertThat(release.get()).contains("Cancel and undo the adoption", "released; the primary is a");
        assertRestored();
    }

    @Test
    void limitsConcurrencyAndChangesNothingIfAnyGroupIsRejected() throws Exception {
        arbiter.startAgentsOf("shop", "x", "y", "z");
        arbiter.server("z").setPartitioned(true);
        startGroup("a", "b", "c");
        assertThat(hactl(ExitCode.REJECTED, "adopt", "--all", "--yes")).contains("shop: z does not replicate from x");
        assertThat(arbiter.server("b").preparer().applied()).isEmpty();

        arbiter.server("z").setPartitioned(false);
        awaitReport("z", MemberReport::receiving);
        assertThat(hactl(0, "adopt", "--all", "--yes", "--concurrency", "1"))
                .containsSubsequence("orders: adopted;", "shop: restarting", "shop: adopted;");
        assertThat(hactl(0, "release", "--all", "--yes"))
                .containsSubsequence("shop: restarting", "orders: released; the primary is a");
    }

    private void assertRestored() throws InterruptedException {
        assertThat(arbiter.server("a").write("after the release", 10)).isTrue();
        arbiter.servers.forEach((name, server) -> {
            assertThat(server.preparer().applied()).as(name).isEmpty();
            assertThat(server.payloads()).as(name).contains("after the release");
            assertThat(directory.resolve("agent-" + name).resolve("epoch")).doesNotExist();
        });
    }

    private void startGroup(String... names) throws IOException {
        arbiter.startAgents(names);
        arbiter.servers.values().forEach(MemoryServer::serve);
        for (String name : names) {
            awaitReport(name, report -> report.writable() || report.receiving());
        }
    }

    private void awaitStopped(String member) {
        awaitReport(member, report -> report.state() == ServerState.DEAD);
    }

    private void awaitReport(String member, Predicate<MemberReport> expected) {
        arbiter.await(
                "a report of " + member,
                () -> arbiter.master(arbiter.awaitLeader())
                        .loop()
                        .query(core -> core.groups().stream()
                                .map(group -> core.reportsOf(group).get(member))
                                .anyMatch(last -> last != null && expected.test(last.report())))
                        .join());
    }

    private String hactl(int expectedExitCode, String... arguments) {
        String masters = Stream.of("m1", "m2", "m3")
                .map(name -> arbiter.addresses(name).admin().toString())
                .collect(Collectors.joining(","));
        StringWriter output = new StringWriter();
        PrintWriter writer = new PrintWriter(output);
        int exitCode = Hactl.run(
                new CliEnvironment(
                        Map.of("HA_MASTERS", masters),
                        List.of(),
                        "ann@desk",
                        false,
                        new BufferedReader(new StringReader("")),
                        writer,
                        writer),
                arguments);
        assertThat(exitCode).as(output.toString()).isEqualTo(expectedExitCode);
        return output.toString();
    }
}
