package org.haarbiter.agent.engine.mysql.replication;

import java.util.ArrayDeque;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/**
 * Measures the applier's lag behind the receiver, and the time since the last contact with the source. It uses only the
 * local monotonic clock, because the servers' timestamps come from the wall clocks of several hosts. Confined to one
 * thread, except for {@link #lastSeenMillis}.
 */
public final class LagEstimator {
    private static final int MAX_SAMPLES = 512;

    /**
     * Two heartbeat periods. Events for this long without a heartbeat or a complete transaction belong to a large
     * transaction.
     */
    private static final long MIN_TRANSFER_NANOS = 400_000_000;

    /**
     * A transfer has ended after this time without an event: the {@code replica_net_timeout} of the sample
     * configurations.
     */
    private static final long TRANSFER_TIMEOUT_MILLIS = 4_000;

    private record Sample(long nanos, Position received) {}

    private final ArrayDeque<Sample> unapplied = new ArrayDeque<>();
    private @Nullable HostPort source;
    private String lastActivity = "";
    private long activityNanos;
    private String lastEvent = "";
    private boolean transferring;

    /** Whether commits were waiting for acks at the last probe, and since when none has been acknowledged. */
    private boolean commitsWaiting;

    private long waitingSinceNanos;
    private long probedNanos;
    private long ackedCommits;

    /** The time of the last contact with the source; null if there was none. */
    private volatile @Nullable Long lastSeenNanos;

    private boolean writable;

    /**
     * Restarts the commits' wait when a fence ends, because that has kept the replicas out. Call it first for each
     * probe.
     */
    public void setWritable(boolean nowWritable) {
        commitsWaiting &= writable || !nowWritable;
        writable = nowWritable;
    }

    /** Updates the state from a probe. A new source starts with no recorded contact. */
    public void update(ReplicaStatus replication, Position applied, long nowNanos) {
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
        String activity = replication.heartbeatMarker() + " " + replication.received();
        String event = replication.eventMarker();
        boolean sameSource = currentSource != null && currentSource.equals(source);
        if (!sameSource || !activity.equals(lastActivity)) {
            lastSeenNanos = sameSource ? Long.valueOf(nowNanos) : null;
            activityNanos = nowNanos;
            transferring = false;
        } else if (!event.isEmpty() && !event.equals(lastEvent)) {
            lastSeenNanos = nowNanos;
            transferring = nowNanos - activityNanos >= MIN_TRANSFER_NANOS;
        }
        if (replication.receiver() != ReplicaStatus.ReceiverState.RUNNING) {
            activityNanos = nowNanos;
            transferring = false;
        }
        lastEvent = event;
        source = currentSource;
        lastActivity = activity;
        Sample first = unapplied.peekFirst();
        while (first != null && applied.covers(first.received())) {
            unapplied.removeFirst();
            first = unapplied.peekFirst();
        }
        Sample last = unapplied.peekLast();
        if (last != null && !replication.received().covers(last.received())) {
            // The relay log was discarded, for example after an operator accepted data loss; these samples will never
            // be applied.
            unapplied.removeIf(sample -> !replication.received().covers(sample.received()));
        }
        Sample newest = unapplied.peekLast();
        if (!applied.covers(replication.received())
                && (newest == null || !newest.received().equals(replication.received()))
                && unapplied.size() < MAX_SAMPLES) {
            unapplied.addLast(new Sample(nowNanos, replication.received()));
        }
    }

    /** True if the last probe found the receiver making progress within one transaction, which no position shows. */
    public boolean isReceivingLargeTransaction() {
        return transferring && lastSeenMillis(probedNanos) < TRANSFER_TIMEOUT_MILLIS;
    }

    /** The time since the last contact with the source, in ms; -1 if there was none. */
    public long lastSeenMillis(long nowNanos) {
        Long last = lastSeenNanos;
        return last == null ? -1 : (nowNanos - last) / 1_000_000;
    }

    /**
     * How long commits had waited without any ack as of the last probe, in ms; 0 if none waited. It does not grow while
     * probes fail, because the commits may no longer be waiting.
     */
    public long waitingMillis() {
        return commitsWaiting ? (probedNanos - waitingSinceNanos) / 1_000_000 : 0;
    }

    /** The lag: how long ago the oldest unapplied transaction was received, in ms; 0 if all are applied. */
    public long lagMillis(long nowNanos) {
        Sample first = unapplied.peekFirst();
        return first == null ? 0 : (nowNanos - first.nanos()) / 1_000_000;
    }
}
