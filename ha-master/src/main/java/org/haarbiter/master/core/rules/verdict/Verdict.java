package org.haarbiter.master.core.rules.verdict;

import org.haarbiter.master.core.state.LogEntry;

/** A rule's verdict on a group. */
public sealed interface Verdict {

    /** The message for operators. */
    String message();

    /** Propose this entry; later rules are not evaluated. */
    record Fire(LogEntry entry, String message) implements Verdict {}

    /**
     * The rule applies and blocks all later rules.
     *
     * @param reason why the rule blocks
     * @param remedy what an operator can do about it
     * @param queued whether the rule would fire if fewer other groups were switching
     * @param untilNanos when the rule must be evaluated again even without a heartbeat; {@link Long#MAX_VALUE} if not
     *     scheduled
     */
    record Block(String reason, Remedy remedy, boolean queued, long untilNanos) implements Verdict {
        public Block(String reason) {
            this(reason, Remedy.NONE);
        }

        public Block(String reason, Remedy remedy) {
            this(reason, remedy, false, Long.MAX_VALUE);
        }

        public Block(String reason, boolean queued, long untilNanos) {
            this(reason, Remedy.NONE, queued, untilNanos);
        }

        @Override
        public String message() {
            return remedy.appendTo(reason);
        }
    }

    /** The rule does not apply; the next one is evaluated. */
    record Skip(String message) implements Verdict {}
}
