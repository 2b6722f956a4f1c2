package org.haarbiter.master.core.state;

/** A group's guarantee for acknowledged writes. */
public enum Durability {
    /** No write that a client saw acknowledged is missing after a switch; where that can't be proved, no automatic switch. */
    LOSSLESS,
    /**
     * Like {@link #AVAILABLE}, but no member is promoted automatically if it may lack more than a stated amount of the old primary's
     * writes. Writes count up to the moment at which that primary stopped, or may have stopped.
     */
    BOUNDED,
    /** Writes are available as soon as it is sure that the old primary takes none; the newest may be missing. */
    AVAILABLE
}
