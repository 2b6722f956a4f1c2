package org.haarbiter.master.core.rules;

import java.util.List;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.words.Position;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/** Handles a candidate that is there but doesn't open: it can't apply, its delay isn't over, or its agent lacks a privilege. */
final class Stuck {
    /**
     * How long a candidate may stall. A large transaction may take longer; a member that has already applied it is the better candidate
     * then.
     */
    private static final long PATIENCE_NANOS = Limits.nanos(5_000);

    /** How long a candidate may stall if its agent has named the obstacle. */
    private static final long KNOWN_NANOS = Limits.nanos(1_000);

    static Verdict check(View view) {
        Group group = view.adopted();
        Heard candidate = view.heardOf(group.primary());
        String waiting = "waiting for " + group.primary() + " to open writes";
        if (candidate == null || view.openedNanos() != Long.MAX_VALUE) {
            return new Hold(waiting);
        }
        List<Problem> obstacles = candidate.sighting().fitness().obstacles();
        List<Problem> problems = obstacles.isEmpty() ? candidate.sighting().problems() : obstacles;
        long stalled = view.stalledNanos();
        if (stalled < (obstacles.isEmpty() ? PATIENCE_NANOS : KNOWN_NANOS)) {
            return new Hold(waiting);
        }
        String why = problems.isEmpty()
                ? "it has applied nothing for " + stalled / 1_000_000 + " ms"
                : problems.get(0).text();
        String other = readyToOpen(view, candidate);
        return other == null
                ? new Hold(waiting + ": " + why, Advice.overrides(view))
                : Start.now(
                        view,
                        Trigger.CANDIDATE_LOST,
                        "candidate " + group.primary() + " can't open: " + why + "; " + other + " could",
                        null);
    }

    /** True if the member is the previous candidate and is still stuck. If it were chosen again, it would be given up again, without end. */
    static boolean givenUp(View view, Heard heard, Phase.Sealing sealing) {
        Group group = view.adopted();
        return sealing.trigger() == Trigger.CANDIDATE_LOST
                && heard.sighting().member().equals(group.primary())
                && !heard.applied().covers(group.floorPosition())
                && readyToOpen(view, heard) != null;
    }

    /** Another member that has applied all that a primary must have; null for nobody. */
    private static @Nullable String readyToOpen(View view, Heard candidate) {
        Group group = view.adopted();
        Position floor = group.floorPosition();
        for (Member member : group.members().values()) {
            Heard heard = view.heardOf(member.name());
            if (heard != null
                    && !member.name().equals(group.primary())
                    && view.in(ServerState.RUNNING, member.name())
                    && Suitability.electable(view, member)
                    && !heard.sighting().rebuilding()
                    && heard.applied().covers(floor)
                    && heard.applied().covers(group.promised(candidate.received()))) {
                return member.name();
            }
        }
        return null;
    }
}
