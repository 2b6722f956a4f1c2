package org.haarbiter.master.admin;

import java.util.HashMap;
import java.util.Map;
import org.haarbiter.admin.GroupState;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.master.core.Arbiter;

/**
 * The lines of the groups in the picture of the fleet. Reading a group runs every rule, which a large fleet can't afford each second. So
 * the line of a group that was well, and has had no news, is kept until {@link #renew}. Its lag and its names are always those of now.
 * Confined to the arbiter's thread.
 */
public final class GroupLines {
    /** How often the lines are to be renewed, in seconds. A problem that only positions or time bring about shows at most this late. */
    public static final int RENEW_SECONDS = 10;

    /** Up to this many groups, each is read for each picture. That takes about 30 ms. */
    public static final int FEW = 100;

    /** A line that has missed two renewals isn't used. */
    private static final long OLDEST_NANOS = 3_000_000_000L * RENEW_SECONDS;

    private record Line(GroupSummary summary, long readNanos) {}

    private final Map<String, Line> well = new HashMap<>();

    /** True if lines are kept, and are to be renewed. Only a leader notices all news. */
    public static boolean kept(Arbiter arbiter) {
        return arbiter.leading() && arbiter.state().groups().size() > FEW;
    }

    /** The line of a group that the arbiter knows. */
    public GroupSummary of(Arbiter arbiter, MasterFacts facts, String group, long nowNanos, long wallMillis) {
        Line line = kept(arbiter) ? well.get(group) : null;
        GroupSummary again = line != null
                        && nowNanos - line.readNanos() < OLDEST_NANOS
                        && arbiter.quietSince(group, line.readNanos())
                ? GroupReading.again(line.summary(), arbiter, facts)
                : null;
        return again == null ? renew(arbiter, facts, group, nowNanos, wallMillis) : again;
    }

    /** Reads a group anew. */
    public GroupSummary renew(Arbiter arbiter, MasterFacts facts, String group, long nowNanos, long wallMillis) {
        GroupSummary summary = new GroupReading(arbiter, facts, group, nowNanos, wallMillis).summary();
        if (kept(arbiter)
                && summary.state().equals(GroupState.OK.word())
                && summary.problems().isEmpty()) {
            well.put(group, new Line(summary, nowNanos));
        } else {
            well.remove(group);
        }
        return summary;
    }

    /** Drops the lines of groups that were forgotten, or have moved. */
    public void keepKnown(Arbiter arbiter) {
        well.keySet().removeIf(group -> !arbiter.knows(group));
    }
}
