package org.haarbiter.member.jobs;

import io.prometheus.client.Gauge;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledThreadPoolExecutor;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares one derived store with each shard's changes since the store's watermark, and repairs the differences. For a
 * store without a watermark this is a backfill. Processes that reconcile the same store share the work. Thread-safe.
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

    private final String name;
    private final WatermarkStore store;
    private final ShardStore shards;
    private final List<Shard> allShards;
    private final long intervalMillis;
    private final Map<Shard, Watermark> watermarks = new ConcurrentHashMap<>();
    private final Set<String> failingGroups = ConcurrentHashMap.newKeySet();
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
        this.executor = new ScheduledThreadPoolExecutor(1, DaemonThreads.factory("reconciler-" + name));
    }

    /** Starts a periodic task for each group, so that an unavailable group does not delay the others. */
    public void start() {
        export(PENDING_SHARDS, this::pendingShards);
        if (!store.needsAllMembers()) {
            export(CACHE_STALENESS, this::stalenessSeconds);
        }
        Map<String, List<Shard>> groups = allShards.stream().collect(Collectors.groupingBy(Shard::group));
        executor.setCorePoolSize(Math.min(MAX_THREADS, groups.size()));
        groups.forEach((group, groupShards) -> {
            var unused = executor.scheduleWithFixedDelay(
                    () -> reconcile(group, groupShards), 0, intervalMillis, TimeUnit.MILLISECONDS);
        });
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

    private void reconcile(String group, List<Shard> groupShards) {
        Exception failure = null;
        for (Shard shard : groupShards) {
            try {
                // Read it even if the group is down, because the consumer waits for all watermarks.
                Watermark mark = store.watermark(shard);
                watermarks.put(shard, mark);
                boolean advancedByAnother = Math.abs(mark.readMillis() - mark.writtenMillis()) < intervalMillis * 0.9;
                if (!(failure instanceof ShardException) && !advancedByAnother) {
                    scan(shard, mark);
                }
            } catch (ShardException | RuntimeException e) {
                failure = e;
            } catch (DerivedStoreException e) {
                failure = e;
                break;
            }
        }
        if (failure == null) {
            if (failingGroups.remove(group)) {
                LOG.info("{} is reconciled with group {} again", name, group);
            }
        } else if (!executor.isShutdown() && failingGroups.add(group)) {
            LOG.warn("cannot reconcile {} with group {}; will retry: {}", name, group, ErrorText.of(failure));
        }
    }

    private void scan(Shard shard, Watermark from) throws ShardException, DerivedStoreException {
        // A cache entry that predates an older change has expired.
        long maxAgeMillis = store.needsAllMembers() ? Long.MAX_VALUE : RedisCache.TTL.toMillis();
        Watermark mark = from;
        Page page = shards.changes().first(shard, ChangeCursor.parse(from.cursor()), maxAgeMillis);
        while (!executor.isShutdown()) {
            if (store.needsAllMembers()) {
                SinkWriter.sendMissing(shards, store, page.changes());
            }
            Map<String, Long> versions = new HashMap<>();
            page.changes().forEach(change -> versions.put(Long.toString(change.member()), change.version()));
            mark = store.advance(shard, mark, versions, page.resume().toString(), page.last());
            if (mark == null) {
                return;
            }
            watermarks.put(shard, mark);
            if (page.last()) {
                return;
            }
            page = shards.changes().next(shard, page, maxAgeMillis);
        }
    }

    @Override
    public void close() {
        executor.shutdownNow();
        PENDING_SHARDS.remove(name);
        CACHE_STALENESS.remove(name);
    }
}
