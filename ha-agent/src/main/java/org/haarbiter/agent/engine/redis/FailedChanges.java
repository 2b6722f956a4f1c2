package org.haarbiter.agent.engine.redis;

/**
 * Counts the source's changes that failed in one run of a replica, which therefore lacks them. The server counts them until
 * {@code CONFIG RESETSTAT}; a full copy makes them good. Threads: one probes, any may ask.
 */
final class FailedChanges {
    private String history = "";
    private long seen;
    private volatile long madeGood;
    private volatile boolean copied;

    /** Takes in a probe of the server. */
    void saw(ServerInfo info) {
        if (info.primary()) {
            // It doesn't count its own errors.
            return;
        }
        // Who follows on from what it has remembers its own history beside its source's; a copy brings that one alone.
        boolean replaced = !history.isEmpty()
                && !info.history().id().equals(history)
                && info.history().olderId().isEmpty();
        if (replaced || copied) {
            copied = false;
            madeGood = seen;
        }
        if (info.link().failedChanges() < madeGood) {
            madeGood = 0;
        }
        history = info.history().id();
        seen = info.link().failedChanges();
    }

    /** Notes that the server got a full copy, which may have taken less time than lies between two probes. */
    void copied() {
        copied = true;
    }

    /** The number of changes that the server lacks. */
    long left(ServerInfo info) {
        return Math.max(0, info.link().failedChanges() - madeGood);
    }
}
