package org.haarbiter.bench.results;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** The runs of the published benchmarks, as a JSON array with one run on each line. Not thread-safe. */
public final class ResultsFile {
    /** The checked-in file, relative to the checkout. */
    public static final String PUBLISHED = "integration-tests/benchmarks/results.json";

    /** A figure needs this many runs with the status {@link Status#OK}. */
    public static final int RUNS = 3;

    private static final ObjectMapper JSON = new ObjectMapper();

    /** Only the values of a run that is {@code OK} may be published. */
    public enum Status {
        OK,
        /** Other processes used the machine. */
        BUSY,
        /** The command failed. */
        FAILED
    }

    /**
     * One run of a benchmark.
     *
     * @param date its start, in UTC
     * @param loadAverage that of the minute before its start, which includes the previous benchmark
     * @param otherCores the CPU use of the whole machine just before or after the run, whichever is higher, in cores
     * @param values what the command printed with {@code --json}; a JSON null if it printed nothing
     */
    public record Run(
            String name,
            String command,
            String commit,
            String date,
            String machine,
            double loadAverage,
            double otherCores,
            Status status,
            JsonNode values) {}

    private final Path file;
    private final List<Run> runs = new ArrayList<>();

    /** Reads the file, if it exists. */
    public ResultsFile(Path file) throws IOException {
        this.file = file;
        if (Files.exists(file)) {
            runs.addAll(JSON.readValue(file.toFile(), new TypeReference<List<Run>>() {}));
        }
    }

    /** The runs of the benchmark's current command that have this status. They all have the same commit and machine. */
    public List<Run> runs(Benchmark benchmark, Status status) {
        return runs.stream()
                .filter(run -> run.command().equals(benchmark.command()) && run.status() == status)
                .toList();
    }

    /** Saves a run at once. It replaces the benchmark's runs of another command, commit or machine. */
    public void add(Run added) throws IOException {
        runs.removeIf(run -> run.name().equals(added.name())
                && !(run.command().equals(added.command())
                        && run.commit().equals(added.commit())
                        && run.machine().equals(added.machine())));
        runs.add(added);
        String text = runs.stream()
                .map(run -> JSON.valueToTree(run).toString())
                .collect(Collectors.joining(",\n", "[\n", "\n]\n"));
        Path next = Files.writeString(file.resolveSibling(file.getFileName() + ".next"), text);
        Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
    }
}
