package org.haarbiter.dns.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/** Compares the encoded zone with a reference lookup over many changes. */
class ZoneSnapshotTest {

    private static final RegionNames NO_REGIONS = new RegionNames(List.of());
    private static final String[] LABELS = {"a", "b", "c", "*", "d-e", "_x"};

    private static String randomName(Random random) {
        StringBuilder name = new StringBuilder();
        int labels = 1 + random.nextInt(4);
        for (int i = 0; i < labels; i++) {
            String label = LABELS[random.nextInt(LABELS.length)];
            name.append(name.length() == 0 ? "" : ".").append(label.equals("*") && i > 0 ? "w" : label);
        }
        return name.toString();
    }

    /** Whether the name has records or is an empty non-terminal. */
    private static boolean exists(ZoneContents contents, String name) {
        for (String other : contents.names().keySet()) {
            if (other.equals(name) || other.endsWith("." + name)) {
                return true;
            }
        }
        return name.isEmpty();
    }

    private static String parent(String name) {
        int dot = name.indexOf('.');
        return dot < 0 ? "" : name.substring(dot + 1);
    }

    /**
     * The matching record sets by RFC 1034 4.3.2 and RFC 4592 3.3.1, ignoring CNAMEs; null if the name does not exist.
     */
    private static @Nullable List<RecordSet> referenceLookup(ZoneContents contents, String name) {
        if (exists(contents, name)) {
            return contents.sets(name);
        }
        String encloser = parent(name);
        while (!exists(contents, encloser)) {
            encloser = parent(encloser);
        }
        String wildcard = encloser.isEmpty() ? "*" : "*." + encloser;
        return exists(contents, wildcard) ? contents.sets(wildcard) : null;
    }

    @ParameterizedTest
    @ValueSource(longs = {11, 12, 13, 14})
    void matchesReferenceLookup(long seed) throws IOException {
        Random random = new Random(seed);
        ZoneContents contents = ZoneContents.of(DnsFixtures.ZONE, 1, DnsFixtures.AUTHORITY, List.of("ns1"))
                .build();
        ZoneSnapshot snapshot = ZoneSnapshot.of(contents, NO_REGIONS, null);
        for (int step = 2; step < 150; step++) {
            ZoneContents.Builder builder = contents.next(step);
            for (int change = random.nextInt(4); change >= 0; change--) {
                String name = randomName(random);
                if (random.nextInt(3) == 0) {
                    builder.remove(name);
                } else {
                    builder.put(
                            name,
                            random.nextBoolean()
                                    ? List.of(DnsFixtures.aRecords(1, "10.0." + random.nextInt(3) + ".1"))
                                    : List.of(
                                            DnsFixtures.aRecords(1, "10.1.0.1", "10.1.0.2"),
                                            new RecordSet(
                                                    RecordType.TXT, 1, List.of(new RecordData.Text("t" + step)))));
                }
            }
            contents = builder.build();
            snapshot = ZoneSnapshot.of(contents, NO_REGIONS, snapshot);
            assertThat(snapshot.size())
                    .as("seed %d, step %d: as many names as when it is encoded from scratch", seed, step)
                    .isEqualTo(ZoneSnapshot.of(contents, NO_REGIONS, null).size());
            QueryResponder responder = responder(snapshot);
            for (int i = 0; i < 40; i++) {
                String name = randomName(random);
                int type = random.nextBoolean() ? Type.A : Type.TXT;
                assertMatchesReference(responder, contents, name, type, "seed " + seed + ", step " + step);
            }
        }
    }

    private static QueryResponder responder(ZoneSnapshot snapshot) {
        Catalog catalog = new Catalog(List.of(new Catalog.Zone(DnsFixtures.ZONE, snapshot)), RegionTable.EMPTY, "");
        return new QueryResponder(
                new DnsServerMetrics(),
                null,
                List.of(),
                List.of(),
                new Cookies(new byte[16]),
                "",
                () -> new Staleness(0, 0),
                catalog);
    }

    private static void assertMatchesReference(
            QueryResponder responder, ZoneContents contents, String name, int type, String description)
            throws IOException {
        byte[] query = DnsFixtures.newQuery(name + "." + DnsFixtures.ZONE, type).toWire();
        byte[] out = new byte[QueryResponder.MAX_BYTES];
        int length = responder.respond(query, query.length, 0, 1, true, out);
        Message message = new Message(Arrays.copyOf(out, length));
        List<RecordSet> sets = referenceLookup(contents, name);
        Set<String> expected = new TreeSet<>();
        for (RecordSet set : sets == null ? List.<RecordSet>of() : sets) {
            if (set.type().code() == type) {
                set.defaultRecords().forEach(data -> expected.add(text(data)));
            }
        }
        Set<String> found = new TreeSet<>();
        for (Record record : message.getSection(Section.ANSWER)) {
            assertThat(record.getName()).isEqualTo(Name.fromConstantString(name + "." + DnsFixtures.ZONE));
            found.add(record.rdataToString());
        }
        assertThat(found).as("%s: %s %s", description, name, Type.string(type)).isEqualTo(expected);
        assertThat(message.getRcode())
                .as("%s: %s %s", description, name, Type.string(type))
                .isEqualTo(sets == null ? Rcode.NXDOMAIN : Rcode.NOERROR);
        assertThat(message.getSection(Section.AUTHORITY)).hasSize(expected.isEmpty() ? 1 : 0);
    }

    private static String text(RecordData data) {
        return data instanceof RecordData.Host host
                ? host.literal()
                : ((RecordData.Text) data).strings().get(0);
    }

    @Test
    void reencodesOnlyChangedName() {
        ZoneContents.Builder builder = ZoneContents.of(DnsFixtures.ZONE, 1, DnsFixtures.AUTHORITY, List.of("ns1"));
        for (int i = 0; i < 4_000; i++) {
            builder.put("g" + i + "-rw", DnsFixtures.aRecords(1, "10.0." + i / 250 + "." + i % 250));
        }
        ZoneContents contents = builder.build();
        ZoneSnapshot before = ZoneSnapshot.of(contents, NO_REGIONS, null);

        ZoneSnapshot after = ZoneSnapshot.of(
                contents.next(2)
                        .put("g7-rw", DnsFixtures.aRecords(1, "10.99.0.1"))
                        .build(),
                NO_REGIONS,
                before);

        assertThat(after.contents.serial()).isEqualTo(2);
        assertThat(IntStream.range(0, 4_000)
                        .filter(i -> encoded(after, "g" + i + "-rw") != encoded(before, "g" + i + "-rw")))
                .containsExactly(7);
    }

    private static EncodedSet encoded(ZoneSnapshot snapshot, String name) {
        byte[] wire = WireName.of(WireName.absolute(name, snapshot.contents.origin()));
        ZoneNode node = Objects.requireNonNull(snapshot.find(wire, 0, wire.length, WireName.hash(wire)));
        return Objects.requireNonNull(node.firstSet);
    }
}
