package org.haarbiter.dns.powerdns;

/** A failed PowerDNS API request, with a message for the operator. */
final class PowerDnsException extends Exception {
    private static final long serialVersionUID = 1L;

    /** What is known about the request's outcome. */
    enum Kind {
        /** The request was not sent, or was rejected for a reason that applies to all requests. */
        REJECTED,
        /** The request's content was rejected. */
        CONTENT_REJECTED,
        /** The request may have been applied, or may still be. */
        UNKNOWN
    }

    private final Kind kind;

    PowerDnsException(Kind kind, String message) {
        super(message);
        this.kind = kind;
    }

    Kind kind() {
        return kind;
    }

    String message() {
        return String.valueOf(getMessage());
    }
}
