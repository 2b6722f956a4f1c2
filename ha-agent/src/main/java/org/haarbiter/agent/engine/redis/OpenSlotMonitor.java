package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.redis.ClusterNodes.OwnSlots;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ShardStatus;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks a Redis Cluster node's part in a resharding. A slot may be opened after the last probe to which the node
 * responds. The node saves {@code nodes.conf} before it confirms that, so the file is read instead. Confined to the
 * probe thread.
 */
final class OpenSlotMonitor {
    private static final Logger LOG = LoggerFactory.getLogger(OpenSlotMonitor.class);

    /** Between two slots of a resharding none is open. It counts as running for this time after the last change. */
    private static final long RESHARDING_GAP_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long READ_TIMEOUT_MILLIS = 100;
    private static final int MAX_FILE_BYTES = 4 << 20;

    private final Executor diskExecutor;
    private Map<String, Long> openSinceNanos = Map.of();
    private @Nullable ShardStatus lastStatus;
    private @Nullable OwnSlots lastSlots;
    private @Nullable Long changedNanos;
    private Path file = Path.of("");
    private boolean warned;
    private CompletableFuture<String> lastRead = CompletableFuture.completedFuture("");

    /** The executor reads the file, whose disk may be the reason why the node hangs. */
    OpenSlotMonitor(Executor diskExecutor) {
        this.diskExecutor = diskExecutor;
    }

    /**
     * Records a response. Returns the problem of slots that have been open for longer than the node timeout; null if
     * there are none.
     */
    @Nullable
    Problem onResponse(ShardStatus status, OwnSlots slots, Path nodesFile, long nowNanos) {
        if (lastSlots != null && !lastSlots.equals(slots)) {
            changedNanos = nowNanos;
        }
        lastStatus = status;
        lastSlots = slots;
        file = nodesFile;
        warned = false;
        if (lastRead.isDone()) {
            lastRead = CompletableFuture.completedFuture("");
        }
        List<String> open = slots.open();
        Map<String, Long> since = new HashMap<>();
        open.forEach(slot -> since.put(slot, openSinceNanos.getOrDefault(slot, nowNanos)));
        openSinceNanos = since;
        long timeoutNanos = TimeUnit.MILLISECONDS.toNanos(status.primary().nodeTimeoutMillis());
        return open.stream()
                .filter(slot -> nowNanos - since.getOrDefault(slot, nowNanos) > timeoutNanos)
                .findFirst()
                .map(
                        slot -> Problem.warning(
                                ProblemCode.REDIS_CLUSTER_OPEN_SLOT,
                                "The migration of slot " + slot
                                        + " has been open for longer than cluster-node-timeout. After a failover of its source or target, some of its keys cannot be read.",
                                "Unless a resharding is still running, run 'redis-cli --cluster fix HOST:PORT' with the address of a primary."))
                .orElse(null);
    }

    /** Adds the open slots to the observation of a node that has exited, hangs or is loading its data. */
    Observation complete(Observation observation, long nowNanos) {
        ServerState state = observation.state();
        ShardStatus status = lastStatus;
        OwnSlots probed = lastSlots;
        if (status == null
                || probed == null
                || (state != ServerState.DEAD && state != ServerState.HUNG && state != ServerState.STARTING)) {
            return observation;
        }
        // A read that fails proves nothing, so the slots of the previous one count, even if it was late.
        OwnSlots previous = slotsIn(lastRead.getNow(""), probed);
        OwnSlots saved = slotsIn(readFile(), probed);
        OwnSlots newest = saved != null ? saved : previous;
        if (newest != null) {
            status = status.withOpenSlots(new ShardStatus.OpenSlots(newest.peers(), false));
            lastStatus = status;
        }
        if (saved == null) {
            if (!warned) {
                warned = true;
                LOG.warn("{} is unreadable, slow or of another node, so a new slot migration may go unnoticed", file);
            }
            return observation.withShard(status);
        }
        boolean settled =
                saved.equals(probed) && (changedNanos == null || nowNanos - changedNanos > RESHARDING_GAP_NANOS);
        List<String> peers = saved.peers();
        return observation.withShard(
                status.withOpenSlots(new ShardStatus.OpenSlots(peers, settled && peers.isEmpty())));
    }

    private static @Nullable OwnSlots slotsIn(String content, OwnSlots probed) {
        OwnSlots saved = ClusterNodes.ownSlots(content);
        // In a container, the path may lead to another node's file.
        return saved != null && saved.id().equals(probed.id()) ? saved : null;
    }

    /** The file's content; empty if it cannot be read in time. */
    private String readFile() {
        if (!lastRead.isDone()) {
            return "";
        }
        Path path = file;
        lastRead = CompletableFuture.supplyAsync(() -> read(path), diskExecutor);
        return lastRead.copy()
                .completeOnTimeout("", READ_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                .join();
    }

    private static String read(Path path) {
        // The server chooses the path, and opening a pipe would block.
        if (!Files.isRegularFile(path)) {
            return "";
        }
        try (InputStream in = Files.newInputStream(path)) {
            return new String(in.readNBytes(MAX_FILE_BYTES), StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            LOG.debug("{} cannot be read, so the leader waits for the other primaries: {}", path, ErrorText.of(e));
            return "";
        }
    }
}
