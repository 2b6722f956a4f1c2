package org.haarbiter.common.api;

import java.util.List;

/**
 * The DNS records of one name and type, as given to {@code set-records} and {@code remove-records}.
 *
 * @param name relative to the zone
 * @param type {@code A}, {@code AAAA}, {@code CNAME}, {@code SRV} or {@code TXT}
 * @param region the region whose clients get these records; empty for all regions without their own records
 * @param ttlSeconds the TTL, 0 to 86400; 0 for {@code remove-records}
 * @param values the record data in zone file format; empty for {@code remove-records}
 */
public record DnsRecordSpec(String name, String type, String region, int ttlSeconds, List<String> values) {
    public DnsRecordSpec {
        values = List.copyOf(values);
    }
}
