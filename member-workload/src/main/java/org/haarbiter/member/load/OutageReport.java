package org.haarbiter.member.load;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;

/**
 * The outages that clients saw, beside the arbiter's switches. Times are in ms since the epoch.
 *
 * @param requests the HTTP requests in the ledger, including retries
 * @param slowMillis the latency from which a request counts as slow
 * @param unnoticedSwitches the switches without a failed or slow request; null if the audit log was not read
 */
public record OutageReport(
        long startMillis,
        long endMillis,
        long requests,
        long slowMillis,
        List<Outage> outages,
        @Nullable List<ArbiterSwitch> unnoticedSwitches) {
    /** An outage ends after this time without a failed or slow request. It exceeds the longest retry backoff. */
    private static final long QUIET_MILLIS = 1_500;

    /** The tolerated difference between the clocks of the load generator and the leader. */
    private static final long CLOCK_SKEW_MILLIS = 500;

    /** A period of failed or slow requests, and the switches that overlap it. */
    public record Outage(long startMillis, long endMillis, List<RequestCount> requests, List<ArbiterSwitch> switches) {}

    /** The requests of one kind and status in an outage. A failed request does not also count as slow. */
    public record RequestCount(String request, String status, int failed, int slow, long maxMillis) {}

    /**
     * Finds the outages in a ledger.
     *
     * @throws SettingsException if the ledger is invalid or has no responses
     */
    public static OutageReport read(Path ledger, long slowMillis) throws IOException {
        List<Exchange> affected = new ArrayList<>();
        LongSummaryStatistics times = new LongSummaryStatistics();
        Ledger.scan(ledger, entry -> {}, exchange -> {
            times.accept(exchange.dueMillis());
            if (exchange.failed() || exchange.latencyMillis() >= slowMillis) {
                affected.add(exchange);
            }
        });
        if (times.getCount() == 0) {
            throw new SettingsException(ledger + " has no responses (let 'member load' run for longer)", null);
        }
        affected.sort(Comparator.comparingLong(Exchange::dueMillis));
        List<Outage> outages = new ArrayList<>();
        int first = 0;
        long end = 0;
        for (int i = 0; i < affected.size(); i++) {
            end = Math.max(end, affected.get(i).respondedMillis());
            if (i + 1 == affected.size() || affected.get(i + 1).dueMillis() > end + QUIET_MILLIS) {
                outages.add(new Outage(
                        affected.get(first).dueMillis(), end, count(affected.subList(first, i + 1)), List.of()));
                first = i + 1;
            }
        }
        return new OutageReport(times.getMin(), times.getMax(), times.getCount(), slowMillis, outages, null);
    }

    private static List<RequestCount> count(List<Exchange> exchanges) {
        Map<Exchange, List<Exchange>> rows =
                new TreeMap<>(Comparator.comparing(Exchange::request).thenComparing(Exchange::status));
        exchanges.forEach(
                item -> rows.computeIfAbsent(item, key -> new ArrayList<>()).add(item));
        List<RequestCount> counts = new ArrayList<>();
        rows.forEach((first, row) -> counts.add(new RequestCount(
                EnumLabels.kebab(first.request()),
                first.status(),
                first.failed() ? row.size() : 0,
                first.failed() ? 0 : row.size(),
                row.stream().mapToLong(Exchange::latencyMillis).max().orElse(0))));
        return counts;
    }

    /** Returns a copy in which each outage has the switches that overlap it in time. */
    public OutageReport withSwitches(List<ArbiterSwitch> switches) {
        List<ArbiterSwitch> unnoticed = switches.stream()
                .filter(item -> item.overlaps(startMillis, endMillis))
                .collect(Collectors.toCollection(ArrayList::new));
        List<Outage> matched = new ArrayList<>();
        for (Outage outage : outages) {
            List<ArbiterSwitch> overlapping = switches.stream()
                    .filter(item -> item.overlaps(
                            outage.startMillis() - CLOCK_SKEW_MILLIS, outage.endMillis() + CLOCK_SKEW_MILLIS))
                    .toList();
            unnoticed.removeAll(overlapping);
            matched.add(new Outage(outage.startMillis(), outage.endMillis(), outage.requests(), overlapping));
        }
        return new OutageReport(startMillis, endMillis, requests, slowMillis, matched, unnoticed);
    }

    @Override
    public String toString() {
        List<String> lines = new ArrayList<>();
        lines.add(String.format(
                "%,d requests from %s to %s, %,d %s (slow: %,d ms or more)",
                requests,
                Instant.ofEpochMilli(startMillis),
                Instant.ofEpochMilli(endMillis),
                outages.size(),
                outages.size() == 1 ? "outage" : "outages",
                slowMillis));
        for (Outage outage : outages) {
            lines.add(String.format(
                    "%nOutage at %s for %,d ms",
                    Instant.ofEpochMilli(outage.startMillis()), outage.endMillis() - outage.startMillis()));
            outage.switches().forEach(item -> lines.add("  Arbiter: " + item));
            if (outage.switches().isEmpty()) {
                lines.add("  Arbiter: " + (unnoticedSwitches == null ? "unknown" : "no switch at this time"));
            }
            lines.add("  REQUEST         STATUS             FAILED     SLOW     SLOWEST");
            for (RequestCount row : outage.requests()) {
                lines.add(String.format(
                        "  %-14s  %-16s  %,7d  %,7d  %,7d ms",
                        row.request(), row.status(), row.failed(), row.slow(), row.maxMillis()));
            }
        }
        if (unnoticedSwitches != null && !unnoticedSwitches.isEmpty()) {
            lines.add(String.format("%nSwitches without failed or slow requests:"));
            unnoticedSwitches.forEach(item -> lines.add("  " + item));
        }
        return String.join(System.lineSeparator(), lines);
    }
}
