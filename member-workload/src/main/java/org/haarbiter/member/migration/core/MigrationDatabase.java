package org.haarbiter.member.migration.core;

import java.util.Collection;
import java.util.List;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.MemberWriter;
import org.haarbiter.member.core.ShardException;
import org.jspecify.annotations.Nullable;

/**
 * One of the two databases of a migration. Every call is idempotent, and throws {@link ShardException} if the database
 * is unavailable. A write whose epoch is below the fence throws {@link StaleEpochException}. Thread-safe.
 */
public interface MigrationDatabase {
    /** Decides requests in this epoch. Each is added to the change log in the transaction that decides it. */
    MemberWriter writer(long epoch);

    /** Raises the fence to this epoch. Once this returns, no write of an earlier epoch can commit. */
    void fence(long epoch) throws ShardException;

    /** The existing members with these IDs. */
    List<MemberProfile> read(Collection<Long> members) throws ShardException;

    /** The page of the change log that follows an entry, or the first page; empty at the end. */
    List<LoggedRequest> pending(@Nullable LoggedRequest after) throws ShardException;

    /** Removes mirrored entries from the change log. */
    void acknowledge(List<LoggedRequest> requests) throws ShardException;

    /**
     * Stores the authority's members, except where this database has a newer version, and its requests' results.
     *
     * @return the requests that were stored; the others violate a constraint of this database
     */
    List<LoggedRequest> store(MigrationState state, List<MemberProfile> members, List<LoggedRequest> requests)
            throws ShardException;

    /** The shards, which keep the owner of an account apart from its member. */
    interface Sharded extends MigrationDatabase {
        /** Merges claims with those of the same term, and updates their accounts' owners. */
        void storeClaims(MigrationState state, List<AccountClaim> claims) throws ShardException;

        /** Restores the change log of a completed migration, with the fence at this epoch. */
        void reopen(long epoch) throws ShardException;

        /** Once this returns, no request can be decided without the change log, until the migration completes again. */
        void fenceDirectWrites(long epoch) throws ShardException;

        /**
         * The member IDs above {@code after} and up to {@code last}; at most the lowest {@code limit} of each shard.
         */
        List<Long> memberIds(long after, long last, int limit) throws ShardException;

        /**
         * Adds the stored results in this range of member IDs, and the creations of these members, to the change log.
         */
        void logAgain(long epoch, long after, long last, List<Long> members) throws ShardException;
    }
}
