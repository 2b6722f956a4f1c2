package org.haarbiter.agent.engine.redis;

/**
 * Counts the replicated commands that failed on one replica process, whose effects are therefore missing. The server's
 * counter persists until {@code CONFIG RESETSTAT}, although a full resync repairs the data. One thread probes; any
 * thread may read.
 */
final class ReplicationErrorCounter {
    private String replicationId = "";
    private long lastCount;
    private volatile long resolvedCount;
    private volatile boolean resynced;

    /** Processes a probe of the server. */
    void update(ServerInfo info) {
        if (info.primary()) {
            // The error count does not apply to a primary.
            return;
        }
        // After a partial resync a replica keeps its previous replication ID; after a full resync it has only the
        // source's.
        boolean replaced = !replicationId.isEmpty()
                && !info.history().id().equals(replicationId)
                && info.history().previousId().isEmpty();
        if (replaced || resynced) {
            resynced = false;
            resolvedCount = lastCount;
        }
        if (info.link().failedCommands() < resolvedCount) {
            resolvedCount = 0;
        }
        replicationId = info.history().id();
        lastCount = info.link().failedCommands();
    }

    /** Records a full resync, which may have completed between two probes. */
    void onFullResync() {
        resynced = true;
    }

    /** The number of failed commands that no full resync has repaired. */
    long unresolved(ServerInfo info) {
        return Math.max(0, info.link().failedCommands() - resolvedCount);
    }
}
