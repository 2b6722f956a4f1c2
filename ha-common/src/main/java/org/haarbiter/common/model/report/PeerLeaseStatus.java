package org.haarbiter.common.model.report;

import java.util.List;
import java.util.Objects;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * An agent's report on the leases that a group's agents grant each other while no master is reachable.
 *
 * @param agent the agent's address for peer connections; null if it accepts none
 * @param peerNames for a primary, the names in the latest peer list that its agent has accepted. It stays writable only
 *     if all of them grant a lease
 * @param persistedEpoch the highest epoch on the agent's disk. The agent never grants a lease for a lower epoch, even
 *     after a crash
 * @param leaseGranted true if a lease that the agent granted, or may have granted before a restart, may still be valid
 * @param lastRequestMillis the time since the last lease request from the primary's agent, in ms; -1 for never
 */
public record PeerLeaseStatus(
        @Nullable HostPort agent,
        List<String> peerNames,
        long persistedEpoch,
        boolean leaseGranted,
        long lastRequestMillis) {
    /** The report of an agent that neither grants nor requests peer leases. */
    public static final PeerLeaseStatus NONE = new PeerLeaseStatus(null, List.of(), 0, false, -1);

    public PeerLeaseStatus {
        peerNames = List.copyOf(peerNames);
    }

    /** True if the two differ at most in {@link #lastRequestMillis}. */
    boolean equalsIgnoringProgress(PeerLeaseStatus other) {
        return Objects.equals(this, other.withLastRequest(lastRequestMillis));
    }

    PeerLeaseStatus withLastRequest(long millis) {
        return millis == lastRequestMillis
                ? this
                : new PeerLeaseStatus(agent, peerNames, persistedEpoch, leaseGranted, millis);
    }
}
