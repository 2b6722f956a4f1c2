package org.haarbiter.master.sentinel;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.position.PositionKind;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;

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
    /** Copies the list. */
    public SentinelGroup {
        replicas = List.copyOf(replicas);
    }

    /**
     * A member that is not the primary.
     *
     * @param down true if clients should not read from the member: it is out of sync, unreachable, not running, or has
     *     changed its address
     * @param linkUp true if the member replicates from the primary
     */
    record Replica(HostPort address, boolean down, boolean linkUp, int priority) {}

    /** True if this group is visible to Sentinel clients. */
    static boolean isMonitored(Group group) {
        return group.positionKind() == PositionKind.REPLICATION_OFFSET;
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
            replicas.add(new Replica(member.address(), !running || !inSync.contains(member), linkUp, priority));
        }
        return new SentinelGroup(
                group.name(),
                group.epoch(),
                primary,
                group.phase() instanceof Phase.Sealing,
                replicas,
                failoverBlocker);
    }
}
