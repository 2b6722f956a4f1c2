package org.haarbiter.member.read;

import java.util.List;
import java.util.function.LongConsumer;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.AccountLockedException;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.derived.RedisCache;
import org.haarbiter.member.jobs.OutboxRelay;
import org.haarbiter.member.search.SearchClient;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardReader;
import org.haarbiter.member.store.ShardStore;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the read chain's queries on Redis, MySQL and Elasticsearch. Thread-safe. */
final class StoreSources implements ReadSources {
    private static final Logger LOG = LoggerFactory.getLogger(StoreSources.class);

    /** A timestamp that is further in the future proves that a clock is wrong. */
    private static final long MAX_CLOCK_SKEW_MILLIS = 1_000;

    private final MemberSettings settings;
    private final ShardReader shards;
    private final @Nullable RedisCache cache;
    private final @Nullable SearchClient search;
    private final LongConsumer cacheFiller;
    private final GroupMonitor monitor;

    StoreSources(
            MemberSettings settings,
            ShardStore store,
            DerivedStores stores,
            @Nullable SearchClient search,
            LongConsumer cacheFiller) {
        this.settings = settings;
        this.shards = store.newReader(settings);
        this.cache =
                stores.caches().get(MemberSettings.cacheName(settings.stores().site()));
        this.search = search;
        this.cacheFiller = cacheFiller;
        this.monitor = new GroupMonitor(settings, shards);
    }

    @Override
    public @Nullable ReadResult member(Source source, long member, boolean lastResort) {
        Shard shard = settings.shards().ofMember(member);
        try {
            return switch (source) {
                case CACHE -> cache == null ? null : toResult(cache.get(Long.toString(member), shard, lastResort));
                case REPLICA -> {
                    ShardReader.Replicated found = shards.memberFromReplica(member, lastResort);
                    yield found == null
                            ? null
                            : ReadResult.of(MemberDocument.of(found.member()), source, age(found.heartbeatMillis()));
                }
                case SEARCH -> {
                    SearchClient.Indexed found =
                            search == null ? null : search.get(Long.toString(member), shard, lastResort);
                    yield found == null ? null : ReadResult.of(found.document(), source, age(found.syncedMillis()));
                }
                case SHARD, LEGACY ->
                    throw new IllegalArgumentException("a primary's failure must not look like a miss");
            };
        } catch (ShardException | DerivedStoreException e) {
            // The breaker reports persistent failures.
            LOG.debug("cannot read member {} from source {}", member, source.label(), e);
            return null;
        }
    }

    @Override
    public @Nullable ReadResult cachedCandidate(Account account) {
        try {
            return cache == null ? null : toResult(cache.getCandidate(account));
        } catch (DerivedStoreException e) {
            LOG.debug("cannot look up {} in the cache", account, e);
            return null;
        }
    }

    private static @Nullable ReadResult toResult(RedisCache.@Nullable Cached found) {
        return found == null
                ? null
                : ReadResult.of(found.document(), Source.CACHE, Math.max(1, found.stalenessMillis()));
    }

    private static long age(long wallClockMillis) {
        long age = System.currentTimeMillis() - wallClockMillis;
        return age < -MAX_CLOCK_SKEW_MILLIS ? Long.MAX_VALUE : Math.max(0, age) + 1;
    }

    @Override
    public List<Long> candidates(Source source, Account account, boolean lastResort) {
        try {
            return switch (source) {
                case CACHE -> cache == null ? List.of() : cache.candidates(account, lastResort);
                case REPLICA -> shards.ownerFromReplica(account, lastResort);
                case SEARCH -> search == null ? List.of() : search.candidates(account, lastResort);
                case SHARD, LEGACY ->
                    throw new IllegalArgumentException("a primary's failure must not look like a miss");
            };
        } catch (ShardException | DerivedStoreException e) {
            LOG.debug("cannot look up {} in source {}", account, source.label(), e);
            return List.of();
        }
    }

    @Override
    public @Nullable ReadResult memberFromPrimary(long member) throws ShardException {
        long startNanos = System.nanoTime();
        MemberProfile found = shards.memberFromPrimary(member);
        if (found == null) {
            return null;
        }
        MemberDocument document = MemberDocument.of(found);
        if (cache != null && cache.isHealthy() && System.nanoTime() - startNanos < OutboxRelay.FILL_TIMEOUT_NANOS) {
            DerivedStores.offer(cache, List.of(document));
        }
        return ReadResult.of(document, Source.SHARD, 0);
    }

    @Override
    public @Nullable Long ownerFromPrimary(Account account) throws ShardException, AccountLockedException {
        return shards.ownerFromPrimary(account);
    }

    @Override
    public boolean mayBeLocked(Account account) {
        return monitor.mayBeLocked(settings.shards().ofAccount(account).group(), account);
    }

    @Override
    public boolean isImpaired(String group) {
        return shards.isImpaired(group);
    }

    @Override
    public long millisSinceHealthy(String group) {
        return monitor.millisSinceHealthy(group);
    }

    @Override
    public void fillCache(long member) {
        // Otherwise each read that a replica serves for a failed cache would also query the primary.
        if (cache != null
                && cache.isHealthy()
                && !isImpaired(settings.shards().ofMember(member).group())) {
            cacheFiller.accept(member);
        }
    }

    @Override
    public void close() {
        monitor.close();
    }
}
