package org.haarbiter.common.model;

import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An agent's report on the leases that the agents of a group give each other while no master can be reached.
 *
 * @param agent where the agent listens for the group's other agents; null if it doesn't
 * @param peerNames for a primary: the names in the newest peer list that its agent has accepted. It goes on only if all of them agree
 * @param persistedEpoch the newest epoch on the agent's disk. The agent never again gives a lease to a primary of an older epoch,
 *     whatever happens to the agent
 * @param leaseGranted a lease that the agent gave, or may have given before it was restarted, may still be running
 * @param lastRequestMillis how long ago the agent of the group's primary last asked this agent for a lease, in ms; -1 for never
 * @param stamp the stamp of the newest goal that this agent has accepted, or that an earlier agent has stored
 */
public record PeerLeaseStatus(
        @Nullable HostPort agent,
        List<String> peerNames,
        long persistedEpoch,
        boolean leaseGranted,
        long lastRequestMillis,
        EpochStamp stamp) {
    /** The report of an agent that gives no leases and asks for none. */
    public static final PeerLeaseStatus NONE = new PeerLeaseStatus(null, List.of(), 0, false, -1, EpochStamp.NONE);

    /** Copies the list. */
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
                : new PeerLeaseStatus(agent, peerNames, persistedEpoch, leaseGranted, millis, stamp);
    }
}
