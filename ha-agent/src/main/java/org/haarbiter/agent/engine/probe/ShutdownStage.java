package org.haarbiter.agent.engine.probe;

/** What the sockets of a server process show after it has refused the agent's connection. */
public enum ShutdownStage {
    /** The sockets cannot be listed. */
    UNKNOWN,
    /** It still listens. Its shutdown has only just begun, or its socket file was deleted. */
    LISTENING,
    /** It has closed its listeners, but not all connections. */
    CLOSING,
    /** It has neither a listener nor a connection. No server opens its listeners again. */
    CLOSED
}
