package org.haarbiter.master.sentinel;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.core.state.audit.Detection;
import org.haarbiter.master.core.state.dns.ServingMembers;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.haarbiter.master.core.state.policy.Policy;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class RouteFeedTest {
    private static final int TIMEOUT_SECONDS = 30;
    private static final int ENDLESS_MILLIS = 3_600_000;
    private static final long DAY_NANOS = TimeUnit.DAYS.toNanos(1);

    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
    private volatile CompletableFuture<Void> quorum = CompletableFuture.completedFuture(null);
    private final RouteFeed feed = new RouteFeed(
            new SentinelSettings("test", "m1", new TreeMap<>(Map.of("m1", new HostPort("m1", 7601))), null, false),
            thread,
            () -> quorum);
    private ClusterState state = ClusterState.empty();
    private long index;
    private boolean leading = true;

    private final class Client implements RouteFeed.Watcher {
        private final BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        private volatile long silentNanos;

        Client(String group) throws Exception {
            command("ARBITER WATCH " + group);
        }

        void command(String text) throws Exception {
            thread.submit(() -> feed.handle(this, List.of(text.split(" "))))
                    .get()
                    .get();
        }

        void expect(String expected) throws InterruptedException {
            String message;
            do {
                message = messages.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            } while (message != null && isSkipped(message, expected));
            assertThat(message).isEqualTo(expected);
        }

        /** Messages about the masters and the readers matter only to a test that expects one of that kind. */
        private boolean isSkipped(String message, String expected) {
            String kind = message.substring(0, message.indexOf(' ') + 1);
            return (message.equals("quorum 1") && !expected.equals(message))
                    || (kind.matches("master |readers ") && !expected.startsWith(kind));
        }

        @Override
        public InetAddress address() {
            return InetAddress.getLoopbackAddress();
        }

        @Override
        public boolean usesTls() {
            return true;
        }

        @Override
        public void send(List<RespReply> replies) {
            replies.forEach(reply -> messages.add(((RespReply.Array) reply)
                    .items().stream()
                            .map(item -> ((RespReply.BulkString) item).value())
                            .collect(Collectors.joining(" "))));
        }

        @Override
        public long lastCommandNanos() {
            return System.nanoTime() - silentNanos;
        }
    }

    @AfterEach
    void stop() {
        thread.shutdownNow();
    }

    @Test
    void pushesEachChangeOfAWatchedGroup() throws Exception {
        Client client = new Client("shop");
        client.expect("unmanaged shop");
        adopt("other");
        adopt("shop");
        client.expect("route shop 1 promoting 10.0.0.1 3306 1");
        startSwitch(false, 0);
        client.expect("route shop 2 sealing 10.0.0.1 3306 1");
        apply(new MemberEntries.GroupDeleted("shop", 2, "ann", "test", 0), 0);
        client.expect("unmanaged shop");
        quorum = new CompletableFuture<>();
        client.expect("quorum 0");
    }

    @Test
    void announcesTheVotersFirstAndAfterEachChange() throws Exception {
        Client client = new Client("shop");
        client.expect("master test m1 1 m1 m1:7601");
        client.expect("unmanaged shop");
        feed.setVoters(new TreeMap<>(Map.of("m1", new HostPort("m1", 7601), "m2", new HostPort("::2", 7601))));
        client.expect("master test m1 2 m1 m1:7601 m2 [::2]:7601");
    }

    @Test
    void offersTheMembersOfTheDnsAnswers() throws Exception {
        adopt("shop");
        Client client = new Client("shop");
        client.expect("readers shop 10.0.0.1:3306,10.0.0.2:3306 1 shop-ro 10.0.0.2:3306");
        client.expect("route shop 1 promoting 10.0.0.1 3306 1");
        setClass("orders", new TrafficClass(TrafficClass.Target.PRIMARY, new TreeSet<>(), TrafficClass.Fallback.NONE));
        client.expect("readers shop 10.0.0.1:3306,10.0.0.2:3306 1 shop-ro 10.0.0.2:3306");
        client.expect("route shop 1 promoting 10.0.0.1 3306 1");
        setClass(
                "reports",
                new TrafficClass(
                        TrafficClass.Target.MEMBERS, new TreeSet<>(List.of("db2")), TrafficClass.Fallback.ANY));
        client.expect("readers shop 10.0.0.1:3306,10.0.0.2:3306 2 shop-ro 10.0.0.1:3306 reports 10.0.0.2:3306");
        client.expect("route shop 1 promoting 10.0.0.1 3306 1");
        ServingMembers serving = ServingMembers.ofAll(new TreeSet<>(List.of("db1")));
        apply(new DnsEntries.ServingChanged(new TreeMap<>(Map.of("shop", serving)), 0), 0);
        client.expect("readers shop 10.0.0.1:3306 2 shop-ro 10.0.0.1:3306 reports 10.0.0.1:3306");
        client.expect("route shop 1 promoting 10.0.0.1 3306 1");
        startSwitch(false, 0);
        client.expect("readers shop  2 shop-ro  reports ");
    }

    @Test
    void offersTheNearestReadersOnceTheClientsRegionIsKnown() throws Exception {
        apply(adopted("shop", Policy.LOSSLESS, List.of("north", "north", "south")), 0);
        Client client = new Client("shop");
        String healthy = "readers shop 10.0.0.1:3306,10.0.0.2:3306,10.0.0.3:3306 1 shop-ro ";
        client.expect(healthy + "10.0.0.2:3306,10.0.0.3:3306");
        client.expect("route shop 1 promoting 10.0.0.1 3306 1");
        AtomicReference<String> region = new AtomicReference<>("");
        feed.setReadNames(new ReadNames(
                ReadNames.DEFAULTS.planner(),
                new TreeMap<>(Map.of("coast", List.of("west", "south", "north"))),
                address -> Objects.requireNonNull(region.get())));
        client.expect(healthy + "10.0.0.2:3306,10.0.0.3:3306");
        client.expect("route shop 1 promoting 10.0.0.1 3306 1");
        region.set("coast");
        client.expect(healthy + "10.0.0.3:3306");
    }

    private void setClass(String name, TrafficClass rule) {
        apply(new DnsEntries.TrafficClassSet("shop", name, rule, "ann", "test", 0), 0);
    }

    @Test
    void followerPushesTheLatestRouteToManyClients() throws Exception {
        leading = false;
        for (int i = 0; i < 1_000; i++) {
            Client _ = new Client("shop");
        }
        Client last = new Client("shop");
        last.expect("unmanaged shop");

        // On the listener's thread, so that no delivery comes between the two changes.
        thread.submit(() -> {
                    adopt("shop");
                    return startSwitch(false, 0);
                })
                .get();

        last.expect("route shop 2 sealing 10.0.0.1 3306 1");
    }

    @Test
    void drainWaitsOnlyForTheLiveClientsOfItsGroup() throws Exception {
        adopt("shop");
        Client busy = new Client("shop");
        Client leaving = new Client("shop");
        new Client("shop").silentNanos = DAY_NANOS;
        Client _ = new Client("other");
        busy.expect("route shop 1 promoting 10.0.0.1 3306 1");
        CompletableFuture<Void> drained = startSwitch(true, ENDLESS_MILLIS);
        busy.expect("route shop 2 draining 10.0.0.1 3306 1");
        thread.submit(() -> feed.onClosed(leaving)).get();
        busy.command("ARBITER IDLE shop 1");
        assertThat(drained).isNotDone();
        busy.command("ARBITER IDLE shop 2");
        assertThat(drained).isDone();
    }

    @Test
    void drainWaitsNoLongerThanItsGracePeriod() throws Exception {
        adopt("shop");
        Client _ = new Client("shop");
        assertThat(startSwitch(true, 10)).succeedsWithin(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    @Test
    void drainEndsWhileTheListenerIsBusy() throws Exception {
        adopt("shop");
        Client _ = new Client("shop");
        CompletableFuture<Void> flood = new CompletableFuture<>();
        thread.execute(flood::join);

        assertThat(startSwitch(true, 10)).succeedsWithin(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        flood.complete(null);
    }

    @Test
    void drainWithoutClientsDoesNotWait() {
        adopt("shop");
        assertThat(startSwitch(true, ENDLESS_MILLIS)).isDone();
    }

    private CompletableFuture<Void> startSwitch(boolean planned, int graceMillis) {
        apply(switchStarted(1, planned), graceMillis);
        CompletableFuture<Void> drained = new CompletableFuture<>();
        feed.afterTransactionsEnd("shop", () -> drained.complete(null));
        return drained;
    }

    static LogEntry switchStarted(long epoch, boolean planned) {
        return new SwitchEntries.SwitchStarted(
                "shop",
                epoch,
                Trigger.MANUAL,
                planned,
                "db2",
                null,
                false,
                0,
                false,
                "ann",
                "test",
                Detection.NONE,
                new TreeMap<>(),
                0);
    }

    private void adopt(String group) {
        apply(adopted(group, Policy.LOSSLESS), 0);
    }

    static LogEntry adopted(String group, Policy policy) {
        return adopted(group, policy, List.of("north", "north"));
    }

    private static LogEntry adopted(String group, Policy policy, List<String> sites) {
        TreeMap<String, Member> members = new TreeMap<>();
        for (int i = 1; i <= sites.size(); i++) {
            HostPort address = new HostPort("10.0.0." + i, 3306);
            members.put(
                    "db" + i,
                    new Member("db" + i, sites.get(i - 1), address, "id" + i, true, MembershipStatus.IN_SYNC, null));
        }
        var primary = new MemberEntries.GroupAdopted.InitialPrimary("db1", "1", 1, "", 0);
        return new MemberEntries.GroupAdopted(
                group,
                "mysql",
                ReplicationProtocol.MYSQL,
                policy,
                primary,
                false,
                members,
                0,
                0,
                0,
                "",
                "ann",
                "test",
                0);
    }

    private void apply(LogEntry entry, int graceMillis) {
        state = entry.applyTo(state, ++index);
        feed.onApplied(state, leading, group -> graceMillis);
    }
}
