package org.haarbiter.master.hooks;

import java.nio.file.Path;
import org.haarbiter.master.core.observed.HookTimeouts;
import org.jspecify.annotations.Nullable;

/**
 * The settings of the hooks that run before and after switches.
 *
 * @param before the executable that runs before each switch; null for none
 * @param after the executable that runs after each switch; null for none
 * @param timeoutMillis how long each hook may run; then it is killed
 * @param veto true if a planned switch isn't made when the hook before it fails
 * @param failoverWaitMillis the longest that an unplanned switch waits for the hook before it; 0 for not at all
 */
public record HookSettings(
        @Nullable Path before, @Nullable Path after, int timeoutMillis, boolean veto, int failoverWaitMillis) {

    /** The facts about the hooks that the rules need. The wait allows for another run for the same group that may have to end first. */
    public HookTimeouts toTimeouts() {
        return new HookTimeouts(
                before == null ? 0 : 2 * timeoutMillis + 1_000, before == null ? 0 : failoverWaitMillis, after != null);
    }
}
