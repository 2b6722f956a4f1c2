package org.haarbiter.dns.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.CookieOption;
import org.xbill.DNS.DClass;
import org.xbill.DNS.EDNSOption;
import org.xbill.DNS.ExtendedErrorCodeOption;
import org.xbill.DNS.Flags;
import org.xbill.DNS.GenericEDNSOption;
import org.xbill.DNS.Message;
import org.xbill.DNS.NSIDOption;
import org.xbill.DNS.Name;
import org.xbill.DNS.OPTRecord;
import org.xbill.DNS.Opcode;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.Type;

/** Tests the server's responses at packet level. */
class AuthoritativeServerTest {

    private static final HostPort SERVER = DnsFixtures.freeEndpoint();
    private static final AtomicLong APPLIED = new AtomicLong(42);
    private static AuthoritativeServer server;

    @BeforeAll
    static void start() throws IOException {
        server = new AuthoritativeServer(DnsFixtures.settings(SERVER), () -> new Staleness(APPLIED.get(), 7));
        server.start();
        assertThat(server.serve(DnsFixtures.zone(5)).result()).isEqualTo(ServeOutcome.Result.SERVED);
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static List<String> answers(Message message) {
        return message.getSection(Section.ANSWER).stream()
                .map(record -> record.getName() + " " + record.getTTL() + " " + Type.string(record.getType()) + " "
                        + record.rdataToString())
                .toList();
    }

    private static void assertNegative(Message message, int rcode) {
        assertThat(message.getRcode()).isEqualTo(rcode);
        assertThat(message.getHeader().getFlag(Flags.AA)).isTrue();
        SOARecord soa = (SOARecord) message.getSection(Section.AUTHORITY).get(0);
        assertThat(soa.getName()).isEqualTo(Name.fromConstantString(DnsFixtures.ZONE));
        assertThat(soa.getTTL()).as("the lesser of TTL and minimum").isEqualTo(1);
        assertThat(soa.getSerial()).isEqualTo(5);
    }

    @Test
    void answersAddressQueryAuthoritatively() throws IOException {
        Message message = DnsFixtures.resolve(SERVER, "orders-rw.db.test.", Type.A);
        assertThat(message.getRcode()).isEqualTo(Rcode.NOERROR);
        assertThat(message.getHeader().getFlag(Flags.AA)).isTrue();
        assertThat(message.getHeader().getFlag(Flags.RA)).isFalse();
        assertThat(message.getHeader().getFlag(Flags.RD))
                .as("the RD flag is echoed")
                .isTrue();
        assertThat(answers(message)).containsExactly("orders-rw.db.test. 1 A 10.0.0.1");
        assertThat(message.getSection(Section.AUTHORITY)).isEmpty();
        assertThat(message.getOPT())
                .as("no OPT record in response to a query without EDNS")
                .isNull();
    }

    @Test
    void servesAllRecordTypes() throws IOException {
        assertThat(answers(DnsFixtures.resolve(SERVER, "six.db.test.", Type.AAAA)))
                .containsExactlyInAnyOrder(
                        "six.db.test. 1 AAAA fd00:0:0:0:0:0:0:1", "six.db.test. 1 AAAA fd00:0:0:0:0:0:0:2");
        assertThat(answers(DnsFixtures.resolve(SERVER, "_mysql._tcp.orders.db.test.", Type.SRV)))
                .containsExactly("_mysql._tcp.orders.db.test. 5 SRV 1 2 3306 orders-rw.db.test.");
        assertThat(answers(DnsFixtures.resolve(SERVER, "text.db.test.", Type.TXT)))
                .containsExactly("text.db.test. 7 TXT one two");
        assertThat(answers(DnsFixtures.resolve(SERVER, "text.db.test.", Type.A)))
                .containsExactly("text.db.test. 3 A 10.0.0.9");
        assertThat(answers(DnsFixtures.resolve(SERVER, "alias.db.test.", Type.CNAME)))
                .containsExactly("alias.db.test. 1 CNAME orders-rw.db.test.");
        assertThat(answers(DnsFixtures.resolve(SERVER, "db.test.", Type.NS)))
                .containsExactlyInAnyOrder("db.test. 30 NS ns1.db.test.", "db.test. 30 NS ns2.example.");
        assertThat(answers(DnsFixtures.resolve(SERVER, "db.test.", Type.SOA)))
                .containsExactly("db.test. 30 SOA ns1.db.test. hostmaster.db.test. 5 60 5 86400 1");
    }

    @Test
    void rotatesMultipleAddresses() throws IOException {
        Set<String> first = new HashSet<>();
        for (int i = 0; i < 6; i++) {
            List<String> addresses = answers(DnsFixtures.resolve(SERVER, "orders-ro.db.test.", Type.A));
            assertThat(addresses).hasSize(3).doesNotHaveDuplicates();
            first.add(addresses.get(0));
        }
        assertThat(first).hasSize(3);
    }

    @Test
    void missingNameOrTypeGetsNegativeAnswer() throws IOException {
        assertNegative(DnsFixtures.resolve(SERVER, "missing.db.test.", Type.A), Rcode.NXDOMAIN);
        assertNegative(DnsFixtures.resolve(SERVER, "a.missing.db.test.", Type.A), Rcode.NXDOMAIN);
        assertNegative(DnsFixtures.resolve(SERVER, "below.orders-rw.db.test.", Type.A), Rcode.NXDOMAIN);
        assertNegative(DnsFixtures.resolve(SERVER, "orders-rw.db.test.", Type.AAAA), Rcode.NOERROR);
        assertNegative(DnsFixtures.resolve(SERVER, "orders-rw.db.test.", Type.DNSKEY), Rcode.NOERROR);
        // Empty non-terminals.
        assertNegative(DnsFixtures.resolve(SERVER, "_tcp.orders.db.test.", Type.A), Rcode.NOERROR);
        assertNegative(DnsFixtures.resolve(SERVER, "under.wild.db.test.", Type.A), Rcode.NOERROR);
        assertNegative(DnsFixtures.resolve(SERVER, "db.test.", Type.A), Rcode.NOERROR);
    }

    @Test
    void wildcardMatchesOnlyNonexistentNames() throws IOException {
        assertThat(answers(DnsFixtures.resolve(SERVER, "x.wild.db.test.", Type.A)))
                .containsExactly("x.wild.db.test. 1 A 10.0.0.77");
        assertThat(answers(DnsFixtures.resolve(SERVER, "a.b.wild.db.test.", Type.A)))
                .containsExactly("a.b.wild.db.test. 1 A 10.0.0.77");
        assertThat(answers(DnsFixtures.resolve(SERVER, "*.wild.db.test.", Type.A)))
                .containsExactly("*.wild.db.test. 1 A 10.0.0.77");
        assertNegative(DnsFixtures.resolve(SERVER, "x.wild.db.test.", Type.AAAA), Rcode.NOERROR);
        // RFC 4592 2.2.1: a wildcard does not match below an existing name.
        assertNegative(DnsFixtures.resolve(SERVER, "x.under.wild.db.test.", Type.A), Rcode.NXDOMAIN);
        assertNegative(DnsFixtures.resolve(SERVER, "x.deep.under.wild.db.test.", Type.A), Rcode.NXDOMAIN);
    }

    @Test
    void followsCnamesWithinZone() throws IOException {
        assertThat(answers(DnsFixtures.resolve(SERVER, "twice.db.test.", Type.A)))
                .containsExactly(
                        "twice.db.test. 1 CNAME alias.db.test.",
                        "alias.db.test. 1 CNAME orders-rw.db.test.",
                        "orders-rw.db.test. 1 A 10.0.0.1");
        assertThat(answers(DnsFixtures.resolve(SERVER, "outside.db.test.", Type.A)))
                .containsExactly("outside.db.test. 1 CNAME www.example.org.");
        Message dangling = DnsFixtures.resolve(SERVER, "nowhere.db.test.", Type.A);
        assertNegative(dangling, Rcode.NXDOMAIN);
        assertThat(answers(dangling)).containsExactly("nowhere.db.test. 1 CNAME missing.db.test.");
        Message noSuchType = DnsFixtures.resolve(SERVER, "alias.db.test.", Type.AAAA);
        assertNegative(noSuchType, Rcode.NOERROR);
        assertThat(answers(noSuchType)).containsExactly("alias.db.test. 1 CNAME orders-rw.db.test.");
        assertThat(answers(DnsFixtures.resolve(SERVER, "loop-a.db.test.", Type.A)))
                .as("a CNAME loop is cut off")
                .hasSizeBetween(2, 16);
    }

    @Test
    void echoesQuestionExactly() throws IOException {
        byte[] query = DnsFixtures.newQuery("ordERS-rW.dB.TeSt.", Type.A).toWire();
        byte[] response = Objects.requireNonNull(DnsFixtures.queryUdp(SERVER, query));
        assertThat(response).startsWith(query[0], query[1]);
        assertThat(Arrays.copyOfRange(response, 12, query.length))
                .isEqualTo(Arrays.copyOfRange(query, 12, query.length));
        assertThat(new Message(response).getSection(Section.ANSWER)).hasSize(1);
    }

    @Test
    void foreignZoneOrClassIsRefused() throws IOException {
        for (String name : List.of("example.org.", "test.", ".", "xdb.test.")) {
            Message query = DnsFixtures.newQuery(name, Type.A);
            query.addRecord(new OPTRecord(1_232, 0, 0), Section.ADDITIONAL);
            Message message = DnsFixtures.resolve(SERVER, query);
            assertThat(message.getRcode()).isEqualTo(Rcode.REFUSED);
            assertThat(message.getHeader().getFlag(Flags.AA)).isFalse();
            assertThat(message.getSection(Section.ANSWER)).isEmpty();
            assertThat(extendedErrorCode(message)).isEqualTo(ExtendedErrorCodeOption.NOT_AUTHORITATIVE);
        }
        Message chaos =
                Message.newQuery(Record.newRecord(Name.fromConstantString("authors.bind."), Type.TXT, DClass.CH));
        assertThat(DnsFixtures.resolve(SERVER, chaos).getRcode()).isEqualTo(Rcode.REFUSED);
        Message hesiod =
                Message.newQuery(Record.newRecord(Name.fromConstantString("orders-rw.db.test."), Type.A, DClass.HS));
        assertThat(DnsFixtures.resolve(SERVER, hesiod).getRcode()).isEqualTo(Rcode.REFUSED);
    }

    private static int extendedErrorCode(Message message) {
        for (EDNSOption option : message.getOPT().getOptions()) {
            if (option instanceof ExtendedErrorCodeOption extended) {
                return extended.getErrorCode();
            }
        }
        return -1;
    }

    @Test
    void zoneWithoutContentsIsNotReady() throws IOException {
        Message query = DnsFixtures.newQuery("x.other.test.", Type.A);
        query.addRecord(new OPTRecord(1_232, 0, 0), Section.ADDITIONAL);
        Message message = DnsFixtures.resolve(SERVER, query);
        assertThat(message.getRcode()).isEqualTo(Rcode.SERVFAIL);
        assertThat(message.getHeader().getFlag(Flags.AA)).isFalse();
        assertThat(extendedErrorCode(message)).isEqualTo(ExtendedErrorCodeOption.NOT_READY);
    }

    @Test
    void otherOpcodesGetNotimp() throws IOException {
        for (int opcode : new int[] {Opcode.IQUERY, Opcode.STATUS, 3, Opcode.NOTIFY, Opcode.UPDATE, 15}) {
            Message query = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
            query.getHeader().setOpcode(opcode);
            Message message = DnsFixtures.resolve(SERVER, query);
            assertThat(message.getRcode()).isEqualTo(Rcode.NOTIMP);
            assertThat(message.getHeader().getOpcode()).isEqualTo(opcode);
        }
    }

    @Test
    void ignoresResponsesAndShortPackets() throws IOException {
        byte[] response = DnsFixtures.newQuery("orders-rw.db.test.", Type.A).toWire();
        response[2] |= (byte) 0x80;
        assertThat(DnsFixtures.queryUdp(SERVER, response)).isNull();
        assertThat(DnsFixtures.queryUdp(SERVER, new byte[11])).isNull();
        assertThat(DnsFixtures.queryUdp(SERVER, new byte[0])).isNull();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "000100000001000000000000 01610264620474657374", // unterminated name
                "000100000001000000000000 c00c 0001 0001", // a pointer to itself
                "000100000001000000000000 4061 00 0001 0001", // unknown label type
                "000100000001000000000000 00 0001", // no class
                "000100000002000000000000 00 0001 0001 00 0001 0001", // two questions
                "000100000000000000000000", // no question
                "000100000001000000000000 00 0001 0001 ff", // trailing bytes
                "000100000001000000000001 00 0001 0001", // a record is missing
                "000100000001000000000001 00 0001 0001 00 0029 1000 00000000 0001", // an option is missing
                "000100000001000000000001 00 0001 0001 00 0029 1000 00000000 0004 000a 0008", // truncated option
                "000100000001000000000002 00 0001 0001 00 0029 1000 00000000 0000 00 0029 1000 00000000 0000", // two
                // OPT
                "000100000001000000000001 00 0001 0001 01 61 00 0029 1000 00000000 0000", // OPT not at the root
                "000100000001000000000001 00 0001 0001 00 0029 1000 00000000 0009 000a 0005 0102030405", // short cookie
                "000100000001000000000001 00 0001 0001 00 0029 1000 00000000 0008 0008 0004 0003 0000", // family 3
                "000100000001000000000001 00 0001 0001 00 0029 1000 00000000 0009 0008 0005 0001 04 00 ff", // bits
                // beyond
                // the
                // prefix
                "000100000001000000000001 00 0001 0001 00 0029 1000 00000000 0009 0008 0005 0001 08 08 0a", // nonzero
                // scope
                "000100000001010000000000 00 0001 0001", // missing answer records
                "000100000001000000000000 00 0029 0001" // query for type OPT
            })
    void malformedQueryGetsFormerr(String hex) throws IOException {
        byte[] query = HexFormat.of().parseHex(hex.replace(" ", ""));
        byte[] response = Objects.requireNonNull(DnsFixtures.queryUdp(SERVER, query));
        Message message = new Message(response);
        assertThat(message.getHeader().getRcode()).isEqualTo(Rcode.FORMERR);
        assertThat(message.getHeader().getFlag(Flags.QR)).isTrue();
        assertThat(message.getSection(Section.ANSWER)).isEmpty();
    }

    @Test
    void ednsIsAnsweredWithEdns() throws IOException {
        Message query = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
        query.addRecord(new OPTRecord(4_096, 0, 0, Flags.DO, new NSIDOption(new byte[0])), Section.ADDITIONAL);
        Message message = DnsFixtures.resolve(SERVER, query);
        assertThat(message.getOPT().getVersion()).isZero();
        assertThat(message.getOPT().getPayloadSize()).isEqualTo(1_232);
        assertThat(message.getOPT().getFlags() & 0x8000).isEqualTo(0x8000);
        assertThat(message.getOPT().getOptions().get(0).toWire())
                .containsExactly(0, 3, 0, 7, 'm', '1', '.', 't', 'e', 's', 't');
        assertThat(message.getSection(Section.ANSWER)).hasSize(1);
    }

    @Test
    void handlesUnknownEdnsOptionsFlagsAndVersions() throws IOException {
        Message query = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
        query.addRecord(
                new OPTRecord(1_232, 0, 0, 0x0040, new GenericEDNSOption(100, new byte[] {1, 2})), Section.ADDITIONAL);
        Message message = DnsFixtures.resolve(SERVER, query);
        assertThat(message.getRcode()).isEqualTo(Rcode.NOERROR);
        assertThat(message.getOPT().getFlags())
                .as("unknown flags are not echoed")
                .isZero();
        assertThat(message.getOPT().getOptions()).isEmpty();

        Message newer = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
        newer.addRecord(new OPTRecord(1_232, 0, 1), Section.ADDITIONAL);
        Message rejected = DnsFixtures.resolve(SERVER, newer);
        assertThat(rejected.getRcode()).isEqualTo(Rcode.BADVERS);
        assertThat(rejected.getOPT().getVersion()).isZero();
        assertThat(rejected.getSection(Section.ANSWER)).isEmpty();
    }

    @Test
    void oversizedAnswerIsTruncatedAndServedOverTcp() throws IOException {
        List<String> addresses = new ArrayList<>();
        for (int i = 0; i < 90; i++) {
            addresses.add("10.7.0." + i);
        }
        ZoneContents big = ZoneContents.of("other.test.", 1, DnsFixtures.AUTHORITY, List.of("ns1"))
                .put("big", DnsFixtures.aRecords(1, addresses.toArray(new String[0])))
                .build();
        HostPort address = DnsFixtures.freeEndpoint();
        try (AuthoritativeServer dedicated =
                new AuthoritativeServer(DnsFixtures.settings(address), () -> new Staleness(0, 0))) {
            dedicated.start();
            dedicated.serve(big);
            Message query = DnsFixtures.newQuery("big.other.test.", Type.A);
            Message plainUdp = DnsFixtures.resolve(address, query);
            assertThat(plainUdp.getHeader().getFlag(Flags.TC)).isTrue();
            assertThat(plainUdp.getSection(Section.ANSWER)).isEmpty();
            assertThat(plainUdp.numBytes()).isLessThanOrEqualTo(512);
            query.addRecord(new OPTRecord(4_096, 0, 0), Section.ADDITIONAL);
            Message ednsUdp = DnsFixtures.resolve(address, query);
            assertThat(ednsUdp.getHeader().getFlag(Flags.TC)).isTrue();
            assertThat(ednsUdp.getOPT()).isNotNull();
            assertThat(dedicated.metrics().truncated()).isEqualTo(2);
            Message overTcp = new Message(DnsFixtures.queryTcp(address, query.toWire()));
            assertThat(overTcp.getHeader().getFlag(Flags.TC)).isFalse();
            assertThat(overTcp.getSection(Section.ANSWER)).hasSize(90);
        }
    }

    @Test
    void answersPipelinedQueries() throws IOException {
        try (Socket socket = DnsFixtures.connect(SERVER)) {
            Set<Integer> ids = new HashSet<>();
            for (int i = 0; i < 50; i++) {
                Message query = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
                query.getHeader().setID(i);
                DnsFixtures.send(socket, query.toWire());
            }
            for (int i = 0; i < 50; i++) {
                Message message = new Message(DnsFixtures.receive(socket));
                assertThat(((ARecord) message.getSection(Section.ANSWER).get(0))
                                .getAddress()
                                .getHostAddress())
                        .isEqualTo("10.0.0.1");
                ids.add(message.getHeader().getID());
            }
            assertThat(ids).hasSize(50);
        }
        DnsFixtures.await("the connection is closed", () -> server.connections() == 0);
    }

    @Test
    void reassemblesFragmentedTcpQuery() throws IOException {
        byte[] query = DnsFixtures.newQuery("orders-rw.db.test.", Type.A).toWire();
        try (Socket socket = DnsFixtures.connect(SERVER)) {
            socket.setTcpNoDelay(true);
            socket.getOutputStream().write(0);
            socket.getOutputStream().write(query.length);
            for (byte octet : query) {
                socket.getOutputStream().write(octet);
            }
            assertThat(new Message(DnsFixtures.receive(socket)).getRcode()).isEqualTo(Rcode.NOERROR);
        }
    }

    @Test
    void oversizedFrameClosesConnection() throws IOException {
        try (Socket socket = DnsFixtures.connect(SERVER)) {
            socket.getOutputStream().write(new byte[] {0x7f, 0x7f, 0, 0});
            assertThatThrownBy(() -> DnsFixtures.receive(socket)).isInstanceOf(EOFException.class);
        }
    }

    @Test
    void refusesTransfersAndSignedQueries() throws IOException {
        Message signed = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
        TSIG key = new TSIG(TSIG.HMAC_SHA256, Name.fromConstantString("k1."), new byte[32]);
        signed.addRecord(key.generate(signed, signed.toWire(), Rcode.NOERROR, null), Section.ADDITIONAL);
        for (Message query : List.of(
                signed,
                DnsFixtures.newQuery(DnsFixtures.ZONE, Type.AXFR),
                DnsFixtures.newQuery(DnsFixtures.ZONE, Type.IXFR))) {
            for (Message response : List.of(
                    DnsFixtures.resolve(SERVER, query), new Message(DnsFixtures.queryTcp(SERVER, query.toWire())))) {
                assertThat(response.getRcode()).isEqualTo(Rcode.REFUSED);
                assertThat(answers(response)).isEmpty();
            }
        }
    }

    /** Each 33-byte query produces a 45 KB response. */
    @Test
    void unreadResponseLimitIsSharedByAllConnections() throws IOException {
        List<RecordData> texts = new ArrayList<>();
        for (int i = 0; i < 180; i++) {
            texts.add(new RecordData.Text(i + "x".repeat(240)));
        }
        HostPort address = DnsFixtures.freeEndpoint();
        byte[] query = DnsFixtures.newQuery("large.db.test.", Type.TXT).toWire();
        ByteBuffer queries = ByteBuffer.allocate(400 * (2 + query.length));
        while (queries.hasRemaining()) {
            queries.putShort((short) query.length).put(query);
        }
        List<Socket> sockets = new ArrayList<>();
        try (AuthoritativeServer dedicated =
                new AuthoritativeServer(DnsFixtures.settings(address), () -> new Staleness(0, 0))) {
            dedicated.start();
            dedicated.serve(DnsFixtures.zone(1)
                    .next(2)
                    .put("large", new RecordSet(RecordType.TXT, 1, texts))
                    .build());
            for (int i = 0; i < 30; i++) {
                sockets.add(connectSlowReader(address));
                sockets.get(i).getOutputStream().write(queries.array());
            }
            DnsFixtures.await(
                    "one of them is closed", () -> dedicated.metrics().dropped().sendFailures() > 0);
            assertThat(new Message(DnsFixtures.queryTcp(address, query)).getSection(Section.ANSWER))
                    .hasSize(180);
        } finally {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
    }

    private static Socket connectSlowReader(HostPort address) throws IOException {
        Socket socket = new Socket();
        socket.setReceiveBufferSize(1_024);
        socket.connect(new InetSocketAddress(address.host(), address.port()), 10_000);
        return socket;
    }

    @Test
    void idleConnectionsAreClosed() throws IOException {
        HostPort address = DnsFixtures.freeEndpoint();
        DnsServerSettings defaults = DnsFixtures.settings(address);
        DnsServerSettings shortIdleTimeout = new DnsServerSettings(
                defaults.listen(),
                defaults.threads(),
                "",
                defaults.zones(),
                defaults.rateLimit(),
                // The connections must stay open until the third has been rejected, also on a busy machine.
                new DnsServerSettings.TcpLimits(2, 2, 3_000),
                "",
                List.of(),
                null,
                defaults.clientSubnetFrom());
        try (AuthoritativeServer dedicated = new AuthoritativeServer(shortIdleTimeout, () -> new Staleness(0, 0))) {
            dedicated.start();
            try (Socket idle = DnsFixtures.connect(address);
                    Socket slowSender = DnsFixtures.connect(address)) {
                DnsFixtures.await("both are accepted", () -> dedicated.connections() == 2);
                try (Socket third = DnsFixtures.connect(address)) {
                    assertThat(third.getInputStream().read())
                            .as("a connection beyond the limit is closed")
                            .isEqualTo(-1);
                }
                slowSender.getOutputStream().write(0);
                assertThat(idle.getInputStream().read()).isEqualTo(-1);
                assertThat(slowSender.getInputStream().read()).isEqualTo(-1);
            }
            assertThat(dedicated.metrics().dropped().tcpRejected()).isEqualTo(1);
        }
    }

    @Test
    void answersChaosIdAndVersionQueries() throws IOException {
        for (String name : List.of("id.server.", "hostname.bind.")) {
            Message message = DnsFixtures.resolve(
                    SERVER, Message.newQuery(Record.newRecord(Name.fromConstantString(name), Type.TXT, DClass.CH)));
            assertThat(((TXTRecord) message.getSection(Section.ANSWER).get(0)).getStrings())
                    .containsExactly("m1.test");
            assertThat(message.getSection(Section.ANSWER).get(0).getDClass()).isEqualTo(DClass.CH);
        }
        Message version = DnsFixtures.resolve(
                SERVER,
                Message.newQuery(Record.newRecord(Name.fromConstantString("version.bind."), Type.TXT, DClass.CH)));
        assertThat(((TXTRecord) version.getSection(Section.ANSWER).get(0)).getStrings())
                .containsExactly("HA Arbiter");
    }

    @Test
    void anyQueryReturnsOneRecordSet() throws IOException {
        assertThat(DnsFixtures.resolve(SERVER, "text.db.test.", Type.ANY).getSection(Section.ANSWER))
                .hasSize(1);
        assertThat(DnsFixtures.resolve(SERVER, "db.test.", Type.ANY).getSection(Section.ANSWER))
                .hasSize(1);
    }

    @Test
    void stateRecordReportsStaleness() throws IOException {
        APPLIED.set(43);
        Message message = DnsFixtures.resolve(SERVER, ZoneContents.STATE_NAME + ".db.test.", Type.TXT);
        assertThat(answers(message))
                .containsExactly("_ha-state.db.test. 0 TXT \"applied-index=43 leader-last-seen-millis=7\"");
        assertNegative(DnsFixtures.resolve(SERVER, ZoneContents.STATE_NAME + ".db.test.", Type.A), Rcode.NOERROR);
    }

    @Test
    void issuesAndKeepsServerCookies() throws IOException {
        byte[] clientCookie = {1, 2, 3, 4, 5, 6, 7, 8};
        Message query = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
        query.addRecord(new OPTRecord(1_232, 0, 0, 0, new CookieOption(clientCookie)), Section.ADDITIONAL);
        byte[] serverCookie = serverCookie(DnsFixtures.resolve(SERVER, query));
        assertThat(serverCookie).hasSize(16).startsWith(1, 0, 0, 0);

        Message repeated = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
        repeated.addRecord(
                new OPTRecord(1_232, 0, 0, 0, new CookieOption(clientCookie, serverCookie)), Section.ADDITIONAL);
        assertThat(serverCookie(DnsFixtures.resolve(SERVER, repeated)))
                .as("a recent cookie is reused")
                .isEqualTo(serverCookie);

        Message cookieOnly = new Message();
        cookieOnly.addRecord(new OPTRecord(1_232, 0, 0, 0, new CookieOption(clientCookie)), Section.ADDITIONAL);
        Message empty = DnsFixtures.resolve(SERVER, cookieOnly);
        assertThat(empty.getRcode()).isEqualTo(Rcode.NOERROR);
        assertThat(serverCookie(empty)).hasSize(16);
    }

    private static byte[] serverCookie(Message message) {
        for (EDNSOption option : message.getOPT().getOptions()) {
            if (option instanceof CookieOption cookie) {
                return cookie.getServerCookie().orElseThrow();
            }
        }
        throw new AssertionError("no cookie in " + message);
    }

    @ParameterizedTest
    @CsvSource({"true, true", "false, true", "true, false"})
    void rejectsSerialThatIsNotNewer(boolean olderSerial, boolean otherContents) throws IOException {
        HostPort address = DnsFixtures.freeEndpoint();
        try (AuthoritativeServer dedicated =
                new AuthoritativeServer(DnsFixtures.settings(address), () -> new Staleness(0, 0))) {
            dedicated.start();
            ZoneContents first = DnsFixtures.zone(0xffff_fff0L);
            dedicated.serve(first);
            assertThat(dedicated.serve(DnsFixtures.zone(0xffff_fff0L)).result())
                    .isEqualTo(ServeOutcome.Result.UNCHANGED);
            ZoneContents.Builder builder = first.next(olderSerial ? 0xffff_ffefL : 0xffff_fff0L);
            if (otherContents) {
                builder.put("orders-rw", DnsFixtures.aRecords(1, "10.66.66.66"));
            }
            ServeOutcome rejected = dedicated.serve(builder.build());
            assertThat(rejected.result()).isEqualTo(ServeOutcome.Result.OLDER);
            assertThat(rejected.detail()).contains("db.test.", "must be newer than 4294967280");
            assertThat(answers(DnsFixtures.resolve(address, "orders-rw.db.test.", Type.A)))
                    .containsExactly("orders-rw.db.test. 1 A 10.0.0.1");
            // The serial wraps around.
            ZoneContents next = first.next(3)
                    .put("orders-rw", DnsFixtures.aRecords(1, "10.0.0.5"))
                    .build();
            assertThat(dedicated.serve(next).result()).isEqualTo(ServeOutcome.Result.SERVED);
            assertThat(answers(DnsFixtures.resolve(address, "orders-rw.db.test.", Type.A)))
                    .containsExactly("orders-rw.db.test. 1 A 10.0.0.5");
            assertThat(dedicated.serials()).containsEntry("db.test.", 3L);
        }
    }

    @Test
    void returnsServfailUntilCaughtUp() throws IOException {
        HostPort address = DnsFixtures.freeEndpoint();
        try (AuthoritativeServer dedicated =
                new AuthoritativeServer(DnsFixtures.settings(address), () -> new Staleness(0, 0))) {
            dedicated.start();
            dedicated.serve(DnsFixtures.zone(1));
            dedicated.markNotCaughtUp("no contact with the leader since startup");
            Message query = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
            query.addRecord(new OPTRecord(1_232, 0, 0), Section.ADDITIONAL);
            Message rejected = DnsFixtures.resolve(address, query);
            assertThat(rejected.getRcode()).isEqualTo(Rcode.SERVFAIL);
            assertThat(rejected.getSection(Section.ANSWER)).isEmpty();
            ExtendedErrorCodeOption error =
                    (ExtendedErrorCodeOption) rejected.getOPT().getOptions().get(0);
            assertThat(error.getErrorCode()).isEqualTo(ExtendedErrorCodeOption.NOT_READY);
            assertThat(error.getText()).isEqualTo("no contact with the leader since startup");
            dedicated.markCaughtUp();
            assertThat(DnsFixtures.resolve(address, query).getRcode()).isEqualTo(Rcode.NOERROR);
            assertThat(dedicated.metrics().responsesByRcode()).containsKey("SERVFAIL");
        }
    }

    @Test
    void worksWithoutEpoll() throws IOException {
        HostPort address = DnsFixtures.freeEndpoint();
        try (AuthoritativeServer nioServer = new AuthoritativeServer(
                DnsFixtures.settings(address), () -> new Staleness(0, 0), System::nanoTime, false)) {
            nioServer.start();
            nioServer.serve(DnsFixtures.zone(1));
            assertThat(answers(DnsFixtures.resolve(address, "orders-rw.db.test.", Type.A)))
                    .containsExactly("orders-rw.db.test. 1 A 10.0.0.1");
            byte[] query = DnsFixtures.newQuery("orders-ro.db.test.", Type.A).toWire();
            assertThat(new Message(DnsFixtures.queryTcp(address, query)).getSection(Section.ANSWER))
                    .hasSize(3);
        }
    }

    @Test
    void portInUseIsReported() throws IOException {
        try (AuthoritativeServer second =
                new AuthoritativeServer(DnsFixtures.settings(SERVER), () -> new Staleness(0, 0))) {
            assertThatThrownBy(second::start)
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("127.0.0.1 port " + SERVER.port())
                    .hasMessageContaining("a free port");
        }
    }

    @Test
    void unconfiguredZoneIsRejected() {
        ZoneContents unknownZone = ZoneContents.of("unknown.test.", 1, DnsFixtures.AUTHORITY, List.of("ns1"))
                .build();
        assertThatThrownBy(() -> server.serve(unknownZone))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("unknown.test.");
    }
}
