package org.haarbiter.member.copies;

/** A copy, the stream or search has given no answer, or rests since it gave none a moment ago. */
public final class CopyException extends Exception {
    private static final long serialVersionUID = 1;

    /** Creates the exception with a message that names the silent party, and with the cause. */
    public CopyException(String message, Throwable cause) {
        super(message, cause);
    }

    /** Creates the exception with a message that names the silent party. */
    public CopyException(String message) {
        super(message);
    }
}
