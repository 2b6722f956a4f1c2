package org.haarbiter.agent.engine;

/** The {@code server} section of an agent's settings, as parsed by one engine. Immutable. */
public interface EngineSettings {
    /** Starts the engine. The caller closes it. */
    Engine open();

    /** The minimum fence budget, in ms; ignored if {@code fence-budget-millis} is set. */
    default int minFenceBudgetMillis() {
        return 0;
    }
}
