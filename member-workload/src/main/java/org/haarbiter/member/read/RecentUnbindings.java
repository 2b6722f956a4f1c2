package org.haarbiter.member.read;

import java.util.concurrent.atomic.AtomicReferenceArray;
import org.haarbiter.member.core.Account;
import org.jspecify.annotations.Nullable;

/**
 * The unbindings that this instance has recently acknowledged, which other sources may not have yet. An entry stays
 * until another one takes its slot; the staleness bound does not depend on it. Thread-safe.
 */
final class RecentUnbindings {
    private static final int SLOTS = 16_384;

    private record Unbinding(long member, Account account, long version) {
        boolean supersedes(long otherMember, Account otherAccount, long otherVersion) {
            return member == otherMember && version > otherVersion && account.equals(otherAccount);
        }
    }

    private final AtomicReferenceArray<@Nullable Unbinding> slots = new AtomicReferenceArray<>(SLOTS);

    void add(long member, Account account, long version) {
        // A retry of an earlier request reports its original version.
        slots.updateAndGet(
                slot(member, account),
                old -> old != null && old.supersedes(member, account, version)
                        ? old
                        : new Unbinding(member, account, version));
    }

    /** Whether the member is known to have unbound the account after this result. A primary is always right. */
    boolean supersedes(Account account, ReadResult found) {
        Unbinding unbinding = slots.get(slot(found.member(), account));
        return unbinding != null
                && found.source() != Source.SHARD
                && unbinding.supersedes(found.member(), account, found.version());
    }

    private static int slot(long member, Account account) {
        return Math.floorMod(Long.hashCode(member) ^ account.hashCode(), SLOTS);
    }
}
