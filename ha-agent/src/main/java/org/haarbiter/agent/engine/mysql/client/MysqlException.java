package org.haarbiter.agent.engine.mysql.client;

import java.util.Set;
import org.haarbiter.common.model.text.TextSanitizer;

/**
 * The failure of a statement. The message is safe to display: it never contains the statement, which may hold a
 * password. The caller adds the name of the step. Server text may come from another host, so it is sanitized and cannot
 * inject lines.
 */
public final class MysqlException extends Exception {
    private static final long serialVersionUID = 1L;

    /** The error code for a wrong password or an unknown account. */
    public static final int ACCESS_DENIED = 1045;

    /** The error code for a connection without TLS while {@code require_secure_transport} is on. */
    public static final int SECURE_TRANSPORT_REQUIRED = 3159;

    /** The error codes for a rejected account: access denied, an expired password, or a locked account. */
    public static final Set<Integer> ACCOUNT_ERRORS = Set.of(ACCESS_DENIED, 1820, 1862, 3118, 4151);

    public static final int LOCK_WAIT_TIMEOUT = 1205;

    public static final int NO_SUCH_SESSION = 1094;
    public static final int NO_SUCH_QUERY = 1957;

    /** The server's error code for a statement that needs an open binary log. */
    public static final int NO_BINARY_LOGGING = 1381;

    /** MySQL rejects a stop of an applier, even of a stopped one, during {@code LOCK INSTANCE FOR BACKUP}. */
    public static final int LOCKED_FOR_BACKUP = 3857;

    public static final int MISSING_PRIVILEGE = 1227;

    public static final int TOO_MANY_CONNECTIONS = 1040;
    private static final int TOO_MANY_USER_CONNECTIONS = 1203;

    /**
     * What a killed session can receive before it is closed: ER_NEW_ABORTING_CONNECTION, ER_QUERY_INTERRUPTED,
     * MariaDB's ER_CONNECTION_KILLED and MySQL's ER_SESSION_WAS_KILLED.
     */
    private static final Set<Integer> KILL_ERRORS = Set.of(1184, 1317, 1927, 3169);

    /** The kinds of failure, each of which implies a different server state. */
    public enum Kind {
        /** The server returned an error. */
        REJECTED,
        /** No response yet. The statement is still pending, and its response can be awaited again. */
        TIMEOUT,
        /** The connection was closed. */
        CONNECTION_LOST
    }

    private final Kind kind;
    private final int code;

    private MysqlException(Kind kind, int code, String message) {
        super(TextSanitizer.sanitize(message), null, false, false);
        this.kind = kind;
        this.code = code;
    }

    public static MysqlException rejected(int code, String message) {
        return new MysqlException(Kind.REJECTED, code, "error " + code + ": " + message);
    }

    /** The exception for a server that responds but has failed verification. */
    static MysqlException untrusted(String reason) {
        return new MysqlException(Kind.REJECTED, 0, reason);
    }

    /** True if the server responded, but failed verification. */
    public boolean isUntrusted() {
        return kind() == Kind.REJECTED && code() == 0;
    }

    public static MysqlException timeout() {
        return new MysqlException(Kind.TIMEOUT, 0, "timed out");
    }

    public static MysqlException timeout(String reason) {
        return new MysqlException(Kind.TIMEOUT, 0, "timed out: " + reason);
    }

    public static MysqlException connectionLost(String message) {
        return new MysqlException(Kind.CONNECTION_LOST, 0, message);
    }

    public Kind kind() {
        return kind;
    }

    /** The server's error code; 0 if there is none. */
    public int code() {
        return code;
    }

    /** True if the connection was closed, or the session or its statement was killed. A new session may succeed. */
    public boolean isInterrupted() {
        return kind == Kind.CONNECTION_LOST || KILL_ERRORS.contains(code);
    }

    /** True if the server rejected the login because of a connection limit. */
    public boolean isTooManyConnections() {
        return code == TOO_MANY_CONNECTIONS || code == TOO_MANY_USER_CONNECTIONS;
    }

    /** Describes an {@link #isTooManyConnections} error, with its remedy. */
    public String connectionLimitMessage() {
        return "even the agent cannot connect (" + getMessage() + "): raise "
                + (code == TOO_MANY_CONNECTIONS ? "max_connections" : "max_user_connections");
    }
}
