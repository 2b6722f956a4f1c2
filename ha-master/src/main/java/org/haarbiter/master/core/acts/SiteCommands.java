package org.haarbiter.master.core.acts;

import java.util.TreeSet;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Site;
import org.jspecify.annotations.Nullable;

/** Judges operators' commands about a data centre as a whole. */
public final class SiteCommands {
    private SiteCommands() {}

    /** The refusal for an unknown data centre; null if the data centre exists. */
    private static @Nullable Outcome unknown(ClusterState state, Command.OfSite command) {
        TreeSet<String> sites = sites(state);
        return sites.contains(command.site()) || !state.site(command.site()).equals(Site.PLAIN)
                ? null
                : Outcome.refused("no member of any group is in a site '" + command.site() + "' (known: "
                        + (sites.isEmpty() ? "none" : String.join(", ", sites)) + ")");
    }

    static Outcome pause(ClusterState state, Command.PauseSite command, long wallMillis) {
        Outcome unknown = unknown(state, command);
        if (unknown != null) {
            return unknown;
        }
        String problem = Pause.problem(command.forMillis());
        return problem != null
                ? Outcome.refused(problem)
                : Outcome.accepted(
                        new FleetEntries.SitePaused(
                                command.site(), command.by(), command.reason(), wallMillis, command.forMillis()),
                        "the groups whose primary is in site " + command.site() + " are paused"
                                + (command.forMillis() == 0 ? "" : " for " + command.forMillis() / 1_000 + " s"));
    }

    static Outcome resume(ClusterState state, Command.ResumeSite command, long wallMillis) {
        Outcome unknown = unknown(state, command);
        if (unknown != null) {
            return unknown;
        }
        return state.site(command.site()).pause() == null
                ? Outcome.refused("site " + command.site() + " isn't paused")
                : Outcome.accepted(
                        new FleetEntries.SiteResumed(command.site(), command.by(), command.reason(), wallMillis),
                        "resumed");
    }

    static Outcome evacuate(ClusterState state, Command.Evacuate command, long wallMillis) {
        Outcome unknown = unknown(state, command);
        if (unknown != null) {
            return unknown;
        }
        Evacuation present = state.site(command.site()).evacuation();
        String problem = problem(command, present);
        return problem != null
                ? Outcome.refused(problem)
                : Outcome.accepted(
                        new FleetEntries.SiteEvacuated(
                                command.site(),
                                command.act(),
                                command.parallel(),
                                command.by(),
                                command.reason(),
                                wallMillis),
                        sentence(command, present));
    }

    /** Every site in which the log knows a member. */
    static TreeSet<String> sites(ClusterState state) {
        TreeSet<String> sites = new TreeSet<>();
        for (Group group : state.groups().values()) {
            group.members().values().forEach(member -> sites.add(member.site()));
        }
        return sites;
    }

    private static @Nullable String problem(Command.Evacuate command, @Nullable Evacuation present) {
        boolean starts = command.act() == Evacuation.Act.EVACUATE || command.act() == Evacuation.Act.RETURN;
        if (starts && (command.parallel() < 1 || command.parallel() > Evacuation.MOST_PARALLEL)) {
            return "parallel: " + command.parallel() + " (must be 1 to " + Evacuation.MOST_PARALLEL + " groups)";
        }
        if (command.act() == Evacuation.Act.EVACUATE) {
            return null;
        }
        if (present == null) {
            return "site " + command.site() + " isn't evacuated";
        }
        boolean stopped =
                present.stage() == Evacuation.Stage.STOPPED || present.stage() == Evacuation.Stage.RETURN_STOPPED;
        return command.act() == Evacuation.Act.STOP && stopped
                ? "no group is moved because of site " + command.site() + " already"
                : null;
    }

    private static String sentence(Command.Evacuate command, @Nullable Evacuation present) {
        String site = command.site();
        int left = present == null ? 0 : present.left().size();
        return switch (command.act()) {
            case EVACUATE ->
                "the evacuation of site " + site + " begins; nobody there becomes a primary while there is another";
            case STOP ->
                "no further group is moved because of site " + site
                        + (present != null && present.stage().avoids()
                                ? "; still nobody there becomes a primary while there is another (hactl return " + site
                                        + " --reason ... ends that)"
                                : "");
            case RETURN ->
                left == 0
                        ? "site " + site + " is evacuated no more; no group has to come back"
                        : "site " + site + " is evacuated no more; " + left + " group(s) come back";
            case END -> "site " + site + " is evacuated no more; every group stays where it is";
        };
    }
}
