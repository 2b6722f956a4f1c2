package org.haarbiter.master.core.rules;

import java.util.Map;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.failover.FailoverInitiator;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.FleetEntries.Resumed;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Trigger;

/** The rules for pauses and downtimes, and for their expiry. Stateless. */
final class PauseRules {
    private PauseRules() {}

    /** {@link Rule#PAUSE_EXPIRED}. */
    static Verdict checkPauseExpired(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        String reason = Pause.expiryReason(group.maintenance().pause(), snapshot.timestampMillis());
        return reason == null
                ? new Skip(group.maintenance().pause() == null ? "not paused" : "the pause has not expired")
                : new Fire(new Resumed(group.name(), "arbiter", reason, snapshot.timestampMillis()), reason);
    }

    /** {@link Rule#DOWNTIME_EXPIRED}. */
    static Verdict checkDowntimeExpired(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        for (Map.Entry<String, Pause> entry : group.maintenance().downtimes().entrySet()) {
            if (entry.getValue().hasExpired(snapshot.timestampMillis())) {
                String reason = "it has expired (" + entry.getValue().actor() + ": "
                        + entry.getValue().reason() + ")";
                return new Fire(
                        new FleetEntries.DowntimeEnded(
                                group.name(), entry.getKey(), "arbiter", reason, snapshot.timestampMillis()),
                        "the downtime of " + entry.getKey() + " has ended: " + reason);
            }
        }
        return new Skip(
                group.maintenance().downtimes().isEmpty()
                        ? "no member is in downtime"
                        : "in downtime: "
                                + String.join(
                                        ", ", group.maintenance().downtimes().keySet()));
    }

    /** {@link Rule#RESTARTED_WHILE_PAUSED}. */
    static Verdict checkRestartWhilePaused(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        if (snapshot.pause() == null) {
            return new Skip("not paused");
        }
        // A switch that waited for the confirmation would time out, and promote a replica despite the pause.
        String addressProblem = EligibilityCheck.unconfirmedAddress(snapshot, group.primary());
        if (addressProblem != null && snapshot.primaryRestarted()) {
            return new Skip(group.primary() + " was restarted, but " + addressProblem);
        }
        return snapshot.primaryRestarted() && snapshot.isInState(ServerState.RUNNING, group.primary())
                ? FailoverInitiator.start(
                        snapshot,
                        Trigger.PRIMARY_RESTARTED,
                        group.primary() + " was restarted while the group is paused",
                        group.primary())
                : new Skip(group.primary() + " was not restarted");
    }

    /** {@link Rule#PAUSED}. */
    static Verdict check(GroupSnapshot snapshot) {
        Pause pause = snapshot.pause();
        return pause == null
                ? new Skip("not paused")
                : new Block(
                        "paused by " + pause.actor() + ": " + pause.reason(),
                        Remedy.run("To end the pause", "resume " + snapshot.pauseScope()));
    }
}
