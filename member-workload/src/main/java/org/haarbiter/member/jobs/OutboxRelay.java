package org.haarbiter.member.jobs;

import java.util.ArrayList;
import java.util.Collection;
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
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.ChangeSink;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.derived.RedisCache;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.BindingRow;
import org.haarbiter.member.store.MemberVersion;
import org.haarbiter.member.store.ShardStore;
import org.jspecify.annotations.Nullable;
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
    private static final int OVERDUE_SECONDS = 10;

    private static final int SWEEP_INTERVAL_SECONDS = 5;
    private static final long MAX_PAUSE_NANOS = 50_000_000;
    private static final int PAGE_SIZE = 500;
    private static final int MAX_PAGES = 20;

    /**
     * The period whose changes are resent after a cache failover. It exceeds a Redis group's allowed data loss (10 s by
     * default), with a margin for a shard outage.
     */
    private static final int RESEND_WINDOW_SECONDS = 600;

    private static final int PUBLISHER_THREADS = 4;
    private static final int QUEUE_CAPACITY = 10_000;
    private static final int PUBLISH_BATCH_SIZE = 100;

    private final MemberSettings settings;
    private final ShardStore shards;
    private final Bindings bindings;
    private final DerivedStores stores;

    /** All sinks, by their name in the outbox. */
    private final Map<String, ChangeSink> sinks = new TreeMap<>();

    /**
     * The sinks that are updated immediately. Includes the caches even if there is a stream, because readers would
     * notice a delay.
     */
    private final List<ChangeSink> immediateSinks = new ArrayList<>();

    private final ScheduledThreadPoolExecutor sweeper =
            new ScheduledThreadPoolExecutor(1, DaemonThreads.factory("outbox-sweeper"));

    /** Members that have just changed. On overflow, the sweep finds them in the outbox. */
    private final ArrayBlockingQueue<Long> changedMembers = new ArrayBlockingQueue<>(QUEUE_CAPACITY);

    /** Misses of the local cache. Overflow is dropped and causes another miss. */
    private final ArrayBlockingQueue<Long> missedMembers = new ArrayBlockingQueue<>(QUEUE_CAPACITY);

    private final List<Thread> publishers = new ArrayList<>();

    /**
     * For each cache that has failed over, the shards whose latest changes it may have lost. Confined to the sweeper
     * thread.
     */
    private final Map<String, Set<Shard>> pendingResends = new TreeMap<>();

    /** The last known primary of each cache. Confined to the sweeper thread. */
    private final Map<String, String> primaries = new TreeMap<>();

    /**
     * Does nothing before {@link #start}.
     *
     * @param stream null to write changes directly to the derived stores
     */
    public OutboxRelay(
            MemberSettings settings,
            ShardStore shards,
            Bindings bindings,
            DerivedStores stores,
            @Nullable ChangeSink stream) {
        this.settings = settings;
        this.shards = shards;
        this.bindings = bindings;
        this.stores = stores;
        sinks.putAll(stores.all());
        if (stream == null) {
            immediateSinks.addAll(stores.all().values());
        } else {
            sinks.put(MemberSettings.STREAM, stream);
            immediateSinks.addAll(stores.caches().values());
            immediateSinks.add(stream);
        }
    }

    /** Starts the publishers and the sweep, which runs every {@value #SWEEP_INTERVAL_SECONDS} seconds. */
    public void start() {
        for (int i = 0; i < PUBLISHER_THREADS && !immediateSinks.isEmpty(); i++) {
            publishers.add(DaemonThreads.create(
                    "change-publisher",
                    () -> publish(
                            changedMembers,
                            documents -> immediateSinks.forEach(sink -> DerivedStores.offer(sink, documents)))));
        }
        if (!stores.caches().isEmpty()) {
            publishers.add(DaemonThreads.create("cache-filler", () -> publish(missedMembers, stores::fillLocal)));
        }
        publishers.forEach(Thread::start);
        var unused = sweeper.scheduleWithFixedDelay(
                this::sweep, SWEEP_INTERVAL_SECONDS, SWEEP_INTERVAL_SECONDS, TimeUnit.SECONDS);
    }

    /** Asynchronously publishes a changed member to the sinks. */
    public void onChanged(long member) {
        boolean unused = changedMembers.offer(member);
    }

    /**
     * Records a local cache miss that a replica served. The cache is filled from the primary, because replica lag is
     * unbounded and a stale version could stay cached for an hour.
     */
    public void onCacheMiss(long member) {
        boolean unused =
                !stores.caches().isEmpty() && !shards.members().isUnresponsive(member) && missedMembers.offer(member);
    }

    private void publish(BlockingQueue<Long> members, Consumer<List<MemberDocument>> sink) {
        while (true) {
            try {
                Set<Long> batch = new LinkedHashSet<>(List.of(members.take()));
                int unused = members.drainTo(batch, PUBLISH_BATCH_SIZE);
                // Publish per shard, so that a failover of one does not block the others' changes.
                batch.stream()
                        .collect(Collectors.groupingBy(settings.shards()::ofMember))
                        .forEach((shard, shardMembers) -> publish(shard, shardMembers, sink));
            } catch (InterruptedException e) {
                return;
            } catch (RuntimeException e) {
                LOG.info("cannot publish some changes; will retry: {}", e.getMessage());
            }
        }
    }

    private void publish(Shard shard, List<Long> members, Consumer<List<MemberDocument>> sink) {
        long startNanos = System.nanoTime();
        try {
            List<MemberDocument> documents = shards.members().getAll(shard, members).stream()
                    .map(MemberDocument::of)
                    .toList();
            if (System.nanoTime() - startNanos < FILL_TIMEOUT_NANOS) {
                sink.accept(documents);
            }
        } catch (ShardException e) {
            LOG.info("cannot publish some changes in {}; will retry: {}", shard, e.getMessage());
        }
    }

    private List<MemberDocument> loadDocuments(Collection<Long> members) throws ShardException {
        return shards.members().getAll(members).stream().map(MemberDocument::of).toList();
    }

    private void sweep() {
        Set<String> unreachableGroups = new HashSet<>();
        stores.caches().forEach(this::detectFailover);
        for (Shard shard : settings.shards().shards()) {
            // A group that is failing over must not delay the others.
            if (unreachableGroups.contains(shard.group())) {
                continue;
            }
            long startNanos = System.nanoTime();
            try {
                resendIfPending(shard);
                if (!shards.hasPendingWork(shard, OVERDUE_SECONDS)) {
                    throttle(System.nanoTime() - startNanos);
                    continue;
                }
                for (String name : shards.outbox().pendingSinks(shard, OVERDUE_SECONDS)) {
                    ChangeSink sink = sinks.get(name);
                    if (sink != null) {
                        drainOutbox(shard, name, sink);
                    }
                }
                finishAbandoned(shard, unreachableGroups);
            } catch (ShardException e) {
                unreachableGroups.add(e.group());
                LOG.info("cannot finish the periodic cleanup of {}; will retry: {}", shard, e.getMessage());
            } catch (RuntimeException e) {
                // A scheduled task that throws is never run again.
                LOG.error("the periodic cleanup of {} failed", shard, e);
            }
        }
    }

    /**
     * Pauses between shards, so that the sweep uses at most a fifth of one connection's time and delays no request,
     * regardless of the number of shards.
     */
    private static void throttle(long elapsedNanos) {
        LockSupport.parkNanos(Math.min(MAX_PAUSE_NANOS, 4 * elapsedNanos));
    }

    private void resendIfPending(Shard shard) throws ShardException {
        for (Map.Entry<String, Set<Shard>> cache : pendingResends.entrySet()) {
            if (cache.getValue().contains(shard)) {
                shards.outbox().requeue(shard, cache.getKey(), RESEND_WINDOW_SECONDS);
                cache.getValue().remove(shard);
            }
        }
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
                pair -> bindings.settle(pair.account()),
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
                    unreachableGroups.add(e.group());
                    LOG.info("cannot finish abandoned requests in group {}; will retry: {}", e.group(), e.getMessage());
                }
            }
            page = page.size() < PAGE_SIZE ? List.of() : pages.read(skipped);
        }
    }

    private void drainOutbox(Shard shard, String name, ChangeSink sink) throws ShardException {
        List<MemberVersion> pending = shards.outbox().pending(shard, name, OVERDUE_SECONDS, PAGE_SIZE);
        try {
            // Limit the pages, so that the backfill of an emptied store does not starve other sinks.
            for (int page = 0; page < MAX_PAGES && !pending.isEmpty(); page++) {
                Map<String, Long> sinkVersions = sink.versions(
                        pending.stream().map(row -> Long.toString(row.member())).toList());
                List<Long> outdated = new ArrayList<>();
                for (MemberVersion row : pending) {
                    Long version = sinkVersions.get(Long.toString(row.member()));
                    if (version == null ? sink.needsAllMembers() : version < row.version()) {
                        outdated.add(row.member());
                    }
                }
                if (!outdated.isEmpty()) {
                    sink.put(loadDocuments(outdated));
                }
                shards.outbox().acknowledge(shard, name, pending);
                pending = pending.size() < PAGE_SIZE
                        ? List.of()
                        : shards.outbox().pending(shard, name, OVERDUE_SECONDS, PAGE_SIZE);
            }
        } catch (DerivedStoreException e) {
            LOG.info("cannot update {} with the changes in {}; will retry: {}", name, shard, e.getMessage());
        }
    }

    /**
     * Checks whether a cache has failed over. A new Redis primary may be missing the last writes, and the failover may
     * have happened while this service was down.
     */
    private void detectFailover(String name, RedisCache cache) {
        try {
            String primary = cache.primary();
            if (!primary.equals(primaries.get(name))) {
                primaries.put(name, primary);
                pendingResends.put(name, new HashSet<>(settings.shards().shards()));
            }
        } catch (DerivedStoreException | RuntimeException e) {
            LOG.info("cannot check whether {} has failed over: {}", name, e.getMessage());
        }
    }

    @Override
    public void close() {
        sweeper.shutdownNow();
        publishers.forEach(Thread::interrupt);
    }
}
