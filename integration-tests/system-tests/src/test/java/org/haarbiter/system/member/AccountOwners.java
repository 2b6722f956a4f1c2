package org.haarbiter.system.member;

import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.store.ShardStore;
import org.jspecify.annotations.Nullable;

/** Inspects the shards directly. */
final class AccountOwners {
    private AccountOwners() {}

    /** The member that has an account according to both shards; null if there is none. */
    static @Nullable Long memberOf(ShardStore shards, Account account) throws ShardException {
        Bindings.Owner owner = shards.bindings().owner(account);
        return owner != null
                        && shards.bindings().lookup(owner.member(), account).result() == Bindings.Result.BOUND
                ? owner.member()
                : null;
    }
}
