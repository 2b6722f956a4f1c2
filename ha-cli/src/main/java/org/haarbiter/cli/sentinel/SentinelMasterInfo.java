package org.haarbiter.cli.sentinel;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * A group as reported by a Redis Sentinel.
 *
 * @param name the name that Sentinel and its clients use
 * @param primary its primary
 * @param flags the primary's flags, such as {@code o_down}, without {@code master}
 * @param quorum how many Sentinels must agree that the primary is down
 * @param downAfterMillis how long a server may be unresponsive before it counts as down
 * @param failoverTimeoutMillis {@code failover-timeout}
 * @param parallelSyncs how many replicas are repointed to a new primary at once
 * @param notificationScript empty if there is none
 * @param clientReconfigScript empty if there is none
 * @param replicas the replicas, by address
 * @param peers the report of each other Sentinel that this Sentinel knows
 */
public record SentinelMasterInfo(
        String name,
        HostPort primary,
        List<String> flags,
        long quorum,
        long downAfterMillis,
        long failoverTimeoutMillis,
        long parallelSyncs,
        String notificationScript,
        String clientReconfigScript,
        List<Replica> replicas,
        List<PeerReport> peers) {

    /**
     * A replica as reported by the Sentinel.
     *
     * @param flags such as {@code s_down}, without {@code slave}
     * @param priority its {@code replica-priority}; 0 means never promoted
     * @param linkUp true if the replica's connection to its source is up
     * @param source the server that the replica reports as its source; null if unknown
     */
    public record Replica(
            HostPort address,
            List<String> flags,
            long priority,
            boolean linkUp,
            @Nullable HostPort source) {
        /** Copies the list. */
        public Replica {
            flags = List.copyOf(flags);
        }
    }

    /**
     * Another Sentinel's report of which server is the primary.
     *
     * @param sentinel the other Sentinel
     * @param primary the reported primary; null if it reported none
     * @param problem why it reported none; otherwise empty
     */
    public record PeerReport(HostPort sentinel, @Nullable HostPort primary, String problem) {}

    /** Copies the lists. */
    public SentinelMasterInfo {
        flags = List.copyOf(flags);
        replicas = List.copyOf(replicas);
        peers = List.copyOf(peers);
    }

    /** The primary first, then the replicas. */
    public List<HostPort> members() {
        List<HostPort> members = new ArrayList<>(List.of(primary));
        replicas.forEach(replica -> members.add(replica.address()));
        return members;
    }
}
