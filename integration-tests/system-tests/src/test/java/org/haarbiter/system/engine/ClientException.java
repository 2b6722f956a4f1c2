package org.haarbiter.system.engine;

/** What a client gets that isn't served: it is refused, cut off, or has waited in vain. */
final class ClientException extends Exception {
    private static final long serialVersionUID = 1L;

    ClientException(Exception cause) {
        super(String.valueOf(cause.getMessage()), cause);
    }
}
