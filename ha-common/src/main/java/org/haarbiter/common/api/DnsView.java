package org.haarbiter.common.api;

import java.util.List;

/**
 * The DNS that the masters keep. {@code GET /v1/dns}.
 *
 * @param zone the zone; empty where the masters keep none
 * @param description what keeps the zone, and where, as text for people; empty where there is no zone
 * @param provider how and where the zone is updated
 * @param templates the forms of a group's write name and read name, such as <code>{group}-rw</code>; empty where there is no zone
 * @param groups the DNS names of each group, sorted by group name; only one group's if one was asked for
 * @param records the records that operators have put into the zone; empty where one group was asked for
 */
public record DnsView(
        String zone,
        String description,
        Provider provider,
        List<String> templates,
        List<GroupDns> groups,
        List<Records> records) {
    /** Copies the lists. */
    public DnsView {
        templates = List.copyOf(templates);
        groups = List.copyOf(groups);
        records = List.copyOf(records);
    }

    /**
     * How and where the masters update the zone.
     *
     * @param kind the DNS provider
     * @param server the address of the external server that receives the updates; empty if the masters hold the zone themselves, in a
     *     file or in their embedded DNS server, or if there is no zone
     */
    public record Provider(Kind kind, String server) {
        /** The masters keep no zone. */
        public static final Provider NONE = new Provider(Kind.NONE, "");

        /** The values of the setting {@code dns.provider}. */
        public enum Kind {
            NONE,
            RFC2136,
            POWERDNS_API,
            ZONE_FILE,
            EMBEDDED
        }
    }

    /**
     * A group's names.
     *
     * @param group the group
     * @param dns as in {@link GroupView}; {@code state} is {@code none} where nothing is known of them yet
     */
    public record GroupDns(String group, DnsNamesView dns) {}

    /**
     * Records of one name and type.
     *
     * @param name relative to the zone
     * @param type such as {@code A}
     * @param region the region whose clients get these records; empty for every region that has no records of its own
     * @param ttlSeconds how long resolvers may keep the records
     * @param values the records' data, in the form of a zone file
     */
    public record Records(String name, String type, String region, int ttlSeconds, List<String> values) {
        /** Copies the list. */
        public Records {
            values = List.copyOf(values);
        }
    }

    /** True if the other masters would go on keeping these masters' names: both update the same server in the same way, or have no zone. */
    public boolean sharesZoneWith(DnsView other) {
        boolean local = provider.kind() == Provider.Kind.ZONE_FILE || provider.kind() == Provider.Kind.EMBEDDED;
        return !local
                && provider.kind() == other.provider.kind()
                && provider.server().equalsIgnoreCase(other.provider.server())
                && zone.equalsIgnoreCase(other.zone)
                && templates.equals(other.templates);
    }
}
