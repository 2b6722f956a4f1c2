package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.BEGIN;
import static org.haarbiter.member.store.ShardSql.update;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.store.GroupPool.Step;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Batches writes that no request waits for, on a thread of its own. A write may be dropped. Thread-safe. */
final class DeferredWriter implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DeferredWriter.class);

    /** How long writes are collected. Many writes in one transaction cost little more than one. */
    private static final long FLUSH_INTERVAL_NANOS = 1_000_000_000;

    private static final int MAX_DEFERRED = 10_000;
    private static final int BATCH_SIZE = 500;

    private record DeferredWrite(Shard shard, String sql, List<Object> values) {}

    private final ShardExecutor executor;

    /** Writes dropped on overflow are recovered later, like those of abandoned requests. */
    private final ArrayBlockingQueue<DeferredWrite> deferred = new ArrayBlockingQueue<>(MAX_DEFERRED);

    private final Thread writer = DaemonThreads.create("deferred-writer", this::flushDeferred);
    private volatile boolean closing;

    DeferredWriter(ShardExecutor executor) {
        this.executor = executor;
        writer.start();
    }

    void add(Shard shard, String sql, Object... values) {
        boolean _ = deferred.offer(new DeferredWrite(shard, sql.replace("{}", shard.schema()), List.of(values)));
    }

    private void flushDeferred() {
        while (!closing || !deferred.isEmpty()) {
            LockSupport.parkNanos(FLUSH_INTERVAL_NANOS);
            List<DeferredWrite> batch = new ArrayList<>();
            int _ = deferred.drainTo(batch);
            Map<String, List<DeferredWrite>> byGroup = batch.stream()
                    .collect(Collectors.groupingBy(item -> item.shard().group()));
            // Skipped writes are recovered later, like those of abandoned requests.
            byGroup.keySet().removeIf(group -> executor.group(group).isUnresponsive());
            byGroup.forEach(this::write);
        }
    }

    private void write(String group, List<DeferredWrite> writes) {
        try {
            for (int i = 0; i < writes.size(); i += BATCH_SIZE) {
                writeBatch(writes.subList(i, Math.min(writes.size(), i + BATCH_SIZE)));
            }
        } catch (ShardException | RuntimeException e) {
            // Keep the only writer thread alive.
            LOG.info("cannot write {} deferred updates to group {}: {}", writes.size(), group, ErrorText.of(e));
        }
    }

    private void writeBatch(List<DeferredWrite> batch) throws ShardException {
        Shard shard = batch.get(0).shard();
        String sql = batch.stream().map(DeferredWrite::sql).collect(Collectors.joining(";", BEGIN + ";", ""));
        Object[] values = batch.stream().flatMap(item -> item.values().stream()).toArray();
        try {
            Object _ = executor.executeUnlessLocked(
                    shard, Step.NEXT, true, connection -> update(connection, shard, sql, values));
        } catch (ShardException e) {
            if (!e.isLockConflict()) {
                throw e;
            }
            if (batch.size() == 1) {
                LOG.info("skipped a deferred update of a locked row in {}", shard);
                return;
            }
            // A retry of the whole batch would keep all of its other rows locked while it waits.
            for (DeferredWrite write : batch) {
                writeBatch(List.of(write));
            }
        }
    }

    /** Flushes the queued writes, and waits for that for up to two seconds. */
    @Override
    public void close() {
        closing = true;
        LockSupport.unpark(writer);
        DaemonThreads.join(writer, TimeUnit.SECONDS.toMillis(2));
    }
}
