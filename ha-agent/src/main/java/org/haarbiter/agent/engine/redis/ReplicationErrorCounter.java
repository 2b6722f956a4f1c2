package org.haarbiter.agent.engine.redis;

/**
 * Counts the source's changes that failed in one run of a replica, which therefore lacks them. The server counts them until
 * {@code CONFIG RESETSTAT}; a full copy makes them good. Threads: one probes, any may ask.
 */
final class ReplicationErrorCounter {
    private String replicationId = "";
    private long lastCount;
    private volatile long resolvedCount;
    private volatile boolean resynced;

    /** Takes in a probe of the server. */
    void update(ServerInfo info) {
        if (info.primary()) {
            // It doesn't count its own errors.
            return;
        }
        // Who follows on from what it has remembers its own history beside its source's; a copy brings that one alone.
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

    /** Notes that the server got a full copy, which may have taken less time than lies between two probes. */
    void onFullResync() {
        resynced = true;
    }

    /** The number of changes that the server lacks. */
    long unresolved(ServerInfo info) {
        return Math.max(0, info.link().failedCommands() - resolvedCount);
    }
}
