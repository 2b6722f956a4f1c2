package org.haarbiter.master.dns;

import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.DnsSettings;
import org.haarbiter.dns.server.DnsServerSettings;
import org.haarbiter.dns.server.EmbeddedDnsProvider;

/**
 * The settings of a zone served by the embedded DNS server.
 *
 * @param zone the zone's name, in lower case with a trailing dot
 * @param servers the address of every authoritative server: the masters and the secondaries
 * @param server the settings of this master's DNS server
 * @param nameServers the zone's name servers, with the addresses of those that are inside the zone
 * @param sitesByRegion for each client region, the sites in order of preference for reads
 */
public record EmbeddedDnsSettings(
        String zone,
        List<HostPort> servers,
        DnsServerSettings server,
        SortedMap<String, List<String>> nameServers,
        SortedMap<String, List<String>> sitesByRegion)
        implements DnsSettings {
    private static final String EXTERNAL = "external";
    private static final Pattern IP_LITERAL = Pattern.compile("[0-9a-fA-F.:]+");

    public EmbeddedDnsSettings {
        servers = List.copyOf(servers);
        nameServers = Collections.unmodifiableSortedMap(new TreeMap<>(nameServers));
        sitesByRegion = Collections.unmodifiableSortedMap(new TreeMap<>(sitesByRegion));
    }

    /**
     * Reads the {@code dns} section of a master's settings and records errors in it.
     *
     * @param name the zone's name, in any case and with or without the trailing dot
     */
    public static EmbeddedDnsSettings read(SettingsSection section, String name) {
        String lowerCase = name.toLowerCase(Locale.ROOT);
        String zone = lowerCase.endsWith(".") ? lowerCase : lowerCase + ".";
        List<HostPort> servers = section.hostPorts("authoritative-servers", 1, 32);
        SettingsSection serverSection = section.section("server");
        DnsServerSettings server = DnsServerSettings.read(serverSection);
        serverSection.check(
                server.zones().keySet().equals(Set.of(zone)),
                "zones",
                server.zones().keySet(),
                "must name " + zone + ", the zone of section dns, and no other");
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
        section.check(
                !nameServers.isEmpty(),
                "name-servers",
                "none",
                "must list the zone's name servers, such as {ns1: 10.0.1.11, ns2: 10.0.2.11}");
        TreeMap<String, List<String>> sites = new TreeMap<>();
        SettingsSection regionSites = section.section("region-sites");
        for (String region : server.regions()) {
            sites.put(region, regionSites.strings(region, 1, 32, NameSyntax.NAME, "the name of a site"));
        }
        if (nameServers.isEmpty()) {
            nameServers.put("ns", List.of("127.0.0.1"));
        }
        return new EmbeddedDnsSettings(zone, servers, server, nameServers, sites);
    }

    @Override
    public DnsProvider open() {
        return new EmbeddedDnsProvider(zone, servers);
    }
}
