package org.haarbiter.dns.rfc2136;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import javax.crypto.spec.SecretKeySpec;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DesiredRecords.AddressName;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.rfc2136.FakeDnsServer.Request;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.CNAMERecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.TSIGRecord;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.Type;

/** Tests updates against a malicious, broken or unresponsive server. */
@Tag("ci")
class Rfc2136ProviderTest {

    private static final String SECRET = "c2VjcmV0IG9mIHRoZSB0ZXN0cyBvbmx5IQ==";
    /** For tests in which no valid response arrives. Long enough for the invalid one to arrive on a busy machine. */
    private static final Duration SHORT_TIMEOUT = Duration.ofSeconds(2);

    /** The provider waits for a genuine reply until then, and a loaded machine must have delivered the forged one. */
    private static final Duration FORGED_REPLY_TIMEOUT = Duration.ofSeconds(8);

    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final DesiredRecords DESIRED = new DesiredRecords(
            "orders", 5, "_ha-epoch.orders", List.of(new AddressName("orders-rw", List.of("10.0.0.2"), 1)));

    /** The records that the fake server serves. Tests modify them directly. */
    private final List<Record> zone = new ArrayList<>();

    private final TSIG key = key(SECRET);

    private static TSIG key(String secret) {
        return new TSIG(
                TSIG.HMAC_SHA256,
                Name.fromConstantString("k1."),
                new SecretKeySpec(Base64.getDecoder().decode(secret), "hmac-sha256"),
                Clock.systemUTC());
    }

    private static Name name(String relative) {
        return Name.fromConstantString(relative + ".db.test.");
    }

    private void setEpoch(String text) {
        synchronized (zone) {
            zone.clear();
            zone.add(new TXTRecord(name("_ha-epoch.orders"), DClass.IN, 1, text));
        }
    }

    private static Message replyTo(Request request, int rcode) {
        Message reply = new Message(request.message().getHeader().getID());
        reply.getHeader().setOpcode(request.message().getHeader().getOpcode());
        reply.getHeader().setFlag(Flags.QR);
        reply.getHeader().setRcode(rcode);
        reply.addRecord(request.message().getQuestion(), Section.QUESTION);
        return reply;
    }

    private static byte[] signed(Message reply, Request request, TSIG key) {
        TSIGRecord signature = key.generate(
                reply, reply.toWire(), Rcode.NOERROR, request.message().getTSIG());
        reply.addRecord(signature, Section.ADDITIONAL);
        return reply.toWire();
    }

    private byte[] answerQuery(Request request) {
        Message reply = replyTo(request, Rcode.NOERROR);
        reply.getHeader().setFlag(Flags.AA);
        Record question = request.message().getQuestion();
        synchronized (zone) {
            for (Record record : zone) {
                if (record.getName().equals(question.getName())
                        && (record.getType() == question.getType() || record.getType() == Type.CNAME)) {
                    reply.addRecord(record, Section.ANSWER);
                }
            }
        }
        return request.message().getTSIG() == null ? reply.toWire() : signed(reply, request, key);
    }

    /** Applies the additions of an update as if its prerequisites were met. */
    private void apply(Request update) {
        synchronized (zone) {
            zone.clear();
            for (Record record : update.message().getSection(Section.UPDATE)) {
                if (record.getDClass() == DClass.IN) {
                    zone.add(record);
                }
            }
        }
    }

    private FakeDnsServer server(Function<Request, List<byte[]>> onUpdate) throws IOException {
        return new FakeDnsServer(request -> {
            if (request.isProbe()) {
                return List.of(signed(replyTo(request, Rcode.NXRRSET), request, key));
            }
            return request.isUpdate() ? onUpdate.apply(request) : List.of(answerQuery(request));
        });
    }

    private static Rfc2136Provider provider(HostPort endpoint) {
        return new Rfc2136Provider(
                new Rfc2136Settings("db.test", endpoint, List.of(endpoint), "k1", "hmac-sha256", SECRET, 1));
    }

    private static PublishOutcome publish(FakeDnsServer server) {
        return publish(server, TIMEOUT);
    }

    private static PublishOutcome publish(FakeDnsServer server, Duration timeout) {
        try (Rfc2136Provider provider = provider(server.endpoint())) {
            return provider.publish(DESIRED, timeout);
        }
    }

    @Test
    void unsignedNoerrorIsNotTrusted() throws IOException {
        setEpoch("4");
        try (FakeDnsServer server =
                server(request -> List.of(replyTo(request, Rcode.NOERROR).toWire()))) {
            PublishOutcome outcome = publish(server, FORGED_REPLY_TIMEOUT);
            assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
            assertThat(outcome.detail()).contains("NOERROR without a valid signature");
        }
    }

    @Test
    void noerrorSignedWithWrongSecretIsNotTrusted() throws IOException {
        setEpoch("4");
        TSIG forged = key("YW5vdGhlciBzZWNyZXQsIGFsc28gZm9yIHRlc3Rz");
        try (FakeDnsServer server =
                server(request -> List.of(signed(replyTo(request, Rcode.NOERROR), request, forged)))) {
            assertThat(publish(server, SHORT_TIMEOUT).result()).isEqualTo(Result.UNKNOWN);
        }
    }

    @Test
    void unsignedPrerequisiteFailureIsNotTrusted() throws IOException {
        setEpoch("4");
        try (FakeDnsServer server =
                server(request -> List.of(replyTo(request, Rcode.NXRRSET).toWire()))) {
            PublishOutcome outcome = publish(server, FORGED_REPLY_TIMEOUT);
            assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
            assertThat(outcome.detail()).contains("NXRRSET without a valid signature");
        }
    }

    @Test
    void forgedReplyDoesNotMaskGenuineReply() throws IOException {
        setEpoch("4");
        try (FakeDnsServer server = server(request -> List.of(
                new byte[] {1, 2, 3},
                replyTo(request, Rcode.NOERROR).toWire(),
                signed(replyTo(request, Rcode.NOERROR), request, key)))) {
            assertThat(publish(server)).isEqualTo(new PublishOutcome(Result.PUBLISHED, ""));
            assertThat(server.updates()).hasSize(1);
        }
    }

    @Test
    void unsignedNewerEpochIsNotTrusted() throws IOException {
        try (FakeDnsServer server = new FakeDnsServer(request -> {
            Message reply = replyTo(request, Rcode.NOERROR);
            reply.getHeader().setFlag(Flags.AA);
            reply.addRecord(new TXTRecord(name("_ha-epoch.orders"), DClass.IN, 1, "99"), Section.ANSWER);
            return List.of(reply.toWire());
        })) {
            PublishOutcome outcome = publish(server, FORGED_REPLY_TIMEOUT);
            assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
            assertThat(outcome.detail()).contains("without a valid signature");
            assertThat(server.updates()).isEmpty();
        }
    }

    @Test
    void timesOutIfServerDoesNotRespond() throws IOException {
        try (FakeDnsServer server = new FakeDnsServer(request -> List.of())) {
            assertTimesOut(server);
        }
    }

    @Test
    void malformedRepliesAreIgnored() throws IOException {
        byte[] pointerLoop = new byte[20];
        pointerLoop[2] = (byte) 0x80;
        pointerLoop[5] = 1;
        pointerLoop[12] = (byte) 0xc0;
        pointerLoop[13] = 12;
        try (FakeDnsServer server = new FakeDnsServer(request -> {
            byte[] broken = pointerLoop.clone();
            broken[0] = request.wire()[0];
            broken[1] = request.wire()[1];
            return List.of(new byte[0], new byte[] {7}, request.wire(), broken);
        })) {
            assertTimesOut(server);
        }
    }

    private static void assertTimesOut(FakeDnsServer server) {
        long started = System.nanoTime();
        PublishOutcome outcome =
                assertTimeoutPreemptively(Duration.ofSeconds(30), () -> publish(server, SHORT_TIMEOUT));
        Duration elapsed = Duration.ofNanos(System.nanoTime() - started);
        assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
        assertThat(outcome.detail()).contains(server.endpoint() + ": no response over UDP");
        assertThat(elapsed).isGreaterThanOrEqualTo(SHORT_TIMEOUT);
    }

    @Test
    void closedPortFailsFast() throws IOException {
        HostPort closedPort;
        try (DatagramSocket socket = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
            closedPort = new HostPort("127.0.0.1", socket.getLocalPort());
        }
        try (Rfc2136Provider provider = provider(closedPort)) {
            Duration longTimeout = Duration.ofSeconds(30);
            long started = System.nanoTime();
            PublishOutcome outcome = provider.publish(DESIRED, longTimeout);
            assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
            assertThat(outcome.detail()).contains("UDP port " + closedPort.port() + " is unreachable");
            VerificationResult result = provider.readBack(DESIRED, longTimeout).get(0);
            assertThat(result.state()).isEqualTo(VerificationResult.State.UNREACHABLE);
            assertThat(result.server()).isEqualTo(closedPort.toString());
            assertThat(Duration.ofNanos(System.nanoTime() - started)).isLessThan(longTimeout.dividedBy(2));
        }
    }

    @Test
    void lostReplyTriggersReadInsteadOfResend() throws IOException {
        setEpoch("4");
        try (FakeDnsServer server = server(request -> {
            apply(request);
            return List.of();
        })) {
            assertThat(publish(server, TIMEOUT.dividedBy(4))).isEqualTo(new PublishOutcome(Result.PUBLISHED, ""));
            assertThat(server.updates()).hasSize(1);
        }
    }

    @Test
    void lostUpdateIsRebuiltAndSignedAgain() throws IOException {
        setEpoch("4");
        try (FakeDnsServer server = server(request ->
                request.tcp() ? List.of(signed(replyTo(request, Rcode.NOERROR), request, key)) : List.of())) {
            assertThat(publish(server, TIMEOUT.dividedBy(4))).isEqualTo(new PublishOutcome(Result.PUBLISHED, ""));
            assertThat(server.updates()).hasSize(2);
            Set<Integer> messageIds = new HashSet<>();
            for (Request update : server.updates()) {
                messageIds.add(update.message().getHeader().getID());
                assertThat(update.message().getSection(Section.ADDITIONAL))
                        .extracting(Record::getType)
                        .containsExactly(Type.TSIG);
            }
            assertThat(messageIds).hasSize(2);
        }
    }

    @Test
    void cachedEpochSkipsRead() throws IOException {
        setEpoch("4");
        try (FakeDnsServer server = server(request -> {
                    apply(request);
                    return List.of(signed(replyTo(request, Rcode.NOERROR), request, key));
                });
                Rfc2136Provider provider = provider(server.endpoint())) {
            assertThat(provider.publish(DESIRED, TIMEOUT).result()).isEqualTo(Result.PUBLISHED);
            int queries = server.queries().size();
            assertThat(queries).isPositive();
            DesiredRecords next = new DesiredRecords(
                    "orders", 6, "_ha-epoch.orders", List.of(new AddressName("orders-rw", List.of("10.0.0.3"), 1)));
            assertThat(provider.publish(next, TIMEOUT).result()).isEqualTo(Result.PUBLISHED);
            assertThat(server.queries()).hasSize(queries);
            Record prerequisite =
                    server.updates().get(1).message().getSection(Section.PREREQ).get(0);
            assertThat(prerequisite).isEqualTo(new TXTRecord(name("_ha-epoch.orders"), DClass.IN, 0, "5"));
            assertThat(prerequisite.getTTL()).isZero();
        }
    }

    @Test
    void readBackCachesEpoch() throws IOException {
        setEpoch("4");
        try (FakeDnsServer server = server(request -> List.of(signed(replyTo(request, Rcode.NOERROR), request, key)));
                Rfc2136Provider provider = provider(server.endpoint())) {
            provider.readBack(DESIRED, TIMEOUT);
            int queries = server.queries().size();
            assertThat(provider.publish(DESIRED, TIMEOUT).result()).isEqualTo(Result.PUBLISHED);
            assertThat(server.queries()).hasSize(queries);
        }
    }

    @Test
    void largeUpdateUsesTcp() throws IOException {
        setEpoch("4");
        List<String> addresses = new ArrayList<>();
        for (int i = 1; i <= 100; i++) {
            addresses.add("10.0.1." + i);
        }
        try (FakeDnsServer server = server(request -> List.of(signed(replyTo(request, Rcode.NOERROR), request, key)));
                Rfc2136Provider provider = provider(server.endpoint())) {
            DesiredRecords large = new DesiredRecords(
                    "orders", 5, "_ha-epoch.orders", List.of(new AddressName("orders-ro", addresses, 1)));
            assertThat(provider.publish(large, TIMEOUT).result()).isEqualTo(Result.PUBLISHED);
            assertThat(server.updates()).hasSize(1).allMatch(Request::tcp);
        }
    }

    @Test
    void truncatedReplyIsRetriedOverTcp() throws IOException {
        setEpoch("4");
        try (FakeDnsServer server = new FakeDnsServer(request -> {
            if (request.isUpdate()) {
                return List.of(signed(replyTo(request, Rcode.NOERROR), request, key));
            }
            if (request.tcp()) {
                return List.of(answerQuery(request));
            }
            Message truncated = replyTo(request, Rcode.NOERROR);
            truncated.getHeader().setFlag(Flags.TC);
            return List.of(request.message().getTSIG() == null ? truncated.toWire() : signed(truncated, request, key));
        })) {
            assertThat(publish(server).result()).isEqualTo(Result.PUBLISHED);
            assertThat(server.queries())
                    .filteredOn(query -> query.message().getQuestion().getType() == Type.TXT)
                    .extracting(Request::tcp)
                    .containsExactly(false, true);
            assertThat(server.updates().get(0).message().getSection(Section.PREREQ))
                    .containsExactly(new TXTRecord(name("_ha-epoch.orders"), DClass.IN, 0, "4"));
        }
    }

    private static List<DesiredRecords> groups(int count, int epoch) {
        List<DesiredRecords> groups = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            groups.add(new DesiredRecords(
                    "g" + i,
                    epoch,
                    "_ha-epoch.g" + i,
                    List.of(
                            new AddressName("g" + i + "-rw", List.of("10.0.0." + (i % 200 + epoch)), 1),
                            new AddressName("g" + i + "-ro", List.of("10.0.1." + (i % 200 + epoch)), 1))));
        }
        return groups;
    }

    private static Set<String> groupsOf(Request update) {
        Set<String> groups = new HashSet<>();
        for (Record record : update.message().getSection(Section.PREREQ)) {
            groups.add(record.getName().getLabelString(1));
        }
        return groups;
    }

    @Test
    void batchIsOneMessageWithEpochPrerequisites() throws IOException {
        try (FakeDnsServer server = server(request -> List.of(signed(replyTo(request, Rcode.NOERROR), request, key)));
                Rfc2136Provider provider = provider(server.endpoint())) {
            assertThat(provider.publish(groups(4, 1), TIMEOUT)).containsOnly(new PublishOutcome(Result.PUBLISHED, ""));
            assertThat(provider.publish(groups(4, 2), TIMEOUT)).containsOnly(new PublishOutcome(Result.PUBLISHED, ""));

            assertThat(server.updates()).hasSize(2);
            assertThat(server.updates().get(1).tcp()).isFalse();
            assertThat(server.updates().get(1).message().getSection(Section.PREREQ))
                    .hasSize(4)
                    .allMatch(record -> record.rdataToString().equals("1"));
        }
    }

    @Test
    void thousandNamesFitInTwoMessages() throws IOException {
        try (FakeDnsServer server = server(request -> List.of(signed(replyTo(request, Rcode.NOERROR), request, key)));
                Rfc2136Provider provider = provider(server.endpoint())) {
            assertThat(provider.publish(groups(500, 1), Duration.ofSeconds(20)))
                    .hasSize(500)
                    .containsOnly(new PublishOutcome(Result.PUBLISHED, ""));
            assertThat(server.updates()).hasSize(2).allMatch(Request::tcp);
            assertThat(server.updates())
                    .extracting(request -> request.wire().length)
                    .allMatch(bytes -> bytes <= 65_535);
        }
    }

    @Test
    void rejectedGroupIsIsolatedByBisection() throws IOException {
        try (FakeDnsServer server = server(request -> List.of(signed(
                        replyTo(request, groupsOf(request).contains("g37") ? Rcode.REFUSED : Rcode.NOERROR),
                        request,
                        key)));
                Rfc2136Provider provider = provider(server.endpoint())) {
            List<PublishOutcome> outcomes = provider.publish(groups(64, 1), Duration.ofSeconds(20));
            for (int i = 0; i < 64; i++) {
                assertThat(outcomes.get(i).result()).isEqualTo(i == 37 ? Result.REJECTED : Result.PUBLISHED);
            }
            assertThat(server.updates()).hasSize(1 + 2 * 6);
        }
    }

    @Test
    void keyErrorFailsWholeBatch() throws IOException {
        try (FakeDnsServer server = server(
                        request -> List.of(replyTo(request, Rcode.REFUSED).toWire()));
                Rfc2136Provider provider = provider(server.endpoint())) {
            assertThat(provider.publish(groups(64, 1), Duration.ofSeconds(20)))
                    .extracting(PublishOutcome::result)
                    .containsOnly(Result.REJECTED);
            assertThat(server.updates()).hasSize(1);
        }
    }

    /** Models a deposed leader that resumes without knowing that its successor has switched one group. */
    @Test
    void staleGroupDoesNotBlockOtherGroups() throws IOException {
        try (FakeDnsServer server = server(request -> {
                    boolean prerequisitesMet = request.message().getSection(Section.PREREQ).stream()
                            .noneMatch(record -> record.getName().equals(name("_ha-epoch.g5"))
                                    && record.rdataToString().equals("1"));
                    if (!prerequisitesMet) {
                        zone.add(new TXTRecord(name("_ha-epoch.g5"), DClass.IN, 1, "9"));
                    }
                    return List.of(
                            signed(replyTo(request, prerequisitesMet ? Rcode.NOERROR : Rcode.NXRRSET), request, key));
                });
                Rfc2136Provider provider = provider(server.endpoint())) {
            provider.publish(groups(20, 1), Duration.ofSeconds(20));
            List<PublishOutcome> outcomes = provider.publish(groups(20, 2), Duration.ofSeconds(20));
            for (int i = 0; i < 20; i++) {
                assertThat(outcomes.get(i).result())
                        .as(outcomes.get(i).detail())
                        .isEqualTo(i == 5 ? Result.NEWER_EPOCH : Result.PUBLISHED);
            }
            assertThat(server.updates()).hasSize(3);
        }
    }

    @Test
    void messageSizeShrinksAfterTimeout() throws IOException {
        try (FakeDnsServer server = server(request -> request.wire().length > 20_000
                        ? List.of()
                        : List.of(signed(replyTo(request, Rcode.NOERROR), request, key)));
                Rfc2136Provider provider = provider(server.endpoint())) {
            assertThat(provider.publish(groups(400, 1), SHORT_TIMEOUT))
                    .extracting(PublishOutcome::result)
                    .containsOnly(Result.UNKNOWN);
            // Another batch of the same size would time out again.
            assertThat(provider.publish(groups(400, 1), Duration.ofSeconds(60)))
                    .containsOnly(new PublishOutcome(Result.PUBLISHED, ""));
            // The batch size then grows again.
            assertThat(provider.publish(groups(400, 2), SHORT_TIMEOUT))
                    .extracting(PublishOutcome::result)
                    .contains(Result.UNKNOWN);
        }
    }

    /** Deletions are a third of BIND's work in a large update. Unexpected records must still be deleted. */
    @Test
    void absentRecordSetsAreNotDeleted() throws IOException {
        setEpoch("4");
        zone.add(new AAAARecord(name("orders-rw"), DClass.IN, 1, InetAddress.getByName("fd00::1")));
        try (FakeDnsServer server = server(request -> List.of(signed(replyTo(request, Rcode.NOERROR), request, key)));
                Rfc2136Provider provider = provider(server.endpoint())) {
            provider.publish(DESIRED, TIMEOUT);
            provider.publish(
                    new DesiredRecords(
                            "orders",
                            6,
                            "_ha-epoch.orders",
                            List.of(new AddressName("orders-rw", List.of("10.0.0.3"), 1))),
                    TIMEOUT);
            assertThat(server.updates())
                    .extracting(Rfc2136ProviderTest::deletedRecords)
                    .containsExactly(
                            List.of("orders-rw AAAA", "_ha-epoch.orders TXT"),
                            List.of("orders-rw A", "_ha-epoch.orders TXT"));
        }
    }

    private static List<String> deletedRecords(Request update) {
        return update.message().getSection(Section.UPDATE).stream()
                .filter(record -> record.getDClass() == DClass.ANY)
                .map(record -> record.getName().relativize(Name.fromConstantString("db.test.")) + " "
                        + Type.string(record.getType()))
                .toList();
    }

    /** If two groups share a name in one message, the second deletes what the first added. */
    @Test
    void groupsSharingNameUseSeparateMessages() throws IOException {
        DesiredRecords other = new DesiredRecords(
                "other", 5, "_ha-epoch.other", List.of(new AddressName("orders-rw", List.of("10.0.0.9"), 1)));
        try (FakeDnsServer server = server(request -> List.of(signed(replyTo(request, Rcode.NOERROR), request, key)));
                Rfc2136Provider provider = provider(server.endpoint())) {
            provider.publish(List.of(DESIRED, other), TIMEOUT);
            assertThat(server.updates()).hasSize(2);
        }
    }

    @Test
    void toleratesReorderedRepliesAndClosedConnection() throws IOException {
        List<byte[]> buffered = new ArrayList<>();
        FakeDnsServer.TcpOptions tcpOptions = new FakeDnsServer.TcpOptions();
        try (FakeDnsServer server = new FakeDnsServer(
                        request -> {
                            byte[] response = answerQuery(request);
                            if (!request.tcp()) {
                                return List.of(response);
                            }
                            synchronized (buffered) {
                                buffered.add(0, response);
                                if (buffered.size() < 5) {
                                    return List.of();
                                }
                                List<byte[]> reversed = List.copyOf(buffered);
                                buffered.clear();
                                return reversed;
                            }
                        },
                        tcpOptions);
                Rfc2136Provider provider = provider(server.endpoint())) {
            tcpOptions.maxMessagesPerConnection = 35;
            for (DesiredRecords group : groups(20, 1)) {
                zone.add(new TXTRecord(name(group.epochName()), DClass.IN, 1, "7"));
            }
            assertThat(provider.readBack(groups(20, 1), Duration.ofSeconds(20)))
                    .hasSize(20)
                    .allSatisfy(results -> assertThat(results.get(0).detail()).contains("7 (must be 1)"));
            assertThat(server.connections()).isGreaterThan(1);
        }
    }

    @Test
    void largeReadContinuesOnNewConnectionAfterStall() throws IOException {
        AtomicInteger queries = new AtomicInteger();
        try (FakeDnsServer server = new FakeDnsServer(
                        request -> queries.incrementAndGet() == 30 ? List.of() : List.of(answerQuery(request)));
                Rfc2136Provider provider = provider(server.endpoint())) {
            assertThat(provider.readBack(groups(50, 1), Duration.ofSeconds(20)))
                    .extracting(results -> results.get(0).state())
                    .hasSize(50)
                    .containsOnly(VerificationResult.State.DIFFERS);
            assertThat(server.connections()).isGreaterThan(1);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void largeReadFallsBackToUdpIfTcpIsUnavailable(boolean tcpDisabled) throws IOException {
        FakeDnsServer.TcpOptions tcpOptions = new FakeDnsServer.TcpOptions();
        tcpOptions.tcpDisabled = tcpDisabled;
        tcpOptions.tcpUnresponsive = !tcpDisabled;
        try (FakeDnsServer server = new FakeDnsServer(request -> List.of(answerQuery(request)), tcpOptions);
                Rfc2136Provider provider = provider(server.endpoint())) {
            assertThat(provider.readBack(groups(50, 1), Duration.ofSeconds(4)))
                    .extracting(results -> results.get(0).state())
                    .hasSize(50)
                    .containsOnly(VerificationResult.State.DIFFERS);
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "5  | true  | REJECTED | allow it to change A, AAAA and TXT records of db.test.",
                "5  | false | REJECTED | unsigned REFUSED: check key name k1., its secret and algorithm (hmac-sha256), the clocks",
                "9  | true  | REJECTED | is not the primary of zone db.test.",
                "9  | false | REJECTED | unsigned NOTAUTH: check key name k1., its secret and algorithm (hmac-sha256), the clocks",
                "10 | true  | REJECTED | a name is outside zone db.test.",
                "1  | true  | REJECTED | cannot parse the update",
                "4  | true  | REJECTED | does not accept dynamic updates",
                "2  | true  | UNKNOWN | full disk",
                "11 | true  | REJECTED | unexpected for an update",
            })
    void rejectionIncludesRemedy(int rcode, boolean isSigned, Result result, String expectedText) throws IOException {
        setEpoch("4");
        try (FakeDnsServer server = server(request -> List.of(
                isSigned
                        ? signed(replyTo(request, rcode), request, key)
                        : replyTo(request, rcode).toWire()))) {
            PublishOutcome outcome = publish(server);
            assertThat(outcome.result()).isEqualTo(result);
            assertThat(outcome.detail())
                    .startsWith(server.endpoint().toString())
                    .contains(Rcode.string(rcode))
                    .contains(expectedText);
            assertThat(server.updates()).hasSize(1);
        }
    }

    @ParameterizedTest
    @CsvSource({"soon", "''", "-1", "99999999999999999999", "9999999999999999999"})
    void invalidEpochTextBlocksUpdate(String text) throws IOException {
        setEpoch(text);
        try (FakeDnsServer server = server(request -> List.of())) {
            PublishOutcome outcome = publish(server);
            assertThat(outcome.result()).isEqualTo(Result.REJECTED);
            assertThat(outcome.detail())
                    .contains("_ha-epoch.orders.db.test.")
                    .contains("\"" + text + "\"")
                    .contains("must be one TXT record with one decimal number");
            assertThat(server.updates()).isEmpty();
        }
    }

    @Test
    void duplicateEpochRecordsBlockUpdate() throws IOException {
        setEpoch("3");
        zone.add(new TXTRecord(name("_ha-epoch.orders"), DClass.IN, 1, "4"));
        try (FakeDnsServer server = server(request -> List.of())) {
            PublishOutcome outcome = publish(server);
            assertThat(outcome.result()).isEqualTo(Result.REJECTED);
            assertThat(outcome.detail()).contains("TXT \"3\", TXT \"4\"");
            assertThat(server.updates()).isEmpty();
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "orders-rw        | db2.example | must be an IPv4 or IPv6 address",
                "orders-rw        | 10.0.0.256  | must be an IPv4 or IPv6 address",
                "orders.elsewhere.| 10.0.0.1    | must be a name below db.test.",
                "a..b             | 10.0.0.1    | must be a domain name",
            })
    void invalidNameOrAddressIsRejected(String desiredName, String address, String expectedText) throws IOException {
        try (FakeDnsServer server = server(request -> List.of());
                Rfc2136Provider provider = provider(server.endpoint())) {
            DesiredRecords invalid = new DesiredRecords(
                    "orders", 5, "_ha-epoch.orders", List.of(new AddressName(desiredName, List.of(address), 1)));
            PublishOutcome outcome = provider.publish(invalid, TIMEOUT);
            assertThat(outcome.result()).isEqualTo(Result.REJECTED);
            assertThat(outcome.detail()).contains(expectedText);
            assertThat(provider.readBack(invalid, TIMEOUT).get(0).state()).isEqualTo(VerificationResult.State.DIFFERS);
            assertThat(server.updates()).isEmpty();
        }
    }

    @ParameterizedTest
    @CsvSource({"5, 10.0.0.1, DIFFERS", "4, 10.0.0.2, DIFFERS", "5, 10.0.0.2, UNREACHABLE"})
    void readBackComparesUsableRepliesIfAnotherFails(String epoch, String address, VerificationResult.State expected)
            throws IOException {
        setEpoch(epoch);
        zone.add(new ARecord(name("orders-rw"), DClass.IN, 1, InetAddress.getByName(address)));
        try (FakeDnsServer server = new FakeDnsServer(request -> List.of(
                        request.message().getQuestion().getType() == Type.AAAA
                                ? replyTo(request, Rcode.SERVFAIL).toWire()
                                : answerQuery(request)));
                Rfc2136Provider provider = provider(server.endpoint())) {
            assertThat(provider.readBack(DESIRED, TIMEOUT).get(0).state()).isEqualTo(expected);
        }
    }

    @Test
    void readBackRejectsNonAuthoritativeReply() throws IOException {
        setEpoch("5");
        try (FakeDnsServer server = new FakeDnsServer(request -> {
                    Message reply = replyTo(request, Rcode.NOERROR);
                    reply.getHeader().setFlag(Flags.RA);
                    return List.of(reply.toWire());
                });
                Rfc2136Provider provider = provider(server.endpoint())) {
            VerificationResult result = provider.readBack(DESIRED, TIMEOUT).get(0);
            assertThat(result.state()).isEqualTo(VerificationResult.State.UNREACHABLE);
            assertThat(result.detail()).contains("non-authoritative answer");
        }
    }

    @Test
    void readBackDisablesRecursionAndReportsCname() throws IOException {
        setEpoch("5");
        zone.add(new CNAMERecord(name("orders-rw"), DClass.IN, 1, name("elsewhere")));
        try (FakeDnsServer server = server(request -> List.of());
                Rfc2136Provider provider = provider(server.endpoint())) {
            VerificationResult result = provider.readBack(DESIRED, TIMEOUT).get(0);
            assertThat(result.state()).isEqualTo(VerificationResult.State.DIFFERS);
            assertThat(result.detail()).contains("orders-rw.db.test.: CNAME elsewhere.db.test. (must be address");
            assertThat(server.queries())
                    .hasSize(3)
                    .noneMatch(query -> query.message().getHeader().getFlag(Flags.RD));
        }
    }

    @Test
    void warnsAboutHighNegativeTtl() throws IOException {
        Name origin = Name.fromConstantString("db.test.");
        zone.add(new SOARecord(origin, DClass.IN, 3600, origin, origin, 1, 60, 60, 3600, 300));
        try (FakeDnsServer server = server(request -> List.of());
                Rfc2136Provider provider = provider(server.endpoint())) {
            assertThat(provider.warnings(DESIRED, TIMEOUT))
                    .singleElement()
                    .returns(ProblemCode.DNS_NEGATIVE_TTL_HIGH, Problem::code)
                    .asString()
                    .contains("zone db.test.", "300 s");
            zone.clear();
            zone.add(new SOARecord(origin, DClass.IN, 3600, origin, origin, 1, 60, 60, 3600, 2));
            assertThat(provider.warnings(DESIRED, TIMEOUT)).isEmpty();
        }
    }

    @Test
    void warnsIfServerIgnoresPrerequisites() throws IOException {
        setEpoch("4");
        try (FakeDnsServer server = new FakeDnsServer(request -> List.of(
                        request.isUpdate()
                                ? signed(replyTo(request, Rcode.NOERROR), request, key)
                                : answerQuery(request)));
                Rfc2136Provider provider = provider(server.endpoint())) {
            assertThat(provider.warnings(DESIRED, TIMEOUT))
                    .singleElement()
                    .returns(ProblemCode.DNS_PREREQUISITES_IGNORED, Problem::code);
        }
    }

    @Test
    void closedProviderSendsNothing() throws IOException {
        try (FakeDnsServer server = server(request -> List.of())) {
            Rfc2136Provider provider = provider(server.endpoint());
            provider.close();
            assertThat(provider.publish(DESIRED, TIMEOUT).result()).isEqualTo(Result.UNKNOWN);
            assertThat(provider.readBack(DESIRED, TIMEOUT))
                    .extracting(VerificationResult::state)
                    .containsExactly(VerificationResult.State.UNREACHABLE);
            assertThat(server.updates()).isEmpty();
            assertThat(server.queries()).isEmpty();
        }
    }
}
