package org.haarbiter.agent.engine;

import java.net.InetSocketAddress;
import java.util.List;
import java.util.function.Predicate;

/** The time that a server that is slow to fence has left before it must be killed. */
@FunctionalInterface
public interface GracePeriod {

    /** No extra time: the server gets only the minimum that the engine gives every server. */
    GracePeriod NONE = () -> 0;

    /** The time left, in ns; 0 if there is none. May grow during a fence if the lease is renewed. Thread-safe. */
    long remainingNanos();

    /**
     * Asks for the alternative to a kill: the kernel withholds all that the server sends to other hosts, until it is
     * fenced or confirmed as the primary. May block briefly. Thread-safe.
     *
     * @param listeners where the server accepts connections; an address may be the wildcard
     * @return false if that is impossible, or if the server has a successor, which makes its data dispensable
     */
    default boolean withholdReplies(List<InetSocketAddress> listeners) {
        return false;
    }

    /** This grace period, with that implementation of {@link #withholdReplies}. */
    default GracePeriod orElse(Predicate<List<InetSocketAddress>> withholding) {
        GracePeriod time = this;
        return new GracePeriod() {
            @Override
            public long remainingNanos() {
                return time.remainingNanos();
            }

            @Override
            public boolean withholdReplies(List<InetSocketAddress> listeners) {
                return withholding.test(listeners);
            }
        };
    }
}
