package org.haarbiter.bench;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.ClientSubnetOption;
import org.xbill.DNS.CookieOption;
import org.xbill.DNS.DClass;
import org.xbill.DNS.EDNSOption;
import org.xbill.DNS.Flags;
import org.xbill.DNS.GenericEDNSOption;
import org.xbill.DNS.Message;
import org.xbill.DNS.NSIDOption;
import org.xbill.DNS.Name;
import org.xbill.DNS.OPTRecord;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.TSIGRecord;
import org.xbill.DNS.Type;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Tests a DNS server's responses to valid and malformed packets against the RFCs. The same checks can run against BIND,
 * Knot and PowerDNS, which helps to tell a wrong check from a server bug.
 */
@Command(
        name = "dns-conformance",
        mixinStandardHelpOptions = true,
        description = "Tests a DNS server with valid and malformed packets.")
public final class DnsConformance implements Callable<Integer> {

    private static final int NAME_COUNT = 400;
    private static final String ZONE = DnsTestZone.ZONE;
    private static final String ADDRESS_NAME = "group00001-rw." + ZONE;
    private static final int UDP_BYTES = 1_232;
    private static final int EXPIRE_OPTION = 9;
    private static final int UNKNOWN_OPTION = 100;
    private static final int SECRET_BYTES = 32;

    @Option(
            names = "--server",
            defaultValue = "embedded",
            description = "embedded, BIND, Knot or PowerDNS (default: ${DEFAULT-VALUE})")
    private String server = "embedded";

    @Option(
            names = "--packets",
            defaultValue = "20000",
            description = "mutated packets that are sent (default: ${DEFAULT-VALUE})")
    private int packets = 20_000;

    @Option(names = "--seed", defaultValue = "1", description = "seed of the mutations (default: ${DEFAULT-VALUE})")
    private long seed = 1;

    private int passed;
    private int failed;

    /** A conformance check. Returns null on success, otherwise a description of the failure. */
    private interface Check {
        @Nullable
        String problem() throws IOException;
    }

    /** An assertion on a DNS response. Returns null on success, otherwise a description of the failure. */
    private interface Expectation {
        @Nullable
        String problem(Message message) throws IOException;
    }

    /** Exits with 0 if all checks pass. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new DnsConformance()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException {
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-dns-");
        DnsTestZone zone = new DnsTestZone(NAME_COUNT);
        try (DnsServerUnderTest dnsServer = createServer(workDir.resolve("server"), zone)) {
            dnsServer.start();
            HostPort address = dnsServer.address();
            checkEdns(address);
            checkHeader(address);
            checkResponses(address);
            checkTypes(address);
            checkTransport(address);
            checkSignatures(address);
            if (server.equals("embedded")) {
                checkServerIdentity(address);
            }
            checkMalformedPackets(address);
            checkMutatedPackets(address);
        }
        System.out.printf("%d passed, %d failed%n", passed, failed);
        return failed == 0 ? 0 : 1;
    }

    private DnsServerUnderTest createServer(Path workDir, DnsTestZone zone) throws IOException {
        return switch (server) {
            case "embedded" -> DnsServerUnderTest.embedded(workDir, NAME_COUNT);
            case "BIND" -> DnsServerUnderTest.bind(workDir, zone);
            case "Knot" -> DnsServerUnderTest.knot(workDir, zone);
            case "PowerDNS" -> DnsServerUnderTest.powerDns(workDir, zone);
            default ->
                throw new CommandLine.TypeConversionException(
                        "--server: '" + server + "' (must be embedded, BIND, Knot or PowerDNS)");
        };
    }

    private void check(String name, @Nullable String problem) {
        if (problem == null) {
            passed++;
        } else {
            failed++;
        }
        System.out.println(problem == null ? "PASS  " + name : "FAIL  " + name + ": " + problem);
    }

    private void check(String name, Check check) {
        try {
            check(name, check.problem());
        } catch (IOException e) {
            check(name, String.valueOf(e));
        }
    }

    // ---------------------------------------------------------------- query builders and assertions

    private static Message query(String name, int type) {
        return Message.newQuery(Record.newRecord(Name.fromConstantString(name), type, DClass.IN));
    }

    private static Message edns(Message query, int version, int flags, EDNSOption... options) {
        query.addRecord(new OPTRecord(UDP_BYTES, 0, version, flags, options), Section.ADDITIONAL);
        return query;
    }

    private static EDNSOption unknownOption() {
        return new GenericEDNSOption(UNKNOWN_OPTION, new byte[] {1, 2, 3});
    }

    private void checkUdp(HostPort address, String name, Message query, Expectation expectation) {
        check(name, () -> {
            byte[] response = DnsExchange.udp(address, query.toWire());
            return response == null ? "no response" : expectation.problem(new Message(response));
        });
    }

    private static @Nullable String expectRcode(Message message, int expected) {
        return message.getRcode() == expected
                ? null
                : "rcode " + Rcode.string(message.getRcode()) + " (must be " + Rcode.string(expected) + ")";
    }

    private static @Nullable String firstProblem(@Nullable String... problems) {
        for (String problem : problems) {
            if (problem != null) {
                return problem;
            }
        }
        return null;
    }

    private static @Nullable String expect(boolean condition, String problem) {
        return condition ? null : problem;
    }

    private static @Nullable String expectSoa(Message message, boolean expected) {
        boolean found = message.getSection(Section.ANSWER).stream().anyMatch(SOARecord.class::isInstance);
        return expect(found == expected, expected ? "no SOA record" : "an SOA record (must be none)");
    }

    /** Checks that a message has an OPT record of version 0, without unknown flags or options. */
    private static @Nullable String expectOpt(Message message, boolean dnssecOk) {
        OPTRecord opt = message.getOPT();
        if (opt == null) {
            return "no OPT record";
        }
        return firstProblem(
                expect(opt.getVersion() == 0, "EDNS version " + opt.getVersion() + " (must be 0)"),
                expect(
                        (opt.getFlags() & 0x7fff) == 0,
                        "EDNS flags " + Integer.toHexString(opt.getFlags()) + " (unknown ones must be 0)"),
                expect(((opt.getFlags() & 0x8000) != 0) == dnssecOk, "DO bit differs from the query"),
                expect(
                        opt.getOptions(UNKNOWN_OPTION).isEmpty(),
                        "option " + UNKNOWN_OPTION + " was echoed (must be ignored)"));
    }

    // ---------------------------------------------------------------- the checks

    private void checkEdns(HostPort address) {
        checkUdp(
                address,
                "plain DNS: SOA, no OPT record",
                query(ZONE, Type.SOA),
                m -> firstProblem(
                        expectRcode(m, Rcode.NOERROR),
                        expectSoa(m, true),
                        expect(m.getOPT() == null, "an OPT record")));
        checkUdp(
                address,
                "EDNS 0 (RFC 6891)",
                edns(query(ZONE, Type.SOA), 0, 0),
                m -> firstProblem(expectRcode(m, Rcode.NOERROR), expectSoa(m, true), expectOpt(m, false)));
        checkUdp(
                address,
                "EDNS 0, DO bit is echoed (RFC 3225)",
                edns(query(ZONE, Type.SOA), 0, Flags.DO),
                m -> firstProblem(expectRcode(m, Rcode.NOERROR), expectSoa(m, true), expectOpt(m, true)));
        checkUdp(
                address,
                "EDNS 0, unknown option is ignored",
                edns(query(ZONE, Type.SOA), 0, 0, unknownOption()),
                m -> firstProblem(expectRcode(m, Rcode.NOERROR), expectSoa(m, true), expectOpt(m, false)));
        checkUdp(
                address,
                "EDNS 0, unknown flag is not echoed",
                edns(query(ZONE, Type.SOA), 0, 0x0080),
                m -> firstProblem(expectRcode(m, Rcode.NOERROR), expectSoa(m, true), expectOpt(m, false)));
        checkUdp(
                address,
                "EDNS 1: BADVERS, version 0, no answer",
                edns(query(ZONE, Type.SOA), 1, 0),
                m -> firstProblem(expectRcode(m, Rcode.BADVERS), expectSoa(m, false), expectOpt(m, false)));
        checkUdp(
                address,
                "EDNS 1, unknown option",
                edns(query(ZONE, Type.SOA), 1, 0, unknownOption()),
                m -> firstProblem(expectRcode(m, Rcode.BADVERS), expectSoa(m, false), expectOpt(m, false)));
        checkUdp(
                address,
                "EDNS 1, unknown flag",
                edns(query(ZONE, Type.SOA), 1, 0x0080),
                m -> firstProblem(expectRcode(m, Rcode.BADVERS), expectSoa(m, false), expectOpt(m, false)));
        checkUdp(
                address,
                "EDNS 0, NSID, cookie, expire and client subnet at once",
                edns(
                        query(ZONE, Type.SOA),
                        0,
                        0,
                        new NSIDOption(new byte[0]),
                        new CookieOption(new byte[8]),
                        new GenericEDNSOption(EXPIRE_OPTION, new byte[0]),
                        subnet("10.0.0.0", 24)),
                m -> firstProblem(expectRcode(m, Rcode.NOERROR), expectSoa(m, true), expectOpt(m, false)));
        checkUdp(
                address,
                "client subnet of a non-regional answer: scope 0, or no option (RFC 7871)",
                edns(query(ZONE, Type.SOA), 0, 0, subnet("10.1.2.0", 24)),
                m -> firstProblem(expectRcode(m, Rcode.NOERROR), expectZeroScope(m)));
        checkUdp(
                address,
                "client subnet of a negative answer: scope 0, or no option",
                edns(query("missing." + ZONE, Type.A), 0, 0, subnet("10.1.2.0", 24)),
                m -> firstProblem(expectRcode(m, Rcode.NXDOMAIN), expectZeroScope(m)));
        checkUdp(
                address,
                "client subnet with bits beyond its prefix: FORMERR, or ignored",
                edns(query(ZONE, Type.SOA), 0, 0, new GenericEDNSOption(8, new byte[] {0, 1, 23, 0, 10, 1, (byte) 255
                })),
                m -> m.getRcode() == Rcode.NOERROR ? null : expectRcode(m, Rcode.FORMERR));
        checkUdp(
                address,
                "cookie of 4 bytes: FORMERR (RFC 7873)",
                edns(query(ZONE, Type.SOA), 0, 0, new GenericEDNSOption(10, new byte[4])),
                m -> expectRcode(m, Rcode.FORMERR));
    }

    private static EDNSOption subnet(String network, int bits) {
        try {
            return new ClientSubnetOption(bits, InetAddress.getByName(network));
        } catch (IOException e) {
            throw new IllegalArgumentException(network + " (must be an address)", e);
        }
    }

    private static @Nullable String expectZeroScope(Message message) {
        for (EDNSOption option : message.getOPT().getOptions()) {
            if (option instanceof ClientSubnetOption subnet && subnet.getScopePrefixLength() != 0) {
                return "scope " + subnet.getScopePrefixLength() + " (must be 0)";
            }
        }
        return null;
    }

    private void checkHeader(HostPort address) {
        for (byte flag : new byte[] {Flags.AA, Flags.TC, Flags.RA, Flags.AD, Flags.CD, Flags.RD}) {
            Message query = query(ZONE, Type.SOA);
            query.getHeader().unsetFlag(Flags.RD);
            query.getHeader().setFlag(flag);
            checkUdp(
                    address,
                    "query with flag " + Flags.string(flag) + " set",
                    query,
                    m -> firstProblem(
                            expectRcode(m, Rcode.NOERROR),
                            expectSoa(m, true),
                            expect(m.getHeader().getFlag(Flags.AA), "no AA"),
                            expect(!m.getHeader().getFlag(Flags.TC), "TC"),
                            expect(!m.getHeader().getFlag(Flags.RA), "RA"),
                            expect(!m.getHeader().getFlag(Flags.AD), "AD"),
                            expect(
                                    m.getHeader().getFlag(Flags.RD) == (flag == Flags.RD),
                                    "RD differs from the query")));
        }
        check("query with the reserved bit set: not in the response", () -> {
            byte[] query = query(ZONE, Type.SOA).toWire();
            query[3] |= 0x40;
            byte[] response = DnsExchange.udp(address, query);
            return response == null
                    ? "no response"
                    : firstProblem(
                            expect((response[3] & 0x40) == 0, "the bit is set"),
                            expectRcode(new Message(response), Rcode.NOERROR));
        });
        for (int opcode : new int[] {1, 2, 3, 15}) {
            Message query = query(ZONE, Type.SOA);
            query.getHeader().setOpcode(opcode);
            checkUdp(
                    address,
                    "opcode " + opcode + ": NOTIMP",
                    query,
                    m -> firstProblem(
                            expectRcode(m, Rcode.NOTIMP),
                            expect(m.getHeader().getOpcode() == opcode, "a different opcode in the response"),
                            expectSoa(m, false)));
        }
        check("a response gets no response", () -> {
            byte[] query = query(ZONE, Type.SOA).toWire();
            query[2] |= (byte) 0x80;
            return expect(DnsExchange.isIgnored(address, query), "it was answered");
        });
        check("the query's case is preserved (draft-vixie-dnsext-dns0x20)", () -> {
            byte[] query = query("gROUP00001-Rw.bEnCh.TEST.", Type.A).toWire();
            byte[] response = DnsExchange.udp(address, query);
            return response == null
                    ? "no response"
                    : firstProblem(
                            expectRcode(new Message(response), Rcode.NOERROR),
                            expect(
                                    Arrays.equals(query, 12, query.length, response, 12, query.length),
                                    "the response has a different question"));
        });
    }

    private void checkResponses(HostPort address) {
        checkUdp(
                address,
                "authoritative A record",
                query(ADDRESS_NAME, Type.A),
                m -> firstProblem(
                        expectRcode(m, Rcode.NOERROR),
                        expect(m.getHeader().getFlag(Flags.AA), "no AA"),
                        expect(m.getSection(Section.ANSWER).size() == 1, "not exactly one record")));
        checkUdp(
                address,
                "no such name: NXDOMAIN with SOA (RFC 2308)",
                query("missing." + ZONE, Type.A),
                m -> expectNegative(m, Rcode.NXDOMAIN));
        checkUdp(
                address,
                "no such type: NOERROR with SOA",
                query(ADDRESS_NAME, Type.AAAA),
                m -> expectNegative(m, Rcode.NOERROR));
        checkUdp(
                address,
                "empty non-terminal: NOERROR with SOA (RFC 8020)",
                query("_tcp.group00034." + ZONE, Type.A),
                m -> expectNegative(m, Rcode.NOERROR));
        checkUdp(
                address,
                "wildcard (RFC 4592)",
                query("x.wild." + ZONE, Type.A),
                m -> firstProblem(
                        expectRcode(m, Rcode.NOERROR),
                        expect(
                                m.getSection(Section.ANSWER).size() == 1
                                        && m.getSection(Section.ANSWER)
                                                .get(0)
                                                .getName()
                                                .equals(Name.fromConstantString("x.wild." + ZONE)),
                                "not exactly one record of the name in the query")));
        checkUdp(
                address, "wildcard, two labels", query("a.b.wild." + ZONE, Type.A), m -> expectRcode(m, Rcode.NOERROR));
        checkUdp(
                address,
                "wildcard, no such type",
                query("x.wild." + ZONE, Type.TXT),
                m -> expectNegative(m, Rcode.NOERROR));
        checkUdp(
                address,
                "alias is followed in the zone",
                query("alias." + ZONE, Type.A),
                m -> firstProblem(
                        expectRcode(m, Rcode.NOERROR),
                        expect(m.getSection(Section.ANSWER).size() == 2, "not CNAME and A")));
        checkUdp(
                address,
                "another zone: REFUSED, not authoritative",
                query("www.example.org.", Type.A),
                m -> firstProblem(
                        expectRcode(m, Rcode.REFUSED), expect(!m.getHeader().getFlag(Flags.AA), "AA")));
        checkUdp(address, "the root: REFUSED", query(".", Type.NS), m -> expectRcode(m, Rcode.REFUSED));
        checkUdp(
                address,
                "ANY by UDP is answered, not truncated (RFC 8482)",
                query(ADDRESS_NAME, Type.ANY),
                m -> firstProblem(
                        expectRcode(m, Rcode.NOERROR),
                        expect(
                                !m.getSection(Section.ANSWER).isEmpty()
                                        || m.getHeader().getFlag(Flags.TC),
                                "empty")));
    }

    /**
     * True if the server responds within three attempts. Retries because earlier packets may have filled its receive
     * queue.
     */
    private static boolean isResponding(HostPort address, String name) throws IOException {
        for (int attempt = 0; attempt < 3; attempt++) {
            byte[] response = DnsExchange.udp(address, query(name, Type.A).toWire());
            if (response != null
                    && new Message(response).getSection(Section.ANSWER).size() == 1) {
                return true;
            }
        }
        return false;
    }

    private static @Nullable String expectNegative(Message message, int rcode) {
        List<Record> authority = message.getSection(Section.AUTHORITY);
        return firstProblem(
                expectRcode(message, rcode),
                expect(message.getHeader().getFlag(Flags.AA), "no AA"),
                expect(
                        authority.size() == 1
                                && authority.get(0) instanceof SOARecord soa
                                && soa.getTTL() <= soa.getMinimum(),
                        "no SOA record in the authority section with a TTL of at most its minimum"),
                expect(message.getSection(Section.ANSWER).isEmpty(), "an answer"));
    }

    private void checkTypes(HostPort address) {
        check("record types 1 to 260, 1000 and 65280: NOERROR", () -> {
            Set<Integer> failedTypes = new TreeSet<>();
            List<Integer> types = new ArrayList<>(List.of(1_000, 65_280));
            for (int type = 1; type <= 260; type++) {
                // Skip OPT and 128 to 255, which are meta-types and query types (RFC 6895, section 3.1).
                if (type != Type.OPT && (type < 128 || type > 255)) {
                    types.add(type);
                }
            }
            for (int type : types) {
                byte[] query = query(ADDRESS_NAME, Type.A).toWire();
                query[query.length - 4] = (byte) (type >>> 8);
                query[query.length - 3] = (byte) type;
                byte[] response = DnsExchange.udp(address, query);
                if (response == null || (response[3] & 0x0f) != Rcode.NOERROR) {
                    failedTypes.add(type);
                }
            }
            return expect(failedTypes.isEmpty(), "not NOERROR for " + failedTypes);
        });
    }

    private void checkTransport(HostPort address) {
        checkUdp(
                address,
                "a large answer without EDNS: TC, at most 512 bytes",
                query("large." + ZONE, Type.A),
                m -> firstProblem(
                        expect(m.getHeader().getFlag(Flags.TC), "no TC"),
                        expect(m.numBytes() <= 512, m.numBytes() + " bytes")));
        checkUdp(
                address,
                "a large answer with EDNS: TC, at most 1232 bytes, OPT record",
                edns(query("large." + ZONE, Type.A), 0, 0),
                m -> firstProblem(
                        expect(m.getHeader().getFlag(Flags.TC), "no TC"),
                        expect(m.numBytes() <= UDP_BYTES, m.numBytes() + " bytes"),
                        expectOpt(m, false)));
        check("the same over TCP: complete (RFC 7766)", () -> {
            Message message = new Message(
                    DnsExchange.tcp(address, query("large." + ZONE, Type.A).toWire()));
            return firstProblem(
                    expectRcode(message, Rcode.NOERROR),
                    expect(!message.getHeader().getFlag(Flags.TC), "TC"),
                    expect(
                            message.getSection(Section.ANSWER).size() == DnsTestZone.LARGE_RECORDS,
                            message.getSection(Section.ANSWER).size() + " records"));
        });
        check("EDNS by TCP", () -> {
            Message message = new Message(DnsExchange.tcp(
                    address, edns(query(ZONE, Type.SOA), 0, 0).toWire()));
            return firstProblem(
                    expectRcode(message, Rcode.NOERROR), expectSoa(message, true), expectOpt(message, false));
        });
        check("100 queries at once on one connection", () -> {
            try (Socket socket = DnsExchange.connect(address)) {
                for (int i = 0; i < 100; i++) {
                    Message query = query(ADDRESS_NAME, Type.A);
                    query.getHeader().setID(i);
                    socket.getOutputStream().write(DnsExchange.frame(query.toWire()));
                }
                Set<Integer> ids = new TreeSet<>();
                for (int i = 0; i < 100; i++) {
                    ids.add(new Message(DnsExchange.receive(socket)).getHeader().getID());
                }
                return expect(ids.size() == 100, "responses to " + ids.size() + " of 100");
            }
        });
        check("a query sent byte by byte over TCP", () -> {
            try (Socket socket = DnsExchange.connect(address)) {
                for (byte octet : DnsExchange.frame(query(ADDRESS_NAME, Type.A).toWire())) {
                    socket.getOutputStream().write(octet);
                }
                return expectRcode(new Message(DnsExchange.receive(socket)), Rcode.NOERROR);
            }
        });
    }

    private void checkSignatures(HostPort address) {
        TSIG unknownKey = new TSIG(TSIG.HMAC_SHA256, Name.fromConstantString("unknown."), new byte[SECRET_BYTES]);
        Message query = query(ZONE, Type.SOA);
        TSIGRecord signature = unknownKey.generate(query, query.toWire(), Rcode.NOERROR, null);
        query.addRecord(signature, Section.ADDITIONAL);
        checkUdp(
                address,
                "a signature of an unknown key: REFUSED without TSIG support, else NOTAUTH (RFC 8945)",
                query,
                m -> expect(
                        m.getHeader().getRcode() == (m.getTSIG() == null ? Rcode.REFUSED : Rcode.NOTAUTH),
                        "rcode " + Rcode.string(m.getHeader().getRcode())));
        check("unauthorized AXFR: REFUSED or NOTAUTH", () -> {
            int rcode =
                    new Message(DnsExchange.tcp(address, query(ZONE, Type.AXFR).toWire())).getRcode();
            return expect(rcode == Rcode.REFUSED || rcode == Rcode.NOTAUTH, "rcode " + Rcode.string(rcode));
        });
    }

    private void checkServerIdentity(HostPort address) {
        for (String name : List.of("version.bind.", "version.server.", "hostname.bind.", "id.server.")) {
            Message query = Message.newQuery(Record.newRecord(Name.fromConstantString(name), Type.TXT, DClass.CH));
            checkUdp(
                    address,
                    name + " CH TXT (RFC 4892)",
                    query,
                    m -> firstProblem(
                            expectRcode(m, Rcode.NOERROR),
                            expect(m.getSection(Section.ANSWER).size() == 1, "no answer")));
        }
        checkUdp(
                address,
                "NSID (RFC 5001)",
                edns(query(ZONE, Type.SOA), 0, 0, new NSIDOption(new byte[0])),
                m -> firstProblem(
                        expectRcode(m, Rcode.NOERROR),
                        expect(!m.getOPT().getOptions(EDNSOption.Code.NSID).isEmpty(), "no NSID")));
        checkUdp(
                address,
                "a cookie is answered with a server cookie (RFC 7873, 9018)",
                edns(query(ZONE, Type.SOA), 0, 0, new CookieOption(new byte[] {1, 2, 3, 4, 5, 6, 7, 8})),
                m -> firstProblem(
                        expectRcode(m, Rcode.NOERROR),
                        expect(
                                m.getOPT().getOptions(EDNSOption.Code.COOKIE).stream()
                                        .anyMatch(option -> option instanceof CookieOption cookie
                                                && cookie.getServerCookie().isPresent()),
                                "no server cookie")));
        checkUdp(
                address,
                "client subnet of a regional answer: its scope",
                edns(query(ADDRESS_NAME, Type.A), 0, 0, subnet("10.1.1.0", 24)),
                m -> firstProblem(
                        expectRcode(m, Rcode.NOERROR),
                        expect(
                                m.getOPT().getOptions().stream()
                                        .anyMatch(option -> option instanceof ClientSubnetOption subnet
                                                && subnet.getScopePrefixLength() == 24),
                                "no scope of 24")));
        checkUdp(
                address,
                "the staleness record",
                query("_ha-state." + ZONE, Type.TXT),
                m -> firstProblem(
                        expectRcode(m, Rcode.NOERROR),
                        expect(m.getSection(Section.ANSWER).size() == 1, "no answer"),
                        expect(m.getSection(Section.ANSWER).get(0).getTTL() == 0, "a TTL that isn't 0")));
    }

    private void checkMalformedPackets(HostPort address) {
        String[][] packets = {
            {"an unterminated name", "000100000001000000000000 0161026462"},
            {"a question without a class", "000100000001000000000000 00 0001"},
            {"a compression pointer loop", "000100000001000000000000 c00c 0001 0001"},
            {"a label of an unknown kind", "000100000001000000000000 4061 00 0001 0001"},
            {"a record count without the record", "000100000001000000000001 00 0006 0001"},
            {"a truncated OPT record", "000100000001000000000001 00 0006 0001 00 0029 1000 00000000 0008"},
            {
                "two OPT records",
                "000100000001000000000002 00 0006 0001 00 0029 04d0 00000000 0000 00 0029 04d0 00000000 0000"
            },
        };
        for (String[] packet : packets) {
            check(packet[0] + ": FORMERR, or no response", () -> {
                byte[] bytes = HexFormat.of().parseHex(packet[1].replace(" ", ""));
                byte[] response = DnsExchange.udp(address, bytes);
                return response == null
                        ? null
                        : expect((response[3] & 0x0f) == Rcode.FORMERR, "rcode " + Rcode.string(response[3] & 0x0f));
            });
        }
        for (int length : new int[] {0, 1, 11}) {
            check(
                    "a packet of " + length + " bytes: no response",
                    () -> expect(DnsExchange.isIgnored(address, new byte[length]), "it was answered"));
        }
    }

    /** Checks that the server keeps responding while it receives randomly mutated packets. */
    private void checkMutatedPackets(HostPort address) {
        check(packets + " randomly mutated packets (seed " + seed + "): the server still responds", () -> {
            Random random = new Random(seed);
            List<byte[]> validQueries = List.of(
                    query(ADDRESS_NAME, Type.A).toWire(),
                    edns(query("alias." + ZONE, Type.A), 0, Flags.DO, new CookieOption(new byte[8], new byte[16]))
                            .toWire(),
                    edns(query("x.wild." + ZONE, Type.ANY), 0, 0, subnet("10.1.2.0", 24), unknownOption())
                            .toWire(),
                    query(ZONE, Type.IXFR).toWire());
            try (DatagramSocket socket = new DatagramSocket()) {
                socket.connect(InetAddress.getByName(address.host()), address.port());
                for (int i = 1; i <= packets; i++) {
                    byte[] packet = validQueries
                            .get(random.nextInt(validQueries.size()))
                            .clone();
                    for (int change = random.nextInt(5); change >= 0; change--) {
                        packet[random.nextInt(packet.length)] = (byte) random.nextInt();
                    }
                    int length = random.nextInt(4) == 0 ? random.nextInt(packet.length + 1) : packet.length;
                    socket.send(new DatagramPacket(packet, length));
                    if (i % 1_000 == 0 || i == packets) {
                        if (!isResponding(address, ADDRESS_NAME)) {
                            return "no answer after " + i + " packets";
                        }
                    }
                }
            }
            return null;
        });
    }
}
