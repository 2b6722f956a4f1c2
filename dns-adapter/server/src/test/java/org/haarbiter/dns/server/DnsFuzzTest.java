package org.haarbiter.dns.server;

import java.util.Arrays;
import java.util.HexFormat;
import org.haarbiter.common.fuzz.Fuzz;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.xbill.DNS.WireParseException;

/** Fuzzes the embedded DNS server, which must accept arbitrary packets from spoofed addresses. */
@Tag("full-only")
class DnsFuzzTest {
    @Test
    void arbitraryPacketIsAnsweredOrDropped() {
        QueryResponder responder = MalformedPacketsTest.responder();
        byte[] out = new byte[QueryResponder.MAX_BYTES];
        Fuzz.run("dns", MalformedPacketsTest.queries(true), 1 << 20, packet -> {
            boolean tcp = packet.length % 2 == 0;
            int length = responder.respond(packet, packet.length, 0, Cidr.IPV4_LOW | 1, tcp, out);
            if (length == QueryResponder.NO_RESPONSE) {
                return "dropped";
            }
            byte[] response = Arrays.copyOf(out, length);
            try {
                MalformedPacketsTest.assertValidResponse(
                        packet, response, tcp, HexFormat.of().formatHex(packet));
            } catch (WireParseException e) {
                // RFC 7871 requires echoing a client subnet of family 0, which dnsjava cannot parse.
                if (!String.valueOf(e.getMessage()).contains("unknown address family")) {
                    throw e;
                }
            }
            return (response[3] & 0x0f) == WireFormat.NOERROR ? "accepted" : "rejected";
        });
    }
}
