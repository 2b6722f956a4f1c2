package org.haarbiter.bench.results;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.DoubleFunction;
import java.util.stream.DoubleStream;
import org.haarbiter.bench.results.ResultsFile.Run;
import org.haarbiter.bench.results.ResultsFile.Status;
import org.haarbiter.testkit.cluster.Distribution;

/**
 * The runs of a benchmark that may be published. Values are addressed by JSON pointers, and a missing one is an error.
 *
 * @param runs empty unless there are at least {@link ResultsFile#RUNS}
 */
record Series(Benchmark benchmark, List<Run> runs) {
    static final String NOT_MEASURED = "not measured";

    static Series of(ResultsFile results, Benchmark benchmark) {
        List<Run> runs = results.runs(benchmark, Status.OK);
        return new Series(benchmark, runs.size() < ResultsFile.RUNS ? List.of() : runs);
    }

    boolean isMeasured() {
        return !runs.isEmpty();
    }

    private JsonNode value(Run run, String pointer) {
        JsonNode value = run.values().at(pointer);
        if (value.isMissingNode()) {
            throw new IllegalStateException("a run of " + benchmark.name() + " has no value " + pointer);
        }
        return value;
    }

    /** Each run's value; 1 for true and 0 for false. */
    double[] values(String pointer) {
        return runs.stream().mapToDouble(run -> value(run, pointer).asDouble()).toArray();
    }

    double median(String pointer) {
        return isMeasured() ? Distribution.of(values(pointer)).median() : 0;
    }

    double max(String pointer) {
        return DoubleStream.of(values(pointer)).max().orElse(0);
    }

    /** The number of runs in which the value is above 0, or true. */
    long count(String pointer) {
        return Arrays.stream(values(pointer)).filter(value -> value > 0).count();
    }

    String median(String pointer, DoubleFunction<String> format) {
        return isMeasured() ? format.apply(median(pointer)) : NOT_MEASURED;
    }

    /** The median time, followed by the range of all runs. */
    String times(String pointer) {
        if (!isMeasured()) {
            return NOT_MEASURED;
        }
        Distribution millis = Distribution.of(values(pointer));
        return "%s (%s to %s)".formatted(seconds(millis.median()), bare(millis.min()), bare(millis.max()));
    }

    /** The median of each run's value as a percentage of the same run's control, followed by the range. */
    String percentages(String pointer, String controlPointer) {
        if (!isMeasured()) {
            return NOT_MEASURED;
        }
        Distribution percent = Distribution.of(runs.stream()
                .mapToDouble(run -> 100
                        * value(run, pointer).asDouble()
                        / value(run, controlPointer).asDouble())
                .toArray());
        return "%s %% (%s to %s)".formatted(number(percent.median()), number(percent.min()), number(percent.max()));
    }

    /** Of a row of the comparison: the engine and its version. */
    String servers() {
        return isMeasured() ? value(runs.get(0), "/0/servers").asText() : option("--engine");
    }

    /** Of a row of the comparison: the system and its version. */
    String system() {
        return isMeasured() ? value(runs.get(0), "/0/system").asText() : option("--peer");
    }

    /** The value of an option of the command. */
    String option(String name) {
        List<String> words = List.of(benchmark.command().split(" ", -1));
        return words.get(words.indexOf(name) + 1);
    }

    static String seconds(double millis) {
        return bare(millis) + " s";
    }

    private static String bare(double millis) {
        return String.format(Locale.ROOT, millis < 995 ? "%.2f" : "%.1f", millis / 1e3);
    }

    static String number(double value) {
        return String.format(Locale.ROOT, "%,.0f", value);
    }
}
