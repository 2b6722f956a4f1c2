package org.haarbiter.common.model;

/**
 * The state of a server and its process.
 *
 * @param state the state observed by the agent
 * @param detail the evidence for the state; empty while the server is healthy
 * @param instance an opaque identity of the server process (boot, pid, start time), which changes on restart; empty if
 *     unknown
 * @param serverId the server's persistent identity (MySQL server_uuid, MariaDB server_id); empty if unknown
 * @param version the version that the server reports
 * @param writable true if the server currently accepts client writes
 */
public record ServerStatus(
        ServerState state, String detail, String instance, String serverId, String version, boolean writable) {
    /** A copy with this state. A dead server is never writable. */
    public ServerStatus withState(ServerState newState, String reason) {
        return new ServerStatus(
                newState, reason, instance, serverId, version, writable && newState != ServerState.DEAD);
    }

    /** A copy with this writability. */
    public ServerStatus withWritable(boolean newWritable) {
        return new ServerStatus(state, detail, instance, serverId, version, newWritable);
    }
}
