package org.haarbiter.agent.engine.redis;

import redis.clients.jedis.exceptions.JedisDataException;

/** The failure of a command: the reason why there is no answer, or the server's error. */
final class RedisException extends Exception {
    private static final long serialVersionUID = 1L;

    private final Kind kind;
    private final String code;

    enum Kind {
        /** The server has answered with an error. */
        REJECTED,
        /** The time is over; the answer may still come. */
        NO_RESPONSE,
        /** The connection is gone; whether the command was carried out isn't known. */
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

    /** The word that the server's error begins with, BUSY or NOPERM say; empty where it isn't an error of the server. */
    String code() {
        return code;
    }

    boolean hasCode(String errorCode) {
        return code.equals(errorCode);
    }

    /** True if the server has refused a new connection because it is full; it then closes the connection. */
    boolean tooManyClients() {
        return kind == Kind.REJECTED && String.valueOf(getMessage()).contains("max number of clients");
    }
}
