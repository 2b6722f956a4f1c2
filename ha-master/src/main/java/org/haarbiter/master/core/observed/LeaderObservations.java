package org.haarbiter.master.core.observed;

import java.util.SortedMap;
import java.util.SortedSet;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerKill;
import org.haarbiter.master.core.state.Detection;
import org.jspecify.annotations.Nullable;

/**
 * What this master has observed of a group, other than its members' reports. Times are on its own monotonic clock.
 *
 * @param leaseGrantedNanos for each member that was granted a lease, the arrival time of the latest heartbeat that got
 *     one; earlier by as much as that lease was shorter than the full lease
 * @param acksLoweredNanos the arrival time of the primary's latest heartbeat whose response required fewer acks than
 *     desired, or the time at which the log lowered the required acks; {@link Long#MIN_VALUE} for never
 * @param peerDroppedNanos the arrival time of the primary's latest heartbeat whose response omitted a lease peer of the response before;
 *     {@link Long#MIN_VALUE} for never
 * @param semiSyncUntilNanos the latest time at which the log may have required acks for commits; now if it still does,
 *     {@link Long#MIN_VALUE} for never
 * @param overridesSinceNanos when this master first saw the group's current operator overrides and requested rebuilds
 * @param phaseSinceNanos when this master first saw the group's current epoch and phase
 * @param abortedNanos when a switchover of this group was last aborted; {@link Long#MIN_VALUE} for never
 * @param abandonedPromotions the number of candidates that the current switch has given up
 * @param dnsEpoch the latest epoch that was verified on every DNS server; 0 if there is none
 * @param dnsMicros the time from candidate selection to that verification
 * @param removedNames removed names that were absent from every DNS server at the last verification
 * @param hookVeto the reason why the pre-switch hook vetoes the current switchover; empty without a veto, null until
 *     the hook finishes
 * @param nextRejoinNanos the earliest time at which each member that has rejoined before may do so again
 * @param phaseMicros the durations of the current switch's phases so far, for the log
 * @param detection how long the primary has not served writes, for the log entry of a failover that starts now
 * @param unaccepted the server address of each agent that is ignored until an admin accepts its name
 * @param unloggedKills the oldest kill of its server that each agent has reported and the log lacks, by agent name
 */
public record LeaderObservations(
        SortedMap<String, Long> leaseGrantedNanos,
        long acksLoweredNanos,
        long peerDroppedNanos,
        long semiSyncUntilNanos,
        long overridesSinceNanos,
        long phaseSinceNanos,
        long abortedNanos,
        int abandonedPromotions,
        long dnsEpoch,
        long dnsMicros,
        SortedSet<String> removedNames,
        @Nullable String hookVeto,
        SortedMap<String, Long> nextRejoinNanos,
        SortedMap<String, Long> phaseMicros,
        Detection detection,
        SortedMap<String, HostPort> unaccepted,
        SortedMap<String, ServerKill> unloggedKills) {}
