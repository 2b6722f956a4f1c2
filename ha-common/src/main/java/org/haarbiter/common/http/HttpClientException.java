package org.haarbiter.common.http;

/** A request that got an error response or no response. */
public final class HttpClientException extends Exception {
    private static final long serialVersionUID = 1L;

    private final Kind kind;
    private final int status;

    /** The kind of failure, which indicates whether the request may have been executed. */
    public enum Kind {
        /** The node returned an error. */
        REJECTED,
        /** The response exceeds the size limit. */
        TOO_LONG,
        /** The request timed out; it may still be executed. */
        TIMEOUT,
        /** The connection failed or was lost; the outcome of the request is unknown. */
        CONNECTION_LOST
    }

    private HttpClientException(Kind kind, int status, String message) {
        super(message);
        this.kind = kind;
        this.status = status;
    }

    /** Creates the exception for an error response. */
    public static HttpClientException rejected(int status, String message) {
        return new HttpClientException(Kind.REJECTED, status, message);
    }

    /** Creates the exception for a timeout; the message is the operation that timed out. */
    public static HttpClientException timeout(String operation) {
        return new HttpClientException(Kind.TIMEOUT, 0, operation);
    }

    static HttpClientException tooLong(String reason) {
        return new HttpClientException(Kind.TOO_LONG, 0, reason);
    }

    static HttpClientException connectionLost(String reason) {
        return new HttpClientException(Kind.CONNECTION_LOST, 0, reason);
    }

    /** The kind of failure. */
    public Kind kind() {
        return kind;
    }

    /** The HTTP status of a rejected request; otherwise 0. */
    public int status() {
        return status;
    }
}
