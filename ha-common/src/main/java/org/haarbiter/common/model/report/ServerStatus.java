package org.haarbiter.common.model.report;

import org.jspecify.annotations.Nullable;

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
 * @param shard the server's status in a Redis Cluster; null for other engines, and until it is known
 * @param pausedMillis for how long a server that does not respond is known to have executed no write, in ms;
 *     otherwise 0. A dead server keeps its last value
 * @param cause why the server gives no answer
 */
public record ServerStatus(
        ServerState state,
        String detail,
        String instance,
        String serverId,
        String version,
        boolean writable,
        @Nullable ShardStatus shard,
        long pausedMillis,
        StateCause cause) {
    /** The status of a server that is not paused. */
    public ServerStatus(
            ServerState state,
            String detail,
            String instance,
            String serverId,
            String version,
            boolean writable,
            @Nullable ShardStatus shard) {
        this(state, detail, instance, serverId, version, writable, shard, 0, StateCause.OTHER);
    }

    /** The status of a server that is not a Redis Cluster node. */
    public ServerStatus(
            ServerState state, String detail, String instance, String serverId, String version, boolean writable) {
        this(state, detail, instance, serverId, version, writable, null);
    }
    /** A copy with this state. A dead server is never writable. The cause ends with the state. */
    public ServerStatus withState(ServerState newState, String reason) {
        return new ServerStatus(
                newState,
                reason,
                instance,
                serverId,
                version,
                writable && newState != ServerState.DEAD,
                shard,
                pausedMillis,
                newState == state ? cause : StateCause.OTHER);
    }

    /** A copy with this status in a Redis Cluster. */
    public ServerStatus withShard(ShardStatus newShard) {
        return new ServerStatus(state, detail, instance, serverId, version, writable, newShard, pausedMillis, cause);
    }

    /** True if {@link ShardStatus.OpenSlots#ruledOut}. */
    public boolean isReshardingRuledOut() {
        return shard != null && shard.openSlots().ruledOut();
    }

    /** A copy with this writability. */
    public ServerStatus withWritable(boolean newWritable) {
        return new ServerStatus(state, detail, instance, serverId, version, newWritable, shard, pausedMillis, cause);
    }

    /** A copy with this {@link #pausedMillis}. */
    public ServerStatus withPausedMillis(long millis) {
        return new ServerStatus(state, detail, instance, serverId, version, writable, shard, millis, cause);
    }

    /** A copy with this cause. */
    public ServerStatus withCause(StateCause newCause) {
        return new ServerStatus(state, detail, instance, serverId, version, writable, shard, pausedMillis, newCause);
    }
}
