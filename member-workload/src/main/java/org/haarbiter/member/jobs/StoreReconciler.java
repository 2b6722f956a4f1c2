package org.haarbiter.member.jobs;

import io.prometheus.client.Gauge;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.DoubleSupplier;
import java.util.stream.Collectors;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.RedisCache;
import org.haarbiter.member.derived.WatermarkStore;
import org.haarbiter.member.derived.WatermarkStore.Watermark;
import org.haarbiter.member.store.ChangeCursor;
import org.haarbiter.member.store.ChangeScanner.Page;
import org.haarbiter.member.store.ShardStore;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares one derived store with each shard's changes since the store's watermark, and repairs the differences. For a
 * store without a watermark this is a backfill. Processes that reconcile the same store share the work. Thread-safe.
 *
 * <p>A shard with a backlog of changes must not delay the others: their watermarks would exceed the staleness bound,
 * and all reads would go to the primary. So each round scans the other shards, and then works on the backlogs for one
 * interval.
 */
public final class StoreReconciler implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(StoreReconciler.class);
    private static final Gauge PENDING_SHARDS = Gauge.build(
                    "member_backfill_pending_shards", "The shards that a derived store is not known to be filled from.")
            .labelNames("store")
            .register();
    private static final Gauge CACHE_STALENESS = Gauge.build(
                    "member_cache_staleness_seconds", "The age of a cache's oldest watermark; +Inf if one is missing.")
            .labelNames("store")
            .register();

    private static final int MAX_THREADS = 16;
    private static final long CACHE_INTERVAL_MILLIS = 1_000;
    private static final long SEARCH_INTERVAL_MILLIS = 3_000;

    /** Limits a search cluster to 100 watermark updates a second. */
    private static final long SEARCH_MILLIS_PER_SHARD = 10;

    /** A scan that has not reached its last page, with the watermark that it wrote last. */
    private record Backlog(Shard shard, Watermark mark, ChangeCursor next) {
        /** False if another process has advanced the watermark since, or the store has lost it. */
        boolean continues(Watermark stored) {
            return stored.generation().equals(mark.generation()) && stored.writtenMillis() == mark.writtenMillis();
        }
    }

    private final String name;
    private final WatermarkStore store;
    private final ShardStore shards;
    private final List<Shard> allShards;
    private final long intervalMillis;
    private final long maxAgeMillis;
    private final Map<Shard, Watermark> watermarks = new ConcurrentHashMap<>();
    private final ScheduledThreadPoolExecutor executor;

    /** Does nothing before {@link #start}. */
    public StoreReconciler(String name, WatermarkStore store, ShardStore shards, List<Shard> allShards) {
        this.name = name;
        this.store = store;
        this.shards = shards;
        this.allShards = allShards;
        this.intervalMillis = store.needsAllMembers()
                ? Math.max(SEARCH_INTERVAL_MILLIS, SEARCH_MILLIS_PER_SHARD * allShards.size())
                : CACHE_INTERVAL_MILLIS;
        // A cache entry that predates an older change has expired.
        this.maxAgeMillis = store.needsAllMembers() ? Long.MAX_VALUE : RedisCache.TTL.toMillis();
        // It rejects only the next round of a closed reconciler.
        this.executor = new ScheduledThreadPoolExecutor(
                1, DaemonThreads.factory("reconciler-" + name), new ThreadPoolExecutor.DiscardPolicy());
    }

    /** Starts a periodic task for each group, so that an unavailable group does not delay the others. */
    public void start() {
        export(PENDING_SHARDS, this::pendingShards);
        if (!store.needsAllMembers()) {
            export(CACHE_STALENESS, this::stalenessSeconds);
        }
        Map<String, List<Shard>> groups = allShards.stream().collect(Collectors.groupingBy(Shard::group));
        executor.setCorePoolSize(Math.min(MAX_THREADS, groups.size()));
        groups.forEach((group, groupShards) -> executor.execute(new GroupTask(group, groupShards)));
    }

    private void export(Gauge gauge, DoubleSupplier value) {
        Gauge.Child child = new Gauge.Child() {
            @Override
            public double get() {
                return value.getAsDouble();
            }
        };
        gauge.setChild(child, name);
    }

    private double pendingShards() {
        return (double) allShards.size()
                - watermarks.values().stream()
                        .filter(mark -> mark.syncedMillis() > 0)
                        .count();
    }

    private double stalenessSeconds() {
        if (pendingShards() > 0) {
            return Double.POSITIVE_INFINITY;
        }
        long now = System.currentTimeMillis();
        long oldest =
                watermarks.values().stream().mapToLong(Watermark::syncedMillis).reduce(now, Math::min);
        return (now - oldest) / 1e3;
    }

    /**
     * The time before which this generation of the store has every change, in ms since the epoch; 0 during a backfill.
     *
     * @throws DerivedStoreException if that is not known yet
     */
    long syncedMillis(String generation) throws DerivedStoreException {
        // A watermark that arrives between the two uses would otherwise be counted without having been checked.
        List<Watermark> marks = List.copyOf(watermarks.values());
        long oldest = marks.stream()
                .mapToLong(mark -> mark.generation().equals(generation) ? mark.syncedMillis() : 0)
                .reduce(Long.MAX_VALUE, Math::min);
        if (oldest > 0 && marks.size() < allShards.size()) {
            throw new DerivedStoreException("the watermarks of the shards have not been read yet");
        }
        return oldest;
    }

    /** The rounds of one group. Each schedules the next, so only one thread at a time uses an instance. */
    private final class GroupTask implements Runnable {
        private final String group;
        private final List<Shard> groupShards;
        private final Map<Shard, Backlog> backlogs = new HashMap<>();
        private boolean failing;

        GroupTask(String group, List<Shard> groupShards) {
            this.group = group;
            this.groupShards = groupShards;
        }

        @Override
        public void run() {
            Exception scanFailure = beginScans();
            Exception backlogFailure = continueBacklogs();
            Exception failure = scanFailure != null ? scanFailure : backlogFailure;
            if (failure == null && failing) {
                LOG.info("{} is reconciled with group {} again", name, group);
            } else if (failure != null && !failing && !executor.isShutdown()) {
                LOG.warn("cannot reconcile {} with group {}; will retry: {}", name, group, ErrorText.of(failure));
            }
            failing = failure != null;
            var _ = executor.schedule(this, failing || backlogs.isEmpty() ? intervalMillis : 0, TimeUnit.MILLISECONDS);
        }

        /** Applies one page of each shard that has no backlog. Returns the last failure, if any. */
        private @Nullable Exception beginScans() {
            Exception failure = null;
            for (Shard shard : groupShards) {
                try {
                    // Read it even if the group is down, because the consumer waits for all watermarks.
                    Watermark mark = store.watermark(shard);
                    watermarks.put(shard, mark);
                    backlogs.computeIfPresent(shard, (same, backlog) -> backlog.continues(mark) ? backlog : null);
                    boolean advancedByAnother =
                            Math.abs(mark.readMillis() - mark.writtenMillis()) < intervalMillis * 0.9;
                    if (!(failure instanceof ShardException) && !advancedByAnother && !backlogs.containsKey(shard)) {
                        apply(
                                shard,
                                mark,
                                shards.changes().first(shard, ChangeCursor.parse(mark.cursor()), maxAgeMillis));
                    }
                } catch (ShardException | RuntimeException e) {
                    failure = e;
                } catch (DerivedStoreException e) {
                    return e;
                }
            }
            return failure;
        }

        /** Works on the backlogs for one interval. Returns the failure that ended the work, if any. */
        private @Nullable Exception continueBacklogs() {
            long deadlineNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(intervalMillis);
            try {
                while (!backlogs.isEmpty() && System.nanoTime() - deadlineNanos < 0 && !executor.isShutdown()) {
                    // A shard is readable only when its scan has finished, so the one that is least behind goes first.
                    Backlog backlog = Collections.max(
                            backlogs.values(),
                            Comparator.comparingLong(each -> each.next().millis()));
                    Shard shard = backlog.shard();
                    backlogs.remove(shard);
                    ChangeCursor saved = ChangeCursor.parse(backlog.mark().cursor());
                    apply(shard, backlog.mark(), shards.changes().next(shard, backlog.next(), saved, maxAgeMillis));
                }
                return null;
            } catch (ShardException | DerivedStoreException | RuntimeException e) {
                return e;
            }
        }

        private void apply(Shard shard, Watermark from, Page page) throws ShardException, DerivedStoreException {
            if (store.needsAllMembers()) {
                SinkWriter.sendMissing(shards, store, page.changes());
            }
            Map<String, Long> versions = new HashMap<>();
            page.changes().forEach(change -> versions.put(Long.toString(change.member()), change.version()));
            Watermark mark = store.advance(shard, from, versions, page.resume().toString(), page.last());
            if (mark != null) {
                watermarks.put(shard, mark);
                if (!page.last()) {
                    backlogs.put(shard, new Backlog(shard, mark, page.next()));
                }
            }
        }
    }

    @Override
    public void close() {
        executor.shutdownNow();
        PENDING_SHARDS.remove(name);
        CACHE_STALENESS.remove(name);
    }
}
