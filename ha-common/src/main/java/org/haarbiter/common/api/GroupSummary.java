package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * A group in one line.
 *
 * @param name the group
 * @param engine {@code mysql}, {@code mariadb} ...; empty while nothing is known
 * @param state the word of a {@link GroupState}
 * @param primary the current or designated primary; empty until the group is adopted
 * @param primaryAddress the primary's client address; empty until the group is adopted
 * @param site the primary's site; empty until the group is adopted
 * @param epoch the fencing number; 0 while the group isn't adopted
 * @param health the members in figures
 * @param dns {@code served}, {@code pending} or {@code none}: whether DNS shows the primary
 * @param pendingMembers while the group isn't adopted: addresses of servers that an operator announced and that no agent speaks for yet
 * @param addressChanges the new addresses of members that wait for an operator's confirmation
 * @param problems as in {@link GroupView}
 * @param scheduled the planned switch that is to come; null for none
 * @param policy what operators have set for the group
 * @param lastSuccessfulSwitch the newest switch of the last year by which another member took over; null if there was none
 */
public record GroupSummary(
        String name,
        String engine,
        String state,
        String primary,
        String primaryAddress,
        String site,
        long epoch,
        Health health,
        String dns,
        List<String> pendingMembers,
        List<AddressChange> addressChanges,
        List<Problem> problems,
        @Nullable ScheduledView scheduled,
        PolicySummary policy,
        WhyView.@Nullable CompletedSwitch lastSuccessfulSwitch) {
    /** Copies the lists. */
    public GroupSummary {
        pendingMembers = List.copyOf(pendingMembers);
        addressChanges = List.copyOf(addressChanges);
        problems = List.copyOf(problems);
    }

    /**
     * The members in figures.
     *
     * @param members the number of members that are known, or were announced
     * @param healthyMembers the number of members that are heard, run, and do what their role asks
     * @param maxLagMillis the largest lag among the replicas; null if unknown
     * @param unreachableSites the data centres in which the group has members, and none of them is heard
     * @param unhealthySites the data centre of each member that isn't healthy, once for each such member
     */
    public record Health(
            int members,
            int healthyMembers,
            @Nullable Long maxLagMillis,
            List<String> unreachableSites,
            List<String> unhealthySites) {
        /** Copies the sites. */
        public Health {
            unreachableSites = List.copyOf(unreachableSites);
            unhealthySites = List.copyOf(unhealthySites);
        }
    }

    /**
     * What operators have set for a group. The words are those of {@link PolicyPatch}, and empty while the group isn't adopted.
     *
     * @param priority 1 is switched before all others, 9 after them; 0 while the group isn't adopted
     * @param paused true if the group, its primary's site, or the fleet is paused
     */
    public record PolicySummary(int priority, String durability, String drills, boolean paused) {}

    /** A copy with another lag, in ms, and another proof. */
    public GroupSummary withLagAndLastSwitch(
            @Nullable Long maxLagMillis, WhyView.@Nullable CompletedSwitch lastSwitch) {
        Health updatedHealth = new Health(
                health.members(),
                health.healthyMembers(),
                maxLagMillis,
                health.unreachableSites(),
                health.unhealthySites());
        return new GroupSummary(
                name,
                engine,
                state,
                primary,
                primaryAddress,
                site,
                epoch,
                updatedHealth,
                dns,
                pendingMembers,
                addressChanges,
                problems,
                scheduled,
                policy,
                lastSwitch);
    }
}
