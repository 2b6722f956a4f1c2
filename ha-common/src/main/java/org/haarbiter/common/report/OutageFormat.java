package org.haarbiter.common.report;

import java.util.List;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.model.DurationFormat;
import org.jspecify.annotations.Nullable;

/** Formats write outages consistently for all commands. */
public final class OutageFormat {
    private OutageFormat() {}

    /**
     * The table cells for the total, detection and failover. A dash stands for a value that is unknown or does not
     * apply.
     */
    public static List<String> cells(@Nullable OutageView outage) {
        return outage == null
                ? List.of("-", "-", "-")
                : List.of(
                        duration(outage.totalMillis(), outage.lowerBound()),
                        duration(outage.detectionMillis(), outage.lowerBound()),
                        duration(outage.failoverMillis(), false));
    }

    /**
     * A phrase such as {@code 2.1 s without writes (detection 2.0 s, failover 105 ms)}, for an outage that has ended.
     */
    public static String summary(OutageView outage) {
        List<String> cells = cells(outage);
        return cells.get(0) + " without writes ("
                + (outage.detectionMillis() == null
                        ? "write pause"
                        : "detection " + cells.get(1) + ", failover " + cells.get(2))
                + ")";
    }

    /** A duration, marked if it is a lower bound; a dash for null. */
    public static String duration(@Nullable Long millis, boolean lowerBound) {
        return millis == null ? "-" : (lowerBound ? "at least " : "") + duration(millis);
    }

    /** Formats a duration, such as 850 ms, 4.2 s, 3 min or 5 h; a dash if it is unknown. */
    public static String duration(@Nullable Long millis) {
        return millis == null || millis < 0 ? "-" : DurationFormat.format(millis);
    }
}
