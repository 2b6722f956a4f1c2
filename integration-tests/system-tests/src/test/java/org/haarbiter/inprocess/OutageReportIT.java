package org.haarbiter.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.testkit.Polling;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The report counts the outages that only a primary's agent has seen, each once. */
@Tag("components")
class OutageReportIT {
    private static final List<String> MEMBERS = List.of("a", "b", "c");

    @TempDir
    Path directory;

    @Test
    void outagesWithoutMastersCount() throws Exception {
        try (MemoryArbiter arbiter = new MemoryArbiter(directory, MemoryArbiter.RELAXED_TIMING, 1)) {
            arbiter.startMasters();
            arbiter.startAgents(MEMBERS.toArray(String[]::new));
            arbiter.awaitPrimary();
            arbiter.await("a write", () -> accepts(arbiter));

            arbiter.stopMaster("m1");
            arbiter.stopAgent("a");
            arbiter.startAgent("a");
            arbiter.await("the fence", () -> !accepts(arbiter));
            long fencedMillis = System.currentTimeMillis();
            arbiter.await("the outage to last", () -> System.currentTimeMillis() >= fencedMillis + 4_000);
            arbiter.startMaster("m1");
            awaitOutage(arbiter, 1, fencedMillis + 2_000, fencedMillis + 4_000);

            Path lastWrite = directory.resolve("agent-a/last-write");
            long resumedMillis = System.currentTimeMillis();
            arbiter.await(
                    "the agent to persist a write", () -> lastWrite.toFile().lastModified() > resumedMillis);
            arbiter.stopMaster("m1");
            for (String member : MEMBERS) {
                arbiter.stopAgent(member);
                arbiter.server(member).kill();
            }
            long failedMillis = System.currentTimeMillis();
            assertThat(Files.exists(lastWrite)).isTrue();
            arbiter.await("the power to return", () -> System.currentTimeMillis() >= failedMillis + 9_000);
            for (String member : MEMBERS) {
                arbiter.server(member).restart();
                arbiter.startAgent(member);
            }
            arbiter.startMaster("m1");
            awaitOutage(arbiter, 2, failedMillis + 5_500, failedMillis + 9_000);
            assertThat(arbiter.errors).isEmpty();
        }
    }

    private static boolean accepts(MemoryArbiter arbiter) {
        try {
            return arbiter.server("a").write("row-" + System.nanoTime(), 1_000);
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    /** Waits until the report has this many outages, and the newest has ended and covers the period. */
    private static void awaitOutage(MemoryArbiter arbiter, int count, long fromMillis, long toMillis) {
        arbiter.awaitPrimary();
        URI uri = URI.create("http://" + arbiter.addresses("m1").admin() + "/v1/report?since=1");
        Polling.await("the report has the outage", Duration.ofSeconds(60))
                .pollInterval(Duration.ofMillis(200))
                .untilAsserted(() -> assertThat(new ObjectMapper()
                                .readValue(uri.toURL().openStream(), ReportView.class)
                                .outages())
                        .filteredOn(outage -> outage.outage().startedAtMillis() <= fromMillis)
                        .hasSize(count)
                        .first()
                        .satisfies(outage -> {
                            assertThat(outage.ended()).isTrue();
                            assertThat(outage.outage().totalMillis())
                                    .isGreaterThanOrEqualTo(
                                            toMillis - outage.outage().startedAtMillis());
                        }));
    }
}
