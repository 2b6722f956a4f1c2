package org.haarbiter.agent.engine.redis;

import redis.clients.jedis.exceptions.JedisDataException;

/** A failed command: either an error from the server, or no response. */
final class RedisException extends Exception {
    private static final long serialVersionUID = 1L;

    private final Kind kind;
    private final String code;

    enum Kind {
        /** The server returned an error. */
        REJECTED,
        /** The command timed out; the reply may still arrive. */
        NO_RESPONSE,
        /** The connection was lost; it is unknown whether the command was executed. */
        CONNECTION_LOST
    }

    private RedisException(Kind kind, String code, String message) {
        super(message);
        this.kind = kind;
        this.code = code;
    }

    static RedisException rejected(JedisDataException error) {
        String message = String.valueOf(error.getMessage());
        return new RedisException(Kind.REJECTED, message.split(" ", 2)[0], message);
    }

    static RedisException noResponse(String message) {
        return new RedisException(Kind.NO_RESPONSE, "", message);
    }

    static RedisException lost(String reason) {
        return new RedisException(Kind.CONNECTION_LOST, "", reason);
    }

    Kind kind() {
        return kind;
    }

    /** The server's error prefix, such as BUSY or NOPERM; empty if this is not a server error. */
    String code() {
        return code;
    }

    boolean hasCode(String errorCode) {
        return code.equals(errorCode);
    }

    /** True if the server rejected a new connection because of {@code maxclients}; it then closes the connection. */
    boolean tooManyClients() {
        return kind == Kind.REJECTED && String.valueOf(getMessage()).contains("max number of clients");
    }
}
