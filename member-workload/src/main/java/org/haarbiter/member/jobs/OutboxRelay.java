package org.haarbiter.member.jobs;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.ObjLongConsumer;
import java.util.stream.Collectors;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.ChangeSink;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.BindingRow;
import org.haarbiter.member.store.OutboxStore.Backlog;
import org.haarbiter.member.store.ShardStore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes each change to the stream or the derived stores, and finishes abandoned requests. Several service instances
 * may run it concurrently. Thread-safe.
 */
public final class OutboxRelay implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(OutboxRelay.class);

    /**
     * The maximum duration of a read whose result is written to a derived store. A slower read may be older than the
     * version that the sweep checked.
     */
    public static final long FILL_TIMEOUT_NANOS = 5_000_000_000L;

    /**
     * The age at which the sweep handles leftover work: the fill timeout, plus the same again for clock skew, because a
     * failover changes the server clock.
     */
    static final int OVERDUE_SECONDS = 10;

    private static final int SWEEP_INTERVAL_SECONDS = 5;
    private static final long MAX_PAUSE_NANOS = 50_000_000;
    private static final int PAGE_SIZE = 500;
    private static final int PUBLISHER_THREADS = 4;
    private static final int QUEUE_CAPACITY = 10_000;
    private static final int PUBLISH_BATCH_SIZE = 100;

    private final MemberSettings settings;
    private final ShardStore shards;
    private final Bindings bindings;
    private final DerivedStores stores;

    /** All sinks, by their name in the outbox. */
    private final Map<String, SinkWriter> sinks = new TreeMap<>();

    /**
     * The sinks that are updated immediately. Includes the caches even if there is a stream, because readers would
     * notice a delay.
     */
    private final List<SinkWriter> immediateSinks = new ArrayList<>();

    private final ScheduledThreadPoolExecutor sweeper =
            new ScheduledThreadPoolExecutor(1, DaemonThreads.factory("outbox-sweeper"));

    /** Members that have just changed. On overflow, the sweep finds them in the outbox. */
    private final ArrayBlockingQueue<Long> changedMembers = new ArrayBlockingQueue<>(QUEUE_CAPACITY);

    /** Misses of the local cache. Overflow is dropped and causes another miss. */
    private final ArrayBlockingQueue<Long> missedMembers = new ArrayBlockingQueue<>(QUEUE_CAPACITY);

    private final List<Thread> publishers = new ArrayList<>();

    private final List<StoreReconciler> reconcilers = new ArrayList<>();

    /** Confined to the sweeper thread. */
    private final OutboxMetrics metrics;

    /**
     * Does nothing before {@link #start}.
     *
     * @param streams the streams by name; empty to write changes directly to the derived stores
     */
    public OutboxRelay(
            MemberSettings settings,
            ShardStore shards,
            Bindings bindings,
            DerivedStores stores,
            Map<String, ? extends ChangeSink> streams) {
        this.settings = settings;
        this.shards = shards;
        this.bindings = bindings;
        this.stores = stores;
        this.metrics = new OutboxMetrics(settings.sinks());
        streams.forEach((name, stream) -> sinks.put(name, new SinkWriter(name, stream, shards)));
        immediateSinks.addAll(sinks.values());
        stores.all().forEach((name, store) -> {
            SinkWriter writer = new SinkWriter(name, store, shards);
            sinks.put(name, writer);
            // With a stream, the consumer updates and reconciles the search clusters.
            if (streams.isEmpty() || !store.needsAllMembers()) {
                immediateSinks.add(writer);
                reconcilers.add(new StoreReconciler(
                        name, store, shards, settings.shards().shards()));
            }
        });
    }

    /** Starts the publishers, the reconcilers and the sweep, which runs every {@value #SWEEP_INTERVAL_SECONDS} s. */
    public void start() {
        metrics.export();
        sinks.values().forEach(SinkWriter::start);
        reconcilers.forEach(StoreReconciler::start);
        for (int i = 0; i < PUBLISHER_THREADS && !immediateSinks.isEmpty(); i++) {
            publishers.add(DaemonThreads.create(
                    "change-publisher",
                    () -> publish(
                            changedMembers,
                            (documents, readNanos) ->
                                    immediateSinks.forEach(sink -> sink.offer(documents, readNanos)))));
        }
        if (!stores.caches().isEmpty()) {
            publishers.add(DaemonThreads.create(
                    "cache-filler",
                    () -> publish(missedMembers, (documents, readNanos) -> stores.fillLocal(documents))));
        }
        publishers.forEach(Thread::start);
        var _ = sweeper.scheduleWithFixedDelay(
                this::sweep, SWEEP_INTERVAL_SECONDS, SWEEP_INTERVAL_SECONDS, TimeUnit.SECONDS);
    }

    /** Asynchronously publishes a changed member to the sinks. */
    public void onChanged(long member) {
        boolean _ = changedMembers.offer(member);
    }

    /**
     * Records a local cache miss that a replica served. The cache is filled from the primary, because replica lag is
     * unbounded and a stale version could stay cached for an hour.
     */
    public void onCacheMiss(long member) {
        boolean _ =
                !stores.caches().isEmpty() && !shards.members().isUnresponsive(member) && missedMembers.offer(member);
    }

    private void publish(BlockingQueue<Long> members, ObjLongConsumer<List<MemberDocument>> sink) {
        while (true) {
            try {
                Set<Long> batch = new LinkedHashSet<>(List.of(members.take()));
                int _ = members.drainTo(batch, PUBLISH_BATCH_SIZE);
                // Publish per shard, so that a failover of one does not block the others' changes.
                batch.stream()
                        .collect(Collectors.groupingBy(settings.shards()::ofMember))
                        .forEach((shard, shardMembers) -> publish(shard, shardMembers, sink));
            } catch (InterruptedException e) {
                return;
            } catch (RuntimeException e) {
                LOG.info("cannot publish some changes; will retry: {}", ErrorText.of(e));
            }
        }
    }

    private void publish(Shard shard, List<Long> members, ObjLongConsumer<List<MemberDocument>> sink) {
        long startNanos = System.nanoTime();
        try {
            List<MemberDocument> documents = shards.members().getAll(shard, members).stream()
                    .map(MemberDocument::of)
                    .toList();
            if (System.nanoTime() - startNanos < FILL_TIMEOUT_NANOS) {
                sink.accept(documents, startNanos);
            }
        } catch (ShardException e) {
            LOG.info("cannot publish some changes in {}; will retry: {}", shard, e.getMessage());
        }
    }

    private void sweep() {
        Set<String> unreachableGroups = new HashSet<>();
        for (Shard shard : settings.shards().shards()) {
            // A group that is failing over must not delay the others.
            if (unreachableGroups.contains(shard.group())) {
                continue;
            }
            long startNanos = System.nanoTime();
            try {
                if (!shards.hasPendingWork(shard, OVERDUE_SECONDS)) {
                    metrics.record(shard, List.of());
                    throttle(System.nanoTime() - startNanos);
                    continue;
                }
                List<Backlog> backlogs = shards.outbox().backlogs(shard, OVERDUE_SECONDS);
                metrics.record(shard, backlogs);
                for (Backlog backlog : backlogs) {
                    SinkWriter sink = sinks.get(backlog.sink());
                    if (sink != null) {
                        sink.drain(shard);
                    }
                }
                finishAbandoned(shard, unreachableGroups);
            } catch (ShardException e) {
                if (!e.isLockConflict()) {
                    unreachableGroups.add(e.group());
                }
                LOG.info("cannot finish the periodic cleanup of {}; will retry: {}", shard, e.getMessage());
            } catch (RuntimeException e) {
                // A scheduled task that throws is never run again.
                LOG.error("the periodic cleanup of {} failed", shard, e);
            }
        }
        metrics.export();
    }

    /**
     * Pauses between shards, so that the sweep uses at most a fifth of one connection's time and delays no request,
     * regardless of the number of shards.
     */
    private static void throttle(long elapsedNanos) {
        LockSupport.parkNanos(Math.min(MAX_PAUSE_NANOS, 4 * elapsedNanos));
    }

    private interface PageReader {
        List<BindingRow> read(int offset) throws ShardException;
    }

    private interface Finisher {
        void finish(BindingRow pair) throws ShardException;
    }

    private void finishAbandoned(Shard shard, Set<String> unreachableGroups) throws ShardException {
        finishAll(
                offset -> shards.bindings().abandonedReservations(shard, OVERDUE_SECONDS, offset, PAGE_SIZE),
                pair -> settings.shards().ofMember(pair.member()),
                pair -> bindings.settleReservation(pair.account()),
                unreachableGroups);
        finishAll(
                offset -> shards.bindings().pendingReleases(shard, OVERDUE_SECONDS, offset, PAGE_SIZE),
                pair -> settings.shards().ofAccount(pair.account()),
                pair -> bindings.releaseAccount(pair.member(), pair.account(), pair.token()),
                unreachableGroups);
        int deleted = PAGE_SIZE;
        while (deleted == PAGE_SIZE) {
            deleted = shards.bindings().purgeTokens(shard, PAGE_SIZE);
        }
    }

    /**
     * Finishes abandoned requests. Each needs a second shard, whose group may be unavailable. Such a group is tried
     * only once, so that it does not delay the other requests.
     */
    private static void finishAll(
            PageReader pages, Function<BindingRow, Shard> otherShard, Finisher finisher, Set<String> unreachableGroups)
            throws ShardException {
        int skipped = 0;
        List<BindingRow> page = pages.read(skipped);
        while (!page.isEmpty()) {
            for (BindingRow pair : page) {
                if (unreachableGroups.contains(otherShard.apply(pair).group())) {
                    skipped++;
                    continue;
                }
                try {
                    finisher.finish(pair);
                } catch (ShardException e) {
                    skipped++;
                    if (!e.isLockConflict()) {
                        unreachableGroups.add(e.group());
                    }
                    LOG.info("cannot finish abandoned requests in group {}; will retry: {}", e.group(), e.getMessage());
                }
            }
            page = page.size() < PAGE_SIZE ? List.of() : pages.read(skipped);
        }
    }

    @Override
    public void close() {
        sweeper.shutdownNow();
        publishers.forEach(Thread::interrupt);
        sinks.values().forEach(SinkWriter::close);
        reconcilers.forEach(StoreReconciler::close);
    }
}
