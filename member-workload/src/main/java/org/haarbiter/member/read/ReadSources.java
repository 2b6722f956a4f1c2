package org.haarbiter.member.read;

import java.util.List;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.AccountLockedException;
import org.haarbiter.member.core.ShardException;
import org.jspecify.annotations.Nullable;

/**
 * The queries of the {@link ReadChain}. With {@code lastResort}, a source is read even if its breaker is open.
 * Thread-safe.
 */
interface ReadSources extends AutoCloseable {
    /** Reads from the cache, a replica or search; null if that is not configured, unavailable or lacks the member. */
    @Nullable
    ReadResult member(Source source, long member, boolean lastResort);

    /** The members that may have an account, according to the cache, a replica or search; possibly outdated. */
    List<Long> candidates(Source source, Account account, boolean lastResort);

    /** The cache's candidate for an account with its document, in one round trip; null if either is missing. */
    @Nullable
    ReadResult cachedCandidate(Account account);

    /** Reads from the primary, even if its breaker is open; null if there is no such member. */
    @Nullable
    ReadResult memberFromPrimary(long member) throws ShardException;

    /** The only member that can have an account, according to the primary of the account's shard; null for none. */
    @Nullable
    Long ownerFromPrimary(Account account) throws ShardException, AccountLockedException;

    /** Whether only {@link #ownerFromPrimary} can tell that the account is not locked. */
    boolean mayBeLocked(Account account);

    /** Whether a group's primary is down or slow. */
    boolean isImpaired(String group);

    /** The time since the group's primary last responded, however slowly; very large if it never has. */
    long millisSinceHealthy(String group);

    /** Asynchronously caches a member and its accounts. */
    void fillCache(long member);

    @Override
    void close();
}
