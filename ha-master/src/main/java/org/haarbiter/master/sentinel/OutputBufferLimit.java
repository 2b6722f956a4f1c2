package org.haarbiter.master.sentinel;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The answers in memory that the port's clients haven't read yet. Anybody may ask for much and read nothing. So above the limit, the
 * client that hasn't read for the longest time is closed. Confined to the port's thread.
 */
final class OutputBufferLimit {
    private final long maxBytes;

    /** The unread bytes of each client. The client that has had unread bytes for longest comes first. */
    private final Map<Channel, Long> bytesByClient = new LinkedHashMap<>();

    private long totalBytes;

    /**
     * Starts without unread answers.
     *
     * @param maxBytes the limit of unread bytes for all clients together
     */
    OutputBufferLimit(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    /** Counts an answer that was given to the network, which may take it at once or never. */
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
            // Its answers fail here, which takes them off.
            oldest.close();
            if (totalBytes == before) {
                return;
            }
        }
    }
}
