package org.haarbiter.common.api;

import java.util.List;

/**
 * A group's DNS names.
 *
 * @param state {@code served} (every authoritative server shows the present epoch), {@code pending} or {@code none} (the
 *     arbiter keeps no DNS for the group)
 * @param epoch the epoch at which the names are wanted; 0 if none are wanted
 * @param publishedEpoch the newest epoch that every server was read back with
 * @param detail a sentence while the names are pending: what stands in the way, and what to do
 * @param desired the names and their addresses
 * @param servers what each authoritative server says
 */
public record DnsNamesView(
        String state, long epoch, long publishedEpoch, String detail, List<Name> desired, List<Server> servers) {

    /** Copies the lists. */
    public DnsNamesView {
        desired = List.copyOf(desired);
        servers = List.copyOf(servers);
    }

    /** The view for a group whose DNS isn't kept, or isn't known. */
    public static DnsNamesView none() {
        return new DnsNamesView("none", 0, 0, "", List.of(), List.of());
    }

    /**
     * One name.
     *
     * @param name relative to the zone
     * @param addresses the addresses that the name shall hold; empty if the name must not exist
     * @param ttlSeconds how long resolvers may keep the name
     * @param rule for a traffic class, which members the name leads to, as a sentence; empty for the group's own names
     */
    public record Name(String name, List<String> addresses, int ttlSeconds, String rule) {
        /** Copies the list. */
        public Name {
            addresses = List.copyOf(addresses);
        }
    }

    /**
     * What one authoritative server says.
     *
     * @param server its address
     * @param state {@code matches}, {@code differs} or {@code unreachable}
     * @param detail what differs, or why it couldn't be asked; empty where it matches
     * @param differences name by name, where it differs
     * @param readAtMillis when the server was asked
     */
    public record Server(String server, String state, String detail, List<Difference> differences, long readAtMillis) {
        /** Copies the list. */
        public Server {
            differences = List.copyOf(differences);
        }
    }

    /**
     * The difference between what a DNS server serves under a name and what it should serve.
     *
     * @param name relative to the zone
     * @param desired the wanted records, as text for people; {@code none} where there must be nothing
     * @param served the served records, in the same form
     */
    public record Difference(String name, String desired, String served) {}
}
