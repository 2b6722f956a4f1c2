package org.haarbiter.master.sentinel;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The answers in memory that the port's clients haven't read yet. Anybody may ask for much and read nothing. So above the limit, the
 * client that hasn't read for the longest time is closed. Confined to the port's thread.
 */
final class Unread {
    private final long most;

    /** The unread bytes of each client. The client that has had unread bytes for longest comes first. */
    private final Map<Channel, Long> clients = new LinkedHashMap<>();

    private long all;

    /**
     * Starts without unread answers.
     *
     * @param most the limit of unread bytes for all clients together
     */
    Unread(long most) {
        this.most = most;
    }

    /** Counts an answer that was given to the network, which may take it at once or never. */
    void add(Channel client, int bytes, ChannelFuture sent) {
        if (sent.isDone()) {
            return;
        }
        all += bytes;
        clients.merge(client, (long) bytes, Long::sum);
        sent.addListener(done -> {
            all -= bytes;
            clients.computeIfPresent(client, (same, held) -> held == bytes ? null : held - bytes);
        });
        while (all > most) {
            Channel longest = clients.keySet().iterator().next();
            long before = all;
            // Its answers fail here, which takes them off.
            longest.close();
            if (all == before) {
                return;
            }
        }
    }
}
