package org.haarbiter.agent.engine.redis;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The current values, from {@code CONFIG GET}, of the settings that the engine changes or whose effect it reports.
 *
 * @param minReplicas how many replicas must be attached and within the lag limit for writes to be taken
 * @param lagLimitSeconds the lag limit; 0 if {@code minReplicas} has no effect
 * @param pingSeconds how often an idle primary tells its replicas that it is there
 * @param stopsOnSaveError true if writes are refused while snapshots fail
 * @param saves when snapshots are taken; empty for never
 * @param flushes when an append-only file goes to the disk: always, everysec or no
 * @param flushesLater true if the file isn't flushed while a snapshot is saved or the file is rewritten
 */
record LiveSettings(
        int minReplicas,
        int lagLimitSeconds,
        int pingSeconds,
        boolean stopsOnSaveError,
        String saves,
        String flushes,
        boolean flushesLater) {

    static final String[] COMMAND = {
        "CONFIG",
        "GET",
        "min-replicas-to-write",
        "min-replicas-max-lag",
        "repl-ping-replica-period",
        "stop-writes-on-bgsave-error",
        "save",
        "appendfsync",
        "no-appendfsync-on-rewrite"
    };

    /**
     * The number of required replicas that drains a primary. No server has so many, so the primary refuses all writes, and goes on
     * serving replicas.
     */
    static final int DRAINED = 999_999_999;

    /**
     * The ping period of a drained primary, with which no ping comes within an hour. Each ping would make its history longer than that
     * of the replica that is about to be opened.
     */
    static final int NO_PINGS = 2_000_000_000;

    static final int USUAL_LAG_LIMIT_SECONDS = 10;

    static LiveSettings parse(Object answer) {
        Map<String, String> all = map(answer);
        return new LiveSettings(
                number(all, "min-replicas-to-write"),
                number(all, "min-replicas-max-lag"),
                number(all, "repl-ping-replica-period"),
                all.getOrDefault("stop-writes-on-bgsave-error", "").equals("yes"),
                all.getOrDefault("save", ""),
                all.getOrDefault("appendfsync", ""),
                all.getOrDefault("no-appendfsync-on-rewrite", "").equals("yes"));
    }

    private static int number(Map<String, String> all, String name) {
        return Integer.parseInt(all.getOrDefault(name, "0"));
    }

    /** The settings in an answer to {@code CONFIG GET}, by name. */
    static Map<String, String> map(Object answer) {
        Map<String, String> all = new HashMap<>();
        if (answer instanceof List<?> pairs) {
            for (int i = 0; i + 1 < pairs.size(); i += 2) {
                all.put(text(pairs.get(i)), text(pairs.get(i + 1)));
            }
        }
        return all;
    }

    private static String text(Object one) {
        return Link.text(one);
    }

    boolean drained() {
        return minReplicas == DRAINED;
    }

    /**
     * The number of acknowledging replicas that the server requires for writes; 0 if that has no effect, and while the server is
     * drained.
     */
    int acknowledgersRequired() {
        return drained() || lagLimitSeconds == 0 ? 0 : minReplicas;
    }
}
