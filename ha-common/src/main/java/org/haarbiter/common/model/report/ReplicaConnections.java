package org.haarbiter.common.model.report;

import java.util.Comparator;
import java.util.List;

/**
 * The replication connections that may acknowledge a server's writes. Immutable.
 *
 * <p>MySQL and Redis report which connections acknowledge, so {@code syncReplicas} equals the size of the list. MariaDB
 * reports only their number, so its list includes the asynchronous connections.
 *
 * @param syncReplicas the number of connections that acknowledge; -1 if the connections are unknown
 * @param connections at most {@value #MAX_CONNECTIONS}, sorted
 */
public record ReplicaConnections(int syncReplicas, List<Connection> connections) {
    /** The maximum number of connections that are reported. */
    public static final int MAX_CONNECTIONS = 128;

    /** The server was not queried, or did not respond. */
    public static final ReplicaConnections UNKNOWN = new ReplicaConnections(-1, List.of());

    /** No connection acknowledges. */
    public static final ReplicaConnections NONE = new ReplicaConnections(0, List.of());

    /**
     * The connection of a replica or of a binlog consumer.
     *
     * @param serverId the client's identity, comparable to {@link MemberReport#serverId}; empty if it has given none
     * @param address the client's host as the server knows it, with the client's listening port if that is known
     */
    public record Connection(String serverId, String address) {
        /** The address and the identity, for messages. */
        public String describe() {
            return serverId.isEmpty() ? address : address + " (server ID " + serverId + ")";
        }
    }

    public ReplicaConnections {
        connections = connections.stream()
                .sorted(Comparator.comparing(Connection::address).thenComparing(Connection::serverId))
                .toList();
    }

    /**
     * Returns {@link #UNKNOWN} for more than {@value #MAX_CONNECTIONS} connections: in a shortened list a member could
     * be missing.
     */
    public static ReplicaConnections of(int syncReplicas, List<Connection> connections) {
        return connections.size() > MAX_CONNECTIONS
                ? UNKNOWN
                : new ReplicaConnections(Math.min(syncReplicas, connections.size()), connections);
    }

    /** False for {@link #UNKNOWN}. */
    public boolean known() {
        return syncReplicas >= 0;
    }
}
