package org.haarbiter.agent.engine.mysql.replication;

import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.MysqlGtidSet;

/** The states of a replica of {@link #SOURCE} that sends acks, for table tests. */
public final class ReplicaStatusSamples {
    public static final HostPort SOURCE = new HostPort("db-1", 3306);
    public static final HostPort OTHER_SOURCE = new HostPort("db-2", 3306);

    private static final int DUPLICATE_KEY = 1062;

    /** The state of the applier. */
    public enum Applier {
        RUNNING,
        STOPPED,
        FAILED
    }

    private ReplicaStatusSamples() {}

    public static ReplicaStatus status(ReplicaStatus.ReceiverState receiver, Applier applier) {
        return new ReplicaStatus(
                SOURCE,
                receiver,
                0,
                "",
                applier == Applier.RUNNING,
                applier == Applier.FAILED ? DUPLICATE_KEY : 0,
                "",
                MysqlGtidSet.parse(""),
                "",
                "",
                new ReplicaStatus.SemiSyncState(true, true, false, 0, 0, 0, 0, 0),
                new ReplicaStatus.Connections(1, 100, 0));
    }
}
