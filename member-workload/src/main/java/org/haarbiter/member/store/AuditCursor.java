package org.haarbiter.member.store;

import org.haarbiter.member.core.Account;

/** A position in the audit of one shard: the phase, and the last row that it has checked. */
public record AuditCursor(Phase phase, long member, Account account) {
    /** The position before the first row. */
    public static final AuditCursor START = new AuditCursor(Phase.BINDINGS, 0, new Account("", ""));

    /** The tables that an audit scans, in order. */
    public enum Phase {
        /** Each binding is compared with its account's owner. */
        BINDINGS,
        /** Each owner is compared with its member's bindings. */
        OWNERS,
        /** The former members of each account are counted. */
        FORMER_MEMBERS,
        /** Each member is compared with the derived stores. */
        MEMBERS,
        /** The audit has finished. */
        DONE
    }

    /** The position before the first row of a phase. */
    public static AuditCursor startOf(Phase phase) {
        return new AuditCursor(phase, START.member(), START.account());
    }

    /** Whether the audit has finished. */
    public boolean isDone() {
        return phase == Phase.DONE;
    }
}
