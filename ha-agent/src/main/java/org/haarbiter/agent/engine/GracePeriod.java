package org.haarbiter.agent.engine;

/** The time that a server that is slow to fence has left before it must be killed. */
@FunctionalInterface
public interface GracePeriod {

    /** No extra time: the server gets only the minimum that the engine gives every server. */
    GracePeriod NONE = () -> 0;

    /** The time left, in ns; 0 if there is none. May grow during a fence if the lease is renewed. Thread-safe. */
    long remainingNanos();
}
