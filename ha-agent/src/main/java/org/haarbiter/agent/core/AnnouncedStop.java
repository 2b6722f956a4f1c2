package org.haarbiter.agent.core;

import org.haarbiter.common.model.report.SwitchoverRequest;
import org.jspecify.annotations.Nullable;

/**
 * The stop of a primary's server that continues without a switchover. The agent keeps reporting it, so that the leader
 * does not take the exit for a crash.
 *
 * @param instance the process that is being stopped
 * @param sinceNanos when the wait for a switchover ended, in local monotonic time
 */
public record AnnouncedStop(String instance, long sinceNanos) {
    /** The server may never be stopped, and a later crash must count as one. */
    private static final long TIMEOUT_NANOS = AgentTimeouts.nanos(60_000);

    /** True until the timeout, or until another process runs. The current instance is empty if it is unknown. */
    public boolean isInProgress(String currentInstance, long nowNanos) {
        return nowNanos - sinceNanos < TIMEOUT_NANOS && (currentInstance.isEmpty() || currentInstance.equals(instance));
    }

    /**
     * The stop that the agent reports; null if there is none. In a reboot the agent stops too, and its request must not
     * make the server's exit count as a crash.
     *
     * @param waiting the stop that is waiting for a switchover
     */
    public static @Nullable SwitchoverRequest reportedStop(
            @Nullable AnnouncedStop announced,
            @Nullable SwitchoverRequest waiting,
            String currentInstance,
            long nowNanos) {
        return announced != null && announced.isInProgress(currentInstance, nowNanos)
                ? SwitchoverRequest.SERVER_STOP
                : waiting;
    }
}
