package org.haarbiter.master.core.rules.selection;

import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.rules.acks.UnmanagedAcksRule;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries;
import org.jspecify.annotations.Nullable;

/**
 * Lets preferred replicas catch up from the most advanced one during a failover. A catch-up starts only once the
 * donor's position is proved to satisfy the group's durability, and selects only a sealed member that has this
 * position. A preference can therefore cost time, but no data. Stateless.
 */
public final class FailoverCatchUp {

    private FailoverCatchUp() {}

    /**
     * Starts a catch-up; null if none is needed or possible.
     *
     * @param proved the sealed replicas whose positions satisfy the group's durability, whether eligible or not
     * @param proof why they do
     */
    static @Nullable Fire start(
            GroupSnapshot snapshot,
            Phase.Sealing sealing,
            List<ReceivedReport> sealed,
            List<ReceivedReport> proved,
            Proof proof) {
        Group group = snapshot.adopted();
        if (group.protocol().streamed() || timeoutMillis(snapshot) == 0) {
            return null;
        }
        ReceivedReport fallback = bestEligible(snapshot, sealing, proved);
        Phase.CatchUp previous = sealing.catchUp();
        List<ReceivedReport> preferred = preferredTo(snapshot, sealing, fallback, sealed);
        if (preferred.isEmpty() || (previous != null && fallback != null)) {
            return null;
        }
        ReceivedReport donor = fallback != null ? fallback : ineligibleDonor(snapshot, proved, previous);
        if (donor == null) {
            return null;
        }
        List<ReceivedReport> behind = preferred.stream()
                .filter(replica -> donor.received().covers(replica.received())
                        && replica.catchUpBlocker(donor, snapshot.adopted()) == null
                        // Only the sync set sends acks, even to a donor: that may be the primary before the replica
                        // gets another goal.
                        && (group.isInSyncSet(replica.report().member()) || !replica.needsAcksToRefetch(donor, group)))
                .toList();
        if (behind.isEmpty()) {
            return null;
        }
        TreeSet<String> replicas = new TreeSet<>(previous == null ? List.of() : previous.replicas());
        boolean added = replicas.addAll(names(behind));
        String donorName = donor.report().member();
        if (!added && previous != null && previous.donor().equals(donorName)) {
            return null;
        }
        String first = CandidateRanking.preferred(snapshot, behind).report().member();
        String reason = String.join(", ", names(behind)) + " must first catch up from " + donorName
                + CandidateRanking.describePreference(snapshot, first);
        Phase.CatchUp catchUp = new Phase.CatchUp(donorName, donor.received().toString(), replicas, proof);
        return new Fire(
                new SwitchEntries.CatchUpStarted(
                        group.name(), group.epoch(), catchUp, sealing.target(), reason, snapshot.timestampMillis()),
                reason);
    }

    /** The verdict during a catch-up; null if it cannot produce a candidate, so that the normal selection applies. */
    static @Nullable Verdict check(
            GroupSnapshot snapshot, Phase.Sealing sealing, Phase.CatchUp catchUp, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        List<Position> position = List.of(group.protocol().parse(catchUp.position()));
        boolean outsideAcks = UnmanagedAcksRule.proofGap(snapshot) != null
                || LosslessProof.outOfSyncAndAhead(snapshot, position) != null;
        if (isRefuted(group, catchUp, outsideAcks)) {
            return null;
        }
        List<ReceivedReport> proved = PositionComparison.mostAdvanced(snapshot, sealed).stream()
                .filter(replica -> hasPosition(snapshot, replica, catchUp))
                .toList();
        ReceivedReport best = bestEligible(snapshot, sealing, proved);
        Fire restart = start(snapshot, sealing, sealed, proved, catchUp.proof());
        if (restart != null) {
            return restart;
        }
        boolean donorAvailable = snapshot.sealedReport(catchUp.donor()) != null;
        List<ReceivedReport> replicas = snapshot.reports().values().stream()
                .filter(replica -> catchUp.replicas().contains(replica.report().member())
                        && group.members().containsKey(replica.report().member())
                        && (donorAvailable || hasPosition(snapshot, replica, catchUp) || !sealed.contains(replica)))
                .toList();
        String awaited = String.join(", ", names(preferredTo(snapshot, sealing, best, replicas)));
        if (!awaited.isEmpty() && snapshot.phaseNanos() < Nanos.ofMillis(timeoutMillis(snapshot))) {
            return new Block("waiting up to " + timeoutMillis(snapshot) + " ms for " + awaited + " to catch up from "
                    + catchUp.donor());
        }
        String timeout =
                awaited + " did not catch up from " + catchUp.donor() + " within " + timeoutMillis(snapshot) + " ms";
        if (best == null) {
            best = oldPrimary(snapshot, sealing, catchUp, sealed);
        }
        if (best != null) {
            String outcome = !awaited.isEmpty()
                    ? timeout
                    : catchUp.replicas().contains(best.report().member())
                            ? "it caught up from " + catchUp.donor()
                            : "the catch-up of " + String.join(", ", catchUp.replicas()) + " was abandoned";
            return SelectionEntry.select(
                    snapshot,
                    best,
                    best.received(),
                    sealed,
                    ProofBuilder.reassess(snapshot, catchUp.proof()).append("; " + outcome));
        }
        return awaited.isEmpty() || !donorAvailable
                ? null
                : new Block(
                        timeout + ", and no other member may be promoted automatically; the catch-up continues",
                        RecoveryAdvice.overridePolicy(snapshot, proved));
    }

    /**
     * True if writes have become known since the proof that no sealed replica need have: cancelled commits, or those
     * that a server outside the sync set has acknowledged.
     */
    private static boolean isRefuted(Group group, Phase.CatchUp catchUp, boolean outsideAcks) {
        return catchUp.proof().basis() == Proof.Basis.SEALED_QUORUM
                && (!group.protocol().parse(catchUp.position()).covers(group.parsedMinPosition()) || outsideAcks);
    }

    /** The donor from which this member must replicate now; null if it must be sealed. */
    public static @Nullable Member source(
            Group group,
            Phase.CatchUp catchUp,
            ReceivedReport replica,
            Map<String, ReceivedReport> reports,
            RuleSettings settings) {
        ReceivedReport donor = reports.get(catchUp.donor());
        Position position = group.protocol().parse(catchUp.position());
        if (donor == null
                || !catchUp.replicas().contains(replica.report().member())
                || replica.received().covers(position)
                || isRefuted(
                        group, catchUp, !group.primaryTerm().unmanagedAcks().isEmpty())) {
            return null;
        }
        boolean donorAvailable = donor.report().state() == ServerState.RUNNING
                && donor.report().sealedEpoch() == group.epoch()
                && donor.received().covers(position)
                && replica.arrivedNanos() - donor.arrivedNanos() < Nanos.ofMillis(settings.heartbeatTimeoutMillis());
        // A source sends only what it has applied, and MariaDB rejects a replica that is ahead of that.
        boolean tooEarly = replica.report().sealedEpoch() == group.epoch()
                && !donor.applied().covers(replica.received());
        return donorAvailable && !tooEarly ? group.members().get(catchUp.donor()) : null;
    }

    /** Model rule: {@code CATCH_UP_KEEPS_POSITION}. */
    private static boolean hasPosition(GroupSnapshot snapshot, ReceivedReport member, Phase.CatchUp catchUp) {
        return member.received().covers(snapshot.adopted().protocol().parse(catchUp.position()))
                && !member.mayBeClone(snapshot.adopted());
    }

    /** The old primary, if it is back with all of the donor's transactions. */
    private static @Nullable ReceivedReport oldPrimary(
            GroupSnapshot snapshot, Phase.Sealing sealing, Phase.CatchUp catchUp, List<ReceivedReport> sealed) {
        ReceivedReport primary = snapshot.sealedReport(snapshot.adopted().primary());
        return primary != null
                        && primary.isFenced(snapshot.adopted().epoch())
                        && hasPosition(snapshot, primary, catchUp)
                        && PositionComparison.coversAll(snapshot, primary.received(), sealed)
                        && CandidateFilter.isEligibleAgain(snapshot, primary, sealing)
                ? primary
                : null;
    }

    /**
     * A donor among members that may not be promoted; preferably the current one. It must not spread errant
     * transactions.
     */
    private static @Nullable ReceivedReport ineligibleDonor(
            GroupSnapshot snapshot, List<ReceivedReport> proved, Phase.@Nullable CatchUp previous) {
        Group group = snapshot.adopted();
        ReceivedReport donor = null;
        for (ReceivedReport replica : proved) {
            String name = replica.report().member();
            boolean usable = snapshot.isInState(ServerState.RUNNING, name)
                    && !group.isOutOfService(name)
                    && EligibilityCheck.unconfirmedAddress(snapshot, name) == null
                    && EligibilityCheck.promotionBlocker(snapshot, group.member(name)) == null
                    && group.committedPart(replica.received()).covers(replica.received())
                    && (previous == null || hasPosition(snapshot, replica, previous));
            if (usable
                    && (donor == null || (previous != null && previous.donor().equals(name)))) {
                donor = replica;
            }
        }
        return donor;
    }

    private static @Nullable ReceivedReport bestEligible(
            GroupSnapshot snapshot, Phase.Sealing sealing, List<ReceivedReport> replicas) {
        List<ReceivedReport> eligible = preferredTo(snapshot, sealing, null, replicas);
        return eligible.isEmpty() ? null : CandidateRanking.best(snapshot, eligible);
    }

    /** The eligible replicas that are preferred to the other member; all eligible ones if that is null. */
    private static List<ReceivedReport> preferredTo(
            GroupSnapshot snapshot,
            Phase.Sealing sealing,
            @Nullable ReceivedReport other,
            List<ReceivedReport> replicas) {
        return replicas.stream()
                .filter(replica -> (other == null || CandidateRanking.isPreferredTo(snapshot, replica, other))
                        && CandidateFilter.isEligible(snapshot, replica, sealing))
                .toList();
    }

    private static List<String> names(List<ReceivedReport> members) {
        return members.stream().map(member -> member.report().member()).toList();
    }

    private static long timeoutMillis(GroupSnapshot snapshot) {
        return snapshot.adopted().policy().promotion().catchUpTimeoutMillis();
    }
}
