package org.haarbiter.dns.powerdns;

/** The failure of a request, as a sentence for an operator. */
final class PowerDnsException extends Exception {
    private static final long serialVersionUID = 1L;

    /** The known fate of the request. */
    enum Kind {
        /** The request wasn't sent, or got a refusal that concerns every request alike. */
        REJECTED,
        /** The request's content was refused. */
        CONTENT_REJECTED,
        /** The request may have been carried out, or may be yet. */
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
