package org.haarbiter.agent.engine.probe;

import org.haarbiter.agent.engine.EngineException;

/**
 * Knows whether a server is surely closed to writes. A probe's word counts only if no command that opens writes ran beside it.
 * Thread-safe.
 */
public final class Openings {
    private int begun;
    private int ended;
    private boolean closed;

    Openings() {}

    /** Notes that a command begins which may open writes. {@link #end} must follow, however the command ends. */
    public synchronized void begin() {
        begun++;
        closed = false;
    }

    /** Notes that the command has ended. */
    public synchronized void end() {
        ended = begun;
    }

    /** How many such commands have begun. */
    public synchronized int count() {
        return begun;
    }

    /**
     * Notes that a command has closed the server, or has found it closed.
     *
     * @param countBefore the {@link #count} when that command began
     */
    public synchronized void closedByCommand(int countBefore) {
        closed |= noneSince(countBefore);
    }

    synchronized void probed(boolean writable, int countBefore) {
        closed = !writable && noneSince(countBefore);
    }

    private boolean noneSince(int countBefore) {
        return begun == countBefore && ended == countBefore;
    }

    synchronized void forget() {
        closed = false;
    }

    /** True if this run of the server was seen closed, and no command to open it has begun since. */
    public synchronized boolean closed() {
        return closed;
    }

    /**
     * Comes before the last rung of a fence. Slowness is no reason to kill a server that takes no writes: its fence is asked for again.
     *
     * @param why the server hasn't obeyed
     * @throws EngineException if the server is {@link #closed}
     */
    public void spareIfClosed(String why) throws EngineException {
        if (closed()) {
            throw new EngineException("fencing: " + why + "; it was last seen closed to writes, so it isn't killed");
        }
    }
}
