package org.haarbiter.http;

/** A failed request: the reason why there is no answer, or the error that was answered. */
public final class RestProblem extends Exception {
    private static final long serialVersionUID = 1L;

    private final Kind kind;
    private final int status;

    /** The kind of failure: what is known of the request's fate. */
    public enum Kind {
        /** The node has answered with an error. */
        REFUSED,
        /** The node has answered with more than there is room for. */
        TOO_LONG,
        /** The time is over; the request may still be carried out. */
        NO_ANSWER,
        /** The connection is gone, or was never there; whether the request was carried out isn't known. */
        LOST
    }

    private RestProblem(Kind kind, int status, String message) {
        super(message);
        this.kind = kind;
        this.status = status;
    }

    /** The problem for an answer with an error. */
    public static RestProblem refused(int status, String message) {
        return new RestProblem(Kind.REFUSED, status, message);
    }

    /** The problem for a missing answer; its message names what was waited for. */
    public static RestProblem noAnswer(String what) {
        return new RestProblem(Kind.NO_ANSWER, 0, what);
    }

    static RestProblem tooLong(String why) {
        return new RestProblem(Kind.TOO_LONG, 0, why);
    }

    static RestProblem lost(String why) {
        return new RestProblem(Kind.LOST, 0, why);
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
