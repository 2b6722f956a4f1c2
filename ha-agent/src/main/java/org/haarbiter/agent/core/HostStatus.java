package org.haarbiter.agent.core;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PreparationStatus;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.jspecify.annotations.Nullable;

/**
 * The parts of a {@link MemberReport} that the agent's daemon determines outside the core and the engine's probes.
 *
 * @param switchoverRequest why the member should not be the primary
 * @param metrics where other hosts can read the agent's metrics; null if they cannot
 * @param connectivityFailures the members that the server could not replicate from, by name
 * @param blockers promotion blockers in addition to the engine's
 * @param problems problems in addition to those of the engine and the core
 */
public record HostStatus(
        WatchdogStatus watchdog,
        List<ResourceUsage> usage,
        @Nullable PreparationStatus preparation,
        VirtualIpStatus virtualIps,
        SwitchoverRequest switchoverRequest,
        @Nullable HostPort metrics,
        SortedMap<String, ConnectivityFailure> connectivityFailures,
        List<Problem> blockers,
        List<Problem> problems) {
    /** Adds nothing to a report. */
    public static final HostStatus NONE = new HostStatus(
            WatchdogStatus.NONE,
            List.of(),
            null,
            VirtualIpStatus.NONE,
            SwitchoverRequest.NONE,
            null,
            Collections.emptySortedMap(),
            List.of(),
            List.of());
}
