package org.haarbiter.master.core.rules;

import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.Verdict.Block;
import org.haarbiter.master.core.rules.Verdict.Fire;
import org.haarbiter.master.core.rules.Verdict.Skip;
import org.haarbiter.master.core.state.Detection;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries.PreparationAborted;
import org.haarbiter.master.core.state.SwitchEntries.SwitchStarted;

/** The preparation phase of a switchover, in which the primary is still writable. */
final class CatchUpRules {
    /** A switchover candidate with at most this lag, in ms, catches up within the drain timeout. */
    static final long MAX_LAG_MILLIS = 1_000;

    /** {@link Rule#PREPARE}. */
    static Verdict check(GroupSnapshot snapshot) {
        return snapshot.adopted().phase() instanceof Phase.Preparing preparing
                ? check(snapshot, preparing)
                : new Skip("no switchover is being prepared");
    }

    private static Verdict check(GroupSnapshot snapshot, Phase.Preparing preparing) {
        Group group = snapshot.adopted();
        String failureReason = FailoverInitiator.failureReason(snapshot);
        if (failureReason != null) {
            return abort(snapshot, group.primary() + " failed during the preparation: " + failureReason);
        }
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (primary != null && primary.hasAcksDrift(group)) {
            // Only a steady group logs the drift, and until then a failover would rely on acks that are not required.
            return abort(snapshot, "the settings of " + group.primary() + " were changed externally");
        }
        String candidate = preparing.candidate();
        ReceivedReport lastReport = snapshot.reportOf(candidate);
        if (lastReport == null || !snapshot.isInState(ServerState.RUNNING, candidate)) {
            return abort(
                    snapshot,
                    lastReport == null
                            ? candidate + " has not reported"
                            : candidate + " is " + snapshot.describe(candidate, lastReport));
        }
        String addressProblem = EligibilityCheck.unconfirmedAddress(snapshot, candidate);
        if (addressProblem != null) {
            return abort(snapshot, candidate + " cannot be promoted: " + addressProblem);
        }
        String veto = snapshot.observations().hookVeto();
        if (veto != null && !veto.isEmpty()) {
            return abort(snapshot, veto);
        }
        boolean timedOut = snapshot.phaseNanos()
                >= Nanos.ofMillis(snapshot.settings().waits().drainTimeoutMillis());
        MemberReport report = lastReport.report();
        boolean nearlyCaughtUp = lastReport.isReplicating() && report.lagMillis() <= MAX_LAG_MILLIS;
        if (!nearlyCaughtUp) {
            String lagMessage = candidate + " is lagging behind " + group.primary() + ": "
                    + (lastReport.isReplicating() ? report.lagMillis() + " ms" : "its replication is stopped");
            return timedOut
                    ? abort(
                            snapshot,
                            lagMessage + " after " + snapshot.settings().waits().drainTimeoutMillis() + " ms")
                    : new Block(lagMessage);
        }
        String repointedReplica = preparing.repointedReplica();
        boolean repointed =
                repointedReplica == null || replicatesFrom(snapshot, repointedReplica, group.member(candidate));
        if (!repointed && !timedOut) {
            return new Block(repointedReplica + " is being repointed to " + candidate);
        }
        if (repointedReplica != null && repointed && !hasCaughtUp(snapshot, repointedReplica) && !timedOut) {
            return new Block(
                    repointedReplica + " replicates from " + candidate + ", but has not yet reached the position that "
                            + group.primary() + " had at the time of repointing");
        }
        int hookMillis = snapshot.settings().hooks().switchoverMillis();
        if (hookMillis > 0 && veto == null) {
            return snapshot.phaseNanos() < Nanos.ofMillis(hookMillis)
                    ? new Block("the pre-switch hook has not finished yet")
                    : abort(snapshot, "the pre-switch hook did not finish within " + hookMillis + " ms");
        }
        String evidence = candidate + " is nearly caught up"
                + (repointedReplica == null
                        ? ""
                        : repointed
                                ? ", " + repointedReplica + " replicates from it"
                                : ", " + repointedReplica + " is not repointed yet");
        return new Fire(
                new SwitchStarted(
                        group.name(),
                        group.epoch(),
                        preparing.trigger(),
                        true,
                        candidate,
                        repointed ? repointedReplica : null,
                        false,
                        0,
                        snapshot.settings().hooks().hasAfterHook(),
                        preparing.actor(),
                        preparing.reason(),
                        Detection.NONE,
                        snapshot.evidence(),
                        snapshot.timestampMillis()),
                "draining " + group.primary() + ": " + evidence);
    }

    private static boolean replicatesFrom(GroupSnapshot snapshot, String replica, Member source) {
        ReceivedReport lastReport = snapshot.reportOf(replica);
        return lastReport != null
                && snapshot.isInState(ServerState.RUNNING, replica)
                && lastReport.report().receiving()
                && source.address().equals(lastReport.report().source());
    }

    /**
     * True if the repointed replica has caught up. Its new source first scans its log for the start position, which
     * takes seconds with gigabytes of log. The first write after the switch would wait that long for its ack.
     */
    private static boolean hasCaughtUp(GroupSnapshot snapshot, String repointedReplica) {
        ReceivedReport lastReport = snapshot.reportOf(repointedReplica);
        return lastReport != null
                && snapshot.positions().caughtUpNanos(lastReport.received())
                        >= lastReport.since().sourceNanos();
    }

    private static Fire abort(GroupSnapshot snapshot, String cause) {
        Group group = snapshot.adopted();
        return new Fire(new PreparationAborted(group.name(), group.epoch(), cause, snapshot.timestampMillis()), cause);
    }
}
