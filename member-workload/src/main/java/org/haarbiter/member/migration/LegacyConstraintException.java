package org.haarbiter.member.migration;

import org.haarbiter.member.core.Account;

/** The legacy schema cannot store an account that the service accepts. Nothing has changed, and a retry cannot help. */
public final class LegacyConstraintException extends RuntimeException {
    private static final long serialVersionUID = 1;

    LegacyConstraintException(Account account, Throwable cause) {
        super("account: '" + account + "' (must fit the legacy database's columns and constraints)", cause);
    }
}
