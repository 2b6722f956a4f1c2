package org.haarbiter.member.migration.core;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.member.core.Account;
import org.jspecify.annotations.Nullable;

/**
 * Whether a member had an account at one of its versions. Accounts have no versions, and the members between which an
 * account moves are mirrored in any order. The account's shard therefore keeps the newest claim of each member, and
 * derives the owner from them.
 */
public record AccountClaim(Account account, long member, long version, boolean bound) {
    /** Merges claims for one account, and returns each member's newest, in the order of their arrival. */
    public static List<AccountClaim> merge(List<AccountClaim> stored, List<AccountClaim> incoming) {
        List<AccountClaim> merged = new ArrayList<>(stored);
        for (AccountClaim claim : incoming) {
            if (merged.stream().noneMatch(other -> other.member == claim.member && other.version > claim.version)) {
                merged.removeIf(other -> other.member == claim.member);
                merged.add(claim);
            }
        }
        return merged;
    }

    /**
     * The owner according to merged claims; null if none of their members has the account. Several can be bound only
     * while a change is still in the log, or if the legacy database has two members for the account.
     */
    public static @Nullable Long owner(List<AccountClaim> merged) {
        Long owner = null;
        for (AccountClaim claim : merged) {
            if (claim.bound) {
                owner = claim.member;
            }
        }
        return owner;
    }
}
