package org.haarbiter.common.model.report;

import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * The server state that an engine observes and its agent reports. Consists of three parts, with an accessor for each
 * field.
 */
public interface ServerFacts {
    /** The state of a server and its process. */
    ServerStatus server();

    /** The server's replication source and positions. */
    ReplicationStatus replication();

    /** The acknowledgements that a server's commits wait for. */
    AckStatus ackStatus();

    /** See {@link ServerStatus#state}. */
    default ServerState state() {
        return server().state();
    }

    /** See {@link ServerStatus#detail}. */
    default String detail() {
        return server().detail();
    }

    /** See {@link ServerStatus#instance}. */
    default String instance() {
        return server().instance();
    }

    /** See {@link ServerStatus#serverId}. */
    default String serverId() {
        return server().serverId();
    }

    /** See {@link ServerStatus#version}. */
    default String version() {
        return server().version();
    }

    /** See {@link ServerStatus#writable}. */
    default boolean writable() {
        return server().writable();
    }

    /** See {@link ReplicationStatus#source}. */
    default @Nullable HostPort source() {
        return replication().source();
    }

    /** See {@link ReplicationStatus#receiving}. */
    default boolean receiving() {
        return replication().receiving();
    }

    /** See {@link ReplicationStatus#applying}. */
    default boolean applying() {
        return replication().applying();
    }

    /** See {@link ReplicationStatus#received}. */
    default String received() {
        return replication().received();
    }

    /** See {@link ReplicationStatus#applied}. */
    default String applied() {
        return replication().applied();
    }

    /** See {@link ReplicationStatus#lagMillis}. */
    default long lagMillis() {
        return replication().lagMillis();
    }

    /** See {@link ReplicationStatus#sourceLastSeenMillis}. */
    default long sourceLastSeenMillis() {
        return replication().sourceLastSeenMillis();
    }

    /** See {@link AckStatus#syncReplicas}. */
    default int syncReplicas() {
        return ackStatus().syncReplicas();
    }

    /** See {@link AckStatus#requiredAcks}. */
    default int requiredAcks() {
        return ackStatus().requiredAcks();
    }

    /** See {@link AckStatus#waitingMillis}. */
    default long waitingMillis() {
        return ackStatus().waitingMillis();
    }
}
