package org.haarbiter.dns;

import java.util.List;

/**
 * The desired DNS records of one group.
 *
 * @param group the group name
 * @param epoch the epoch that these records belong to
 * @param epochName relative name of the TXT record that holds the epoch, e.g. {@code _ha-epoch.orders}
 * @param names the address names; a name with no addresses must not exist
 */
public record DesiredRecords(String group, long epoch, String epochName, List<AddressName> names) {
    public DesiredRecords {
        names = List.copyOf(names);
    }

    /**
     * One DNS name and its addresses.
     *
     * @param name relative to the zone, e.g. {@code orders-rw}
     * @param addresses IPv4 or IPv6 literals, in canonical order
     * @param ttlSeconds 0 or more
     */
    public record AddressName(String name, List<String> addresses, int ttlSeconds) {
        public AddressName {
            addresses = List.copyOf(addresses);
        }
    }
}
