package org.haarbiter.testkit.cluster;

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
import java.util.function.Function;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.transport.LinkClient;
import org.haarbiter.common.transport.LinkLoop;
import org.haarbiter.testkit.Polling;
import org.jspecify.annotations.Nullable;

/** Simulates thousands of members in this process, each with its own connection to every master. */
public final class FakeFleet implements AutoCloseable {
    public static final int MEMBERS = 4;

    /** The number of groups that connect from one address. Masters accept 2,000 agents from one address. */
    private static final int GROUPS_PER_ADDRESS = 400;

    private static final int CONNECTING_GROUPS = 3;

    /** The interval between heartbeat batches. One timer per member would take CPU time from the masters. */
    private static final int SLOT_MILLIS = 10;

    /**
     * Logs only errors, because thousands of links would each warn when a benchmark stops a master. The strong
     * reference keeps the logger and its level from being garbage-collected.
     */
    private static final Logger LINK_LOGGER = Logger.getLogger(LinkClient.class.getName());

    private final List<LinkLoop> loops = new ArrayList<>();
    private final List<FakeAgent> members = new ArrayList<>();
    private final List<FakeAgent.GroupState> groupStates = new ArrayList<>();
    private final Timing timing;

    /** Creates a fleet without TLS, and does not connect yet. */
    public FakeFleet(int groups, List<HostPort> masters, Timing timing) throws UnknownHostException {
        this(groups, masters, timing, member -> null);
    }

    FakeFleet(
            int groups,
            List<HostPort> masters,
            Timing timing,
            Function<MemberReport.Identity, @Nullable TlsContext> certificates)
            throws UnknownHostException {
        LINK_LOGGER.setLevel(Level.SEVERE);
        this.timing = timing;
        for (int group = 0; group < groups; group++) {
            if (group % GROUPS_PER_ADDRESS == 0) {
                loops.add(new LinkLoop(InetAddress.getByName("127.8.1." + (loops.size() + 1))));
            }
            groupStates.add(new FakeAgent.GroupState());
            for (int number = 1; number <= MEMBERS; number++) {
                members.add(new FakeAgent(
                        group, number, MEMBERS, groupStates.get(group), masters, timing, certificates, loop(group)));
            }
        }
    }

    private LinkLoop loop(int group) {
        return loops.get(group / GROUPS_PER_ADDRESS);
    }

    private List<FakeAgent> membersOf(int group) {
        return members.subList(group * MEMBERS, (group + 1) * MEMBERS);
    }

    /**
     * Starts all members, and waits until they are connected. Only a few groups connect at a time, because a member
     * whose TLS handshake is late would miss its group's automatic adoption.
     */
    public void start() {
        scheduleHeartbeats();
        for (int first = 0; first < groupStates.size(); first += CONNECTING_GROUPS) {
            int end = Math.min(groupStates.size(), first + CONNECTING_GROUPS);
            for (int group = first; group < end; group++) {
                List<FakeAgent> agents = membersOf(group);
                loop(group).executor().execute(() -> agents.forEach(FakeAgent::start));
            }
            List<FakeAgent> connecting = members.subList(first * MEMBERS, end * MEMBERS);
            Polling.await(FakeAgent.name(first) + " and the next groups are connected", TestCluster.START_TIMEOUT)
                    .pollInterval(Duration.ofMillis(SLOT_MILLIS))
                    .until(() -> connecting.stream().allMatch(FakeAgent::isConnected));
        }
    }

    /** Staggers the members' heartbeats over one interval. */
    private void scheduleHeartbeats() {
        int slots = timing.heartbeatIntervalMillis() / SLOT_MILLIS;
        int membersPerAddress = MEMBERS * GROUPS_PER_ADDRESS;
        for (int first = 0; first < members.size(); first += membersPerAddress) {
            List<FakeAgent> agents = members.subList(first, Math.min(members.size(), first + membersPerAddress));
            for (int slot = 0; slot < Math.min(slots, agents.size()); slot++) {
                List<FakeAgent> batch = IntStream.iterate(slot, i -> i < agents.size(), i -> i + slots)
                        .mapToObj(agents::get)
                        .toList();
                var thread = loop(first / MEMBERS).executor();
                long millis = (long) slot * SLOT_MILLIS;
                // Not scheduled at a fixed rate, which would send delayed heartbeats in a burst.
                var _ = thread.schedule(() -> sendHeartbeats(batch, thread), millis, TimeUnit.MILLISECONDS);
            }
        }
    }

    private void sendHeartbeats(List<FakeAgent> batch, ScheduledExecutorService thread) {
        var _ = thread.schedule(
                () -> sendHeartbeats(batch, thread), timing.heartbeatIntervalMillis(), TimeUnit.MILLISECONDS);
        batch.forEach(FakeAgent::sendHeartbeat);
    }

    /** Injects a fault on the group's thread and returns a future for the group's next promotion. */
    private CompletableFuture<FakeAgent.Promotion> injectFault(int group, Runnable fault) {
        CompletableFuture<FakeAgent.Promotion> promotion = new CompletableFuture<>();
        loop(group).executor().execute(() -> {
            groupStates.get(group).nextPromotion = promotion;
            fault.run();
        });
        return promotion;
    }

    /** Kills the group's primary and returns a future for the next promotion. */
    public CompletableFuture<FakeAgent.Promotion> kill(int group) {
        return injectFault(
                group,
                () -> Objects.requireNonNull(groupStates.get(group).primary).kill());
    }

    /** Restarts the group's killed servers. */
    public void revive(int group) {
        loop(group).executor().execute(() -> membersOf(group).forEach(FakeAgent::revive));
    }

    /**
     * Simulates the permanent loss of a site. Returns a future for the next promotion of each group whose initial
     * primary was in that site.
     */
    public Map<Integer, CompletableFuture<FakeAgent.Promotion>> loseSite(String site) {
        Map<Integer, CompletableFuture<FakeAgent.Promotion>> promotions = new TreeMap<>();
        for (int group = 0; group < groupStates.size(); group++) {
            List<FakeAgent> agents = membersOf(group);
            var promotion = injectFault(
                    group,
                    () -> agents.stream()
                            .filter(member -> member.site().equals(site))
                            .forEach(FakeAgent::loseHost));
            if (FakeAgent.homeSite(group).equals(site)) {
                promotions.put(group, promotion);
            }
        }
        return promotions;
    }

    /** Stops a member's agent gracefully and restarts it after the pause. */
    public void restart(int group, int number, Duration pause) {
        FakeAgent member = membersOf(group).get(number - 1);
        loop(group).executor().execute(member::stop);
        var _ = loop(group).executor().schedule(member::start, pause.toMillis(), TimeUnit.MILLISECONDS);
    }

    public int expiredLeases() {
        return groupStates.stream().mapToInt(group -> group.expiredLeases.get()).sum();
    }

    public int leaseOverlaps() {
        return groupStates.stream().mapToInt(group -> group.leaseOverlaps.get()).sum();
    }

    @Override
    public void close() {
        for (int group = 0; group < groupStates.size(); group++) {
            List<FakeAgent> agents = membersOf(group);
            loop(group).executor().execute(() -> agents.forEach(FakeAgent::stop));
        }
        loops.forEach(LinkLoop::close);
    }
}
