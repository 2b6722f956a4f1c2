package org.haarbiter.client;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** What a master has committed about a group's primary. Immutable. */
final class PrimaryRoute {
    /** The states of one epoch, in the order in which they can follow each other. */
    enum State {
        /** A switchover waits for the primary's open transactions, and then makes it read-only. */
        DRAINING,
        /** A failover has given the primary up, and has no successor yet. */
        SEALING,
        /** The primary is about to become writable. It may not have applied all transactions yet. */
        PROMOTING,
        STEADY;

        /** The state with this name in a message; null if a later release has added it. */
        static @Nullable State named(String name) {
            for (State state : values()) {
                if (state.name().equalsIgnoreCase(name)) {
                    return state;
                }
            }
            return null;
        }
    }

    final long epoch;
    final State state;
    final Endpoint primary;

    /** True if every later primary must have the writes that this one acknowledges. */
    final boolean lossless;

    final long receivedNanos = System.nanoTime();

    PrimaryRoute(long epoch, State state, Endpoint primary, boolean lossless) {
        this.epoch = epoch;
        this.state = state;
        this.primary = primary;
        this.lossless = lossless;
    }

    boolean isBefore(PrimaryRoute other) {
        return epoch != other.epoch ? epoch < other.epoch : state.compareTo(other.state) < 0;
    }

    /** True if new transactions must wait for another route. */
    boolean holdsTransactions() {
        return state == State.DRAINING || state == State.SEALING;
    }

    @Override
    public String toString() {
        return primary + " is " + state.name().toLowerCase(Locale.ROOT) + " at epoch " + epoch;
    }
}
