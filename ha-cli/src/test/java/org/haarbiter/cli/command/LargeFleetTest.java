package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.master.admin.GroupSummaryCache;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestReporter;
import org.junit.jupiter.api.io.TempDir;

/** Runs hactl against a large fleet and bounds the heap per group. */
@Tag("ci")
class LargeFleetTest {
    private static final int GROUPS = Integer.getInteger("fleet.groups", 100);
    private static final int MEMBERS = 4;

    @TempDir
    private Path directory;

    @Test
    void listShowsEveryGroupAndStatusCountsThem(TestReporter reporter) throws IOException {
        long before = heapBytes();
        try (SingleNodeArbiter arbiter = new SingleNodeArbiter()) {
            for (int i = 0; i < GROUPS; i++) {
                arbiter.addGroup("g%04d".formatted(i), i, MEMBERS);
            }
            arbiter.converge();
            long heap = heapBytes() - before;
            Map<String, String> environment = Map.of("HA_MASTERS", arbiter.address());
            HactlResult result = HactlResult.run(directory, environment, "", false, "group", "list");
            HactlResult status = HactlResult.run(directory, environment, "", false, "status");
            reporter.publishEntry(Map.of(
                    "groups", Integer.toString(GROUPS),
                    "heap of the arbiter, KiB", Long.toString(heap >> 10)));

            assertThat(result.code()).as(result.err()).isZero();
            assertThat(result.out().lines().filter(line -> line.matches("g\\d{4} +mysql +ok +db-1 .* 4/4 .*")))
                    .hasSize(GROUPS);
            assertThat(status.out())
                    .contains("All " + GROUPS + " groups are ok (hactl group list shows them)")
                    .doesNotContain("g0000");
            assertThat(heap / GROUPS).as("bytes per group").isLessThan(100_000);
        }
    }

    @Test
    void oneCommandConfirmsAllAddresses() throws Exception {
        try (SingleNodeArbiter arbiter = new SingleNodeArbiter()) {
            for (int i = 0; i < GROUPS; i++) {
                arbiter.addGroup("g%04d".formatted(i), i, MEMBERS);
            }
            arbiter.converge();
            for (int i = 0; i < GROUPS * MEMBERS; i++) {
                SingleNodeArbiter.Server server = arbiter.server("g%04d/db-%d".formatted(i / MEMBERS, 1 + i % MEMBERS));
                server.address = new HostPort(server.address.host(), 3307);
            }
            Map<String, String> environment = Map.of("HA_MASTERS", arbiter.address());

            HactlResult result = HactlResult.run(
                    directory,
                    environment,
                    "",
                    false,
                    "member",
                    "confirm-address",
                    "--all",
                    "--yes",
                    "--reason=new port");

            assertThat(result.code()).as(result.err()).isZero();
            assertThat(arbiter.status(false).get().groups()).hasSize(GROUPS).allSatisfy(group -> {
                assertThat(group.addressChanges()).isEmpty();
                assertThat(group.primaryAddress()).endsWith(":3307");
            });
        }
    }

    @Test
    void cachedSummaryDoesNotHideProblems() throws Exception {
        try (SingleNodeArbiter arbiter = new SingleNodeArbiter()) {
            for (int i = 0; i <= GroupSummaryCache.MAX_UNCACHED_GROUPS; i++) {
                arbiter.addGroup("g%04d".formatted(i), i, MEMBERS);
            }
            arbiter.converge();
            assertThat(unhealthyGroups(arbiter)).isEmpty();
            assertThat(unhealthyGroups(arbiter)).isEmpty();

            arbiter.server("g0001/db-2").lagMillis = 700;
            assertThat(arbiter.status(false).get().groups().get(1).health().maxLagMillis())
                    .isEqualTo(700);
            arbiter.server("g0001/db-2").lagMillis = 20_000;
            Problem diskFull = Problem.warning(ProblemCode.DISK_FULL, "The disk is full.", "Free space.");
            arbiter.server("g0002/db-3").problems = List.of(diskFull);
            assertThat(unhealthyGroups(arbiter)).containsExactly("g0001", "g0002");
            assertThat(arbiter.status(false).get().groups().get(2).problems())
                    .containsExactly(diskFull.withSubject("db-3"));

            arbiter.dnsProblem = "no answer";
            assertThat(unhealthyGroups(arbiter)).hasSize(GroupSummaryCache.MAX_UNCACHED_GROUPS + 1);
        }
    }

    private static List<String> unhealthyGroups(SingleNodeArbiter arbiter) throws Exception {
        return arbiter.status(false).get().groups().stream()
                .filter(group -> !group.state().equals("ok"))
                .map(GroupSummary::name)
                .toList();
    }

    private static long heapBytes() {
        System.gc();
        return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
    }
}
