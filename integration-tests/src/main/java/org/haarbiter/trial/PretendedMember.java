package org.haarbiter.trial;

import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.link.LinkClient;
import org.haarbiter.link.LinkClientListener;
import org.haarbiter.link.LinkLoop;
import org.haarbiter.link.LinkSettings;
import org.haarbiter.settings.Timing;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.EpochStamp;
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
 * A pretended member, as masters see it: heartbeats over real links, and a server that reaches its goal at once. It keeps its lease as
 * an agent does. It costs a thousandth of an agent, so one process can play thousands of members. Everything happens on the thread of
 * its links.
 */
final class PretendedMember implements LinkClientListener {
    /** The sites of the groups' first primaries, in turn. A quarter of them are in the north. */
    private static final List<String> HOMES =
            List.of("south", "west", "north", "south", "west", "south", "north", "west");

    /** How many sites further each member is. No site has the primary and another member, so a group bears the loss of its primary's site. */
    private static final List<Integer> AWAY = List.of(0, 1, 2, 1);

    private static final String HISTORY = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-";
    private static final int REMEMBERED = 64;

    /** What the members of one group share. */
    static final class Data {
        private final Set<Endpoint> lost = ConcurrentHashMap.newKeySet();
        private long transactions = 1_000_000;

        /** The member that was opened last. */
        @Nullable
        PretendedMember primary;

        /** Completes with the next member that opens. */
        CompletableFuture<Opened> opened = new CompletableFuture<>();

        /** How often a primary's lease ran out before the next answer. Its peers would then have had to extend it. */
        final AtomicInteger lapses = new AtomicInteger();

        /** How often a member opened while another that runs still had its lease. */
        final AtomicInteger overlaps = new AtomicInteger();
    }

    /** A member has opened, at this time of {@link System#nanoTime}. */
    record Opened(Endpoint address, long nanos) {}

    private final Data data;
    private final Sighting.Speaker speaker;
    private final int replicas;
    private final List<Endpoint> masters;
    private final LinkSettings settings;
    private final LinkLoop loop;
    private final long[] sentNanos = new long[REMEMBERED];
    private List<LinkClient> links = List.of();
    private long session;
    private int boots = 1;
    private @Nullable Endpoint source;
    private boolean writable;
    private long sequence;
    private long answered;
    private long transactions;
    private long leaseEndNanos;
    private Role role = Role.OBSERVE;
    private long term;
    private long epoch;
    private EpochStamp stamp = EpochStamp.NONE;
    private int acknowledgers;
    private List<String> peers = List.of();
    private boolean dead;

    /** The newest sighting; null once more than its figures has changed. */
    private @Nullable Sighting said;

    private int lostWhenSaid;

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
        List<String> sites = List.of("north", "south", "west");
        String site = sites.get((sites.indexOf(home(group)) + AWAY.get(number - 1)) % sites.size());
        this.speaker = new Sighting.Speaker(
                name(group),
                name(group) + "-" + number,
                site,
                "mysql",
                PositionKind.MYSQL_GTID,
                address(group, number));
        this.source = number == 1 ? null : address(group, 1);
        this.writable = number == 1;
        this.replicas = members - 1;
        this.masters = masters;
        this.settings = LinkSettings.of(timing);
        this.loop = loop;
    }

    static String name(int group) {
        return "g%04d".formatted(group);
    }

    /** The site of a group's first primary. */
    static String home(int group) {
        return HOMES.get(group % HOMES.size());
    }

    private static Endpoint address(int group, int number) {
        return new Endpoint(String.format(Locale.ROOT, "10.%d.%d.%d", group / 250, group % 250, number), 3306);
    }

    String site() {
        return speaker.site();
    }

    /** Its agent starts, or starts again. */
    void start() {
        session = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
        answered = 0;
        term = 0;
        said = null;
        links = masters.stream()
                .map(master ->
                        new LinkClient(master, "master", null, names -> null, settings, loop, Ticker.SYSTEM, this))
                .toList();
        links.forEach(LinkClient::start);
    }

    /** Its agent stops in good order: the server goes on. */
    void stop() {
        links.forEach(LinkClient::close);
        links = List.of();
    }

    /** Its host is gone for good. */
    void lose() {
        dead = true;
        data.lost.add(speaker.address());
        stop();
    }

    /** The server's process ends, and its agent says so at once. */
    void kill() {
        dead = true;
        writable = false;
        said = null;
        data.lost.add(speaker.address());
        beat();
    }

    /** A server that was killed starts again, fenced. */
    void revive() {
        if (dead) {
            dead = false;
            boots++;
            said = null;
            data.lost.remove(speaker.address());
        }
    }

    /** Sends the server's state to all masters. Each heartbeat shows new transactions, as in a working group. */
    void beat() {
        beat(links);
    }

    private void beat(List<LinkClient> to) {
        if (to.isEmpty()) {
            return;
        }
        boolean follows = source != null && !data.lost.contains(source);
        data.transactions += writable ? 10 : 0;
        transactions = writable || follows ? data.transactions : transactions;
        String position = HISTORY + transactions;
        Sighting before = said == null || lostWhenSaid != data.lost.size() ? sighting(follows) : said;
        said = before.withFigures(position, position, 0, follows ? 10 : -1, 0, -1);
        lostWhenSaid = data.lost.size();
        sentNanos[(int) (++sequence % REMEMBERED)] = System.nanoTime();
        LinkClient.sendToAll(to, new Heartbeat(session, sequence, answered, said));
    }

    private Sighting sighting(boolean follows) {
        boolean open = writable && role == Role.PRIMARY;
        return new Sighting(
                speaker,
                new ServerStatus(
                        dead ? ServerState.DEAD : ServerState.RUNNING,
                        "",
                        "boot-" + boots + "-" + speaker.member(),
                        "uuid-" + speaker.member(),
                        "8.4.6",
                        writable),
                new ReplicationStatus(source, follows, true, "", "", 0, -1),
                new Sighting.Epochs(
                        term,
                        epoch,
                        role == Role.SEALED || role == Role.FENCED ? epoch : 0,
                        open || role == Role.OBSERVE ? 0 : epoch,
                        open ? epoch : 0),
                new Acknowledgements(writable ? replicas - data.lost.size() : 0, acknowledgers, 0),
                new Sighting.Contents(true, false, "", false),
                100,
                new Peering(new Endpoint(speaker.address().host(), 7401), peers, epoch, false, -1, stamp),
                new Guard(Guard.Kind.ALWAYS, 500),
                null,
                List.of(),
                Fitness.UNKNOWN);
    }

    @Override
    public void answer(Endpoint master, Answer answer) {
        Goal goal = answer.goal();
        if (answer.session() != session || goal.term() < term || links.isEmpty()) {
            return;
        }
        boolean primary = goal.role() == Role.PRIMARY && !dead;
        int waitsFor = primary ? goal.acknowledgers() : 0;
        boolean news = goal.epoch() != epoch || goal.role() != role;
        if (news
                || goal.term() != term
                || waitsFor != acknowledgers
                || !Objects.equals(goal.source(), source)
                || !goal.peers().names().equals(peers)) {
            said = null;
        }
        if (primary) {
            leased(answer, news);
        }
        role = goal.role();
        answered = answer.sequence();
        term = goal.term();
        epoch = goal.epoch();
        stamp = goal.stamp();
        peers = goal.peers().names();
        if (role == Role.OBSERVE) {
            return;
        }
        writable = primary;
        source = goal.source();
        acknowledgers = waitsFor;
        if (news) {
            // As an agent, which tells only the leader between two heartbeats.
            beat(links.stream().filter(link -> link.remote().equals(master)).toList());
        }
    }

    private void leased(Answer answer, boolean opens) {
        long now = System.nanoTime();
        PretendedMember before = data.primary;
        if (opens) {
            if (before != null
                    && !before.equals(this)
                    && !before.dead
                    && before.writable
                    && now < before.leaseEndNanos) {
                data.overlaps.incrementAndGet();
            }
            data.primary = this;
            data.opened.complete(new Opened(speaker.address(), now));
        } else if (now > leaseEndNanos) {
            data.lapses.incrementAndGet();
        }
        leaseEndNanos = sentNanos[(int) (answer.sequence() % REMEMBERED)]
                + TimeUnit.MILLISECONDS.toNanos(answer.goal().leaseMillis());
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
        // The link connects again. What comes of it shows as a lapse, or as a switch.
    }
}
