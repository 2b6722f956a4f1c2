package org.haarbiter.master.core.hearing;

import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * Decides which heartbeats of a group's agents count: only newer heartbeats than before, and of only one agent for each server.
 * Confined to the arbiter's thread.
 */
public final class Voices {
    private static final int MOST_ARRIVALS = 256;

    private static final int MOST_CONTENDERS = 8;

    /** What to do with a heartbeat. Only an accepted heartbeat is answered, so no other gets a lease. */
    public enum Admission {
        ACCEPT,
        /** Ignore it: it is not known yet whether the agent before it still runs. */
        DEFER,
        /** It comes from a second agent with the same name. */
        REJECT
    }

    private record Arrival(long sequence, long nanos) {}

    /**
     * Another agent process with the same name, beside another server process.
     *
     * @param firstNanos the arrival of its first heartbeat
     * @param provenClone true if it has run at another address beside the accepted agent for a whole heartbeat timeout
     */
    private record Contender(long firstNanos, boolean provenClone) {}

    private static final class Voice {
        private long session;
        private Endpoint address;
        private String instance;
        private boolean exited;
        private long replacedSession;
        private boolean replaced;
        private long sequence;
        private long arrivedNanos;
        private long term;
        private long lookedNanos = Long.MIN_VALUE;

        /** The arrival times of the agent's latest heartbeats. They show after which moment a probe began. */
        private final ArrayDeque<Arrival> latest = new ArrayDeque<>();

        /** By session, oldest first. */
        private final LinkedHashMap<Long, Contender> contenders = new LinkedHashMap<>();

        Voice(Heartbeat first) {
            this.session = first.session();
            this.address = first.sighting().address();
            this.instance = first.sighting().instance();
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
     * Decides whether a heartbeat counts. A restarted agent beside the same server process is accepted at once. An agent beside another
     * process may be on a clone of the machine, and is accepted only once the agent before it has stopped reporting.
     *
     * @param group the group as the log has it; null while it isn't adopted
     * @param listeningSinceNanos since when this master has listened without a pause
     * @param silenceNanos the heartbeat timeout. Half of it is longer than a heartbeat interval
     */
    public Admission admit(
            Heartbeat heartbeat,
            @Nullable Group group,
            long arrivedNanos,
            long listeningSinceNanos,
            long silenceNanos) {
        Sighting s = heartbeat.sighting();
        Voice voice = of(heartbeat);
        if (voice == null) {
            // A master that has just started must not take a clone for the restarted primary because the clone reports
            // first.
            boolean suspect = group != null
                    && s.node() == null
                    && s.member().equals(group.primary())
                    && !matchesLog(group, s, s.address(), s.instance());
            return suspect && arrivedNanos - listeningSinceNanos < silenceNanos / 2
                    ? Admission.DEFER
                    : Admission.ACCEPT;
        }
        if (voice.session == heartbeat.session()
                || (matchesLog(group, s, s.address(), s.instance())
                        && !matchesLog(group, s, voice.address, voice.instance))) {
            return Admission.ACCEPT;
        }
        if (rivals(voice, heartbeat, arrivedNanos, silenceNanos)) {
            return Admission.REJECT;
        }
        boolean sameAddress = s.address().equals(voice.address);
        if (s.instance().equals(voice.instance) || (sameAddress && voice.exited)) {
            return Admission.ACCEPT;
        }
        Contender known = voice.contenders.getOrDefault(heartbeat.session(), new Contender(arrivedNanos, false));
        long overlapNanos = voice.arrivedNanos - known.firstNanos();
        long quietNanos = arrivedNanos - Math.max(voice.arrivedNanos, listeningSinceNanos);
        boolean duplicate = overlapNanos >= silenceNanos / 2;
        boolean clone = known.provenClone() || (!sameAddress && overlapNanos >= silenceNanos);
        if (!clone && quietNanos >= (sameAddress && !duplicate ? silenceNanos / 2 : silenceNanos)) {
            return Admission.ACCEPT;
        }
        voice.contenders.put(heartbeat.session(), new Contender(known.firstNanos(), clone));
        if (voice.contenders.size() > MOST_CONTENDERS) {
            voice.contenders.remove(voice.contenders.keySet().iterator().next());
        }
        return duplicate ? Admission.REJECT : Admission.DEFER;
    }

    /** True if the reporting member is a single server, and the log has this address for it or this process as the primary. */
    private static boolean matchesLog(@Nullable Group group, Sighting s, Endpoint address, String instance) {
        if (group == null || s.node() != null) {
            return false;
        }
        Member member = group.members().get(s.member());
        return member != null
                && (member.address().equals(address)
                        || (s.member().equals(group.primary()) && instance.equals(group.primaryInstance())));
    }

    /**
     * True if two processes report in turn for one server. After two restarts of an agent, a late heartbeat of the middle process may
     * have arrived last; that process then falls silent.
     */
    private static boolean rivals(Voice voice, Heartbeat heartbeat, long arrivedNanos, long silenceNanos) {
        return voice.replaced
                && voice.replacedSession == heartbeat.session()
                && arrivedNanos - voice.arrivedNanos < silenceNanos;
    }

    /** Counts a heartbeat, and returns a time after which its probe began; {@link Long#MIN_VALUE} if no such time is known. */
    public long heard(Heartbeat heartbeat, long arrivedNanos) {
        Voice voice = voices.heard(
                heartbeat.sighting().member(), heartbeat.sighting().agentName(), () -> new Voice(heartbeat));
        if (voice.session != heartbeat.session()) {
            voice.contenders.remove(heartbeat.session());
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
        voice.address = heartbeat.sighting().address();
        voice.instance = heartbeat.sighting().instance();
        voice.exited = heartbeat.sighting().state() == ServerState.DEAD;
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
