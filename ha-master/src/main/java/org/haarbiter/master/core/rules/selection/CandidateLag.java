package org.haarbiter.master.core.rules.selection;

import org.haarbiter.master.core.observed.ApplyBacklog;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;

/** Decides whether a switchover's candidate is ready, catching up, or staying behind. Stateless. */
public final class CandidateLag {
    /** A switchover candidate with at most this lag, in ms, catches up within the drain timeout. */
    public static final long MAX_LAG_MILLIS = 1_000;

    /**
     * How long a replica must have gained nothing before a switchover to it is rejected, in ms. A shorter time may be
     * noise.
     */
    private static final long REJECTION_MILLIS = 2_000;

    private CandidateLag() {}

    /** True if a switchover to this replica would have to wait for its applier. */
    public static boolean isLagging(ReceivedReport replica) {
        return replica.report().lagMillis() > MAX_LAG_MILLIS;
    }

    /** True if the replica is lagging, and is measured not to be catching up. */
    public static boolean staysBehind(GroupSnapshot snapshot, ReceivedReport replica) {
        return isLagging(replica) && replica.backlog().hasNotGainedFor(REJECTION_MILLIS, snapshot.nowNanos());
    }

    /**
     * How long a switchover to this replica is expected to wait, in ms; 0 unless the replica is lagging and measured to
     * gain.
     */
    public static long expectedWaitMillis(GroupSnapshot snapshot, ReceivedReport replica) {
        long millis = replica.backlog().catchUpMillis();
        return isLagging(replica) && !staysBehind(snapshot, replica) && millis <= ApplyBacklog.MAX_CATCH_UP_MILLIS
                ? millis
                : 0;
    }

    public static String describeBacklog(GroupSnapshot snapshot, ReceivedReport replica) {
        return replica.backlog().describe(snapshot.adopted().protocol().unit(), snapshot.nowNanos());
    }
}
