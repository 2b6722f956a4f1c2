package org.haarbiter.agent.core;

import org.haarbiter.common.model.WindowedMax;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.Peer;
import org.haarbiter.common.model.goal.TargetRole;
import org.jspecify.annotations.Nullable;

/**
 * Decides, on a replica, whether the primary's host is unreachable. It pings the primary's agent. If a pong is late, it
 * opens TCP connections to that agent's port. The host's kernel accepts or refuses those even if the agent is paused,
 * starved of CPU or dead, and each one is a new packet that waits for no retransmission. If they fail, it also tries
 * the server's port. The host is unreachable if nothing responds for the suspicion timeout.
 *
 * <p>A wrong result can cause a failover, but cannot lose a write. Not thread-safe. Times are local monotonic
 * nanoseconds.
 */
public final class PrimaryProber {
    /** What the caller must send to the primary's host. */
    public enum Probe {
        /** A ping on the link to its agent. */
        PING,
        /** A new TCP connection to its agent's port. */
        CONNECT,
        /**
         * A new TCP connection to its server's port. The server may count it as an aborted connection, so it is the
         * last resort.
         */
        CONNECT_SERVER
    }

    /** So many that random packet loss cannot drop them all, and that the last is sent shortly before the timeout. */
    private static final int PROBES_PER_TIMEOUT = 10;

    /** Every attempt with this number, or a multiple, goes to the server's port. */
    private static final int SERVER_ATTEMPT = 3;

    private static final long NEVER = Long.MIN_VALUE;

    private final long timeoutNanos;
    private final long intervalNanos;
    private final long retryNanos;

    /** How long probing continues without a pong. By then the masters have replaced a silent host. */
    private final long maxProbingNanos;

    private final WindowedMax responseNanos = new WindowedMax();
    private @Nullable Peer primary;
    private long epoch;
    private long dueNanos = Long.MAX_VALUE;

    /** The last pong of this primary. Without one its port may be blocked, so silence would prove nothing. */
    private long pongNanos = NEVER;

    /** When the unanswered ping was sent. */
    private long pingNanos = NEVER;

    private long probedNanos;

    /** The time since {@link #pingNanos}, without the pauses of this agent. */
    private long silentNanos;

    /** The connection attempts since {@link #pingNanos}. */
    private int attempts;

    /** The time from the last ping to its pong. */
    private long roundTripNanos;

    private boolean unreachable;

    PrimaryProber(AgentTimeouts timeouts) {
        this.timeoutNanos = AgentTimeouts.nanos(timeouts.suspicionTimeoutMillis());
        this.intervalNanos = timeouts.suspicionIntervalNanos();
        this.retryNanos = timeoutNanos / PROBES_PER_TIMEOUT;
        this.maxProbingNanos = 2 * AgentTimeouts.nanos(timeouts.leaseMillis());
    }

    void onGoal(Goal goal, long nowNanos) {
        if (goal.role() == TargetRole.SEALED && goal.epoch() == epoch + 1) {
            // The failover waits longer for a host that shows signs of life.
            return;
        }
        Peer peer = timeoutNanos > 0
                        && goal.role() == TargetRole.REPLICA
                        && !goal.peers().peers().isEmpty()
                ? goal.peers().peers().get(0)
                : null;
        if (peer == null || !peer.equals(primary) || goal.epoch() != epoch) {
            primary = peer;
            epoch = goal.epoch();
            pongNanos = NEVER;
            endRound(peer == null ? Long.MAX_VALUE : nowNanos);
        }
    }

    /** The member to probe; empty for none. */
    public String member() {
        return primary == null ? "" : primary.member();
    }

    /** The probe to send now; null for none. */
    public @Nullable Probe nextProbe(long nowNanos) {
        if (nowNanos < dueNanos) {
            return null;
        }
        if (pongNanos == NEVER || nowNanos - pongNanos > maxProbingNanos) {
            // Its pong starts the probing. A link that is down also sends a ping when it connects.
            endRound(Long.MAX_VALUE);
            return Probe.PING;
        }
        long sinceProbeNanos = sinceProbeNanos(nowNanos);
        probedNanos = nowNanos;
        if (pingNanos == NEVER) {
            pingNanos = nowNanos;
            dueNanos = nowNanos + Math.max(2 * retryNanos, Math.min(timeoutNanos / 2, roundTripNanos * 3 / 2));
            return Probe.PING;
        }
        dueNanos = nowNanos + (unreachable ? intervalNanos : retryNanos);
        silentNanos += sinceProbeNanos;
        unreachable = silentNanos >= Math.max(timeoutNanos, 2 * Math.min(timeoutNanos, responseNanos.max(nowNanos)));
        attempts++;
        return attempts % SERVER_ATTEMPT == 0 && !unreachable ? Probe.CONNECT_SERVER : Probe.CONNECT;
    }

    /**
     * The time since the last probe. What exceeds the planned wait by more than one retry was a pause of this agent.
     */
    private long sinceProbeNanos(long nowNanos) {
        return Math.min(nowNanos, dueNanos + retryNanos) - probedNanos;
    }

    /** Records a pong from a member's agent. */
    public void onPong(String member, long nowNanos) {
        if (member.equals(member())) {
            pongNanos = nowNanos;
            roundTripNanos = pingNanos == NEVER ? roundTripNanos : nowNanos - pingNanos;
            onHostResponse(member, nowNanos);
            dueNanos = Math.min(dueNanos, nowNanos + intervalNanos);
        }
    }

    /** Records that a member's host has accepted or refused a connection. */
    public void onHostResponse(String member, long nowNanos) {
        if (member.equals(member()) && pingNanos != NEVER) {
            // An outage is not a delay: it must not postpone the detection of the next one.
            if (!unreachable) {
                responseNanos.add(silentNanos + sinceProbeNanos(nowNanos), nowNanos);
            }
            endRound(pingNanos + intervalNanos);
        }
    }

    private void endRound(long nextNanos) {
        pingNanos = NEVER;
        silentNanos = 0;
        attempts = 0;
        unreachable = false;
        dueNanos = nextNanos;
    }

    /** When {@link #nextProbe} must be called next; {@link Long#MAX_VALUE} for never. */
    public long dueNanos() {
        return dueNanos;
    }

    /** The epoch whose primary's host is unreachable; 0 if it responds or is not probed. */
    long unreachableEpoch() {
        return unreachable ? epoch : 0;
    }
}
