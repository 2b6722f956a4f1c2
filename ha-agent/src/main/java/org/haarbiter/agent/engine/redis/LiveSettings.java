package org.haarbiter.agent.engine.redis;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The current values, from {@code CONFIG GET}, of the settings that the engine changes or whose effect it reports.
 *
 * @param minReplicas how many replicas must be attached and within the lag limit for writes to be accepted
 * @param maxLagSeconds the lag limit; 0 if {@code minReplicas} has no effect
 * @param pingSeconds how often an idle primary pings its replicas
 * @param stopsOnSaveError true if writes are rejected while snapshots fail
 * @param savePoints when snapshots are taken; empty for never
 * @param appendFsync when the append-only file is synced: always, everysec or no
 * @param noFsyncOnRewrite true if the file is not synced during a snapshot or a rewrite
 */
record LiveSettings(
        int minReplicas,
        int maxLagSeconds,
        int pingSeconds,
        boolean stopsOnSaveError,
        String savePoints,
        String appendFsync,
        boolean noFsyncOnRewrite) {

    static final String[] COMMAND = {
        "CONFIG",
        "GET",
        "min-replicas-to-write",
        "min-replicas-max-lag",
        "repl-ping-replica-period",
        "stop-writes-on-bgsave-error",
        "save",
        "appendfsync",
        "no-appendfsync-on-rewrite",
        ReplicationBuffers.BACKLOG,
        ReplicationBuffers.OUTPUT_LIMIT
    };

    /**
     * The {@code min-replicas-to-write} value that drains a primary. No server has this many replicas, so the primary
     * rejects all writes but keeps serving its replicas.
     */
    static final int DRAINED = 999_999_999;

    /**
     * The ping period of a drained primary, which suppresses pings for at least an hour. Each ping would advance its
     * offset beyond that of the replica being promoted.
     */
    static final int NO_PINGS = 2_000_000_000;

    static final int DEFAULT_MAX_LAG_SECONDS = 10;

    static LiveSettings parse(Object response) {
        Map<String, String> values = toMap(response);
        return new LiveSettings(
                number(values, "min-replicas-to-write"),
                number(values, "min-replicas-max-lag"),
                number(values, "repl-ping-replica-period"),
                values.getOrDefault("stop-writes-on-bgsave-error", "").equals("yes"),
                values.getOrDefault("save", ""),
                values.getOrDefault("appendfsync", ""),
                values.getOrDefault("no-appendfsync-on-rewrite", "").equals("yes"));
    }

    private static int number(Map<String, String> values, String name) {
        return Integer.parseInt(values.getOrDefault(name, "0"));
    }

    /** The settings in a {@code CONFIG GET} response, by name. */
    static Map<String, String> toMap(Object response) {
        Map<String, String> values = new HashMap<>();
        if (response instanceof List<?> pairs) {
            for (int i = 0; i + 1 < pairs.size(); i += 2) {
                values.put(RedisConnection.text(pairs.get(i)), RedisConnection.text(pairs.get(i + 1)));
            }
        }
        return values;
    }

    boolean isDrained() {
        return minReplicas == DRAINED && maxLagSeconds > 0;
    }

    /**
     * The number of sync replicas that the server requires for writes; 0 if the setting has no effect or the server is
     * drained.
     */
    int requiredAcks() {
        return isDrained() || maxLagSeconds == 0 ? 0 : minReplicas;
    }
}
