package org.haarbiter.master.core.rules;

import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.model.Proof.Basis;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.Trigger;

/** Computes what the selection of a primary may lose. Every {@link Proof} is built here. Stateless. */
final class ProofBuilder {
    private ProofBuilder() {}

    /**
     * The proof for a selection.
     *
     * @param loss what this selection may lose. That of any switch that this one has superseded is added
     */
    static Proof of(GroupSnapshot snapshot, Basis basis, DataLoss loss, String explanation) {
        DataLoss earlier = snapshot.adopted().lossSoFar();
        boolean understated = earlier.mayLoseWrites() && !loss.mayLoseWrites();
        return new Proof(
                basis,
                earlier.plus(loss),
                explanation + (understated ? "; but an earlier step of this failover may have lost writes" : ""));
    }

    /** The proof for a candidate that has every write that the old primary logged and acknowledged. */
    static Proof complete(GroupSnapshot snapshot, Basis basis, String explanation) {
        return of(snapshot, basis, hasBrokenLog(snapshot) ? DataLoss.UNKNOWN : DataLoss.NONE, explanation);
    }

    /** The proof for an old primary that has lost nothing. */
    static Proof ownHistory(GroupSnapshot snapshot) {
        return complete(snapshot, Basis.OWN_HISTORY, "its data still contains every write it acknowledged");
    }

    /** Like {@link #complete}, with an explanation that begins with the guarantee. */
    static Proof lossless(GroupSnapshot snapshot, Basis basis, String evidence) {
        String guarantee = hasBrokenLog(snapshot)
                ? "writes that " + snapshot.adopted().primary()
                        + " acknowledged since its log was reset, closed or restored may be lost (after a reset,"
                        + " a rebuild exports them to a file); no earlier write is lost"
                : snapshot.adopted().lossSoFar().mayLoseWrites() ? "no further write is lost" : "lossless";
        return complete(snapshot, basis, guarantee + ": " + evidence);
    }

    /** True if the old primary may have acknowledged writes that it never sent to a replica. */
    private static boolean hasBrokenLog(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        return (group.phase() instanceof Phase.Sealing sealing && sealing.trigger() == Trigger.PRIMARY_RESET)
                || (primary != null && !primary.data().isValid());
    }

    /** The proof for a candidate that may lack the latest writes. With bounded durability, it must be within the lag limits. */
    static Proof lagging(GroupSnapshot snapshot, Basis basis, ReceivedReport candidate, String explanation) {
        Policy policy = snapshot.adopted().policy();
        boolean bounded =
                policy.durability() == Durability.BOUNDED && basis != Basis.OPERATOR && !hasBrokenLog(snapshot);
        DataLoss limit = bounded ? DataLoss.bounded(policy.maxLagMillis()) : DataLoss.UNKNOWN;
        ReceivedReport primary = snapshot.reportOf(snapshot.adopted().primary());
        Position missing = primary == null ? null : primary.received().minus(candidate.received());
        return missing == null || missing.isEmpty()
                ? of(snapshot, basis, limit, explanation)
                : of(
                        snapshot,
                        basis,
                        new DataLoss(limit.kind(), limit.maxMillis(), missing.abbreviated()),
                        explanation + "; lost at least " + missing.abbreviated());
    }

    /**
     * The proof for a restarted primary.
     *
     * @param lostMillis its agent's upper bound on what the restart has lost; 0 or more
     */
    static Proof restarted(GroupSnapshot snapshot, long lostMillis, String explanation) {
        return of(
                snapshot,
                Basis.LEAST_LOSS,
                lostMillis == 0 ? DataLoss.NONE : DataLoss.bounded(lostMillis),
                explanation);
    }

    /** The proof for the best of members that may all have lost writes. */
    static Proof unbounded(GroupSnapshot snapshot, Basis basis, String explanation) {
        return of(snapshot, basis, DataLoss.UNKNOWN, explanation);
    }
}
