package org.haarbiter.agent.engine;

/** The section {@code server} of an agent's settings, as one engine has read it. Immutable. */
public interface EngineSettings {
    /** Starts the engine. The caller closes it. */
    Engine open();

    /** The time that a fence needs at least, in ms, unless {@code fence-budget-millis} is given. */
    default int minFenceBudgetMillis() {
        return 0;
    }
}
