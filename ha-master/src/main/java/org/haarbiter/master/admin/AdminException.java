package org.haarbiter.master.admin;

import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;

/** A failed admin request. The message is returned to the caller. */
public final class AdminException extends Exception {

    /** The error kinds, each with its API label and HTTP status. */
    public enum Kind {
        /** The request is invalid. */
        BAD_REQUEST("bad-request", 400),
        /** The caller is not authenticated. */
        UNAUTHENTICATED("unauthenticated", 401),
        /** The caller is authenticated, but not authorized for this request. */
        FORBIDDEN("forbidden", 403),
        /** No such path, group, member or master. */
        NOT_FOUND("not-found", 404),
        /** The path exists, but not with this method. */
        METHOD_NOT_ALLOWED("method-not-allowed", 405),
        /** The client address has exceeded its rate limit. */
        TOO_MANY_REQUESTS("too-many-requests", 429),
        /** Another master is the leader, and its address is known. */
        NOT_LEADER("not-leader", 307),
        /** There is no known leader. */
        NO_LEADER("no-leader", 503),
        /** The master is overloaded; the caller should retry. */
        OVERLOADED("overloaded", 503),
        /** The request timed out; a command may still be executed. */
        TIMEOUT("timeout", 504),
        /** A bug in the arbiter. */
        INTERNAL_ERROR("internal-error", 500);

        private final String label;
        private final int status;

        Kind(String label, int status) {
            this.label = label;
            this.status = status;
        }

        /** The kind's name in the API. */
        public String label() {
            return label;
        }

        /** The kind's HTTP status. */
        public int status() {
            return status;
        }
    }

    private final Kind kind;
    private final transient @Nullable HostPort leader;

    private AdminException(Kind kind, String message, @Nullable HostPort leader, @Nullable Throwable cause) {
        super(message, cause);
        this.kind = kind;
        this.leader = leader;
    }

    /** Creates an exception without a leader address. */
    public AdminException(Kind kind, String message) {
        this(kind, message, null, null);
    }

    /** Creates an exception with a cause, for the master's own log. */
    public AdminException(Kind kind, String message, Throwable cause) {
        this(kind, message, null, cause);
    }

    /** The exception for malformed input, with the message of the cause. */
    public static AdminException badRequest(RuntimeException cause) {
        return new AdminException(Kind.BAD_REQUEST, ErrorText.of(cause), cause);
    }

    /** The exception for an unknown name. */
    public static AdminException notFound(String message) {
        return new AdminException(Kind.NOT_FOUND, message);
    }

    /**
     * The exception for a master that is not the leader.
     *
     * @param leaderAdmin the address of the leader's admin API; null if there is no leader or its address is unknown
     */
    public static AdminException notLeader(@Nullable HostPort leaderAdmin) {
        return leaderAdmin == null
                ? new AdminException(
                        Kind.NO_LEADER,
                        "there is no leader: a majority of the masters is unreachable, or an election is in progress"
                                + " (check the masters' processes and logs)")
                : new AdminException(
                        Kind.NOT_LEADER,
                        "this master is not the leader; send the request to " + leaderAdmin,
                        leaderAdmin,
                        null);
    }

    /** The kind. */
    public Kind kind() {
        return kind;
    }

    /** The address of the leader's admin API. */
    public @Nullable HostPort leader() {
        return leader;
    }
}
