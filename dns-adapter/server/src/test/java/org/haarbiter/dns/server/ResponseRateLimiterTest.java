package org.haarbiter.dns.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.api.Test;
import org.xbill.DNS.CookieOption;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.OPTRecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

class ResponseRateLimiterTest {

    private static final long SECOND = 1_000_000_000L;
    private static final long CLIENT = Cidr.IPV4_LOW | 0x0a01_0203L;

    private static Map<ResponseRateLimiter.Verdict, Integer> acquire(
            ResponseRateLimiter limiter, int times, long low, long nowNanos) {
        Map<ResponseRateLimiter.Verdict, Integer> verdicts = new EnumMap<>(ResponseRateLimiter.Verdict.class);
        for (int i = 0; i < times; i++) {
            verdicts.merge(limiter.acquire(0, low, nowNanos), 1, Integer::sum);
        }
        return verdicts;
    }

    @Test
    void allowsConfiguredRatePerSecond() {
        ResponseRateLimiter limiter = new ResponseRateLimiter(100, 2);
        long now = 5 * SECOND;
        assertThat(acquire(limiter, 300, CLIENT, now))
                .containsEntry(ResponseRateLimiter.Verdict.SEND, 100)
                .containsEntry(ResponseRateLimiter.Verdict.SLIP, 100)
                .containsEntry(ResponseRateLimiter.Verdict.DROP, 100);
        assertThat(acquire(limiter, 100, CLIENT, now + SECOND / 2)).containsEntry(ResponseRateLimiter.Verdict.SEND, 50);
        assertThat(acquire(limiter, 300, CLIENT, now + 10 * SECOND))
                .containsEntry(ResponseRateLimiter.Verdict.SEND, 100);
        // A slightly stale timestamp from another thread neither adds nor removes tokens.
        assertThat(acquire(limiter, 10, CLIENT, now + 9 * SECOND)).doesNotContainKey(ResponseRateLimiter.Verdict.SEND);
        assertThat(acquire(limiter, 100, CLIENT, now + 11 * SECOND))
                .containsEntry(ResponseRateLimiter.Verdict.SEND, 100);
    }

    @Test
    void limitsEachNetworkSeparately() {
        ResponseRateLimiter limiter = new ResponseRateLimiter(10, 0);
        assertThat(acquire(limiter, 20, CLIENT, SECOND)).containsEntry(ResponseRateLimiter.Verdict.SEND, 10);
        assertThat(acquire(limiter, 20, CLIENT + 1, SECOND))
                .as("the same /24")
                .containsExactly(Map.entry(ResponseRateLimiter.Verdict.DROP, 20));
        assertThat(acquire(limiter, 20, CLIENT + 0x100, SECOND)).containsEntry(ResponseRateLimiter.Verdict.SEND, 10);
        long high = 0x2001_0db8_0000_0100L;
        assertThat(limiter.acquire(high, 1, SECOND)).isEqualTo(ResponseRateLimiter.Verdict.SEND);
        for (int i = 0; i < 9; i++) {
            limiter.acquire(high + i, i, SECOND);
        }
        assertThat(limiter.acquire(high + 0xff, 99, SECOND))
                .as("the same /56")
                .isEqualTo(ResponseRateLimiter.Verdict.DROP);
        assertThat(limiter.acquire(high + 0x100, 1, SECOND)).isEqualTo(ResponseRateLimiter.Verdict.SEND);
    }

    /**
     * Returns the first response to two copies of the query, because every other response over the limit is dropped.
     */
    private static Message sendTwice(HostPort server, Message query) throws IOException {
        byte[] wire = query.toWire();
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(new InetSocketAddress(server.host(), server.port()));
            socket.setSoTimeout(10_000);
            socket.send(new DatagramPacket(wire, wire.length));
            socket.send(new DatagramPacket(wire, wire.length));
            byte[] response = new byte[QueryResponder.MAX_UDP_BYTES];
            socket.receive(new DatagramPacket(response, response.length));
            return new Message(response);
        }
    }

    @Test
    void limitsOnlyUdpWithoutValidCookie() throws IOException {
        HostPort address = DnsFixtures.freeEndpoint();
        DnsServerSettings settings = DnsFixtures.settings(
                address, new DnsServerSettings.RateLimit(1, List.of(Cidr.parse("192.0.2.0/24"))), null);
        // The clock is frozen, so no tokens are refilled.
        try (AuthoritativeServer server =
                new AuthoritativeServer(settings, () -> new Staleness(0, 0), () -> SECOND, true)) {
            server.start();
            server.serve(DnsFixtures.zone(1));
            Message query = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
            assertThat(sendTwice(address, query).getSection(Section.ANSWER)).hasSize(1);
            Message slipped = sendTwice(address, query);
            assertThat(slipped.getHeader().getFlag(Flags.TC)).isTrue();
            assertThat(slipped.getSection(Section.ANSWER)).isEmpty();
            assertThat(slipped.getQuestion()).isEqualTo(query.getQuestion());
            assertThat(new Message(DnsFixtures.queryTcp(address, query.toWire())).getSection(Section.ANSWER))
                    .hasSize(1);

            // A valid cookie proves that the address is not spoofed, so the client is exempt from the limit.
            byte[] clientCookie = {8, 7, 6, 5, 4, 3, 2, 1};
            Message withCookie = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
            withCookie.addRecord(new OPTRecord(1_232, 0, 0, 0, new CookieOption(clientCookie)), Section.ADDITIONAL);
            Message cookieResponse = sendTwice(address, withCookie);
            assertThat(cookieResponse.getHeader().getFlag(Flags.TC)).isTrue();
            CookieOption cookie = (CookieOption)
                    Objects.requireNonNull(cookieResponse.getOPT()).getOptions().get(0);
            Message withServerCookie = DnsFixtures.newQuery("orders-rw.db.test.", Type.A);
            withServerCookie.addRecord(
                    new OPTRecord(
                            1_232,
                            0,
                            0,
                            0,
                            new CookieOption(
                                    clientCookie, cookie.getServerCookie().orElseThrow())),
                    Section.ADDITIONAL);
            assertThat(sendTwice(address, withServerCookie).getSection(Section.ANSWER))
                    .hasSize(1);
            assertThat(server.metrics().dropped().rateSlipped()).isPositive();
        }
    }
}
