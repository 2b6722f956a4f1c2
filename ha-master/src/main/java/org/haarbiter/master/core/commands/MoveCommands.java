package org.haarbiter.master.core.commands;

import java.util.TreeSet;
import java.util.stream.LongStream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.master.core.observed.EpochReports;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.CommandOutcome;
import org.haarbiter.master.core.rules.SwitchoverInitiator;
import org.haarbiter.master.core.rules.TopologyCheck;
import org.haarbiter.master.core.rules.Verdict;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * Validates the steps that move a group between two arbiter clusters. The new cluster reserves it, the old one hands it
 * over, and the new one takes it over. At most one of them responds to the agents at any time. In between, the primary
 * behaves as it does on quorum loss.
 */
final class MoveCommands {
    private MoveCommands() {}

    static CommandOutcome reserve(GroupSnapshot snapshot, AdminCommand.ReserveGroup command) {
        if (snapshot.group() != null) {
            return CommandOutcome.rejected("group '" + snapshot.name() + "' is adopted here, with primary "
                    + snapshot.adopted().primary());
        }
        return ownerChanged(
                snapshot,
                command.from(),
                command.epoch(),
                command,
                "remains managed by cluster " + command.from() + " until it is taken over");
    }

    static CommandOutcome handOver(GroupSnapshot snapshot, Group group, AdminCommand.HandOverGroup command) {
        if (!(group.phase() instanceof Phase.Steady)) {
            return SwitchoverInitiator.rejectInProgress(group);
        }
        if (!snapshot.isPrimaryHealthy()) {
            return CommandOutcome.rejected(
                    "the primary of group '" + group.name() + "' is unhealthy (hactl why " + group.name() + ")");
        }
        for (Member member : group.members().values()) {
            if (member.holdsRebuildSlot()) {
                return CommandOutcome.rejected(member.name()
                        + " is being rebuilt automatically, which would not move with the group (wait until that attempt has ended; see hactl why "
                        + group.name() + ", rule REBUILD_STOPPED)");
            }
            ReceivedReport lastReport = snapshot.reportOf(member.name());
            if (lastReport == null ? group.reusedBeyond(member.name()) != null : lastReport.hasReusedGtids(group)) {
                return CommandOutcome.rejected(
                        member.name()
                                + " may have errant transactions under GTIDs that were reused, which the other cluster could not detect (rebuild it first)");
            }
        }
        String override = activeOverride(snapshot, group.maintenance());
        if (override != null) {
            return CommandOutcome.rejected("group '" + group.name() + "' has " + override
                    + ", which would not move with it (end it first; see hactl group show " + group.name() + ")");
        }
        return ownerChanged(
                snapshot, command.to(), group.epoch(), command, "is handed over to cluster " + command.to());
    }

    /** Describes an operator override that the other arbiter cluster would not inherit; null if there is none. */
    private static @Nullable String activeOverride(GroupSnapshot snapshot, Group.Maintenance maintenance) {
        if (snapshot.state().runningTransition(snapshot.name()) != null) {
            return "an adoption or release in progress";
        }
        if (snapshot.pause() != null) {
            return "a pause";
        }
        if (!maintenance.downtimes().isEmpty()) {
            return "a downtime";
        }
        if (!maintenance.overrides().fenced().isEmpty()) {
            return "a fenced member";
        }
        return maintenance.overrides().switchover() != null ? "a scheduled switchover" : null;
    }

    static CommandOutcome takeOver(GroupSnapshot snapshot, AdminCommand.TakeOverGroup command) {
        if (snapshot.ownerCluster().isEmpty() || snapshot.registered() == null) {
            return CommandOutcome.rejected(
                    "group '" + snapshot.name() + "' is not reserved for a move to this arbiter cluster");
        }
        if (!command.force() && TopologyCheck.checkUnowned(snapshot) instanceof Verdict.Block block) {
            return CommandOutcome.rejected(block.message());
        }
        return ownerChanged(
                snapshot, "", newestEpoch(snapshot), command, "is taken over from cluster " + snapshot.ownerCluster());
    }

    /**
     * Cancels a move to this arbiter cluster. If there is none, clears the other cluster's ownership once the agents
     * stop reporting here.
     */
    static CommandOutcome delete(GroupSnapshot snapshot, AdminCommand command) {
        if (snapshot.registered() != null) {
            return CommandOutcome.accepted(
                    new MemberEntries.GroupDeleted(
                            snapshot.name(), 0, command.actor(), command.reason(), snapshot.timestampMillis()),
                    "the move of group '" + snapshot.name() + "' is cancelled: it remains managed by cluster "
                            + snapshot.ownerCluster());
        }
        String stillActive = CommandValidator.stillActiveReason(
                snapshot, new TreeSet<>(snapshot.reports().keySet()));
        return stillActive != null
                ? CommandOutcome.rejected(
                        "group '" + snapshot.name() + "' is managed by another arbiter cluster, and " + stillActive)
                : ownerChanged(
                        snapshot,
                        "",
                        newestEpoch(snapshot),
                        command,
                        "is no longer assigned to another arbiter cluster: it will be adopted if its agents report here");
    }

    /** The highest epoch that any agent of the group reports. */
    private static long newestEpoch(GroupSnapshot snapshot) {
        return snapshot.reports().values().stream()
                .map(ReceivedReport::report)
                .flatMapToLong(report -> LongStream.of(
                        report.acceptedEpoch(), report.peerLeaseStatus().persistedEpoch()))
                .filter(epoch -> epoch <= EpochReports.MAX_UNVERIFIED_EPOCH)
                .max()
                .orElse(0);
    }

    private static CommandOutcome ownerChanged(
            GroupSnapshot snapshot, String cluster, long epoch, AdminCommand command, String description) {
        return CommandOutcome.accepted(
                new MemberEntries.OwnerChanged(
                        snapshot.name(),
                        cluster,
                        epoch,
                        snapshot.group() != null,
                        command.actor(),
                        command.reason(),
                        snapshot.timestampMillis()),
                "group '" + snapshot.name() + "' " + description);
    }
}
