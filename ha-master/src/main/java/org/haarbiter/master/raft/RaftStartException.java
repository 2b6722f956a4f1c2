package org.haarbiter.master.raft;

import org.jspecify.annotations.Nullable;

/** Thrown when the replicated log cannot start; the message is for the operator. */
public final class RaftStartException extends Exception {
    private static final long serialVersionUID = 1L;

    /** Creates the exception with a message and an optional cause. */
    public RaftStartException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
