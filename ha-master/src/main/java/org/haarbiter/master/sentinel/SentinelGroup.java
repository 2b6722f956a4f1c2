package org.haarbiter.master.sentinel;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * A Redis group as Sentinel clients see it.
 *
 * @param name the group's name
 * @param epoch the group's fencing token
 * @param primary the address that is writable or about to be: the candidate's, once one is selected
 * @param down true if no member is writable and no candidate is selected yet
 * @param replicas all other members
 * @param failoverBlocker why the group could not fail over now; empty if it could
 */
record SentinelGroup(
        String name, long epoch, HostPort primary, boolean down, List<Replica> replicas, String failoverBlocker) {
    public SentinelGroup {
        replicas = List.copyOf(replicas);
    }

    /**
     * A member that is not the primary.
     *
     * @param down true if clients should not read from the member: it is out of sync, unreachable, not running, has
     *     changed its address, or does not have its data yet
     * @param linkUp true if the member replicates from the primary
     */
    record Replica(HostPort address, boolean down, boolean linkUp, int priority) {}

    /** True if this group is visible to Sentinel clients. */
    static boolean isMonitored(Group group) {
        return group.protocol() == ReplicationProtocol.REDIS;
    }

    /**
     * The given group as Sentinel's clients see it.
     *
     * @param reports the last heartbeat of each member
     */
    static SentinelGroup of(
            Group group,
            SortedMap<String, ReceivedReport> reports,
            String failoverBlocker,
            long heartbeatTimeoutNanos,
            long nowNanos) {
        HostPort primary = group.primaryMember().address();
        List<Member> inSync = group.replicas();
        List<Replica> replicas = new ArrayList<>();
        for (Member member : group.members().values()) {
            if (member.name().equals(group.primary())) {
                continue;
            }
            ReceivedReport lastReport = reports.get(member.name());
            boolean running = lastReport != null
                    && nowNanos - lastReport.arrivedNanos() < heartbeatTimeoutNanos
                    && !lastReport.hasMovedFrom(member)
                    && lastReport.report().state() == ServerState.RUNNING;
            boolean linkUp = lastReport != null
                    && running
                    && lastReport.report().receiving()
                    && lastReport.report().applying()
                    && primary.equals(lastReport.report().source());
            int priority = lastReport == null ? 100 : lastReport.report().priority();
            boolean down = lastReport == null || !running || !inSync.contains(member) || !lastReport.hasItsData();
            replicas.add(new Replica(group.clientAddressOf(member.name()), down, linkUp, priority));
        }
        return new SentinelGroup(
                group.name(),
                group.epoch(),
                group.clientAddressOf(group.primary()),
                group.phase() instanceof Phase.Sealing,
                replicas,
                failoverBlocker);
    }

    /**
     * A group that is not adopted, so that clients can use the masters before an adoption and after a release. Another
     * tool may move the primary at any time, so only current reports count. The primary is the member that most of them
     * name: a former primary often restarts writable, and a primary's own agent may be stopped.
     *
     * @return null if the reports show no single primary, so that clients ask another Sentinel
     */
    static @Nullable SentinelGroup observed(
            String name, SortedMap<String, ReceivedReport> reports, long heartbeatTimeoutNanos, long nowNanos) {
        List<MemberReport> members =
                reports.values().stream().map(ReceivedReport::report).toList();
        List<MemberReport> running = reports.values().stream()
                .filter(last -> nowNanos - last.arrivedNanos() < heartbeatTimeoutNanos)
                .map(ReceivedReport::report)
                .filter(report -> report.state().acceptsCommands())
                .toList();
        HostPort primary = null;
        long mostVotes = 0;
        for (MemberReport member : members) {
            long votes = running.stream()
                    .filter(voter -> voter.equals(member)
                            ? voter.writable()
                            : voter.receiving() && member.address().equals(voter.source()))
                    .count();
            if (member.source() == null && votes >= mostVotes) {
                primary = votes == mostVotes ? null : member.address();
                mostVotes = votes;
            }
        }
        if (primary == null) {
            return null;
        }
        List<Replica> replicas = new ArrayList<>();
        for (ReceivedReport lastReport : reports.values()) {
            MemberReport member = lastReport.report();
            if (!member.address().equals(primary)) {
                boolean linkUp = running.contains(member) && lastReport.isReplicating();
                boolean down = !linkUp || !lastReport.hasItsData();
                replicas.add(new Replica(member.address(), down, linkUp, member.priority()));
            }
        }
        return new SentinelGroup(name, 0, primary, false, replicas, "the group is not adopted");
    }
}
