package org.haarbiter.master.core.rules.goals;

import java.util.stream.Collectors;
import org.haarbiter.common.model.report.DataContents;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PreparationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.state.Addition;
import org.haarbiter.master.core.state.AutoRebuild;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries.MemberAdded;
import org.haarbiter.master.core.state.MembershipStatus;
import org.jspecify.annotations.Nullable;

/**
 * Adds an empty server to an adopted group. It stays fenced and out of sync while its agent changes its settings, and
 * while {@code Rule.MEMBER_REBUILD} or {@code Rule.MEMBER_RESYNC} copies the data; then {@code Rule.MEMBER_JOINS} makes
 * it a replica. Unlike an adoption this involves no other member, so it continues after a failover. Stateless.
 *
 * <p><b>The invariant:</b> a new server replicates only once it has the group's data, and its own data is erased only
 * on an operator's command.
 */
public final class AdditionRules {
    private AdditionRules() {}

    /** {@code Rule.MEMBER_ADDED}. */
    public static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.healthyPrimary();
        for (ReceivedReport lastReport : snapshot.reports().values()) {
            MemberReport report = lastReport.report();
            if (primary == null
                    || group.members().containsKey(report.member())
                    || !snapshot.isInState(ServerState.RUNNING, report.member())
                    || report.checks().unsupportedMode() != null
                    || !isEmptyServer(group, lastReport, primary)) {
                continue;
            }
            if (snapshot.state().runningTransition(group.name()) != null) {
                return new Verdict.Skip(report.member() + " is added once the adoption or the release has ended");
            }
            return new Verdict.Fire(
                    new MemberAdded(
                            group.name(),
                            group.epoch(),
                            Member.of(report, MembershipStatus.OUT_OF_SYNC),
                            false,
                            "rule MEMBER_ADDED",
                            "it is empty",
                            snapshot.timestampMillis()),
                    report.member() + " is empty, and is added");
        }
        return new Verdict.Skip("no empty server is waiting to be added");
    }

    /**
     * True if a server outside the group is empty, and needs the group's data or settings. A server with those starts
     * read-only.
     */
    public static boolean isEmptyServer(Group group, ReceivedReport server, ReceivedReport primary) {
        MemberReport report = server.report();
        return report.protocol() == group.protocol()
                && report.data().contents() == DataContents.NONE
                && report.source() == null
                && (report.writable() || lacksData(server, primary));
    }

    /** The primary's log may not begin where its data does, so replication alone is not enough. */
    private static boolean lacksData(ReceivedReport server, ReceivedReport primary) {
        return server.report().data().contents() == DataContents.NONE
                && (primary.report().data().contents() == DataContents.SOME
                        || (server.report().protocol().gtidBased()
                                && !server.received().covers(primary.received())));
    }

    /**
     * True if a server that has never been a replica of the group has data, and its position does not show that it is
     * the group's.
     */
    public static boolean hasForeignData(Group group, ReceivedReport server, ReceivedReport primary) {
        MemberReport report = server.report();
        Member member = group.members().get(report.member());
        Addition addition = member == null ? null : member.addition();
        if (report.protocol() != group.protocol()
                || report.data().contents() != DataContents.SOME
                || report.source() != null
                || !server.data().isValid()
                || (member != null && (member.donor() != null || (addition != null && addition.confirmed())))) {
            return false;
        }
        if (member != null && addition == null) {
            // An adoption makes every reporting server a member. Any other one may have been restored to the group's
            // first data.
            return !group.history().writerHistory().divergenceOf(member.name()).proved()
                    && hasDataWithoutGtids(server, primary);
        }
        if (!group.protocol().gtidBased()) {
            return member != null || server.received().transactions() <= 1;
        }
        // It was empty when it was added, so a client has written to it unless a copy was begun.
        return (member != null && member.autoRebuild() == null)
                || (!primary.received().isEmpty()
                        && server.received().intersect(primary.received()).isEmpty());
    }

    /**
     * True if only an operator may erase the member, because its position does not show that its data is the group's.
     */
    public static boolean mayHaveOwnData(Group group, Member member, ReceivedReport server, ReceivedReport primary) {
        return hasForeignData(group, server, primary)
                || (member.addition() == null && server.data().isValid() && hasDataWithoutGtids(server, primary));
    }

    /** True if a SQL server has data but, unlike the primary, no GTID. A rebuild would export nothing of it. */
    private static boolean hasDataWithoutGtids(ReceivedReport server, ReceivedReport primary) {
        MemberReport report = server.report();
        return report.protocol().gtidBased()
                && report.data().contents() == DataContents.SOME
                && report.source() == null
                && server.received().isEmpty()
                && !primary.received().isEmpty();
    }

    /** True if the member is new, and must be copied before it joins. */
    public static boolean needsCopy(Member member, ReceivedReport lastReport, ReceivedReport primary) {
        Addition addition = member.addition();
        return addition != null && (addition.confirmed() || lacksData(lastReport, primary));
    }

    /** Why a server that has never been a replica must not become one now; null if it may, or if it has been one. */
    public static @Nullable String joinObstacle(Group group, ReceivedReport lastReport, ReceivedReport primary) {
        String name = lastReport.report().member();
        Member member = group.members().get(name);
        if (hasForeignData(group, lastReport, primary)) {
            return group.rebuildRequiredMessage(name, "has data of its own");
        }
        if (member == null) {
            return isEmptyServer(group, lastReport, primary) ? name + " is empty, and must be added first" : null;
        }
        if (!isPrepared(member, lastReport)) {
            return name + " does not have the group's settings yet";
        }
        return member.donor() == null && needsCopy(member, lastReport, primary)
                ? name + " is waiting for its copy of the data"
                : null;
    }

    /** False for a new member until its current server process is known to have the group's settings. */
    public static boolean isPrepared(Member member, ReceivedReport lastReport) {
        PreparationStatus status = status(member, lastReport);
        return member.addition() == null
                || (status != null
                        && status.error().isEmpty()
                        && status.changes().isEmpty());
    }

    /** Why the agent of a new member cannot change its server's settings; empty if it can. */
    public static String preparationError(Member member, ReceivedReport lastReport) {
        PreparationStatus status = status(member, lastReport);
        return status == null ? "" : status.error();
    }

    private static @Nullable PreparationStatus status(Member member, ReceivedReport lastReport) {
        Addition addition = member.addition();
        PreparationStatus status = lastReport.report().preparation();
        return addition != null && status != null && status.taskId() == addition.taskId() ? status : null;
    }

    /** What a new member that is not being copied waits for, as a clause for operators. */
    public static String describeWait(Member member, ReceivedReport lastReport) {
        AutoRebuild last = member.autoRebuild();
        if (last != null && last.failures() > 0) {
            return "its copy is repeated after a delay, because attempt " + last.failures() + " has failed: "
                    + last.lastFailure();
        }
        if (isPrepared(member, lastReport) || !lastReport.data().isValid()) {
            return "it is waiting for its copy of the data";
        }
        PreparationStatus status = status(member, lastReport);
        return "its settings are being changed"
                + (status == null || status.changes().isEmpty()
                        ? ""
                        : status.changes().stream()
                                .map(change -> change.setting())
                                .collect(Collectors.joining(", ", ": ", "")));
    }
}
