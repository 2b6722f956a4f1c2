package org.haarbiter.master.dns;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.DnsSettings;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.haarbiter.dns.server.DnsServerSettings;
import org.haarbiter.dns.server.EmbeddedDnsProvider;

/**
 * The settings of a zone served by the embedded DNS server.
 *
 * @param zone the zone's name, in lower case with a trailing dot
 * @param masters the address at which each master is queried, by name
 * @param server the settings of this master's DNS server
 * @param nameServers the zone's name servers, with the addresses of those that are inside the zone
 * @param sitesByRegion for each client region, the sites in order of preference for reads
 */
public record EmbeddedDnsSettings(
        String zone,
        SortedMap<String, HostPort> masters,
        DnsServerSettings server,
        SortedMap<String, List<String>> nameServers,
        SortedMap<String, List<String>> sitesByRegion)
        implements DnsSettings {
    /** The default name server, which resolves to all masters. */
    private static final String ALL_MASTERS = "masters";

    private static final String EXTERNAL = "external";
    private static final Pattern IP_LITERAL = Pattern.compile("[0-9a-fA-F.:]+");

    public EmbeddedDnsSettings {
        masters = Collections.unmodifiableSortedMap(new TreeMap<>(masters));
        nameServers = Collections.unmodifiableSortedMap(new TreeMap<>(nameServers));
        sitesByRegion = Collections.unmodifiableSortedMap(new TreeMap<>(sitesByRegion));
    }

    /**
     * Reads the section {@code dns} and records errors in it.
     *
     * @param zone the zone's name, in lower case with a trailing dot
     * @param self the name of the master that reads it
     * @param all the current masters, by name
     */
    public static EmbeddedDnsSettings read(
            SettingsSection section, String zone, String self, SortedMap<String, MasterAddresses> all) {
        int port = section.intAt("port", 53, 1, 65_535);
        TreeMap<String, List<HostPort>> listen = new TreeMap<>();
        all.forEach((name, master) ->
                listen.put(name, List.of(new HostPort(master.agents().host(), port))));
        SettingsSection listenSection = section.section("listen");
        for (String name : listenSection.names()) {
            List<HostPort> addresses = listenSection.hostPorts(name, 1, 16);
            listenSection.check(
                    addresses.stream().noneMatch(address -> address.host().matches("[0.:]+")),
                    name,
                    addresses,
                    "must be specific addresses, because responses must come from the queried one");
            // The name may be that of a master that has left, or that is about to join.
            if (!addresses.isEmpty()) {
                listen.replace(name, addresses);
            }
        }
        TreeMap<String, HostPort> masters = new TreeMap<>();
        listen.forEach((name, addresses) -> masters.put(name, addresses.get(0)));
        TreeMap<String, List<String>> sites = new TreeMap<>();
        SettingsSection regionSites = section.section("region-sites");
        for (String region : regionSites.names()) {
            sites.put(region, regionSites.strings(region, 1, 32, NameSyntax.NAME, "the name of a site"));
        }
        DnsServerSettings server = DnsServerSettings.read(
                section.section("server"),
                zone,
                listen.getOrDefault(self, List.of()),
                self,
                List.copyOf(sites.keySet()));
        EmbeddedDnsSettings settings =
                new EmbeddedDnsSettings(zone, masters, server, nameServers(section, masters), sites);
        try {
            var _ = settings.zoneBuilder(new GroupRecordPlanner("{group}", "{group}", 1));
        } catch (IllegalArgumentException e) {
            section.check(false, "zone", zone, String.valueOf(e.getMessage()));
        }
        return settings;
    }

    private static SortedMap<String, List<String>> nameServers(
            SettingsSection section, SortedMap<String, HostPort> masters) {
        TreeMap<String, List<String>> nameServers = new TreeMap<>();
        section.stringMap("name-servers").forEach((host, addresses) -> {
            // A name outside the zone gets no address records, so it may follow a master whose address changes.
            List<String> addressList = host.endsWith(".") && addresses.equals(EXTERNAL)
                    ? List.of()
                    : List.of(addresses.strip().split("[ ,]+", -1));
            section.check(
                    addressList.stream()
                            .allMatch(address -> IP_LITERAL.matcher(address).matches()),
                    "name-servers",
                    host + ": " + addresses,
                    "must be the server's IP address, or a comma-separated list of them; for a name outside the zone, which ends with a dot, it may be '"
                            + EXTERNAL + "'");
            nameServers.put(host, addressList);
        });
        if (nameServers.isEmpty()) {
            List<String> addresses = masters.values().stream()
                    .filter(HostPort::numeric)
                    .map(HostPort::host)
                    .distinct()
                    .toList();
            if (!addresses.isEmpty()) {
                nameServers.put(ALL_MASTERS, addresses);
            }
            masters.values().stream()
                    .filter(master -> !master.numeric())
                    .forEach(master -> nameServers.put(DnsNameSyntax.absolute(master.host()), List.of()));
        }
        return nameServers;
    }

    ZoneBuilder zoneBuilder(GroupRecordPlanner planner) {
        return new ZoneBuilder(zone, nameServers, planner, sitesByRegion);
    }

    /** The address of every master's DNS server. */
    public List<HostPort> servers() {
        return masters.values().stream().distinct().toList();
    }

    @Override
    public DnsProvider open() {
        return new EmbeddedDnsProvider(zone, servers());
    }
}
