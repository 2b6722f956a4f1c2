package org.haarbiter.master.core.state;

import org.jspecify.annotations.Nullable;

/**
 * One address of an {@link EndpointGroup}, and its state. Immutable.
 *
 * @param address a literal IPv4 or IPv6 address
 * @param site the endpoint's site; empty if that isn't given
 * @param weight the endpoint's share of the traffic relative to others, 1 to 1000
 * @param order the endpoint's rank in groups that prefer some endpoints, the lower the better; 0 to 1000
 * @param capacity the load that the endpoint can take, in the unit of {@link EndpointGroup#loads}; 0 if that isn't given
 * @param state the decisions about the endpoint
 */
public record CheckedEndpoint(String address, String site, int weight, int order, long capacity, State state) {

    /** The most that a weight and an order may be. */
    public static final int MAX_WEIGHT = 1_000;

    /** The most that a capacity and a load may be. */
    public static final long MAX_CAPACITY = 1_000_000_000;

    /** An endpoint's health, as a quorum of masters found it. */
    public enum Health {
        /** The endpoint has no finding yet, or none since its address or the check changed. */
        UNCHECKED,
        /** The endpoint can be used. */
        HEALTHY,
        /** The endpoint can't be used. */
        UNHEALTHY
    }

    /** An operator's order for an endpoint. */
    public enum OverrideMode {
        /** No clients are to be sent to the endpoint: it is under maintenance. */
        DRAINED,
        /** Clients are sent to the endpoint, whatever the checks find. */
        FORCED_UP,
        /** No clients are sent to the endpoint, whatever the checks find. */
        FORCED_DOWN;

        /** True if this order keeps clients away from the endpoint. */
        public boolean excludes() {
            return this != FORCED_UP;
        }

        /** The order as text for operators. */
        public String describe() {
            return switch (this) {
                case DRAINED -> "drained";
                case FORCED_UP -> "forced up";
                case FORCED_DOWN -> "forced down";
            };
        }
    }

    /**
     * A person's order, until the person ends it.
     *
     * @param sinceMillis the leader's wall clock; a label for people
     */
    public record ManualOverride(OverrideMode mode, String actor, String reason, long sinceMillis) {}

    /**
     * The decisions about an endpoint.
     *
     * @param health the health that the masters found
     * @param reason the masters' reasons when the health changed; empty before
     * @param sinceMillis the leader's wall clock when the health changed, or when the endpoint was set; a label for people
     * @param served whether clients may be sent to the endpoint; see {@link EndpointGroup}
     * @param override an operator's order; null if there is none
     */
    public record State(
            Health health,
            String reason,
            long sinceMillis,
            boolean served,
            @Nullable ManualOverride override) {}

    /** The state of an endpoint before its first check. */
    static State unchecked(boolean served, long timestampMillis, @Nullable ManualOverride override) {
        return new State(Health.UNCHECKED, "", timestampMillis, served, override);
    }

    /** True if an operator keeps clients away from the endpoint. */
    boolean isExcluded() {
        return state.override() != null && state.override().mode().excludes();
    }

    /** True if clients may be sent to the endpoint on its own merit, not only for lack of a better endpoint. */
    public boolean isEligible() {
        if (state.override() != null) {
            return !state.override().mode().excludes();
        }
        // One that served before anybody looked goes on until somebody has.
        return state.health() == Health.HEALTHY || (state.health() == Health.UNCHECKED && state.served());
    }

    CheckedEndpoint withState(State newState) {
        return new CheckedEndpoint(address, site, weight, order, capacity, newState);
    }

    CheckedEndpoint withServed(boolean served) {
        return withState(new State(state.health(), state.reason(), state.sinceMillis(), served, state.override()));
    }

    CheckedEndpoint withOverride(@Nullable ManualOverride override) {
        return withState(new State(state.health(), state.reason(), state.sinceMillis(), state.served(), override));
    }

    /** The reason why this endpoint is invalid, as a sentence with the setting and its value; null if it is valid. */
    @Nullable
    String problem() {
        if (weight < 1 || weight > MAX_WEIGHT) {
            return "weight: " + weight + " (must be 1 to " + MAX_WEIGHT + ")";
        }
        if (order < 0 || order > MAX_WEIGHT) {
            return "order: " + order + " (must be 0 to " + MAX_WEIGHT + ")";
        }
        return capacity < 0 || capacity > MAX_CAPACITY
                ? "capacity: " + capacity + " (must be 0 to " + MAX_CAPACITY + ", 0 for any)"
                : null;
    }
}
