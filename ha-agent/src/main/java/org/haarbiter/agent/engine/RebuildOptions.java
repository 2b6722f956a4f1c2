package org.haarbiter.agent.engine;

import java.util.function.BooleanSupplier;

/**
 * The restrictions on a rebuild.
 *
 * @param epoch the group's epoch. Data that was copied in another epoch is not reused
 * @param maxMibPerSecond the bandwidth limit of an automatic attempt, in MiB/s; 0 for an operator's rebuild, which has
 *     none
 * @param mayErase false if the leader has stopped the attempt; called on the rebuild's thread
 * @param isCurrent false if the leader no longer asks for this donor in this epoch; called on the rebuild's thread
 */
public record RebuildOptions(long epoch, int maxMibPerSecond, BooleanSupplier mayErase, BooleanSupplier isCurrent) {
    /** An operator's rebuild. */
    public static final RebuildOptions MANUAL = new RebuildOptions(0, 0, () -> true, () -> true);

    /** True if the leader has started the rebuild, so that no operator may be watching it. */
    public boolean isAutomatic() {
        return maxMibPerSecond > 0;
    }

    /** Throws if the attempt was stopped. Call it just before the first step that destroys data. */
    public void requireMayErase(String operation) throws EngineException {
        if (!mayErase.getAsBoolean()) {
            throw new EngineException(operation + ": the leader stopped the rebuild before it erased anything");
        }
    }
}
