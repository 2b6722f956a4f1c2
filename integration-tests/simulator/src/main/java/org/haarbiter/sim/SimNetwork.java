package org.haarbiter.sim;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The simulated network: links between hosts, with independent delay, loss and partitions in each direction. */
final class SimNetwork {

    /** A TCP-like stream. Messages arrive in order and without gaps; a reset drops the remainder. */
    static final class Stream {
        /** True if newly sent messages are dropped. Messages in flight still arrive. */
        boolean broken;

        /** True if the receiver has closed the stream. Messages in flight are dropped too. */
        boolean closed;

        private long lastDeliveryNanos;
    }

    private record StalledMessage(Stream stream, Runnable delivery) {}

    private static final class Link {
        boolean cut;
        boolean resets;
        long extraDelayNanos;
        Stream connection = new Stream();
        final List<StalledMessage> stalled = new ArrayList<>();
    }

    private final EventQueue eventQueue;
    private final SeededRandom random;
    private final TreeMap<String, Link> links = new TreeMap<>();

    /** The links by sender and receiver, for quick lookup. No code iterates over these maps. */
    private final Map<String, Map<String, Link>> linksByHost = new HashMap<>();

    SimNetwork(EventQueue eventQueue, SeededRandom random) {
        this.eventQueue = eventQueue;
        this.random = random;
    }

    private Link link(String from, String to) {
        return linksByHost
                .computeIfAbsent(from, f -> new HashMap<>())
                .computeIfAbsent(to, t -> links.computeIfAbsent(from + ">" + t, k -> new Link()));
    }

    boolean isCut(String from, String to) {
        return link(from, to).cut;
    }

    /**
     * Cuts the link from one host to another.
     *
     * @param resets true if connections are reset; otherwise their messages wait for the link to heal
     */
    void cut(String from, String to, boolean resets) {
        if (from.equals(to)) {
            return;
        }
        Link link = link(from, to);
        link.cut = true;
        link.resets = resets;
    }

    void setDelay(String from, String to, long nanos) {
        link(from, to).extraDelayNanos = nanos;
    }

    void heal() {
        links.values().forEach(this::heal);
    }

    void heal(String from, String to) {
        heal(link(from, to));
    }

    private void heal(Link link) {
        link.extraDelayNanos = 0;
        if (!link.cut) {
            return;
        }
        link.cut = false;
        List<StalledMessage> pending = List.copyOf(link.stalled);
        link.stalled.clear();
        for (StalledMessage message : pending) {
            if (!message.stream().broken) {
                deliver(link, message.stream(), message.delivery());
            }
        }
    }

    private long delay(Link link) {
        long base = 100_000L + random.nextInt(400_000);
        return base + link.extraDelayNanos + (random.nextInt(200) == 0 ? random.millis(5, 60) : 0);
    }

    /** Sends a message that may be lost, duplicated or reordered. */
    void sendDatagram(String from, String to, Runnable delivery) {
        Link link = link(from, to);
        if (link.cut || random.nextInt(500) == 0) {
            return;
        }
        eventQueue.schedule(delay(link), delivery);
        if (random.nextInt(300) == 0) {
            eventQueue.schedule(delay(link) + random.millis(0, 100), delivery);
        }
    }

    /**
     * Sends a message on the shared connection between two hosts. Reconnects if the connection is broken and the link
     * is not cut.
     */
    void send(String from, String to, Runnable delivery) {
        Link link = link(from, to);
        if (link.connection.broken && !link.cut) {
            link.connection = new Stream();
        }
        sendOnStream(from, to, link.connection, delivery);
    }

    void sendOnStream(String from, String to, Stream stream, Runnable delivery) {
        if (stream.broken) {
            return;
        }
        Link link = link(from, to);
        if (!link.cut) {
            deliver(link, stream, delivery);
        } else if (link.resets) {
            stream.broken = true;
        } else {
            link.stalled.add(new StalledMessage(stream, delivery));
        }
    }

    private void deliver(Link link, Stream stream, Runnable delivery) {
        long deliveryNanos = Math.max(eventQueue.now() + delay(link), stream.lastDeliveryNanos);
        stream.lastDeliveryNanos = deliveryNanos;
        eventQueue.schedule(deliveryNanos - eventQueue.now(), () -> {
            if (!stream.closed) {
                delivery.run();
            }
        });
    }
}
