package org.haarbiter.master.core.endpoints;

import org.jspecify.annotations.Nullable;

/**
 * One address of an {@link EndpointGroup}, and its state. Immutable.
 *
 * @param address a literal IPv4 or IPv6 address
 * @param site the endpoint's site; empty if not set
 * @param weight the endpoint's relative share of the traffic, 1 to 1000
 * @param order the endpoint's rank in groups that prefer some endpoints, lowest first; 0 to 1000
 * @param capacity the load that the endpoint can handle, in the unit of {@link EndpointGroup#loads}; 0 if not set
 * @param state the endpoint's health and serving state
 */
public record CheckedEndpoint(String address, String site, int weight, int order, long capacity, State state) {

    /** The maximum weight and order. */
    public static final int MAX_WEIGHT = 1_000;

    /** The maximum capacity and load. */
    public static final long MAX_CAPACITY = 1_000_000_000;

    /** An endpoint's health according to a quorum of masters. */
    public enum Health {
        /** The endpoint has not been checked since it was added, or since its address or the check changed. */
        UNCHECKED,
        /** The endpoint can be used. */
        HEALTHY,
        /** The endpoint cannot be used. */
        UNHEALTHY
    }

    /** The kind of a manual override. */
    public enum OverrideMode {
        /** The endpoint is under maintenance and gets no clients. */
        DRAINED,
        /** The endpoint is served regardless of health checks. */
        FORCED_UP,
        /** The endpoint is not served regardless of health checks. */
        FORCED_DOWN;

        /** True if this override excludes the endpoint from service. */
        public boolean excludes() {
            return this != FORCED_UP;
        }

        /** The override as text for operators. */
        public String describe() {
            return switch (this) {
                case DRAINED -> "drained";
                case FORCED_UP -> "forced up";
                case FORCED_DOWN -> "forced down";
            };
        }
    }

    /**
     * A manual override, valid until an operator clears it.
     *
     * @param sinceMillis the leader's wall clock; for display only
     */
    public record ManualOverride(OverrideMode mode, String actor, String reason, long sinceMillis) {}

    /**
     * An endpoint's health and serving state.
     *
     * @param health the health according to the masters
     * @param reason the masters' check results at the last health change; empty before the first
     * @param sinceMillis the leader's wall clock when the health changed or the endpoint was set; for display only
     * @param served whether clients may be sent to the endpoint; see {@link EndpointGroup}
     * @param override the manual override; null if there is none
     */
    public record State(
            Health health,
            String reason,
            long sinceMillis,
            boolean served,
            @Nullable ManualOverride override) {}

    /** The state of an endpoint before its first check. */
    public static State unchecked(boolean served, long timestampMillis, @Nullable ManualOverride override) {
        return new State(Health.UNCHECKED, "", timestampMillis, served, override);
    }

    /** True if a manual override excludes the endpoint from service. */
    boolean isExcluded() {
        return state.override() != null && state.override().mode().excludes();
    }

    /** True if the endpoint qualifies for service by its own state, not just as a last resort. */
    public boolean isEligible() {
        if (state.override() != null) {
            return !state.override().mode().excludes();
        }
        // An unchecked endpoint that is being served stays in service until it is checked.
        return state.health() == Health.HEALTHY || (state.health() == Health.UNCHECKED && state.served());
    }

    /** The endpoint in another state. */
    public CheckedEndpoint withState(State newState) {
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
                ? "capacity: " + capacity + " (must be 0 to " + MAX_CAPACITY + ", 0 for unlimited)"
                : null;
    }
}
