package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.haarbiter.bench.peers.PeersBench;
import org.haarbiter.system.RootPrivileges;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** The benchmark sees a real split brain, so its zeros mean something. */
@Tag("benchmarks")
class PeersBenchIT {
    @Test
    void partitionUnderSentinelShowsLostWritesAndTwoWriters() throws IOException {
        RootPrivileges.assumeNetworkNamespaces();
        // At its defaults, because tuned settings may fail over needlessly on a busy machine.
        StringWriter output = new StringWriter();
        int exitCode = new CommandLine(new PeersBench())
                .setOut(new PrintWriter(output))
                .execute("--peer=sentinel", "--settings=defaults", "--fault=partition", "--json");

        assertThat(exitCode).as(output.toString()).isZero();
        JsonNode row = new ObjectMapper()
                .readTree(output.toString().lines().reduce("", (earlier, later) -> later))
                .get(0);
        assertThat(row.get("system").asText()).matches("Redis Sentinel \\d+\\.\\d+.*");
        JsonNode run = row.get("partition");
        assertThat(run.get("outageMillis").asLong())
                .as("at least down-after-milliseconds")
                .isGreaterThan(29_000);
        assertThat(run.get("lost").asLong())
                .isPositive()
                .isLessThan(run.get("acknowledged").asLong());
        assertThat(run.get("twoWritersMillis").asLong()).isPositive();
    }
}
