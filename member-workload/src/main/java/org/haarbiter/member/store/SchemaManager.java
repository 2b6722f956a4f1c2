package org.haarbiter.member.store;

import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks and upgrades the schemas of all shards in parallel. The methods throw {@link SettingsException} for a shard
 * with an unsupported version, another collation or other buckets. Thread-safe.
 */
public final class SchemaManager {
    private static final Logger LOG = LoggerFactory.getLogger(SchemaManager.class);
    private static final int THREADS = 8;
    private static final long CHECK_RETRY_MILLIS = 500;
    private static final Duration NO_TIMEOUT = Duration.ofNanos(Long.MAX_VALUE);

    /** Longer than a failover. */
    private static final int UPGRADE_RETRY_SECONDS = 30;

    private interface ShardTask {
        void run(Shard shard) throws ShardException, InterruptedException;
    }

    private final ShardExecutor executor;
    private final ShardMap shards;

    SchemaManager(ShardExecutor executor, ShardMap shards) {
        this.executor = executor;
        this.shards = shards;
    }

    /**
     * Checks that the shards are ready for requests, as far as they respond within the timeout. The others are checked
     * before their first use, so that the service can start during an outage.
     */
    public void checkReachable(Duration timeout) throws ShardException, InterruptedException {
        long startNanos = System.nanoTime();
        // On a busy host, the first connection of a process can outlast the retry timeout.
        Duration remaining = timeout;
        while (!remaining.isNegative() && !checkOnce(remaining)) {
            TimeUnit.MILLISECONDS.sleep(CHECK_RETRY_MILLIS);
            remaining = timeout.minusNanos(System.nanoTime() - startNanos);
        }
    }

    /** Returns whether any shard was checked. */
    private boolean checkOnce(Duration timeout) throws ShardException, InterruptedException {
        AtomicBoolean checked = new AtomicBoolean();
        forEachShard(timeout, shard -> {
            try {
                Object _ = executor.autoCommit(shard, connection -> shard);
                checked.set(true);
            } catch (ShardException e) {
                if (e.getCause() instanceof SettingsException invalid) {
                    throw invalid;
                }
                LOG.info("cannot check the schema of {} yet: {}", shard, e.getMessage());
            }
        });
        return checked.get();
    }

    /** Checks that every shard can be upgraded, without changing anything. */
    public void checkUpgradable() throws ShardException, InterruptedException {
        forEachShard(NO_TIMEOUT, shard -> {
            Object _ = executor.withoutSchemaCheck(
                    shard, connection -> ShardSchema.checkUpgradable(connection, shard, shards.describeBuckets(shard)));
        });
    }

    /** Brings every shard to this build's version. May be repeated after any failure. */
    public void upgrade() throws ShardException, InterruptedException {
        forEachShard(NO_TIMEOUT, this::upgrade);
    }

    private void upgrade(Shard shard) throws ShardException, InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(UPGRADE_RETRY_SECONDS);
        while (true) {
            try {
                ShardSchema.upgrade(
                        executor.group(shard.group()).schemaChangeSource(), shard, shards.describeBuckets(shard));
                return;
            } catch (SQLException e) {
                if (System.nanoTime() - deadline >= 0) {
                    throw new ShardException(
                            shard.group(), false, "cannot upgrade shard " + shard + ": " + e.getMessage(), e);
                }
                TimeUnit.SECONDS.sleep(1);
            }
        }
    }

    /** Returns when all tasks have finished or the timeout has passed, and throws the first failure. */
    private void forEachShard(Duration timeout, ShardTask task) throws ShardException, InterruptedException {
        long startNanos = System.nanoTime();
        ExecutorService threads = Executors.newFixedThreadPool(THREADS, DaemonThreads.factory("schema"));
        CompletionService<Shard> completed = new ExecutorCompletionService<>(threads);
        List<Future<Shard>> futures = shards.shards().stream()
                .map(shard -> completed.submit(() -> {
                    task.run(shard);
                    return shard;
                }))
                .toList();
        try {
            for (int i = 0; i < futures.size(); i++) {
                Future<Shard> next =
                        completed.poll(timeout.toNanos() - (System.nanoTime() - startNanos), TimeUnit.NANOSECONDS);
                if (next == null) {
                    return;
                }
                Object _ = next.get();
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof ShardException cause) {
                throw cause;
            }
            if (e.getCause() instanceof SettingsException cause) {
                throw cause;
            }
            throw new IllegalStateException("cannot check or upgrade a schema: " + ErrorText.of(e.getCause()), e);
        } finally {
            futures.forEach(future -> future.cancel(false));
            threads.shutdown();
        }
    }
}
