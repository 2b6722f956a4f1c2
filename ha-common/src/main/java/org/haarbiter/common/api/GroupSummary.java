package org.haarbiter.common.api;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * A group in one line.
 *
 * @param name the group
 * @param engine {@code mysql}, {@code mariadb} ...; empty while nothing is known
 * @param state the word of a {@link GroupState}
 * @param writer the member that takes writes, or is to
 * @param epoch the fencing number; 0 while the group isn't adopted
 * @param health the members in figures
 * @param names {@code served}, {@code pending} or {@code none}: whether DNS shows the primary
 * @param awaited while the group isn't adopted: addresses of servers that an operator announced and that no agent speaks for yet
 * @param addressChanges the new addresses of members that wait for an operator's confirmation
 * @param problems as in {@link GroupView}
 * @param scheduled the planned switch that is to come; null for none
 * @param terms what operators have set for the group
 * @param proved the newest switch of the last year by which another member took over; null if there was none
 */
public record GroupSummary(
        String name,
        String engine,
        String state,
        @JsonUnwrapped Writer writer,
        long epoch,
        @JsonUnwrapped Health health,
        String names,
        List<String> awaited,
        List<AddressChange> addressChanges,
        List<Problem> problems,
        @Nullable ScheduledView scheduled,
        @JsonUnwrapped PolicySummary terms,
        WhyView.@Nullable CompletedSwitch proved) {
    /** Copies the lists. */
    public GroupSummary {
        awaited = List.copyOf(awaited);
        addressChanges = List.copyOf(addressChanges);
        problems = List.copyOf(problems);
    }

    /**
     * The member that takes writes, or is to.
     *
     * @param primary the member that takes writes, or is to; empty while the group isn't adopted
     * @param primaryAddress where clients reach the primary; empty while the group isn't adopted
     * @param site the primary's data centre; empty while the group isn't adopted
     */
    public record Writer(String primary, String primaryAddress, String site) implements Inline {}

    /**
     * The members in figures.
     *
     * @param members the number of members that are known, or were announced
     * @param healthyMembers the number of members that are heard, run, and do what their role asks
     * @param maxLagMillis the largest lag among the replicas; -1 where unknown
     * @param silentSites the data centres in which the group has members, and none of them is heard
     * @param unwellSites the data centre of each member that isn't healthy, once for each such member
     */
    public record Health(
            int members, int healthyMembers, long maxLagMillis, List<String> silentSites, List<String> unwellSites)
            implements Inline {
        /** Copies the sites. */
        public Health {
            silentSites = List.copyOf(silentSites);
            unwellSites = List.copyOf(unwellSites);
        }
    }

    /**
     * What operators have set for a group. The words are those of {@link PolicyPatch}, and empty while the group isn't adopted.
     *
     * @param priority 1 is switched before all others, 9 after them; 0 while the group isn't adopted
     * @param paused true if the group, its primary's site, or the fleet is paused
     */
    public record PolicySummary(int priority, String durability, String drills, boolean paused) implements Inline {}

    /** See {@link Writer#primary}. */
    public String primary() {
        return writer.primary();
    }

    /** A copy with another lag, in ms, and another proof. */
    public GroupSummary withLagAndLastSwitch(long maxLagMillis, WhyView.@Nullable CompletedSwitch lastSwitch) {
        Health updatedHealth = new Health(
                health.members(), health.healthyMembers(), maxLagMillis, health.silentSites(), health.unwellSites());
        return new GroupSummary(
                name,
                engine,
                state,
                writer,
                epoch,
                updatedHealth,
                names,
                awaited,
                addressChanges,
                problems,
                scheduled,
                terms,
                lastSwitch);
    }
}
