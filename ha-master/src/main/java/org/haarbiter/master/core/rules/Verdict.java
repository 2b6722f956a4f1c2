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
     * @param reason why the rule blocks
     * @param advice what an operator can do about it
     * @param forTurn whether the rule would act if fewer other groups were switching
     * @param untilNanos when the rule is to be asked again, even if nothing is heard until then; {@link Long#MAX_VALUE} for no such time
     */
    record Hold(String reason, Advice advice, boolean forTurn, long untilNanos) implements Verdict {
        Hold(String reason) {
            this(reason, Advice.NONE);
        }

        Hold(String reason, Advice advice) {
            this(reason, advice, false, Long.MAX_VALUE);
        }

        Hold(String reason, boolean forTurn, long untilNanos) {
            this(reason, Advice.NONE, forTurn, untilNanos);
        }

        @Override
        public String sentence() {
            return advice.appendTo(reason);
        }
    }

    /** The rule doesn't apply; the next one is asked. */
    record Pass(String sentence) implements Verdict {}
}
