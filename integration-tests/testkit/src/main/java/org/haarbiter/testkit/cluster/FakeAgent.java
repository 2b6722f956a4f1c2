package org.haarbiter.testkit.cluster;

import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.transport.LinkClient;
import org.haarbiter.common.transport.LinkClientListener;
import org.haarbiter.common.transport.LinkLoop;
import org.haarbiter.common.transport.LinkSettings;
import org.jspecify.annotations.Nullable;

/**
 * A fake agent and server for scale tests. It sends heartbeats over real connections, tracks its lease like a real
 * agent, and reaches each goal immediately. It uses about a thousandth of a real agent's resources, so one process can
 * simulate thousands of members. All code runs on its {@link LinkLoop} thread.
 */
public final class FakeAgent implements LinkClientListener {
    /** The sites of the initial primaries, assigned to groups round-robin. A quarter of them are in site north. */
    private static final List<String> HOME_SITES =
            List.of("south", "west", "north", "south", "west", "south", "north", "west");

    /**
     * Each member's site, as an offset from the initial primary's. No replica shares that site, so the group survives
     * losing it.
     */
    private static final List<Integer> SITE_OFFSETS = List.of(0, 1, 2, 1);

    private static final String GTID_PREFIX = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-";
    private static final int SEND_TIME_SLOTS = 64;

    /** State shared by the members of one group. */
    static final class GroupState {
        private final Set<HostPort> lostMembers = ConcurrentHashMap.newKeySet();
        private long transactions = 1_000_000;

        /** The most recently promoted member. */
        @Nullable
        FakeAgent primary;

        /** Completes at the next promotion. */
        CompletableFuture<Promotion> nextPromotion = new CompletableFuture<>();

        /**
         * How often a primary's lease expired before the next heartbeat response. A real agent would have needed its
         * peers to extend the lease.
         */
        final AtomicInteger expiredLeases = new AtomicInteger();

        /** How often a member was promoted while the previous primary was still writable and held a valid lease. */
        final AtomicInteger leaseOverlaps = new AtomicInteger();
    }

    /** A promotion: the new primary's address and the {@link System#nanoTime} at which it became writable. */
    public record Promotion(HostPort address, long nanos) {}

    private final GroupState groupState;
    private final MemberReport.Identity identity;
    private final int replicas;
    private final List<HostPort> masters;
    private final LinkSettings settings;
    private final @Nullable TlsContext tls;
    private final LinkLoop loop;
    private final long[] sentNanos = new long[SEND_TIME_SLOTS];
    private volatile List<LinkClient> links = List.of();
    private long session;
    private int boots = 1;
    private @Nullable HostPort source;
    private boolean writable;
    private long sequence;
    private long respondedSequence;
    private long transactions;
    private long leaseEndNanos;
    private TargetRole role = TargetRole.OBSERVE;
    private long term;
    private long epoch;
    private EpochStamp stamp = EpochStamp.NONE;
    private int requiredAcks;
    private List<String> peers = List.of();
    private boolean dead;

    /** The last report, reused while only the progress fields change. Null forces a new report to be built. */
    private @Nullable MemberReport lastReport;

    private int lostAtLastReport;

    /**
     * Creates a member. The first member of a group is its primary.
     *
     * @param group the number of the group, 0 to 9999
     * @param number the number of the member, 1 to 4
     * @param members the number of members in the group
     */
    FakeAgent(
            int group,
            int number,
            int members,
            GroupState groupState,
            List<HostPort> masters,
            Timing timing,
            Function<MemberReport.Identity, @Nullable TlsContext> certificates,
            LinkLoop loop) {
        this.groupState = groupState;
        List<String> sites = List.of("north", "south", "west");
        String site = sites.get((sites.indexOf(homeSite(group)) + SITE_OFFSETS.get(number - 1)) % sites.size());
        this.identity = new MemberReport.Identity(
                name(group),
                name(group) + "-" + number,
                site,
                "mysql",
                ReplicationProtocol.MYSQL,
                address(group, number));
        this.source = number == 1 ? null : address(group, 1);
        this.writable = number == 1;
        this.replicas = members - 1;
        this.masters = masters;
        this.settings = LinkSettings.of(timing);
        this.tls = certificates.apply(identity);
        this.loop = loop;
    }

    public static String name(int group) {
        return "g%04d".formatted(group);
    }

    /** Returns the site of a group's initial primary. */
    public static String homeSite(int group) {
        return HOME_SITES.get(group % HOME_SITES.size());
    }

    private static HostPort address(int group, int number) {
        return new HostPort(String.format(Locale.ROOT, "10.%d.%d.%d", group / 250, group % 250, number), 3306);
    }

    String site() {
        return identity.site();
    }

    /** Simulates an agent start or restart. */
    void start() {
        session = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
        respondedSequence = 0;
        term = 0;
        lastReport = null;
        links = masters.stream()
                .map(master ->
                        new LinkClient(master, "master", tls, names -> null, settings, loop, Ticker.SYSTEM, this))
                .toList();
        links.forEach(LinkClient::start);
    }

    /** Whether every master has responded. Any thread may call this. */
    boolean isConnected() {
        List<LinkClient> current = links;
        return !current.isEmpty() && current.stream().allMatch(LinkClient::connected);
    }

    /** Simulates a graceful agent shutdown. The server keeps running. */
    void stop() {
        links.forEach(LinkClient::close);
        links = List.of();
    }

    /** Simulates the permanent loss of the host. */
    void loseHost() {
        dead = true;
        groupState.lostMembers.add(identity.address());
        stop();
    }

    /** Simulates a server crash, which the agent reports immediately. */
    void kill() {
        dead = true;
        writable = false;
        lastReport = null;
        groupState.lostMembers.add(identity.address());
        sendHeartbeat();
    }

    /** Restarts a killed server, fenced. */
    void revive() {
        if (dead) {
            dead = false;
            boots++;
            lastReport = null;
            groupState.lostMembers.remove(identity.address());
        }
    }

    /** Sends a heartbeat to all masters. The position advances with each heartbeat, as in a group under write load. */
    void sendHeartbeat() {
        sendHeartbeat(links);
    }

    private void sendHeartbeat(List<LinkClient> targets) {
        if (targets.isEmpty()) {
            return;
        }
        boolean replicating = source != null && !groupState.lostMembers.contains(source);
        groupState.transactions += writable ? 10 : 0;
        transactions = writable || replicating ? groupState.transactions : transactions;
        String position = GTID_PREFIX + transactions;
        MemberReport base = lastReport == null || lostAtLastReport != groupState.lostMembers.size()
                ? report(replicating)
                : lastReport;
        lastReport = base.withProgress(position, position, 0, replicating ? 10 : -1, 0, "", -1);
        lostAtLastReport = groupState.lostMembers.size();
        sentNanos[(int) (++sequence % SEND_TIME_SLOTS)] = System.nanoTime();
        LinkClient.sendToAll(targets, new Heartbeat(session, sequence, respondedSequence, lastReport));
    }

    private MemberReport report(boolean replicating) {
        boolean writablePrimary = writable && role == TargetRole.PRIMARY;
        return new MemberReport(
                identity,
                new ServerStatus(
                        dead ? ServerState.DEAD : ServerState.RUNNING,
                        "",
                        "boot-" + boots + "-" + identity.member(),
                        "uuid-" + identity.member(),
                        "8.4.6",
                        writable),
                new ReplicationStatus(source, replicating, true, "", "", 0, -1),
                new MemberReport.Epochs(
                        term,
                        epoch,
                        role == TargetRole.SEALED || role == TargetRole.FENCED ? epoch : 0,
                        writablePrimary || role == TargetRole.OBSERVE ? 0 : epoch,
                        writablePrimary ? epoch : 0),
                new AckStatus(writable ? replicas - groupState.lostMembers.size() : 0, requiredAcks, 0),
                MemberReport.DataStatus.COMPLETE,
                100,
                new PeerLeaseStatus(new HostPort(identity.address().host(), 7401), peers, epoch, false, -1),
                new AgentStatus(stamp, 0, 0, "", false),
                new WatchdogStatus(WatchdogStatus.Kind.ALWAYS, 500),
                null,
                List.of(),
                List.of(),
                CheckResults.NONE,
                null,
                VirtualIpStatus.NONE);
    }

    @Override
    public void onResponse(HostPort master, HeartbeatResponse response) {
        Goal goal = response.goal();
        if (response.session() != session || goal.term() < term || links.isEmpty()) {
            return;
        }
        boolean primary = goal.role() == TargetRole.PRIMARY && !dead;
        int goalAcks = primary ? goal.requiredAcks() : 0;
        boolean changed = goal.epoch() != epoch || goal.role() != role;
        if (changed
                || goal.term() != term
                || goalAcks != requiredAcks
                || !Objects.equals(goal.source(), source)
                || !goal.peers().names().equals(peers)) {
            lastReport = null;
        }
        if (primary) {
            onLeaseGranted(response, changed);
        }
        role = goal.role();
        respondedSequence = response.sequence();
        term = goal.term();
        epoch = goal.epoch();
        stamp = goal.stamp();
        peers = goal.peers().names();
        if (role == TargetRole.OBSERVE) {
            return;
        }
        writable = primary;
        source = goal.source();
        requiredAcks = goalAcks;
        if (changed) {
            // Like a real agent, send an unscheduled heartbeat only to the leader.
            sendHeartbeat(
                    links.stream().filter(link -> link.remote().equals(master)).toList());
        }
    }

    private void onLeaseGranted(HeartbeatResponse response, boolean promoted) {
        long now = System.nanoTime();
        FakeAgent previous = groupState.primary;
        if (promoted) {
            if (previous != null
                    && !previous.equals(this)
                    && !previous.dead
                    && previous.writable
                    && now < previous.leaseEndNanos) {
                groupState.leaseOverlaps.incrementAndGet();
            }
            groupState.primary = this;
            groupState.nextPromotion.complete(new Promotion(identity.address(), now));
        } else if (now > leaseEndNanos) {
            groupState.expiredLeases.incrementAndGet();
        }
        leaseEndNanos = sentNanos[(int) (response.sequence() % SEND_TIME_SLOTS)]
                + TimeUnit.MILLISECONDS.toNanos(response.goal().leaseMillis());
    }

    @Override
    public void onConnected(HostPort remote) {
        // No-op: the next scheduled heartbeat uses the new connection.
    }

    @Override
    public void onResponse(HostPort peer, PeerLeaseResponse response) {
        throw new IllegalStateException("sent no peer lease request, but " + peer + " responded");
    }

    @Override
    public void onDisconnected(HostPort remote, String reason) {
        // No-op: the link reconnects automatically. Any impact shows up as an expired lease or a failover.
    }
}
