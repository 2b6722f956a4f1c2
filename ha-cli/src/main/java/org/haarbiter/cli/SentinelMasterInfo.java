package org.haarbiter.cli;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * A group as a Redis Sentinel knows it.
 *
 * @param name the name that Sentinel and its clients use
 * @param primary its primary
 * @param flags the primary's flags, such as {@code o_down}; {@code master} is left out
 * @param quorum how many Sentinels must find the primary down
 * @param downAfterMillis silence after which a server counts as down
 * @param failoverTimeoutMillis {@code failover-timeout}
 * @param parallelSyncs replicas that go over to a new primary at once
 * @param notificationScript empty where there is none
 * @param clientReconfigScript empty where there is none
 * @param replicas the replicas, by address
 * @param peers the opinion of each other Sentinel that this Sentinel knows
 */
record SentinelMasterInfo(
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
     * A replica as the Sentinel knows it.
     *
     * @param flags such as {@code s_down}; {@code slave} is left out
     * @param priority its {@code replica-priority}; 0: never promoted
     * @param linkUp true if the replica's connection to its source is up
     * @param source the server that the replica says it follows; null if that isn't known
     */
    record Replica(
            HostPort address,
            List<String> flags,
            long priority,
            boolean linkUp,
            @Nullable HostPort source) {
        /** Copies the list. */
        Replica {
            flags = List.copyOf(flags);
        }
    }

    /**
     * Another Sentinel's opinion on which server is the primary.
     *
     * @param sentinel the other Sentinel
     * @param primary the primary that it named; null if it named none
     * @param problem why it named none; empty where it did
     */
    record PeerReport(HostPort sentinel, @Nullable HostPort primary, String problem) {}

    /** Copies the lists. */
    SentinelMasterInfo {
        flags = List.copyOf(flags);
        replicas = List.copyOf(replicas);
        peers = List.copyOf(peers);
    }

    /** The primary first, then the replicas. */
    List<HostPort> members() {
        List<HostPort> members = new ArrayList<>(List.of(primary));
        replicas.forEach(replica -> members.add(replica.address()));
        return members;
    }
}
