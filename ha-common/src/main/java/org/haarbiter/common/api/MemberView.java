package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * One member of a group: its state in the log, its agent's last report, and its goal.
 *
 * @param name the member
 * @param site the member's site
 * @param address the server's address for clients and replicas
 * @param promotionPriority the effective promotion priority: lowest first, 100 by default, 0 for never
 * @param version the server's version; empty if unknown
 * @param role {@code primary}, {@code replica}, {@code fenced} (taken out of service by an operator),
 *     {@code out-of-sync} (fenced until its history is known to be contained in the primary's) or {@code none} (not
 *     part of the group yet)
 * @param state {@code running}, {@code starting}, {@code blocked} (it executes no writes), {@code inaccessible} (it
 *     rejects its agent), {@code stopping}, {@code hung}, {@code dead}, {@code unknown}, or
 *     {@code unreachable} if there is no recent heartbeat
 * @param healthy true if the member is reachable, running and fulfilling its role
 * @param detail the agent's evidence for the state; empty while the member is healthy
 * @param writes the member's writability, lease and acks
 * @param replication the member's replication source and positions
 * @param agent the member's agent
 * @param virtualIps the member's virtual IP addresses
 * @param problems most severe first
 */
public record MemberView(
        String name,
        String site,
        String address,
        long promotionPriority,
        String version,
        String role,
        String state,
        boolean healthy,
        String detail,
        Writes writes,
        Replication replication,
        Agent agent,
        VirtualIps virtualIps,
        List<Problem> problems) {
    public MemberView {
        problems = List.copyOf(problems);
    }

    /**
     * The member's replication source and positions.
     *
     * @param source the configured replication source; empty for none
     * @param receiving true if the receiver thread is connected and running
     * @param applying true if the applier thread is running without error
     * @param received the received position, in the engine's format
     * @param applied the applied position
     * @param transactionsBehind the number of the primary's transactions (or bytes: see
     *     {@link GroupView.Guarantees#unit}) that the member has not received, according to the last reports of both;
     *     null if unknown
     * @param transactionsToApply the number of received but unapplied transactions, which a promotion waits for; null
     *     if unknown
     * @param lagMillis the member's lag; null if unknown
     * @param purgedErrant the errant transactions that the member's binary logs no longer have, so that a rebuild
     *     cannot save them; empty for none
     * @param errant the errant transactions that the command {@code accept-errant} would accept; null for none
     */
    public record Replication(
            String source,
            boolean receiving,
            boolean applying,
            String received,
            String applied,
            @Nullable Long transactionsBehind,
            @Nullable Long transactionsToApply,
            @Nullable Long lagMillis,
            String purgedErrant,
            @Nullable Errant errant) {}

    /**
     * Errant transactions of a MySQL member. Those of the primary are from before its promotion.
     *
     * @param gtids their GTIDs
     * @param reading true while the agent is reading them from the binary logs
     * @param statements describes their first changes, without values or passwords
     * @param warning why the members' data may differ after they are accepted; empty if it does not
     */
    public record Errant(String gtids, boolean reading, List<String> statements, String warning) {
        public Errant {
            statements = List.copyOf(statements);
        }
    }

    /**
     * The member's writability, lease and acks.
     *
     * @param writable true if the server accepted client writes at its last report
     * @param sealedEpoch the epoch in which the member was sealed; 0 if it is not sealed
     * @param fencedEpoch the epoch in which the member was fenced; 0 if it is not fenced
     * @param writableEpoch the epoch in which the member is writable; 0 if it is not writable
     * @param leaseRemainingMillis an upper bound on the remaining time of the member's lease; 0 if it has none or the
     *     lease has expired, null if the responding master is not the leader
     * @param syncReplicas the number of replicas that currently acknowledge the member's commits; null if unknown
     * @param requiredAcks the number of acks that the member's commits wait for; null if unknown
     * @param ackRole of a replica: {@code sync} (it acknowledges commits), {@code leaving} (it is told to stop, but a
     *     failover may still need it) or {@code async}. Empty for any other member, and until the group is adopted
     */
    public record Writes(
            boolean writable,
            long sealedEpoch,
            long fencedEpoch,
            long writableEpoch,
            @Nullable Long leaseRemainingMillis,
            @Nullable Integer syncReplicas,
            @Nullable Integer requiredAcks,
            String ackRole) {}

    /**
     * The member's virtual IP addresses.
     *
     * @param addresses the addresses in its agent's settings; empty for none, or if the agent was never seen
     * @param held true if the agent is reachable and holds them
     */
    public record VirtualIps(List<String> addresses, boolean held) {
        public VirtualIps {
            addresses = List.copyOf(addresses);
        }
    }

    /**
     * The member's agent.
     *
     * @param lastSeenMillisAgo the time since the agent's last heartbeat; null if it was never seen
     * @param electable true if the settings allow automatic promotion of the member
     * @param watchdog describes what the service manager does if the agent exits or hangs; empty if the agent was never
     *     seen
     * @param goal the leader's goal for the member; null if the agent was never seen
     */
    public record Agent(
            @Nullable Long lastSeenMillisAgo,
            boolean electable,
            String watchdog,
            @Nullable GoalView goal) {}
}
