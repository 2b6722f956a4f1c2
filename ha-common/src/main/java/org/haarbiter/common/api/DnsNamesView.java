package org.haarbiter.common.api;

import java.util.List;

/**
 * A group's DNS records.
 *
 * @param state {@code current} (at least one authoritative server responds, and all that do serve the current epoch),
 *     {@code pending} or {@code none} (the arbiter does not manage DNS for the group)
 * @param epoch the epoch of the desired records; 0 if there are none
 * @param publishedEpoch the latest epoch that was served
 * @param detail while pending, the cause and the remedy
 * @param desired the desired names and their addresses
 * @param servers the verification result of each authoritative server
 */
public record DnsNamesView(
        String state, long epoch, long publishedEpoch, String detail, List<Name> desired, List<Server> servers) {

    public DnsNamesView {
        desired = List.copyOf(desired);
        servers = List.copyOf(servers);
    }

    /** The view of a group whose DNS records are unmanaged or unknown. */
    public static DnsNamesView none() {
        return new DnsNamesView("none", 0, 0, "", List.of(), List.of());
    }

    /**
     * One DNS name.
     *
     * @param name relative to the zone
     * @param addresses the desired addresses; empty if the name must not exist
     * @param ttlSeconds the TTL
     * @param rule for a traffic class, a description of the members that the name resolves to; empty for the group's
     *     own names
     */
    public record Name(String name, List<String> addresses, int ttlSeconds, String rule) {
        public Name {
            addresses = List.copyOf(addresses);
        }
    }

    /**
     * The verification result of one authoritative server.
     *
     * @param server its address
     * @param state {@code matches}, {@code differs} or {@code unreachable}
     * @param detail what differs, or why the query failed; empty on a match
     * @param differences the differences per name
     * @param readAtMillis when the server was queried
     */
    public record Server(String server, String state, String detail, List<Difference> differences, long readAtMillis) {
        public Server {
            differences = List.copyOf(differences);
        }
    }

    /**
     * The difference between the served and the desired records of a name.
     *
     * @param name relative to the zone
     * @param desired the desired records in human-readable form; {@code none} if there must be none
     * @param served the served records, in the same form
     */
    public record Difference(String name, String desired, String served) {}
}
