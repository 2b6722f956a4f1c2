package org.haarbiter.master.daemon;

import io.prometheus.client.Collector;
import io.prometheus.client.GaugeMetricFamily;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Supplier;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * Exports the number of problems by group, code and severity. It counts on the scraping thread from a precomputed
 * status, so a scrape costs the decision thread nothing. Only current problems have a series. Thread-safe.
 */
final class ProblemMetrics extends Collector {
    private final Supplier<@Nullable StatusView> leaderStatus;
    private final Supplier<List<Problem>> localProblems;

    /**
     * Creates a collector. Both suppliers are called by any thread.
     *
     * @param leaderStatus gives the leader's status, which includes its own problems; null on the other masters
     * @param localProblems gives this master's own problems
     */
    ProblemMetrics(Supplier<@Nullable StatusView> leaderStatus, Supplier<List<Problem>> localProblems) {
        this.leaderStatus = leaderStatus;
        this.localProblems = localProblems;
    }

    @Override
    public List<MetricFamilySamples> collect() {
        Map<List<String>, Integer> counts = new LinkedHashMap<>();
        StatusView status = leaderStatus.get();
        count(counts, "", status == null ? localProblems.get() : status.problems());
        if (status != null) {
            status.groups().forEach(group -> count(counts, group.name(), group.problems()));
        }
        GaugeMetricFamily family = new GaugeMetricFamily(
                "ha_problems",
                "problems that hactl status shows, about 10 s old at most; group is empty for those of masters, sites and"
                        + " endpoint groups; a follower exports only its own",
                List.of("group", "code", "severity"));
        counts.forEach((labels, count) -> family.addMetric(labels, count));
        return List.of(family);
    }

    private static void count(Map<List<String>, Integer> counts, String group, List<Problem> problems) {
        for (Problem problem : problems) {
            String severity = problem.severity().name().toLowerCase(Locale.ROOT);
            counts.merge(List.of(group, problem.code().name(), severity), 1, Integer::sum);
        }
    }
}
