package org.haarbiter.common.api;

import org.jspecify.annotations.Nullable;

/**
 * The time without writes around a switch: from the last moment at which the old primary is known to have served writes
 * until a primary can acknowledge commits again. A wait for its first acks counts if it lasts a heartbeat timeout, once
 * it has ended. All durations are in ms.
 *
 * @param startedAtMillis when writes stopped, by the leader's wall clock
 * @param totalMillis detection plus failover; null if this switch did not end the outage, because it is running or was
 *     superseded
 * @param detectionMillis the time until the failover began, including any wait for a slot, a cooldown, the end of a
 *     pause or an operator; null for a switchover, and without a switch
 * @param failoverMillis the time from then until the outage ended; for a switchover, the write pause. Null if the
 *     total is null, and without a switch
 * @param lowerBound true if the outage may have been longer than stated
 * @param dnsDelayMillis how much later than the end of the outage the DNS servers were seen to serve the new address.
 *     It is not part of the total. Null if unknown
 */
public record OutageView(
        long startedAtMillis,
        @Nullable Long totalMillis,
        @Nullable Long detectionMillis,
        @Nullable Long failoverMillis,
        boolean lowerBound,
        @Nullable Long dnsDelayMillis) {}
