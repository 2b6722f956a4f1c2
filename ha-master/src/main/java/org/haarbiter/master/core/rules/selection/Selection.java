package org.haarbiter.master.core.rules.selection;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.rules.acks.IsolationCheck;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.jspecify.annotations.Nullable;

/**
 * The input of the steps that select a primary in a failover.
 *
 * @param sealing the phase, without an operator's target once that has timed out
 * @param sealed the replicas that are sealed at this epoch
 * @param unsealed the names of the running replicas that are not sealed yet
 */
record Selection(GroupSnapshot snapshot, Phase.Sealing sealing, List<ReceivedReport> sealed, List<String> unsealed) {

    static Selection of(GroupSnapshot snapshot, Phase.Sealing original) {
        Group group = snapshot.adopted();
        // A target that an operator named gets the drain timeout. After that any candidate is accepted, because the
        // group has no writable primary. If data loss was accepted for the target, the switch waits as long as it is
        // running.
        String target = original.target();
        Phase.CatchUp catchUp = original.catchUp();
        long targetMillis = catchUp == null
                ? snapshot.settings().waits().drainTimeoutMillis()
                : group.policy().promotion().catchUpTimeoutMillis();
        boolean targetTimedOut = target != null
                && !(original.acceptDataLoss() && snapshot.isInState(ServerState.RUNNING, target))
                && snapshot.phaseNanos() >= Nanos.ofMillis(targetMillis);
        List<ReceivedReport> sealed = new ArrayList<>();
        List<String> unsealed = new ArrayList<>();
        for (Member replica : group.replicas()) {
            ReceivedReport lastReport = snapshot.reportOf(replica.name());
            if (lastReport != null && lastReport.report().sealedEpoch() == group.epoch()) {
                sealed.add(lastReport);
            } else if (snapshot.isInState(ServerState.RUNNING, replica.name())
                    // An asynchronous replica is often lost with the primary's site, and the proof does not need it.
                    && (group.isInSyncSet(replica.name()) || !snapshot.isSilent(replica.name()))) {
                unsealed.add(replica.name());
            }
        }
        return new Selection(
                snapshot,
                targetTimedOut ? new Phase.Sealing(original.trigger(), null, false, catchUp) : original,
                sealed,
                unsealed);
    }

    Group group() {
        return snapshot.adopted();
    }

    /** True if sealed replicas must prove the selection. They also stop the old primary, so it need not be fenced. */
    boolean isByAcks() {
        return group().isLosslessByAcks() && !sealing.acceptDataLoss();
    }

    /** The evidence that the old primary is not writable; null if there is none. */
    @Nullable
    String fenceProof() {
        return OldPrimaryFenceCheck.fenceProof(snapshot);
    }

    /** The old primary, if it still has every acknowledged write and the switch may end with it; otherwise null. */
    @Nullable
    ReceivedReport oldPrimary() {
        return requiresOtherPrimary() ? null : LosslessProof.eligibleOldPrimary(snapshot, sealed);
    }

    /** Those of the members that may be promoted. */
    List<ReceivedReport> eligible(List<ReceivedReport> members) {
        return members.stream()
                .filter(member -> CandidateFilter.isEligible(snapshot, member, sealing))
                .toList();
    }

    /** Selects the candidate. */
    Fire select(ReceivedReport candidate, Proof proof) {
        return SelectionEntry.select(snapshot, candidate, candidate.received(), sealed, proof);
    }

    /** Selects the candidate, without what it cannot apply if an operator has accepted data loss. */
    Fire selectApplicable(ReceivedReport candidate, Proof proof) {
        Position target = targetPosition(candidate);
        return SelectionEntry.select(
                snapshot,
                candidate,
                target,
                sealed,
                ProofBuilder.dropping(proof, candidate.received().minus(target)));
    }

    /**
     * The position that the candidate must apply before it becomes writable. Transactions that it cannot apply are
     * dropped if an operator has accepted data loss. An unavailable virtual IP does not prevent applying them.
     */
    private Position targetPosition(ReceivedReport candidate) {
        MemberReport report = candidate.report();
        return sealing.acceptDataLoss()
                        && !report.applying()
                        && report.checks().blockers().stream()
                                .anyMatch(blocker -> blocker.code() != ProblemCode.VIRTUAL_IP_UNAVAILABLE)
                ? candidate.applied()
                : candidate.received();
    }

    /**
     * True while the old primary must not be promoted again, because the switch is meant to replace it and a replica
     * may just be slow. A replica that is trying to reconnect to its source can take seconds to seal.
     */
    boolean requiresOtherPrimary() {
        boolean sealPending = !unsealed.isEmpty();
        RuleSettings settings = snapshot.settings();
        if (sealing.trigger() == Trigger.PRIMARY_ISOLATED) {
            return sealPending && snapshot.phaseNanos() < Nanos.ofMillis(IsolationCheck.CONFIRMATION_MILLIS);
        }
        int timeoutMillis = Math.max(
                settings.heartbeatTimeoutMillis(),
                sealPending ? settings.waits().drainTimeoutMillis() : 0);
        return sealing.trigger() == Trigger.MANUAL
                && sealing.target() == null
                && snapshot.phaseNanos() < Nanos.ofMillis(timeoutMillis);
    }

    String noCandidateReason() {
        return sealed.isEmpty()
                ? "no replica is sealed"
                : "no sealed, electable and reachable replica has all transactions of the others";
    }
}
