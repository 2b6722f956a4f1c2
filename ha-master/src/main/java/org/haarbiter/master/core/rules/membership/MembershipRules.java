package org.haarbiter.master.core.rules.membership;

import java.util.List;
import java.util.function.Predicate;
import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.HighWaterMarks;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.acks.SyncSetPlanner;
import org.haarbiter.master.core.rules.goals.AdditionRules;
import org.haarbiter.master.core.rules.goals.GoalPlanner;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.AckRole;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries.MemberOutOfSync;
import org.haarbiter.master.core.state.MemberEntries.RebuildStarted;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.RebuildPolicy;
import org.jspecify.annotations.Nullable;

/** The rules that decide which members count as replicas. */
public final class MembershipRules {

    public static Verdict checkOutOfSync(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        String unprovenMember = null;
        for (Member replica : group.replicas()) {
            ReceivedReport deadReport = snapshot.reportOf(replica.name());
            // The report must be from this term: an earlier leader may already have let a newer process replicate.
            if (deadReport == null
                    || !snapshot.isInState(ServerState.DEAD, replica.name())
                    || !snapshot.reportedInCurrentTerm(deadReport)
                    || deadReport.mayBeClone(group)) {
                continue;
            }
            // Compare with a probe of the primary after the exit. By then the dead replica's connection was closed and
            // its last acks had arrived, so that position includes everything it acknowledged.
            if (snapshot.isPrimaryHealthy()
                    && mayStopCounting(snapshot, replica, deadReport.sinceNanos(MemberClock.STATE))) {
                return new Fire(
                        new MemberOutOfSync(
                                group.name(),
                                group.epoch(),
                                replica.name(),
                                deadReport.report().detail(),
                                snapshot.timestampMillis()),
                        replica.name() + " has exited, and the other replicas have all transactions");
            }
            unprovenMember = replica.name();
        }
        Fire lost = checkLost(snapshot);
        if (lost != null) {
            return lost;
        }
        Fire cannotCatchUp = checkCannotCatchUp(snapshot);
        if (cannotCatchUp != null) {
            return cannotCatchUp;
        }
        Fire outOfService = checkOutOfService(snapshot);
        if (outOfService != null) {
            return outOfService;
        }
        if (unprovenMember != null) {
            return new Skip(
                    unprovenMember + " has exited, but the other replicas are not yet known to have all transactions");
        }
        return new Skip(group.replicas().stream()
                .map(Member::name)
                .filter(group::isOutOfService)
                .findFirst()
                .map(
                        name -> name
                                + " is being taken out of service; waiting until it is sealed and the other replicas have all transactions")
                .orElse("no replica has exited"));
    }

    /**
     * Marks a replica of the sync set as out of sync if it {@linkplain #isLost is lost} and the primary has long had no
     * connection from it. Every failover would otherwise need it. Model assumption: {@code LOST_STAYS_AWAY}.
     */
    private static @Nullable Fire checkLost(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.healthyPrimary();
        if (primary == null
                || snapshot.nowNanos() - primary.sinceNanos(MemberClock.SYNC_REPLICAS) < ackLeaseNanos(snapshot)) {
            return null;
        }
        for (Member replica : group.syncSet()) {
            if (isLost(snapshot, replica.name())
                    && mayStopCounting(snapshot, replica, primary.sinceNanos(MemberClock.SYNC_REPLICAS))) {
                String fault = snapshot.isInState(ServerState.BLOCKED, replica.name())
                        ? "unable to write"
                        : snapshot.isFresh(replica.name()) ? "not responding" : "unreachable";
                String cause = "it is " + fault + ", and no longer connected to " + group.primary();
                return new Fire(
                        new MemberOutOfSync(
                                group.name(), group.epoch(), replica.name(), cause, snapshot.timestampMillis()),
                        replica.name() + ": " + cause + "; the other replicas have all transactions");
            }
        }
        return null;
    }

    /**
     * True if the member has not been known to run for twice the {@linkplain Leases#ackLeaseMillis ack lease}. Its
     * server has then restarted without replication, or its agent has sealed it, unless both are frozen.
     */
    private static boolean isLost(GroupSnapshot snapshot, String member) {
        ReceivedReport lastReport = snapshot.reportOf(member);
        boolean down =
                lastReport != null && lastReport.report().state() != ServerState.RUNNING && snapshot.isFresh(member);
        long absentNanos = lastReport != null && down
                ? snapshot.nowNanos() - lastReport.sinceNanos(MemberClock.STATE)
                : snapshot.nanosSinceHeartbeat(member);
        return SyncSetPlanner.appliesTo(snapshot.adopted()) && absentNanos >= 2 * ackLeaseNanos(snapshot);
    }

    private static long ackLeaseNanos(GroupSnapshot snapshot) {
        return Nanos.ofMillis(Leases.ackLeaseMillis(snapshot.settings().leaseMillis()));
    }

    /**
     * Marks a replica as out of sync if it is not receiving and cannot catch up, for example because the primary purged
     * transactions before the replica was probed. It will not attach again, so its position and its acks are final. It
     * must be rebuilt, and an in-sync member is never rebuilt.
     */
    private static @Nullable Fire checkCannotCatchUp(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.healthyPrimary();
        if (primary == null || !snapshot.reportedInCurrentTerm(primary)) {
            return null;
        }
        for (Member replica : group.replicas()) {
            String name = replica.name();
            ReceivedReport lastReport = snapshot.runningReport(name);
            if (lastReport == null || lastReport.report().receiving()) {
                continue;
            }
            String blocker = lastReport.catchUpBlocker(primary, group);
            if (blocker == null
                    // The source accepts a replica that only lacks its own writes, so its agent must have stopped it.
                    || !(lastReport.missesPurgedFrom(primary)
                            || lastReport.report().sealedEpoch() == group.epoch())
                    || !snapshot.probedAfter(primary.sinceNanos(MemberClock.PURGED), lastReport)
                    || !primary.received().covers(lastReport.received())) {
                continue;
            }
            String cause = group.rebuildRequiredMessage(name, blocker);
            String position = positionToLeave(snapshot, lastReport);
            if (position != null) {
                return new Fire(
                        new MemberOutOfSync(
                                group.name(), group.epoch(), name, position, cause, snapshot.timestampMillis()),
                        cause);
            }
        }
        return null;
    }

    /**
     * The minimum position with which a running replica whose position is final may be marked out of sync: empty if
     * none is needed, and null if the replica must still count. The last one may leave although only the primary has
     * its writes, because it could not be rebuilt otherwise. Model rule: {@code REMOVAL_LOGS_POSITION}.
     */
    private static @Nullable String positionToLeave(GroupSnapshot snapshot, ReceivedReport lastReport) {
        Group group = snapshot.adopted();
        String name = lastReport.report().member();
        if (othersCover(snapshot, name, lastReport)) {
            return "";
        }
        ReceivedReport primary = snapshot.healthyPrimary();
        if (primary == null
                || !snapshot.reportedInCurrentTerm(primary)
                || primary.report().syncReplicas() > 0
                || hasReplacement(snapshot, name, primary)) {
            return null;
        }
        if (!SyncSetPlanner.appliesTo(group) || group.syncSet().isEmpty()) {
            return "";
        }
        if (!group.isInSyncSet(name)) {
            // It may be ahead of the sync set, and LosslessProof waits for such an out-of-sync member.
            return null;
        }
        // The barrier is the last resort: it has waiting commits, which MariaDB's crash recovery removes.
        Position position =
                lastReport.data().startVerified() && lastReport.data().isComplete() && !lastReport.mayBeClone(group)
                        ? group.committedPart(lastReport.received())
                        : snapshot.barrierSince(primary.sinceNanos(MemberClock.SYNC_REPLICAS))
                                .position();
        return position == null ? null : position.toString();
    }

    /** True if another replica may soon have what this one has acknowledged, and acknowledge in its place. */
    private static boolean hasReplacement(GroupSnapshot snapshot, String name, ReceivedReport primary) {
        Group group = snapshot.adopted();
        return group.replicas().stream()
                .anyMatch(other -> !other.name().equals(name)
                        && (SyncSetPlanner.appliesTo(group)
                                ? SyncSetPlanner.isReady(snapshot, other, primary)
                                : mayCatchUp(snapshot, other, primary)));
    }

    /** False for a replica that needs a rebuild too. Two such replicas would otherwise wait for each other. */
    private static boolean mayCatchUp(GroupSnapshot snapshot, Member replica, ReceivedReport primary) {
        ReceivedReport lastReport = snapshot.runningReport(replica.name());
        return lastReport == null
                || lastReport.report().receiving()
                || lastReport.catchUpBlocker(primary, snapshot.adopted()) == null;
    }

    /** True if a replica that has acknowledged nothing since this time may stop counting. */
    static boolean mayStopCounting(GroupSnapshot snapshot, Member replica, long stoppedNanos) {
        return mayStopCounting(
                snapshot,
                replica.name(),
                snapshot.barrierSince(stoppedNanos)::isReachedBy,
                live -> snapshot.probedAfter(stoppedNanos, live)
                        && live.report().receiving());
    }

    /**
     * True if a replica that acknowledges nothing any more may stop counting. The lossless proof needs every
     * acknowledged write on W of the replicas that count, so W others must have what this one may have acknowledged.
     * Those that have exited count too: after a restart they would be sealed with what they have. All live ones must
     * have it, so that each of them can be promoted.
     * Model rule: {@code EXIT_KEEPS_HOLDERS}.
     *
     * @param hasItsWrites tests whether another replica has everything that this one may have acknowledged
     * @param isCurrent a further condition on the report of each live replica
     */
    private static boolean mayStopCounting(
            GroupSnapshot snapshot,
            String name,
            Predicate<ReceivedReport> hasItsWrites,
            Predicate<ReceivedReport> isCurrent) {
        Group group = snapshot.adopted();
        int live = 0;
        int acking = 0;
        int holders = 0;
        for (Member other : group.syncSet()) {
            if (other.name().equals(name)) {
                continue;
            }
            ReceivedReport lastReport = snapshot.reportOf(other.name());
            if (snapshot.isInState(ServerState.DEAD, other.name()) || isLost(snapshot, other.name())) {
                holders += lastReport != null && hasItsWrites.test(lastReport) ? 1 : 0;
            } else if (lastReport != null
                    && snapshot.isInState(ServerState.RUNNING, other.name())
                    && isCurrent.test(lastReport)
                    && hasItsWrites.test(lastReport)) {
                live++;
                holders++;
                acking += lastReport.report().agentStatus().acksDisabled() ? 0 : 1;
            } else if (other.ackRole() == AckRole.SYNC) {
                return false;
            }
        }
        if (!group.isInSyncSet(name)) {
            // It has acknowledged nothing, but LosslessProof waits for an out-of-sync member that is ahead.
            return holders >= group.requiredAcks();
        }
        ReceivedReport primary = snapshot.reportOf(group.primary());
        return primary != null
                && live > 0
                && holders >= group.requiredAcks()
                // It is not gone until the primary reports that; otherwise the lossless proof would miss its acks.
                && (group.durability() != Durability.LOSSLESS
                        || primary.report().syncReplicas() <= acking);
    }

    /** {@link #mayStopCounting} for a running replica whose position is final. */
    private static boolean othersCover(GroupSnapshot snapshot, String name, ReceivedReport lastReport) {
        Group group = snapshot.adopted();
        HighWaterMarks.Mark mark = lastReport.data().missedMark();
        // After a restore or a power loss, the position does not show everything that the member has acknowledged.
        boolean showsItsAcks =
                lastReport.data().startVerified() && (lastReport.data().isComplete() || !group.isLosslessByAcks());
        long dataNanos = lastReport.sinceNanos(MemberClock.DATA);
        return !lastReport.mayBeClone(group)
                && mayStopCounting(
                        snapshot,
                        name,
                        other -> (showsItsAcks
                                        || snapshot.barrierSince(dataNanos).isReachedBy(other))
                                && (mark == null || other.received().covers(group.committedPart(mark.received())))
                                && other.received().covers(group.committedPart(lastReport.received())),
                        live -> snapshot.reportedInCurrentTerm(live)
                                && live.data().isComplete());
    }

    /**
     * Marks a replica as out of sync if it is out of service, running and sealed. Its position is final and includes
     * all it acknowledged.
     */
    private static @Nullable Fire checkOutOfService(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        for (Member replica : group.replicas()) {
            String name = replica.name();
            ReceivedReport lastReport = snapshot.reportOf(name);
            if (lastReport == null
                    || !group.isOutOfService(name)
                    || !snapshot.isInState(ServerState.RUNNING, name)
                    // The probe must be later than the override: an earlier seal may have had another cause.
                    || !snapshot.probedAfter(
                            Math.max(
                                    snapshot.observations().overridesSinceNanos(),
                                    snapshot.leadership().leaderSinceNanos()),
                            lastReport)
                    || lastReport.report().fencedEpoch() != group.epoch()
                    || lastReport.report().sealedEpoch() != group.epoch()
                    || lastReport.report().receiving()) {
                continue;
            }
            String position = positionToLeave(snapshot, lastReport);
            if (position != null) {
                return new Fire(
                        new MemberOutOfSync(
                                group.name(),
                                group.epoch(),
                                name,
                                position,
                                "it is out of service",
                                snapshot.timestampMillis()),
                        name + " is out of service and sealed, and no failover needs it");
            }
        }
        return null;
    }

    public static Verdict checkResync(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.healthyPrimary();
        if (!group.protocol().resyncsAutomatically() || primary == null) {
            return new Skip("automatic resync does not apply");
        }
        boolean manual = group.policy().rebuild() == RebuildPolicy.MANUAL;
        List<Member> donors = GoalPlanner.donors(group, snapshot.reports());
        for (Member member : group.members().values()) {
            ReceivedReport lastReport = snapshot.reportOf(member.name());
            if (member.status() == MembershipStatus.OUT_OF_SYNC
                    && !group.isOutOfService(member.name())
                    && member.donor() == null
                    && snapshot.rejoinBackoffReason(member.name()) == null
                    && lastReport != null
                    && snapshot.isInState(ServerState.RUNNING, member.name())
                    && lastReport.report().fencedEpoch() == group.epoch()
                    && lastReport.report().sealedEpoch() == group.epoch()
                    && (member.addition() == null
                            ? !manual && !primary.received().covers(lastReport.received())
                            : AdditionRules.isPrepared(member, lastReport)
                                    && !AdditionRules.hasForeignData(group, lastReport, primary))
                    && !donors.isEmpty()) {
                String reason = member.addition() == null
                        ? lastReport.describeErrant(lastReport.errantRelativeTo(primary), primary)
                        : "it is new";
                return new Fire(
                        new RebuildStarted(
                                group.name(),
                                group.epoch(),
                                member.name(),
                                null,
                                donors.get(0).name(),
                                null,
                                null,
                                "rule MEMBER_RESYNC",
                                reason,
                                snapshot.evidence(),
                                snapshot.timestampMillis()),
                        member.name() + " needs a full resync: " + reason);
            }
        }
        return new Skip(
                manual
                        ? "the rebuild policy is manual"
                        : "no member has transactions that " + group.primary() + " is missing");
    }
}
