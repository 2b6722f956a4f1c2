package org.haarbiter.member.jobs;

import java.util.List;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardStore;

/** Corrupts data in ways that no request could, to test the audit. Not thread-safe. */
public final class CorruptionInjector {
    /** The kinds of corruption. */
    public enum Kind {
        /** An account gets a second member. */
        DUPLICATE_BINDING,
        /** The account's shard has no owner for the account. */
        MISSING_OWNER,
        /** The recorded owner is not bound to the account. */
        ORPHANED_OWNER,
        /** A member changes without an update to the derived stores. */
        STALE;

        /** The name on the command line. */
        public String label() {
            return EnumLabels.kebab(this);
        }
    }

    private static final String PLATFORM = "injected";

    private final MemberSettings settings;
    private final ShardStore shards;
    private final DerivedStores stores;

    /** Creates an injector for these shards and derived stores. */
    public CorruptionInjector(MemberSettings settings, ShardStore shards, DerivedStores stores) {
        this.settings = settings;
        this.shards = shards;
        this.stores = stores;
    }

    /**
     * Creates a new account and members, and corrupts them. Existing data is not touched.
     *
     * @return a description of the corruption
     */
    public String inject(Kind kind) throws ShardException {
        Account account = new Account(PLATFORM, UUID.randomUUID().toString());
        long member = createMember(kind == Kind.ORPHANED_OWNER ? List.of() : List.of(account));
        if (kind != Kind.MISSING_OWNER) {
            shards.executeUnchecked(
                    settings.shards().ofAccount(account),
                    "INSERT INTO {}.owner (platform, account, member_id, token, settled) VALUES (?, ?, ?, ?, 1)",
                    account.platform(),
                    account.name(),
                    member,
                    token(member));
        }
        return switch (kind) {
            case DUPLICATE_BINDING ->
                account + " of member " + member + " is also bound to member " + createMember(List.of(account));
            case MISSING_OWNER -> "member " + member + " is bound to " + account + ", which has no owner row";
            case ORPHANED_OWNER -> account + " is owned by member " + member + ", who never bound it";
            case STALE -> {
                shards.executeUnchecked(
                        settings.shards().ofMember(member),
                        "UPDATE {}.member SET version=version+1, updated_at=updated_at WHERE member_id=?",
                        member);
                yield "member " + member + " was changed without updating the derived stores";
            }
        };
    }

    /** Creates a member, bypassing the outbox and the reconciler, which would repair stale derived stores. */
    private long createMember(List<Account> accounts) throws ShardException {
        long member = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
        Shard shard = settings.shards().ofMember(member);
        shards.executeUnchecked(
                shard,
                "INSERT INTO {}.member (member_id, version, token, updated_at) VALUES (?, 1, ?, NOW() - INTERVAL 1 DAY)",
                member,
                token(member));
        for (Account account : accounts) {
            shards.executeUnchecked(
                    shard,
                    "INSERT INTO {}.binding (member_id, platform, account, token) VALUES (?, ?, ?, ?)",
                    member,
                    account.platform(),
                    account.name(),
                    token(member));
        }
        List<MemberDocument> documents = List.of(MemberDocument.of(new MemberProfile(member, 1, accounts)));
        stores.all().values().forEach(store -> DerivedStores.offer(store, documents));
        return member;
    }

    private static String token(long member) {
        return PLATFORM + "-" + member;
    }
}
