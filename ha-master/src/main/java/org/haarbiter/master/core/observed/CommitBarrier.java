package org.haarbiter.master.core.observed;

import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/**
 * A position that contains every write that the primary may have acknowledged by some time. Each change that weakens
 * what the replicas guarantee waits for one: a replica stops counting, the required acks rise, or unmanaged acks end.
 *
 * <p>It is what the primary had {@linkplain ReceivedReport#logged logged} at a probe that started after that time,
 * including the commits that were still waiting. Model rules: {@code BARRIER_AFTER_PROBE} and
 * {@code BARRIER_SEES_WAITING}.
 */
public final class CommitBarrier {
    /** The primary has not been probed since, so no member reaches it. */
    static final CommitBarrier UNKNOWN = new CommitBarrier(null, null, 0);

    private final @Nullable Position latest;
    private final @Nullable PositionHistory history;
    private final long historySinceNanos;

    private CommitBarrier(@Nullable Position latest, @Nullable PositionHistory history, long historySinceNanos) {
        this.latest = latest;
        this.history = history;
        this.historySinceNanos = historySinceNanos;
    }

    /** The barrier by the primary's latest probe, which must have been reported in this leader's term. */
    public static CommitBarrier since(long nanos, ReceivedReport primary) {
        return primary.probedNanos() >= nanos ? new CommitBarrier(primary.logged(), null, 0) : UNKNOWN;
    }

    /**
     * Also accepts the earlier probes from this time on. Under continuous writes, a distant replica may never reach the
     * latest.
     */
    CommitBarrier orEarlierIn(PositionHistory positions, long sinceNanos) {
        return new CommitBarrier(latest, positions, sinceNanos);
    }

    /** A position that is at or beyond the barrier; null if none is known yet. */
    public @Nullable Position position() {
        return latest;
    }

    /** True if the member has received every write before the barrier. */
    public boolean isReachedBy(ReceivedReport member) {
        return latest != null
                && (member.received().covers(latest)
                        || (history != null && history.caughtUpNanos(member.received()) >= historySinceNanos));
    }
}
