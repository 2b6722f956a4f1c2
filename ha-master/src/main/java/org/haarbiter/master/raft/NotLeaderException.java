package org.haarbiter.master.raft;

import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/** Thrown when this node is not the leader, or not in the expected term. */
public final class NotLeaderException extends Exception {
    private static final long serialVersionUID = 1L;

    private final transient @Nullable HostPort leader;

    /** Creates the exception, with the leader's address if it is known. */
    public NotLeaderException(String message, @Nullable HostPort leader) {
        super(message);
        this.leader = leader;
    }

    /** The leader as this node knows it. */
    public @Nullable HostPort leader() {
        return leader;
    }
}
