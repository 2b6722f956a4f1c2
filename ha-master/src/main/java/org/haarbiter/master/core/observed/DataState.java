package org.haarbiter.master.core.observed;

import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.MemberReport;
import org.jspecify.annotations.Nullable;

/**
 * How far a member's data can be trusted: its agent's report, combined with what this master has seen of it before.
 *
 * @param validity whether its position describes its data
 * @param completeness whether it has everything that it ever acknowledged
 * @param startVerified false if the server may have started from restored data, and this master has no recent
 *     high-water mark to compare it with
 * @param unreachedMark the member's high-water mark while the member is below it, or its server is not running;
 *     otherwise null
 */
public record DataState(
        DataValidity validity,
        Completeness completeness,
        boolean startVerified,
        HighWaterMarks.@Nullable Mark unreachedMark) {

    /** Whether a member has everything that it ever acknowledged. */
    public enum Completeness {
        /** Neither its agent nor this master knows of a possible loss. */
        COMPLETE,
        /** It may have lost some of it, for example in a restart, and has not caught up since. */
        UNKNOWN,
        /** It has lost transactions that it had only received. */
        LOST_UNAPPLIED,
        /** It has lost transactions that it had applied, as after a restore from an older snapshot. */
        LOST_APPLIED
    }

    /** The state by the agent's report alone. */
    static DataState reportedBy(MemberReport report) {
        Completeness completeness = report.data().historyComplete() ? Completeness.COMPLETE : Completeness.UNKNOWN;
        return new DataState(report.data().validity(), completeness, true, null);
    }

    /** This state for a member that is below its high-water mark. It is incomplete, whatever its agent reports. */
    DataState belowMark(HighWaterMarks.Mark mark, boolean keptApplied) {
        return new DataState(
                validity, keptApplied ? Completeness.LOST_UNAPPLIED : Completeness.LOST_APPLIED, startVerified, mark);
    }

    DataState unverified() {
        return new DataState(validity, completeness, false, unreachedMark);
    }

    /**
     * This state for a member whose server is not running, so that its position may be empty although its data is not.
     */
    DataState awaiting(HighWaterMarks.Mark mark) {
        return new DataState(validity, completeness, startVerified, mark);
    }

    /** The member's high-water mark while the member is known to be below it; otherwise null. */
    public HighWaterMarks.@Nullable Mark missedMark() {
        return completeness == Completeness.LOST_UNAPPLIED || lostAppliedTransactions() ? unreachedMark : null;
    }

    /** True if the position describes the data. No other member is promoted, joins, or is compared. */
    public boolean isValid() {
        return validity == DataValidity.VALID;
    }

    /**
     * True if the member has everything that it ever acknowledged, as far as is known. Only such a replica counts for
     * the lossless proof.
     */
    public boolean isComplete() {
        return completeness == Completeness.COMPLETE;
    }

    /** True if the member is missing transactions that it had applied. */
    public boolean lostAppliedTransactions() {
        return completeness == Completeness.LOST_APPLIED;
    }

    /** True if another member may be rebuilt from this one. */
    public boolean mayBeDonor() {
        return isValid() && startVerified && !lostAppliedTransactions();
    }

    /** True if the member's agent is running a rebuild. */
    public boolean isTransferring() {
        return validity == DataValidity.REBUILDING;
    }
}
