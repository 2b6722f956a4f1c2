package org.haarbiter.master.core.rules.acks;

import java.util.Map;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;

/**
 * Finds commits that wait for acks which will never come. MySQL and MariaDB request an ack only for what they send, so
 * a replica that has lost its ack with a connection does not repeat it. The next commit would end the wait, but all
 * clients may be waiting, and MariaDB logs nothing more behind two waiting commit groups.
 *
 * <p>The report of a replica then takes the place of its ack. That keeps the invariant however late the goal arrives,
 * as a delayed ack does, because each {@link org.haarbiter.master.core.observed.CommitBarrier} includes the waiting
 * commits. Stateless.
 */
public final class LostAckCheck {
    private LostAckCheck() {}

    /**
     * See {@link org.haarbiter.common.model.goal.RoleGoal.Primary#replicated}.
     * Model rule: {@code RELEASE_NEEDS_HOLDERS}.
     */
    public static String replicatedPosition(
            Group group,
            ReceivedReport primary,
            Map<String, ReceivedReport> reports,
            long term,
            RuleSettings settings) {
        MemberReport report = primary.report();
        if (report.waitingMillis() <= 0
                || report.requiredAcks() <= 0
                || report.syncReplicas() < report.requiredAcks()
                || report.writableEpoch() != group.epoch()
                || !group.protocol().gtidBased()
                || !(group.phase() instanceof Phase.Steady)) {
            return "";
        }
        Position logged = primary.logged();
        long holders = group.syncSet().stream()
                .filter(replica -> {
                    ReceivedReport lastReport = reports.get(replica.name());
                    return lastReport != null
                            && lastReport.report().protocol() == group.protocol()
                            && lastReport.data().isValid()
                            && !lastReport.addressDiffers(replica)
                            && lastReport.report().acceptedTerm() == term
                            && lastReport.report().state() == ServerState.RUNNING
                            && lastReport.report().receiving()
                            && (isAckOverdue(primary, lastReport, settings)
                                    || (group.mustSurviveSite()
                                            && !group.isRemote(replica)
                                            && hasJustStoodIn(primary, lastReport, settings)))
                            && lastReport.received().covers(logged);
                })
                .count();
        return holders >= report.requiredAcks() ? logged.toString() : "";
    }

    /**
     * The replica's connection must have worked recently, and well after the stall began. In a partition, a release
     * would let MariaDB complete queued commits that their clients have cancelled, and no replica could then take over.
     * An idle source sends a heartbeat every 200 ms.
     */
    private static boolean isAckOverdue(ReceivedReport primary, ReceivedReport replica, RuleSettings settings) {
        long timeoutMillis = settings.heartbeatTimeoutMillis();
        long waitingMillis = primary.report().waitingMillis();
        return waitingMillis >= 2 * timeoutMillis
                && replica.sawSourceAfter(primary.arrivedNanos()
                        - Nanos.ofMillis(Math.min(waitingMillis - timeoutMillis * 3 / 2, timeoutMillis)));
    }

    /**
     * A stand-in has received the waiting commits before it connected again to acknowledge. The primary's count of its
     * replicas shows that the new connection works.
     */
    private static boolean hasJustStoodIn(ReceivedReport primary, ReceivedReport replica, RuleSettings settings) {
        long stalledNanos =
                primary.arrivedNanos() - Nanos.ofMillis(primary.report().waitingMillis());
        long earliestNanos = Math.max(
                stalledNanos + settings.waits().cutOffDelayNanos() / 2,
                primary.arrivedNanos() - Nanos.ofMillis(settings.heartbeatTimeoutMillis()));
        return !replica.report().agentStatus().acksDisabled()
                && replica.sinceNanos(MemberClock.ACK_ROLE) >= earliestNanos
                && primary.sinceNanos(MemberClock.SYNC_REPLICAS) >= earliestNanos;
    }
}
