package org.haarbiter.sim;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Links between hosts, each direction of its own: delay, loss, cuts. */
final class SimNetwork {

    /** A byte stream. It delivers in order, and delivers everything or, after a reset, a prefix. */
    static final class Stream {
        /** True if nothing that is sent from now on arrives. Messages that are under way still arrive. */
        boolean broken;

        /** True if the receiver has hung up: nothing arrives any more. */
        boolean closed;

        private long lastAt;
    }

    private record Stalled(Stream stream, Runnable delivery) {}

    private static final class Link {
        boolean cut;
        boolean resets;
        long slowNanos;
        Stream connection = new Stream();
        final List<Stalled> stalled = new ArrayList<>();
    }

    private final Timeline timeline;
    private final Chance chance;
    private final TreeMap<String, Link> links = new TreeMap<>();

    /** The links by sender and receiver, for quick lookup. No code iterates over these maps. */
    private final Map<String, Map<String, Link>> byEnds = new HashMap<>();

    SimNetwork(Timeline timeline, Chance chance) {
        this.timeline = timeline;
        this.chance = chance;
    }

    private Link link(String from, String to) {
        return byEnds.computeIfAbsent(from, f -> new HashMap<>())
                .computeIfAbsent(to, t -> links.computeIfAbsent(from + ">" + t, k -> new Link()));
    }

    boolean cut(String from, String to) {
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

    void slow(String from, String to, long nanos) {
        link(from, to).slowNanos = nanos;
    }

    void heal() {
        links.values().forEach(this::heal);
    }

    void heal(String from, String to) {
        heal(link(from, to));
    }

    private void heal(Link link) {
        link.slowNanos = 0;
        if (!link.cut) {
            return;
        }
        link.cut = false;
        List<Stalled> late = List.copyOf(link.stalled);
        link.stalled.clear();
        for (Stalled next : late) {
            if (!next.stream().broken) {
                carry(link, next.stream(), next.delivery());
            }
        }
    }

    private long delay(Link link) {
        long base = 100_000L + chance.below(400_000);
        return base + link.slowNanos + (chance.below(200) == 0 ? chance.millis(5, 60) : 0);
    }

    /** Sends a message that may be lost, duplicated, or overtaken. */
    void datagram(String from, String to, Runnable delivery) {
        Link link = link(from, to);
        if (link.cut || chance.below(500) == 0) {
            return;
        }
        timeline.after(delay(link), delivery);
        if (chance.below(300) == 0) {
            timeline.after(delay(link) + chance.millis(0, 100), delivery);
        }
    }

    /** Sends a message on the one connection between two hosts. A broken connection is made again if the link isn't cut. */
    void connected(String from, String to, Runnable delivery) {
        Link link = link(from, to);
        if (link.connection.broken && !link.cut) {
            link.connection = new Stream();
        }
        stream(from, to, link.connection, delivery);
    }

    void stream(String from, String to, Stream stream, Runnable delivery) {
        if (stream.broken) {
            return;
        }
        Link link = link(from, to);
        if (!link.cut) {
            carry(link, stream, delivery);
        } else if (link.resets) {
            stream.broken = true;
        } else {
            link.stalled.add(new Stalled(stream, delivery));
        }
    }

    private void carry(Link link, Stream stream, Runnable delivery) {
        long at = Math.max(timeline.now() + delay(link), stream.lastAt);
        stream.lastAt = at;
        timeline.after(at - timeline.now(), () -> {
            if (!stream.closed) {
                delivery.run();
            }
        });
    }
}
