package org.haarbiter.common.api;

import java.util.List;

/**
 * The DNS zone managed by the masters.
 *
 * @param zone the zone; empty if the masters manage none
 * @param description a human-readable description of the provider and its location; empty if there is no zone
 * @param provider how and where the zone is updated
 * @param templates the templates of a group's write and read names, such as {@code {group}-rw}; empty if there is
 *     no zone
 * @param groups each group's DNS records, sorted by group name; only the requested group's if one was given
 * @param records the static records added by operators; empty if one group was requested
 */
public record DnsView(
        String zone,
        String description,
        Provider provider,
        List<String> templates,
        List<GroupDns> groups,
        List<Records> records) {
    public DnsView {
        templates = List.copyOf(templates);
        groups = List.copyOf(groups);
        records = List.copyOf(records);
    }

    /**
     * How and where the masters update the zone.
     *
     * @param kind the DNS provider
     * @param server the address of the external server that receives the updates; empty if the masters serve the zone
     *     themselves, or if there is no zone
     */
    public record Provider(Kind kind, String server) {
        /** The masters manage no zone. */
        public static final Provider NONE = new Provider(Kind.NONE, "");

        /** The values of the setting {@code dns.provider}. */
        public enum Kind {
            NONE,
            RFC2136,
            EMBEDDED
        }
    }

    /**
     * A group's DNS records.
     *
     * @param group the group
     * @param dns as in {@link GroupView}; {@code state} is {@code none} while the records are unknown
     */
    public record GroupDns(String group, DnsNamesView dns) {}

    /**
     * Records of one name and type.
     *
     * @param name relative to the zone
     * @param type such as {@code A}
     * @param region the region whose clients get these records; empty for all regions without their own records
     * @param ttlSeconds the TTL
     * @param values the record data in zone file format
     */
    public record Records(String name, String type, String region, int ttlSeconds, List<String> values) {
        public Records {
            values = List.copyOf(values);
        }
    }
}
