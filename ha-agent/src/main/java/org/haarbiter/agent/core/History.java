package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Traits;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Role;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether the server still holds all that it ever acknowledged, and has caught up with its primary. Some engines drop what
 * they had received and not yet applied, at a restart or when somebody stops their replication. One thread.
 */
final class History {
    private final Traits traits;
    private final String wholeInstance;
    private final boolean neverAdopted;
    private boolean complete;

    /**
     * True if a restart has lost something that the server had received, and the server has followed since. Its relay logs were begun
     * anew, so whole relay logs at the next restart say nothing about that loss. Cleared once the server has caught up.
     */
    private boolean lostBefore;

    /** True if the server has found that its restart lost nothing that it had received, and it has only been a replica since. */
    private boolean keptWhatItReceived;

    /** True if the server was given a role other than replica since the restart. Any earlier writes of its own aren't known to be there. */
    private boolean mayHaveWritten;

    private boolean sourceSeen;

    /** See {@link #startConfirmed}. */
    private boolean startConfirmed;

    private boolean goalSeen;
    private boolean toldToObserve;

    /** The position that this process held when its history was last whole; empty while it is whole, or if it was never seen whole. */
    private String lacks = "";

    /** True while the present process hasn't answered yet. */
    private boolean unheard = true;

    /**
     * True if the server has applied what the primary held when the server began to follow. Before that the server follows, and its own
     * clock shows no lag, but it may hold next to nothing.
     */
    private boolean caughtUp;

    /** The position that the server must have applied to count as caught up; empty while it isn't known. */
    private String catchesUpTo = "";

    /**
     * Creates the history of a new agent.
     *
     * @param knownEpoch the newest epoch that an earlier agent accepted; 0 for none
     * @param wholeInstance the server process whose history was whole, as in {@link AgentCore}
     */
    History(Traits traits, long knownEpoch, String wholeInstance) {
        this.traits = traits;
        this.wholeInstance = wholeInstance;
        this.neverAdopted = knownEpoch == 0;
        this.lostBefore = wholeInstance.equals(AgentCore.LOST);
        // Whether the server was restarted since an earlier agent looked isn't known yet.
        this.complete = traits.historySurvivesRestart() || knownEpoch == 0;
    }

    /** True if the server holds all that it ever acknowledged. */
    boolean complete() {
        return complete;
    }

    /**
     * True if this server process has caught up with a primary, was promoted, or ran before its member was adopted. Until then a restart
     * cannot be told from a restore. A stream makes good what a restore takes from a member that it feeds.
     */
    boolean startConfirmed() {
        return startConfirmed || traits.positionKind().streamed();
    }

    boolean caughtUp() {
        return caughtUp;
    }

    /** The state of the history that this member's next agent must know; empty if that agent may keep what it knows. */
    String told(@Nullable Observation server) {
        return lostBefore
                ? AgentCore.LOST
                : complete && startConfirmed() && !unheard && server != null ? server.instance() : "";
    }

    /** Checks that the server still holds what it held. Somebody, or a command, may stop it in a way that drops what wasn't applied yet. */
    void compare(Observation before, Observation now) {
        if (traits.historySurvivesRestart()
                || traits.positionKind().copiedByFollowing()
                || !before.instance().equals(now.instance())
                || before.writable()
                || now.received().equals(before.received())) {
            return;
        }
        if (!lacks.isEmpty() && covers(now.received(), lacks)) {
            // The agent has taken it up again from the relay log.
            complete = true;
            lacks = "";
        } else if (complete && !covers(now.received(), before.received())) {
            complete = false;
            lacks = before.received();
        }
    }

    /** The server has another process. */
    void restarted() {
        startConfirmed = false;
        caughtUp = false;
        catchesUpTo = "";
        complete &= traits.historySurvivesRestart();
        unheard = true;
        lacks = "";
        keptWhatItReceived = false;
        mayHaveWritten = false;
    }

    /** Records that the server takes writes by order of the masters, who have made sure of what it holds. */
    void opened() {
        startConfirmed = true;
        complete = true;
        lacks = "";
    }

    /** Records that the masters do not know this member yet. They may adopt it before the next probe. */
    void toldToObserve() {
        toldToObserve = true;
    }

    /** Records that the server begins to follow, which begins its relay logs anew. */
    void following() {
        lostBefore |= !complete && !traits.historySurvivesRestart();
    }

    /** Takes the result of a probe of a server that answers. */
    void seen(@Nullable Observation before, Observation now, @Nullable Goal wish) {
        if (unheard && now.told()) {
            unheard = false;
            // Who took writes has them in a log of its own, which stays.
            complete &= !now.restartDrops()
                    || now.source() == null
                    || now.instance().equals(wholeInstance)
                    || (neverAdopted && now.receiving());
        }
        if (!sourceSeen && now.told()) {
            sourceSeen = true;
            // Of a group that was never adopted nobody knows what a replica that doesn't receive has dropped; one that
            // never held anything has dropped nothing.
            boolean idleReplica =
                    now.source() != null && !now.receiving() && !now.received().isEmpty();
            complete &= traits.historySurvivesRestart() || !idleReplica;
            complete |= now.instance().equals(wholeInstance);
            startConfirmed |= now.instance().equals(wholeInstance);
            // Whoever was at work before this agent goes on serving readers.
            caughtUp = before == null && now.receiving() && !now.fitness().empty();
        }
        if (wish != null) {
            confirmStart(now, wish);
            noticeCatchingUp(now, wish);
            noticeKept(now, wish);
            if (!complete
                    && now.receiving()
                    && now.applying()
                    && !wish.primaryPosition().isEmpty()) {
                complete = covers(now.received(), wish.primaryPosition());
            }
        }
        lostBefore &= !complete;
    }

    private void confirmStart(Observation now, Goal wish) {
        // The masters give the primary's goal only to the process that they promoted.
        boolean stillPrimary = !goalSeen && wish.role() == Role.PRIMARY && now.writable();
        boolean notAdopted = neverAdopted && (wish.role() == Role.OBSERVE || (!goalSeen && toldToObserve));
        if (stillPrimary || notAdopted) {
            startConfirmed = true;
        } else if (neverAdopted && !goalSeen && !startConfirmed) {
            // The masters know this member, so its state directory was lost, and with it what a restart has dropped.
            complete &= traits.historySurvivesRestart() && (!now.restartDrops() || now.source() == null);
        }
        goalSeen = true;
        startConfirmed = startConfirmed
                || (now.receiving()
                        && !wish.primaryPosition().isEmpty()
                        && covers(now.received(), wish.primaryPosition()));
    }

    private void noticeCatchingUp(Observation now, Goal wish) {
        if (caughtUp || wish.role() != Role.REPLICA || wish.primaryPosition().isEmpty()) {
            return;
        }
        if (catchesUpTo.isEmpty()) {
            catchesUpTo = wish.primaryPosition();
        }
        caughtUp = covers(now.applied(), catchesUpTo);
    }

    /** Notices whether a restarted replica has found all that it had received. It then still holds everything that it ever acknowledged. */
    private void noticeKept(Observation now, Goal wish) {
        if (traits.historySurvivesRestart() || traits.positionKind().copiedByFollowing()) {
            return;
        }
        mayHaveWritten |= wish.role() != Role.REPLICA && wish.role() != Role.SEALED;
        boolean kept = now.fitness().lostMillis() == 0 && !mayHaveWritten && !lostBefore;
        if (kept != keptWhatItReceived) {
            complete = kept;
            keptWhatItReceived = kept;
        }
    }

    private boolean covers(String position, String other) {
        return traits.positionKind()
                .parse(position)
                .covers(traits.positionKind().parse(other));
    }
}
