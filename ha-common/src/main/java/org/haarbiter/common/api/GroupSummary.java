package org.haarbiter.common.api;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * A one-line summary of a group.
 *
 * @param name the group
 * @param engine {@code mysql}, {@code mariadb} ...; empty if unknown
 * @param state the label of a {@link GroupState}
 * @param primary the current or designated primary; empty until the group is adopted
 * @param primaryAddress the primary's client address; empty until the group is adopted
 * @param site the primary's site; empty until the group is adopted
 * @param epoch the fencing token; 0 until the group is adopted
 * @param health member health statistics
 * @param dns {@code current}, {@code pending} or {@code none}: whether DNS points to the primary
 * @param addressChanges member address changes that await an operator's confirmation
 * @param problems as in {@link GroupView}
 * @param scheduled the scheduled switchover; null for none
 * @param policy the group's policy
 * @param lastSuccessfulSwitch the latest switch within the past year that changed the primary; null if there was none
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
        List<AddressChange> addressChanges,
        List<Problem> problems,
        @Nullable ScheduledView scheduled,
        PolicySummary policy,
        WhyView.@Nullable CompletedSwitch lastSuccessfulSwitch) {
    public GroupSummary {
        addressChanges = List.copyOf(addressChanges);
        problems = List.copyOf(problems);
    }

    /**
     * Member health statistics.
     *
     * @param members the number of known or registered members
     * @param healthyMembers the number of members that are reachable, running and fulfilling their role
     * @param syncReplicas the replicas that acknowledge commits; empty if commits wait for none
     * @param maxLagMillis the largest lag among the replicas; null if unknown
     * @param failoverMillis how long a failover would take now, in ms, without failure detection; null if none could
     *     succeed
     * @param unreachableSites the sites in which all of the group's members are unreachable
     * @param unhealthySites the site of each unhealthy member, one element per member
     * @param problemSites the site of each member that has a problem, by member name
     */
    public record Health(
            int members,
            int healthyMembers,
            List<String> syncReplicas,
            @Nullable Long maxLagMillis,
            @Nullable Long failoverMillis,
            List<String> unreachableSites,
            List<String> unhealthySites,
            SortedMap<String, String> problemSites) {
        public Health {
            syncReplicas = List.copyOf(syncReplicas);
            unreachableSites = List.copyOf(unreachableSites);
            unhealthySites = List.copyOf(unhealthySites);
            problemSites = Collections.unmodifiableSortedMap(new TreeMap<>(problemSites));
        }
    }

    /**
     * A group's policy. The values are those of {@link PolicyPatch}, and are empty until the group is adopted.
     *
     * @param priority 1 switches first, 9 last; 0 until the group is adopted
     * @param paused true if the group, its primary's site, or the fleet is paused
     */
    public record PolicySummary(int priority, String durability, String drills, boolean paused) {}

    /** Returns a copy with the given lag and failover estimate, in ms, and last successful switch. */
    public GroupSummary withCurrentValues(
            @Nullable Long maxLagMillis, @Nullable Long failoverMillis, WhyView.@Nullable CompletedSwitch lastSwitch) {
        Health updatedHealth = new Health(
                health.members(),
                health.healthyMembers(),
                health.syncReplicas(),
                maxLagMillis,
                failoverMillis,
                health.unreachableSites(),
                health.unhealthySites(),
                health.problemSites());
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
                addressChanges,
                problems,
                scheduled,
                policy,
                lastSwitch);
    }
}
