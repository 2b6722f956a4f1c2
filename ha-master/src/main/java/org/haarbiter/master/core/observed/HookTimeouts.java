package org.haarbiter.master.core.observed;

/**
 * The hook settings that the rules use. Hooks are executables that the leader runs before and after switches.
 *
 * @param switchoverMillis how long a switchover waits for the pre-switch hook; 0 if there is no such hook
 * @param failoverMillis how long a failover waits for that hook; 0 if it does not wait
 * @param hasAfterHook whether a post-switch hook is configured, so that the log must record it as pending
 */
public record HookTimeouts(int switchoverMillis, int failoverMillis, boolean hasAfterHook) {
    /** No hook is run. */
    public static final HookTimeouts NONE = new HookTimeouts(0, 0, false);
}
