package org.haarbiter.member.read;

import io.prometheus.client.Counter;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.AccountLockedException;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.search.SearchClient;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.settings.ReadSettings;
import org.haarbiter.member.store.ShardStore;
import org.jspecify.annotations.Nullable;

/**
 * Reads a member from the first source that is within the staleness bound: the local cache, a local replica, the
 * primary, or search. While the primary is down or slow, a second, longer bound applies. Only primaries report that
 * something does not exist. Thread-safe.
 */
public final class ReadChain implements MemberReader, AutoCloseable {
    private static final Counter READS = Counter.build(
                    "member_reads_total", "The reads that were answered, including those that found nothing.")
            .labelNames("by", "source")
            .register();
    private static final Counter DEGRADED = Counter.build(
                    "member_degraded_reads_total", "The reads that exceeded the normal staleness bound in an outage.")
            .labelNames("by")
            .register();
    private static final List<Source> LOCAL_SOURCES = List.of(Source.CACHE, Source.REPLICA);

    /**
     * A source that was further behind when an outage began has a fault of its own, so it is not used in the outage.
     */
    private static final long MAX_LAG_BEFORE_OUTAGE_MILLIS = 30_000;

    /** Bounds the request threads that wait for a source whose breaker is open. */
    private static final int MAX_LAST_RESORT_READS = 20;

    private final Semaphore lastResortSlots = new Semaphore(MAX_LAST_RESORT_READS);
    private final ReadSettings settings;
    private final ShardMap shards;
    private final ReadSources sources;
    private final RecentUnbindings unbindings = new RecentUnbindings();

    /**
     * Creates the chain, and starts monitoring the groups.
     *
     * @param cacheFiller asynchronously copies a member from its primary to the local cache
     */
    public ReadChain(
            MemberSettings settings,
            ShardStore shards,
            DerivedStores stores,
            @Nullable SearchClient search,
            LongConsumer cacheFiller) {
        this(settings.reads(), settings.shards(), new StoreSources(settings, shards, stores, search, cacheFiller));
    }

    ReadChain(ReadSettings settings, ShardMap shards, ReadSources sources) {
        this.settings = settings;
        this.shards = shards;
        this.sources = sources;
        // A series that appears with its first increment has no rate.
        DEGRADED.labels("id");
        DEGRADED.labels("account");
    }

    @Override
    public @Nullable ReadResult member(long id, long minVersion, long maxStalenessMillis) throws ShardException {
        Read read = new Read(maxStalenessMillis, found -> found.version() >= minVersion);
        return count("id", read.run(() -> read.member(id)));
    }

    @Override
    public @Nullable ReadResult account(Account account, long maxStalenessMillis)
            throws ShardException, AccountLockedException {
        String entry = MemberDocument.entry(account);
        long bound = sources.mayBeLocked(account) ? 0 : maxStalenessMillis;
        Predicate<ReadResult> isOwner = found -> found.body().contains(entry) && !unbindings.supersedes(account, found);
        Read read = new Read(bound, isOwner);
        return count("account", read.run(() -> read.account(account)));
    }

    /** Records that a member does not have an account at this version, so that lookups skip its earlier documents. */
    public void onUnbound(long member, Account account, long version) {
        unbindings.add(member, account, version);
    }

    /** Counts an answered read; {@code by} is {@code id} or {@code account}. */
    public static void countRead(String by, Source source) {
        READS.labels(by, source.label()).inc();
    }

    private static @Nullable ReadResult count(String by, @Nullable ReadResult result) {
        countRead(by, result == null ? Source.SHARD : result.source());
        if (result != null && result.degraded()) {
            DEGRADED.labels(by).inc();
        }
        return result;
    }

    private interface Pass<E extends Exception> {
        @Nullable
        ReadResult run() throws ShardException, E;
    }

    /** One request. It reads each member once per pass, and waits for each unavailable group once. */
    private final class Read {
        private final long boundMillis;
        private final long outageBoundMillis;
        private final Predicate<ReadResult> matches;
        private final Map<String, ShardException> failedGroups = new HashMap<>();

        /** The candidates that were read; empty for one that does not have the account. */
        private final Map<Long, Optional<ReadResult>> verified = new HashMap<>();

        private final Map<Long, ShardException> unverified = new HashMap<>();
        private boolean lastResort;

        Read(long maxStalenessMillis, Predicate<ReadResult> matches) {
            this.boundMillis = Math.min(maxStalenessMillis, settings.maxStalenessMillis());
            this.outageBoundMillis = Math.min(maxStalenessMillis, settings.outageStalenessMillis());
            this.matches = matches;
        }

        /** Makes a second pass if the first fails, because a slow source is better than no answer. */
        <E extends Exception> @Nullable ReadResult run(Pass<E> pass) throws ShardException, E {
            try {
                return pass.run();
            } catch (ShardException e) {
                if (boundMillis == 0 || !lastResortSlots.tryAcquire()) {
                    throw e;
                }
                try {
                    lastResort = true;
                    failedGroups.put(e.group(), e);
                    for (long candidate : List.copyOf(unverified.keySet())) {
                        unverified.remove(candidate);
                        ReadResult _ = verify(candidate);
                    }
                    return pass.run();
                } finally {
                    lastResortSlots.release();
                }
            }
        }

        /** Returns a result that matches, or whatever the primary has. */
        @Nullable
        ReadResult member(long id) throws ShardException {
            if (boundMillis == 0) {
                return sources.memberFromPrimary(id);
            }
            ReadResult newest = null;
            for (Source source : LOCAL_SOURCES) {
                ReadResult found = sources.member(source, id, lastResort);
                if (found == null) {
                    continue;
                }
                if (isAcceptable(found) && (newest == null || found.version() >= newest.version())) {
                    if (source != Source.CACHE) {
                        sources.fillCache(id);
                    }
                    return found;
                }
                newest = found.orNewer(newest);
            }
            String group = shards.ofMember(id).group();
            if (isHealthy(group)) {
                try {
                    return sources.memberFromPrimary(id);
                } catch (ShardException e) {
                    failedGroups.put(group, e);
                }
            }
            ReadResult indexed = sources.member(Source.SEARCH, id, lastResort);
            newest = indexed == null ? newest : indexed.orNewer(newest);
            if (newest != null && matches.test(newest)) {
                long staleness = newest.stalenessMillis();
                if (staleness <= boundMillis) {
                    return newest;
                }
                if (staleness <= outageBoundMillis
                        && staleness - sources.millisSinceHealthy(group) <= MAX_LAG_BEFORE_OUTAGE_MILLIS) {
                    return newest.asDegraded();
                }
            }
            // An open breaker must not fail a read that a slow or newly promoted primary can serve.
            throwIfFailed(group);
            return sources.memberFromPrimary(id);
        }

        /** An index only suggests candidates. The member's document decides, so only its staleness matters. */
        @Nullable
        ReadResult account(Account account) throws ShardException, AccountLockedException {
            if (boundMillis == 0) {
                return verifyOwner(account);
            }
            ReadResult cached = sources.cachedCandidate(account);
            if (cached != null && isAcceptable(cached)) {
                return cached;
            }
            for (Source source : LOCAL_SOURCES) {
                ReadResult found = verifyCandidates(source, account);
                if (found != null) {
                    return source == Source.CACHE ? found : cacheAccount(found);
                }
            }
            String group = shards.ofAccount(account).group();
            if (isHealthy(group)) {
                try {
                    return verifyOwner(account);
                } catch (ShardException e) {
                    failedGroups.put(e.group(), e);
                    if (!e.group().equals(group)) {
                        throw e;
                    }
                }
            }
            ReadResult found = verifyCandidates(Source.SEARCH, account);
            if (found != null) {
                return found;
            }
            List<ReadResult> degraded =
                    verified.values().stream().flatMap(Optional::stream).toList();
            // A second possible owner is evidence that the account was rebound.
            if (degraded.size() == 1 && unverified.isEmpty()) {
                return degraded.get(0);
            }
            throwIfFailed(group);
            return verifyOwner(account);
        }

        /** Returns a candidate that has the account within the normal bound; null if there is none. */
        private @Nullable ReadResult verifyCandidates(Source source, Account account) {
            for (long candidate : sources.candidates(source, account, lastResort)) {
                ReadResult found = verify(candidate);
                if (found != null && !found.degraded()) {
                    return found;
                }
            }
            return null;
        }

        private @Nullable ReadResult verifyOwner(Account account) throws ShardException, AccountLockedException {
            Long owner = sources.ownerFromPrimary(account);
            ReadResult found = owner == null ? null : verify(owner);
            ShardException failure = unverified.get(owner);
            if (failure != null) {
                throw failure;
            }
            return found == null ? null : cacheAccount(found);
        }

        /** Returns the member if it has the account; null if it does not, or is now {@link #unverified}. */
        private @Nullable ReadResult verify(long candidate) {
            if (!verified.containsKey(candidate) && !unverified.containsKey(candidate)) {
                try {
                    verified.put(
                            candidate, Optional.ofNullable(member(candidate)).filter(matches));
                } catch (ShardException e) {
                    failedGroups.put(e.group(), e);
                    unverified.put(candidate, e);
                }
            }
            return verified.getOrDefault(candidate, Optional.empty()).orElse(null);
        }

        /** Repairs a cache that has the member, but did not suggest it for the account. */
        private ReadResult cacheAccount(ReadResult found) {
            if (found.source() == Source.CACHE) {
                sources.fillCache(found.member());
            }
            return found;
        }

        private boolean isAcceptable(ReadResult found) {
            return found.stalenessMillis() <= boundMillis && matches.test(found);
        }

        private boolean isHealthy(String group) {
            return !failedGroups.containsKey(group) && !sources.isImpaired(group);
        }

        private void throwIfFailed(String group) throws ShardException {
            ShardException failure = failedGroups.get(group);
            if (failure != null) {
                throw failure;
            }
        }
    }

    @Override
    public void close() {
        sources.close();
    }
}
