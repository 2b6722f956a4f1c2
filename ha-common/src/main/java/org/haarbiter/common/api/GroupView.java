package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * The full view of a group.
 *
 * @param name the group
 * @param engine {@code mysql}, {@code mariadb} ...; empty if unknown
 * @param state the label of a {@link GroupState}
 * @param epoch the fencing token; 0 until the group is adopted
 * @param phase {@code steady}, {@code drilling}, {@code sealing}, {@code preparing}, {@code draining}, {@code electing}
 *     or {@code promoting}; {@code none} until the group is adopted
 * @param phaseDetail what the phase is waiting for; empty when steady
 * @param phaseMillis how long the responding master has seen the group in this phase
 * @param primary the current or designated primary; empty until the group is adopted
 * @param guarantees the group's write guarantees
 * @param pause the pause that applies to the group; null if there is none
 * @param settings the configured or default settings; null until the group is adopted
 * @param defaultPolicy the policy that the masters' settings give this group unless an operator changes it; null until
 *     it is adopted
 * @param scheduled the scheduled switchover; null if there is none
 * @param members sorted by name
 * @param dns the group's DNS records
 * @param jdbcUrl the URL for {@code ha-client}, with the words DATABASE and PASSWORD for the operator to replace; empty
 *     unless the group is a SQL group with a primary, and the masters have a Sentinel port
 * @param problems the problems of the group and its members, most severe first
 * @param readiness whether the group could fail over now; null until it is adopted
 */
public record GroupView(
        String name,
        String engine,
        String state,
        long epoch,
        String phase,
        String phaseDetail,
        long phaseMillis,
        String primary,
        Guarantees guarantees,
        @Nullable PauseView pause,
        @Nullable GroupSettings settings,
        @Nullable PolicyPatch defaultPolicy,
        @Nullable ScheduledView scheduled,
        List<MemberView> members,
        DnsNamesView dns,
        String jdbcUrl,
        List<Problem> problems,
        @Nullable ReadinessView readiness) {
    public GroupView {
        members = List.copyOf(members);
        problems = List.copyOf(problems);
    }

    /**
     * The group's write guarantees.
     *
     * @param durability {@code lossless}, {@code bounded} with its limits, or {@code available}; empty until the group
     *     is adopted
     * @param unit the unit of positions: {@code transactions} or {@code bytes}; empty if unknown
     * @param ackDescription describes the acks that writes require from replicas; empty until the group is adopted
     * @param requiredAcks the number of acks that each commit is known to have waited for
     * @param desiredAcks the number of acks that each commit should wait for
     * @param peers the members whose agents must all grant a peer lease for the primary to stay writable without
     *     masters; empty if it would be fenced
     * @param agentLossProtection describes what protects the group if the primary's agent exits or hangs while its
     *     server keeps running; empty until the group is adopted
     */
    public record Guarantees(
            String durability,
            String unit,
            String ackDescription,
            int requiredAcks,
            int desiredAcks,
            List<String> peers,
            String agentLossProtection) {
        public Guarantees {
            peers = List.copyOf(peers);
        }
    }
}
