package org.haarbiter.agent.engine;

/** A failed engine command. The message tells an operator what was attempted and what the server returned. */
public final class EngineException extends Exception {
    private static final long serialVersionUID = 1L;

    /** A failure without an underlying exception. */
    public EngineException(String message) {
        super(message);
    }

    /** A failure with the driver's exception. */
    public EngineException(String message, Throwable cause) {
        super(message, cause);
    }
}
