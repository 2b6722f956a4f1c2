package org.haarbiter.member.derived;

/** A derived store, the stream or search did not respond, or its circuit breaker is open. */
public final class DerivedStoreException extends Exception {
    private static final long serialVersionUID = 1;

    /** Creates the exception with a message that identifies the unresponsive system, and the cause. */
    public DerivedStoreException(String message, Throwable cause) {
        super(message, cause);
    }

    /** Creates the exception with a message that identifies the unresponsive system. */
    public DerivedStoreException(String message) {
        super(message);
    }
}
