package org.haarbiter.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.bench.results.Benchmark;
import org.haarbiter.bench.results.Figures;
import org.haarbiter.bench.results.ResultsFile;
import org.haarbiter.bench.results.ResultsFile.Run;
import org.haarbiter.bench.results.ResultsFile.Status;
import org.haarbiter.common.docs.GeneratedPage;
import org.haarbiter.testkit.Checkout;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The documentation shows the figures of the results file, and only those of enough runs on a quiet machine. */
class FiguresPageTest {
    private static ResultsFile published() throws IOException {
        return new ResultsFile(Checkout.root().resolve(ResultsFile.PUBLISHED));
    }

    private static GeneratedPage page(String path) {
        return new GeneratedPage(Checkout.root().resolve(path));
    }

    /** Without the empty lines, a marker would become part of a table or paragraph. */
    private static Map<String, String> padded(Map<String, String> sections) {
        Map<String, String> padded = new TreeMap<>(sections);
        padded.replaceAll((name, text) -> "\n" + text + "\n");
        return padded;
    }

    @Test
    void pagesShowTheResultsFile() throws IOException {
        Figures figures = new Figures(published());
        page("README.md").checkSections(padded(figures.readme()));
        page("docs/explanation/benchmarks.md").checkSections(padded(figures.benchmarks()));
        page("docs/explanation/sizing.md").checkSections(padded(figures.sizing()));
        page("docs/images/peers.svg").check(figures.chart());
    }

    @Test
    void everyBenchmarkHasBeenMeasured() throws IOException {
        ResultsFile results = published();
        assertThat(Benchmark.all())
                .filteredOn(benchmark -> results.runs(benchmark, Status.OK).size() < ResultsFile.RUNS)
                .extracting(Benchmark::name)
                .as("the benchmarks that need scripts/bench.sh publish")
                .isEmpty();
    }

    @Test
    void figureNeedsThreeQuietRunsOfOneCommit(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("results.json");
        addSiteRun(file, "old", Status.OK, 1_000);
        addSiteRun(file, "new", Status.OK, 4_000);
        addSiteRun(file, "new", Status.BUSY, 30_000);
        addSiteRun(file, "new", Status.FAILED, 40_000);
        addSiteRun(file, "new", Status.OK, 9_000);
        assertThat(new Figures(new ResultsFile(file)).benchmarks().get("site"))
                .contains("| all groups | not measured |");

        addSiteRun(file, "new", Status.OK, 5_000);

        Figures figures = new Figures(new ResultsFile(file));
        assertThat(figures.benchmarks().get("site"))
                .contains("| all groups | 5.0 s (4.0 to 9.0) |", Benchmark.SITE.command() + "` at commit new.");
        assertThat(figures.benchmarks().get("machine")).contains("1 on a busy machine, and 1 that failed");
    }

    private static void addSiteRun(Path file, String commit, Status status, int millis) throws IOException {
        new ResultsFile(file)
                .add(new Run(
                        Benchmark.SITE.name(),
                        Benchmark.SITE.command(),
                        commit,
                        "2027-01-02T03:04:05Z",
                        "2 cores",
                        0.5,
                        0.1,
                        status,
                        new ObjectMapper().readTree("{\"written_ms\": {\"median\": 500, \"max\": " + millis + "}}")));
    }
}
