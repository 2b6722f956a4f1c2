package org.haarbiter.master.core.hearing;

import java.util.ArrayDeque;
import org.haarbiter.words.Heartbeat;
import org.jspecify.annotations.Nullable;

/**
 * Decides which heartbeats of a group's agents count: only newer heartbeats than before, and of only one agent for each server.
 * Confined to the arbiter's thread.
 */
public final class Voices {
    private static final int MOST_ARRIVALS = 256;

    private record Arrival(long sequence, long nanos) {}

    private static final class Voice {
        private long session;
        private long replacedSession;
        private boolean replaced;
        private long sequence;
        private long arrivedNanos;
        private long term;
        private long lookedNanos = Long.MIN_VALUE;

        /** The arrival times of the agent's latest heartbeats. They show after which moment a probe began. */
        private final ArrayDeque<Arrival> latest = new ArrayDeque<>();

        Voice(long session) {
            this.session = session;
        }
    }

    private final PerAgent<Voice> voices = new PerAgent<>(voice -> {});

    private @Nullable Voice of(Heartbeat heartbeat) {
        return voices.get(heartbeat.sighting().agentName());
    }

    /** True if the process that sent this heartbeat also sent the newest heartbeat before it. */
    public boolean goesOn(Heartbeat heartbeat) {
        Voice voice = of(heartbeat);
        return voice != null && voice.session == heartbeat.session();
    }

    /** True if a newer heartbeat of the same process has arrived already. */
    public boolean old(Heartbeat heartbeat) {
        Voice voice = of(heartbeat);
        return voice != null && voice.session == heartbeat.session() && voice.sequence >= heartbeat.sequence();
    }

    /**
     * True if two processes report in turn for one server. After two restarts of an agent, a late heartbeat of the middle process may
     * have arrived last; that process then falls silent.
     */
    public boolean rivals(Heartbeat heartbeat, long arrivedNanos, long silenceNanos) {
        Voice voice = of(heartbeat);
        return voice != null
                && voice.session != heartbeat.session()
                && voice.replaced
                && voice.replacedSession == heartbeat.session()
                && arrivedNanos - voice.arrivedNanos < silenceNanos;
    }

    /** Counts a heartbeat, and returns a time after which its probe began; {@link Long#MIN_VALUE} if no such time is known. */
    public long heard(Heartbeat heartbeat, long arrivedNanos) {
        Voice voice = voices.heard(
                heartbeat.sighting().member(), heartbeat.sighting().agentName(), () -> new Voice(heartbeat.session()));
        if (voice.session != heartbeat.session()) {
            voice.replaced = true;
            voice.replacedSession = voice.session;
            voice.latest.clear();
            voice.lookedNanos = Long.MIN_VALUE;
        }

        if (heartbeat.sighting().acceptedTerm() != voice.term) {
            voice.term = heartbeat.sighting().acceptedTerm();
            voice.lookedNanos = Long.MIN_VALUE;
        }
        voice.session = heartbeat.session();
        voice.sequence = heartbeat.sequence();
        voice.arrivedNanos = arrivedNanos;
        Arrival next = voice.latest.peek();
        while (next != null && next.sequence() <= heartbeat.lookAnswered()) {
            voice.lookedNanos = next.sequence() == heartbeat.lookAnswered() ? next.nanos() : voice.lookedNanos;
            voice.latest.remove();
            next = voice.latest.peek();
        }
        voice.latest.add(new Arrival(heartbeat.sequence(), arrivedNanos));
        if (voice.latest.size() > MOST_ARRIVALS) {
            voice.latest.remove();
        }
        return voice.lookedNanos;
    }
}
