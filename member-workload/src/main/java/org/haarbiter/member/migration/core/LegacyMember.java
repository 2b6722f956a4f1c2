package org.haarbiter.member.migration.core;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.MemberProfile;

/**
 * A member as the legacy database has it.
 *
 * @param accounts its distinct accounts, which may be invalid or share a platform; sorted by the constructor
 */
public record LegacyMember(long id, long version, List<Account> accounts) {
    /** Sorts the accounts as the shards do. */
    public LegacyMember {
        accounts = accounts.stream()
                .distinct()
                .sorted(Comparator.comparing(Account::platform).thenComparing(Account::name))
                .toList();
    }

    /** Whether the service accepts this platform and name. */
    public static boolean isValid(Account account) {
        return Account.validationError(account.platform(), account.name()) == null;
    }

    /** The member with all of its accounts. */
    public MemberProfile profile() {
        return new MemberProfile(id, version, accounts);
    }

    /** The member without the accounts that have {@link #findings}, which the shards cannot store. */
    public MemberProfile storable() {
        return new MemberProfile(
                id,
                version,
                accounts.stream()
                        .filter(account -> isValid(account) && !hasOtherOnPlatform(account))
                        .toList());
    }

    /** The findings that do not depend on other members. */
    public List<MigrationFinding> findings() {
        List<MigrationFinding> findings = new ArrayList<>();
        for (Account account : accounts) {
            if (!isValid(account)) {
                findings.add(new MigrationFinding(MigrationFinding.Kind.INVALID_NAME, id, account));
            }
            if (hasOtherOnPlatform(account)) {
                findings.add(new MigrationFinding(MigrationFinding.Kind.SAME_PLATFORM, id, account));
            }
        }
        return findings;
    }

    private boolean hasOtherOnPlatform(Account account) {
        return accounts.stream()
                .anyMatch(other -> other.platform().equals(account.platform()) && !other.equals(account));
    }

    /**
     * Decides a request to bind an account.
     *
     * @param held whether another member has the account
     */
    public BindResponse decideBind(Account account, boolean held) {
        if (accounts.contains(account)) {
            return new BindResponse(Result.BOUND, version);
        }
        if (held || hasOtherOnPlatform(account)) {
            return new BindResponse(held ? Result.HELD : Result.PLATFORM_TAKEN, 0);
        }
        return new BindResponse(Result.BOUND, version + 1);
    }

    /** Decides a request to unbind an account. */
    public BindResponse decideUnbind(Account account) {
        return new BindResponse(Result.FREE, accounts.contains(account) ? version + 1 : version);
    }

    /** The next version, with this account. */
    public LegacyMember with(Account account) {
        return new LegacyMember(
                id,
                version + 1,
                Stream.concat(accounts.stream(), Stream.of(account)).toList());
    }

    /** The next version, without this account. */
    public LegacyMember without(Account account) {
        return new LegacyMember(
                id,
                version + 1,
                accounts.stream().filter(other -> !other.equals(account)).toList());
    }
}
