package org.haarbiter.common.api;

import java.util.List;

/**
 * DNS records of one name and type, as {@code set-records} and {@code remove-records} name them.
 *
 * @param name relative to the zone
 * @param type {@code A}, {@code AAAA}, {@code CNAME}, {@code SRV} or {@code TXT}
 * @param region the region whose clients get these records; empty for every region that has no records of its own
 * @param ttlSeconds how long resolvers may keep the records, 0 to 86400; 0 for {@code remove-records}
 * @param values the records' data, in the form of a zone file; empty for {@code remove-records}
 */
public record DnsRecordSpec(String name, String type, String region, int ttlSeconds, List<String> values) {
    /** Copies the list. */
    public DnsRecordSpec {
        values = List.copyOf(values);
    }
}
