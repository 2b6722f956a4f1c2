package org.haarbiter.master.core.rules;

import org.haarbiter.master.core.state.LogEntry;

/** A rule's verdict on a group. */
public sealed interface Verdict {

    /** The sentence an operator reads. */
    String message();

    /** Propose this entry; no later rule is asked. */
    record Fire(LogEntry entry, String message) implements Verdict {}

    /**
     * The rule applies and holds all later rules back.
     *
     * @param reason why the rule blocks
     * @param remedy what an operator can do about it
     * @param queued whether the rule would act if fewer other groups were switching
     * @param untilNanos when the rule is to be asked again, even if nothing is heard until then; {@link Long#MAX_VALUE} for no such time
     */
    record Block(String reason, Remedy remedy, boolean queued, long untilNanos) implements Verdict {
        Block(String reason) {
            this(reason, Remedy.NONE);
        }

        Block(String reason, Remedy remedy) {
            this(reason, remedy, false, Long.MAX_VALUE);
        }

        Block(String reason, boolean queued, long untilNanos) {
            this(reason, Remedy.NONE, queued, untilNanos);
        }

        @Override
        public String message() {
            return remedy.appendTo(reason);
        }
    }

    /** The rule doesn't apply; the next one is asked. */
    record Skip(String message) implements Verdict {}
}
