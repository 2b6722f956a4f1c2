package org.haarbiter.master.core.rules;

import org.haarbiter.master.core.state.Entry;

/** A rule's verdict on a group. */
public sealed interface Verdict {

    /** The sentence an operator reads. */
    String sentence();

    /** Propose this entry; no later rule is asked. */
    record Act(Entry entry, String sentence) implements Verdict {}

    /**
     * The rule applies and holds all later rules back.
     *
     * @param forTurn whether the rule would act if fewer other groups were switching
     * @param untilNanos when the rule is to be asked again, even if nothing is heard until then; {@link Long#MAX_VALUE} for no such time
     */
    record Hold(String sentence, boolean forTurn, long untilNanos) implements Verdict {
        Hold(String sentence) {
            this(sentence, false, Long.MAX_VALUE);
        }
    }

    /** The rule doesn't apply; the next one is asked. */
    record Pass(String sentence) implements Verdict {}
}
