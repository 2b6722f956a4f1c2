package org.haarbiter.master.core.rules.selection;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;

/** Compares the positions of members, also after restarts that began new histories. Stateless. */
final class PositionComparison {
    private PositionComparison() {}

    /** The sealed members that have all transactions of the others. */
    static List<ReceivedReport> mostAdvanced(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        if (!snapshot.adopted().protocol().resyncsAutomatically()) {
            return covering(snapshot, sealed, sealed);
        }
        List<ReceivedReport> complete = sealed.stream()
                .filter(lastReport -> lastReport.data().isComplete())
                .toList();
        List<ReceivedReport> onCurrentHistory = onCurrentHistory(snapshot, sealed);
        List<ReceivedReport> newest = covering(snapshot, onCurrentHistory, onCurrentHistory).stream()
                .filter(lastReport ->
                        lastReport.data().isComplete() || coversAll(snapshot, lastReport.received(), sealed))
                .toList();
        if (!newest.isEmpty()) {
            // A replica takes on a history when it connects, before it has caught up with those that have not.
            List<ReceivedReport> highest = withHighestOffset(snapshot, complete);
            return highest.isEmpty() || !complete.containsAll(newest) || highest.containsAll(newest) ? newest : highest;
        }
        List<ReceivedReport> newestComplete = covering(snapshot, complete, complete);
        return newestComplete.isEmpty() ? withHighestOffset(snapshot, complete) : newestComplete;
    }

    /**
     * Orders Redis replicas that have followed different numbers of promotions. Redis remembers only one earlier
     * history, and only up to its own reconnect, so none of their positions may cover the others. But an in-sync
     * replica that kept running has a prefix of the primary's data, and offsets continue across promotions.
     *
     * @return empty if a replica's offset may count from another start, as after a restart of the primary
     */
    private static List<ReceivedReport> withHighestOffset(GroupSnapshot snapshot, List<ReceivedReport> complete) {
        List<Position> positions =
                complete.stream().map(ReceivedReport::received).toList();
        if (!haveCommonStart(snapshot, positions)) {
            return List.of();
        }
        long highest =
                positions.stream().mapToLong(Position::transactions).max().orElse(0);
        return complete.stream()
                .filter(replica -> replica.received().transactions() == highest)
                .toList();
    }

    /** True if shared histories link all these Redis positions, directly or through those of the primary. */
    private static boolean haveCommonStart(GroupSnapshot snapshot, List<Position> positions) {
        List<Position> known = new ArrayList<>(positions);
        known.add(snapshot.adopted().parsedMinPosition());
        Position newest = snapshot.positions().newest();
        if (newest != null) {
            known.add(newest);
        }
        List<Position> linked = new ArrayList<>(known.subList(0, 1));
        for (int i = 0; i < linked.size(); i++) {
            for (Position other : known) {
                if (!linked.contains(other) && shareHistory(linked.get(i), other)) {
                    linked.add(other);
                }
            }
        }
        return linked.containsAll(positions);
    }

    static List<ReceivedReport> covering(
            GroupSnapshot snapshot, List<ReceivedReport> candidates, List<ReceivedReport> others) {
        return candidates.stream()
                .filter(lastReport -> coversAll(snapshot, lastReport.received(), others))
                .toList();
    }

    /** True if the position covers every write of the other members that may have been acknowledged to clients. */
    static boolean coversAll(GroupSnapshot snapshot, Position position, List<ReceivedReport> others) {
        return others.stream()
                .allMatch(other -> position.covers(snapshot.adopted().committedPart(other.received())));
    }

    /**
     * True if the replica has writes that its primary lacks, although that has kept running. After repeated fences, or
     * the replica's restart, their Redis histories are unrelated, which shows nothing.
     */
    static boolean isAheadOfRunningPrimary(GroupSnapshot snapshot, ReceivedReport replica, ReceivedReport primary) {
        return !coversAll(snapshot, primary.received(), List.of(replica))
                && (!snapshot.adopted().protocol().resyncsAutomatically()
                        || shareHistory(replica.received(), primary.received()));
    }

    /**
     * The sealed members that share the current history. A Redis server that was restarted, or missed two history
     * changes, does not know that it belongs to the current history, and cannot be compared with the servers that do.
     */
    static List<ReceivedReport> onCurrentHistory(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        Position minPosition = group.parsedMinPosition();
        Position newest = snapshot.positions().newest();
        List<ReceivedReport> onCurrentHistory = sealed.stream()
                .filter(r -> shareHistory(minPosition, r.received())
                        || (newest != null && shareHistory(newest, r.received())))
                .toList();
        return onCurrentHistory.isEmpty() ? sealed : onCurrentHistory;
    }

    static boolean shareHistory(Position position, Position other) {
        return position.minus(other).transactions() < position.transactions();
    }

    /**
     * The members with the least data loss, according to their agents and the other members' positions; never empty.
     */
    static List<ReceivedReport> withLeastLoss(GroupSnapshot snapshot, List<ReceivedReport> eligible) {
        // A restored member's estimate of its loss is unreliable.
        List<ReceivedReport> upToDate = eligible.stream()
                .filter(lastReport -> !wasRolledBack(snapshot, lastReport, eligible))
                .toList();
        List<ReceivedReport> intact = eligible.stream()
                .filter(lastReport -> !lastReport.data().lostAppliedTransactions())
                .toList();
        List<ReceivedReport> pool = !upToDate.isEmpty() ? upToDate : !intact.isEmpty() ? intact : eligible;
        long minLoss =
                pool.stream().mapToLong(PositionComparison::lostMillis).min().orElseThrow();
        List<ReceivedReport> tied = pool.stream()
                .filter(lastReport -> lostMillis(lastReport) == minLoss)
                .toList();
        // Among members with unknown loss, one that is still on the group's history has kept running. Prefer the latest
        // part of that history.
        List<ReceivedReport> onCurrentHistory = PositionComparison.onCurrentHistory(snapshot, tied);
        Position newest = snapshot.positions().newest();
        List<ReceivedReport> latest = newest == null
                ? List.of()
                : onCurrentHistory.stream()
                        .filter(lastReport -> PositionComparison.shareHistory(newest, lastReport.received()))
                        .toList();
        return latest.isEmpty() ? onCurrentHistory : latest;
    }

    /**
     * True if the restarted primary has less than its append-only file should have kept, so that its own estimate of
     * the loss is wrong.
     */
    static boolean wasRolledBack(GroupSnapshot snapshot, ReceivedReport oldPrimary, List<ReceivedReport> sealed) {
        return seemsOutdated(snapshot, oldPrimary, sealed)
                || sealed.stream()
                        .anyMatch(other -> continues(other, oldPrimary) && !seemsOutdated(snapshot, other, sealed));
    }

    /** True if a member has all that the restarted one has, and more, even if Redis has forgotten that history. */
    private static boolean continues(ReceivedReport member, ReceivedReport restarted) {
        Position descendant = member.positionWithAncestors();
        Position own = restarted.comparablePosition();
        return restarted.hasPriorPosition()
                && !member.data().lostAppliedTransactions()
                && descendant.covers(own)
                && shareHistory(own, descendant)
                && restarted.isBehind(descendant);
    }

    private static boolean seemsOutdated(GroupSnapshot snapshot, ReceivedReport member, List<ReceivedReport> sealed) {
        return (member.data().lostAppliedTransactions()
                        && (member.hasPriorPosition() || member.report().data().lostMillis() >= 0))
                || isBehindAnother(snapshot, member, sealed);
    }

    /**
     * True if another member is ahead of this restarted one. A member with an unrelated history counts, unless that
     * history is known to be earlier, if none is related or if its offset is higher than this primary's.
     */
    private static boolean isBehindAnother(GroupSnapshot snapshot, ReceivedReport member, List<ReceivedReport> all) {
        if (!member.hasPriorPosition()) {
            return false;
        }
        List<Position> others = all.stream()
                .filter(other -> !other.report().member().equals(member.report().member()))
                .map(ReceivedReport::comparablePosition)
                .filter(position -> position.transactions() > 1)
                .toList();
        Position own = member.comparablePosition();
        boolean anyRelated = others.stream().anyMatch(position -> shareHistory(own, position));
        boolean primary = member.report().member().equals(snapshot.adopted().primary());
        for (Position position : others) {
            boolean suspect = !anyRelated || (primary && position.transactions() > own.transactions());
            if (member.isBehind(position)
                    && (shareHistory(own, position) || (suspect && !isEarlierHistory(snapshot, position, member)))) {
                return true;
            }
        }
        return false;
    }

    /**
     * True if a position of an unrelated history is known to precede the member's own. Redis remembers only two
     * histories, and the end of each fence begins another, but the offset continues.
     */
    private static boolean isEarlierHistory(GroupSnapshot snapshot, Position position, ReceivedReport member) {
        Group group = snapshot.adopted();
        if (member.descendsFrom(position, group)) {
            return true;
        }
        if (!member.report().member().equals(group.primary()) || !member.data().startVerified()) {
            return false;
        }
        // A restart resets the offset, so the mark that verifies the position must be from the selected process.
        return group.predatesSelection(position)
                || (snapshot.positions().hasSeenWritable(group)
                        && position.transactions()
                                <= member.positionWithAncestors().transactions()
                                        + member.report().data().prior().slack());
    }

    static long lostMillis(ReceivedReport lastReport) {
        long lossMillis =
                lastReport.data().isComplete() ? 0 : lastReport.report().data().lostMillis();
        return lossMillis < 0 ? Long.MAX_VALUE : lossMillis;
    }
}
