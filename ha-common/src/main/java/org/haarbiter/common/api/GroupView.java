package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * The full view of a group. {@code GET /v1/groups/NAME}.
 *
 * @param name the group
 * @param engine {@code mysql}, {@code mariadb} ...; empty while nothing is known
 * @param state the word of a {@link GroupState}
 * @param epoch the fencing number; 0 until the group is adopted
 * @param phase {@code steady}, {@code drilling}, {@code sealing}, {@code preparing}, {@code draining} or {@code promoting};
 *     {@code none} until the group is adopted
 * @param phaseDetail a message that says what the phase waits for; empty when steady
 * @param phaseMillis how long the responding master has seen the group in this phase
 * @param primary the member that takes writes, or is to; empty while the group isn't adopted
 * @param guarantees the protection of the group's writes
 * @param ownerCluster the other arbiter cluster that manages the group; empty for none
 * @param registration the group's registration; null if there is none, or the group is adopted
 * @param pause the pause that applies to the group; null if there is none
 * @param settings the settings that operators made, or the defaults; null until the group is adopted
 * @param scheduled the scheduled switchover; null if there is none
 * @param members by name
 * @param dns the group's DNS names
 * @param problems the problems of the group and its members, worst first
 * @param readiness whether the group could bear the loss of its primary now; null while it isn't adopted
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
        String ownerCluster,
        @Nullable RegistrationView registration,
        @Nullable PauseView pause,
        @Nullable GroupSettings settings,
        @Nullable ScheduledView scheduled,
        List<MemberView> members,
        DnsNamesView dns,
        List<Problem> problems,
        @Nullable ReadinessView readiness) {
    /** Copies the lists. */
    public GroupView {
        members = List.copyOf(members);
        problems = List.copyOf(problems);
    }

    /**
     * The protection of the group's writes.
     *
     * @param durability {@code lossless}, {@code bounded} with its limits, or {@code available}; empty while the group isn't adopted
     * @param positionKind how its positions compare, as {@link GroupRegistration} has it; empty while it isn't adopted
     * @param unit the unit in which positions are counted: {@code transactions} or {@code bytes}; empty while nothing is known
     * @param ackDescription what the group's writes need of replicas, as a sentence; empty while the group isn't adopted
     * @param requiredAcks how many acknowledgements each commit is known to have waited for
     * @param desiredAcks how many acknowledgements each commit should wait for
     * @param peers the members whose agents must all agree for the primary to go on without masters; empty if it would be fenced
     * @param agentLossProtection what protects the group when the primary's agent dies or stands still while its server runs on, as a sentence;
     *     empty while the group isn't adopted
     */
    public record Guarantees(
            String durability,
            String positionKind,
            String unit,
            String ackDescription,
            int requiredAcks,
            int desiredAcks,
            List<String> peers,
            String agentLossProtection) {
        /** Copies the list. */
        public Guarantees {
            peers = List.copyOf(peers);
        }
    }
}
