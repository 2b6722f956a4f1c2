package org.haarbiter.member.core;

/** An audit has locked an account, because two members are bound to it. */
public final class AccountLockedException extends Exception {
    private static final long serialVersionUID = 1;

    /** Creates the exception with a message for the client. */
    public AccountLockedException(Account account) {
        super(account + " is locked: two members are bound to it, and an operator must choose one");
    }
}
