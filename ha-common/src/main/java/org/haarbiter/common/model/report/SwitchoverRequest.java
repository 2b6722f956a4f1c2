package org.haarbiter.common.model.report;

/** Why an agent wants another member to be the primary. Only the request of the primary's agent starts a switchover. */
public enum SwitchoverRequest {
    /** There is no request. */
    NONE,
    /** The service manager is about to stop the server. */
    SERVER_STOP,
    /** The agent is stopping without a restart, and its virtual IP addresses would expire. */
    AGENT_STOP,
    /** The host cannot serve clients at its virtual IP addresses, and has been unable to for some seconds. */
    VIRTUAL_IP_UNAVAILABLE,
    /**
     * As {@link #VIRTUAL_IP_UNAVAILABLE}, and the interface of the member's own address has no carrier, so DNS clients
     * are cut off too.
     */
    NO_CARRIER;

    /**
     * How long a virtual IP is unavailable before the request. A link that is renegotiated, or an interface that is
     * restarted, is back sooner.
     */
    public static final int VIRTUAL_IP_DELAY_MILLIS = 3_000;

    /** How often an agent checks its virtual IP, and so how long a request may outlast its cause. */
    public static final int VIRTUAL_IP_CHECK_MILLIS = 1_000;

    /** True if a stop is waiting, for a few seconds only. */
    public boolean isStop() {
        return this == SERVER_STOP || this == AGENT_STOP;
    }
}
