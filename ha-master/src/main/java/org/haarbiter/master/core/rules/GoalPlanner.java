package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Peer;
import org.haarbiter.common.model.PeerList;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.TargetRole;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.PositionHistory;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.OperatorOverrides;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/** Computes the leader's goal for each member, as a function of the log and of the agents' reports. */
public final class GoalPlanner {
    /**
     * The largest lag of a follower that counts as close. Commits that begin to wait for a follower with more lag would wait until it
     * has caught up. If agents report seldom, no lag is known to be less than a silence.
     */
    private static final int MAX_LAG_MILLIS = 2_000;

    private GoalPlanner() {}

    /**
     * The goal of a member.
     *
     * @param group the group as the log has it; null while it isn't adopted
     * @param lastReport the latest report of the member
     * @param reports the latest report of each member, by name
     * @param history the positions that the group's primaries were heard to hold
     */
    public static Goal goalFor(
            @Nullable Group group,
            ReceivedReport lastReport,
            Map<String, ReceivedReport> reports,
            PositionHistory history,
            long term,
            Timeouts timeouts) {
        Goal goal = baseGoal(group, lastReport, reports, history, term, timeouts);
        return group == null
                ? goal
                : goal.withOtherMembers(serversToCheck(group, lastReport, reports, timeouts))
                        .withStamp(group.stamp());
    }

    /**
     * The goal of a member whose group is steady and has had no news since the member got its last goal. It equals what {@link #goalFor}
     * finds, at a fraction of the cost.
     *
     * @param primary the latest report of the group's open primary
     * @return null where the goal depends on figures, and must be found anew
     */
    public static @Nullable Goal refresh(Goal lastGoal, Group group, ReceivedReport primary) {
        if (lastGoal.role() == TargetRole.REPLICA) {
            return lastGoal.withPrimaryPosition(primary.report().received());
        }
        // Whether commits may wait for more depends on how close the followers are.
        boolean settled =
                primary.report().requiredAcks() == group.requiredAcks() && group.desiredAcks() <= group.requiredAcks();
        return lastGoal.role() == TargetRole.PRIMARY && settled ? lastGoal : null;
    }

    /** The running servers at which a replica beside this member's agent must be able to log in, should it have to. */
    private static SortedMap<String, HostPort> serversToCheck(
            Group group, ReceivedReport lastReport, Map<String, ReceivedReport> reports, Timeouts timeouts) {
        TreeMap<String, HostPort> servers = new TreeMap<>();
        for (Member member : group.members().values()) {
            ReceivedReport other = reports.get(member.name());
            if (other != null
                    && !member.name().equals(lastReport.report().member())
                    && !group.positionKind().streamed()
                    && !group.isOutOfService(member.name())
                    && other.report().state() == ServerState.RUNNING
                    && !other.report().rebuilding()
                    // Replicas still use the old address of a primary, so its failure must be detected.
                    && (member.name().equals(group.primary()) || !other.hasMovedFrom(member))
                    && lastReport.arrivedNanos() - other.arrivedNanos()
                            < Timeouts.nanos(timeouts.heartbeatTimeoutMillis())) {
                servers.put(member.name(), member.address());
            }
        }
        return servers;
    }

    private static Goal baseGoal(
            @Nullable Group group,
            ReceivedReport lastReport,
            Map<String, ReceivedReport> reports,
            PositionHistory history,
            long term,
            Timeouts timeouts) {
        if (group == null) {
            return observeGoal(term, 0, "the group isn't adopted yet");
        }
        Member member = group.members().get(lastReport.report().member());
        if (member == null) {
            // A replica of an old primary's is cut off, so that what it holds is final; of anybody else nothing is
            // known.
            boolean replicatesFromOldPrimary = !lastReport.report().writable()
                    && group.members().values().stream()
                            .anyMatch(m -> !m.name().equals(group.primary())
                                    && m.address().equals(lastReport.report().source()));
            if (group.history()
                            .membership()
                            .removed()
                            .contains(lastReport.report().member())
                    && !lastReport.report().writable()) {
                return fencedGoal(
                        term, group, "it was removed, and joins once its history is known to be the primary's");
            }
            return replicatesFromOldPrimary
                    ? fencedGoal(term, group, "it follows another than the primary")
                    : observeGoal(term, group.epoch(), "the member isn't part of the group yet");
        }
        if (member.name().equals(group.primary())) {
            return primaryGoal(group, lastReport, reports, history, term, timeouts);
        }
        ReceivedReport primary = reports.get(group.primary());
        Member donor = activeDonor(group, member, reports);
        if (donor != null && primary != null) {
            return new Goal(
                    term,
                    group.epoch(),
                    TargetRole.REBUILT,
                    donor.address(),
                    lastReport.missesPurgedFrom(primary) ? primary.purged().toString() : "",
                    0,
                    0,
                    false,
                    primary.report().received(),
                    PeerList.NONE,
                    "it is rebuilt from " + donor.name());
        }
        OperatorOverrides.Fenced fenceOverride =
                group.maintenance().overrides().fenced().get(member.name());
        if (fenceOverride != null
                && !(group.phase() instanceof Phase.Sealing && member.status() == MembershipStatus.IN_SYNC)) {
            return fencedGoal(term, group, fenceOverride.describe());
        }
        if (member.status() == MembershipStatus.OUT_OF_SYNC) {
            return fencedGoal(term, group, "it is away until its history is known to be part of the primary's");
        }
        return group.phase() instanceof Phase.Sealing || waitsForPromotion(group, lastReport, primary)
                ? new Goal(
                        term,
                        group.epoch(),
                        TargetRole.SEALED,
                        null,
                        "",
                        0,
                        0,
                        false,
                        "",
                        PeerList.NONE,
                        "a switch is under way")
                : new Goal(
                        term,
                        group.epoch(),
                        TargetRole.REPLICA,
                        source(group, member).address(),
                        // A planned switch waits for what it says next.
                        group.phase() instanceof Phase.Draining draining
                                        && draining.candidate().equals(member.name())
                                        && primary != null
                                ? primary.report().received()
                                : "",
                        0,
                        0,
                        // As long as the log says that commits wait.
                        group.durability() == Durability.LOSSLESS || group.requiredAcks() > 0,
                        primary != null && primary.report().writableEpoch() == group.epoch()
                                ? primary.report().received()
                                : "",
                        PeerList.NONE,
                        "follows " + source(group, member).name());
    }

    /**
     * True if a sealed member must stay sealed until the new primary has opened. A server of an asynchronous engine, such as Redis,
     * refuses replicas before it is a primary, and they retry only after a while. Nor does its first write wait for any replica.
     */
    private static boolean waitsForPromotion(Group group, ReceivedReport lastReport, @Nullable ReceivedReport primary) {
        return group.phase() instanceof Phase.Promoting
                && group.positionKind().maxRequiredAcks() == 0
                && lastReport.report().sealedEpoch() == group.epoch()
                && (primary == null || primary.report().writableEpoch() != group.epoch());
    }

    /** The member that a follower follows: the primary, or the candidate if the follower goes ahead in a planned switch. */
    private static Member source(Group group, Member member) {
        String repointedReplica = null;
        String candidate = group.primary();
        if (group.phase() instanceof Phase.Preparing preparing) {
            repointedReplica = preparing.repointedReplica();
            candidate = preparing.candidate();
        } else if (group.phase() instanceof Phase.Draining draining) {
            repointedReplica = draining.repointedReplica();
            candidate = draining.candidate();
        }
        return group.member(member.name().equals(repointedReplica) ? candidate : group.primary());
    }

    private static Goal primaryGoal(
            Group group,
            ReceivedReport lastReport,
            Map<String, ReceivedReport> reports,
            PositionHistory history,
            long term,
            Timeouts timeouts) {
        if (group.phase() instanceof Phase.Sealing) {
            return fencedGoal(term, group, "it is being replaced");
        }
        if (group.phase() instanceof Phase.Draining) {
            return new Goal(
                    term,
                    group.epoch(),
                    TargetRole.DRAINED,
                    null,
                    "",
                    0,
                    0,
                    false,
                    "",
                    PeerList.NONE,
                    "a planned switch is under way");
        }
        // Whoever said that the process is gone may be believed to have lost its permission: never give it back.
        boolean exited = lastReport.report().state() == ServerState.DEAD;
        if (exited || !lastReport.report().instance().equals(group.primaryInstance())) {
            return fencedGoal(
                    term,
                    group,
                    exited ? "its server has ended" : "its server was restarted since it was made primary");
        }
        if (group.phase() instanceof Phase.Drilling) {
            return new Goal(
                    term,
                    group.epoch(),
                    TargetRole.KILLED,
                    null,
                    "",
                    0,
                    0,
                    false,
                    "",
                    PeerList.NONE,
                    "a drill is under way");
        }
        String targetPosition = group.phase() instanceof Phase.Promoting promoting ? promoting.targetPosition() : "";
        int requiredAcks = requiredAcks(group, lastReport, reports, history, timeouts);
        return new Goal(
                term,
                group.epoch(),
                TargetRole.PRIMARY,
                null,
                targetPosition,
                timeouts.leaseMillis(),
                requiredAcks,
                false,
                "",
                peers(group, reports, timeouts),
                "primary of epoch " + group.epoch());
    }

    /** How many acknowledgements the primary's commits shall wait for. */
    private static int requiredAcks(
            Group group,
            ReceivedReport primary,
            Map<String, ReceivedReport> reports,
            PositionHistory history,
            Timeouts timeouts) {
        if (primary.hasAcksDrift(group)) {
            // It is put back once the log says so, or a proof would count on what wasn't.
            return primary.report().requiredAcks();
        }
        int desired = group.desiredAcks();
        int syncReplicas = primary.report().syncReplicas();
        if (primary.report().requiredAcks() < desired) {
            syncReplicas = Math.min(syncReplicas, caughtUpReplicas(group, "", primary, reports, history, timeouts));
        }
        // Fewer only after the log says so; more only when there are enough to answer, or every commit would hang.
        return desired > group.requiredAcks() && syncReplicas >= desired ? desired : group.requiredAcks();
    }

    /** How many followers would acknowledge without delay if this member weren't there. */
    public static int caughtUpReplicasWithout(GroupSnapshot snapshot, String member) {
        ReceivedReport primary = snapshot.reportOf(snapshot.adopted().primary());
        return primary == null
                ? 0
                : caughtUpReplicas(
                        snapshot.adopted(),
                        member,
                        primary,
                        snapshot.reports(),
                        snapshot.agents().history(),
                        snapshot.timeouts());
    }

    /** The number of followers, except the named one, that receive from the primary and lack at most its writes of a moment ago. */
    private static int caughtUpReplicas(
            Group group,
            String excluded,
            ReceivedReport primary,
            Map<String, ReceivedReport> reports,
            PositionHistory history,
            Timeouts timeouts) {
        int count = 0;
        long maxLagNanos = Timeouts.nanos(Math.max(MAX_LAG_MILLIS, timeouts.heartbeatTimeoutMillis()));
        for (Member replica : group.replicas()) {
            ReceivedReport lastReport = reports.get(replica.name());
            if (lastReport != null
                    && !replica.name().equals(excluded)
                    && lastReport.report().state() == ServerState.RUNNING
                    && lastReport.report().receiving()
                    && primary.arrivedNanos() - lastReport.arrivedNanos()
                            < Timeouts.nanos(timeouts.heartbeatTimeoutMillis())
                    && history.caughtUpNanos(lastReport.received()) > primary.arrivedNanos() - maxLagNanos) {
                count++;
            }
        }
        return count;
    }

    /**
     * The donor whose copy may be replacing the member's data right now, since the member's agent is told to take one. Null if there is
     * none.
     */
    public static @Nullable Member activeDonor(Group group, Member member, Map<String, ReceivedReport> reports) {
        ReceivedReport primary = reports.get(group.primary());
        return primary != null && primary.report().writableEpoch() == group.epoch()
                ? donor(group, member, reports)
                : null;
    }

    /** The donor whose copy replaces the member's data: the chosen donor, or another if that is unavailable; null if there is none. */
    private static @Nullable Member donor(Group group, Member member, Map<String, ReceivedReport> reports) {
        String desired = member.donor();
        if (desired == null || member.status() != MembershipStatus.OUT_OF_SYNC) {
            return null;
        }
        List<Member> donors = donors(group, reports);
        return donors.stream()
                .filter(donor -> donor.name().equals(desired))
                .findFirst()
                .orElse(donors.isEmpty() ? null : donors.get(0));
    }

    /** The members that may hand out a copy. Working replicas come first, since a copy puts load on its donor; then the primary. */
    public static List<Member> donors(Group group, Map<String, ReceivedReport> reports) {
        List<Member> donors = new ArrayList<>();
        for (Member replica : group.replicas()) {
            ReceivedReport lastReport = reports.get(replica.name());
            if (lastReport != null
                    && lastReport.report().state() == ServerState.RUNNING
                    && lastReport.isReplicating()
                    && !lastReport.hasMovedFrom(replica)
                    && !lastReport.unverified()
                    && !lastReport.lostAppliedTransactions()) {
                donors.add(replica);
            }
        }
        ReceivedReport primary = reports.get(group.primary());
        if (primary != null
                && primary.report().state() == ServerState.RUNNING
                && !primary.hasMovedFrom(group.primaryMember())
                && !primary.lostAppliedTransactions()
                && primary.report().writableEpoch() == group.epoch()) {
            donors.add(group.primaryMember());
        }
        return donors;
    }

    /** The peers that count already, and the peers that will count once the primary's agent has confirmed this list. */
    private static PeerList peers(Group group, Map<String, ReceivedReport> reports, Timeouts timeouts) {
        if (timeouts.onQuorumLoss() == QuorumLossPolicy.FENCE) {
            return PeerList.NONE;
        }
        TreeSet<String> names = new TreeSet<>(group.desiredPeers());
        names.addAll(group.peers());
        List<Peer> peers = new ArrayList<>();
        boolean complete = true;
        for (String name : names) {
            ReceivedReport lastReport = reports.get(name);
            HostPort agent = lastReport == null
                    ? null
                    : lastReport.report().peerLeaseStatus().agent();
            if (agent != null) {
                peers.add(new Peer(name, agent));
            } else {
                complete = complete && !group.peers().contains(name);
            }
        }
        return new PeerList(peers, complete && !group.peers().isEmpty());
    }

    private static Goal observeGoal(long term, long epoch, String reason) {
        return new Goal(term, epoch, TargetRole.OBSERVE, null, "", 0, 0, false, "", PeerList.NONE, reason);
    }

    static Goal fencedGoal(long term, Group group, String reason) {
        return new Goal(term, group.epoch(), TargetRole.FENCED, null, "", 0, 0, false, "", PeerList.NONE, reason);
    }
}
