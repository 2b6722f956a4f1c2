package org.haarbiter.dns.client;

import java.io.EOFException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.SocketTimeoutException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Message;

/**
 * Pipelines messages on one TCP connection. Replies may arrive in any order (RFC 7766, 6.2.1.1). Reads and writes are
 * interleaved, because a server that stops reading until its replies are consumed would otherwise deadlock the
 * exchange. Single-use and not thread-safe.
 */
final class PipelinedTcpClient {

    /** The maximum number of messages in flight. Each needs a unique ID out of 65,536. */
    private static final int MAX_IN_FLIGHT = 10_000;

    /**
     * A connection whose replies pause for this long is replaced. BIND 9.20 sometimes stops reading from a connection
     * that has over a hundred queries in flight, without closing it. Longer than a round trip and one TCP
     * retransmission.
     */
    private static final long STALL_NANOS = 500_000_000;

    private final InetSocketAddress server;
    private final List<SignedRequest> messages;
    private final @Nullable DnsReply[] replies;
    private final ArrayDeque<Integer> unsent = new ArrayDeque<>();
    private final Map<Integer, Integer> inFlight = new HashMap<>();
    private final ByteBuffer out = ByteBuffer.allocate(2 + Message.MAXLENGTH);
    private final ByteBuffer in = ByteBuffer.allocate(2 * (2 + Message.MAXLENGTH));
    private int replyCount;

    PipelinedTcpClient(InetSocketAddress server, List<SignedRequest> messages) {
        this.server = server;
        this.messages = messages;
        this.replies = new @Nullable DnsReply[messages.size()];
    }

    /**
     * Sends the messages and returns one reply per message, in input order. Messages that are too large for DNS are not
     * sent.
     *
     * @param retry whether to resend unanswered messages on a new connection when the server closes one or stalls,
     *     as long as each connection yields some replies
     * @param firstReplyDeadlineNanos the deadline for the first reply
     */
    List<DnsReply> run(boolean retry, long firstReplyDeadlineNanos, long deadlineNanos) {
        DnsReply failure = null;
        while (failure == null) {
            int before = replyCount;
            queueUnanswered();
            if (unsent.isEmpty()) {
                break;
            }
            try {
                exchange(retry, firstReplyDeadlineNanos, deadlineNanos);
            } catch (SocketTimeoutException e) {
                failure = new DnsReply(DnsReply.Kind.NO_RESPONSE, null, "no response over TCP");
            } catch (EOFException e) {
                // RFC 7766 6.2.4: a server may close a connection at any time.
                if (!retry || replyCount == before) {
                    failure = new DnsReply(
                            DnsReply.Kind.NO_RESPONSE, null, "the connection was closed without a response");
                }
            } catch (ConnectException | NoRouteToHostException e) {
                failure = new DnsReply(
                        DnsReply.Kind.UNDELIVERED,
                        null,
                        "TCP port " + server.getPort() + " is unreachable (" + e.getMessage()
                                + "): start the DNS server, or open the port");
            } catch (IOException e) {
                failure = new DnsReply(DnsReply.Kind.NO_RESPONSE, null, "the connection failed: " + ErrorText.of(e));
            }
        }
        List<DnsReply> result = new ArrayList<>();
        for (DnsReply reply : replies) {
            result.add(reply == null && failure != null ? failure : requireReply(reply));
        }
        return result;
    }

    private static DnsReply requireReply(@Nullable DnsReply reply) {
        if (reply == null) {
            throw new IllegalStateException("the exchange ended with neither a reply nor a failure");
        }
        return reply;
    }

    private void queueUnanswered() {
        unsent.clear();
        inFlight.clear();
        out.clear().flip();
        in.clear();
        for (int i = 0; i < messages.size(); i++) {
            int bytes = messages.get(i).wire().length;
            if (replies[i] == null && bytes > Message.MAXLENGTH) {
                replies[i] = new DnsReply(
                        DnsReply.Kind.UNDELIVERED,
                        null,
                        "the message has " + bytes + " bytes (must be at most " + Message.MAXLENGTH
                                + "): give the group fewer names or addresses");
            } else if (replies[i] == null) {
                unsent.add(i);
            }
        }
    }

    /** Returns when all messages are answered or, with {@code retry}, when the replies have begun and then stalled. */
    private void exchange(boolean retry, long firstReplyDeadlineNanos, long deadlineNanos) throws IOException {
        try (Selector selector = Selector.open();
                SocketChannel channel = SocketChannel.open()) {
            channel.configureBlocking(false);
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            boolean connected = channel.connect(server);
            SelectionKey key = channel.register(selector, SelectionKey.OP_CONNECT);
            int earlierReplies = replyCount;
            long lastReadNanos = System.nanoTime();
            while (true) {
                if (connected) {
                    fillWriteBuffer();
                    channel.write(out);
                    if (unsent.isEmpty() && inFlight.isEmpty()) {
                        return;
                    }
                    boolean hasOutput = out.hasRemaining();
                    key.interestOps(hasOutput ? SelectionKey.OP_READ | SelectionKey.OP_WRITE : SelectionKey.OP_READ);
                }
                long untilNanos = replyCount == 0 ? firstReplyDeadlineNanos : deadlineNanos;
                long millis = (untilNanos - System.nanoTime() + 999_999) / 1_000_000;
                if (millis <= 0) {
                    throw new SocketTimeoutException("timed out");
                }
                if (retry && replyCount > earlierReplies) {
                    millis = Math.min(millis, (lastReadNanos + STALL_NANOS - System.nanoTime()) / 1_000_000);
                    if (millis <= 0) {
                        return;
                    }
                }
                boolean ready = selector.select(millis) > 0;
                selector.selectedKeys().clear();
                if (Thread.currentThread().isInterrupted()) {
                    throw new InterruptedIOException("this process is stopping");
                }
                if (!connected) {
                    connected = channel.finishConnect();
                } else if (ready && key.isReadable()) {
                    read(channel);
                    lastReadNanos = System.nanoTime();
                }
            }
        }
    }

    /** Adds complete messages to the write buffer while they fit and their IDs are not in flight. */
    private void fillWriteBuffer() {
        if (out.hasRemaining()) {
            return;
        }
        out.clear();
        while (!unsent.isEmpty() && inFlight.size() < MAX_IN_FLIGHT) {
            int index = unsent.element();
            SignedRequest message = messages.get(index);
            int messageId = message.message().getHeader().getID();
            if (inFlight.containsKey(messageId) || out.remaining() < 2 + message.wire().length) {
                break;
            }
            out.putShort((short) message.wire().length).put(message.wire());
            inFlight.put(messageId, index);
            unsent.remove();
        }
        out.flip();
    }

    private void read(SocketChannel channel) throws IOException {
        int bytesRead = channel.read(in);
        in.flip();
        while (in.remaining() >= 2) {
            int length = Short.toUnsignedInt(in.getShort(in.position()));
            if (in.remaining() < 2 + length) {
                break;
            }
            in.getShort();
            byte[] wire = new byte[length];
            in.get(wire);
            handleReply(wire);
        }
        in.compact();
        if (bytesRead < 0) {
            throw new EOFException("closed");
        }
    }

    private void handleReply(byte[] wire) {
        Integer index = wire.length < 2 ? null : inFlight.get(((wire[0] & 0xff) << 8) | (wire[1] & 0xff));
        DnsReply reply = index == null ? null : DnsClient.parseReply(messages.get(index), wire);
        if (index != null && reply != null) {
            replies[index] = reply;
            inFlight.remove(messages.get(index).message().getHeader().getID());
            replyCount++;
        }
    }
}
