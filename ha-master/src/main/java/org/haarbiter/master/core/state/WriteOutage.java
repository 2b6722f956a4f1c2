package org.haarbiter.master.core.state;

import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The time for which a group serves no writes because of a switch. It is part of the group's state from the start of
 * the switch until a primary is writable, so it survives a leader change and a restart. A switch that supersedes
 * another continues its outage.
 *
 * @param switchover true for the write pause of a switchover
 * @param drill true if a drill caused the outage
 * @param detection the part before the first switch started; {@link Detection#NONE} for a switchover
 * @param switchedAtMillis when the first switch started, by the wall clock of the leader at that time
 */
public record WriteOutage(boolean switchover, boolean drill, Detection detection, long switchedAtMillis) {
    private static final String SWITCHOVER = "outage_switchover";
    private static final String DRILL = "drill";
    private static final String DETECTION = "outage_detection_millis";
    private static final String LOWER_BOUND = "outage_lower_bound";
    private static final String SWITCHED_AT = "outage_switched_at_millis";

    /** The outage once another switch begins. If a switchover turns into a failover, its pause so far counts as detection. */
    WriteOutage continuedAt(long timestampMillis) {
        return switchover
                ? new WriteOutage(
                        false,
                        drill,
                        new Detection(failoverMillis(timestampMillis), isLowerBound(timestampMillis)),
                        timestampMillis)
                : this;
    }

    /** When writes stopped, by the wall clock. */
    public long startedAtMillis() {
        return switchedAtMillis - detection.millis();
    }

    /**
     * The time from the start of the first switch until the given wall-clock time, in ms. No monotonic clock spans a leader change or a
     * restart, so after a leader change the result is off by the difference between the two leaders' clocks.
     */
    public long failoverMillis(long endedAtMillis) {
        return Math.max(0, endedAtMillis - switchedAtMillis);
    }

    /** Detection and failover together, in ms. */
    public long totalMillis(long endedAtMillis) {
        return detection.millis() + failoverMillis(endedAtMillis);
    }

    /** True if the outage may have been longer: its start was not observed, or the wall clock went backwards meanwhile. */
    public boolean isLowerBound(long endedAtMillis) {
        return detection.lowerBound() || endedAtMillis < switchedAtMillis;
    }

    /** This outage as details of an audit event; {@link #of} reads them. */
    public SortedMap<String, String> details() {
        TreeMap<String, String> details = new TreeMap<>();
        details.put(SWITCHOVER, Boolean.toString(switchover));
        details.put(DRILL, Boolean.toString(drill));
        details.put(DETECTION, Long.toString(detection.millis()));
        details.put(LOWER_BOUND, Boolean.toString(detection.lowerBound()));
        details.put(SWITCHED_AT, Long.toString(switchedAtMillis));
        return details;
    }

    /** The outage that an audit event starts, continues or ends; null for any other event, including those of an adoption. */
    public static @Nullable WriteOutage of(AuditEvent event) {
        Map<String, String> details = event.details();
        String detection = details.get(DETECTION);
        String switchedAt = details.get(SWITCHED_AT);
        return detection == null || switchedAt == null
                ? null
                : new WriteOutage(
                        Boolean.parseBoolean(details.get(SWITCHOVER)),
                        Boolean.parseBoolean(details.get(DRILL)),
                        new Detection(Long.parseLong(detection), Boolean.parseBoolean(details.get(LOWER_BOUND))),
                        Long.parseLong(switchedAt));
    }
}
