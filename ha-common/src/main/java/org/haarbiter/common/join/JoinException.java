package org.haarbiter.common.join;

/** A request to the join port that was rejected or failed. The message is for the operator and has no secret. */
public final class JoinException extends Exception {
    private static final long serialVersionUID = 1L;

    /** Creates an exception without a cause. */
    public JoinException(String message) {
        super(message);
    }

    /** Creates an exception with its cause. */
    public JoinException(String message, Throwable cause) {
        super(message, cause);
    }
}
