package org.haarbiter.common.model.report;

import org.haarbiter.common.model.position.ReplicationProtocol;

/**
 * The rule that all routes for readers share: DNS, the Sentinel port and the health checks. A route may add conditions
 * on the lag.
 */
public final class ReadEligibility {
    /**
     * False from a server's restart until it has caught up with a primary, and while it is rebuilt or waits for a full
     * copy. It may be empty or restored meanwhile, and still show no lag, so no route may offer it to readers.
     *
     * @param unconfirmedStart see {@link MemberReport.DataStatus#unconfirmedStart}
     */
    public static boolean hasItsData(
            ReplicationProtocol protocol, DataValidity validity, boolean unconfirmedStart, ReplicationStatus status) {
        // The masters confirm no start of a Redis Cluster replica. Its link is up only once it has loaded its copy.
        boolean confirmed = !unconfirmedStart || (protocol.electsPrimary() && status.applying());
        return validity == DataValidity.VALID
                && confirmed
                && (status.applying() || !status.received().isEmpty());
    }

    private ReadEligibility() {}
}
