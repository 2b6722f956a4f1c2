package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * The commands that a sentence recommends to an operator, in brackets. They are complete, with group, member and
 * {@code --reason ...}, so that they can be pasted as they are.
 */
final class Advice {
    private Advice() {}

    /**
     * Advice for an operator when no proof can be had: bring back the server that took writes last, which loses nothing, or accept a
     * loss. Empty if neither can be done.
     */
    static String overrides(View view) {
        Group group = view.adopted();
        String steadyPrimary = group.phase() instanceof Phase.Steady ? group.primary() : null;
        List<String> ways = new ArrayList<>();
        String wroteLast = group.history().lineage().opened();
        if (group.members().containsKey(wroteLast)
                && !group.outOfService(wroteLast)
                && !view.in(ServerState.RUNNING, wroteLast)) {
            ways.add("bring " + wroteLast + " back");
        }
        String member = newest(view, steadyPrimary);
        if (member != null) {
            ways.add("hactl promote " + group.name() + " " + member + " --accept-data-loss --reason ... overrides");
        }
        return ways.isEmpty() ? "" : " (" + String.join("; ", ways) + ")";
    }

    /**
     * The command with which an operator names the primary of a group that isn't adopted; empty while no member answers.
     *
     * @param does the command's effect, as the end of the sentence
     */
    static String adopts(View view, String options, String does) {
        String member = newest(view, null);
        return member == null
                ? ""
                : " (hactl promote " + view.name() + " " + member + options + " --reason ... " + does + ")";
    }

    /** The member that holds the most, among the members that answer and whose data is whole. */
    private static @Nullable String newest(View view, @Nullable String except) {
        Group group = view.group();
        List<Heard> all = new ArrayList<>();
        for (Heard heard : view.heard().values()) {
            String member = heard.sighting().member();
            boolean able = view.in(ServerState.RUNNING, member)
                    && !heard.sighting().rebuilding()
                    && !member.equals(except)
                    && (group == null || (group.members().containsKey(member) && !group.outOfService(member)));
            if (able) {
                all.add(heard);
            }
        }
        // Positions of a server that was restarted can't be compared with those of the others there.
        boolean restartsHide = group != null && group.positionKind().copiedByFollowing() && !all.isEmpty();
        Heard newest = null;
        for (Heard heard : restartsHide ? Outage.leastLost(view, all) : all) {
            newest = newest == null || more(heard, newest) ? heard : newest;
        }
        return newest == null ? null : newest.sighting().member();
    }

    private static boolean more(Heard one, Heard other) {
        return one.sighting().positionKind() == other.sighting().positionKind()
                && one.received().covers(other.received())
                && !other.received().covers(one.received());
    }
}
