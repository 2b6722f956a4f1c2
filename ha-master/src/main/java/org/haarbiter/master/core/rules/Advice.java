package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Severity;
import org.jspecify.annotations.Nullable;

/**
 * What an operator can do about a rule that blocks.
 *
 * @param remedy complete sentences; commands in them have group, member and {@code --reason ...}, so that they can be pasted. Empty if
 *     there is nothing to do
 * @param command the arguments of the {@code hactl} command in the remedy, as in {@link Problem#command}; empty if there is none
 */
public record Advice(String remedy, String command) {
    /** There is nothing to do. */
    public static final Advice NONE = new Advice("", "");

    /** The remedy and command of a problem. */
    static Advice of(Problem problem) {
        return new Advice(problem.remedy(), problem.command());
    }

    /**
     * The advice to run one command.
     *
     * @param purpose the start of the sentence, such as {@code To end the pause}
     * @param command the arguments of {@code hactl}, without {@code --reason}
     */
    public static Advice run(String purpose, String command) {
        return new Advice(purpose + ", run 'hactl " + command + " --reason ...'.", command);
    }

    /** A problem without a subject that has this remedy and command. */
    public Problem problem(ProblemCode code, Severity severity, String message) {
        return new Problem(code, severity, "", message, remedy, command);
    }

    /** This advice, preceded by another sentence. */
    public Advice after(String sentence) {
        return new Advice(appendTo(sentence), command);
    }

    /** The text, followed by the remedy. */
    String appendTo(String text) {
        return remedy.isEmpty() ? text : Problem.sentence(text) + " " + remedy;
    }

    /**
     * Advice for an operator when no proof can be had: bring back the server that took writes last, which loses nothing, or accept a
     * loss. {@link #NONE} if neither can be done.
     */
    static Advice overrides(View view) {
        Group group = view.adopted();
        String steadyPrimary = group.phase() instanceof Phase.Steady ? group.primary() : null;
        String member = newest(view, steadyPrimary);
        if (member != null && Suitability.unconfirmedAddress(view, member) != null) {
            return confirmAddress(view, member);
        }
        Advice promote = member == null
                ? NONE
                : run("To accept data loss", "promote " + group.name() + " " + member + " --accept-data-loss");
        String wroteLast = group.history().lineage().opened();
        boolean mayReturn = group.members().containsKey(wroteLast)
                && !group.outOfService(wroteLast)
                && !view.in(ServerState.RUNNING, wroteLast);
        if (!mayReturn && Suitability.unconfirmedAddress(view, wroteLast) != null) {
            Advice confirm = confirmAddress(view, wroteLast);
            return new Advice(promote.appendTo(confirm.remedy()), confirm.command());
        }
        return mayReturn ? promote.after("Bring " + wroteLast + " back.") : promote;
    }

    /** The advice for a member whose agent reports a new address. */
    public static Advice confirmAddress(View view, String member) {
        return run("If " + member + " has really moved", "member confirm-address " + view.confirmScope(member));
    }

    /**
     * The command with which an operator names the primary of a group that isn't adopted; {@link #NONE} while no member answers.
     *
     * @param purpose as in {@link #run}
     */
    static Advice adopts(View view, String options, String purpose) {
        String member = newest(view, null);
        return member == null ? NONE : run(purpose, "promote " + view.name() + " " + member + options);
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
