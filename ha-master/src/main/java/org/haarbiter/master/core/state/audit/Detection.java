package org.haarbiter.master.core.state.audit;

/**
 * The time from the last moment at which the primary is known to have served writes until the decision to replace it.
 * It includes any wait for a slot, a cooldown, the end of a pause, or an operator.
 *
 * @param millis the duration by the leader's monotonic clock; 0 or more
 * @param lowerBound true if writes may have stopped earlier, at a time that the leader could not observe
 */
public record Detection(long millis, boolean lowerBound) {
    /** The primary served writes until the switch began. */
    public static final Detection NONE = new Detection(0, false);
}
