package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.TargetRole;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether the server still holds all that it ever acknowledged, and has caught up with its primary. Some engines drop what
 * they had received and not yet applied, at a restart or when somebody stops their replication. One thread.
 */
final class DataCompleteness {
    private final EngineCapabilities capabilities;
    private final String completeInstance;
    private final boolean neverAdopted;
    private boolean complete;

    /**
     * True if a restart has lost something that the server had received, and the server has followed since. Its relay logs were begun
     * anew, so whole relay logs at the next restart say nothing about that loss. Cleared once the server has caught up.
     */
    private boolean lostAtEarlierRestart;

    /** True if the server has found that its restart lost nothing that it had received, and it has only been a replica since. */
    private boolean relayLogIntact;

    /** True if the server was given a role other than replica since the restart. Any earlier writes of its own aren't known to be there. */
    private boolean mayHaveWritten;

    private boolean sourceChecked;

    /** See {@link #startConfirmed}. */
    private boolean startConfirmed;

    private boolean goalSeen;
    private boolean observeGoalSeen;

    /** The position that this process held when its history was last whole; empty while it is whole, or if it was never seen whole. */
    private String missingPosition = "";

    /** True while the present process hasn't answered yet. */
    private boolean awaitingFirstResponse = true;

    /**
     * True if the server has applied what the primary held when the server began to follow. Before that the server follows, and its own
     * clock shows no lag, but it may hold next to nothing.
     */
    private boolean caughtUp;

    /** The position that the server must have applied to count as caught up; empty while it isn't known. */
    private String catchUpTarget = "";

    /**
     * Creates the history of a new agent.
     *
     * @param knownEpoch the newest epoch that an earlier agent accepted; 0 for none
     * @param completeInstance the server process whose history was whole, as in {@link AgentCore}
     */
    DataCompleteness(EngineCapabilities capabilities, long knownEpoch, String completeInstance) {
        this.capabilities = capabilities;
        this.completeInstance = completeInstance;
        this.neverAdopted = knownEpoch == 0;
        this.lostAtEarlierRestart = completeInstance.equals(AgentCore.LOST);
        // Whether the server was restarted since an earlier agent looked isn't known yet.
        this.complete = capabilities.historySurvivesRestart() || knownEpoch == 0;
    }

    /** True if the server holds all that it ever acknowledged. */
    boolean isComplete() {
        return complete;
    }

    /**
     * True if this server process has caught up with a primary, was promoted, or ran before its member was adopted. Until then a restart
     * cannot be told from a restore. A stream makes good what a restore takes from a member that it feeds.
     */
    boolean startConfirmed() {
        return startConfirmed || capabilities.positionKind().streamed();
    }

    boolean caughtUp() {
        return caughtUp;
    }

    /** The state of the history that this member's next agent must know; empty if that agent may keep what it knows. */
    String marker(@Nullable Observation server) {
        return lostAtEarlierRestart
                ? AgentCore.LOST
                : complete && startConfirmed() && !awaitingFirstResponse && server != null ? server.instance() : "";
    }

    /** Checks that the server still holds what it held. Somebody, or a command, may stop it in a way that drops what wasn't applied yet. */
    void detectLoss(Observation before, Observation current) {
        if (capabilities.historySurvivesRestart()
                || capabilities.positionKind().resyncsAutomatically()
                || !before.instance().equals(current.instance())
                || before.writable()
                || current.received().equals(before.received())) {
            return;
        }
        if (!missingPosition.isEmpty() && covers(current.received(), missingPosition)) {
            // The agent has taken it up again from the relay log.
            complete = true;
            missingPosition = "";
        } else if (complete && !covers(current.received(), before.received())) {
            complete = false;
            missingPosition = before.received();
        }
    }

    /** The server has another process. */
    void onRestart() {
        startConfirmed = false;
        caughtUp = false;
        catchUpTarget = "";
        complete &= capabilities.historySurvivesRestart();
        awaitingFirstResponse = true;
        missingPosition = "";
        relayLogIntact = false;
        mayHaveWritten = false;
    }

    /** Records that the server takes writes by order of the masters, who have made sure of what it holds. */
    void onWritesEnabled() {
        startConfirmed = true;
        complete = true;
        missingPosition = "";
    }

    /** Records that the masters do not know this member yet. They may adopt it before the next probe. */
    void onObserveGoal() {
        observeGoalSeen = true;
    }

    /** Records that the server begins to follow, which begins its relay logs anew. */
    void onFollow() {
        lostAtEarlierRestart |= !complete && !capabilities.historySurvivesRestart();
    }

    /** Takes the result of a probe of a server that answers. */
    void onObservation(@Nullable Observation before, Observation current, @Nullable Goal goal) {
        if (awaitingFirstResponse && current.fullResponse()) {
            awaitingFirstResponse = false;
            // Who took writes has them in a log of its own, which stays.
            complete &= !current.dropsUnappliedOnRestart()
                    || current.source() == null
                    || current.instance().equals(completeInstance)
                    || (neverAdopted && current.receiving());
        }
        if (!sourceChecked && current.fullResponse()) {
            sourceChecked = true;
            // Of a group that was never adopted nobody knows what a replica that doesn't receive has dropped; one that
            // never held anything has dropped nothing.
            boolean idleReplica = current.source() != null
                    && !current.receiving()
                    && !current.received().isEmpty();
            complete &= capabilities.historySurvivesRestart() || !idleReplica;
            complete |= current.instance().equals(completeInstance);
            startConfirmed |= current.instance().equals(completeInstance);
            // Whoever was at work before this agent goes on serving readers.
            caughtUp = before == null
                    && current.receiving()
                    && !current.eligibility().empty();
        }
        if (goal != null) {
            confirmStart(current, goal);
            updateCaughtUp(current, goal);
            updateRelayLogIntact(current, goal);
            if (!complete
                    && current.receiving()
                    && current.applying()
                    && !goal.primaryPosition().isEmpty()) {
                complete = covers(current.received(), goal.primaryPosition());
            }
        }
        lostAtEarlierRestart &= !complete;
    }

    private void confirmStart(Observation current, Goal goal) {
        // The masters give the primary's goal only to the process that they promoted.
        boolean stillPrimary = !goalSeen && goal.role() == TargetRole.PRIMARY && current.writable();
        boolean notAdopted = neverAdopted && (goal.role() == TargetRole.OBSERVE || (!goalSeen && observeGoalSeen));
        if (stillPrimary || notAdopted) {
            startConfirmed = true;
        } else if (neverAdopted && !goalSeen && !startConfirmed) {
            // The masters know this member, so its state directory was lost, and with it what a restart has dropped.
            complete &= capabilities.historySurvivesRestart()
                    && (!current.dropsUnappliedOnRestart() || current.source() == null);
        }
        goalSeen = true;
        startConfirmed = startConfirmed
                || (current.receiving()
                        && !goal.primaryPosition().isEmpty()
                        && covers(current.received(), goal.primaryPosition()));
    }

    private void updateCaughtUp(Observation current, Goal goal) {
        if (caughtUp
                || goal.role() != TargetRole.REPLICA
                || goal.primaryPosition().isEmpty()) {
            return;
        }
        if (catchUpTarget.isEmpty()) {
            catchUpTarget = goal.primaryPosition();
        }
        caughtUp = covers(current.applied(), catchUpTarget);
    }

    /** Notices whether a restarted replica has found all that it had received. It then still holds everything that it ever acknowledged. */
    private void updateRelayLogIntact(Observation current, Goal goal) {
        if (capabilities.historySurvivesRestart() || capabilities.positionKind().resyncsAutomatically()) {
            return;
        }
        mayHaveWritten |= goal.role() != TargetRole.REPLICA && goal.role() != TargetRole.SEALED;
        boolean intact = current.eligibility().lostMillis() == 0 && !mayHaveWritten && !lostAtEarlierRestart;
        if (intact != relayLogIntact) {
            complete = intact;
            relayLogIntact = intact;
        }
    }

    private boolean covers(String position, String other) {
        return capabilities
                .positionKind()
                .parse(position)
                .covers(capabilities.positionKind().parse(other));
    }
}
