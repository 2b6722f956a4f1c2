package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.master.core.rules.acks.SyncSetPlanner;
import org.haarbiter.master.core.rules.failover.Readiness;
import org.haarbiter.master.core.rules.forecast.MasterPlacement;
import org.haarbiter.master.core.rules.forecast.SiteLossForecast;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/** Finds out why a group that must survive the loss of a site would not. Stateless. */
final class SiteProblemFinder {
    private SiteProblemFinder() {}

    /**
     * The problems, without a subject. Causes that have a problem of their own are left out: a pause, a blocked
     * failover, an unreachable master, and the placement of a Redis Cluster ({@link ShardProblemFinder}).
     */
    static List<Problem> find(ObservedGroup observed, MasterPlacement masters) {
        Group group = observed.group();
        Readiness readiness = observed.readiness();
        if (group == null
                || readiness == null
                || !group.mustSurviveSite()
                || group.protocol().electsPrimary()
                || !(group.phase() instanceof Phase.Steady)
                || !observed.isPrimaryWritable()
                || observed.snapshot().state().runningTransition(group.name()) != null) {
            return List.of();
        }
        Problem inOneSite = writesInOneSite(group);
        if (inOneSite != null) {
            return List.of(inOneSite);
        }
        List<Problem> problems = new ArrayList<>();
        if (observed.pause() == null && readiness.blockers().isEmpty()) {
            observed.siteLosses(masters.allReachable()).forEach((site, forecast) -> {
                if (forecast.outcome() == SiteLossForecast.Outcome.STOPS) {
                    problems.add(forecast.remedy()
                            .problem(
                                    ProblemCode.SITE_LOSS_NOT_SURVIVED,
                                    severity(group),
                                    "Writes would stop if site " + site + " were lost. " + forecast.reason()));
                }
            });
        }
        return problems;
    }

    private static @Nullable Problem writesInOneSite(Group group) {
        if (!SyncSetPlanner.appliesTo(group)
                || group.members().values().stream().noneMatch(group::isRemote)) {
            return null;
        }
        List<String> local = group.syncReplicas().stream()
                .filter(replica -> !group.isRemote(replica))
                .map(Member::name)
                .toList();
        if (group.commitsWait() && local.isEmpty()) {
            return null;
        }
        String cause = group.commitsWait()
                ? "Commits are acknowledged by " + String.join(", ", local) + ", in the primary's site"
                : "Commits wait for no replica";
        return Remedy.run("If one site is enough", "group set " + group.name() + " --survive host")
                .precededBy("Bring up an electable replica in another site. It acknowledges once it has caught up.")
                .problem(
                        ProblemCode.WRITES_IN_ONE_SITE,
                        severity(group),
                        cause + ". If site " + group.primaryMember().site()
                                + " is lost now, there is no automatic failover, and recent writes may be lost.");
    }

    /** A downtime is expected to reduce redundancy, and must not raise an alert. */
    private static Severity severity(Group group) {
        return group.maintenance().downtimes().isEmpty() ? Severity.WARNING : Severity.INFO;
    }
}
