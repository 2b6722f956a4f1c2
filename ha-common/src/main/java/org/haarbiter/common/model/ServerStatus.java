package org.haarbiter.common.model;

/**
 * The state of a server and its process.
 *
 * @param state what the agent can tell of the process
 * @param detail one sentence with the evidence for the state; empty while all is well
 * @param instance identity of the server process (boot, pid, start time), opaque; empty while unknown. Another value means that
 *     the server was restarted in between
 * @param serverId the server's own lasting identity (MySQL server_uuid, MariaDB server_id); empty while unknown
 * @param version the version that the server reports
 * @param writable a client's write would be accepted now
 */
public record ServerStatus(
        ServerState state, String detail, String instance, String serverId, String version, boolean writable) {
    /** The same server in another state. A dead server takes no writes. */
    public ServerStatus withState(ServerState newState, String reason) {
        return new ServerStatus(
                newState, reason, instance, serverId, version, writable && newState != ServerState.DEAD);
    }

    /** The same server, open to writes or closed. */
    public ServerStatus withWritable(boolean newWritable) {
        return new ServerStatus(state, detail, instance, serverId, version, newWritable);
    }
}
