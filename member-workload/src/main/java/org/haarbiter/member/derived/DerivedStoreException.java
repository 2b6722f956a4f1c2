package org.haarbiter.member.derived;

/** A copy, the stream or search has given no answer, or rests since it gave none a moment ago. */
public final class DerivedStoreException extends Exception {
    private static final long serialVersionUID = 1;

    /** Creates the exception with a message that names the silent party, and with the cause. */
    public DerivedStoreException(String message, Throwable cause) {
        super(message, cause);
    }

    /** Creates the exception with a message that names the silent party. */
    public DerivedStoreException(String message) {
        super(message);
    }
}
