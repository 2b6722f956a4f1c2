package org.haarbiter.master.core.hearing;

/**
 * The hook settings that matter to the rules. Hooks are the executables that the leader runs before and after switches.
 *
 * @param plannedMillis the longest that a planned switch waits for the end of the hook before it; 0 if there is no such hook
 * @param unplannedMillis the longest that an unplanned switch waits for that hook; 0 if it doesn't wait at all
 * @param after whether a hook is to run after each switch, so that the log must say that the hook is due
 */
public record Hooks(int plannedMillis, int unplannedMillis, boolean after) {
    /** No hook is run. */
    public static final Hooks NONE = new Hooks(0, 0, false);
}
