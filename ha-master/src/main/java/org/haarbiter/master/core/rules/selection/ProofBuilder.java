package org.haarbiter.master.core.rules.selection;

import java.util.List;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.model.Proof.Basis;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.Policy;

/** Computes what the selection of a primary may lose. Every {@link Proof} is built here. Stateless. */
public final class ProofBuilder {
    private ProofBuilder() {}

    /**
     * The proof for a selection.
     *
     * @param loss what this selection may lose. That of any switch that this one has superseded is added
     */
    public static Proof of(GroupSnapshot snapshot, Basis basis, DataLoss loss, String explanation) {
        DataLoss earlier = snapshot.adopted().lossSoFar();
        boolean understated = earlier.mayLoseWrites() && !loss.mayLoseWrites();
        return new Proof(
                basis,
                earlier.plus(loss),
                explanation + (understated ? "; but an earlier step of this failover may have lost writes" : ""));
    }

    /** The proof for a candidate that has every write that the old primary logged and acknowledged. */
    public static Proof complete(GroupSnapshot snapshot, Basis basis, String explanation) {
        Proof proof = reassess(snapshot, of(snapshot, basis, DataLoss.NONE, explanation));
        return basis == Basis.OWN_HISTORY ? unlessRestored(snapshot, proof) : proof;
    }

    /**
     * The proof for the old primary, unless it may have been restored. Replicas for which no commit waits cannot rule
     * that out.
     */
    private static Proof unlessRestored(GroupSnapshot snapshot, Proof proof) {
        ReceivedReport primary = snapshot.reportOf(snapshot.adopted().primary());
        return primary != null
                        && !snapshot.adopted().commitsWait()
                        && RestoreCheck.mayBeRestored(snapshot, primary, List.of())
                ? new Proof(
                        proof.basis(),
                        DataLoss.UNKNOWN,
                        proof.explanation() + ", unless it was restored from a snapshot")
                : proof;
    }

    /** The proof, with what the old primary has reported of its log by now. */
    static Proof reassess(GroupSnapshot snapshot, Proof proof) {
        return proof.loss().kind() == DataLoss.Kind.UNKNOWN || !hasBrokenLog(snapshot)
                ? proof
                : new Proof(
                        proof.basis(),
                        DataLoss.UNKNOWN,
                        proof.explanation() + "; but the log of "
                                + snapshot.adopted().primary() + " was reset, closed or restored");
    }

    /**
     * The proof, unless a filter may have kept rows of the old primary out of its log. Positions do not show that. A
     * candidate with a filter needs an operator, who accepts the loss.
     */
    static Proof unlessFiltered(GroupSnapshot snapshot, ReceivedReport candidate, Proof proof) {
        String primary = snapshot.adopted().primary();
        return proof.loss().kind() == DataLoss.Kind.UNKNOWN
                        || candidate.report().member().equals(primary)
                        || !hasFilter(snapshot)
                ? proof
                : new Proof(
                        proof.basis(),
                        DataLoss.UNKNOWN,
                        proof.explanation() + "; but " + primary + " has a replication filter, so rows may be missing");
    }

    private static boolean hasFilter(GroupSnapshot snapshot) {
        ReceivedReport primary = snapshot.reportOf(snapshot.adopted().primary());
        return primary != null
                && primary.report().checks().blockers().stream()
                        .anyMatch(blocker -> blocker.code() == ProblemCode.REPLICATION_FILTER);
    }

    /** The proof for a candidate that discards these received transactions, if there are any. */
    static Proof dropping(Proof proof, Position dropped) {
        return dropped.isEmpty()
                ? proof
                : new Proof(
                        Basis.OPERATOR,
                        new DataLoss(DataLoss.Kind.UNKNOWN, 0, dropped.abbreviated()),
                        proof.explanation() + "; but it cannot apply " + dropped.abbreviated());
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
                : snapshot.adopted().lossSoFar().mayLoseWrites()
                        ? "no further write is lost"
                        : hasFilter(snapshot) ? "no logged write is lost" : "lossless";
        return of(
                snapshot,
                basis,
                hasBrokenLog(snapshot) ? DataLoss.UNKNOWN : DataLoss.NONE,
                guarantee + ": " + evidence);
    }

    /** True if the old primary may have acknowledged writes that it never sent to a replica. */
    private static boolean hasBrokenLog(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (group.phase() instanceof Phase.Sealing sealing && sealing.trigger() == Trigger.PRIMARY_RESET) {
            return true;
        }
        // A process that went back in time, as in a reverted virtual machine, reuses positions. A stream is replayed.
        return primary != null
                && (!primary.data().isValid()
                        || (primary.data().lostAppliedTransactions()
                                && !primary.wasRestarted(group)
                                && !group.protocol().streamed()));
    }

    /**
     * The proof for a candidate that may lack the latest writes. With bounded durability, it must be within the lag
     * limits.
     */
    static Proof lagging(GroupSnapshot snapshot, Basis basis, ReceivedReport candidate, String explanation) {
        Policy policy = snapshot.adopted().policy();
        boolean bounded =
                policy.durability() == Durability.BOUNDED && basis != Basis.OPERATOR && !hasBrokenLog(snapshot);
        DataLoss limit = bounded ? DataLoss.bounded(snapshot.lossBound().maxLagMillis()) : DataLoss.UNKNOWN;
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
        DataLoss loss = lostMillis == 0 ? DataLoss.NONE : DataLoss.bounded(lostMillis);
        return unlessRestored(snapshot, of(snapshot, Basis.LEAST_LOSS, loss, explanation));
    }

    /** The proof for the best of members that may all have lost writes. */
    static Proof unbounded(GroupSnapshot snapshot, Basis basis, String explanation) {
        return of(snapshot, basis, DataLoss.UNKNOWN, explanation);
    }
}
