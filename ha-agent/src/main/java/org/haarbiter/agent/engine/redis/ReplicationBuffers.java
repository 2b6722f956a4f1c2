package org.haarbiter.agent.engine.redis;

import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * How much of its replication stream a primary keeps for a replica.
 *
 * @param backlogBytes the most that a disconnected replica may miss without a full resync
 * @param hardBytes the unsent bytes at which a replica is disconnected; 0 for no limit
 * @param softBytes the unsent bytes at which a replica is disconnected after {@code softSeconds}; 0 for no limit
 */
record ReplicationBuffers(long backlogBytes, long hardBytes, long softBytes, long softSeconds) {
    static final String BACKLOG = "repl-backlog-size";
    static final String OUTPUT_LIMIT = "client-output-buffer-limit";

    private static final Pattern REPLICA_LIMIT = Pattern.compile("(?:slave|replica) (\\d+) (\\d+) (\\d+)");

    /** Reads a {@code CONFIG GET} response; null if it lacks the settings. */
    static @Nullable ReplicationBuffers of(Map<String, String> config) {
        Matcher limit = REPLICA_LIMIT.matcher(config.getOrDefault(OUTPUT_LIMIT, ""));
        if (!limit.find() || !config.containsKey(BACKLOG)) {
            return null;
        }
        return new ReplicationBuffers(
                bytes(config.get(BACKLOG)), bytes(limit.group(1)), bytes(limit.group(2)), bytes(limit.group(3)));
    }

    /** Redis accepts limits up to 2^64 - 1. */
    private static long bytes(String value) {
        return (long) Double.parseDouble(value);
    }

    /** True if a replica is disconnected when this many bytes accumulate for it, evenly over this time. */
    boolean overflows(double bytes, double seconds) {
        // Redis ignores a hard limit below the size of the backlog.
        return (hardBytes > 0 && bytes >= Math.max(hardBytes, backlogBytes))
                || (softBytes > 0 && bytes > softBytes && seconds * (1 - softBytes / bytes) > softSeconds);
    }

    /** The limit for replicas, as in a configuration file. */
    String describeOutputLimit() {
        return "replica " + (hardBytes >> 20) + "mb " + (softBytes >> 20) + "mb " + softSeconds;
    }
}
