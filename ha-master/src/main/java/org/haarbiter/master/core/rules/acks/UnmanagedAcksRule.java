package org.haarbiter.master.core.rules.acks;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.haarbiter.common.model.report.ReplicaConnections.Connection;
import org.haarbiter.master.core.observed.CommitBarrier;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.AckRole;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.PolicyEntries.UnmanagedAcksChanged;
import org.jspecify.annotations.Nullable;

/**
 * Tracks acknowledgements from clients that are not replicas of the group. The lossless proof assumes that W of the
 * group's replicas have every acknowledged write, which such a client breaks until the replicas have caught up. The log
 * records that period, so that it outlasts the client's connection, the primary's process and the leader. Stateless.
 */
public final class UnmanagedAcksRule {
    /**
     * How long the primary's connections must be unchanged. A commit may complete shortly after its sync replica has
     * left.
     */
    private static final long SETTLE_NANOS = Nanos.ofMillis(1_000);

    /** How long a primary may count too many unidentified sync replicas: a replaced connection may still be open. */
    private static final long UNIDENTIFIED_GRACE_NANOS = Nanos.ofMillis(10_000);

    private static final int MAX_LISTED = 8;
    private static final String UNIDENTIFIED = " unidentified semi-sync client(s)";

    private UnmanagedAcksRule() {}

    /** {@code Rule.UNMANAGED_ACKS}. */
    public static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        String connectedClients = group.commitsWait() ? unmanagedClients(snapshot) : null;
        String logged = group.primaryTerm().unmanagedAcks();
        if (connectedClients != null) {
            String evidence = "commits may be acknowledged outside the group, by " + connectedClients;
            boolean identifiedNow = logged.endsWith(UNIDENTIFIED) && !connectedClients.endsWith(UNIDENTIFIED);
            return logged.isEmpty() || identifiedNow
                    ? changeUnmanagedAcks(snapshot, connectedClients, evidence)
                    : new Skip(evidence);
        }
        if (logged.isEmpty()) {
            return new Skip("no semi-sync client outside the group is known");
        }
        if (!group.commitsWait()) {
            return changeUnmanagedAcks(snapshot, "", "commits no longer wait for acknowledgements");
        }
        return replicasCaughtUp(snapshot)
                ? changeUnmanagedAcks(
                        snapshot, "", "only replicas of the group acknowledge, and they have all earlier writes")
                : new Skip("the replicas are not known to have all writes that were acknowledged outside the group");
    }

    private static Fire changeUnmanagedAcks(GroupSnapshot snapshot, String clients, String evidence) {
        Group group = snapshot.adopted();
        return new Fire(
                new UnmanagedAcksChanged(group.name(), group.epoch(), clients, evidence, snapshot.timestampMillis()),
                evidence);
    }

    /**
     * True if W replicas have received a position that the primary reported after the last unmanaged client had left.
     */
    private static boolean replicasCaughtUp(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.healthyPrimary();
        if (primary == null || !(group.phase() instanceof Phase.Steady) || !accountsForClients(snapshot, primary)) {
            return false;
        }
        CommitBarrier barrier = snapshot.barrierSince(primary.sinceNanos(MemberClock.SYNC_REPLICAS) + SETTLE_NANOS);
        long caughtUp = snapshot.runningSyncReplicas().stream()
                .filter(replica -> replica.report().receiving() && barrier.isReachedBy(replica))
                .count();
        return caughtUp >= group.requiredAcks();
    }

    /** True if the primary lists its clients. Their number is enough only to end a record that it has caused. */
    private static boolean accountsForClients(GroupSnapshot snapshot, ReceivedReport primary) {
        long acknowledging = snapshot.runningSyncReplicas().stream()
                .map(ReceivedReport::report)
                .filter(replica -> replica.receiving() && !replica.agentStatus().acksDisabled())
                .count();
        return primary.report().ackStatus().replicas().known()
                || (snapshot.adopted().primaryTerm().unmanagedAcks().endsWith(UNIDENTIFIED)
                        && primary.report().syncReplicas() == acknowledging);
    }

    /** Why the lossless proof cannot rely on the primary's acknowledgements; null if it can. */
    public static @Nullable String proofGap(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        String connectedClients = unmanagedClients(snapshot);
        String clients = connectedClients != null
                ? connectedClients
                : group.primaryTerm().unmanagedAcks();
        if (!clients.isEmpty()) {
            return "commits of " + group.primary() + " may have been acknowledged outside the group, by " + clients;
        }
        int unidentified = unidentifiedClients(snapshot);
        return unidentified > 0
                ? group.primary() + " had " + unidentified
                        + " more semi-sync client(s) than the group has sync replicas"
                : null;
    }

    /** The problem that prevents a lossless failover, without a subject; null if there is none. */
    public static @Nullable Problem problem(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        String proofGap = group.isLosslessByAcks() ? proofGap(snapshot) : null;
        if (proofGap == null) {
            return null;
        }
        boolean connected = unmanagedClients(snapshot) != null;
        if (!connected && group.primaryTerm().unmanagedAcks().isEmpty()) {
            return null;
        }
        return Problem.critical(
                ProblemCode.UNMANAGED_SYNC_REPLICAS,
                Problem.withPeriod("No failover is lossless: " + proofGap),
                connected
                        ? "Turn semi-sync off on each such replica or binlog consumer and reconnect it, or start ha-agent for it."
                        : "That connection has ended. Wait until the group's replicas have caught up with the primary.");
    }

    /**
     * Describes the semi-sync clients in the primary's latest report that are not replicas of the group; null if there
     * are none.
     */
    private static @Nullable String unmanagedClients(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        // A restarted primary is fenced, so its clients have acknowledged nothing.
        if (primary == null || primary.wasRestarted(group)) {
            return null;
        }
        ReplicaConnections replicas = primary.report().ackStatus().replicas();
        int unidentified = unidentifiedClients(snapshot);
        if (unidentified > 0) {
            // A failover cannot wait: the count falls when the replicas are sealed or the primary restarts.
            boolean failing = group.phase() instanceof Phase.Sealing
                    || snapshot.primaryExited()
                    || snapshot.isUnreachable(group.primary());
            boolean confirmed = failing
                    || primary.arrivedNanos() - primary.sinceNanos(MemberClock.SYNC_REPLICAS)
                            >= UNIDENTIFIED_GRACE_NANOS;
            return confirmed ? unidentified + UNIDENTIFIED : null;
        }
        List<Connection> others = new ArrayList<>();
        for (Connection connection : replicas.connections()) {
            if (!isSyncReplica(snapshot, connection.serverId(), primary)) {
                others.add(connection);
            }
        }
        // The agents keep semi-sync on in every replica of the sync set.
        int count = replicas.syncReplicas() - (replicas.connections().size() - others.size());
        if (count <= 0) {
            return null;
        }
        return (count < others.size() ? count + " of " : "")
                + others.stream().limit(MAX_LISTED).map(Connection::describe).collect(Collectors.joining(", "))
                + (others.size() > MAX_LISTED ? " and " + (others.size() - MAX_LISTED) + " more" : "");
    }

    /** True if the server is a replica that the proof counts. A member outside the sync set is not. */
    private static boolean isSyncReplica(GroupSnapshot snapshot, String serverId, ReceivedReport primary) {
        for (Member replica : snapshot.adopted().syncSet()) {
            ReceivedReport lastReport = snapshot.reportOf(replica.name());
            // A reprovisioned server's identity differs from the one in the log.
            if (replica.serverId().equals(serverId)
                    || (lastReport != null && lastReport.report().serverId().equals(serverId))) {
                return !serverId.isEmpty() && (lastReport == null || !hasStoppedAcks(snapshot, lastReport, primary));
            }
        }
        return false;
    }

    /**
     * True if a leaving replica has reconnected without acks, so that it accounts for none of the primary's semi-sync
     * clients. Its old connection gets a moment to close, unless a server outside the group is connected, which may
     * have taken its place. A record of such a client in the log must not end meanwhile.
     */
    private static boolean hasStoppedAcks(GroupSnapshot snapshot, ReceivedReport replica, ReceivedReport primary) {
        if (!replica.receivesWithoutAcks()) {
            // It may have been sealed since the primary last listed a change of its clients.
            String name = replica.report().member();
            return snapshot.adopted().member(name).ackRole() == AckRole.LEAVING
                    && hasOutsideClient(snapshot, primary)
                    && replica.sinceNanos(MemberClock.ASYNC_START) < primary.sinceNanos(MemberClock.SYNC_REPLICAS)
                    && replica.sinceNanos(MemberClock.ASYNC_SEEN)
                            > Math.max(
                                    replica.sinceNanos(MemberClock.FIRST_SEEN),
                                    primary.probedNanos() - snapshot.heartbeatTimeoutNanos(name));
        }
        long stoppedNanos = replica.sinceNanos(MemberClock.ACK_ROLE);
        return !snapshot.adopted().primaryTerm().unmanagedAcks().isEmpty()
                || primary.probedNanos() >= stoppedNanos + SETTLE_NANOS
                || (hasOutsideClient(snapshot, primary)
                        && primary.probedNanos() > Math.max(stoppedNanos, replica.sinceNanos(MemberClock.SOURCE)));
    }

    /** True if the primary lists a replication client that no member has reported as its server. */
    private static boolean hasOutsideClient(GroupSnapshot snapshot, ReceivedReport primary) {
        return primary.report().ackStatus().replicas().connections().stream()
                .anyMatch(connection -> snapshot.reports().values().stream()
                        .noneMatch(member -> member.report().serverId().equals(connection.serverId())));
    }

    /**
     * If the primary's agent could not identify the semi-sync clients: by how many they outnumber the group's replicas.
     */
    public static int unidentifiedClients(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        return primary == null || primary.report().ackStatus().replicas().known()
                ? 0
                : primary.report().syncReplicas() - group.syncSet().size();
    }
}
