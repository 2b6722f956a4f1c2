package org.haarbiter.member.core;

import java.util.List;

/**
 * A member with its bound accounts.
 *
 * @param version incremented with each change, so the higher version is the newer one
 */
public record MemberProfile(long id, long version, List<Account> accounts) {
    public MemberProfile {
        accounts = List.copyOf(accounts);
    }
}
