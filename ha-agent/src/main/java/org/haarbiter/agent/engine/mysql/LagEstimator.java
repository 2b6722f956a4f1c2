package org.haarbiter.agent.engine.mysql;

import java.util.ArrayDeque;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/**
 * Measures the lag of applying behind receiving, and how long ago the source was heard. It uses only this machine's monotonic clock:
 * the servers' time stamps are wall time of several machines. Confined to one thread, but for {@link #lastSeenMillis}.
 */
final class LagEstimator {
    private static final int MAX_SAMPLES = 512;

    private record Sample(long nanos, Position received) {}

    private final ArrayDeque<Sample> unapplied = new ArrayDeque<>();
    private @Nullable HostPort source;
    private String lastActivity = "";

    /** Whether commits waited for acknowledgements at the last probe, and since when none of them has gone through. */
    private boolean commitsWaiting;

    private long waitingSinceNanos;
    private long probedNanos;
    private long ackedCommits;

    /** When the source was heard last; null where it never was. */
    private volatile @Nullable Long lastSeenNanos;

    /** Takes in a probe of the server. A source that is seen for the first time counts as not heard yet. */
    void update(ReplicaStatus replication, Position applied, long nowNanos) {
        probedNanos = nowNanos;
        boolean stuck = commitsWaiting
                && replication.semiSync().waitingCommits() > 0
                && replication.semiSync().ackedCommits() == ackedCommits;
        if (!stuck) {
            waitingSinceNanos = nowNanos;
        }
        commitsWaiting = replication.semiSync().waitingCommits() > 0;
        ackedCommits = replication.semiSync().ackedCommits();
        HostPort currentSource = replication.source();
        String activity = replication.activityMarker() + " " + replication.received();
        if (currentSource == null || !currentSource.equals(source)) {
            lastSeenNanos = null;
        } else if (!activity.equals(lastActivity)) {
            lastSeenNanos = nowNanos;
        }
        source = currentSource;
        lastActivity = activity;
        Sample first = unapplied.peekFirst();
        while (first != null && applied.covers(first.received())) {
            unapplied.removeFirst();
            first = unapplied.peekFirst();
        }
        Sample last = unapplied.peekLast();
        if (last != null && !replication.received().covers(last.received())) {
            // It was dropped, as by a loss that a person accepted, and is never applied.
            unapplied.removeIf(sample -> !replication.received().covers(sample.received()));
        }
        Sample newest = unapplied.peekLast();
        if (!applied.covers(replication.received())
                && (newest == null || !newest.received().equals(replication.received()))
                && unapplied.size() < MAX_SAMPLES) {
            unapplied.addLast(new Sample(nowNanos, replication.received()));
        }
    }

    /** How long ago the source was heard, in ms; -1 where it never was. */
    long lastSeenMillis(long nowNanos) {
        Long last = lastSeenNanos;
        return last == null ? -1 : (nowNanos - last) / 1_000_000;
    }

    /**
     * The time for which commits had waited at the last probe without any being acknowledged, in ms; 0 if none waited. The time doesn't
     * grow while the server can't be probed, since the commits aren't known to wait still.
     */
    long waitingMillis() {
        return commitsWaiting ? (probedNanos - waitingSinceNanos) / 1_000_000 : 0;
    }

    /** The lag: how long ago the oldest unapplied transaction was received, in ms; 0 if all are applied. */
    long lagMillis(long nowNanos) {
        Sample first = unapplied.peekFirst();
        return first == null ? 0 : (nowNanos - first.nanos()) / 1_000_000;
    }
}
