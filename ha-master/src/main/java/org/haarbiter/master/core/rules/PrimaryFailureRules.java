package org.haarbiter.master.core.rules;

import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.HighWaterMarks;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.failover.FailoverInitiator;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Trigger;

/** The rules that detect a failed primary whose agent is reachable. Stateless. */
final class PrimaryFailureRules {
    private PrimaryFailureRules() {}

    /** {@link Rule#PRIMARY_DEAD}. */
    static Verdict checkDead(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (primary == null || !snapshot.isFresh(group.primary()) || !snapshot.primaryExited()) {
            return new Skip("the process of " + group.primary() + " is not known to have exited");
        }
        return FailoverInitiator.startIfReady(snapshot, Trigger.PRIMARY_DEAD, primary.describeExit());
    }

    /** {@link Rule#PRIMARY_RESTARTED}. */
    static Verdict checkRestarted(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (primary == null || !snapshot.primaryRestarted()) {
            return new Skip(group.primary() + " was not restarted");
        }
        if (snapshot.isInState(ServerState.RUNNING, group.primary())) {
            return FailoverInitiator.startOrQueue(
                    snapshot, Trigger.PRIMARY_RESTARTED, group.primary() + " was restarted and is fenced");
        }
        if (!snapshot.isInState(ServerState.UNKNOWN, group.primary())) {
            return new Skip(group.primary() + " was restarted, but is not running yet");
        }
        // The new process gets no lease, and its agent cannot promote it, so the exit of the old one remains a failure.
        // Any process may be unknown until it has answered its first probe.
        String cause = group.primary() + " was restarted, and its agent cannot manage it: "
                + primary.report().detail();
        long untilNanos = primary.sinceNanos(MemberClock.STATE) + snapshot.heartbeatTimeoutNanos(group.primary());
        return snapshot.nowNanos() < untilNanos
                ? new Block(cause + "; waiting for its next probes", false, untilNanos)
                : FailoverInitiator.startIfReady(snapshot, Trigger.PRIMARY_RESTARTED, cause);
    }

    /** {@link Rule#PRIMARY_RESET}. */
    static Verdict checkReset(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (primary != null && wasRolledBack(snapshot, primary)) {
            return FailoverInitiator.startIfReady(
                    snapshot,
                    Trigger.PRIMARY_RESET,
                    group.primary() + " has less data than it reported before, as after a restore from a snapshot");
        }
        return primary == null
                        || primary.data().isValid()
                        // The agent of a MySQL or MariaDB server may have fenced it already.
                        || !(group.protocol().gtidBased()
                                ? !primary.wasRestarted(group)
                                : primary.report().writableEpoch() == group.epoch())
                ? new Skip("the log of " + group.primary() + " was not reset or closed")
                : FailoverInitiator.startIfReady(
                        snapshot,
                        Trigger.PRIMARY_RESET,
                        "the log of " + group.primary()
                                + " was reset or closed: replicas would miss its new transactions");
    }

    /**
     * True if the writable primary went back in time without a restart, as when a virtual machine is reverted with its
     * memory. The probe must be later than the mark, or a delayed heartbeat would trigger this. A stream consumer gets
     * the missing writes again.
     */
    private static boolean wasRolledBack(GroupSnapshot snapshot, ReceivedReport primary) {
        HighWaterMarks.Mark mark = primary.data().missedMark();
        return mark != null
                && primary.data().lostAppliedTransactions()
                && !snapshot.adopted().protocol().streamed()
                && primary.report().writableEpoch() == snapshot.adopted().epoch()
                && snapshot.probedAfter(mark.arrivedNanos(), primary);
    }

    /** {@link Rule#PRIMARY_HUNG}. */
    static Verdict checkHung(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (primary == null || !snapshot.isInState(ServerState.HUNG, group.primary())) {
            return new Skip(group.primary() + " is not hung");
        }
        long pausedSinceNanos = Math.min(
                primary.sinceNanos(MemberClock.STATE),
                primary.arrivedNanos() - snapshot.positions().pausedNanos());
        // The fence then gives the server the rest of its lease.
        return FailoverInitiator.startUnlessPaused(
                snapshot,
                Trigger.PRIMARY_HUNG,
                group.primary() + " is hung: " + primary.report().detail(),
                pausedSinceNanos + Nanos.ofMillis(snapshot.settings().maxPauseMillis(group)),
                Nanos.ofMillis(snapshot.settings().leaseMillis()));
    }
}
