package org.haarbiter.master.hooks;

import java.nio.file.Path;
import org.haarbiter.master.core.observed.HookTimeouts;
import org.jspecify.annotations.Nullable;

/**
 * The settings of the hooks that run before and after switches.
 *
 * @param before the executable that runs before each switch; null for none
 * @param after the executable that runs after each switch; null for none
 * @param timeoutMillis how long each hook may run before it is killed
 * @param veto true if a failure of the "before" hook aborts a switchover
 * @param failoverWaitMillis the longest that a failover waits for the "before" hook; 0 for no wait
 */
public record HookSettings(
        @Nullable Path before, @Nullable Path after, int timeoutMillis, boolean veto, int failoverWaitMillis) {

    /** No hook is run. */
    public static final HookSettings NONE = new HookSettings(null, null, 10_000, true, 0);

    /**
     * The hook timeouts for the rules. The wait allows for an earlier hook of the same group that must finish first.
     */
    public HookTimeouts toTimeouts() {
        return new HookTimeouts(
                before == null ? 0 : 2 * timeoutMillis + 1_000, before == null ? 0 : failoverWaitMillis, after != null);
    }
}
