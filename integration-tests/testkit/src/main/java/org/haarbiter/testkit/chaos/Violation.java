package org.haarbiter.testkit.chaos;

/** A reason for which an episode failed. */
record Violation(Kind kind, String message) {
    /** The documentation's table of verdicts describes each. */
    enum Kind {
        LOST,
        DUPLICATED,
        REORDERED,
        TWO_WRITERS,
        STALE_READ,
        DIVERGED,
        FALSE_CLAIM,
        MISPREDICTED,
        STUCK,
        DEGRADED,
        REBUILT,
        DELAYED,
        DISRUPTED,
        KILLED,
        CRASHED,
        ERROR
    }

    @Override
    public String toString() {
        return kind + ": " + message;
    }
}
