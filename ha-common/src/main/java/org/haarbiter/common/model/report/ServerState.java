package org.haarbiter.common.model.report;

/**
 * A server's state as observed by its agent. The states differ in what the rules need to know.
 *
 * <pre>
 * state        | takes commands | acknowledges    | serves again     | ends
 * -------------+----------------+-----------------+------------------+-----------------------------------------------
 * STARTING     | no             | no              | yes              | when it listens, or exits
 * BLOCKED      | yes            | no              | after a repair   | a replica leaves the sync set meanwhile
 * INACCESSIBLE | some           | perhaps         | yes              | when the agent has reserved connections
 * STOPPING     | no             | perhaps         | after a restart  | as DEAD without connections, or else as HUNG
 * HUNG         | no             | if it resumes   | perhaps          | a fence kills it
 * DEAD         | no             | no              | after a restart  |
 * </pre>
 */
public enum ServerState {
    /** The agent cannot determine the state (wrong credentials, never connected). Never triggers an action. */
    UNKNOWN,
    /** The server responds and accepts commands. It may have no connection left for further clients. */
    RUNNING,
    /** The process exists but is not listening yet: it is initializing, in crash recovery, or loading data. */
    STARTING,
    /** The server responds, but executes no writes, as with a full disk or during a long Redis script. */
    BLOCKED,
    /** The server runs, but the agent cannot open its sessions, as at the connection limit. Open ones still work. */
    INACCESSIBLE,
    /** The server has closed its port to shut down, and may still have connections. */
    STOPPING,
    /** The process exists and may accept connections, but does not respond, or its disk has failed. */
    HUNG,
    /**
     * The process can never send anything again. It has exited or is exiting, or its shutdown has closed all its
     * sockets ({@link StateCause#SHUTDOWN}).
     */
    DEAD;

    /** True if the agent may send commands to the server. */
    public boolean acceptsCommands() {
        return this == RUNNING || this == BLOCKED || this == INACCESSIBLE;
    }
}
