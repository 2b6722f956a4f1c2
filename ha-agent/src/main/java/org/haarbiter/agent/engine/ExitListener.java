package org.haarbiter.agent.engine;

/** Notified when a server process exits; must not block. */
@FunctionalInterface
public interface ExitListener {
    /**
     * Called when the process has exited or is exiting.
     *
     * @param instance the process, as identified by {@link Observation#instance()}
     * @param evidence how the exit was detected, such as "pid 7 is a zombie"
     */
    void onExit(String instance, String evidence);
}
