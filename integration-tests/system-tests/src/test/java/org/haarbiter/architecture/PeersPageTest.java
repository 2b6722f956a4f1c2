package org.haarbiter.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.bench.peers.PeersBench;
import org.haarbiter.testkit.Checkout;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

/** The reports and options of {@code scripts/bench.sh peers}, without servers. */
class PeersPageTest {
    private final StringWriter output = new StringWriter();

    private int run(String... arguments) {
        PrintWriter writer = new PrintWriter(output, true);
        return new CommandLine(new PeersBench()).setOut(writer).setErr(writer).execute(arguments);
    }

    @Test
    void publishedTableAndChartShowThePublishedResults(@TempDir Path directory) throws IOException {
        Path chart = directory.resolve("peers.svg");
        Path results = Checkout.root().resolve("integration-tests/benchmarks/peers.json");
        assertThat(run("--report-only", "--results=" + results, "--chart=" + chart))
                .isZero();

        assertThat(output.toString()).contains("HA Arbiter");
        assertThat(Files.readString(Checkout.root().resolve("docs/explanation/benchmarks.md")))
                .contains(output.toString());
        assertThat(Checkout.root().resolve("docs/images/peers.svg")).hasSameTextualContentAs(chart);
    }

    @Test
    void tableShowsMedianOutageWorstLossAndMissingFailover(@TempDir Path directory) throws IOException {
        String result = """
                {"engine": "redis", "peer": "p", "settings": "tuned", "fault": "%s", "version": "P 1", "servers": "Redis 7",
                 "notRun": "%s", "runs": [%s]}""";
        Path results = Files.writeString(
                directory.resolve("results.json"),
                "["
                        + String.join(
                                ",",
                                result.formatted(
                                        "kill",
                                        "",
                                        "{\"outageMillis\": null}, {\"outageMillis\": 250, \"lost\": 1200}, {\"outageMillis\": 1500}"),
                                result.formatted(
                                        "hang",
                                        "",
                                        "{\"twoWritersMillis\": 9000, \"lost\": 7, \"twoWritersAtEnd\": true}"),
                                result.formatted("hang", "must not replace a measurement", ""),
                                result.formatted("partition", "not installed", ""),
                                result.formatted("power-loss", "", "{\"outageMillis\": 250}"),
                                result.formatted("power-loss", "unstable", "")
                                        .replace("\"runs\"", "\"failed\": true, \"runs\""))
                        + "]");
        Path page = Files.writeString(
                directory.resolve("page.md"), "a\n\n| servers | system | settings | old |\n| old |\n\nb\n");

        assertThat(run("--report-only", "--results=" + results, "--page=" + page))
                .isZero();
        assertThat(output.toString())
                .endsWith(
                        "| Redis 7 | P 1 | tuned | 1.5 s / 1,200 / 0 | no failover in 60 s / 7+ / 9.0 s+ | not run: not installed | failed: unstable |\n");
        assertThat(page).hasContent("a\n\n" + output + "\nb\n");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            --peer=patroni                  | --peer: 'patroni' (must be one of arbiter, sentinel,
            --fault=switchover              | --fault: 'switchover' (must be one of kill, hang,
            --peer=mha --engine=redis       | select no row
            --orchestrator=/no/such/program | /no/such/program (must be an executable file)
            --chart=/no/such/chart.svg      | its directory does not exist
            --page=pom.xml                  | pom.xml has no table to replace
            --report-only                   | needs --results
            """)
    void invalidOptionIsRejectedBeforeAnyRun(String arguments, String message) {
        assertThat(run(arguments.split(" ", -1))).isEqualTo(2);
        assertThat(output.toString()).contains(message);
    }
}
