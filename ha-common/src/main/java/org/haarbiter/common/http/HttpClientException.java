package org.haarbiter.common.http;

/** A failed request: the reason why there is no answer, or the error that was answered. */
public final class HttpClientException extends Exception {
    private static final long serialVersionUID = 1L;

    private final Kind kind;
    private final int status;

    /** The kind of failure: what is known of the request's fate. */
    public enum Kind {
        /** The node has answered with an error. */
        REJECTED,
        /** The node has answered with more than there is room for. */
        TOO_LONG,
        /** The time is over; the request may still be carried out. */
        TIMEOUT,
        /** The connection is gone, or was never there; whether the request was carried out isn't known. */
        CONNECTION_LOST
    }

    private HttpClientException(Kind kind, int status, String message) {
        super(message);
        this.kind = kind;
        this.status = status;
    }

    /** The problem for an answer with an error. */
    public static HttpClientException rejected(int status, String message) {
        return new HttpClientException(Kind.REJECTED, status, message);
    }

    /** The problem for a missing answer; its message names what was waited for. */
    public static HttpClientException timeout(String operation) {
        return new HttpClientException(Kind.TIMEOUT, 0, operation);
    }

    static HttpClientException tooLong(String reason) {
        return new HttpClientException(Kind.TOO_LONG, 0, reason);
    }

    static HttpClientException connectionLost(String reason) {
        return new HttpClientException(Kind.CONNECTION_LOST, 0, reason);
    }

    /** The kind of failure: what is known of the request's fate. */
    public Kind kind() {
        return kind;
    }

    /** The HTTP status of a refusal; 0 otherwise. */
    public int status() {
        return status;
    }
}
