package org.haarbiter.member.core;

import java.util.List;

/**
 * A member with its bound accounts.
 *
 * @param version grows by one with each change, so that two copies can be told apart: the one with the greater version is newer
 */
public record MemberProfile(long id, long version, List<Account> accounts) {
    /** Copies the list. */
    public MemberProfile {
        accounts = List.copyOf(accounts);
    }
}
