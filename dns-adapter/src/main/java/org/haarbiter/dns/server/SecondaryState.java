package org.haarbiter.dns.server;

import org.haarbiter.common.model.HostPort;

/**
 * The known state of one secondary of one zone, since the start.
 *
 * @param zone the zone's name
 * @param address the address at which the secondary is notified
 * @param desiredSerial the newest serial number that it was to be told of; -1 if there was none yet
 * @param acknowledgedSerial the serial number of the newest notification that it acknowledged; -1 if there was none
 * @param transferredSerial the newest serial number that was sent to a client at its address, or that such a client said it had.
 *     -1 if there was none
 */
public record SecondaryState(
        String zone, HostPort address, long desiredSerial, long acknowledgedSerial, long transferredSerial) {}
