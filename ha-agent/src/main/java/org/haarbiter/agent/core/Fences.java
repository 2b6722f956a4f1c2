package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Traits;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Leases;
import org.haarbiter.words.Role;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the server must be fenced, and by when it must be closed or else be killed. One thread, except for
 * {@link #patienceNanos}.
 */
final class Fences {
    /** The time that a new server process gets for its first answer. A cold server on a crowded host has needed seconds. */
    private static final long FIRST_ANSWER_NANOS = 10_000_000_000L;

    private final AgentLimits limits;
    private final Traits traits;
    private final WriteLease lease;
    private final long knownEpoch;

    /**
     * True if an earlier agent accepted a goal: it left an epoch on disk, or a lease before it had written down of which epoch that was.
     */
    private boolean tookOrders;

    private final long unansweredEndNanos;
    private final boolean leaseHandedOver;

    /** When the lease of an earlier agent that crashed needs a fence at the latest; {@link Long#MAX_VALUE} if that is not known. */
    private long crashedLeaseEndNanos = Long.MAX_VALUE;

    /** How long closing may take after the lease ends, since no client hears of the server's writes; 0 if commits don't wait. */
    private long closingNanos;

    /**
     * The deadline for the first answer of a process whose start this agent has seen. {@link Long#MIN_VALUE} if the process has
     * answered, or is older.
     */
    private long answerByNanos = Long.MIN_VALUE;

    private volatile long closedByNanos = Long.MIN_VALUE;

    /**
     * Creates the fencing state of a new agent; see {@link AgentCore}.
     *
     * @param heldUntilNanos the end of an earlier agent's lease; {@link Long#MIN_VALUE} if it isn't known
     */
    Fences(AgentLimits limits, Traits traits, WriteLease lease, long knownEpoch, long heldUntilNanos, long nowNanos) {
        this.limits = limits;
        this.traits = traits;
        this.lease = lease;
        this.knownEpoch = knownEpoch;
        // Counted from this agent's start it would outlast a lease that was given to the one before.
        this.unansweredEndNanos = heldUntilNanos == Long.MIN_VALUE
                ? nowNanos + AgentLimits.nanos(limits.unansweredMillis())
                : heldUntilNanos - AgentLimits.nanos(limits.leaseSlackMillis());
        this.leaseHandedOver = heldUntilNanos != Long.MIN_VALUE;
        this.tookOrders = knownEpoch > 0 || heldUntilNanos != Long.MIN_VALUE;
    }

    /** Notes that an earlier agent accepted a goal, although the state directory does not show it. */
    void adoptedEarlier() {
        tookOrders = true;
    }

    /** See {@link AgentCore#lastRenewalBefore}. */
    void lastRenewalBefore(long nanos) {
        if (!leaseHandedOver) {
            crashedLeaseEndNanos = nanos + AgentLimits.nanos(limits.unansweredMillis());
        }
    }

    /** True if the server takes commands. An open connection still works while the server refuses new connections. */
    static boolean takesCommands(Observation server) {
        return server.state() == ServerState.RUNNING || server.state() == ServerState.REFUSING;
    }

    /**
     * Takes the result of a probe.
     *
     * @param restarted true if the previous probe saw another process
     */
    void seen(Observation server, boolean restarted, long began) {
        if (takesCommands(server)) {
            answerByNanos = Long.MIN_VALUE;
        } else if (restarted || server.state() == ServerState.STARTING) {
            answerByNanos = began + FIRST_ANSWER_NANOS;
        }
    }

    /** Takes a goal in which the masters want this server as the primary. */
    void primary(Goal wish) {
        boolean commitsWait = wish.acknowledgers() > 0 && traits.positionKind().acknowledgersLimit() > 0;
        closingNanos = commitsWait ? AgentLimits.nanos(Leases.closingMillis(wish.leaseMillis())) : 0;
    }

    long closingNanos() {
        return closingNanos;
    }

    /**
     * The fence that is due; null for none.
     *
     * @param wish the goal; null before a leader has answered
     * @param running the step that is under way
     */
    Step.@Nullable Fence due(
            Observation server, @Nullable Goal wish, Hold hold, @Nullable Step running, long nowNanos) {
        return wish == null ? unanswered(server, hold, nowNanos) : asked(server, wish, hold, running, nowNanos);
    }

    /** The fence for a restarted agent's open server that no leader has confirmed in time; null if none is due. */
    private Step.@Nullable Fence unanswered(Observation server, Hold hold, long nowNanos) {
        // A server whose commits wait for replicas acknowledges nothing once those are sealed, so its leader gets the
        // full time.
        boolean commitsWait =
                server.acknowledgersRequired() > 0 && traits.positionKind().acknowledgersLimit() > 0;
        boolean waited = nowNanos >= unansweredEndNanos || (!commitsWait && nowNanos >= crashedLeaseEndNanos);
        // One that hangs may go on and write.
        boolean open = server.state() != ServerState.DEAD && (server.writable() || hold.leftOpen());
        return tookOrders && open && waited
                ? new Step.Fence(
                        knownEpoch, "no leader has confirmed since the agent's start that its server may write")
                : null;
    }

    private Step.@Nullable Fence asked(
            Observation server, Goal wish, Hold hold, @Nullable Step running, long nowNanos) {
        boolean open = hold.mayWrite(server);
        // A busy server that an earlier agent left writable may serve its clients without responding to this one.
        if (server.state() == ServerState.DEAD || (server.state() == ServerState.UNKNOWN && !open)) {
            return null;
        }
        boolean expired = lease.leftNanos(nowNanos) == 0;
        boolean starts = server.state() == ServerState.STARTING;
        boolean unfenced =
                !starts && (hold.fencedEpoch() != wish.epoch() || (takesCommands(server) && server.writable()));
        return switch (wish.role()) {
            case PRIMARY ->
                open && !lease.allows(wish.epoch(), nowNanos)
                        ? new Step.Fence(wish.epoch(), "the permission to write has run out")
                        : null;
            // Nobody can write while its data is replaced, and a fence on top of another would only disturb.
            case REBUILT ->
                unfenced && !(running instanceof Step.Rebuild && !server.writable())
                        ? new Step.Fence(wish.epoch(), wish.reason())
                        : null;
            case FENCED -> unfenced ? new Step.Fence(wish.epoch(), wish.reason()) : null;
            case SEALED, REPLICA ->
                open && !starts ? new Step.Fence(wish.epoch(), "it is not the primary of epoch " + wish.epoch()) : null;
            case KILLED ->
                open && expired
                        ? new Step.Fence(wish.epoch(), "the permission to write has run out, and it wasn't killed")
                        : null;
            // Under no epoch: it is fenced then, but not drained, since its commits may still wait, and what they
            // wrote may be with a replica already.
            case DRAINED ->
                open && expired ? new Step.Fence(0, "the permission to write has run out while it is drained") : null;
            case OBSERVE -> null;
        };
    }

    /**
     * The fence that is needed before the agent stops; null for none. Nobody watches over the server until the next agent starts.
     *
     * @param promotedNanos when this agent opened writes, not when it found them open; {@link Long#MIN_VALUE} for never
     */
    Step.@Nullable Fence beforeStop(
            Observation server,
            @Nullable Goal wish,
            Hold hold,
            @Nullable Step running,
            long promotedNanos,
            long nowNanos) {
        long held = heldUntilNanos(wish);
        long whole = AgentLimits.nanos(limits.leaseMillis());
        boolean little = held == Long.MIN_VALUE || held - nowNanos < whole / 2;
        if (wish == null) {
            return tookOrders && (server.writable() || hold.leftOpen()) && little
                    ? new Step.Fence(knownEpoch, "its agent stops again before a leader has confirmed it")
                    : null;
        }
        if (wish.role() == Role.PRIMARY || wish.role() == Role.DRAINED || wish.role() == Role.KILLED) {
            boolean unheard = promotedNanos != Long.MIN_VALUE && nowNanos - promotedNanos < whole;
            if (running instanceof Step.Promote || (hold.mayWrite(server) && (little || unheard))) {
                return new Step.Fence(
                        wish.epoch(),
                        little
                                ? "its agent stops, and what is left of its permission doesn't outlast that"
                                : "its agent stops before the masters can know that it is open");
            }
        }
        return asked(server, wish, hold, running, nowNanos);
    }

    /** The end of the lease under which the server may be left open at a stop; {@link Long#MIN_VALUE} if there is none. */
    long heldUntilNanos(@Nullable Goal wish) {
        if (wish != null) {
            return lease.endNanos();
        }
        return tookOrders ? unansweredEndNanos + AgentLimits.nanos(limits.leaseSlackMillis()) : Long.MIN_VALUE;
    }

    /**
     * Sets the deadline of a fence that is due or under way.
     *
     * @param acknowledgers the number of acknowledgements that the server's commits wait for
     */
    void closing(Observation server, @Nullable Goal wish, Hold hold, int acknowledgers) {
        closedByNanos = closedBy(server, wish, hold, acknowledgers);
    }

    private long closedBy(Observation server, @Nullable Goal wish, Hold hold, int acknowledgers) {
        if (wish == null) {
            // What was left to the agent before is what this one gives it.
            return unansweredEndNanos + AgentLimits.nanos(limits.leaseSlackMillis() - limits.killMillis());
        }
        long end = lease.newestEndNanos();
        if (end == Long.MIN_VALUE) {
            // Servers start closed, and nobody has opened this one.
            return hold.mayWrite(server) ? Long.MIN_VALUE : answerByNanos;
        }
        if (wish.role() != Role.PRIMARY && server.state() == ServerState.HUNG) {
            return Long.MIN_VALUE;
        }
        return clientsWait(server, hold, acknowledgers)
                ? end + closingNanos
                : end - AgentLimits.nanos(limits.killMillis());
    }

    /**
     * True if no client hears of a write that no replica has. A server that is being opened is told to wait for replicas before it
     * opens.
     */
    private boolean clientsWait(Observation server, Hold hold, int acknowledgers) {
        boolean open = server.writable() || hold.openEpoch() > 0;
        return closingNanos > 0 && (!open || acknowledgers > 0);
    }

    /** As {@link AgentCore#patienceNanos} says. Any thread. */
    long patienceNanos(long nowNanos) {
        long by = closedByNanos;
        return by == Long.MIN_VALUE ? 0 : Math.max(0, by - nowNanos);
    }
}
