package org.haarbiter.common.model;

import java.util.Locale;

/**
 * Which acknowledged writes a switch may have lost.
 *
 * @param kind whether any may be lost
 * @param maxMillis the longest period of lost writes, in ms; 0 unless the kind is {@code BOUNDED} by a time limit
 * @param missing a position that the old primary reported and the new one lacks, abbreviated; empty if none is known
 */
public record DataLoss(Kind kind, long maxMillis, String missing) {
    /** No acknowledged write is lost. */
    public static final DataLoss NONE = new DataLoss(Kind.NONE, 0, "");

    /** Any acknowledged write may be lost. */
    public static final DataLoss UNKNOWN = new DataLoss(Kind.UNKNOWN, 0, "");

    /** Whether acknowledged writes may be lost, from the best case to the worst. */
    public enum Kind {
        /** The new primary has every acknowledged write. */
        NONE,
        /**
         * The latest writes may be lost, within the lag limits of the group's policy or the persistence of a server.
         */
        BOUNDED,
        /** Writes may be lost, and no limit is known. */
        UNKNOWN;

        /** The name in lower case, for hooks and metrics. */
        public String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /**
     * A loss within a limit.
     *
     * @param maxMillis 0 if the limit is a number of transactions
     */
    public static DataLoss bounded(long maxMillis) {
        return new DataLoss(Kind.BOUNDED, maxMillis, "");
    }

    /** True if any acknowledged write may be lost. */
    public boolean mayLoseWrites() {
        return kind != Kind.NONE;
    }

    /** This loss and a later one together. */
    public DataLoss plus(DataLoss later) {
        if (!mayLoseWrites() || !later.mayLoseWrites()) {
            return mayLoseWrites() ? this : later;
        }
        return new DataLoss(
                kind.compareTo(later.kind) > 0 ? kind : later.kind,
                maxMillis > 0 && later.maxMillis > 0 ? maxMillis + later.maxMillis : 0,
                missing.isEmpty() ? later.missing : missing);
    }

    /** The loss as a phrase for operators. */
    public String describe() {
        String extent = switch (kind) {
            case NONE -> "none";
            case BOUNDED -> maxMillis > 0 ? "at most " + maxMillis + " ms of writes" : "within the lag limit";
            case UNKNOWN -> "acknowledged writes may be lost";
        };
        return missing.isEmpty() ? extent : extent + "; at least " + missing;
    }
}
