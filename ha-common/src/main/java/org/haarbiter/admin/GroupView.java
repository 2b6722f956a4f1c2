package org.haarbiter.admin;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The full view of a group. {@code GET /v1/groups/NAME}.
 *
 * @param name the group
 * @param engine {@code mysql}, {@code mariadb} ...; empty while nothing is known
 * @param state the word of a {@link GroupState}
 * @param epoch the fencing number; 0 while the group isn't adopted
 * @param phase {@code steady}, {@code sealing}, {@code preparing}, {@code draining} or {@code promoting}; {@code none} while the
 *     group isn't adopted
 * @param phaseDetail what the phase waits for, as a sentence; empty when steady
 * @param phaseMillis how long the answering master has seen the group in this phase
 * @param primary the member that takes writes, or is to; empty while the group isn't adopted
 * @param durability {@code lossless}, {@code bounded} with its limits, or {@code available}; empty while the group isn't adopted
 * @param unit the unit in which positions are counted: {@code transactions} or {@code bytes}; empty while nothing is known
 * @param acknowledgement what the group's writes need of replicas, as a sentence; empty while the group isn't adopted
 * @param acknowledgers how many acknowledgements each commit is known to have waited for
 * @param acknowledgersWanted how many acknowledgements each commit should wait for
 * @param peers the members whose agents must all agree for the primary to go on without masters; empty if it would be fenced
 * @param agentLost what protects the group when the primary's agent dies or stands still while its server runs on, as a sentence;
 *     empty while the group isn't adopted
 * @param expected an operator's announcement of the group before adoption; null if there is none, or the group is adopted
 * @param pause the pause of this group or of the fleet; null if there is none
 * @param settings the settings that operators made, or the defaults; null while the group isn't adopted
 * @param members by name
 * @param names the group's DNS names
 * @param problems the problems of the group and its members, the worst first, each with what to do
 * @param scheduled the planned switch that is to come; null for none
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
        String durability,
        String unit,
        String acknowledgement,
        int acknowledgers,
        int acknowledgersWanted,
        List<String> peers,
        String agentLost,
        @Nullable ExpectedView expected,
        @Nullable PauseView pause,
        @Nullable GroupSettings settings,
        List<MemberView> members,
        NamesView names,
        List<String> problems,
        @Nullable ScheduledView scheduled,
        @Nullable ReadinessView readiness) {
    /** Copies the lists. */
    public GroupView {
        peers = List.copyOf(peers);
        members = List.copyOf(members);
        problems = List.copyOf(problems);
    }
}
