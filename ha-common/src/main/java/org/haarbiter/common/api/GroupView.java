package org.haarbiter.common.api;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * The full view of a group. {@code GET /v1/groups/NAME}.
 *
 * @param name the group
 * @param engine {@code mysql}, {@code mariadb} ...; empty while nothing is known
 * @param state the word of a {@link GroupState}
 * @param stage where the group is between two steady states
 * @param primary the member that takes writes, or is to; empty while the group isn't adopted
 * @param promise the protection of the group's writes
 * @param orders the operators' orders and settings
 * @param members by name
 * @param names the group's DNS names
 * @param problems the problems of the group and its members, worst first
 * @param readiness whether the group could bear the loss of its primary now; null while it isn't adopted
 */
public record GroupView(
        String name,
        String engine,
        String state,
        @JsonUnwrapped Stage stage,
        String primary,
        @JsonUnwrapped Guarantees promise,
        @JsonUnwrapped Overrides orders,
        List<MemberView> members,
        DnsNamesView names,
        List<Problem> problems,
        @Nullable ReadinessView readiness) {
    /** Copies the lists. */
    public GroupView {
        members = List.copyOf(members);
        problems = List.copyOf(problems);
    }

    /**
     * Where the group is between two steady states.
     *
     * @param epoch the fencing number; 0 while the group isn't adopted
     * @param phase {@code steady}, {@code sealing}, {@code preparing}, {@code draining} or {@code promoting}; {@code none} while the
     *     group isn't adopted
     * @param phaseDetail what the phase waits for, as a sentence; empty when steady
     * @param phaseMillis how long the answering master has seen the group in this phase
     */
    public record Stage(long epoch, String phase, String phaseDetail, long phaseMillis) implements Inline {}

    /**
     * The protection of the group's writes.
     *
     * @param durability {@code lossless}, {@code bounded} with its limits, or {@code available}; empty while the group isn't adopted
     * @param positionKind how its positions compare, as {@link GroupRegistration} has it; empty while it isn't adopted
     * @param unit the unit in which positions are counted: {@code transactions} or {@code bytes}; empty while nothing is known
     * @param acknowledgement what the group's writes need of replicas, as a sentence; empty while the group isn't adopted
     * @param acknowledgers how many acknowledgements each commit is known to have waited for
     * @param acknowledgersWanted how many acknowledgements each commit should wait for
     * @param peers the members whose agents must all agree for the primary to go on without masters; empty if it would be fenced
     * @param agentLost what protects the group when the primary's agent dies or stands still while its server runs on, as a sentence;
     *     empty while the group isn't adopted
     */
    public record Guarantees(
            String durability,
            String positionKind,
            String unit,
            String acknowledgement,
            int acknowledgers,
            int acknowledgersWanted,
            List<String> peers,
            String agentLost)
            implements Inline {
        /** Copies the list. */
        public Guarantees {
            peers = List.copyOf(peers);
        }
    }

    /**
     * The operators' orders and settings.
     *
     * @param keptBy the other cluster to which these masters leave the group; empty for none
     * @param expected an operator's announcement of the group before adoption; null if there is none, or the group is adopted
     * @param pause the pause of this group or of the fleet; null if there is none
     * @param settings the settings that operators made, or the defaults; null while the group isn't adopted
     * @param scheduled the planned switch that is to come; null for none
     */
    public record Overrides(
            String keptBy,
            @Nullable RegistrationView expected,
            @Nullable PauseView pause,
            @Nullable GroupSettings settings,
            @Nullable ScheduledView scheduled)
            implements Inline {}

    /** See {@link Stage#epoch}. */
    public long epoch() {
        return stage.epoch();
    }

    /** See {@link Stage#phase}. */
    public String phase() {
        return stage.phase();
    }
}
