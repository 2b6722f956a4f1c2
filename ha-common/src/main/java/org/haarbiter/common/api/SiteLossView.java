package org.haarbiter.common.api;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the loss of a site, with all its members and masters, would do now without an operator.
 *
 * @param site the site
 * @param masters what is left of the masters
 * @param groups every database group, the worst outcome first, then by priority and name
 */
public record SiteLossView(String site, Quorum masters, List<GroupForecast> groups) {
    public SiteLossView {
        groups = List.copyOf(groups);
    }

    /**
     * The masters without a site.
     *
     * @param kept true if those that are left can elect a leader
     * @param voters the number of masters
     * @param left the masters that are outside the site and reachable now
     * @param withoutSite the masters that have no {@code site} in their settings; they are assumed to survive
     */
    public record Quorum(boolean kept, int voters, List<String> left, List<String> withoutSite) {
        public Quorum {
            left = List.copyOf(left);
            withoutSite = List.copyOf(withoutSite);
        }
    }

    /**
     * What the loss of a site would do to one group.
     *
     * @param group its name
     * @param priority 1 fails over first, 9 last; 0 until the group is adopted
     * @param primary the current primary; empty until the group is adopted
     * @param outcome {@code stops}, {@code unknown} (the group has no working primary now, or is not adopted),
     *     {@code fails-over}, {@code continues} (with the same primary) or {@code unaffected}
     * @param acks who acknowledges commits afterwards: {@code remote} (only replicas outside the primary's site),
     *     {@code local} or {@code none}; empty if the outcome is {@code stops} or {@code unknown}
     * @param candidates the members of which one would be promoted, the likeliest first; empty unless the group fails
     *     over
     * @param toSites the sites of the candidates, in the same order and without repetitions
     * @param waitMillis the longest time for which writes wait on the arbiter's timeouts; the election of a leader, the
     *     queue of failovers and the promotion add to it. Null if writes stop, or the arbiter does not control the time
     * @param loss the confirmed writes that may be lost, such as {@code nothing}
     * @param reason the explanation, in sentences
     * @param remedy what to do beforehand if writes would stop; otherwise empty
     */
    public record GroupForecast(
            String group,
            int priority,
            String primary,
            String outcome,
            String acks,
            List<String> candidates,
            List<String> toSites,
            @Nullable Long waitMillis,
            String loss,
            String reason,
            String remedy) {
        public GroupForecast {
            candidates = List.copyOf(candidates);
            toSites = List.copyOf(toSites);
        }
    }
}
