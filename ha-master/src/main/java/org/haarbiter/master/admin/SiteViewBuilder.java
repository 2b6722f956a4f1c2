package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.api.SiteSummary;
import org.haarbiter.common.api.SiteView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.switchover.EvacuationRules;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SiteState;
import org.jspecify.annotations.Nullable;

/** Builds the API views of sites. Use it on the arbiter's thread. */
public final class SiteViewBuilder {
    private SiteViewBuilder() {}

    /**
     * Checks that a site exists. Thread-safe.
     *
     * @param masterSites the sites of the masters; empty for one that has none
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static void requireSite(ClusterState state, Collection<String> masterSites, String name)
            throws AdminException {
        TreeSet<String> known = new TreeSet<>(state.sites().keySet());
        state.groups().values().forEach(group -> group.members().values().forEach(member -> known.add(member.site())));
        masterSites.stream().filter(site -> !site.isEmpty()).forEach(known::add);
        if (!known.contains(name)) {
            throw AdminException.notFound("no master and no member of an adopted group is in site '" + name
                    + "' (known: " + (known.isEmpty() ? "none" : String.join(", ", known)) + ")");
        }
    }

    /** Plans a group's evacuation or failback; null if its primary is not in the site and was not evacuated from it. */
    public static SiteView.@Nullable GroupMove groupMove(
            Arbiter arbiter, String site, String name, long nowNanos, long timestampMillis) {
        Group group = arbiter.state().group(name);
        Evacuation evacuation = arbiter.state().site(site).evacuation();
        String formerPrimary =
                evacuation == null ? null : evacuation.movedGroups().get(name);
        boolean primaryInSite = group != null && group.primaryMember().site().equals(site);
        return group == null || (!primaryInSite && formerPrimary == null)
                ? null
                : groupMove(
                        arbiter.snapshot(name, nowNanos, timestampMillis),
                        group,
                        site,
                        primaryInSite ? null : formerPrimary);
    }

    /** Builds the view of one site with its group moves. */
    public static SiteView build(ClusterState state, String name, List<SiteView.GroupMove> moves) {
        SiteState site = state.site(name);
        Evacuation evacuation = site.evacuation();
        List<SiteView.GroupMove> groups = new ArrayList<>(moves);
        groups.sort(Comparator.comparingInt(SiteView.GroupMove::priority));
        return new SiteView(
                name,
                Views.pauseView(site.pause(), "--site " + name),
                evacuation == null
                        ? null
                        : new SiteView.EvacuationView(
                                Views.label(evacuation.stage()),
                                evacuation.parallelism(),
                                evacuation.actor(),
                                evacuation.reason(),
                                evacuation.timestampMillis()),
                groups);
    }

    private static SiteView.GroupMove groupMove(
            GroupSnapshot snapshot, Group group, String site, @Nullable String formerPrimary) {
        EvacuationRules.Move move = formerPrimary == null
                ? EvacuationRules.planEvacuation(snapshot)
                : EvacuationRules.planFailback(snapshot, site, formerPrimary);
        String state = !(group.phase() instanceof Phase.Steady) ? "moving" : formerPrimary == null ? "here" : "left";
        Member target = group.members().get(move.target());
        return new SiteView.GroupMove(
                group.name(),
                group.policy().priority(),
                group.primary(),
                state,
                move.target(),
                target == null ? "" : target.site(),
                move.problem());
    }

    /** The summaries of the sites that have members. */
    public static List<SiteSummary> summaries(ClusterState state) {
        TreeMap<String, Integer> members = new TreeMap<>();
        TreeMap<String, Integer> primaries = new TreeMap<>();
        for (Group group : state.groups().values()) {
            group.members().values().forEach(member -> members.merge(member.site(), 1, Integer::sum));
            primaries.merge(group.primaryMember().site(), 1, Integer::sum);
        }
        List<SiteSummary> summaries = new ArrayList<>();
        members.forEach((name, count) -> {
            SiteState site = state.site(name);
            Evacuation evacuation = site.evacuation();
            summaries.add(new SiteSummary(
                    name,
                    primaries.getOrDefault(name, 0),
                    count,
                    site.pause() != null,
                    evacuation == null ? "" : Views.label(evacuation.stage())));
        });
        return summaries;
    }

    /** Reports paused and evacuated sites. */
    static List<Problem> problems(Arbiter arbiter) {
        List<Problem> problems = new ArrayList<>();
        arbiter.state().sites().forEach((name, site) -> {
            if (site.pause() != null) {
                problems.add(Views.pauseProblem("The site", site.pause(), "--site " + name)
                        .withSubject(name));
            }
            Evacuation evacuation = site.evacuation();
            if (evacuation != null) {
                problems.add(evacuationProblem(arbiter, name, evacuation).withSubject(name));
            }
        });
        return problems;
    }

    private static Problem evacuationProblem(Arbiter arbiter, String name, Evacuation evacuation) {
        long remaining = arbiter.state().groups().values().stream()
                .filter(group -> group.primaryMember().site().equals(name))
                .count();
        String actorText = Problem.withPeriod(" by " + evacuation.actor() + ": " + evacuation.reason()) + " ";
        boolean stopped = evacuation.stage() == Evacuation.Stage.STOPPED
                || evacuation.stage() == Evacuation.Stage.FAILBACK_STOPPED;
        String suffix = stopped ? ", and no more groups are being moved." : ".";
        return switch (evacuation.stage()) {
            case EVACUATING, STOPPED ->
                Remedy.run("To bring the groups back", "failback " + name)
                        .problem(
                                ProblemCode.SITE_EVACUATED,
                                Severity.WARNING,
                                "The site is evacuated" + actorText
                                        + evacuation.movedGroups().size() + " group(s) have left, " + remaining
                                        + (remaining == 1 ? " is" : " are") + " still there" + suffix);
            case FAILING_BACK, FAILBACK_STOPPED ->
                Remedy.run("To leave the groups where they are", "failback " + name + " --stay")
                        .problem(
                                ProblemCode.SITE_EVACUATED,
                                Severity.WARNING,
                                "A failback to the site was started" + actorText
                                        + evacuation.movedGroups().size() + " group(s) are not back yet" + suffix);
        };
    }
}
