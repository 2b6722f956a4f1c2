package org.haarbiter.member.migration.core;

/**
 * The state of a migration, which all instances share.
 *
 * @param epoch increases by one with each change. Every write carries it, and a database rejects those below its fence
 * @param term the epoch in which the authority last changed
 * @param readPercent the share of reads that the shards serve, 0 to 100
 * @param paused whether the copy, the comparison and steps forward are suspended; writes are still mirrored
 */
public record MigrationState(long epoch, long term, MigrationPhase phase, int readPercent, boolean paused) {
    /** The state before the first command. */
    public static final MigrationState INITIAL = new MigrationState(0, 0, MigrationPhase.LEGACY, 0, false);

    /** The state after one step forward. Throws {@link MigrationException} if the migration is complete. */
    public MigrationState next() {
        return switch (phase) {
            case LEGACY -> to(MigrationPhase.DUAL_WRITE, 0);
            case DUAL_WRITE -> to(MigrationPhase.COPY, 0);
            case COPY -> to(MigrationPhase.COMPARE, 0);
            case COMPARE -> shiftReads(1);
            case SHIFT_READS ->
                readPercent == 100
                        ? to(MigrationPhase.HOLD_LEGACY, 100)
                        : shiftReads(readPercent < 10 ? 10 : readPercent < 50 ? 50 : 100);
            case HOLD_LEGACY -> to(MigrationPhase.HOLD_SHARDS, 100);
            case HOLD_SHARDS -> to(MigrationPhase.CUT_OVER, 100);
            case CUT_OVER, REVERSE_COMPARE, REVERSE_COPY -> to(MigrationPhase.COMPLETE, 100);
            case COMPLETE -> throw new MigrationException("The migration is already complete.");
        };
    }

    /** The state after one step back. Throws {@link MigrationException} if the migration has not begun. */
    public MigrationState back() {
        return switch (phase) {
            case LEGACY -> throw new MigrationException("The migration has not begun, so there is nothing to undo.");
            case DUAL_WRITE -> to(MigrationPhase.LEGACY, 0);
            case COPY -> to(MigrationPhase.DUAL_WRITE, 0);
            case COMPARE -> to(MigrationPhase.COPY, 0);
            case SHIFT_READS -> to(MigrationPhase.COMPARE, 0);
            case HOLD_LEGACY -> to(MigrationPhase.SHIFT_READS, 100);
            case HOLD_SHARDS -> to(MigrationPhase.HOLD_LEGACY, 100);
            case CUT_OVER -> to(MigrationPhase.HOLD_SHARDS, 100);
            case REVERSE_COMPARE -> to(MigrationPhase.CUT_OVER, 100);
            case REVERSE_COPY -> to(MigrationPhase.REVERSE_COMPARE, 100);
            case COMPLETE -> to(MigrationPhase.REVERSE_COPY, 100);
        };
    }

    /** The state in which the shards serve this share of reads. Throws {@link MigrationException} in other phases. */
    public MigrationState shiftReads(int percent) {
        if (phase != MigrationPhase.COMPARE && phase != MigrationPhase.SHIFT_READS) {
            throw new MigrationException(
                    "The phase must be compare or shift-reads to set the share of reads, got " + phase + ".");
        }
        return to(MigrationPhase.SHIFT_READS, percent);
    }

    /** Whether the shards serve the reads of this member. A larger share includes the members of a smaller one. */
    public boolean shiftsReadsOf(long member) {
        // Fibonacci hashing, because legacy IDs often have patterns in their last digits.
        return ((member * 0x9E3779B97F4A7C15L) >>> 32) % 100 < readPercent;
    }

    /** The same phase in the next epoch. */
    public MigrationState withPaused(boolean value) {
        return new MigrationState(epoch + 1, term, phase, readPercent, value);
    }

    /** Ends a hold without changing the authority. */
    public MigrationState releaseHold() {
        return phase.legacyDecides() ? back() : next();
    }

    /**
     * The token of the bindings that are mirrored to the shards. It changes with the term, so that a late release from
     * an earlier term cannot free an account that was bound again.
     */
    public String bindingToken() {
        return "legacy-" + term;
    }

    private MigrationState to(MigrationPhase target, int percent) {
        boolean sameAuthority = target.legacyDecides() == phase.legacyDecides();
        return new MigrationState(
                epoch + 1, sameAuthority ? term : epoch + 1, target, percent, paused && target.inProgress());
    }
}
