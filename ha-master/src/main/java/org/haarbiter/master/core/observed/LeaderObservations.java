package org.haarbiter.master.core.observed;

import java.util.SortedMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.ServerKill;
import org.haarbiter.master.core.state.audit.Detection;

/**
 * What this master has observed of a group, other than its members' reports. Times are on its own monotonic clock.
 *
 * @param leases what its goals have allowed the primaries to do
 * @param switchProgress what it has seen of the current switch
 * @param dns what it has verified on the DNS servers
 * @param overridesSinceNanos when this master first saw the group's current operator overrides and requested rebuilds
 * @param nextRejoinNanos the earliest time at which each member that has rejoined before may do so again
 * @param phaseMicros the durations of the current switch's phases so far, for the log
 * @param detection how long the primary has not served writes, for the log entry of a failover that starts now
 * @param unaccepted the server address of each agent that is ignored until an admin accepts its name
 * @param unloggedKills the oldest kill of its server that each agent has reported and the log lacks, by agent name
 */
public record LeaderObservations(
        LeaseLedger leases,
        SwitchProgress switchProgress,
        DnsProgress dns,
        long overridesSinceNanos,
        SortedMap<String, Long> nextRejoinNanos,
        SortedMap<String, Long> phaseMicros,
        Detection detection,
        SortedMap<String, HostPort> unaccepted,
        SortedMap<String, ServerKill> unloggedKills) {}
