package org.haarbiter.master.core.observed;

/**
 * The hook settings that matter to the rules. Hooks are the executables that the leader runs before and after switches.
 *
 * @param switchoverMillis the longest that a planned switch waits for the end of the hook before it; 0 if there is no such hook
 * @param failoverMillis the longest that an unplanned switch waits for that hook; 0 if it doesn't wait at all
 * @param hasAfterHook whether a hook is to run after each switch, so that the log must say that the hook is due
 */
public record HookTimeouts(int switchoverMillis, int failoverMillis, boolean hasAfterHook) {
    /** No hook is run. */
    public static final HookTimeouts NONE = new HookTimeouts(0, 0, false);
}
