package org.haarbiter.master.dns;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DesiredRecords.AddressName;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.memory.MemoryDns;
import org.haarbiter.dns.memory.MemoryDns.Behavior;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class DnsPublisherTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String REJECTION = "memory db.test. is configured to reject updates";

    private final MemoryDns dns = new MemoryDns("db.test.");
    private final DnsPublisher publisher = new DnsPublisher(dns, Duration.ofSeconds(1), 50, status -> {});

    @AfterEach
    void close() {
        publisher.close();
    }

    @Test
    void periodicCheckRaisesAndClearsWarning() {
        publisher.publish(desired(1, "10.0.0.1"));
        await("current", () -> isServed(1));
        assertThat(publisher.warnings("orders")).isEmpty();

        dns.setBehavior(Behavior.REJECT_UPDATES);
        await("reported as a warning", () -> !publisher.warnings("orders").isEmpty());
        assertThat(publisher.warnings("orders"))
                .singleElement()
                .returns(ProblemCode.DNS_CHECK_FAILED, Problem::code)
                .asString()
                .contains(REJECTION);
        assertThat(isServed(1)).isTrue();

        dns.setBehavior(Behavior.NORMAL);
        await("forgotten", () -> publisher.warnings("orders").isEmpty());
        assertThat(dns.changeCount()).isEqualTo(1);
    }

    @Test
    void takeOverUpdatesOnlyRecordsThatDiffer() {
        dns.publish(List.of(desired(1, "10.0.0.1")), TIMEOUT);
        dns.setBehavior(Behavior.REJECT_UPDATES);
        publisher.takeOver(desired(1, "10.0.0.1"));
        await("served without an update", () -> isServed(1));

        publisher.removeAll();
        dns.setBehavior(Behavior.NORMAL);
        publisher.takeOver(desired(1, "10.0.0.2"));
        await("updated", () -> isServed(1));
        assertThat(dns.addresses("rw.orders")).containsExactly("10.0.0.2");
    }

    @Test
    void removedGroupHasNoWarnings() {
        publisher.publish(desired(1, "10.0.0.1"));
        await("current", () -> isServed(1));
        dns.setBehavior(Behavior.REJECT_UPDATES);
        await("reported as a warning", () -> !publisher.warnings("orders").isEmpty());
        publisher.removeAll();
        assertThat(publisher.warnings("orders")).isEmpty();
    }

    @Test
    void retriesRejectedUpdateUntilAccepted() {
        dns.setBehavior(Behavior.REJECT_UPDATES);
        publisher.publish(desired(2, "10.0.0.2"));
        await("refused", () -> publisher.status("orders") != null);
        assertThat(publisher.status("orders"))
                .satisfies(s -> assertThat(s.served()).isFalse())
                .satisfies(s -> assertThat(s.detail()).isEqualTo(REJECTION));

        dns.setBehavior(Behavior.NORMAL);
        await("current", () -> isServed(2));
        assertThat(dns.addresses("rw.orders")).containsExactly("10.0.0.2");
    }

    /** A zone with a second server, whose state the test sets. */
    private final class TwoServers implements DnsProvider {
        volatile VerificationResult.State second = VerificationResult.State.UNREACHABLE;

        @Override
        public String name() {
            return "two servers";
        }

        @Override
        public List<PublishOutcome> publish(List<DesiredRecords> desired, Duration timeout) {
            return dns.publish(desired, timeout);
        }

        @Override
        public List<List<VerificationResult>> readBack(List<DesiredRecords> desired, Duration timeout) {
            return dns.readBack(desired, timeout).stream()
                    .map(first -> List.of(first.get(0), new VerificationResult("ns2:53", second, "as the test says")))
                    .toList();
        }

        @Override
        public void close() {}
    }

    @Test
    void unreachableServerIsOneProblemAndOnlyWrongAnswersArePending() {
        TwoServers servers = new TwoServers();
        try (DnsPublisher two = new DnsPublisher(servers, Duration.ofSeconds(1), 50, status -> {})) {
            two.publish(desired("shop-0", 1, "10.0.0.1"));
            two.publish(desired("shop-1", 1, "10.0.0.2"));
            await("served without the second server", () -> allServed(two, "shop-", 2));
            assertThat(two.serverProblems())
                    .singleElement()
                    .returns(ProblemCode.DNS_SERVER_UNREACHABLE, Problem::code)
                    .returns("ns2:53", Problem::subject);

            dns.setBehavior(Behavior.UNREACHABLE);
            await("pending without any server", () -> !isServed(two, "shop-0"));
            dns.setBehavior(Behavior.NORMAL);
            await("served again", () -> allServed(two, "shop-", 2));

            servers.second = VerificationResult.State.DIFFERS;
            await("pending with a wrong answer", () -> !isServed(two, "shop-0"));
            await("both servers respond", () -> two.serverProblems().isEmpty());
        }
    }

    /** A provider whose updates and verifications a test can block, and which records its batch sizes. */
    private static final class BlockingDns implements DnsProvider {
        private final MemoryDns dns = new MemoryDns("db.test.");
        final Semaphore updatePermits = new Semaphore(0);
        final Semaphore readPermits = new Semaphore(0);
        final List<Integer> batchSizes = new CopyOnWriteArrayList<>();
        final AtomicInteger readsStarted = new AtomicInteger();

        @Override
        public String name() {
            return "held";
        }

        @Override
        public List<PublishOutcome> publish(List<DesiredRecords> desired, Duration timeout) {
            batchSizes.add(desired.size());
            updatePermits.acquireUninterruptibly();
            return dns.publish(desired, timeout);
        }

        @Override
        public List<List<VerificationResult>> readBack(List<DesiredRecords> desired, Duration timeout) {
            readsStarted.incrementAndGet();
            readPermits.acquireUninterruptibly();
            return dns.readBack(desired, timeout);
        }

        @Override
        public void close() {}
    }

    @Test
    void batchesUpdatesWhileAllWorkersAreBusy() {
        BlockingDns blocking = new BlockingDns();
        try (DnsPublisher busyPublisher = new DnsPublisher(blocking, Duration.ofSeconds(1), 60_000, status -> {})) {
            for (int i = 0; i < 4; i++) {
                int before = i;
                busyPublisher.publish(desired("first-" + i, 1, "10.0.0.1"));
                await("in flight on its own", () -> blocking.batchSizes.size() == before + 1);
            }
            for (int i = 0; i < 100; i++) {
                busyPublisher.publish(desired("then-" + i, 1, "10.0.0.1"));
            }
            blocking.readPermits.release(1_000);
            blocking.updatePermits.release(1_000);
            await("all served", () -> allServed(busyPublisher, "first-", 4) && allServed(busyPublisher, "then-", 100));
            assertThat(blocking.batchSizes).containsExactly(1, 1, 1, 1, 100);
        }
    }

    @Test
    void hungReadBacksDoNotBlockUpdates() {
        BlockingDns blocking = new BlockingDns();
        blocking.updatePermits.release(1_000);
        try (DnsPublisher stalledPublisher = new DnsPublisher(blocking, Duration.ofSeconds(1), 60_000, status -> {})) {
            for (int i = 0; i < 3; i++) {
                int before = i;
                stalledPublisher.publish(desired("hanging-" + i, 1, "10.0.0.1"));
                await("being verified", () -> blocking.readsStarted.get() == before + 1);
            }
            stalledPublisher.publish(desired("orders", 1, "10.0.0.1"));
            await("updated", () -> !blocking.dns.addresses("rw.orders").isEmpty());
            assertThat(blocking.readsStarted).hasValue(3);
            stalledPublisher.publish(desired("orders", 2, "10.0.0.2"));
            await("updated again", () -> blocking.dns.addresses("rw.orders").equals(List.of("10.0.0.2")));
            blocking.readPermits.release(1_000);
            await("current", () -> allServed(stalledPublisher, "hanging-", 3) && isServed(stalledPublisher, "orders"));
        }
    }

    @Test
    void newRecordsBypassRetryBackoff() {
        BlockingDns blocking = new BlockingDns();
        blocking.updatePermits.release(1_000);
        blocking.readPermits.release(1_000);
        blocking.dns.setBehavior(Behavior.REJECT_UPDATES);
        long hourMillis = Duration.ofHours(1).toMillis();
        AtomicBoolean backedOff = new AtomicBoolean();
        try (DnsPublisher retryingPublisher =
                new DnsPublisher(blocking, Duration.ofSeconds(1), hourMillis, status -> {}, failures -> {
                    backedOff.set(true);
                    return hourMillis;
                })) {
            retryingPublisher.publish(desired("orders", 1, "10.0.0.1"));
            await("the retry is an hour away", backedOff::get);
            blocking.dns.setBehavior(Behavior.NORMAL);
            retryingPublisher.publish(desired("orders", 2, "10.0.0.2"));
            await("updated", () -> blocking.dns.addresses("rw.orders").equals(List.of("10.0.0.2")));
        }
    }

    private static boolean allServed(DnsPublisher target, String prefix, int count) {
        return IntStream.range(0, count).allMatch(i -> isServed(target, prefix + i));
    }

    private static boolean isServed(DnsPublisher target, String group) {
        var status = target.status(group);
        return status != null && status.served();
    }

    private boolean isServed(long epoch) {
        var status = publisher.status("orders");
        return status != null && status.served() && status.desired().epoch() == epoch;
    }

    private static DesiredRecords desired(long epoch, String address) {
        return desired("orders", epoch, address);
    }

    private static DesiredRecords desired(String group, long epoch, String address) {
        return new DesiredRecords(
                group, epoch, "_ha-epoch." + group, List.of(new AddressName("rw." + group, List.of(address), 5)));
    }

    private static void await(String description, BooleanSupplier condition) {
        Eventually.await(description, TIMEOUT).until(condition::getAsBoolean);
    }
}
