package org.haarbiter.dns.server;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.DatagramPacket;
import io.netty.channel.socket.nio.NioDatagramChannel;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Address;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Opcode;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.TSIGRecord;
import org.xbill.DNS.Type;

/**
 * Sends NOTIFY messages to secondaries when a zone changes (RFC 1996). At most one is in flight per secondary. The next
 * is sent after the acknowledgement, with the latest serial, so bursts of changes are coalesced. All state is confined
 * to the single thread of the event loop group.
 */
final class NotifySender {

    /**
     * The delays before a NOTIFY is resent. They start shorter than RFC 1996 3.6 suggests, because there are few
     * secondaries and packets can be lost.
     */
    private static final long[] RETRY_DELAYS_MILLIS = {500, 1_000, 2_000, 4_000, 8_000, 16_000};

    private final DnsServerMetrics metrics;
    private final DnsWarningLog warnings;
    private final EventLoopGroup loop;
    private final List<Secondary> secondaries = new ArrayList<>();
    private final SecureRandom random = new SecureRandom();
    private final Map<Boolean, Channel> channels = new HashMap<>();

    private static final class Secondary {
        final String zone;
        final HostPort address;
        final InetSocketAddress socketAddress;
        final @Nullable TSIG key;
        // Written by the event loop thread, read by any thread.
        volatile long desiredSerial = -1;
        volatile long acknowledgedSerial = -1;
        volatile long transferredSerial = -1;

        @Nullable
        ZoneContents contents;

        int id = -1;
        long inFlightSerial;
        int attempt;

        @Nullable
        TSIGRecord signature;

        @Nullable
        ScheduledFuture<?> retryTimer;

        Secondary(String zone, HostPort address, InetSocketAddress socketAddress, @Nullable TSIG key) {
            this.zone = zone;
            this.address = address;
            this.socketAddress = socketAddress;
            this.key = key;
        }
    }

    /**
     * Creates the sender.
     *
     * @param loop a single-threaded event loop group; closed by the caller
     */
    NotifySender(DnsServerSettings settings, DnsServerMetrics metrics, DnsWarningLog warnings, EventLoopGroup loop) {
        this.metrics = metrics;
        this.warnings = warnings;
        this.loop = loop;
        settings.zones().forEach((zone, zoneSettings) -> {
            for (DnsServerSettings.Secondary secondary : zoneSettings.secondaries()) {
                TsigKey key = settings.keys().get(secondary.key());
                secondaries.add(new Secondary(
                        zone,
                        secondary.address(),
                        socketAddress(secondary.address()),
                        key == null ? null : TransferHandler.tsig(key)));
            }
        });
    }

    private static InetSocketAddress socketAddress(HostPort endpoint) {
        try {
            return new InetSocketAddress(Address.getByAddress(endpoint.host()), endpoint.port());
        } catch (IOException e) {
            throw new IllegalArgumentException(endpoint + " (must be an address)", e);
        }
    }

    /**
     * Opens a socket for each address family that the secondaries use.
     *
     * @param localAddresses this server's listen addresses; secondaries check the source address of a NOTIFY
     * @throws IOException if a socket cannot be opened
     */
    void start(List<InetAddress> localAddresses) throws IOException {
        for (Secondary secondary : secondaries) {
            boolean ipv6 = secondary.socketAddress.getAddress().getAddress().length == 16;
            if (channels.containsKey(ipv6)) {
                continue;
            }
            InetAddress source = null;
            for (InetAddress address : localAddresses) {
                source = source == null && address.getAddress().length == 16 == ipv6 ? address : source;
            }
            if (source == null) {
                throw new IOException("secondary " + secondary.address + " of " + secondary.zone
                        + ": listen has no address of the same family (one is needed as the NOTIFY source address)");
            }
            ChannelFuture bound = new Bootstrap()
                    .group(loop)
                    .channel(NioDatagramChannel.class)
                    .handler(new ReplyHandler())
                    .bind(source, 0)
                    .awaitUninterruptibly();
            if (!bound.isSuccess()) {
                throw new IOException(
                        "cannot send NOTIFY messages from " + source + ": " + ErrorText.of(bound.cause()),
                        bound.cause());
            }
            channels.put(ipv6, bound.channel());
        }
    }

    /** Notifies the secondaries that the zone has changed. Thread-safe. */
    void notifyChange(ZoneContents contents) {
        loop.execute(() -> {
            for (Secondary secondary : secondaries) {
                if (secondary.zone.equals(contents.origin())) {
                    secondary.contents = contents;
                    secondary.desiredSerial = contents.serial();
                    if (secondary.id < 0) {
                        startNotify(secondary);
                    }
                }
            }
        });
    }

    /** Records that a client, possibly a secondary, has the zone at this serial. Thread-safe. */
    void recordTransfer(String zone, InetSocketAddress client, long serial) {
        loop.execute(() -> {
            for (Secondary secondary : secondaries) {
                if (secondary.zone.equals(zone)
                        && secondary.socketAddress.getAddress().equals(client.getAddress())) {
                    secondary.transferredSerial = serial;
                }
            }
        });
    }

    /** The known state of each secondary. Thread-safe. */
    List<SecondaryState> states() {
        return secondaries.stream()
                .map(secondary -> new SecondaryState(
                        secondary.zone,
                        secondary.address,
                        secondary.desiredSerial,
                        secondary.acknowledgedSerial,
                        secondary.transferredSerial))
                .toList();
    }

    private void startNotify(Secondary secondary) {
        secondary.attempt = 0;
        secondary.id = random.nextInt(0x10000);
        send(secondary);
    }

    private void send(Secondary secondary) {
        ZoneContents contents = secondary.contents;
        Channel channel = channels.get(secondary.socketAddress.getAddress().getAddress().length == 16);
        if (contents == null || channel == null) {
            throw new IllegalStateException("NOTIFY for " + secondary.zone + " before start()");
        }
        secondary.inFlightSerial = contents.serial();
        Message message = buildNotify(contents, secondary.id);
        secondary.signature = null;
        if (secondary.key != null) {
            // Sign each attempt again, because the signature includes a timestamp.
            TSIGRecord signature = secondary.key.generate(message, message.toWire(), Rcode.NOERROR, null);
            message.addRecord(signature, Section.ADDITIONAL);
            secondary.signature = signature;
        }
        channel.writeAndFlush(new DatagramPacket(Unpooled.wrappedBuffer(message.toWire()), secondary.socketAddress))
                .addListener(future -> {
                    if (!future.isSuccess()) {
                        metrics.sendFailures.increment();
                        warnings.warn(
                                DnsWarningLog.Kind.NOTIFY,
                                () -> "cannot send a NOTIFY to " + secondary.address + ": "
                                        + ErrorText.of(future.cause()));
                    }
                });
        metrics.notifiesSent.increment();
        secondary.retryTimer =
                loop.schedule(() -> retry(secondary), RETRY_DELAYS_MILLIS[secondary.attempt], TimeUnit.MILLISECONDS);
    }

    private static Message buildNotify(ZoneContents contents, int id) {
        Name zone = TransferHandler.name(contents.origin());
        Message message = new Message(id);
        message.getHeader().setOpcode(Opcode.NOTIFY);
        message.getHeader().setFlag(Flags.AA);
        message.addRecord(Record.newRecord(zone, Type.SOA, DClass.IN), Section.QUESTION);
        StartOfAuthority soa = contents.authority();
        message.addRecord(
                new SOARecord(
                        zone,
                        DClass.IN,
                        soa.ttlSeconds(),
                        TransferHandler.name(WireName.absolute(soa.primary(), contents.origin())),
                        TransferHandler.name(WireName.absolute(soa.mailbox(), contents.origin())),
                        contents.serial(),
                        soa.refreshSeconds(),
                        soa.retrySeconds(),
                        soa.expireSeconds(),
                        soa.minimumSeconds()),
                Section.ANSWER);
        return message;
    }

    private void retry(Secondary secondary) {
        secondary.attempt++;
        if (secondary.attempt < RETRY_DELAYS_MILLIS.length) {
            send(secondary);
            return;
        }
        recordFailure(
                secondary,
                "did not acknowledge a NOTIFY after " + RETRY_DELAYS_MILLIS.length
                        + " attempts; it will be notified of the next change, and polls after the SOA refresh interval");
    }

    private void recordFailure(Secondary secondary, String reason) {
        secondary.id = -1;
        metrics.notifyFailures.increment();
        warnings.warn(
                DnsWarningLog.Kind.NOTIFY,
                () -> "secondary " + secondary.address + " of " + secondary.zone + " " + reason);
    }

    private void handleReply(Secondary secondary, Message message, byte[] wire) {
        TSIGRecord signature = secondary.signature;
        if (secondary.key != null
                && signature != null
                && secondary.key.verify(message, wire, signature) != Rcode.NOERROR
                && message.getHeader().getRcode() == Rcode.NOERROR) {
            return; // possibly forged; the real reply may still arrive
        }
        ScheduledFuture<?> retryTimer = secondary.retryTimer;
        if (retryTimer != null) {
            retryTimer.cancel(false);
        }
        if (message.getHeader().getRcode() != Rcode.NOERROR) {
            recordFailure(
                    secondary,
                    "returned " + Rcode.string(message.getHeader().getRcode())
                            + " for a NOTIFY (check that it serves the zone and accepts NOTIFY messages from this host,"
                            + " with " + (secondary.key == null ? "no key" : "the configured key") + ")");
            return;
        }
        secondary.acknowledgedSerial = secondary.inFlightSerial;
        secondary.id = -1;
        if (secondary.desiredSerial != secondary.inFlightSerial) {
            startNotify(secondary);
        }
    }

    private final class ReplyHandler extends SimpleChannelInboundHandler<DatagramPacket> {
        ReplyHandler() {
            super(DatagramPacket.class);
        }

        @Override
        public boolean isSharable() {
            return false;
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, DatagramPacket packet) {
            ByteBuf content = packet.content();
            byte[] wire = ByteBufUtil.getBytes(content);
            if (wire.length < WireFormat.HEADER_BYTES || wire[2] >= 0 || ((wire[2] >>> 3) & 0x0f) != Opcode.NOTIFY) {
                return;
            }
            for (Secondary secondary : secondaries) {
                if (secondary.id == WireFormat.getShort(wire, 0) && secondary.socketAddress.equals(packet.sender())) {
                    try {
                        handleReply(secondary, new Message(wire), wire);
                    } catch (IOException e) {
                        metrics.malformed.increment();
                        warnings.warn(
                                DnsWarningLog.Kind.MALFORMED,
                                () -> "malformed NOTIFY reply from " + secondary.address + ": " + ErrorText.of(e));
                    }
                    return;
                }
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable error) {
            // Typically ICMP port unreachable; the retry timer resends the NOTIFY.
            metrics.sendFailures.increment();
            warnings.warn(DnsWarningLog.Kind.NOTIFY, () -> "NOTIFY socket error: " + ErrorText.of(error));
        }
    }
}
