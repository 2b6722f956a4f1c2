package org.haarbiter.agent.engine.redis;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.jspecify.annotations.Nullable;

/**
 * The server's parsed {@code INFO} response.
 *
 * @param instance the server process
 * @param loading true if the server is loading its data from disk or from a full resync
 * @param role the server's role
 * @param link the replica's connection to its source
 * @param history the server's replication IDs and offsets
 * @param replicas the attached replicas in state {@code online}
 * @param feeds what the server sends to all its replicas
 * @param memory the keys and their memory use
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
        Feeds feeds,
        Memory memory,
        Clients clients,
        Persistence persistence) {
    /**
     * The server process.
     *
     * @param processId the pid in the server's own pid namespace; 0 if it is not reported
     * @param configFile empty if the server was started without a configuration file
     */
    record Instance(String version, String id, int processId, String configFile, boolean clustered) {}

    /**
     * The replica's connection to its source.
     *
     * @param up true if the server is receiving from its source
     * @param syncing true if a full resync is being transferred or loaded, which invalidates the server's former data
     * @param lastIoSeconds the time since the last contact with the source; -1 if there is no connection
     * @param downSeconds the time since the connection was lost; -1 if it is up or never was
     * @param failedCommands the replicated commands that have failed since the server started, whose effects are
     *     missing; always 0 before Redis 7.0
     * @param inputBytes all replication input since the start, including snapshots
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
     * @param source the replication source; null for a primary, and for a replica of {@link #NO_SOURCE} or an
     *     {@link IdleSource}
     * @param failingOver true if a {@code FAILOVER} command is in progress, which blocks client writes until the target
     *     replica has caught up
     */
    record Role(boolean primary, @Nullable HostPort source, boolean failingOver, boolean readOnly, int priority) {}

    /**
     * The server's replication IDs and offsets.
     *
     * @param offset bytes of the replication stream that the server has processed
     * @param previousId the previous replication ID; empty if there is none
     * @param previousOffset the server's offset under that ID
     */
    record History(long offset, String id, String previousId, long previousOffset) {}

    /**
     * What the server sends to its replicas.
     *
     * @param fullResyncs the full resyncs that replicas have begun since the server's start
     * @param ackedOffsets the offset that each attached replica has acknowledged, by its announced address; 0 until it
     *     has loaded its full resync
     */
    record Feeds(long fullResyncs, Map<String, Long> ackedOffsets) {}

    /**
     * The keys and their memory use.
     *
     * @param keys the number of keys in all databases
     * @param expiring the number of keys that have a TTL
     * @param usedBytes bytes that count toward {@code maxmemory}; on a replica, excluding client buffers
     * @param maxBytes {@code maxmemory}; 0 for none
     * @param policy which keys are evicted when the limit is reached
     */
    record Memory(long keys, long expiring, long usedBytes, long maxBytes, String policy) {}

    /**
     * The server's connections.
     *
     * @param connected the number of connections, including replicas
     * @param blocked connections blocked on a list element, on replicas, or by a pause
     * @param rejected connections rejected since the start because of {@code maxclients}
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

    /** The dummy source of a fenced server. No server listens at this address. */
    static final HostPort NO_SOURCE = new HostPort("127.0.0.1", 1);

    /** The INFO command, with the sections that this record needs. */
    static final String[] COMMAND = {
        "INFO", "server", "clients", "memory", "persistence", "stats", "replication", "cluster", "keyspace"
    };

    private static final String NO_ID = "0".repeat(40);
    private static final Pattern DATABASE = Pattern.compile("db\\d+");
    private static final Pattern REPLICA = Pattern.compile("slave\\d+");

    /** Parses the response. Sections that were not requested are treated as empty. */
    static ServerInfo parse(String text) {
        Map<String, String> values = new HashMap<>();
        long keys = 0;
        long expiring = 0;
        List<Replica> replicas = new ArrayList<>();
        Map<String, Long> ackedOffsets = new HashMap<>();
        for (String line : text.lines().toList()) {
            int colon = line.indexOf(':');
            if (colon <= 0 || line.charAt(0) == '#') {
                continue;
            }
            String name = line.substring(0, colon);
            String value = line.substring(colon + 1);
            // The prefixes spare almost all of the 150 lines a regular expression. A failover waits for this method.
            if (name.startsWith("db") && DATABASE.matcher(name).matches()) {
                keys += Long.parseLong(field(value, "keys"));
                expiring += Long.parseLong(field(value, "expires"));
            } else if (name.startsWith("slave") && REPLICA.matcher(name).matches()) {
                String address = field(value, "ip") + ":" + field(value, "port");
                ackedOffsets.merge(address, Long.parseLong(field(value, "offset")), Math::max);
                if (field(value, "state").equals("online")) {
                    replicas.add(new Replica(address, Integer.parseInt(field(value, "lag"))));
                }
            } else {
                values.put(name, value);
            }
        }
        Fields f = new Fields(values);
        boolean primary = f.text("role").equals("master");
        boolean syncing = f.flag("master_sync_in_progress");
        // REPLICAOF accepts port 0, from which nothing can be received.
        int sourcePort = (int) f.number("master_port", 0);
        HostPort source = primary
                        || sourcePort == 0
                        || f.text("master_host").isEmpty()
                        || f.text("master_host").equals(IdleSource.HOST)
                ? null
                : new HostPort(f.text("master_host"), sourcePort);
        long offset = f.number("master_repl_offset", 0);
        // A replica that has started a full resync discards its offset and reports 1. So does a replica whose link
        // closed while it was paused, but that one still has its data, whereas a full resync first removes every key.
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
                new Feeds(f.number("sync_full", 0), ackedOffsets),
                new Memory(
                        keys,
                        expiring,
                        f.number("used_memory", 0)
                                - f.number("mem_not_counted_for_evict", 0)
                                // Data from the source is briefly held twice.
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
     * The server's position, in the format of {@link org.haarbiter.common.model.position.ReplicationOffset}. A server
     * that loaded its data under a new replication ID, or never had a replica, has offset 0 but must not appear empty.
     * The position is empty during a full resync.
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
     * True if the server has reached its memory limit and cannot evict any key. A primary then rejects every write that
     * needs more memory; a replica would once promoted.
     */
    boolean outOfMemory() {
        boolean canEvict = memory.policy().startsWith("volatile-")
                ? memory.expiring() > 0
                : !memory.policy().equals("noeviction");
        return overLimit() && !canEvict;
    }

    /**
     * True for a replica that uses more memory than it may as a primary. This is not significant if its primary has the
     * same limit: a full replica exceeds the limit slightly, since its tables and buffers differ from the primary's.
     */
    boolean isReplicaOverLimit() {
        return !role.primary() && overLimit();
    }

    /**
     * True if memory use exceeds the limit. False while syncing or loading, since memory may then hold two data sets.
     */
    private boolean overLimit() {
        return memory.maxBytes() > 0 && memory.usedBytes() > memory.maxBytes() && !link.syncing() && !loading;
    }

    /**
     * True if the server is a read-only replica, and so rejects client writes regardless of
     * {@code min-replicas-to-write}.
     */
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
