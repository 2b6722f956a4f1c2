package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.PromiseEntries.UnmanagedAcksChanged;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ReplicaConnections;
import org.haarbiter.words.ReplicaConnections.Connection;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * Tracks acknowledgements from clients that are not replicas of the group. The lossless proof assumes that W of the group's replicas
 * have every acknowledged write, which such a client breaks until the replicas have caught up. The log records that period, so that
 * it outlasts the client's connection, the primary's process and the leader. Stateless.
 */
final class UnmanagedAcksRule {
    /** How long the primary's connections must be unchanged. A commit may complete shortly after its sync replica has left. */
    private static final long SETTLE_NANOS = Limits.nanos(1_000);

    /** How long a primary may count too many unidentified sync replicas: a replaced connection may still be open. */
    private static final long UNIDENTIFIED_GRACE_NANOS = Limits.nanos(10_000);

    private static final int MAX_NAMED = 8;

    private UnmanagedAcksRule() {}

    /** {@link Rule#UNMANAGED_ACKS}. */
    static Verdict check(View view) {
        Group group = view.adopted();
        String connected = group.commitsWait() ? connected(view) : null;
        if (group.reign().unmanagedAcks().isEmpty()) {
            return connected == null
                    ? new Pass("no semi-sync client outside the group is known")
                    : changed(view, connected, "commits may be acknowledged outside the group, by " + connected);
        }
        if (connected != null) {
            return new Pass("commits may be acknowledged outside the group, by " + connected);
        }
        if (!group.commitsWait()) {
            return changed(view, "", "commits no longer wait for acknowledgements");
        }
        return replicasCaughtUp(view)
                ? changed(view, "", "only replicas of the group acknowledge, and they have all earlier writes")
                : new Pass("the replicas are not known to have all writes that were acknowledged outside the group");
    }

    private static Act changed(View view, String clients, String evidence) {
        Group group = view.adopted();
        return new Act(
                new UnmanagedAcksChanged(group.name(), group.epoch(), clients, evidence, view.wallMillis()), evidence);
    }

    /** True if W replicas have received a position that the primary reported after the last unmanaged client had left. */
    private static boolean replicasCaughtUp(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        if (primary == null
                || !(group.phase() instanceof Phase.Steady)
                || !view.in(ServerState.RUNNING, group.primary())
                || primary.sighting().openEpoch() != group.epoch()
                || !primary.sighting().acknowledgements().replicas().known()
                // A waiting commit may have one of its acks from outside, and is not in the position yet.
                || primary.sighting().waitingMillis() > 0
                || !view.lookedAfter(primary.since().attachedNanos() + SETTLE_NANOS, primary)) {
            return false;
        }
        long caughtUp = view.reachableFollowers().stream()
                .map(replica -> view.heardOf(replica.name()))
                .filter(replica -> replica != null
                        && replica.sighting().receiving()
                        && replica.received().covers(primary.received()))
                .count();
        return caughtUp >= group.acknowledgers();
    }

    /** Why the lossless proof cannot rely on the primary's acknowledgements; null if it can. */
    static @Nullable String gapInProof(View view) {
        Group group = view.adopted();
        String connected = connected(view);
        String clients = connected != null ? connected : group.reign().unmanagedAcks();
        if (!clients.isEmpty()) {
            return "commits of " + group.primary() + " may have been acknowledged outside the group, by " + clients;
        }
        int unidentified = unidentified(view);
        return unidentified > 0
                ? group.primary() + " had " + unidentified + " more semi-sync client(s) than the group has replicas"
                : null;
    }

    /** The obstacle to a lossless failover, without a subject; null if there is none. */
    static @Nullable Problem problem(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        String gap = group.losslessByAcknowledgements() ? gapInProof(view) : null;
        if (gap == null) {
            return null;
        }
        boolean identified = connected(view) != null;
        boolean logged = !group.reign().unmanagedAcks().isEmpty();
        if (!identified
                && !logged
                && primary != null
                && primary.arrivedNanos() - primary.since().attachedNanos() < UNIDENTIFIED_GRACE_NANOS) {
            return null;
        }
        return Problem.critical(
                ProblemCode.UNMANAGED_SYNC_REPLICAS,
                Problem.sentence("No failover is lossless: " + gap),
                identified || !logged
                        ? "Turn semi-sync off on each such replica or binlog consumer and reconnect it, or start ha-agent beside it."
                        : "That connection has ended. Wait until the group's replicas have caught up with the primary.");
    }

    /** Describes the semi-sync clients in the primary's latest report that are not replicas of the group; null if there are none. */
    private static @Nullable String connected(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        // A restarted primary is fenced, so its clients have acknowledged nothing.
        if (primary == null || Holders.restarted(group, primary)) {
            return null;
        }
        ReplicaConnections replicas = primary.sighting().acknowledgements().replicas();
        List<Connection> others = new ArrayList<>();
        for (Connection connection : replicas.connections()) {
            if (!isReplica(view, connection.serverId())) {
                others.add(connection);
            }
        }
        // The agents keep semi-sync on in every replica of the group.
        int count = replicas.acknowledging() - (replicas.connections().size() - others.size());
        if (count <= 0) {
            return null;
        }
        return (count < others.size() ? count + " of " : "")
                + others.stream().limit(MAX_NAMED).map(Connection::describe).collect(Collectors.joining(", "))
                + (others.size() > MAX_NAMED ? " and " + (others.size() - MAX_NAMED) + " more" : "");
    }

    /** True if the server is a replica that the proof counts. A member that is out of sync is not. */
    private static boolean isReplica(View view, String serverId) {
        for (Member replica : view.adopted().followers()) {
            Heard heard = view.heardOf(replica.name());
            // A server that was provisioned again has another identity than the log has.
            if (replica.serverId().equals(serverId)
                    || (heard != null && heard.sighting().serverId().equals(serverId))) {
                return !serverId.isEmpty();
            }
        }
        return false;
    }

    /** If the primary's agent could not identify the semi-sync clients: by how many they outnumber the group's replicas. */
    private static int unidentified(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        return primary == null
                        || primary.sighting().acknowledgements().replicas().known()
                ? 0
                : primary.sighting().acknowledgers() - group.followers().size();
    }
}
