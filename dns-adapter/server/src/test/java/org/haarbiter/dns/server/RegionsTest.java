package org.haarbiter.dns.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.client.ZoneReader;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.ClientSubnetOption;
import org.xbill.DNS.EDNSOption;
import org.xbill.DNS.GenericEDNSOption;
import org.xbill.DNS.Message;
import org.xbill.DNS.OPTRecord;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/** Tests answers that depend on the client's region. */
class RegionsTest {

    @TempDir
    Path directory;

    private final HostPort address = DnsFixtures.freeEndpoint();
    private Path file = Path.of("?");
    private AuthoritativeServer server =
            new AuthoritativeServer(DnsFixtures.settings(address), () -> new Staleness(0, 0));

    @BeforeEach
    void start() throws IOException {
        file = Files.writeString(directory.resolve("regions"), """
                10.1.0.0/16 north
                10.2.0.0/16 south
                10.2.7.0/24 north
                fd00:2::/32 south
                """);
        DnsServerSettings settings = DnsFixtures.settings(address, new DnsServerSettings.RateLimit(0, List.of()), file);
        server = new AuthoritativeServer(settings, () -> new Staleness(0, 0));
        server.start();
        server.serve(DnsFixtures.zone(1)
                .next(2)
                .put("orders", DnsFixtures.regional("10.9.0.1", "10.1.0.1", "10.2.0.1"))
                .put("via", DnsFixtures.alias("orders"))
                .build());
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private Message queryWithSubnet(String name, int type, String subnet, int bits) throws IOException {
        Message query = DnsFixtures.newQuery(name + ".db.test.", type);
        query.addRecord(
                new OPTRecord(1_232, 0, 0, 0, new ClientSubnetOption(bits, InetAddress.getByName(subnet))),
                Section.ADDITIONAL);
        return DnsFixtures.resolve(address, query);
    }

    private static String resolvedAddress(Message message) {
        List<Record> answers = message.getSection(Section.ANSWER);
        return ((ARecord) answers.getLast()).getAddress().getHostAddress();
    }

    private static ClientSubnetOption subnet(Message message) {
        for (EDNSOption option : message.getOPT().getOptions()) {
            if (option instanceof ClientSubnetOption subnet) {
                return subnet;
            }
        }
        throw new AssertionError("no client subnet in " + message);
    }

    @ParameterizedTest
    @CsvSource({
        "10.1.2.0, 24, 10.1.0.1, 16",
        "10.2.8.0, 24, 10.2.0.1, 21",
        "10.2.7.0, 24, 10.1.0.1, 24",
        "10.2.0.0, 16, 10.2.0.1, 22", // the client subnet is not specific enough (RFC 7871 7.2.1)
        "172.16.0.0, 12, 10.9.0.1, 1",
        "fd00:2:3::, 48, 10.2.0.1, 32",
        "10.1.2.3, 32, 10.1.0.1, 16"
    })
    void selectsRegionByClientSubnet(String network, int bits, String expected, int scope) throws IOException {
        Message message = queryWithSubnet("orders", Type.A, network, bits);
        assertThat(resolvedAddress(message)).isEqualTo(expected);
        assertThat(subnet(message).getScopePrefixLength()).isEqualTo(scope);
        assertThat(subnet(message).getSourcePrefixLength()).isEqualTo(bits);
        assertThat(subnet(message).getAddress()).isEqualTo(InetAddress.getByName(network));
        assertThat(resolvedAddress(queryWithSubnet("via", Type.A, network, bits)))
                .isEqualTo(expected);
    }

    @Test
    void defaultAnswerOptionOverridesRegion() throws IOException {
        Message query = DnsFixtures.newQuery("orders.db.test.", Type.A);
        query.addRecord(
                new OPTRecord(
                        1_232,
                        0,
                        0,
                        0,
                        new ClientSubnetOption(24, InetAddress.getByName("10.1.2.0")),
                        new GenericEDNSOption(ZoneReader.OPTION_DEFAULT_ANSWER, new byte[0])),
                Section.ADDITIONAL);
        assertThat(resolvedAddress(DnsFixtures.resolve(address, query))).isEqualTo("10.9.0.1");
        assertThat(resolvedAddress(queryWithSubnet("orders", Type.A, "10.1.2.0", 24)))
                .isEqualTo("10.1.0.1");
    }

    @Test
    void firstRecordRotatesByWeight() throws IOException {
        RecordData light = new RecordData.Host("10.3.0.1");
        RecordData heavy = new RecordData.Host("10.3.0.2");
        server.serve(DnsFixtures.zone(1)
                .next(3)
                .put(
                        "shop",
                        new RecordSet(
                                RecordType.A,
                                5,
                                List.of(light, heavy),
                                new TreeMap<>(Map.of("north", List.of(heavy, light))),
                                new TreeMap<>(Map.of(
                                        RecordSet.DEFAULT_REGION,
                                        Map.of(light, 100, heavy, 300),
                                        "north",
                                        Map.of(light, 3, heavy, 1)))))
                .build());
        for (Map.Entry<String, Integer> network :
                Map.of("172.16.0.0", 15, "10.1.2.0", 45).entrySet()) {
            int lightFirstCount = 0;
            for (int i = 0; i < 60; i++) {
                List<Record> answers =
                        queryWithSubnet("shop", Type.A, network.getKey(), 24).getSection(Section.ANSWER);
                assertThat(answers).hasSize(2);
                String first = ((ARecord) answers.get(0)).getAddress().getHostAddress();
                lightFirstCount += first.equals("10.3.0.1") ? 1 : 0;
            }
            assertThat(lightFirstCount).as(network.getKey()).isEqualTo(network.getValue());
        }
    }

    @Test
    void invalidWeightsAreRejected() {
        RecordData only = new RecordData.Host("10.3.0.1");
        RecordData other = new RecordData.Host("10.3.0.2");
        for (Map<RecordData, Integer> weights : List.of(Map.of(other, 1), Map.of(only, 1, other, 1), Map.of(only, 0))) {
            RecordSet set = new RecordSet(
                    RecordType.A,
                    5,
                    List.of(only),
                    new TreeMap<>(),
                    new TreeMap<>(Map.of(RecordSet.DEFAULT_REGION, weights)));
            assertThatThrownBy(
                            () -> DnsFixtures.zone(1).next(2).put("shop", set).build())
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining("shop A: weights")
                    .hasMessageContaining("(must be 1 to 1000000 for each record)");
        }
    }

    @Test
    void nonRegionalAnswerHasScopeZero() throws IOException {
        assertThat(subnet(queryWithSubnet("orders-rw", Type.A, "10.1.2.0", 24)).getScopePrefixLength())
                .isZero();
        assertThat(subnet(queryWithSubnet("missing", Type.A, "10.1.2.0", 24)).getScopePrefixLength())
                .isZero();
        assertThat(subnet(queryWithSubnet("orders", Type.AAAA, "10.1.2.0", 24)).getScopePrefixLength())
                .isZero();
    }

    @Test
    void usesSourceAddressWithoutClientSubnet() throws IOException {
        assertThat(resolvedAddress(DnsFixtures.resolve(address, "orders.db.test.", Type.A)))
                .isEqualTo("10.9.0.1");
        Message zeroSubnet = queryWithSubnet("orders", Type.A, "0.0.0.0", 0);
        assertThat(resolvedAddress(zeroSubnet)).isEqualTo("10.9.0.1");
        assertThat(subnet(zeroSubnet).getScopePrefixLength()).isZero();
        Files.writeString(file, "127.0.0.0/8 south\n");
        DnsFixtures.await("the file is reloaded", () -> {
            try {
                return resolvedAddress(DnsFixtures.resolve(address, "orders.db.test.", Type.A))
                        .equals("10.2.0.1");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    /** Replaces the file atomically, so that the server never reads a partial file. */
    private void replaceFile(String text) throws IOException {
        Path next = Files.writeString(directory.resolve("next"), text);
        Files.move(next, file, StandardCopyOption.REPLACE_EXISTING);
    }

    @Test
    void invalidFileKeepsPreviousRegions() throws IOException {
        replaceFile("10.1.0.0/16 north\n10.2.0.0/16 sooth\n");
        DnsFixtures.await(
                "the file is reported as invalid", () -> !server.regionsError().isEmpty());
        assertThat(server.regionsError()).contains(file.toString(), "line 2: region 'sooth'");
        assertThat(resolvedAddress(queryWithSubnet("orders", Type.A, "10.2.8.0", 24)))
                .isEqualTo("10.2.0.1");
        replaceFile("10.2.0.0/16 north\n");
        DnsFixtures.await("the file is reloaded", () -> server.regionsError().isEmpty());
        assertThat(resolvedAddress(queryWithSubnet("orders", Type.A, "10.2.8.0", 24)))
                .isEqualTo("10.1.0.1");
    }

    @Test
    void invalidFileFailsStartup() throws IOException {
        Files.writeString(file, "10.1.0.0/16\n");
        DnsServerSettings settings =
                DnsFixtures.settings(DnsFixtures.freeEndpoint(), new DnsServerSettings.RateLimit(0, List.of()), file);
        try (AuthoritativeServer second = new AuthoritativeServer(settings, () -> new Staleness(0, 0))) {
            assertThatThrownBy(second::start)
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("line 1: '10.1.0.0/16' (must be NETWORK REGION");
        }
    }

    @Test
    void ignoresClientSubnetFromUntrustedResolver() throws IOException {
        DnsServerSettings base =
                DnsFixtures.settings(DnsFixtures.freeEndpoint(), new DnsServerSettings.RateLimit(0, List.of()), file);
        DnsServerSettings restricted = new DnsServerSettings(
                base.listen(),
                1,
                "",
                base.zones(),
                base.rateLimit(),
                new DnsServerSettings.TcpLimits(10, 10, 1_000),
                "",
                base.regions(),
                file,
                List.of(Cidr.parse("192.0.2.0/24")));
        try (AuthoritativeServer second = new AuthoritativeServer(restricted, () -> new Staleness(0, 0))) {
            second.start();
            second.serve(DnsFixtures.zone(1)
                    .next(2)
                    .put("orders", DnsFixtures.regional("10.9.0.1", "10.1.0.1", "10.2.0.1"))
                    .build());
            Message query = DnsFixtures.newQuery("orders.db.test.", Type.A);
            query.addRecord(
                    new OPTRecord(1_232, 0, 0, 0, new ClientSubnetOption(24, InetAddress.getByName("10.1.2.0"))),
                    Section.ADDITIONAL);
            Message message = DnsFixtures.resolve(base.listen().get(0), query);
            assertThat(resolvedAddress(message)).isEqualTo("10.9.0.1");
            assertThat(Objects.requireNonNull(message.getOPT()).getOptions()).isEmpty();
        }
    }

    @Test
    void unconfiguredRegionIsRejected() {
        TreeMap<String, List<RecordData>> byRegion = new TreeMap<>();
        byRegion.put("east", DnsFixtures.hosts("10.0.0.1"));
        ZoneContents contents = DnsFixtures.zone(1)
                .next(9)
                .put("x", new RecordSet(RecordType.A, 1, DnsFixtures.hosts("10.0.0.2"), byRegion))
                .build();
        assertThatThrownBy(() -> server.serve(contents))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("region: 'east' (must be one of north, south)");
    }
}
