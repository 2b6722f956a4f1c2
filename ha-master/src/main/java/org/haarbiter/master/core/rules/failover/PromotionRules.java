package org.haarbiter.master.core.rules.failover;

import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries.SwitchCompleted;
import org.haarbiter.master.core.state.Trigger;

/** The rules for the promotion of a selected candidate. Stateless. */
public final class PromotionRules {
    private PromotionRules() {}

    /** {@code Rule.COMPLETE}. */
    public static Verdict checkComplete(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        if (!(group.phase() instanceof Phase.Promoting)) {
            return new Skip("no promotion is in progress");
        }
        long writableNanos = snapshot.writableSinceNanos();
        if (writableNanos == Long.MAX_VALUE) {
            return new Skip(group.primary() + " is not writable yet");
        }
        if (snapshot.nowNanos() < snapshot.firstWritesDeadlineNanos()) {
            return new Block(
                    group.primary()
                            + " is writable; logging the completion is deferred until after the first client writes",
                    false,
                    snapshot.firstWritesDeadlineNanos());
        }
        long writableAtMillis = snapshot.timestampMillis() - (snapshot.nowNanos() - writableNanos) / 1_000_000;
        return new Fire(
                new SwitchCompleted(
                        group.name(), group.epoch(), snapshot.observations().phaseMicros(), writableAtMillis),
                group.primary() + " is writable");
    }

    /** {@code Rule.CANDIDATE_LOST}. */
    public static Verdict checkCandidateLost(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        if (!(group.phase() instanceof Phase.Promoting)) {
            return new Skip("no promotion is in progress");
        }
        String failureReason = FailoverInitiator.failureReason(snapshot);
        String unleasedWriter = failureReason == null ? null : snapshot.leases().unleasedWriter();
        if (unleasedWriter != null) {
            return new Block(unleasedWriter);
        }
        if (failureReason != null && snapshot.suspectedPartition() != null && snapshot.isUnreachable(group.primary())) {
            return new Block("candidate " + group.primary() + " is unreachable; but " + snapshot.suspectedPartition());
        }
        String waitReason = failureReason == null ? null : SwitchTimeouts.waitReason(snapshot);
        if (waitReason != null) {
            return new Block("candidate " + waitReason);
        }
        return failureReason == null
                ? StalledPromotion.check(snapshot)
                : FailoverInitiator.start(
                        snapshot,
                        Trigger.CANDIDATE_LOST,
                        "candidate " + group.primary() + " failed: " + failureReason,
                        null);
    }
}
