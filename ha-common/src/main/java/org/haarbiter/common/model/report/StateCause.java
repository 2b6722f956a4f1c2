package org.haarbiter.common.model.report;

/**
 * Why a server in its {@link ServerState} gives its agent no answer, as far as the masters' decisions depend on that.
 */
public enum StateCause {
    /** None of the others. */
    OTHER,
    /** A signal, a debugger or the cgroup freezer has stopped the process. No client can cause that. */
    FROZEN,
    /** Its disk has failed or does not respond. */
    DISK,
    /**
     * The server rejects the agent. If the state is {@code DEAD}, it was restarted, and the agent can neither identify
     * nor fence the new process. If it is {@code UNKNOWN}, another account has shown whether the process is writable.
     */
    LOGIN_REJECTED,
    /**
     * The process exited during a fence, which kills a server that responds too late. That is no evidence of a crash.
     */
    FENCE,
    /** The process has closed all its sockets, and is finishing its shutdown. That takes minutes with a large cache. */
    SHUTDOWN
}
