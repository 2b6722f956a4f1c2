package org.haarbiter.agent.engine;

/** A listener that is told of the end of a server process; must return at once. */
@FunctionalInterface
public interface ExitListener {
    /**
     * The process has ended or is ending.
     *
     * @param instance the process, as {@link Observation#instance()} named it
     * @param evidence the sign that was seen, as a sentence
     */
    void onExit(String instance, String evidence);
}
