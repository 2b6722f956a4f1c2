package org.haarbiter.member.migration.core;

import java.util.Locale;
import org.haarbiter.member.core.Account;

/**
 * Data that needs an operator's decision before the migration can continue.
 *
 * @param account exactly as in the legacy database; empty for a {@link Kind#DIFFERENCE}
 */
public record MigrationFinding(Kind kind, long member, Account account) {
    /** What is wrong. */
    public enum Kind {
        /** The service does not accept the platform or the name. */
        INVALID_NAME,
        /** The member has another account on the platform. */
        SAME_PLATFORM,
        /** Another member has the same account. */
        SHARED_ACCOUNT,
        /** Another member has a name that differs only by case or trailing blanks. */
        SIMILAR_NAME,
        /** The databases disagree about the member, although every logged change was mirrored. */
        DIFFERENCE;

        /** The display name, such as {@code invalid-name}. */
        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    /** A difference between the databases. */
    public static MigrationFinding difference(long member) {
        return new MigrationFinding(Kind.DIFFERENCE, member, new Account("", ""));
    }
}
