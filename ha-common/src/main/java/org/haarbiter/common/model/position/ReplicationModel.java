package org.haarbiter.common.model.position;

/** How writes reach a group's members, and who chooses its primary. It determines which rules apply. */
public enum ReplicationModel {
    /**
     * Commits can wait for replicas. Positions identify transactions, so they describe a server's data even after a
     * restart.
     */
    SEMI_SYNC,
    /**
     * Writes never wait for replicas. A replica that shares no history with its source discards its data in a full
     * resync.
     */
    ASYNC,
    /**
     * Members consume a message stream that outlives the primary. One that has applied the whole stream is missing
     * nothing.
     */
    STREAM,
    /**
     * As {@link #ASYNC}, but the servers elect their primary. The arbiter can request an election, and never repoints a
     * server.
     */
    SELF_ELECTING
}
