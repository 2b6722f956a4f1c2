package org.haarbiter.master.core.state.history;

import org.jspecify.annotations.Nullable;

/**
 * How a member's history may differ from the group's, from the switch that leaves it behind until it rejoins.
 *
 * @param mayHaveErrant true if it missed a switch. Other out-of-sync members have not diverged
 * @param proved false if the group left it behind without a lossless proof, so that its errant transactions may be
 *     acknowledged writes
 * @param lossRevealed true if the log has corrected the switch that replaced it as the primary
 * @param fork where the group continued without it; null unless positions are GTIDs. It outlasts the member's removal
 */
public record Divergence(
        boolean mayHaveErrant,
        boolean proved,
        boolean lossRevealed,
        @Nullable Fork fork) {
    /** The member was not left behind. */
    static final Divergence NONE = new Divergence(false, true, false, null);

    Divergence withFork(@Nullable Fork newFork) {
        return new Divergence(mayHaveErrant, proved, lossRevealed, newFork);
    }
}
