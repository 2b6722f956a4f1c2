package org.haarbiter.agent.engine;

/**
 * A subset of the two replication threads of a MySQL or MariaDB replica. The other engines cannot stop them, and always
 * have {@link #NONE}.
 */
public enum ReplicationThreads {
    NONE,
    RECEIVER,
    APPLIER,
    BOTH;

    public static ReplicationThreads of(boolean receiver, boolean applier) {
        return receiver ? (applier ? BOTH : RECEIVER) : (applier ? APPLIER : NONE);
    }

    public boolean hasReceiver() {
        return this == RECEIVER || this == BOTH;
    }

    public boolean hasApplier() {
        return this == APPLIER || this == BOTH;
    }

    public ReplicationThreads intersect(ReplicationThreads other) {
        return of(hasReceiver() && other.hasReceiver(), hasApplier() && other.hasApplier());
    }
}
