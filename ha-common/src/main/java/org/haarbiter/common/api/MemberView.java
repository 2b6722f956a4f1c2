package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * One member of a group: its state in the log, its agent's last report, and its goal.
 *
 * @param name the member
 * @param site the member's site
 * @param address the address at which clients and replicas reach the server
 * @param version the server's version; empty if unknown
 * @param role {@code primary}, {@code replica}, {@code fenced} (taken out of service by an operator), {@code out-of-sync} (kept fenced
 *     until its history is known to be part of the primary's) or {@code none} (not part of the group yet)
 * @param state {@code running}, {@code starting}, {@code rejecting}, {@code hung}, {@code dead}, {@code unknown}, or {@code unreachable}
 *     where nothing was heard lately or ever
 * @param healthy true if the member is heard, runs, and does what its role asks
 * @param detail the agent's evidence for the state; empty while all is well
 * @param writes whether the member takes writes, and on what terms
 * @param replication the source that the member follows, and the data that it holds
 * @param agent the member's agent
 * @param problems worst first
 */
public record MemberView(
        String name,
        String site,
        String address,
        String version,
        String role,
        String state,
        boolean healthy,
        String detail,
        Writes writes,
        Replication replication,
        Agent agent,
        List<Problem> problems) {
    /** Copies the list. */
    public MemberView {
        problems = List.copyOf(problems);
    }

    /**
     * The source that the member follows, and the data that it holds.
     *
     * @param source the server that the member is configured to follow; empty for none
     * @param receiving the member's input from the source is connected and running
     * @param applying what was received is being applied without error
     * @param received everything the member holds, in the engine's own form
     * @param applied everything the member has applied
     * @param transactionsBehind how many of the primary's transactions (or bytes: see {@link GroupView.Guarantees#unit}) the member hasn't
     *     received, as last heard of both; null where that can't be counted
     * @param transactionsToApply how many received transactions the member hasn't applied: a promotion waits for them; null where that
     *     isn't known
     * @param lagMillis the member's lag; null where unknown
     */
    public record Replication(
            String source,
            boolean receiving,
            boolean applying,
            String received,
            String applied,
            @Nullable Long transactionsBehind,
            @Nullable Long transactionsToApply,
            @Nullable Long lagMillis) {}

    /**
     * Whether the member takes writes, and on what terms.
     *
     * @param writable a client's write would be accepted, when last heard
     * @param sealedEpoch the epoch since which the member is cut off from its source; 0 if it isn't
     * @param fencedEpoch the epoch since which the member refuses clients' writes; 0 if it doesn't
     * @param writableEpoch the epoch under which the member takes writes; 0 if it doesn't
     * @param leaseRemainingMillis when the newest lease that the member can have has surely run out; 0 if it has none or the lease has run
     *     out, null if the answering master doesn't lead
     * @param syncReplicas replicas that acknowledge the member's commits now; null where unknown
     * @param requiredAcks how many acknowledgements the member's commits wait for
     */
    public record Writes(
            boolean writable,
            long sealedEpoch,
            long fencedEpoch,
            long writableEpoch,
            @Nullable Long leaseRemainingMillis,
            @Nullable Integer syncReplicas,
            int requiredAcks) {}

    /**
     * The member's agent.
     *
     * @param lastSeenMillisAgo how long ago the member's agent was last heard; null for never
     * @param electable settings allow the member's automatic promotion
     * @param watchdog what a service manager does when the member's agent dies or stands still, as a sentence; empty while nothing was
     *     heard
     * @param goal the leader's goal for the member; null if the member was never heard
     */
    public record Agent(
            @Nullable Long lastSeenMillisAgo,
            boolean electable,
            String watchdog,
            @Nullable GoalView goal) {}
}
