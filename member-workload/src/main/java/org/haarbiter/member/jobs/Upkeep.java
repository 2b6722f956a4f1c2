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
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.Threads;
import org.haarbiter.member.copies.Copies;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.copies.Entry;
import org.haarbiter.member.copies.Outlet;
import org.haarbiter.member.copies.RedisCache;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.store.Shards;
import org.haarbiter.member.store.Shards.Pair;
import org.haarbiter.member.store.Shards.Version;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the stream or the copies of each change, and finishes the work of requests that died. Each instance of the service may do
 * so, even at the same time. For any thread.
 */
public final class Upkeep implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Upkeep.class);

    /**
     * The longest time for a read whose result is put into a copy. A slower read may be older than the version that the upkeep
     * checked.
     */
    public static final long FILL_LIMIT_NANOS = 5_000_000_000L;

    /**
     * The age at which the upkeep handles leftover work: the fill limit above, and as much again for clocks. After a failover another
     * server's clock counts.
     */
    private static final int LATE_SECONDS = 10;

    private static final int TURN_SECONDS = 5;
    private static final long MOST_REST_NANOS = 50_000_000;
    private static final int AT_ONCE = 500;
    private static final int MOST_PAGES = 20;

    /**
     * The period whose changes are sent again after a cache's failover. It exceeds the loss that a Redis group may have, 10 s by
     * default; a shard's group may be away besides.
     */
    private static final int MAY_BE_LOST_SECONDS = 600;

    private static final int TELLERS = 4;
    private static final int CHANGED = 10_000;
    private static final int TOLD_AT_ONCE = 100;

    private final MemberSettings settings;
    private final Shards shards;
    private final Bindings bindings;
    private final Copies copies;

    /** All outlets that may appear in the outbox, by their names there. */
    private final Map<String, Outlet> outlets = new TreeMap<>();

    /** The outlets that are told at once. Caches are among them even if a stream leads to them, since readers notice a delay. */
    private final List<Outlet> atOnce = new ArrayList<>();

    private final ScheduledThreadPoolExecutor turns =
            new ScheduledThreadPoolExecutor(1, task -> Threads.daemon("upkeep", task));

    /** Members that have just changed. Members that don't fit in are found in the outbox. */
    private final ArrayBlockingQueue<Long> changed = new ArrayBlockingQueue<>(CHANGED);

    /** Members that the near cache lacks. Members that don't fit in are missed again. */
    private final ArrayBlockingQueue<Long> missed = new ArrayBlockingQueue<>(CHANGED);

    private final List<Thread> tellers = new ArrayList<>();

    /** For each cache that has failed over, the shards whose last changes it may have lost. Only the turns' thread uses the map. */
    private final Map<String, Set<Shard>> lookAgain = new TreeMap<>();

    /** The last known primary of each cache. Only the turns' thread uses the map. */
    private final Map<String, String> primaries = new TreeMap<>();

    /**
     * Does nothing before {@link #start}.
     *
     * @param stream null where changes go to the copies themselves
     */
    public Upkeep(MemberSettings settings, Shards shards, Bindings bindings, Copies copies, @Nullable Outlet stream) {
        this.settings = settings;
        this.shards = shards;
        this.bindings = bindings;
        this.copies = copies;
        outlets.putAll(copies.all());
        if (stream == null) {
            atOnce.addAll(copies.all().values());
        } else {
            outlets.put(MemberSettings.STREAM, stream);
            atOnce.addAll(copies.caches().values());
            atOnce.add(stream);
        }
    }

    /** Starts the upkeep, which then runs every {@value #TURN_SECONDS} seconds. */
    public void start() {
        for (int i = 0; i < TELLERS && !atOnce.isEmpty(); i++) {
            tellers.add(Threads.daemon(
                    "tells", () -> tell(changed, now -> atOnce.forEach(to -> Copies.offer(to, now)))));
        }
        if (!copies.caches().isEmpty()) {
            tellers.add(Threads.daemon("fills", () -> tell(missed, copies::fillNear)));
        }
        tellers.forEach(Thread::start);
        var unused = turns.scheduleWithFixedDelay(this::turn, TURN_SECONDS, TURN_SECONDS, TimeUnit.SECONDS);
    }

    /** Tells the outlets of a member that has just changed, in parallel with the request that changed it. */
    public void changed(long member) {
        boolean unused = changed.offer(member);
    }

    /**
     * Notes that the near cache lacked a member, and a replica has answered. The cache gets the primary's version: a replica's lag has
     * no bound, and its version could stay for an hour.
     */
    public void missed(long member) {
        boolean unused = !copies.caches().isEmpty() && !shards.silent(member) && missed.offer(member);
    }

    private void tell(BlockingQueue<Long> members, Consumer<List<Entry>> to) {
        while (true) {
            try {
                Set<Long> some = new LinkedHashSet<>(List.of(members.take()));
                int unused = members.drainTo(some, TOLD_AT_ONCE);
                // One shard that fails over doesn't keep the others' changes back.
                some.stream()
                        .collect(Collectors.groupingBy(settings.shards()::ofMember))
                        .forEach((shard, its) -> tell(shard, its, to));
            } catch (InterruptedException e) {
                return;
            } catch (RuntimeException e) {
                LOG.info("copies hear later of some changes: {}", e.getMessage());
            }
        }
    }

    private void tell(Shard shard, List<Long> members, Consumer<List<Entry>> to) {
        long began = System.nanoTime();
        try {
            List<Entry> now =
                    shards.members(shard, members).stream().map(Entry::of).toList();
            if (System.nanoTime() - began < FILL_LIMIT_NANOS) {
                to.accept(now);
            }
        } catch (ShardException e) {
            LOG.info("copies hear later of some changes in {}: {}", shard, e.getMessage());
        }
    }

    private List<Entry> entries(Collection<Long> members) throws ShardException {
        return shards.members(members).stream().map(Entry::of).toList();
    }

    private void turn() {
        Set<String> silent = new HashSet<>();
        copies.caches().forEach(this::lookForFailover);
        for (Shard shard : settings.shards().shards()) {
            // The others aren't held up by a group that fails over.
            if (silent.contains(shard.group())) {
                continue;
            }
            long began = System.nanoTime();
            try {
                tellAgain(shard);
                if (!shards.anythingLeft(shard, LATE_SECONDS)) {
                    rest(System.nanoTime() - began);
                    continue;
                }
                for (String name : shards.waiting(shard, LATE_SECONDS)) {
                    Outlet outlet = outlets.get(name);
                    if (outlet != null) {
                        bringUpToDate(shard, name, outlet);
                    }
                }
                endWhatDied(shard, silent);
            } catch (ShardException e) {
                silent.add(e.group());
                LOG.info("what was begun in {} is ended later: {}", shard, e.getMessage());
            } catch (RuntimeException e) {
                // A scheduled task that throws is never run again.
                LOG.error("the upkeep of {} failed", shard, e);
            }
        }
    }

    /**
     * Pauses between shards. However many shards there are, their upkeep takes at most a fifth of one connection's time, and no
     * request waits for it.
     */
    private static void rest(long tookNanos) {
        LockSupport.parkNanos(Math.min(MOST_REST_NANOS, 4 * tookNanos));
    }

    private void tellAgain(Shard shard) throws ShardException {
        for (Map.Entry<String, Set<Shard>> cache : lookAgain.entrySet()) {
            if (cache.getValue().contains(shard)) {
                shards.tellAgain(shard, cache.getKey(), MAY_BE_LOST_SECONDS);
                cache.getValue().remove(shard);
            }
        }
    }

    private interface Page {
        List<Pair> read(int but) throws ShardException;
    }

    private interface End {
        void of(Pair pair) throws ShardException;
    }

    private void endWhatDied(Shard shard, Set<String> silent) throws ShardException {
        end(
                but -> shards.abandoned(shard, LATE_SECONDS, but, AT_ONCE),
                pair -> settings.shards().ofMember(pair.member()),
                pair -> bindings.settle(pair.account()),
                silent);
        end(
                but -> shards.givenUp(shard, LATE_SECONDS, but, AT_ONCE),
                pair -> settings.shards().ofAccount(pair.account()),
                pair -> bindings.free(pair.member(), pair.account(), pair.token()),
                silent);
        int forgotten = AT_ONCE;
        while (forgotten == AT_ONCE) {
            forgotten = shards.forgetTokens(shard, AT_ONCE);
        }
    }

    /**
     * Finishes dead requests. Each needs a second shard, whose group may be away. Such a group is asked once, and the other requests
     * don't wait for it.
     */
    private static void end(Page all, Function<Pair, Shard> other, End end, Set<String> silent) throws ShardException {
        int left = 0;
        List<Pair> page = all.read(left);
        while (!page.isEmpty()) {
            for (Pair pair : page) {
                if (silent.contains(other.apply(pair).group())) {
                    left++;
                    continue;
                }
                try {
                    end.of(pair);
                } catch (ShardException e) {
                    left++;
                    silent.add(e.group());
                    LOG.info("what needs group {} is ended later: {}", e.group(), e.getMessage());
                }
            }
            page = page.size() < AT_ONCE ? List.of() : all.read(left);
        }
    }

    private void bringUpToDate(Shard shard, String name, Outlet outlet) throws ShardException {
        List<Version> waiting = shards.outbox(shard, name, LATE_SECONDS, AT_ONCE);
        try {
            // A copy that was emptied gets everything, and meanwhile others have their turn.
            for (int page = 0; page < MOST_PAGES && !waiting.isEmpty(); page++) {
                Map<String, Long> known = outlet.versions(
                        waiting.stream().map(one -> Long.toString(one.member())).toList());
                List<Long> lacking = new ArrayList<>();
                for (Version one : waiting) {
                    Long version = known.get(Long.toString(one.member()));
                    if (version == null ? outlet.complete() : version < one.version()) {
                        lacking.add(one.member());
                    }
                }
                if (!lacking.isEmpty()) {
                    outlet.put(entries(lacking));
                }
                shards.told(shard, name, waiting);
                waiting = waiting.size() < AT_ONCE ? List.of() : shards.outbox(shard, name, LATE_SECONDS, AT_ONCE);
            }
        } catch (CopyException e) {
            LOG.info("{} hears later what has changed in {}: {}", name, shard, e.getMessage());
        }
    }

    /**
     * Checks whether a cache has failed over. A new Redis primary may lack the old primary's last writes; this service may have been
     * away meanwhile.
     */
    private void lookForFailover(String name, RedisCache cache) {
        try {
            String primary = cache.primary();
            if (!primary.equals(primaries.get(name))) {
                primaries.put(name, primary);
                lookAgain.put(name, new HashSet<>(settings.shards().shards()));
            }
        } catch (CopyException | RuntimeException e) {
            LOG.info("whether {} has failed over is asked later: {}", name, e.getMessage());
        }
    }

    @Override
    public void close() {
        turns.shutdownNow();
        tellers.forEach(Thread::interrupt);
    }
}
