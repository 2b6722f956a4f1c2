package org.haarbiter.member.read;

import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.AccountLockedException;
import org.haarbiter.member.core.ShardException;
import org.jspecify.annotations.Nullable;

/** The read requests of the service. Thread-safe. */
public interface MemberReader {
    /**
     * Reads a member; null if it does not exist.
     *
     * @param minVersion the lowest acceptable version; only a primary's result can be lower
     * @param maxStalenessMillis lowers both configured bounds; 0 demands the primary
     * @throws ShardException if the primary is unavailable, and no other source is within the bound
     */
    @Nullable
    ReadResult member(long id, long minVersion, long maxStalenessMillis) throws ShardException;

    /**
     * Reads the member that has an account; null if there is none.
     *
     * @param maxStalenessMillis lowers both configured bounds; 0 demands the primaries
     * @throws ShardException if a primary is unavailable, and the other sources are too stale or contradict each other
     */
    @Nullable
    ReadResult account(Account account, long maxStalenessMillis) throws ShardException, AccountLockedException;
}
