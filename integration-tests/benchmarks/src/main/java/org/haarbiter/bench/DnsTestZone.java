package org.haarbiter.bench;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.dns.server.RecordData;
import org.haarbiter.dns.server.RecordSet;
import org.haarbiter.dns.server.RecordType;
import org.haarbiter.dns.server.StartOfAuthority;
import org.haarbiter.dns.server.ZoneContents;

/**
 * The zone that all compared servers serve. The zone is available as {@link ZoneContents},
 * as a zone file, and as SQL for PowerDNS.
 */
final class DnsTestZone {

    static final String ZONE = "bench.test.";
    static final List<String> REGIONS = List.of("north", "central", "south", "overseas");

    private static final StartOfAuthority SOA = new StartOfAuthority("ns1", "hostmaster", 3_600, 600, 86_400, 1, 60);
    /** The number of A records of the name {@code large}. */
    static final int LARGE_RECORDS = 100;

    private record ZoneRecord(String name, RecordType type, String text, RecordData data) {}

    private final List<ZoneRecord> records = new ArrayList<>();

    /**
     * Creates the zone.
     *
     * @param nameCount the number of names besides the server's own name
     */
    DnsTestZone(int nameCount) {
        records.add(new ZoneRecord("ns1", RecordType.A, "127.0.0.1", new RecordData.Host("127.0.0.1")));
        for (int i = 0; i < nameCount; i++) {
            records.add(recordFor(i));
        }
        addEdgeCases();
    }

    /** Adds the records for conformance checks: a CNAME, a wildcard, and a record set too large for a UDP response. */
    private void addEdgeCases() {
        records.add(new ZoneRecord("alias", RecordType.CNAME, "ns1." + ZONE, new RecordData.Alias("ns1")));
        records.add(new ZoneRecord("*.wild", RecordType.A, "10.254.0.1", new RecordData.Host("10.254.0.1")));
        for (int i = 1; i <= LARGE_RECORDS; i++) {
            String address = "10.253.0." + i;
            records.add(new ZoneRecord("large", RecordType.A, address, new RecordData.Host(address)));
        }
    }

    /** The record of one name. Three quarters of the names have an IPv4 address. */
    private static ZoneRecord recordFor(int i) {
        String name = String.format(Locale.ROOT, "group%05d", i);
        if (i % 40 < 30) {
            String address = "10." + (20 + i / 62_500) + "." + i / 250 % 250 + "." + (1 + i % 250);
            return new ZoneRecord(name + "-rw", RecordType.A, address, new RecordData.Host(address));
        }
        if (i % 40 < 34) {
            String address = "fd00:0:0:0:0:0:0:" + Integer.toHexString(1 + i % 65_535);
            return new ZoneRecord(name + "-six", RecordType.AAAA, address, new RecordData.Host(address));
        }
        if (i % 40 < 37) {
            return new ZoneRecord(
                    "_mysql._tcp." + name,
                    RecordType.SRV,
                    "1 1 3306 ns1." + ZONE,
                    new RecordData.Service(1, 1, 3_306, "ns1." + ZONE));
        }
        return new ZoneRecord(name + "-text", RecordType.TXT, "\"epoch " + i + "\"", new RecordData.Text("epoch " + i));
    }

    /** The zone's contents. Each name with a single A record also has region-specific answers for two regions. */
    ZoneContents contents(long serial) {
        ZoneContents.Builder builder = ZoneContents.of(ZONE, serial, SOA, List.of("ns1"));
        Map<String, List<RecordData>> byName = new LinkedHashMap<>();
        records.forEach(entry ->
                byName.computeIfAbsent(entry.name(), name -> new ArrayList<>()).add(entry.data()));
        byName.forEach((name, defaults) -> {
            RecordType type = defaults.get(0).type();
            TreeMap<String, List<RecordData>> byRegion = new TreeMap<>();
            if (type == RecordType.A && defaults.size() == 1) {
                byRegion.put("north", defaults);
                byRegion.put("overseas", List.of(new RecordData.Host("10.255.0.1")));
            }
            builder.put(name, new RecordSet(type, 1, defaults, byRegion));
        });
        return builder.build();
    }

    /**
     * The lines of the regions file, which maps networks to regions. The benchmark's clients (loopback) are in region
     * {@code north}.
     */
    List<String> regionLines() {
        List<String> networks = new ArrayList<>(List.of("127.0.0.0/8 north"));
        for (int i = 0; i < 1_000; i++) {
            networks.add("10." + i / 250 + "." + i % 250 + ".0/24 " + REGIONS.get(i % REGIONS.size()));
        }
        return networks;
    }

    /** The zone as a file that BIND and Knot read. */
    String zoneFile() {
        StringBuilder text = new StringBuilder("$TTL 1\n@ 60 SOA ns1 hostmaster 1 3600 600 86400 1\n@ 60 NS ns1\n");
        for (ZoneRecord entry : records) {
            text.append(entry.name())
                    .append(' ')
                    .append(entry.type())
                    .append(' ')
                    .append(entry.text())
                    .append('\n');
        }
        return text.toString();
    }

    /** The SQL statements that load the zone into a PowerDNS SQLite database with an existing schema. */
    String sql() {
        String origin = stripTrailingDot(ZONE);
        StringBuilder text = new StringBuilder("BEGIN;\nINSERT INTO domains (id, name, type) VALUES (1, '")
                .append(origin)
                .append("', 'NATIVE');\n");
        appendRow(text, origin, "SOA", "ns1." + origin + " hostmaster." + origin + " 1 3600 600 86400 1", 0, 60);
        appendRow(text, origin, "NS", "ns1." + origin, 0, 60);
        for (ZoneRecord entry : records) {
            boolean isSrv = entry.type() == RecordType.SRV;
            // PowerDNS stores the priority of an SRV record in a separate column.
            appendRow(
                    text,
                    entry.name() + "." + origin,
                    entry.type().name(),
                    isSrv ? "1 3306 ns1." + origin : entry.type() == RecordType.CNAME ? "ns1." + origin : entry.text(),
                    isSrv ? 1 : 0,
                    1);
        }
        return text.append("COMMIT;\n").toString();
    }

    private static void appendRow(StringBuilder text, String name, String type, String content, int priority, int ttl) {
        text.append("INSERT INTO records (domain_id, name, type, content, prio, ttl, auth) VALUES (1, '")
                .append(name)
                .append("', '")
                .append(type)
                .append("', '")
                .append(content)
                .append("', ")
                .append(priority)
                .append(", ")
                .append(ttl)
                .append(", 1);\n");
    }

    private static String stripTrailingDot(String name) {
        return name.substring(0, name.length() - 1);
    }
}
