package org.haarbiter.dns.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import javax.crypto.spec.SecretKeySpec;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.OPTRecord;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.TSIGRecord;
import org.xbill.DNS.Type;
import org.xbill.DNS.ZoneTransferException;
import org.xbill.DNS.ZoneTransferIn;

/** Tests zone transfers and TSIG. */
@Tag("ci")
class TransferTest {

    private static final Name ZONE = Name.fromConstantString(DnsFixtures.ZONE);
    private static final TSIG KEY = key("k1.", DnsFixtures.SECRET, TSIG.HMAC_SHA256, Clock.systemUTC());

    private final HostPort address = DnsFixtures.freeEndpoint();
    private final AuthoritativeServer server = new AuthoritativeServer(
            DnsFixtures.settings(
                    address,
                    new DnsServerSettings.Zone(List.of("k1"), List.of(), List.of()),
                    new DnsServerSettings.RateLimit(0, 0, List.of()),
                    null),
            () -> new Staleness(0, 0));
    private ZoneContents contents = DnsFixtures.zone(100);

    @BeforeEach
    void start() throws IOException {
        server.start();
        server.serve(contents);
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private static TSIG key(String name, String secret, Name algorithm, Clock clock) {
        return new TSIG(
                algorithm,
                Name.fromConstantString(name),
                new SecretKeySpec(Base64.getDecoder().decode(secret), "HMAC"),
                clock);
    }

    private void change(String name, RecordSet set) {
        contents = contents.next(contents.serial() + 1).put(name, set).build();
        assertThat(server.serve(contents).result()).isEqualTo(ServeOutcome.Result.SERVED);
    }

    private ZoneTransferIn incrementalTransfer(long serial) throws IOException, ZoneTransferException {
        ZoneTransferIn in = ZoneTransferIn.newIXFR(ZONE, serial, false, address.host(), address.port(), KEY);
        in.setTimeout(Duration.ofSeconds(10));
        in.run();
        return in;
    }

    private List<Record> fullTransfer(@Nullable TSIG key) throws IOException, ZoneTransferException {
        ZoneTransferIn in = ZoneTransferIn.newAXFR(ZONE, address.host(), address.port(), key);
        in.setTimeout(Duration.ofSeconds(10));
        in.run();
        return in.getAXFR();
    }

    private static Set<String> texts(List<Record> records) {
        Set<String> texts = new TreeSet<>();
        for (Record record : records) {
            texts.add(record.getName() + " " + record.getTTL() + " " + Type.string(record.getType()) + " "
                    + record.rdataToString());
        }
        return texts;
    }

    @Test
    void signedAxfrReturnsAllRecords() throws IOException, ZoneTransferException {
        List<Record> records = fullTransfer(KEY);
        assertThat(records.get(0).getType()).isEqualTo(Type.SOA);
        assertThat(texts(records))
                .contains(
                        "db.test. 30 NS ns2.example.",
                        "orders-rw.db.test. 1 A 10.0.0.1",
                        "orders-ro.db.test. 1 A 10.0.0.4",
                        "six.db.test. 1 AAAA fd00:0:0:0:0:0:0:2",
                        "_mysql._tcp.orders.db.test. 5 SRV 1 2 3306 orders-rw.db.test.",
                        "*.wild.db.test. 1 A 10.0.0.77",
                        "alias.db.test. 1 CNAME orders-rw.db.test.")
                .noneMatch(text -> text.contains(ZoneContents.STATE_NAME));
        // The SOA record twice, two NS records, and everything else once.
        long recordCount = contents.names().values().stream()
                .flatMap(List::stream)
                .mapToLong(set -> set.defaultRecords().size())
                .sum();
        assertThat(records).hasSize((int) recordCount + 4);
        assertThat(server.metrics().transfers().full()).isEqualTo(1);
    }

    @Test
    void largeZoneSpansSeveralSignedMessages() throws IOException, ZoneTransferException {
        ZoneContents.Builder builder = contents.next(101);
        for (int i = 0; i < 4_000; i++) {
            builder.put("g" + i + "-rw", DnsFixtures.aRecords(1, "10.3." + i / 250 + "." + i % 250));
        }
        contents = builder.build();
        server.serve(contents);
        Set<String> texts = texts(fullTransfer(KEY));
        assertThat(texts).hasSizeGreaterThan(4_000).contains("g3999-rw.db.test. 1 A 10.3.15.249");
    }

    @Test
    void ixfrReturnsOnlyChanges() throws IOException, ZoneTransferException {
        change("orders-rw", DnsFixtures.aRecords(1, "10.0.0.5"));
        change("orders-ro", DnsFixtures.aRecords(2, "10.0.0.3", "10.0.0.4"));
        contents = contents.next(103).remove("six").build();
        server.serve(contents);

        ZoneTransferIn in = incrementalTransfer(100);
        assertThat(in.isIXFR()).isTrue();
        List<ZoneTransferIn.Delta> deltas = in.getIXFR();
        assertThat(deltas).hasSize(3);
        assertThat(deltas.get(0).start).isEqualTo(100);
        assertThat(deltas.get(0).end).isEqualTo(101);
        assertThat(texts(deltas.get(0).deletes))
                .contains("orders-rw.db.test. 1 A 10.0.0.1")
                .hasSize(2);
        assertThat(texts(deltas.get(0).adds))
                .contains("orders-rw.db.test. 1 A 10.0.0.5")
                .hasSize(2);
        assertThat(texts(deltas.get(1).deletes)).hasSize(4);
        assertThat(texts(deltas.get(1).adds))
                .contains("orders-ro.db.test. 2 A 10.0.0.3", "orders-ro.db.test. 2 A 10.0.0.4")
                .hasSize(3);
        assertThat(texts(deltas.get(2).deletes)).hasSize(3);
        assertThat(texts(deltas.get(2).adds)).hasSize(1);
        assertThat(server.metrics().transfers().incremental()).isEqualTo(1);

        assertThat(incrementalTransfer(102).getIXFR()).hasSize(1);
        assertThat(incrementalTransfer(103).isCurrent()).isTrue();
        assertThat(incrementalTransfer(104).isCurrent())
                .as("a client with a newer serial is up to date")
                .isTrue();
        assertThat(incrementalTransfer(7).isAXFR())
                .as("a serial that left the journal gets a full transfer")
                .isTrue();
    }

    @Test
    void unchangedRecordsAreOmittedFromIxfr() throws IOException, ZoneTransferException {
        change("orders-rw", DnsFixtures.aRecords(1, "10.0.0.1"));
        List<ZoneTransferIn.Delta> deltas = incrementalTransfer(100).getIXFR();
        assertThat(deltas).hasSize(1);
        assertThat(deltas.get(0).deletes).hasSize(1);
        assertThat(deltas.get(0).adds).hasSize(1);
    }

    @Test
    void apexChangeForcesFullTransfer() throws IOException, ZoneTransferException {
        contents = ZoneContents.of(DnsFixtures.ZONE, 101, DnsFixtures.AUTHORITY, List.of("ns9"))
                .put("ns9", DnsFixtures.aRecords(1, "127.0.0.1"))
                .build();
        server.serve(contents);
        assertThat(incrementalTransfer(100).isAXFR()).isTrue();
        change("x", DnsFixtures.aRecords(1, "10.0.0.1"));
        assertThat(incrementalTransfer(101).isIXFR()).isTrue();
    }

    @Test
    void transferOverUdpReturnsOnlySoa() throws IOException {
        change("orders-rw", DnsFixtures.aRecords(1, "10.0.0.5"));
        Message query = Message.newQuery(Record.newRecord(ZONE, Type.IXFR, DClass.IN));
        query.addRecord(new SOARecord(ZONE, DClass.IN, 0, ZONE, ZONE, 100, 1, 1, 1, 1), Section.AUTHORITY);
        TSIGRecord signature = sign(query, KEY);
        byte[] response = Objects.requireNonNull(DnsFixtures.queryUdp(address, query.toWire()));
        Message message = new Message(response);
        assertThat(KEY.verify(message, response, signature)).isEqualTo(Rcode.NOERROR);
        assertThat(message.getSection(Section.ANSWER)).hasSize(1);
        assertThat(((SOARecord) message.getSection(Section.ANSWER).get(0)).getSerial())
                .isEqualTo(101);
        assertThat(message.getHeader().getFlag(Flags.AA)).isTrue();

        Message axfrQuery = Message.newQuery(Record.newRecord(ZONE, Type.AXFR, DClass.IN));
        sign(axfrQuery, KEY);
        assertThat(new Message(Objects.requireNonNull(DnsFixtures.queryUdp(address, axfrQuery.toWire()))).getRcode())
                .isEqualTo(Rcode.FORMERR);
    }

    private static TSIGRecord sign(Message query, TSIG key) {
        TSIGRecord signature = key.generate(query, query.toWire(), Rcode.NOERROR, null);
        query.addRecord(signature, Section.ADDITIONAL);
        return signature;
    }

    @Test
    void unauthorizedTransferIsRefused() {
        assertThatThrownBy(() -> fullTransfer(null))
                .isInstanceOf(ZoneTransferException.class)
                .hasMessageContaining("REFUSED");
        // A known key that is not authorized for this zone.
        assertThatThrownBy(() -> fullTransfer(key("k2.", DnsFixtures.SECRET, TSIG.HMAC_SHA512, Clock.systemUTC())))
                .isInstanceOf(ZoneTransferException.class)
                .hasMessageContaining("REFUSED");
        assertThat(server.metrics().transfers().rejected()).isEqualTo(2);
        assertThat(server.metrics().transfers().full()).isZero();
    }

    @Test
    void allowedNetworkTransfersWithoutKey() throws IOException, ZoneTransferException {
        HostPort other = DnsFixtures.freeEndpoint();
        DnsServerSettings settings = DnsFixtures.settings(
                other,
                new DnsServerSettings.Zone(List.of(), List.of(Cidr.parse("127.0.0.0/8")), List.of()),
                new DnsServerSettings.RateLimit(0, 0, List.of()),
                null);
        try (AuthoritativeServer keyless = new AuthoritativeServer(settings, () -> new Staleness(0, 0))) {
            keyless.start();
            keyless.serve(contents);
            ZoneTransferIn in = ZoneTransferIn.newAXFR(ZONE, other.host(), other.port(), null);
            in.run();
            assertThat(texts(in.getAXFR())).contains("orders-rw.db.test. 1 A 10.0.0.1");
            keyless.markNotCaughtUp("the log has not been replayed yet");
            ZoneTransferIn secondTransfer = ZoneTransferIn.newAXFR(ZONE, other.host(), other.port(), null);
            assertThatThrownBy(secondTransfer::run)
                    .isInstanceOf(ZoneTransferException.class)
                    .hasMessageContaining("SERVFAIL");
        }
    }

    @Test
    void signedQueriesGetSignedAnswers() throws IOException {
        Message query = DnsFixtures.newQuery("orders-RW.db.test.", Type.A);
        query.addRecord(new OPTRecord(1_232, 0, 0), Section.ADDITIONAL);
        TSIGRecord signature = sign(query, KEY);
        for (byte[] response : List.of(
                Objects.requireNonNull(DnsFixtures.queryUdp(address, query.toWire())),
                DnsFixtures.queryTcp(address, query.toWire()))) {
            Message message = new Message(response);
            assertThat(KEY.verify(message, response, signature)).isEqualTo(Rcode.NOERROR);
            assertThat(message.getRcode()).isEqualTo(Rcode.NOERROR);
            assertThat(message.getOPT()).isNotNull();
            assertThat(message.getSection(Section.ANSWER)).hasSize(1);
        }
    }

    @Test
    void badSignaturesAreRejected() throws IOException {
        assertRejected(key("unknown.", DnsFixtures.SECRET, TSIG.HMAC_SHA256, Clock.systemUTC()), Rcode.BADKEY);
        assertRejected(key("k1.", DnsFixtures.SECRET, TSIG.HMAC_SHA512, Clock.systemUTC()), Rcode.BADKEY);
        assertRejected(key("k1.", "d3Jvbmcgc2VjcmV0", TSIG.HMAC_SHA256, Clock.systemUTC()), Rcode.BADSIG);
        Clock skewedClock = Clock.offset(Clock.systemUTC(), Duration.ofSeconds(-400));
        assertRejected(key("k1.", DnsFixtures.SECRET, TSIG.HMAC_SHA256, skewedClock), Rcode.BADTIME);
        assertThat(server.metrics().badSignatures()).isEqualTo(4);
    }

    private void assertRejected(TSIG key, int error) throws IOException {
        Message query = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
        TSIGRecord signature = sign(query, key);
        byte[] response = Objects.requireNonNull(DnsFixtures.queryUdp(address, query.toWire()));
        Message message = new Message(response);
        assertThat(message.getHeader().getRcode()).isEqualTo(Rcode.NOTAUTH);
        assertThat(message.getSection(Section.ANSWER)).isEmpty();
        assertThat(message.getTSIG().getError()).isEqualTo(error);
        if (error == Rcode.BADTIME) {
            assertThat(message.getTSIG().getOther()).as("the server's time").hasSize(6);
            assertThat(KEY.verify(message, response, signature))
                    .as("the error response is signed")
                    .isEqualTo(Rcode.BADTIME);
        } else {
            assertThat(message.getTSIG().getSignature()).isEmpty();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"nothing.test.", "orders-rw.db.test."})
    void transferOfUnknownZoneGetsNotauth(String name) throws IOException {
        Message query = Message.newQuery(Record.newRecord(Name.fromConstantString(name), Type.AXFR, DClass.IN));
        assertThat(new Message(DnsFixtures.queryTcp(address, query.toWire())).getRcode())
                .isEqualTo(Rcode.NOTAUTH);
    }

    /** One thread rejects bad signatures and starts all transfers, so it must never block on a slow client. */
    @Test
    void slowUnauthenticatedClientDoesNotBlockTransfer() throws Exception {
        String name = ("a".repeat(60) + ".").repeat(4);
        Message query = DnsFixtures.newQuery(name, Type.A);
        sign(query, key(name, DnsFixtures.SECRET, TSIG.HMAC_SHA256, Clock.systemUTC()));
        byte[] wire = query.toWire();
        try (Socket slowReader = connectSlowReader()) {
            // Send until the server stops reading, which means that its rejections have filled all buffers.
            long rejectedCount = 0;
            while (rejectedCount < 100_000 && sendAndAwaitRejection(slowReader, wire, rejectedCount)) {
                rejectedCount++;
            }
            assertThat(rejectedCount).isBetween(1L, 99_999L);
            assertThat(Thread.getAllStackTraces().entrySet())
                    .filteredOn(thread -> thread.getKey().getName().startsWith("dns-signed"))
                    .isNotEmpty()
                    .noneMatch(thread -> Arrays.toString(thread.getValue()).contains("awaitUninterruptibly"));
            assertThat(fullTransfer(KEY).get(0).getType()).isEqualTo(Type.SOA);
        }
    }

    private Socket connectSlowReader() throws IOException {
        Socket socket = new Socket();
        socket.setReceiveBufferSize(1_024);
        socket.connect(new InetSocketAddress(address.host(), address.port()), 10_000);
        return socket;
    }

    private boolean sendAndAwaitRejection(Socket socket, byte[] query, long before) throws IOException {
        DnsFixtures.send(socket, query);
        long deadline = System.nanoTime() + (before == 0 ? 30 : 2) * 1_000_000_000L;
        while (server.metrics().badSignatures() == before && System.nanoTime() - deadline < 0) {
            LockSupport.parkNanos(20_000);
        }
        return server.metrics().badSignatures() > before;
    }

    /** Each 33-byte query produces a 45 KB response. */
    @Test
    void unreadResponseLimitIsSharedByAllConnections() throws IOException {
        List<RecordData> texts = new ArrayList<>();
        for (int i = 0; i < 180; i++) {
            texts.add(new RecordData.Text(i + "x".repeat(240)));
        }
        change("large", new RecordSet(RecordType.TXT, 1, texts));
        byte[] query = DnsFixtures.newQuery("large.db.test.", Type.TXT).toWire();
        ByteBuffer queries = ByteBuffer.allocate(400 * (2 + query.length));
        while (queries.hasRemaining()) {
            queries.putShort((short) query.length).put(query);
        }
        List<Socket> sockets = new ArrayList<>();
        try {
            for (int i = 0; i < 30; i++) {
                sockets.add(connectSlowReader());
                sockets.get(i).getOutputStream().write(queries.array());
            }
            DnsFixtures.await(
                    "one of them is closed", () -> server.metrics().dropped().sendFailures() > 0);
            assertThat(new Message(DnsFixtures.queryTcp(address, query)).getSection(Section.ANSWER))
                    .hasSize(180);
        } finally {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
    }

    @Test
    void stalledTransferDoesNotBlockQueries() throws IOException {
        ZoneContents.Builder builder = contents.next(101);
        String text = "x".repeat(250);
        for (int i = 0; i < 20_000; i++) {
            builder.put("t" + i, new RecordSet(RecordType.TXT, 1, List.of(new RecordData.Text(text))));
        }
        contents = builder.build();
        server.serve(contents);
        Message query = Message.newQuery(Record.newRecord(ZONE, Type.AXFR, DClass.IN));
        sign(query, KEY);
        byte[] wire = query.toWire();
        try (Socket slowReader = new Socket()) {
            slowReader.setReceiveBufferSize(4_096);
            slowReader.connect(new InetSocketAddress(address.host(), address.port()), 10_000);
            DnsFixtures.send(slowReader, wire);
            byte[] first = DnsFixtures.receive(slowReader);
            assertThat(new Message(first).getSection(Section.ANSWER)).isNotEmpty();
            assertThat(DnsFixtures.resolve(address, "orders-rw.db.test.", Type.A)
                            .getSection(Section.ANSWER))
                    .hasSize(1);
            Message signed = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
            sign(signed, KEY);
            assertThat(new Message(DnsFixtures.queryTcp(address, signed.toWire())).getSection(Section.ANSWER))
                    .hasSize(1);
        }
        DnsFixtures.await(
                "the failed transfer is reported",
                () -> server.metrics().transfers().failed() == 1);
        assertThat(server.metrics().transfers().full()).isZero();
    }
}
