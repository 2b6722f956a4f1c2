package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.admin.SiteSummary;
import org.haarbiter.admin.SiteView;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Advice;
import org.haarbiter.master.core.rules.Relocation;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Site;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Severity;
import org.jspecify.annotations.Nullable;

/** A data centre, read off once for one answer. On the arbiter's thread. */
public final class SiteReading {
    private SiteReading() {}

    /**
     * Checks a data centre's name. Any thread may call.
     *
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND}
     */
    public static void checkKnown(ClusterState state, String name) throws AdminException {
        TreeSet<String> known = new TreeSet<>(state.sites().keySet());
        state.groups().values().forEach(group -> group.members().values().forEach(member -> known.add(member.site())));
        if (!known.contains(name)) {
            throw AdminException.notFound("no member of any group is in a site '" + name + "' (known: "
                    + (known.isEmpty() ? "none" : String.join(", ", known)) + ")");
        }
    }

    /** Where a group would go if it left the site or came back; null if its primary isn't there, and it hasn't left. */
    public static SiteView.@Nullable GroupMove move(
            Arbiter arbiter, String site, String name, long nowNanos, long wallMillis) {
        Group group = arbiter.state().group(name);
        Evacuation evacuation = arbiter.state().site(site).evacuation();
        String former = evacuation == null ? null : evacuation.left().get(name);
        boolean here = group != null && group.primaryMember().site().equals(site);
        return group == null || (!here && former == null)
                ? null
                : move(arbiter.view(name, nowNanos, wallMillis), group, site, here ? null : former);
    }

    /** One data centre, with the moves of its groups. */
    public static SiteView view(ClusterState state, String name, List<SiteView.GroupMove> moves) {
        Site site = state.site(name);
        Evacuation evacuation = site.evacuation();
        List<SiteView.GroupMove> groups = new ArrayList<>(moves);
        groups.sort(Comparator.comparingInt(SiteView.GroupMove::priority));
        return new SiteView(
                name,
                Views.pause(site.pause(), "--site " + name),
                evacuation == null
                        ? null
                        : new SiteView.EvacuationView(
                                Views.word(evacuation.stage()),
                                evacuation.parallel(),
                                evacuation.by(),
                                evacuation.reason(),
                                evacuation.wallMillis()),
                groups);
    }

    private static SiteView.GroupMove move(View view, Group group, String site, @Nullable String former) {
        Relocation.Move move = former == null ? Relocation.leaving(view) : Relocation.returning(view, site, former);
        String state = !(group.phase() instanceof Phase.Steady) ? "moving" : former == null ? "here" : "left";
        Member to = group.members().get(move.to());
        return new SiteView.GroupMove(
                group.name(),
                group.policy().priority(),
                group.primary(),
                state,
                move.to(),
                to == null ? "" : to.site(),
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
        members.forEach((name, many) -> {
            Site site = state.site(name);
            Evacuation evacuation = site.evacuation();
            summaries.add(new SiteSummary(
                    name,
                    primaries.getOrDefault(name, 0),
                    many,
                    site.pause() != null,
                    evacuation == null ? "" : Views.word(evacuation.stage())));
        });
        return summaries;
    }

    /** The operators' pauses and evacuations of data centres. */
    static List<Problem> problems(Arbiter arbiter) {
        List<Problem> problems = new ArrayList<>();
        arbiter.state().sites().forEach((name, site) -> {
            if (site.pause() != null) {
                problems.add(
                        Views.paused("The site", site.pause(), "--site " + name).about(name));
            }
            Evacuation evacuation = site.evacuation();
            if (evacuation != null) {
                problems.add(evacuated(arbiter, name, evacuation).about(name));
            }
        });
        return problems;
    }

    private static Problem evacuated(Arbiter arbiter, String name, Evacuation evacuation) {
        long here = arbiter.state().groups().values().stream()
                .filter(group -> group.primaryMember().site().equals(name))
                .count();
        String by = Problem.sentence(" by " + evacuation.by() + ": " + evacuation.reason()) + " ";
        boolean stopped =
                evacuation.stage() == Evacuation.Stage.STOPPED || evacuation.stage() == Evacuation.Stage.RETURN_STOPPED;
        String end = stopped ? ", and no further one is moved." : ".";
        return switch (evacuation.stage()) {
            case LEAVING, STOPPED ->
                Advice.run("To bring the groups back", "return " + name)
                        .problem(
                                ProblemCode.SITE_EVACUATED,
                                Severity.WARNING,
                                "The site is evacuated" + by + evacuation.left().size() + " group(s) have left, " + here
                                        + (here == 1 ? " is" : " are") + " still there" + end);
            case RETURNING, RETURN_STOPPED ->
                Advice.run("To leave the groups where they are", "return " + name + " --stay")
                        .problem(
                                ProblemCode.SITE_EVACUATED,
                                Severity.WARNING,
                                "A failback to the site was started" + by
                                        + evacuation.left().size() + " group(s) are not back yet" + end);
        };
    }
}
