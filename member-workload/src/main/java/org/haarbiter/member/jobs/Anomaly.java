package org.haarbiter.member.jobs;

import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.member.core.Account;

/**
 * A state that violates no invariant but needs an operator's attention. An audit only reports it.
 *
 * @param account the account; for a member with too many accounts, one of them
 * @param member the member; for a frequently rebound account, one of its former members
 * @param message a human-readable description
 */
public record Anomaly(Kind kind, Account account, long member, String message) {
    /** The kinds of anomalies. */
    public enum Kind {
        /** A member has more accounts than {@code audit.max-accounts}. */
        TOO_MANY_ACCOUNTS,
        /** More than {@code audit.max-former-members} members have unbound an account. */
        FREQUENT_REBINDING,
        /** An account has been reserved for an hour, so no member can bind it. */
        STALE_RESERVATION;

        /** The display name. */
        public String label() {
            return EnumLabels.kebab(this);
        }
    }
}
