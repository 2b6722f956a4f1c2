package org.haarbiter.master.loop;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collections;
import java.util.List;
import java.util.TreeMap;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Masters;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Guard;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Peering;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * Plays switches of an imaginary group through an arbiter of its own, so that the first real one doesn't pay for loading
 * and compiling the code on its way: that was seen to take hundreds of milliseconds. Touches nothing outside itself.
 */
public final class Rehearsal {
    private static final String GROUP = "rehearsal";
    private static final long STEP_NANOS = 1_000_000;
    private static final String SOURCE = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-";

    private final Limits limits;
    private final StateCodec codec;
    private ClusterState state = ClusterState.empty();
    private long now;
    private long index;
    private long sequence;

    /** By member, the sequence number of its last heartbeat, which was answered before its agent probed the server again. */
    private final TreeMap<String, Long> answered = new TreeMap<>();

    private long transactions = 100;

    /** Prepares a rehearsal with the limits that the real arbiter has. */
    public Rehearsal(Limits limits, StateCodec codec) {
        this.limits = limits;
        this.codec = codec;
    }

    /**
     * Plays so many switches, failovers and planned ones in turn; 100 take about a second.
     *
     * @return how many were completed; fewer than asked for means that the rules don't do what they should
     */
    public int play(int rounds) {
        int completed = 0;
        for (int round = 0; round < rounds; round++) {
            Arbiter arbiter = adopted();
            if (round % 2 == 0) {
                failOver(arbiter);
            } else {
                switchOver(arbiter);
            }
            completed += completed() ? 1 : 0;
        }
        return completed;
    }

    private Arbiter adopted() {
        state = ClusterState.empty();
        Arbiter arbiter = new Arbiter(limits, Masters.ALONE, now);
        arbiter.leaderStarted(1, now);
        long step = restNanos();
        for (long waited = 0; waited <= limits.waits().adoptMillis() * 1_000_000L + 2 * step; waited += step) {
            hear(arbiter, "a", 1, ServerState.RUNNING, null, 0, 0, 0);
            hear(arbiter, "b", 2, ServerState.RUNNING, endpoint(1), 0, 0, 0);
            hear(arbiter, "c", 3, ServerState.RUNNING, endpoint(1), 0, 0, 0);
            decide(arbiter);
            now += step;
        }
        hear(arbiter, "a", 1, ServerState.RUNNING, null, 1, 0, 0);
        decide(arbiter);
        return arbiter;
    }

    private void failOver(Arbiter arbiter) {
        hear(arbiter, "a", 1, ServerState.DEAD, null, 0, 0, 0);
        hear(arbiter, "b", 2, ServerState.RUNNING, endpoint(1), 0, 0, 0);
        hear(arbiter, "c", 3, ServerState.RUNNING, endpoint(1), 0, 0, 0);
        decide(arbiter);
        hear(arbiter, "b", 2, ServerState.RUNNING, endpoint(1), 0, 2, 0);
        hear(arbiter, "c", 3, ServerState.RUNNING, endpoint(1), 0, 2, 0);
        decide(arbiter);
        open(arbiter);
    }

    /** The replica c goes ahead to the candidate b, and the primary a is drained. */
    private void switchOver(Arbiter arbiter) {
        Command asked = new Command.Switchover(GROUP, "b", "rehearsal", "rehearsal");
        commit(arbiter, arbiter.command(asked, now, 0).entry());
        for (int look = 0; look < 3; look++) {
            transactions++;
            hear(arbiter, "a", 1, ServerState.RUNNING, null, 1, 0, 0);
            hear(arbiter, "b", 2, ServerState.RUNNING, endpoint(1), 0, 0, 0);
            hear(arbiter, "c", 3, ServerState.RUNNING, endpoint(2), 0, 0, 0);
            decide(arbiter);
        }
        hear(arbiter, "a", 1, ServerState.RUNNING, null, 0, 0, 2);
        hear(arbiter, "b", 2, ServerState.RUNNING, endpoint(1), 0, 0, 0);
        decide(arbiter);
        open(arbiter);
    }

    private void open(Arbiter arbiter) {
        hear(arbiter, "b", 2, ServerState.RUNNING, null, 2, 0, 0);
        decide(arbiter);
        now += restNanos();
        decide(arbiter);
        arbiter.namesServed(GROUP, 2, Collections.emptySortedSet(), now);
        decide(arbiter);
    }

    /**
     * The time that passes between decisions at rest. It must be short: an arbiter that is asked too rarely assumes that it was
     * suspended.
     */
    private long restNanos() {
        return limits.silenceMillis() * 1_000_000L / 4;
    }

    private boolean completed() {
        return state.recent().stream().anyMatch(e -> e.kind().equals("switch-completed") && e.epoch() == 2);
    }

    private void decide(Arbiter arbiter) {
        now += STEP_NANOS;
        commit(arbiter, arbiter.decide(GROUP, now, 0));
    }

    private void commit(Arbiter arbiter, @Nullable Entry entry) {
        if (entry == null) {
            return;
        }
        try {
            state = codec.entry(codec.entry(entry)).applyTo(state, ++index);
            codec.state(codec.state(state));
            codec.line(codec.line(state.recent().get(state.recent().size() - 1)));
        } catch (IOException e) {
            throw new UncheckedIOException("what this master writes it can't read", e);
        }
        arbiter.applied(state, now);
        // Hooks aren't run: where a switch has begun, its one has ended at once.
        arbiter.hookEnded(GROUP, index, "");
        arbiter.proposalEnded(GROUP);
        for (String member : List.of("a", "b", "c")) {
            arbiter.goal(GROUP, member);
        }
    }

    private static Endpoint endpoint(int last) {
        return new Endpoint("192.0.2." + last, 3306);
    }

    private void hear(
            Arbiter arbiter,
            String member,
            int number,
            ServerState serverState,
            @Nullable Endpoint source,
            long openEpoch,
            long sealedEpoch,
            long fencedEpoch) {
        String position = SOURCE + transactions;
        long before = answered.getOrDefault(member, 0L);
        answered.put(member, ++sequence);
        arbiter.heard(
                new Heartbeat(
                        number,
                        sequence,
                        before,
                        new Sighting(
                                new Sighting.Speaker(
                                        GROUP, member, "here", "memory", PositionKind.MYSQL_GTID, endpoint(number)),
                                new ServerStatus(serverState, "", "boot/" + number, "id-" + number, "1", openEpoch > 0),
                                new ReplicationStatus(source, source != null, true, position, position, 0, 0),
                                new Sighting.Epochs(
                                        1, state.group(GROUP) == null ? 0 : 1, sealedEpoch, fencedEpoch, openEpoch),
                                new Acknowledgements(2, 1, 0),
                                new Sighting.Contents(true, false, "", false),
                                100,
                                Peering.NONE,
                                Guard.NONE,
                                null,
                                List.of(),
                                Fitness.UNKNOWN)),
                now);
    }
}
