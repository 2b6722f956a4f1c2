package org.haarbiter.agent.engine;

/** The time that a server that is slow to close may still be given before it must be killed. */
@FunctionalInterface
public interface GracePeriod {

    /** No extra time: the server gets only the minimum that the engine gives every server. */
    GracePeriod NONE = () -> 0;

    /**
     * The time left, in ns; 0 if there is none. It may grow during a fence, since a lease may be renewed meanwhile. Any thread may call
     * this.
     */
    long remainingNanos();
}
