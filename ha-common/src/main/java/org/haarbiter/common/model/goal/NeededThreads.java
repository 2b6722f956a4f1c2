package org.haarbiter.common.model.goal;

/** The replication threads that a replica must run for its primary's commits, even if an operator has stopped them. */
public enum NeededThreads {
    NONE,

    /** A sync replica acknowledges with its receiver alone, which leaves a backup's data unchanged. */
    RECEIVER,

    /** Any other replica must apply to join the sync set. So must a sync replica whose relay log is full. */
    BOTH
}
