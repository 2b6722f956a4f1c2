package org.haarbiter.system.engine;

/** A client request failed: it was rejected, disconnected or timed out. */
final class ClientException extends Exception {
    private static final long serialVersionUID = 1L;

    ClientException(Exception cause) {
        super(String.valueOf(cause.getMessage()), cause);
    }
}
