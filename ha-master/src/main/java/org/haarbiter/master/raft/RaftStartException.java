package org.haarbiter.master.raft;

import org.jspecify.annotations.Nullable;

/** The replicated log can't start; the message is a sentence for the operator. */
public final class RaftStartException extends Exception {
    private static final long serialVersionUID = 1L;

    /** Creates the exception from the sentence and its cause, if there is a cause. */
    public RaftStartException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
