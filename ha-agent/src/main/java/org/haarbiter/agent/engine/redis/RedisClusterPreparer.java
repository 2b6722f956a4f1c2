package org.haarbiter.agent.engine.redis;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.agent.engine.disk.OriginalSettings;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Restores the two settings of {@link RedisClusterFence} for a release. The operator prepares the node for its adoption, and maintains its
 * configuration file.
 */
final class RedisClusterPreparer implements ServerPreparer {
    private static final Logger LOG = LoggerFactory.getLogger(RedisClusterPreparer.class);

    private static final String MIN_REPLICAS = "min-replicas-to-write";
    private static final String MAX_LAG = "min-replicas-max-lag";

    private final RedisSettings settings;
    private final RedisConnections connections;
    private final Executor diskExecutor;
    private final OriginalSettings originals;
    private final AtomicBoolean recorded = new AtomicBoolean();

    RedisClusterPreparer(RedisSettings settings, RedisConnections connections, Executor diskExecutor) {
        this.settings = settings;
        this.connections = connections;
        this.diskExecutor = diskExecutor;
        this.originals = new OriginalSettings(settings.stateDirectory());
    }

    /**
     * Stores the values in the background, unless this adoption has stored some: a fence must not depend on the disk. Thread-safe.
     *
     * @param config the live settings; empty if they are not known yet
     */
    void recordOriginals(Map<String, String> config) {
        if (config.isEmpty() || !recorded.compareAndSet(false, true)) {
            return;
        }
        Map<String, String> values = new TreeMap<>(config);
        values.keySet().retainAll(List.of(MIN_REPLICAS, MAX_LAG));
        diskExecutor.execute(() -> {
            try {
                originals.recordIfAbsent(values);
            } catch (EngineException e) {
                LOG.warn("a release will not restore {}: {}", values, e.getMessage());
            }
        });
    }

    @Override
    public List<ServerChange> plan(Purpose purpose, Duration timeout) throws EngineException {
        if (purpose == Purpose.ADOPTION) {
            return List.of();
        }
        Map<String, String> desired = originals.read();
        long deadline = System.nanoTime() + timeout.toNanos();
        try (RedisConnection server = connections.open(deadline)) {
            Map<String, String> config =
                    LiveSettings.toMap(server.call(deadline, "CONFIG", "GET", MIN_REPLICAS, MAX_LAG));
            ServerInfo info = ServerInfo.parse(RedisConnection.text(server.call(deadline, "INFO", "replication")));
            if (info.primary() && RedisClusterFence.isFenced(config)) {
                // It may have been replaced, and must not become a second writer.
                return List.of();
            }
            // The node may have started fenced before its adoption.
            if (RedisClusterFence.UNREACHABLE_COUNT.equals(
                    desired.getOrDefault(MIN_REPLICAS, config.get(MIN_REPLICAS)))) {
                desired.put(MIN_REPLICAS, "0");
            }

            List<ServerChange> changes = new ArrayList<>();
            desired.forEach((name, value) -> {
                String current = config.getOrDefault(name, value);
                if (!current.equals(value)) {
                    changes.add(new ServerChange(name, current, value, Method.ONLINE, 1, ""));
                }
            });
            return changes;
        } catch (RedisException e) {
            throw failure(e);
        }
    }

    @Override
    public void applyOnline(Purpose purpose, int stage, Duration timeout) throws EngineException {
        long deadline = System.nanoTime() + timeout.toNanos();
        List<ServerChange> changes = plan(purpose, timeout);
        if (changes.isEmpty()) {
            return;
        }
        // One atomic command, because the two settings depend on each other.
        List<String> command = new ArrayList<>(List.of("CONFIG", "SET"));
        changes.forEach(change -> command.addAll(List.of(change.setting(), change.desired())));
        try (RedisConnection server = connections.open(deadline)) {
            server.call(deadline, command.toArray(String[]::new));
        } catch (RedisException e) {
            throw failure(e);
        }
    }

    @Override
    public void configure(Purpose purpose, Duration timeout) {
        // The agent never writes a node's configuration file.
    }

    @Override
    public void restart(Purpose purpose, boolean resumeReplication, Duration timeout) throws EngineException {
        throw new EngineException("The agent does not restart a Redis Cluster node: no change needs it.");
    }

    @Override
    public void finishRelease() throws EngineException {
        originals.delete();
        recorded.set(false);
    }

    private EngineException failure(RedisException e) {
        return new EngineException(
                Problem.withPeriod("A command to " + settings.address() + " failed: " + e.getMessage()), e);
    }
}
