package org.haarbiter.dns.client;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Address;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.WireParseException;

/**
 * Sends messages to one server and collects the replies until a deadline. Blocking, stateless and thread-safe.
 *
 * <p>Avoids dnsjava's resolvers: they accept the first datagram with the right message ID, so a forged reply would mask
 * the real one, and their timers are coarse.
 */
public final class DnsClient {

    /**
     * The largest update sent over UDP. Larger datagrams are fragmented and PowerDNS drops them, so larger updates use
     * TCP.
     */
    private static final int MAX_UDP_BYTES = 1_200;

    /** This many queries fit into the smallest common socket buffer. */
    private static final int UDP_BATCH_SIZE = 64;

    private static final long RESEND_NANOS = 150_000_000L;

    private DnsClient() {}

    /**
     * Sends updates once, over TCP if there are several. Never retries, because the caller must read the zone first.
     */
    public static List<DnsReply> update(HostPort server, List<SignedRequest> updates, boolean tcp, long deadlineNanos) {
        if (tcp || updates.size() > 1 || updates.get(0).wire().length > MAX_UDP_BYTES) {
            return sendTcp(server, updates, false, deadlineNanos);
        }
        return sendUdp(server, updates, Long.MAX_VALUE, deadlineNanos);
    }

    /**
     * Sends all queries at once and returns the replies in query order. Small batches use UDP: lost queries are resent,
     * and truncated replies are refetched over TCP. Large batches use TCP, because that many datagrams would overflow
     * the server's buffer and trigger its rate limit.
     */
    public static List<DnsReply> query(HostPort server, List<SignedRequest> queries, long deadlineNanos) {
        if (queries.size() > UDP_BATCH_SIZE) {
            long now = System.nanoTime();
            long halfway = now + (deadlineNanos - now) / 2;
            List<DnsReply> replies = new PipelinedTcpClient(address(server), queries).run(true, halfway, deadlineNanos);
            if (replies.stream().anyMatch(reply -> reply.message() != null)) {
                return replies;
            }
            // A firewall may block TCP, so fall back to slower UDP batches.
            List<DnsReply> udpReplies = new ArrayList<>();
            for (int from = 0; from < queries.size(); from += UDP_BATCH_SIZE) {
                int to = Math.min(queries.size(), from + UDP_BATCH_SIZE);
                udpReplies.addAll(query(server, queries.subList(from, to), deadlineNanos));
            }
            return udpReplies;
        }
        List<DnsReply> replies = sendUdp(server, queries, RESEND_NANOS, deadlineNanos);
        for (int i = 0; i < queries.size(); i++) {
            Message message = replies.get(i).message();
            if (message != null && message.getHeader().getFlag(Flags.TC)) {
                replies.set(
                        i,
                        sendTcp(server, List.of(queries.get(i)), true, deadlineNanos)
                                .get(0));
            }
        }
        return replies;
    }

    private static List<DnsReply> sendTcp(
            HostPort server, List<SignedRequest> messages, boolean retry, long deadlineNanos) {
        return new PipelinedTcpClient(address(server), messages).run(retry, deadlineNanos, deadlineNanos);
    }

    private static List<DnsReply> sendUdp(
            HostPort server, List<SignedRequest> requests, long resendNanos, long deadlineNanos) {
        @Nullable DnsReply[] replies = new @Nullable DnsReply[requests.size()];
        boolean[] done = new boolean[requests.size()];
        int pending = requests.size();
        String failure = "no response over UDP";
        DnsReply.Kind kind = DnsReply.Kind.NO_RESPONSE;
        // On a connected socket, the kernel drops datagrams from other sources and reports an unreachable port.
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(address(server));
            long started = System.nanoTime();
            long sendAt = started;
            byte[] buffer = new byte[65_535];
            while (pending > 0) {
                long now = System.nanoTime();
                if (now - deadlineNanos >= 0) {
                    break;
                }
                if (now - sendAt >= 0) {
                    for (int i = 0; i < requests.size(); i++) {
                        if (!done[i]) {
                            byte[] wire = requests.get(i).wire();
                            socket.send(new DatagramPacket(wire, wire.length));
                        }
                    }
                    sendAt = resendNanos == Long.MAX_VALUE ? deadlineNanos : now + resendNanos;
                }
                long wakeAt = sendAt - deadlineNanos < 0 ? sendAt : deadlineNanos;
                DatagramPacket packet = new DatagramPacket(buffer, buffer.length);
                socket.setSoTimeout(millisUntil(wakeAt));
                try {
                    socket.receive(packet);
                } catch (SocketTimeoutException e) {
                    continue; // time to resend, or the deadline passed
                }
                byte[] wire = Arrays.copyOf(packet.getData(), packet.getLength());
                int index = findRequest(requests, done, wire);
                DnsReply reply = index < 0 ? null : parseReply(requests.get(index), wire);
                if (reply == null) {
                    continue; // not a reply to a pending request
                }
                replies[index] = reply;
                if (reply.kind() == DnsReply.Kind.ANSWERED || isUnsignedRejection(reply)) {
                    done[index] = true;
                    pending--;
                }
            }
        } catch (PortUnreachableException e) {
            kind = DnsReply.Kind.UNDELIVERED;
            failure = "UDP port " + server.port() + " is unreachable: start the DNS server, or correct the address";
        } catch (IOException e) {
            kind = DnsReply.Kind.UNDELIVERED;
            failure = "could not be sent: " + ErrorText.of(e);
        }
        List<DnsReply> result = new ArrayList<>();
        for (DnsReply reply : replies) {
            result.add(reply == null ? new DnsReply(kind, null, failure) : reply);
        }
        return result;
    }

    /** Returns the index of the pending request that the bytes reply to, or -1. */
    private static int findRequest(List<SignedRequest> requests, boolean[] done, byte[] wire) {
        for (int i = 0; i < requests.size(); i++) {
            if (!done[i] && isReplyTo(requests.get(i), wire)) {
                return i;
            }
        }
        return -1;
    }

    /** Whether the bytes are a reply to this request, by message ID and opcode. */
    private static boolean isReplyTo(SignedRequest request, byte[] wire) {
        return wire.length >= 12
                && (wire[2] & 0x80) != 0
                && request.message().getHeader().getID() == (((wire[0] & 0xff) << 8) | (wire[1] & 0xff))
                && request.message().getHeader().getOpcode() == ((wire[2] >> 3) & 0x0f);
    }

    /** Parses the bytes as a reply to this message; null if they are a forged reply, a late reply, or garbage. */
    static @Nullable DnsReply parseReply(SignedRequest request, byte[] wire) {
        Message reply = isReplyTo(request, wire) ? parse(wire) : null;
        // BIND omits the question from some error replies; if present, it must match.
        if (reply == null
                || (reply.getQuestion() != null
                        && !reply.getQuestion().equals(request.message().getQuestion()))) {
            return null;
        }
        return request.verifies(reply, wire) ? DnsReply.verified(reply) : DnsReply.unverified(reply);
    }

    private static @Nullable Message parse(byte[] wire) {
        try {
            return new Message(wire);
        } catch (WireParseException e) {
            return null; // ignore garbage and keep waiting
        } catch (IOException e) {
            throw new AssertionError("unexpected I/O error on an in-memory DNS message", e);
        }
    }

    /**
     * Whether an unsigned reply is a rejection. A server that does not know the key cannot sign its rejection, so a
     * rejection ends the wait. Other unsigned replies do not, because the real reply may still arrive.
     */
    private static boolean isUnsignedRejection(DnsReply reply) {
        Message message = reply.message();
        if (message == null) {
            return false;
        }
        int rcode = message.getHeader().getRcode();
        return rcode == Rcode.NOTAUTH
                || rcode == Rcode.REFUSED
                || rcode == Rcode.FORMERR
                || rcode == Rcode.NOTIMP
                || rcode == Rcode.SERVFAIL
                || rcode == Rcode.NOTZONE;
    }

    private static InetSocketAddress address(HostPort server) {
        try {
            return new InetSocketAddress(Address.getByAddress(server.host()), server.port());
        } catch (UnknownHostException e) {
            throw new IllegalArgumentException(
                    "server: " + server + " (must be an IP address; settings validation should have rejected it)", e);
        }
    }

    private static int millisUntil(long nanos) {
        long millis = (nanos - System.nanoTime() + 999_999) / 1_000_000;
        return (int) Math.max(1, Math.min(millis, Integer.MAX_VALUE));
    }
}
