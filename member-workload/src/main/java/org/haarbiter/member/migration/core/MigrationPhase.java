package org.haarbiter.member.migration.core;

import java.util.Locale;

/** The phases of a migration, in order. In each, one database is the <em>authority</em> and the other its mirror. */
public enum MigrationPhase {
    /** The migration has not begun, or was rolled back. Only the legacy database is used. */
    LEGACY,
    /** Writes are mirrored to the shards. */
    DUAL_WRITE,
    /** All members are copied. */
    COPY,
    /** All members are compared. */
    COMPARE,
    /** The shards serve a share of the reads. */
    SHIFT_READS,
    /** Writes wait, and the legacy database is the authority. */
    HOLD_LEGACY,
    /** Writes wait, and the shards are the authority. */
    HOLD_SHARDS,
    /** The shards decide, and writes are mirrored to the legacy database. */
    CUT_OVER,
    /** The second step back from {@link #COMPLETE}: all members are compared, with the shards as the authority. */
    REVERSE_COMPARE,
    /** The first step back from {@link #COMPLETE}: writes are mirrored again, and those since then are copied. */
    REVERSE_COPY,
    /** The migration has ended. Only the shards are used. */
    COMPLETE;

    /** Whether the legacy database is the authority. */
    public boolean legacyDecides() {
        return compareTo(HOLD_LEGACY) <= 0;
    }

    /** Whether writes wait. */
    public boolean isHold() {
        return this == HOLD_LEGACY || this == HOLD_SHARDS;
    }

    /** Whether the legacy database is catching up after the migration was complete. */
    public boolean isReverse() {
        return this == REVERSE_COPY || this == REVERSE_COMPARE;
    }

    /** Whether the migration is in progress, so that writes are mirrored. */
    public boolean inProgress() {
        return this != LEGACY && this != COMPLETE;
    }

    /** The display name, such as {@code dual-write}. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
