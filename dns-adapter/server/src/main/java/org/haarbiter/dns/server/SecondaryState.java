package org.haarbiter.dns.server;

import org.haarbiter.common.model.HostPort;

/**
 * The known state of one secondary of one zone, since startup.
 *
 * @param zone the zone name
 * @param address the address that NOTIFY messages are sent to
 * @param desiredSerial the latest serial to notify it of; -1 if none
 * @param acknowledgedSerial the serial of the latest NOTIFY that it acknowledged; -1 if none
 * @param transferredSerial the latest serial transferred to, or reported by, a client at its address; -1 if none
 */
public record SecondaryState(
        String zone, HostPort address, long desiredSerial, long acknowledgedSerial, long transferredSerial) {}
