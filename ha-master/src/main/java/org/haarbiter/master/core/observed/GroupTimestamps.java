package org.haarbiter.master.core.observed;

import java.util.SortedMap;
import java.util.SortedSet;
import org.haarbiter.master.core.state.Detection;
import org.jspecify.annotations.Nullable;

/**
 * The times of a group's events, by this master's clock, as far as this master saw them.
 *
 * @param leaseGrantedNanos for each member that was sent a lease: when the newest heartbeat so answered had arrived
 * @param acksLoweredNanos the arrival of the primary's newest heartbeat that was answered with fewer acknowledgements than wanted. Or
 *     else when the log began to say that fewer are waited for; {@link Long#MIN_VALUE} for never
 * @param semiSyncUntilNanos until when the log may have said that commits wait for acknowledgements: now if it still says so;
 *     {@link Long#MIN_VALUE} for never
 * @param overridesSinceNanos when this master first saw the group's present orders, and the members that operators want rebuilt
 * @param phaseSinceNanos when this master first saw the group's present epoch and phase
 * @param dnsEpoch the newest epoch at which every DNS server was read back; 0 if there is none
 * @param dnsMicros the time from the choice of the candidate to that read-back
 * @param removedNames names that must not exist and that no DNS server showed when all were last read back
 * @param hookVeto why the hook before the present switch stops the switch, if that is planned; empty without a veto, null until the
 *     hook ends
 * @param nextRejoinNanos from when on each member that has come back before may do so again
 * @param switchDurations durations of the present switch so far, for the log
 * @param detection how long the primary has not served writes, for the log entry of a failover that begins now
 */
public record GroupTimestamps(
        SortedMap<String, Long> leaseGrantedNanos,
        long acksLoweredNanos,
        long semiSyncUntilNanos,
        long overridesSinceNanos,
        long phaseSinceNanos,
        long dnsEpoch,
        long dnsMicros,
        SortedSet<String> removedNames,
        @Nullable String hookVeto,
        SortedMap<String, Long> nextRejoinNanos,
        SortedMap<String, String> switchDurations,
        Detection detection) {}
