package org.haarbiter.agent.core;

import java.util.EnumSet;
import java.util.Set;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.TargetRole;
import org.jspecify.annotations.Nullable;

/**
 * Decides when to disconnect the clients of a former primary. A connection pool keeps a connection that responds to
 * pings, even if every write on it fails. One disconnect is not enough, because a client with a cached DNS record
 * reconnects to the same server. The disconnect is therefore repeated while the member is fenced or rebuilt, and for
 * the eviction period after it has become a replica. It is also repeated on a fenced primary that still answers reads
 * and may have been replaced without knowing it. Not thread-safe.
 */
final class ClientEviction {
    /**
     * Delays the first disconnect: the switch needs the server and the agent first, and DNS resolves to the new primary
     * only later.
     */
    private static final long FIRST_DELAY_NANOS = 200_000_000;

    private static final long INTERVAL_NANOS = 1_000_000_000;

    /** Longer than a fence for a short pause lasts, so that such a fence disconnects clients only once. */
    private static final long CUT_OFF_INTERVAL_NANOS = 2_000_000_000;

    private static final long UNSET = Long.MAX_VALUE;
    private static final Set<TargetRole> EVICTING_ROLES =
            EnumSet.of(TargetRole.FENCED, TargetRole.REBUILT, TargetRole.REPLICA);

    private final long periodNanos;

    /** True until the first goal of a restarted agent, which does not know whether its server was the primary. */
    private boolean roleUnknown;

    /** True if the server is the primary, or clients may still treat it as the primary. */
    private boolean wasPrimary;

    private long nextNanos = UNSET;
    private long endNanos = UNSET;
    private long nextCutOffNanos = UNSET;
    private long cutOffEndNanos = UNSET;

    /** True if the latest disconnect started after the eviction period. */
    private boolean lastRound;

    private boolean running;
    private @Nullable Problem failure;

    /**
     * Creates the state of a new agent.
     *
     * @param periodMillis the eviction period; 0 if clients are never disconnected
     * @param restarted true if an earlier agent of this member accepted a goal
     */
    ClientEviction(int periodMillis, boolean restarted) {
        this.periodNanos = AgentTimeouts.nanos(periodMillis);
        this.roleUnknown = restarted;
    }

    /**
     * Applies the current goal. Called on every iteration of the agent loop, regardless of the server's state.
     *
     * @param cutOff true if the server is a primary that is fenced for lack of a lease, and still answers reads
     */
    void update(Observation server, Goal goal, boolean cutOff, long nowNanos) {
        cutOffEndNanos = cutOff ? Math.min(cutOffEndNanos, nowNanos + periodNanos) : UNSET;
        // Rarely after the period: if the masters are down, there is no successor, and the reads are current.
        long intervalNanos = Math.max(CUT_OFF_INTERVAL_NANOS, nowNanos < cutOffEndNanos ? 0 : periodNanos);
        nextCutOffNanos = cutOff && periodNanos > 0 ? Math.min(nextCutOffNanos, nowNanos + intervalNanos) : UNSET;
        TargetRole role = goal.role();
        if (periodNanos == 0 || role == TargetRole.OBSERVE) {
            return;
        }
        if (role == TargetRole.PRIMARY || role == TargetRole.DRAINED || role == TargetRole.KILLED) {
            // A drain may be aborted, and its clients then continue on their connections.
            reset(true);
            return;
        }
        if (roleUnknown && server.fullResponse()) {
            // Promotion removes the source, so a server without one may have been the primary.
            reset(server.source() == null);
        }
        if (wasPrimary && nextNanos == UNSET) {
            nextNanos = nowNanos + FIRST_DELAY_NANOS;
        }
        // A fenced member does not know whether it has a successor yet.
        if (wasPrimary && role == TargetRole.REPLICA && endNanos == UNSET) {
            endNanos = nowNanos + periodNanos;
        }
        if (role == TargetRole.REBUILT) {
            // The period begins after the rebuild. A rebuild stops or blocks the server, so failures are expected.
            endNanos = UNSET;
            lastRound = false;
            failure = null;
        }
    }

    /** Ends the eviction early. */
    void cancel() {
        reset(false);
    }

    private void reset(boolean primary) {
        roleUnknown = false;
        wasPrimary = primary;
        nextNanos = UNSET;
        endNanos = UNSET;
        lastRound = false;
        failure = null;
    }

    /** True while clients are evicted. Readers must then be sent elsewhere, or they would be disconnected too. */
    boolean isActive() {
        return nextNanos != UNSET;
    }

    /** True from {@link #start} until {@link #onFinished}. */
    boolean isRunning() {
        return running;
    }

    /** Starts the disconnect that is due; null for none. The caller must report its end to {@link #onFinished}. */
    Step.@Nullable DisconnectClients start(Observation server, Goal goal, long nowNanos) {
        boolean due = nowNanos >= nextCutOffNanos || (nowNanos >= nextNanos && EVICTING_ROLES.contains(goal.role()));
        if (running || !due || server.writable()) {
            return null;
        }
        nextCutOffNanos = UNSET;
        lastRound = nowNanos >= endNanos;
        running = true;
        return new Step.DisconnectClients(goal.epoch());
    }

    /**
     * Records the end of a disconnect. The eviction ends with the first successful disconnect after the period.
     *
     * @param problem why it failed; null if it succeeded
     */
    void onFinished(@Nullable Problem problem, long nowNanos) {
        running = false;
        if (lastRound && problem == null) {
            reset(false);
        } else if (isActive()) {
            failure = problem;
            nextNanos = nowNanos + INTERVAL_NANOS;
        }
    }

    /** Why the last disconnect failed; null if it did not. */
    @Nullable
    Problem failure() {
        return failure;
    }
}
