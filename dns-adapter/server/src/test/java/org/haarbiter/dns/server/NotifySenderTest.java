package org.haarbiter.dns.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Opcode;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.TSIGRecord;
import org.xbill.DNS.Type;

/** Tests the NOTIFY messages that a secondary receives. The test acts as the secondary. */
class NotifySenderTest {

    private static final TsigKey KEY = new TsigKey("k1", "hmac-sha256", DnsFixtures.SECRET);
    private static final TSIG TSIG_KEY = TransferHandler.tsig(KEY);

    private final HostPort address = DnsFixtures.freeEndpoint();
    private final DatagramSocket secondary = socket();
    private final HostPort secondaryAddress = new HostPort("127.0.0.1", secondary.getLocalPort());
    private final AuthoritativeServer server = new AuthoritativeServer(
            DnsFixtures.settings(
                    address,
                    new DnsServerSettings.Zone(
                            List.of("k1"), List.of(), List.of(new DnsServerSettings.Secondary(secondaryAddress, "k1"))),
                    new DnsServerSettings.RateLimit(0, 0, List.of()),
                    null),
            () -> new Staleness(0, 0));

    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Notification(Message message, byte[] wire, InetAddress from, int port) {
        long serial() {
            return ((SOARecord) message.getSection(Section.ANSWER).get(0)).getSerial();
        }
    }

    private static DatagramSocket socket() {
        try {
            DatagramSocket socket = new DatagramSocket(0, InetAddress.getLoopbackAddress());
            socket.setSoTimeout(20_000);
            return socket;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @BeforeEach
    void start() throws IOException {
        server.start();
    }

    @AfterEach
    void stop() {
        server.close();
        secondary.close();
    }

    private Notification receive() throws IOException {
        DatagramPacket packet = new DatagramPacket(new byte[4_096], 4_096);
        secondary.receive(packet);
        byte[] wire = Arrays.copyOf(packet.getData(), packet.getLength());
        return new Notification(new Message(wire), wire, packet.getAddress(), packet.getPort());
    }

    private void reply(Notification notification, int rcode, boolean signed) throws IOException {
        Message reply = new Message(notification.message().getHeader().getID());
        reply.getHeader().setOpcode(Opcode.NOTIFY);
        reply.getHeader().setFlag(Flags.QR);
        reply.getHeader().setRcode(rcode);
        reply.addRecord(notification.message().getQuestion(), Section.QUESTION);
        if (signed) {
            TSIGRecord signature = TSIG_KEY.generate(
                    reply, reply.toWire(), Rcode.NOERROR, notification.message().getTSIG());
            reply.addRecord(signature, Section.ADDITIONAL);
        }
        byte[] wire = reply.toWire();
        secondary.send(new DatagramPacket(wire, wire.length, notification.from(), notification.port()));
    }

    private SecondaryState state() {
        return server.secondaries().get(0);
    }

    @Test
    void changesAreCoalescedUntilAcknowledged() throws IOException {
        server.serve(DnsFixtures.zone(1));
        Notification first = receive();
        assertThat(first.message().getHeader().getOpcode()).isEqualTo(Opcode.NOTIFY);
        assertThat(first.message().getHeader().getFlag(Flags.AA)).isTrue();
        assertThat(first.message().getQuestion().getType()).isEqualTo(Type.SOA);
        assertThat(first.message().getQuestion().getName()).hasToString("db.test.");
        assertThat(first.serial()).isEqualTo(1);
        assertThat(TSIG_KEY.verify(first.message(), first.wire(), null)).isEqualTo(Rcode.NOERROR);
        assertThat(first.from().getHostAddress())
                .as("NOTIFY comes from the listen address")
                .isEqualTo("127.0.0.1");

        // Changes are coalesced while a notification is in flight.
        server.serve(DnsFixtures.zone(2));
        server.serve(DnsFixtures.zone(3));
        DnsFixtures.await("the changes are known", () -> state().desiredSerial() == 3);

        // On a slow machine a notification is retransmitted before the reply. A retransmission keeps its message ID.
        List<Notification> received = new ArrayList<>(List.of(first));
        reply(first, Rcode.NOERROR, true);
        secondary.setSoTimeout(50);
        DnsFixtures.await("the newest serial is acknowledged", () -> {
            try {
                Notification next = receive();
                received.add(next);
                reply(next, Rcode.NOERROR, true);
            } catch (SocketTimeoutException e) {
                return state().acknowledgedSerial() == 3;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return false;
        });
        assertThat(received.get(received.size() - 1).serial()).isEqualTo(3);
        assertThat(received.stream()
                        .map(sent -> sent.message().getHeader().getID())
                        .distinct())
                .as("three changes, but at most two notifications")
                .hasSizeLessThanOrEqualTo(2);
        assertThat(server.metrics().transfers().notifiesSent()).isGreaterThanOrEqualTo(received.size());
    }

    @Test
    void unacknowledgedNotifyIsRetried() throws IOException {
        server.serve(DnsFixtures.zone(1));
        Notification first = receive();
        server.serve(DnsFixtures.zone(2));
        DnsFixtures.await("the change is known", () -> state().desiredSerial() == 2);
        reply(first, Rcode.NOERROR, false); // forged, because it is unsigned
        Notification retry = receive();
        assertThat(retry.serial()).as("the retry carries the newest serial").isEqualTo(2);
        assertThat(state().acknowledgedSerial()).isEqualTo(-1);
        reply(retry, Rcode.NOERROR, true);
        DnsFixtures.await("it is acknowledged", () -> state().acknowledgedSerial() == 2);
    }

    @Test
    void refusedNotifyIsCounted() throws IOException {
        server.serve(DnsFixtures.zone(1));
        reply(receive(), Rcode.REFUSED, false);
        DnsFixtures.await("it is counted", () -> server.metrics().transfers().notifyFailures() == 1);
        server.serve(DnsFixtures.zone(2));
        assertThat(receive().serial()).as("the next change is notified").isEqualTo(2);
    }
}
