package org.haarbiter.trial;

import io.netty.util.concurrent.EventExecutor;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.haarbiter.link.LinkLoop;
import org.haarbiter.settings.Timing;
import org.haarbiter.words.Endpoint;

/** Thousands of members in this process, each with links of its own to every master. */
final class PretendedFleet implements AutoCloseable {
    static final int MEMBERS = 4;

    /** The number of groups that connect from one address. Masters accept 2,000 agents from one address. */
    private static final int GROUPS_OF_ONE_ADDRESS = 400;

    /** The rate at which members start. If all started at once, thousands of connects would time out. */
    private static final int STARTS_PER_SECOND = 500;

    private final List<LinkLoop> loops = new ArrayList<>();
    private final List<PretendedMember> members = new ArrayList<>();

    private final Timing timing;

    /** Creates the fleet without connecting yet. */
    PretendedFleet(int groups, List<Endpoint> masters, Timing timing) throws UnknownHostException {
        this.timing = timing;
        for (int group = 0; group < groups; group++) {
            if (group % GROUPS_OF_ONE_ADDRESS == 0) {
                loops.add(new LinkLoop(InetAddress.getByName("127.8.1." + (loops.size() + 1))));
            }
            PretendedMember.Data data = new PretendedMember.Data();
            for (int number = 1; number <= MEMBERS; number++) {
                members.add(new PretendedMember(
                        group, number, MEMBERS, data, masters, timing, loops.get(group / GROUPS_OF_ONE_ADDRESS)));
            }
        }
    }

    /**
     * Starts the members one after the other, and returns at once. Each member sends heartbeats as often as the timing says, at a moment
     * of its own.
     */
    void start() {
        for (int i = 0; i < members.size(); i++) {
            PretendedMember member = members.get(i);
            EventExecutor thread =
                    loops.get(i / (MEMBERS * GROUPS_OF_ONE_ADDRESS)).thread();
            long micros = i * 1_000_000L / STARTS_PER_SECOND;
            var unusedStart = thread.schedule(member::start, micros, TimeUnit.MICROSECONDS);
            var unusedBeats = thread.scheduleAtFixedRate(
                    member::beat, micros, 1_000L * timing.heartbeatMillis(), TimeUnit.MICROSECONDS);
        }
    }

    /** Kills a group's first primary, and gives the ms until another member is open. */
    CompletableFuture<Double> kill(int group) {
        long began = System.nanoTime();
        return CompletableFuture.supplyAsync(
                        members.get(group * MEMBERS)::kill,
                        loops.get(group / GROUPS_OF_ONE_ADDRESS).thread())
                .thenCompose(reopened -> reopened)
                .thenApply(nanos -> (nanos - began) / 1e6);
    }

    /** The members in a site fall silent for good. */
    void lose(String site) {
        members.stream().filter(member -> member.site().equals(site)).forEach(PretendedMember::close);
    }

    @Override
    public void close() {
        members.forEach(PretendedMember::close);
        loops.forEach(LinkLoop::close);
    }
}
