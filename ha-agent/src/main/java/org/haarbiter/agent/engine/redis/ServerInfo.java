package org.haarbiter.agent.engine.redis;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ReplicaConnections;
import org.jspecify.annotations.Nullable;

/**
 * The server's answer to {@code INFO}.
 *
 * @param instance this run of the server
 * @param loading true if the server reads its data from a file, or the copy that its source has sent
 * @param role the server's role
 * @param link the replica's connection to its source
 * @param history the replication stream that the server holds
 * @param replicas the attached replicas that have all the data
 * @param memory the keys, and the memory that they take
 * @param clients the server's connections
 * @param persistence the snapshot and the append-only file
 */
record ServerInfo(
        Instance instance,
        boolean loading,
        Role role,
        SourceLink link,
        History history,
        List<Replica> replicas,
        Memory memory,
        Clients clients,
        Persistence persistence) {
    /**
     * This run of the server.
     *
     * @param processId the pid in the server's own pid namespace; 0 if it isn't reported
     * @param configFile empty if the server was started without a configuration file
     */
    record Instance(String version, String id, int processId, String configFile, boolean clustered) {}

    /**
     * The replica's connection to its source.
     *
     * @param up true if the server receives from its source
     * @param syncing true if a full copy of the source's data is on its way or being read: the server's former data is worthless
     * @param lastIoSeconds the time since the source was heard; -1 if there is no connection
     * @param downSeconds the time since the connection ended; -1 if it is up or never was
     * @param failedCommands the source's changes that failed here since the start, so that the server lacks them; always 0 before Redis
     *     7.0
     * @param inputBytes all replication input since the start, snapshots included
     */
    record SourceLink(
            boolean up,
            boolean syncing,
            long lastIoSeconds,
            long downSeconds,
            long failedCommands,
            long syncReadBytes,
            long syncTotalBytes,
            long inputBytes) {}

    /**
     * The server's role.
     *
     * @param source the source that the server follows; null for a primary, and for a server that follows {@link #NO_SOURCE}
     * @param failingOver true if somebody has given {@code FAILOVER}: clients' writes wait until the replica that is to take over has
     *     everything
     */
    record Role(boolean primary, @Nullable HostPort source, boolean failingOver, boolean readOnly, int priority) {}

    /**
     * The replication stream that the server holds.
     *
     * @param offset bytes of the replication stream that the server has processed
     * @param previousId the history before the present one; empty if there is none
     * @param previousOffset the server's offset in that older history
     */
    record History(long offset, String id, String previousId, long previousOffset) {}

    /**
     * The keys, and the memory that they take.
     *
     * @param keys the number of keys in all databases
     * @param expiring the number of keys that have a time to live
     * @param usedBytes bytes that count for {@code maxmemory}; on a replica without the memory of its connections
     * @param maxBytes {@code maxmemory}; 0 for none
     * @param policy which keys are evicted when the limit is reached
     */
    record Memory(long keys, long expiring, long usedBytes, long maxBytes, String policy) {}

    /**
     * The server's connections.
     *
     * @param connected connections, replicas' among them
     * @param blocked connections whose command waits: for an element of a list, for replicas, for the end of a pause
     * @param rejected connections that were refused since the start because there were too many
     */
    record Clients(long connected, long max, long blocked, long rejected) {}

    /**
     * The snapshot and the append-only file.
     *
     * @param saveFailed true if the last snapshot couldn't be written
     * @param aofRewriting true if the append-only file is being rewritten, or is about to be
     * @param aofFailed true if the append-only file can't be written
     * @param aofBytes the size of the append-only file, with all its parts; 0 if it is off
     * @param aofBaseBytes its size after the last rewrite or start
     */
    record Persistence(
            boolean saving,
            boolean saveFailed,
            boolean aofEnabled,
            boolean aofRewriting,
            boolean aofFailed,
            long aofBytes,
            long aofBaseBytes) {}

    /** See {@link SourceLink#syncing}. */
    boolean syncing() {
        return link.syncing();
    }

    /** See {@link Role#primary}. */
    boolean primary() {
        return role.primary();
    }

    /** See {@link Role#source}. */
    @Nullable
    HostPort source() {
        return role.source();
    }

    /** See {@link Role#readOnly}. */
    boolean readOnly() {
        return role.readOnly();
    }

    /** The source for a server that is to follow nobody and take no writes: nothing listens at this address. */
    static final HostPort NO_SOURCE = new HostPort("127.0.0.1", 1);

    /** The INFO command, with the sections that this record needs. */
    static final String[] COMMAND = {
        "INFO", "server", "clients", "memory", "persistence", "stats", "replication", "cluster", "keyspace"
    };

    private static final String NO_ID = "0".repeat(40);
    private static final Pattern DATABASE = Pattern.compile("db\\d+");
    private static final Pattern REPLICA = Pattern.compile("slave\\d+");

    /** Parses the answer. Sections that were not asked for count as empty. */
    static ServerInfo parse(String text) {
        Map<String, String> values = new HashMap<>();
        long keys = 0;
        long expiring = 0;
        List<Replica> replicas = new ArrayList<>();
        for (String line : text.lines().toList()) {
            int colon = line.indexOf(':');
            if (colon <= 0 || line.charAt(0) == '#') {
                continue;
            }
            String name = line.substring(0, colon);
            String value = line.substring(colon + 1);
            if (DATABASE.matcher(name).matches()) {
                keys += Long.parseLong(field(value, "keys"));
                expiring += Long.parseLong(field(value, "expires"));
            } else if (REPLICA.matcher(name).matches()) {
                if (field(value, "state").equals("online")) {
                    replicas.add(new Replica(
                            field(value, "ip") + ":" + field(value, "port"), Integer.parseInt(field(value, "lag"))));
                }
            } else {
                values.put(name, value);
            }
        }
        Fields f = new Fields(values);
        boolean primary = f.text("role").equals("master");
        boolean syncing = f.flag("master_sync_in_progress");
        HostPort source = primary || f.text("master_host").isEmpty()
                ? null
                : new HostPort(f.text("master_host"), (int) f.number("master_port", 0));
        long offset = f.number("master_repl_offset", 0);
        // Who has begun to take a copy of another history doesn't count its own any more, and says 1. So does a replica
        // whose link ended while it was paused. That one has all that it had: a copy begins by removing every key.
        boolean resyncing = syncing || f.flag("loading") || f.flag("async_loading") || keys == 0;
        long processed = primary || (!resyncing && f.number("slave_repl_offset", 0) == 1)
                ? offset
                : Math.min(offset, f.number("slave_repl_offset", 0));
        String secondId = f.text("master_replid2");
        boolean hasPrevious = !secondId.isEmpty() && !secondId.equals(NO_ID) && f.number("second_repl_offset", -1) > 1;
        return new ServerInfo(
                new Instance(
                        f.has("valkey_version") ? f.text("valkey_version") : f.text("redis_version"),
                        f.text("run_id"),
                        (int) f.number("process_id", 0),
                        f.text("config_file"),
                        f.flag("cluster_enabled")),
                f.flag("loading") || f.flag("async_loading"),
                new Role(
                        primary,
                        NO_SOURCE.equals(source) ? null : source,
                        f.has("master_failover_state")
                                && !f.text("master_failover_state").equals("no-failover"),
                        !f.has("slave_read_only") || f.flag("slave_read_only"),
                        (int) f.number("slave_priority", org.haarbiter.agent.engine.Observation.DEFAULT_PRIORITY)),
                new SourceLink(
                        f.text("master_link_status").equals("up"),
                        syncing,
                        f.number("master_last_io_seconds_ago", -1),
                        f.number("master_link_down_since_seconds", -1),
                        primary ? 0 : f.number("unexpected_error_replies", 0),
                        f.number("master_sync_read_bytes", 0),
                        f.number("master_sync_total_bytes", -1),
                        f.number("total_net_repl_input_bytes", 0)),
                new History(
                        processed,
                        f.text("master_replid"),
                        hasPrevious ? secondId : "",
                        hasPrevious ? f.number("second_repl_offset", 1) - 1 : 0),
                List.copyOf(replicas),
                new Memory(
                        keys,
                        expiring,
                        f.number("used_memory", 0)
                                - f.number("mem_not_counted_for_evict", 0)
                                // What the source sends is there twice for a moment.
                                - (primary ? 0 : f.number("mem_clients_normal", 0)),
                        f.number("maxmemory", 0),
                        f.text("maxmemory_policy")),
                new Clients(
                        f.number("connected_clients", 0) + f.number("connected_slaves", 0),
                        f.number("maxclients", Long.MAX_VALUE),
                        f.number("blocked_clients", 0),
                        f.number("rejected_connections", 0)),
                new Persistence(
                        f.flag("rdb_bgsave_in_progress"),
                        f.text("rdb_last_bgsave_status").equals("err"),
                        f.flag("aof_enabled"),
                        f.flag("aof_rewrite_in_progress") || f.flag("aof_rewrite_scheduled"),
                        f.text("aof_last_write_status").equals("err"),
                        f.number("aof_current_size", 0),
                        f.number("aof_base_size", 0)));
    }

    private record Fields(Map<String, String> values) {
        boolean has(String name) {
            return values.containsKey(name);
        }

        String text(String name) {
            return values.getOrDefault(name, "");
        }

        boolean flag(String name) {
            return text(name).equals("1");
        }

        long number(String name, long defaultValue) {
            String value = text(name);
            return value.isEmpty() ? defaultValue : Long.parseLong(value);
        }
    }

    /** One field of a value such as {@code keys=1,expires=0,avg_ttl=0}. */
    private static String field(String value, String name) {
        for (String part : value.split(",", -1)) {
            if (part.startsWith(name + "=")) {
                return part.substring(name.length() + 1);
            }
        }
        return "0";
    }

    /**
     * The server's history, as {@link org.haarbiter.common.model.position.ReplicationOffset} reads it. A server that loaded its data from a file under a
     * new history, or was never followed, counts nothing: it mustn't look empty. The position is empty while the server takes a copy.
     */
    String position() {
        if (link.syncing() || (memory.keys() == 0 && history.offset() <= 1)) {
            return "";
        }
        String current = history.id() + ":" + Math.max(1, history.offset());
        return history.previousId().isEmpty() || history.previousOffset() > history.offset()
                ? current
                : current + "," + history.previousId() + ":" + history.previousOffset();
    }

    /**
     * True if the server has reached its memory limit and may drop no key. A primary then refuses every write that needs more memory; a
     * replica would once promoted.
     */
    boolean outOfMemory() {
        boolean canEvict = memory.policy().startsWith("volatile-")
                ? memory.expiring() > 0
                : !memory.policy().equals("noeviction");
        return overLimit() && !canEvict;
    }

    /**
     * True for a replica that holds more than it may as a primary. That means nothing if its primary has the same limit. A full replica
     * exceeds the limit a little, since its tables and buffers aren't the primary's.
     */
    boolean isReplicaOverLimit() {
        return !role.primary() && overLimit();
    }

    /** True if memory use exceeds the limit. False while the server takes or reads a copy, since memory then holds two data sets. */
    private boolean overLimit() {
        return memory.maxBytes() > 0 && memory.usedBytes() > memory.maxBytes() && !link.syncing() && !loading;
    }

    /** True if the server takes no client's writes, whatever its settings for replicas are. */
    boolean rejectsWrites() {
        return !role.primary() && role.readOnly();
    }

    /** How many replicas count for {@code min-replicas-to-write} now. */
    int syncReplicaCount(int maxLagSeconds) {
        return (int) withinLag(maxLagSeconds).count();
    }

    /** The replicas that {@link #syncReplicaCount} counts. Redis knows them only by address. */
    ReplicaConnections replicas(int maxLagSeconds) {
        List<ReplicaConnections.Connection> connections = withinLag(maxLagSeconds)
                .map(replica -> new ReplicaConnections.Connection("", replica.address()))
                .toList();
        return ReplicaConnections.of(connections.size(), connections);
    }

    private Stream<Replica> withinLag(int maxLagSeconds) {
        return replicas.stream().filter(replica -> replica.lagSeconds() <= maxLagSeconds);
    }

    /**
     * An attached replica.
     *
     * @param address the host and port that it announces
     * @param lagSeconds the time since its last acknowledgement
     */
    record Replica(String address, int lagSeconds) {}
}
