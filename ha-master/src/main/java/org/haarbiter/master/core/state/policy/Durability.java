package org.haarbiter.master.core.state.policy;

/** A group's guarantee for acknowledged writes. */
public enum Durability {
    /** No acknowledged write is missing after a switch. If that cannot be proved, there is no automatic failover. */
    LOSSLESS,
    /**
     * Like {@link #AVAILABLE}, but no member is promoted automatically if it may be missing more than a configured
     * amount of the old primary's writes. Writes count up to the time at which that primary stopped, or may have
     * stopped.
     */
    BOUNDED,
    /** Fails over as soon as the old primary is certainly not writable. The latest writes may be lost. */
    AVAILABLE
}
