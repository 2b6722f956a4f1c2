package org.haarbiter.master.sentinel;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Bounds the memory used by replies that clients have not read. Any client can request much and read nothing, so above
 * the limit the client with the oldest backlog is disconnected. Confined to the listener's thread.
 */
final class OutputBufferLimit {
    private final long maxBytes;

    /** The unread bytes of each client, oldest backlog first. */
    private final Map<Channel, Long> bytesByClient = new LinkedHashMap<>();

    private long totalBytes;

    /**
     * Creates an empty tracker.
     *
     * @param maxBytes the limit of unread bytes for all clients together
     */
    OutputBufferLimit(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    /** Accounts for a reply written to the channel, which may send it immediately or never. */
    void add(Channel client, int bytes, ChannelFuture sent) {
        if (sent.isDone()) {
            return;
        }
        totalBytes += bytes;
        bytesByClient.merge(client, (long) bytes, Long::sum);
        sent.addListener(done -> {
            totalBytes -= bytes;
            bytesByClient.computeIfPresent(client, (key, pending) -> pending == bytes ? null : pending - bytes);
        });
        while (totalBytes > maxBytes) {
            Channel oldest = bytesByClient.keySet().iterator().next();
            long before = totalBytes;
            // Closing fails its pending writes, which subtracts their bytes. It bypasses the handlers, because TLS
            // would first wait for the client to read.
            oldest.unsafe().close(oldest.newPromise());
            if (totalBytes == before) {
                return;
            }
        }
    }
}
