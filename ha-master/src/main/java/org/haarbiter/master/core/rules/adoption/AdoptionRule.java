package org.haarbiter.master.core.rules.adoption;

import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.goals.TransitionEffects;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;

/** The rule for a group that is not adopted. Stateless. */
public final class AdoptionRule {
    private AdoptionRule() {}

    /** {@code Rule.ADOPT}. */
    public static Verdict check(GroupSnapshot snapshot) {
        if (snapshot.group() != null) {
            return new Skip("the group is adopted");
        }
        if (snapshot.state().runningTransition(snapshot.name()) != null
                && !TransitionEffects.wasAdoptedSince(snapshot)) {
            return TransitionRules.check(snapshot);
        }
        if (AdoptionCheck.isObserved(snapshot)) {
            return ObservationRule.check(snapshot);
        }
        boolean monitored = snapshot.reports().values().stream()
                .anyMatch(member -> member.report().checks().sentinelAttached());
        return monitored && !snapshot.isAlreadyManaged()
                ? new Block(
                        "not adopted: Redis Sentinel monitors the group, and would fail it over too",
                        ObservationRule.remedy(snapshot))
                : TopologyCheck.checkAutomatic(snapshot);
    }
}
