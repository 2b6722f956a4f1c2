package org.haarbiter.master.core.rules.selection;

import java.util.List;
import java.util.Objects;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a restarted member may have been restored from a snapshot, which its own agent cannot detect.
 * Stateless.
 */
final class RestoreCheck {
    /** Servers that were restarted together are expected to return within this time of each other. */
    static final long RESTART_WINDOW_NANOS = Nanos.ofMillis(10_000);

    private RestoreCheck() {}

    /**
     * True if only the member's own report shows that its restart was not a restore. That is harmless if it, or a
     * sealed replica, has everything that the primary was last known to have.
     */
    static boolean mayBeRestored(GroupSnapshot snapshot, ReceivedReport lastReport, List<ReceivedReport> sealed) {
        if (lastReport.data().startVerified()) {
            return false;
        }
        Position lastPosition = lastPrimaryPosition(snapshot);
        return lastPosition == null
                || (lastReport.isBehind(lastPosition)
                        && sealed.stream().noneMatch(other -> other.received().covers(lastPosition)));
    }

    static @Nullable Position lastPrimaryPosition(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        Position lastPosition = primary == null
                        || primary.wasRestarted(group)
                        || primary.received().isEmpty()
                        || primary.data().missedMark() != null
                ? snapshot.positions().newest()
                : primary.received();
        return lastPosition == null ? null : group.committedPart(lastPosition);
    }

    /**
     * True if a member that may have been restored must wait until it can be compared with the other replicas. After
     * {@link #RESTART_WINDOW_NANOS} one other member is enough, unless it is on a history that this member has
     * forgotten. Applies to groups whose commits do not wait for replicas.
     */
    static boolean awaitsComparison(GroupSnapshot snapshot, ReceivedReport lastReport) {
        if (!RestoreCheck.mayBeRestored(snapshot, lastReport, List.of())) {
            return false;
        }
        Group group = snapshot.adopted();
        List<String> returned = group.establishedMembers().stream()
                .filter(member -> !member.equals(lastReport.report().member()) && snapshot.sealedReport(member) != null)
                .toList();
        boolean allReplicas = group.replicas().stream()
                .map(Member::name)
                .allMatch(name -> name.equals(lastReport.report().member()) || returned.contains(name));
        boolean compared = returned.stream()
                .map(snapshot::sealedReport)
                .filter(Objects::nonNull)
                .anyMatch(other -> !isForgottenAncestor(other.comparablePosition(), lastReport, group));
        return !allReplicas && (!compared || snapshot.phaseNanos() < RestoreCheck.RESTART_WINDOW_NANOS);
    }

    /** True if the position is so old that the member's snapshots cover it too, so it cannot show a restore. */
    private static boolean isForgottenAncestor(Position position, ReceivedReport member, Group group) {
        return member.hasPriorPosition()
                && member.descendsFrom(position, group)
                && !member.comparablePosition().covers(position);
    }

    /**
     * True if the member has or may have lost transactions that it had applied, and a member that may still have them
     * has not reported.
     */
    static boolean isUnconfirmedAfterLoss(GroupSnapshot snapshot, ReceivedReport lastReport) {
        if (RestoreCheck.awaitsComparison(snapshot, lastReport)) {
            return true;
        }
        return lastReport.data().lostAppliedTransactions()
                && !snapshot.adopted().establishedMembers().stream().allMatch(member -> {
                    ReceivedReport other = snapshot.sealedReport(member);
                    return other != null
                            && PositionComparison.coversAll(snapshot, lastReport.received(), List.of(other));
                });
    }
}
