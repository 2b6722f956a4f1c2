package org.haarbiter.master.pki;

/** A request that the join port does not serve. The client sees the message, and retries after 429 or 503. */
final class JoinRejectedException extends Exception {
    private static final long serialVersionUID = 1L;

    private final int status;

    JoinRejectedException(int status, String message) {
        super(message);
        this.status = status;
    }

    /** The HTTP status. */
    int status() {
        return status;
    }
}
