package org.haarbiter.master.core.commands;

import java.util.Objects;
import java.util.TreeSet;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.SiteState;
import org.jspecify.annotations.Nullable;

/** Validates commands on a whole site. */
public final class SiteCommands {
    private SiteCommands() {}

    /** Returns a rejection if the site is unknown; otherwise null. */
    private static @Nullable CommandOutcome rejectUnknownSite(ClusterState state, String site) {
        TreeSet<String> sites = sites(state);
        return sites.contains(site) || !state.site(site).equals(SiteState.DEFAULT)
                ? null
                : CommandOutcome.rejected("no member of any group is in site '" + site + "' (known: "
                        + (sites.isEmpty() ? "none" : String.join(", ", sites)) + ")");
    }

    static CommandOutcome pause(ClusterState state, AdminCommand.Pause command, long timestampMillis) {
        String site = Objects.requireNonNull(command.site()).name();
        CommandOutcome rejection = rejectUnknownSite(state, site);
        if (rejection != null) {
            return rejection;
        }
        String problem = Pause.problem(command.durationMillis());
        return problem != null
                ? CommandOutcome.rejected(problem)
                : CommandOutcome.accepted(
                        new FleetEntries.SitePaused(
                                site, command.actor(), command.reason(), timestampMillis, command.durationMillis()),
                        "the groups whose primary is in site " + site + " are paused"
                                + (command.durationMillis() == 0
                                        ? ""
                                        : " for " + DurationFormat.exact(command.durationMillis())));
    }

    static CommandOutcome resume(ClusterState state, AdminCommand.Resume command, long timestampMillis) {
        String site = Objects.requireNonNull(command.site()).name();
        CommandOutcome rejection = rejectUnknownSite(state, site);
        if (rejection != null) {
            return rejection;
        }
        return state.site(site).pause() == null
                ? CommandOutcome.rejected("site " + site + " is not paused")
                : CommandOutcome.accepted(
                        new FleetEntries.SiteResumed(site, command.actor(), command.reason(), timestampMillis),
                        "resumed");
    }

    static CommandOutcome evacuate(
            ClusterState state, AdminCommand.SiteScoped command, Evacuation.Action action, long timestampMillis) {
        String site = command.site().name();
        int parallelism = command.site().parallel();
        CommandOutcome rejection = rejectUnknownSite(state, site);
        if (rejection != null) {
            return rejection;
        }
        Evacuation current = state.site(site).evacuation();
        String problem = problem(site, action, parallelism, current);
        return problem != null
                ? CommandOutcome.rejected(problem)
                : CommandOutcome.accepted(
                        new FleetEntries.SiteEvacuated(
                                site, action, parallelism, command.actor(), command.reason(), timestampMillis),
                        message(site, action, current));
    }

    /** Every site that has a member in the replicated state. */
    static TreeSet<String> sites(ClusterState state) {
        TreeSet<String> sites = new TreeSet<>();
        for (Group group : state.groups().values()) {
            group.members().values().forEach(member -> sites.add(member.site()));
        }
        return sites;
    }

    private static @Nullable String problem(
            String site, Evacuation.Action action, int parallelism, @Nullable Evacuation current) {
        boolean starts = action == Evacuation.Action.EVACUATE || action == Evacuation.Action.FAILBACK;
        if (starts && (parallelism < 1 || parallelism > Evacuation.MAX_PARALLEL)) {
            return "parallel: " + parallelism + " (must be 1 to " + Evacuation.MAX_PARALLEL + " groups)";
        }
        if (action == Evacuation.Action.EVACUATE) {
            return null;
        }
        if (current == null) {
            return "site " + site + " is not evacuated";
        }
        boolean stopped =
                current.stage() == Evacuation.Stage.STOPPED || current.stage() == Evacuation.Stage.FAILBACK_STOPPED;
        return action == Evacuation.Action.STOP && stopped
                ? "the evacuation or failback of site " + site + " is already stopped"
                : null;
    }

    private static String message(String site, Evacuation.Action action, @Nullable Evacuation current) {
        int movedCount = current == null ? 0 : current.movedGroups().size();
        return switch (action) {
            case EVACUATE ->
                "the evacuation of site " + site
                        + " has started; its members are promoted only if there is no other candidate";
            case STOP ->
                "no further groups will be moved for site " + site
                        + (current != null && current.stage().avoidsSite()
                                ? "; its members are still promoted only if there is no other candidate (to end that: hactl failback "
                                        + site + " --reason ...)"
                                : "");
            case FAILBACK ->
                movedCount == 0
                        ? "site " + site + " is no longer evacuated; no group needs to fail back"
                        : "site " + site + " is no longer evacuated; " + movedCount + " group(s) will fail back";
            case END -> "site " + site + " is no longer evacuated; every group keeps its current primary";
        };
    }
}
