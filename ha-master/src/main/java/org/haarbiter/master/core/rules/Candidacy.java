package org.haarbiter.master.core.rules;

import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.words.ServerState;

/** Says whether a member may be the candidate of a switch after a failure, whatever it holds. */
final class Candidacy {
    private Candidacy() {}

    /** True if the member may be promoted by the rules, or is the one that an operator has named. */
    static boolean mayBe(View view, Heard heard, Phase.Sealing sealing) {
        return sealing.target() == null
                ? Suitability.electable(
                                view, view.adopted().member(heard.sighting().member()))
                        && mayBeAgain(view, heard, sealing)
                : mayBeAgain(view, heard, sealing);
    }

    /**
     * True if a member that took writes before may be the primary again. The obstacles that its agent finds existed then too, and no
     * other candidate is there.
     */
    static boolean mayBeAgain(View view, Heard heard, Phase.Sealing sealing) {
        String name = heard.sighting().member();
        return view.in(ServerState.RUNNING, name)
                && (sealing.target() == null
                        ? Suitability.forbidden(view, view.adopted().member(name)) == null
                                && !Stuck.givenUp(view, heard, sealing)
                        : sealing.target().equals(name) && Suitability.unconfirmedAddress(view, name) == null);
    }
}
