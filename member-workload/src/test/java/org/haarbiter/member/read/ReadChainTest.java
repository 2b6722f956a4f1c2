package org.haarbiter.member.read;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.AccountLockedException;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.settings.ReadSettings;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the choice of source. Each bucket is a group, so the account and both members fail independently. */
class ReadChainTest {
    private static final Account ANNA = new Account("wechat", "anna");
    private static final long ANY = Long.MAX_VALUE;
    private static final ShardMap SHARDS = new ShardMap(IntStream.range(0, ShardMap.BUCKETS)
            .mapToObj(i -> new Shard("g" + i, "s"))
            .toList());
    private static final String ACCOUNT_GROUP = SHARDS.ofAccount(ANNA).group();

    private final List<ReadResult> stored = new ArrayList<>();
    private final Set<String> down = new HashSet<>();
    private final Set<String> openBreakers = new HashSet<>();
    private final Set<Source> slow = new HashSet<>();
    private final List<String> primaryQueries = new ArrayList<>();
    private final ReadChain chain =
            new ReadChain(new ReadSettings(5_000, 600_000, List.of()), SHARDS, new InMemorySources());
    private long outageMillis = ANY;
    private boolean locked;

    @ParameterizedTest
    @CsvSource({"5000, 1, 1 cache", "5001, 5000, 1 replica", "5001, 5001, 2 shard"})
    void formerOwnerIsReturnedOnlyWithinBound(long cacheAge, long replicaAge, String expected) throws Exception {
        store(Source.CACHE, 1, 2, cacheAge, ANNA);
        store(Source.REPLICA, 1, 2, replicaAge, ANNA);
        store(Source.SHARD, 1, 3, 0);
        store(Source.SHARD, 2, 2, 0, ANNA);
        assertThat(lookUp(ANY)).isEqualTo(expected);
        assertThat(lookUp(0)).isEqualTo("2 shard");
    }

    @Test
    void ownUnbindingOverridesEarlierDocumentsEvenInOutage() throws Exception {
        store(Source.CACHE, 1, 4, 1, ANNA);
        store(Source.REPLICA, 1, 4, 1, ANNA);
        store(Source.SEARCH, 1, 4, 1, ANNA);
        chain.onUnbound(1, ANNA, 3);
        assertThat(lookUp(ANY)).isEqualTo("1 cache");
        chain.onUnbound(1, ANNA, 5);
        chain.onUnbound(1, ANNA, 3);
        assertThat(lookUp(ANY)).isEqualTo("none");
        down.addAll(List.of(group(1), ACCOUNT_GROUP));
        assertThat(lookUp(ANY)).isEqualTo("unavailable");

        // A lossy failover has undone the unbinding.
        down.clear();
        store(Source.SHARD, 1, 4, 0, ANNA);
        assertThat(lookUp(ANY)).isEqualTo("1 shard");
    }

    @Test
    void outageBoundAppliesOnlyToSourceThatWasCurrentBeforeOutage() throws Exception {
        store(Source.SEARCH, 1, 2, 100_000, ANNA);
        down.addAll(List.of(group(1), ACCOUNT_GROUP));
        outageMillis = 98_000;
        assertThat(lookUp(ANY)).isEqualTo("1 search degraded");
        assertThat(lookUp(99_999)).isEqualTo("unavailable");
        outageMillis = 1_000;
        assertThat(lookUp(ANY)).isEqualTo("unavailable");
    }

    @Test
    void readFailsBeyondOutageBoundAndWaitsOnceForEachGroup() throws Exception {
        store(Source.CACHE, 1, 2, 600_001, ANNA);
        down.addAll(List.of(group(1), ACCOUNT_GROUP));
        assertThat(lookUp(ANY)).isEqualTo("unavailable");
        assertThat(primaryQueries).containsExactlyInAnyOrderElementsOf(down);
    }

    @Test
    void evidenceOfRebindingOverridesDegradedAnswer() throws Exception {
        store(Source.CACHE, 1, 2, 9_000, ANNA);
        down.add(group(1));
        assertThat(lookUp(ANY)).isEqualTo("none");
        store(Source.SHARD, 2, 2, 0, ANNA);
        assertThat(lookUp(ANY)).isEqualTo("2 shard");
        down.add(ACCOUNT_GROUP);
        store(Source.SEARCH, 2, 2, 9_000, ANNA);
        assertThat(lookUp(ANY)).isEqualTo("2 shard");
        down.add(group(2));
        assertThat(lookUp(ANY)).isEqualTo("unavailable");
    }

    @Test
    void newerVersionWithoutAccountOverridesOlderOne() throws Exception {
        store(Source.CACHE, 1, 3, 9_000);
        store(Source.REPLICA, 1, 2, 1_000, ANNA);
        down.addAll(List.of(group(1), ACCOUNT_GROUP));
        assertThat(lookUp(ANY)).isEqualTo("unavailable");
    }

    @Test
    void openBreakerDivertsReadsButFailsNone() throws Exception {
        store(Source.SHARD, 1, 2, 0, ANNA);
        openBreakers.addAll(List.of(group(1), ACCOUNT_GROUP));
        assertThat(lookUp(ANY)).isEqualTo("1 shard");
        store(Source.SEARCH, 1, 2, 1_000, ANNA);
        primaryQueries.clear();
        assertThat(lookUp(ANY)).isEqualTo("1 search");
        assertThat(primaryQueries).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"CACHE", "REPLICA"})
    void slowSourceIsLastResortWithinBound(Source source) throws Exception {
        store(source, 1, 2, 1_000, ANNA);
        store(Source.SHARD, 1, 2, 0, ANNA);
        slow.add(source);
        assertThat(lookUp(ANY)).isEqualTo("1 shard");
        for (String group : List.of(group(1), ACCOUNT_GROUP)) {
            down.add(group);
            assertThat(lookUp(ANY)).isEqualTo("1 " + source.label());
            assertThat(chain.member(1, 0, ANY)).isEqualTo(stored.get(0));
            assertThat(lookUp(999)).isEqualTo("unavailable");
        }
    }

    @Test
    void minVersionSkipsOlderSources() throws Exception {
        store(Source.CACHE, 1, 1, 1);
        store(Source.REPLICA, 1, 2, 1);
        store(Source.SHARD, 1, 3, 0);
        for (int version = 1; version <= 3; version++) {
            assertThat(chain.member(1, version, ANY)).isEqualTo(stored.get(version - 1));
        }
    }

    @Test
    void lockOverridesCache() {
        store(Source.CACHE, 1, 2, 1, ANNA);
        locked = true;
        assertThatThrownBy(() -> lookUp(ANY)).isInstanceOf(AccountLockedException.class);
    }

    @Test
    void accountNameCannotImitateAnotherAccount() throws Exception {
        store(
                Source.CACHE,
                1,
                2,
                1,
                new Account("evil", "\"}," + MemberDocument.entry(ANNA)),
                new Account("wechat", "anna\"}"));
        assertThat(lookUp(ANY)).isEqualTo("none");
    }

    private static String group(long member) {
        return SHARDS.ofMember(member).group();
    }

    private void store(Source source, long member, long version, long stalenessMillis, Account... accounts) {
        stored.add(ReadResult.of(
                MemberDocument.of(new MemberProfile(member, version, List.of(accounts))), source, stalenessMillis));
    }

    private String lookUp(long maxStalenessMillis) throws AccountLockedException {
        try {
            ReadResult found = chain.account(ANNA, maxStalenessMillis);
            return found == null
                    ? "none"
                    : found.member() + " " + found.source().label() + (found.degraded() ? " degraded" : "");
        } catch (ShardException e) {
            return "unavailable";
        }
    }

    private final class InMemorySources implements ReadSources {
        private Stream<ReadResult> in(Source source, boolean lastResort) {
            return stored.stream().filter(found -> found.source() == source && (lastResort || !slow.contains(source)));
        }

        private void query(String group) throws ShardException {
            primaryQueries.add(group);
            if (down.contains(group)) {
                throw new ShardException(group, false, "down", null);
            }
        }

        @Override
        public @Nullable ReadResult member(Source source, long member, boolean lastResort) {
            return in(source, lastResort)
                    .filter(found -> found.member() == member)
                    .findAny()
                    .orElse(null);
        }

        @Override
        public @Nullable ReadResult cachedCandidate(Account account) {
            return in(Source.CACHE, false).findAny().orElse(null);
        }

        @Override
        public List<Long> candidates(Source source, Account account, boolean lastResort) {
            return in(source, lastResort)
                    .filter(found -> found.body().contains(account.name()))
                    .map(ReadResult::member)
                    .toList();
        }

        @Override
        public @Nullable ReadResult memberFromPrimary(long member) throws ShardException {
            query(group(member));
            return member(Source.SHARD, member, false);
        }

        @Override
        public @Nullable Long ownerFromPrimary(Account account) throws ShardException, AccountLockedException {
            query(ACCOUNT_GROUP);
            if (locked) {
                throw new AccountLockedException(account);
            }
            return candidates(Source.SHARD, account, false).stream().findAny().orElse(null);
        }

        @Override
        public boolean mayBeLocked(Account account) {
            return locked;
        }

        @Override
        public boolean isImpaired(String group) {
            return openBreakers.contains(group);
        }

        @Override
        public long millisSinceHealthy(String group) {
            return outageMillis;
        }

        @Override
        public void fillCache(long member) {}

        @Override
        public void close() {}
    }
}
