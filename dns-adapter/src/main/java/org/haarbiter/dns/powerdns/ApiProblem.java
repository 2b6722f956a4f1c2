package org.haarbiter.dns.powerdns;

/** The failure of a request, as a sentence for an operator. */
final class ApiProblem extends Exception {
    private static final long serialVersionUID = 1L;

    /** The known fate of the request. */
    enum Kind {
        /** The request wasn't sent, or got a refusal that concerns every request alike. */
        REFUSED,
        /** The request's content was refused. */
        REFUSED_CONTENT,
        /** The request may have been carried out, or may be yet. */
        UNKNOWN
    }

    private final Kind kind;

    ApiProblem(Kind kind, String sentence) {
        super(sentence);
        this.kind = kind;
    }

    Kind kind() {
        return kind;
    }

    String sentence() {
        return String.valueOf(getMessage());
    }
}
