package org.haarbiter.master.core.commands;

import java.util.TreeSet;
import org.haarbiter.master.core.rules.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.SiteState;
import org.jspecify.annotations.Nullable;

/** Judges operators' commands about a data centre as a whole. */
public final class SiteCommands {
    private SiteCommands() {}

    /** The refusal for an unknown data centre; null if the data centre exists. */
    private static @Nullable CommandOutcome rejectUnknownSite(ClusterState state, Command.SiteCommand command) {
        TreeSet<String> sites = sites(state);
        return sites.contains(command.site()) || !state.site(command.site()).equals(SiteState.DEFAULT)
                ? null
                : CommandOutcome.rejected("no member of any group is in a site '" + command.site() + "' (known: "
                        + (sites.isEmpty() ? "none" : String.join(", ", sites)) + ")");
    }

    static CommandOutcome pause(ClusterState state, Command.PauseSite command, long timestampMillis) {
        CommandOutcome rejection = rejectUnknownSite(state, command);
        if (rejection != null) {
            return rejection;
        }
        String problem = Pause.problem(command.durationMillis());
        return problem != null
                ? CommandOutcome.rejected(problem)
                : CommandOutcome.accepted(
                        new FleetEntries.SitePaused(
                                command.site(),
                                command.actor(),
                                command.reason(),
                                timestampMillis,
                                command.durationMillis()),
                        "the groups whose primary is in site " + command.site() + " are paused"
                                + (command.durationMillis() == 0
                                        ? ""
                                        : " for " + command.durationMillis() / 1_000 + " s"));
    }

    static CommandOutcome resume(ClusterState state, Command.ResumeSite command, long timestampMillis) {
        CommandOutcome rejection = rejectUnknownSite(state, command);
        if (rejection != null) {
            return rejection;
        }
        return state.site(command.site()).pause() == null
                ? CommandOutcome.rejected("site " + command.site() + " isn't paused")
                : CommandOutcome.accepted(
                        new FleetEntries.SiteResumed(
                                command.site(), command.actor(), command.reason(), timestampMillis),
                        "resumed");
    }

    static CommandOutcome evacuate(ClusterState state, Command.Evacuate command, long timestampMillis) {
        CommandOutcome rejection = rejectUnknownSite(state, command);
        if (rejection != null) {
            return rejection;
        }
        Evacuation current = state.site(command.site()).evacuation();
        String problem = problem(command, current);
        return problem != null
                ? CommandOutcome.rejected(problem)
                : CommandOutcome.accepted(
                        new FleetEntries.SiteEvacuated(
                                command.site(),
                                command.action(),
                                command.parallelism(),
                                command.actor(),
                                command.reason(),
                                timestampMillis),
                        message(command, current));
    }

    /** Every site in which the log knows a member. */
    static TreeSet<String> sites(ClusterState state) {
        TreeSet<String> sites = new TreeSet<>();
        for (Group group : state.groups().values()) {
            group.members().values().forEach(member -> sites.add(member.site()));
        }
        return sites;
    }

    private static @Nullable String problem(Command.Evacuate command, @Nullable Evacuation current) {
        boolean starts = command.action() == Evacuation.Action.EVACUATE || command.action() == Evacuation.Action.RETURN;
        if (starts && (command.parallelism() < 1 || command.parallelism() > Evacuation.MAX_PARALLEL)) {
            return "parallel: " + command.parallelism() + " (must be 1 to " + Evacuation.MAX_PARALLEL + " groups)";
        }
        if (command.action() == Evacuation.Action.EVACUATE) {
            return null;
        }
        if (current == null) {
            return "site " + command.site() + " isn't evacuated";
        }
        boolean stopped =
                current.stage() == Evacuation.Stage.STOPPED || current.stage() == Evacuation.Stage.RETURN_STOPPED;
        return command.action() == Evacuation.Action.STOP && stopped
                ? "no group is moved because of site " + command.site() + " already"
                : null;
    }

    private static String message(Command.Evacuate command, @Nullable Evacuation current) {
        String site = command.site();
        int movedCount = current == null ? 0 : current.movedGroups().size();
        return switch (command.action()) {
            case EVACUATE ->
                "the evacuation of site " + site + " begins; nobody there becomes a primary while there is another";
            case STOP ->
                "no further group is moved because of site " + site
                        + (current != null && current.stage().avoidsSite()
                                ? "; still nobody there becomes a primary while there is another (hactl return " + site
                                        + " --reason ... ends that)"
                                : "");
            case RETURN ->
                movedCount == 0
                        ? "site " + site + " is evacuated no more; no group has to come back"
                        : "site " + site + " is evacuated no more; " + movedCount + " group(s) come back";
            case END -> "site " + site + " is evacuated no more; every group stays where it is";
        };
    }
}
