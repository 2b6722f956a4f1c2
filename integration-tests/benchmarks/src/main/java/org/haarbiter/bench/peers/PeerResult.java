package org.haarbiter.bench.peers;

import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import org.haarbiter.testkit.cluster.FaultAndReturnRun;
import org.haarbiter.testkit.cluster.FaultAndReturnRun.Result;
import org.jspecify.annotations.Nullable;

/**
 * The runs of one peer with one fault: a cell of the table, and an element of the JSON results.
 *
 * @param settings see {@link PeerSystem#settings}
 * @param version the product and its version; only the peer's name if it is not installed
 * @param servers the engine and its version
 * @param notRun why there are no runs; empty if there are
 * @param failed true if the peer is installed, but a run failed
 */
record PeerResult(
        String engine,
        String peer,
        String settings,
        String fault,
        String version,
        String servers,
        String notRun,
        boolean failed,
        List<Result> runs) {

    /** Identifies the row. */
    String row() {
        return engine + " " + peer + " " + settings;
    }

    /** The median outage in ms, or the lower of the two middle ones; null if that run had no failover. */
    @Nullable
    Long outageMillis() {
        return runs.stream()
                .sorted(Comparator.comparing(run -> run.outageMillis() == null
                        ? Long.MAX_VALUE
                        : run.outageMillis().longValue()))
                .toList()
                .get((runs.size() - 1) / 2)
                .outageMillis();
    }

    /** The most that any run lost. */
    long lost() {
        return runs.stream().mapToLong(Result::lost).max().orElse(0);
    }

    /** The longest of any run. */
    long twoWritersMillis() {
        return runs.stream().mapToLong(Result::twoWritersMillis).max().orElse(0);
    }

    String outageText() {
        Long millis = outageMillis();
        return millis == null
                ? "no failover in " + FaultAndReturnRun.FAILOVER_TIMEOUT.toSeconds() + " s"
                : seconds(millis);
    }

    String lostText() {
        return String.format(Locale.ROOT, "%,d", lost()) + lowerBoundMark();
    }

    String twoWritersText() {
        return (twoWritersMillis() == 0 ? "0" : seconds(twoWritersMillis())) + lowerBoundMark();
    }

    private String lowerBoundMark() {
        return runs.stream().anyMatch(Result::twoWritersAtEnd) ? "+" : "";
    }

    String text() {
        return runs.isEmpty()
                ? (failed ? "failed: " : "not run: ") + notRun
                : outageText() + " / " + lostText() + " / " + twoWritersText();
    }

    private static String seconds(long millis) {
        return String.format(Locale.ROOT, millis < 10 ? "%.3f s" : millis < 1_000 ? "%.2f s" : "%.1f s", millis / 1e3);
    }
}
