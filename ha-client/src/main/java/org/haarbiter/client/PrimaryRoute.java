package org.haarbiter.client;

import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** What a master has committed about a group's primary, and the servers for its readers. Immutable. */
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

    final ReadRoutes reads;

    final long receivedNanos = System.nanoTime();

    PrimaryRoute(long epoch, State state, Endpoint primary, boolean lossless, ReadRoutes reads) {
        this.epoch = epoch;
        this.state = state;
        this.primary = primary;
        this.lossless = lossless;
        this.reads = reads;
    }

    boolean isBefore(PrimaryRoute other) {
        return epoch != other.epoch ? epoch < other.epoch : state.compareTo(other.state) < 0;
    }

    /** Ignores when the routes were received. */
    @Override
    public boolean equals(@Nullable Object other) {
        if (!(other instanceof PrimaryRoute)) {
            return false;
        }
        PrimaryRoute route = (PrimaryRoute) other;
        return route.epoch == epoch
                && route.state == state
                && route.primary.equals(primary)
                && route.lossless == lossless
                && route.reads.equals(reads);
    }

    @Override
    public int hashCode() {
        return Objects.hash(epoch, state, primary, lossless, reads);
    }

    @Override
    public String toString() {
        return primary + " is " + state.name().toLowerCase(Locale.ROOT) + " at epoch " + epoch;
    }
}
