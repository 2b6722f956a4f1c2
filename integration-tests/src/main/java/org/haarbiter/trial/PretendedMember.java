package org.haarbiter.trial;

import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import org.haarbiter.link.LinkClient;
import org.haarbiter.link.LinkClientListener;
import org.haarbiter.link.LinkLoop;
import org.haarbiter.link.LinkSettings;
import org.haarbiter.settings.Timing;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Guard;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.PeerAnswer;
import org.haarbiter.words.Peering;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.Role;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * A pretended member, as masters see it: heartbeats over real links, and a server that reaches its goal at once. It costs a
 * thousandth of an agent, so one process can play thousands of members. Everything happens on the thread of its links.
 */
final class PretendedMember implements LinkClientListener {
    /** No site has the primary and another member, so a group bears the loss of its primary's site. */
    private static final List<Integer> SITE_OF_MEMBER = List.of(1, 2, 0, 2);

    private static final String HISTORY = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-";

    /** What the members of one group share. */
    static final class Data {
        private final Set<Endpoint> lost = ConcurrentHashMap.newKeySet();
        private long transactions = 1_000_000;

        /** Completes with the time at which a member opens after the first primary is lost. */
        final CompletableFuture<Long> reopenedNanos = new CompletableFuture<>();
    }

    private final Data data;
    private final String group;
    private final String name;
    private final String site;
    private final Endpoint address;
    private final int replicas;
    private final long session = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
    private final List<LinkClient> links;

    private @Nullable Endpoint source;
    private boolean writable;
    private long sequence;
    private long answered;
    private long transactions;
    private Role role = Role.OBSERVE;
    private long term;
    private long epoch;
    private long sealedEpoch;
    private long fencedEpoch;
    private long openEpoch;
    private int acknowledgers;
    private List<String> peers = List.of();
    private boolean dead;
    private volatile boolean closed;

    /**
     * Creates a member. The first member of a group is its primary.
     *
     * @param group the number of the group, 0 to 9999
     * @param number the number of the member, 1 to 4
     * @param members the number of members in the group
     */
    PretendedMember(
            int group, int number, int members, Data data, List<Endpoint> masters, Timing timing, LinkLoop loop) {
        this.data = data;
        this.group = "g%04d".formatted(group);
        this.name = this.group + "-" + number;
        this.site = List.of("north", "south", "west").get((group + SITE_OF_MEMBER.get(number - 1)) % 3);
        this.address = address(group, number);
        this.source = number == 1 ? null : address(group, 1);
        this.writable = number == 1;
        this.replicas = members - 1;
        LinkSettings settings = LinkSettings.of(timing);
        this.links = masters.stream()
                .map(master ->
                        new LinkClient(master, "master", null, names -> null, settings, loop, Ticker.SYSTEM, this))
                .toList();
    }

    private static Endpoint address(int group, int number) {
        return new Endpoint(String.format(Locale.ROOT, "10.%d.%d.%d", group / 250, group % 250, number), 3306);
    }

    /** The server's process ends, and its agent says so at once. The future gets the time at which another member opens. */
    CompletableFuture<Long> kill() {
        dead = true;
        writable = false;
        openEpoch = 0;
        data.lost.add(address);
        beat();
        return data.reopenedNanos;
    }

    String site() {
        return site;
    }

    void start() {
        links.forEach(LinkClient::start);
    }

    /** Sends the server's state to all masters. Each heartbeat shows new transactions, as in a working group. */
    void beat() {
        if (closed) {
            return;
        }
        boolean follows = source != null && !data.lost.contains(source);
        data.transactions += writable ? 10 : 0;
        transactions = writable || follows ? data.transactions : transactions;
        String position = HISTORY + transactions;
        LinkClient.sendToAll(
                links,
                new Heartbeat(
                        session,
                        ++sequence,
                        answered,
                        new Sighting(
                                new Sighting.Speaker(group, name, site, "mysql", PositionKind.MYSQL_GTID, address),
                                new ServerStatus(
                                        dead ? ServerState.DEAD : ServerState.RUNNING,
                                        "",
                                        "boot-1-" + name,
                                        "uuid-" + name,
                                        "8.4.6",
                                        writable),
                                new ReplicationStatus(source, follows, true, position, position, 0, follows ? 10 : -1),
                                new Sighting.Epochs(term, epoch, sealedEpoch, fencedEpoch, openEpoch),
                                new Acknowledgements(writable ? replicas - data.lost.size() : 0, acknowledgers, 0),
                                new Sighting.Contents(true, false, ""),
                                100,
                                new Peering(new Endpoint(address.host(), 7401), peers, epoch, false, -1),
                                new Guard(Guard.Kind.ALWAYS, 500),
                                null,
                                List.of(),
                                Fitness.UNKNOWN)));
    }

    @Override
    public void answer(Endpoint master, Answer answer) {
        Goal goal = answer.goal();
        if (answer.session() != session || goal.term() < term) {
            return;
        }
        boolean news = goal.epoch() != epoch || goal.role() != role;
        role = goal.role();
        answered = answer.sequence();
        term = goal.term();
        epoch = goal.epoch();
        peers = goal.peers().names();
        if (goal.role() == Role.OBSERVE) {
            return;
        }
        boolean primary = goal.role() == Role.PRIMARY && !dead;
        writable = primary;
        openEpoch = primary ? epoch : 0;
        fencedEpoch = primary ? 0 : epoch;
        sealedEpoch = goal.role() == Role.SEALED || goal.role() == Role.FENCED ? epoch : 0;
        source = goal.source();
        acknowledgers = primary ? goal.acknowledgers() : 0;
        if (primary && !data.lost.isEmpty()) {
            data.reopenedNanos.complete(System.nanoTime());
        }
        if (news) {
            beat();
        }
    }

    @Override
    public void connected(Endpoint remote) {
        // It speaks at its own pace.
    }

    @Override
    public void answer(Endpoint peer, PeerAnswer answer) {
        throw new IllegalStateException("asked no other agent, and " + peer + " answered");
    }

    @Override
    public void disconnected(Endpoint remote, String reason) {
        if (!closed) {
            System.err.println(name + ": link to master " + remote + " is gone: " + reason);
        }
    }

    /** Closes the member's links. */
    void close() {
        closed = true;
        data.lost.add(address);
        links.forEach(LinkClient::close);
    }
}
