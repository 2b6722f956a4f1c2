package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;

/**
 * The settings that fence a Redis Cluster node, which rejects {@code REPLICAOF}: it requires more replicas than any shard has. Checks that
 * the node also starts that way. Instances are confined to the probe thread.
 */
final class RedisClusterFence {
    static final String UNREACHABLE_COUNT = "99";

    /** Makes a primary reject writes. A lag of 0 would disable the replica count. */
    static final String[] FENCE = {
        "CONFIG", "SET", "min-replicas-to-write", UNREACHABLE_COUNT, "min-replicas-max-lag", "10"
    };

    static final String[] UNFENCE = {"CONFIG", "SET", "min-replicas-to-write", "0"};

    private static final List<String> FILE_LINES =
            List.of("min-replicas-to-write " + UNREACHABLE_COUNT, "cluster-replica-no-failover yes");

    private static final long FILE_CHECK_INTERVAL_NANOS = 1_000_000_000;

    /** The problem of a configuration file; null if it has none. */
    private record FileCheck(String file, @Nullable Problem problem) {}

    private final Executor diskExecutor;
    private long nextFileCheckNanos;
    private @Nullable CompletableFuture<FileCheck> runningCheck;
    private @Nullable FileCheck lastCheck;

    /** The executor reads the file. On the probe thread, a hung disk would look like a hung server. */
    RedisClusterFence(Executor diskExecutor) {
        this.diskExecutor = diskExecutor;
    }

    /** True if a node with these live settings rejects writes. */
    static boolean isFenced(Map<String, String> config) {
        return UNREACHABLE_COUNT.equals(config.get("min-replicas-to-write"))
                && !"0".equals(config.get("min-replicas-max-lag"));
    }

    /**
     * Every reason why the node could accept writes or be elected without a lease.
     *
     * @param file the server's configuration file; empty if it has none
     * @param config the live settings
     */
    List<Problem> blockers(String file, Map<String, String> config, long nowNanos) {
        List<Problem> blockers = new ArrayList<>();
        Problem fileProblem = fileProblem(file, nowNanos);
        if (fileProblem != null) {
            blockers.add(fileProblem);
        }
        if (!"yes".equals(config.get("cluster-replica-no-failover"))) {
            blockers.add(Problem.critical(
                    ProblemCode.REDIS_CLUSTER_UNSAFE_SETTING,
                    "cluster-replica-no-failover is no (must be yes with leases). A replica that is cut off could be elected, and replace the primary when the network heals.",
                    "Run CONFIG SET cluster-replica-no-failover yes."));
        }
        return blockers;
    }

    /** The result of the last completed check. Starts the next one if it is due, and never waits for it. */
    private @Nullable Problem fileProblem(String file, long nowNanos) {
        CompletableFuture<FileCheck> running = runningCheck;
        if (running != null && running.isDone()) {
            runningCheck = null;
            lastCheck = running.join();
        }

        FileCheck check = lastCheck != null && lastCheck.file().equals(file) ? lastCheck : null;
        if (runningCheck == null && (check == null || nowNanos - nextFileCheckNanos >= 0)) {
            nextFileCheckNanos = nowNanos + FILE_CHECK_INTERVAL_NANOS;
            runningCheck = CompletableFuture.supplyAsync(() -> new FileCheck(file, checkFile(file)), diskExecutor);
        }
        return check != null
                ? check.problem()
                : Problem.warning(
                        ProblemCode.REDIS_CONFIG_UNREADABLE,
                        "The agent has not read the server's configuration file yet, so it cannot verify that the node starts fenced.",
                        "If this persists, check the disk that holds the file.");
    }

    private static @Nullable Problem checkFile(String file) {
        String lines = "the lines '" + String.join("' and '", FILE_LINES) + "'";
        if (file.isEmpty()) {
            return startsWritable("Start it with a configuration file that has " + lines + ".");
        }
        try {
            RedisConfigFile configFile = new RedisConfigFile(Path.of(file));
            return configFile.hasAll(FILE_LINES) && !configFile.hasAll(List.of("min-replicas-max-lag 0"))
                    ? null
                    : startsWritable("End " + file + " with " + lines + ", and do not set min-replicas-max-lag to 0.");
        } catch (IOException e) {
            return Problem.critical(
                    ProblemCode.REDIS_CONFIG_UNREADABLE,
                    "The agent cannot read " + file + " (" + ErrorText.of(e)
                            + "), so it cannot verify that the file has " + lines + ".",
                    "Let the agent's user read the file, or run the agent as the server's user.");
        }
    }

    private static Problem startsWritable(String remedy) {
        return Problem.critical(
                ProblemCode.REDIS_CLUSTER_UNSAFE_SETTING,
                "After a restart the node could accept writes or be elected without a lease.",
                remedy);
    }
}
