package org.haarbiter.trial;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import org.haarbiter.link.LinkClient;
import org.haarbiter.link.LinkLoop;
import org.haarbiter.settings.Timing;
import org.haarbiter.words.Endpoint;

/** Thousands of members in this process, each with links of its own to every master. */
final class PretendedFleet implements AutoCloseable {
    static final int MEMBERS = 4;

    /** The number of groups that connect from one address. Masters accept 2,000 agents from one address. */
    private static final int GROUPS_OF_ONE_ADDRESS = 400;

    /** Members send their heartbeats in turns, this far apart. A timer for each member would take the processors from the masters. */
    private static final int TURN_MILLIS = 10;

    /** Thousands of links would each warn of a master that a bench has stopped. Held here, since loggers are collected. */
    private static final Logger LINKS = Logger.getLogger(LinkClient.class.getName());

    private final List<LinkLoop> loops = new ArrayList<>();
    private final List<PretendedMember> members = new ArrayList<>();
    private final List<PretendedMember.Data> data = new ArrayList<>();
    private final Timing timing;

    /** Creates the fleet without connecting yet. */
    PretendedFleet(int groups, List<Endpoint> masters, Timing timing) throws UnknownHostException {
        LINKS.setLevel(Level.SEVERE);
        this.timing = timing;
        for (int group = 0; group < groups; group++) {
            if (group % GROUPS_OF_ONE_ADDRESS == 0) {
                loops.add(new LinkLoop(InetAddress.getByName("127.8.1." + (loops.size() + 1))));
            }
            data.add(new PretendedMember.Data());
            for (int number = 1; number <= MEMBERS; number++) {
                members.add(new PretendedMember(group, number, MEMBERS, data.get(group), masters, timing, loop(group)));
            }
        }
    }

    private LinkLoop loop(int group) {
        return loops.get(group / GROUPS_OF_ONE_ADDRESS);
    }

    private List<PretendedMember> of(int group) {
        return members.subList(group * MEMBERS, (group + 1) * MEMBERS);
    }

    /** Starts all members within the time of one heartbeat, and returns at once. */
    void start() {
        int turns = timing.heartbeatMillis() / TURN_MILLIS;
        int ofOneAddress = MEMBERS * GROUPS_OF_ONE_ADDRESS;
        for (int first = 0; first < members.size(); first += ofOneAddress) {
            List<PretendedMember> own = members.subList(first, Math.min(members.size(), first + ofOneAddress));
            for (int turn = 0; turn < Math.min(turns, own.size()); turn++) {
                List<PretendedMember> together = IntStream.iterate(turn, i -> i < own.size(), i -> i + turns)
                        .mapToObj(own::get)
                        .toList();
                var thread = loop(first / MEMBERS).thread();
                long millis = (long) turn * TURN_MILLIS;
                var unusedStart =
                        thread.schedule(() -> together.forEach(PretendedMember::start), millis, TimeUnit.MILLISECONDS);
                // Not at a fixed rate: heartbeats that are late would come in a burst.
                var unusedBeats = thread.schedule(() -> beat(together, thread), millis + 1, TimeUnit.MILLISECONDS);
            }
        }
    }

    private void beat(List<PretendedMember> together, ScheduledExecutorService thread) {
        var unused = thread.schedule(() -> beat(together, thread), timing.heartbeatMillis(), TimeUnit.MILLISECONDS);
        together.forEach(PretendedMember::beat);
    }

    /** Does something to a group on its thread, and gives the member that opens next. */
    private CompletableFuture<PretendedMember.Opened> strike(int group, Runnable fault) {
        CompletableFuture<PretendedMember.Opened> next = new CompletableFuture<>();
        loop(group).thread().execute(() -> {
            data.get(group).opened = next;
            fault.run();
        });
        return next;
    }

    /** Kills a group's primary, and gives the member that opens next. */
    CompletableFuture<PretendedMember.Opened> kill(int group) {
        return strike(
                group, () -> Objects.requireNonNull(data.get(group).primary).kill());
    }

    /** The killed servers of a group start again. */
    void revive(int group) {
        loop(group).thread().execute(() -> of(group).forEach(PretendedMember::revive));
    }

    /** The members in a site fall silent for good. Gives the member that opens next, for each group that began with its primary there. */
    Map<Integer, CompletableFuture<PretendedMember.Opened>> lose(String site) {
        Map<Integer, CompletableFuture<PretendedMember.Opened>> struck = new TreeMap<>();
        for (int group = 0; group < data.size(); group++) {
            List<PretendedMember> own = of(group);
            var next = strike(
                    group,
                    () -> own.stream()
                            .filter(member -> member.site().equals(site))
                            .forEach(PretendedMember::lose));
            if (PretendedMember.home(group).equals(site)) {
                struck.put(group, next);
            }
        }
        return struck;
    }

    /** Stops the agent of a member in good order, and starts it again after a pause. */
    void restart(int group, int number, Duration pause) {
        PretendedMember member = of(group).get(number - 1);
        loop(group).thread().execute(member::stop);
        var unused = loop(group).thread().schedule(member::start, pause.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** See {@link PretendedMember.Data#lapses}. */
    int lapses() {
        return data.stream().mapToInt(group -> group.lapses.get()).sum();
    }

    /** See {@link PretendedMember.Data#overlaps}. */
    int overlaps() {
        return data.stream().mapToInt(group -> group.overlaps.get()).sum();
    }

    @Override
    public void close() {
        for (int group = 0; group < data.size(); group++) {
            List<PretendedMember> own = of(group);
            loop(group).thread().execute(() -> own.forEach(PretendedMember::stop));
        }
        loops.forEach(LinkLoop::close);
    }
}
