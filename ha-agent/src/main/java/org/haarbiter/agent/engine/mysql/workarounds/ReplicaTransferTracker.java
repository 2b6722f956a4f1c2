package org.haarbiter.agent.engine.mysql.workarounds;

import java.util.HashMap;
import java.util.Map;
import org.haarbiter.agent.process.TcpDelivery;

/**
 * Tracks what a primary's replicas receive while a commit waits for its ack. MariaDB does not show which connections
 * are semi-sync. So a sync replica is known to respond only if fewer connections are silent than there are sync
 * replicas. Not thread-safe.
 */
final class ReplicaTransferTracker {
    /** Two periods of the replication heartbeat, which a responsive host acknowledges even if its server is frozen. */
    private static final long SILENCE_MILLIS = 400;

    /** More than the heartbeats between two probes, which have about 100 bytes each. */
    private static final long MIN_TRANSFER_BYTES = 4_096;

    private Map<Integer, TcpDelivery> previous = Map.of();
    private final Map<Integer, Long> initialBytes = new HashMap<>();
    private long idleSinceMillis;
    private boolean syncReplicaResponds;

    static boolean isSilent(TcpDelivery delivery) {
        return delivery.silenceMillis() >= SILENCE_MILLIS;
    }

    /** Forgets the previous wait. */
    void reset() {
        previous = Map.of();
        initialBytes.clear();
        idleSinceMillis = 0;
        syncReplicaResponds = false;
    }

    /**
     * Records a probe during a wait.
     *
     * @param deliveries the connections of the dump threads, by port; a missing one counts as silent
     * @param pendingBytes an upper bound for the size of the waiting commits
     * @param leaderResponds true if the leader would learn of a cancelled commit. A transfer then counts even if its
     *     replica may be asynchronous, so that the loss of such a replica does not hide a sync replica's progress
     */
    void update(
            Map<Integer, TcpDelivery> deliveries,
            int dumpThreads,
            int syncReplicas,
            long pendingBytes,
            boolean leaderResponds,
            long waitingMillis) {
        long responsive = deliveries.values().stream()
                .filter(delivery -> !isSilent(delivery))
                .count();
        syncReplicaResponds = responsive > Math.max(0, dumpThreads - syncReplicas);
        deliveries.forEach((port, delivery) -> {
            // A connection that has received far more than the commits is reading old logs, and may never send an ack.
            long transferred = delivery.bytes() - initialBytes.computeIfAbsent(port, _ -> delivery.bytes());
            boolean mayEndWait = dumpThreads <= syncReplicas || transferred <= 2 * pendingBytes;
            if ((syncReplicaResponds || leaderResponds)
                    && mayEndWait
                    && delivery.bytes() - previous.getOrDefault(port, delivery).bytes() >= MIN_TRANSFER_BYTES) {
                idleSinceMillis = waitingMillis;
            }
        });
        previous = deliveries;
        initialBytes.keySet().retainAll(deliveries.keySet());
    }

    boolean syncReplicaResponds() {
        return syncReplicaResponds;
    }

    /** The part of the wait since the last transfer that may have reached a sync replica, in ms. */
    long idleMillis(long waitingMillis) {
        return waitingMillis - idleSinceMillis;
    }
}
