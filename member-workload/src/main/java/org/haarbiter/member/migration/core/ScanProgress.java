package org.haarbiter.member.migration.core;

import java.util.Locale;

/**
 * The checkpoint of a copy or comparison, which read the legacy members in the order of their IDs.
 *
 * @param lastMember every member up to this ID has been handled
 * @param members their number
 * @param total the number of legacy members when the scan began
 * @param elapsedMillis the time spent so far, without interruptions
 */
public record ScanProgress(long lastMember, long members, long total, long elapsedMillis, boolean done) {
    private static final int BAR_WIDTH = 30;

    /** The start of a scan. It is below 0, so that a member with an invalid ID is reported rather than skipped. */
    public static ScanProgress start(long total) {
        return new ScanProgress(Long.MIN_VALUE, 0, total, 0, false);
    }

    /** A progress bar with the rate and the estimated remaining time. */
    public String bar() {
        long expected = done ? members : Math.max(total, members);
        int percent = done ? 100 : (int) Math.min(99, 100 * members / Math.max(1, expected));
        int filled = BAR_WIDTH * percent / 100;
        String bar = String.format(
                Locale.ROOT,
                "[%s] %3d%%  %,d of %,d members",
                "#".repeat(filled) + "-".repeat(BAR_WIDTH - filled),
                percent,
                members,
                expected);
        if (members == 0) {
            return bar;
        }
        double rate = 1_000.0 * members / Math.max(1, elapsedMillis);
        long seconds = (long) Math.ceil((done ? members : expected - members) / rate);
        String time = String.format(Locale.ROOT, "%d:%02d:%02d", seconds / 3_600, seconds / 60 % 60, seconds % 60);
        return bar
                + String.format(Locale.ROOT, ", %,.0f/s, %s", rate, done ? "took " + time : "about " + time + " left");
    }
}
