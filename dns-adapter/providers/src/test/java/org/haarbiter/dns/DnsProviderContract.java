package org.haarbiter.dns;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.dns.DesiredRecords.AddressName;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult.State;
import org.junit.jupiter.api.Test;

/** The contract of every DNS provider. Each test uses its own group, so tests can share a zone. */
public abstract class DnsProviderContract {

    protected static final Duration TIMEOUT = Duration.ofSeconds(10);

    private static final AtomicInteger GROUPS = new AtomicInteger();

    private final String group = "g" + GROUPS.incrementAndGet();

    /** The provider under test, as used by one master. */
    protected abstract DnsProvider provider();

    /** A second provider for the same zone, as used by another master. */
    protected abstract DnsProvider secondProvider();

    /** The addresses that the name resolves to; empty if it does not exist. */
    protected abstract List<String> lookup(String name);

    /** The texts of all TXT records at the epoch name. */
    protected abstract List<String> epochTexts(String epochName);

    /** A counter that increases with every change to the zone. */
    protected abstract long changeCount();

    /** A group name that no other test uses. */
    protected String group() {
        return group;
    }

    protected DesiredRecords desired(long epoch, String primary, String... replicas) {
        return new DesiredRecords(
                group,
                epoch,
                epochName(),
                List.of(
                        new AddressName(writeName(), List.of(primary), 1),
                        new AddressName(readName(), List.of(replicas), 1)));
    }

    protected String epochName() {
        return "_ha-epoch." + group;
    }

    protected String writeName() {
        return group + "-rw";
    }

    protected String readName() {
        return group + "-ro";
    }

    @Test
    void firstUpdateCreatesNamesAndEpoch() {
        assertPublishes(provider(), desired(1, "10.0.0.1", "10.0.0.2", "10.0.0.3"));

        assertThat(lookup(writeName())).containsExactly("10.0.0.1");
        assertThat(lookup(readName())).containsExactlyInAnyOrder("10.0.0.2", "10.0.0.3");
        assertThat(epochTexts(epochName())).containsExactly("1");
    }

    @Test
    void newerEpochReplacesAllRecords() {
        assertPublishes(provider(), desired(1, "10.0.0.1", "10.0.0.2", "10.0.0.3"));
        assertPublishes(secondProvider(), desired(2, "10.0.0.2", "10.0.0.3"));

        assertThat(lookup(writeName())).containsExactly("10.0.0.2");
        assertThat(lookup(readName())).containsExactly("10.0.0.3");
        assertThat(epochTexts(epochName())).containsExactly("2");
    }

    @Test
    void epochsMayBeSkipped() {
        assertPublishes(provider(), desired(3, "10.0.0.1"));
        assertPublishes(provider(), desired(1_000_000_007L, "10.0.0.2"));

        assertThat(epochTexts(epochName())).containsExactly("1000000007");
    }

    @Test
    void olderEpochChangesNothing() {
        assertPublishes(provider(), desired(4, "10.0.0.4")); // so that the deposed leader has a cached epoch
        assertPublishes(secondProvider(), desired(5, "10.0.0.5", "10.0.0.6"));
        long before = changeCount();

        for (DesiredRecords stale : List.of(desired(4, "10.0.0.4", "10.0.0.9"), desired(1, "10.0.0.1"))) {
            PublishOutcome outcome = provider().publish(stale, TIMEOUT);
            assertThat(outcome.result()).isEqualTo(Result.NEWER_EPOCH);
            assertThat(outcome.newerEpoch()).isEqualTo(5);
            assertThat(outcome.detail()).contains("epoch 5").contains("newer than " + stale.epoch());
        }

        assertThat(changeCount()).isEqualTo(before);
        assertThat(lookup(writeName())).containsExactly("10.0.0.5");
        assertThat(lookup(readName())).containsExactly("10.0.0.6");
        assertThat(epochTexts(epochName())).containsExactly("5");
    }

    @Test
    void publishIsIdempotent() {
        assertPublishes(provider(), desired(2, "10.0.0.1", "10.0.0.2"));
        long before = changeCount();

        assertPublishes(provider(), desired(2, "10.0.0.1", "10.0.0.2"));
        assertPublishes(secondProvider(), desired(2, "10.0.0.1", "10.0.0.2"));

        assertThat(changeCount()).isEqualTo(before);
        assertThat(lookup(writeName())).containsExactly("10.0.0.1");
        assertThat(epochTexts(epochName())).containsExactly("2");
    }

    @Test
    void replicasCanChangeWithinEpoch() {
        assertPublishes(provider(), desired(2, "10.0.0.1", "10.0.0.2", "10.0.0.3"));
        assertPublishes(secondProvider(), desired(2, "10.0.0.1", "10.0.0.3"));

        assertThat(lookup(readName())).containsExactly("10.0.0.3");
        assertThat(epochTexts(epochName())).containsExactly("2");
    }

    @Test
    void nameWithoutAddressesDoesNotExist() {
        assertPublishes(provider(), desired(1, "10.0.0.1", "10.0.0.2", "fd00::2"));
        assertPublishes(provider(), desired(2, "10.0.0.1"));

        assertThat(lookup(readName())).isEmpty();
        assertThat(provider().readBack(desired(2, "10.0.0.1"), TIMEOUT))
                .extracting(VerificationResult::state)
                .containsOnly(State.MATCHES);
    }

    @Test
    void publishesIpv4AndIpv6Addresses() {
        assertPublishes(provider(), desired(1, "fd00::1", "10.0.0.2", "fd00::2"));
        assertThat(lookup(writeName())).containsExactly("fd00::1");

        assertPublishes(provider(), desired(2, "10.0.0.1", "10.0.0.2"));
        assertThat(lookup(writeName())).containsExactly("10.0.0.1");
        assertThat(lookup(readName())).containsExactly("10.0.0.2");
    }

    @Test
    void groupsAreIndependent() {
        assertPublishes(provider(), desired(7, "10.0.0.1"));
        String other = group + "-other";
        assertPublishes(
                provider(),
                new DesiredRecords(
                        other, 1, "_ha-epoch." + other, List.of(new AddressName(other, List.of("10.0.1.1"), 1))));

        assertThat(lookup(writeName())).containsExactly("10.0.0.1");
        assertThat(lookup(other)).containsExactly("10.0.1.1");
    }

    @Test
    void duplicateNameIsRejected() {
        long before = changeCount();
        AddressName name = new AddressName(writeName(), List.of("10.0.0.1"), 1);
        PublishOutcome outcome =
                provider().publish(new DesiredRecords(group, 1, epochName(), List.of(name, name)), TIMEOUT);

        assertThat(outcome.result()).isEqualTo(Result.REJECTED);
        assertThat(outcome.detail()).contains(writeName()).contains("listed twice");
        assertThat(changeCount()).isEqualTo(before);
    }

    @Test
    void readBackReportsDifferences() {
        assertPublishes(provider(), desired(1, "10.0.0.1", "10.0.0.2"));

        assertThat(provider().readBack(desired(1, "10.0.0.1", "10.0.0.2"), TIMEOUT))
                .isNotEmpty()
                .allSatisfy(result -> {
                    assertThat(result.state()).isEqualTo(State.MATCHES);
                    assertThat(result.detail()).isEmpty();
                });
        assertDiffers(desired(2, "10.0.0.1", "10.0.0.2"), epochName(), "1 (must be 2)");
        assertDiffers(desired(1, "10.0.0.9", "10.0.0.2"), writeName(), "10.0.0.1 (must be 10.0.0.9)");
        assertDiffers(desired(1, "10.0.0.1"), readName(), "10.0.0.2 (must be none)");
        assertDiffers(desired(1, "10.0.0.1", "10.0.0.2", "fd00::9"), readName(), "fd00");
        assertDiffers(
                new DesiredRecords(
                        group, 1, epochName(), List.of(new AddressName(writeName(), List.of("10.0.0.1"), 60))),
                writeName(),
                "TTL: 1 (must be 60)");
        assertDiffers(
                new DesiredRecords(
                        "none", 1, "_ha-epoch.none", List.of(new AddressName("none", List.of("10.0.0.1"), 1))),
                "_ha-epoch.none",
                "none (must be 1)");
    }

    private void assertDiffers(DesiredRecords desired, String... fragments) {
        assertThat(provider().readBack(desired, TIMEOUT)).isNotEmpty().allSatisfy(result -> {
            assertThat(result.state()).isEqualTo(State.DIFFERS);
            assertThat(result.detail()).contains(fragments);
            assertThat(result.differences()).isNotEmpty();
        });
    }

    @Test
    void batchChecksEachGroupsEpochSeparately() {
        DesiredRecords stale = recordsForGroup("stale", 1, "10.0.0.1");
        assertPublishes(secondProvider(), recordsForGroup("stale", 2, "10.0.0.2"));
        AddressName name = new AddressName(group + "-twice", List.of("10.0.0.1"), 1);
        DesiredRecords invalid = new DesiredRecords(group + "-wrong", 1, "_ha-epoch.wrong", List.of(name, name));
        assertPublishes(provider(), recordsForGroup("known", 1, "10.0.0.1"));
        List<DesiredRecords> groups = List.of(
                recordsForGroup("new", 1, "10.0.0.7"),
                stale,
                invalid,
                recordsForGroup("known", 2, "10.0.0.8"),
                recordsForGroup("last", 9, "fd00::9"));

        List<PublishOutcome> outcomes = provider().publish(groups, TIMEOUT);

        assertThat(outcomes)
                .extracting(PublishOutcome::result)
                .containsExactly(
                        Result.PUBLISHED, Result.NEWER_EPOCH, Result.REJECTED, Result.PUBLISHED, Result.PUBLISHED);
        assertThat(outcomes.get(1).detail()).contains("epoch 2").contains("newer than 1");
        assertThat(outcomes.get(2).detail()).contains("listed twice");
        assertThat(lookup(group + "-new")).containsExactly("10.0.0.7");
        assertThat(lookup(group + "-stale")).containsExactly("10.0.0.2");
        assertThat(lookup(group + "-known")).containsExactly("10.0.0.8");
        assertThat(lookup(group + "-last")).containsExactly("fd00::9");
        assertThat(provider().readBack(groups, TIMEOUT)).hasSize(groups.size());
        assertThat(provider().readBack(groups, TIMEOUT))
                .allSatisfy(results -> assertThat(results).isNotEmpty())
                .extracting(results -> results.get(0).state())
                .containsExactly(State.MATCHES, State.DIFFERS, State.DIFFERS, State.MATCHES, State.MATCHES);
    }

    /** The batch exceeds one DNS message and the limits of one datagram or connection. */
    @Test
    void publishesAndVerifiesLargeBatch() {
        List<DesiredRecords> groups = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            groups.add(recordsForGroup("many-" + i, 1, "10.4." + i / 250 + "." + i % 250));
        }
        assertThat(provider().publish(groups, TIMEOUT))
                .hasSize(500)
                .extracting(PublishOutcome::result)
                .containsOnly(Result.PUBLISHED);
        assertThat(provider().readBack(groups, TIMEOUT))
                .hasSize(500)
                .allSatisfy(results -> assertThat(results)
                        .extracting(VerificationResult::state)
                        .containsOnly(State.MATCHES));
        assertThat(lookup(group + "-many-499")).containsExactly("10.4.1.249");
        assertThat(provider().publish(List.of(), TIMEOUT)).isEmpty();
        assertThat(provider().readBack(List.of(), TIMEOUT)).isEmpty();
    }

    private DesiredRecords recordsForGroup(String suffix, long epoch, String address) {
        String name = group + "-" + suffix;
        return new DesiredRecords(
                name, epoch, "_ha-epoch." + name, List.of(new AddressName(name, List.of(address), 1)));
    }

    /** Independent masters publish all epochs in random order. The zone's epoch must never decrease. */
    @Test
    void concurrentPublishersNeverLowerEpoch() throws Exception {
        int epochs = 40;
        List<Long> order = new ArrayList<>();
        for (long epoch = 1; epoch <= epochs; epoch++) {
            order.add(epoch);
        }
        long seed = System.nanoTime();
        Collections.shuffle(order, new Random(seed));
        AtomicInteger next = new AtomicInteger();
        CountDownLatch watcherStarted = new CountDownLatch(1);
        AtomicBoolean racing = new AtomicBoolean(true);
        ExecutorService threads = Executors.newFixedThreadPool(5);
        List<Future<?>> publishers = new ArrayList<>();
        List<Long> seenEpochs = new ArrayList<>();
        List<String> tornReads = new ArrayList<>();
        try {
            Future<?> watcher = threads.submit(() -> {
                boolean lastPass = false;
                while (!lastPass) {
                    lastPass = !racing.get(); // one final read guarantees at least one observation
                    watcherStarted.countDown();
                    List<String> texts = epochTexts(epochName());
                    if (texts.size() > 1) {
                        tornReads.add("several epochs: " + texts);
                    }
                    for (String text : texts) {
                        seenEpochs.add(Long.parseLong(text));
                    }
                }
            });
            watcherStarted.await();
            for (int i = 0; i < 4; i++) {
                DnsProvider provider = i % 2 == 0 ? provider() : secondProvider();
                publishers.add(threads.submit(() -> {
                    for (int index = next.getAndIncrement(); index < epochs; index = next.getAndIncrement()) {
                        long epoch = order.get(index);
                        PublishOutcome outcome = provider.publish(recordsForEpoch(epoch), TIMEOUT);
                        assertThat(outcome.result())
                                .as("epoch %d, seed %d: %s", epoch, seed, outcome.detail())
                                .isIn(Result.PUBLISHED, Result.NEWER_EPOCH);
                    }
                }));
            }
            for (Future<?> publisher : publishers) {
                publisher.get();
            }
            racing.set(false);
            watcher.get();
        } finally {
            racing.set(false);
            threads.shutdownNow();
        }

        assertThat(tornReads).as("seed %d", seed).isEmpty();
        assertThat(seenEpochs).as("seed %d", seed).isNotEmpty();
        assertThat(seenEpochs).as("seed %d", seed).isSorted();
        assertThat(epochTexts(epochName())).containsExactly(Integer.toString(epochs));
        assertThat(provider().readBack(recordsForEpoch(epochs), TIMEOUT))
                .anySatisfy(result -> assertThat(result.state()).isEqualTo(State.MATCHES));
    }

    /** Every address encodes the epoch, so a mix of two updates is detectable. */
    private DesiredRecords recordsForEpoch(long epoch) {
        return desired(epoch, "10.1.0." + epoch, "10.2.0." + epoch, "10.3.0." + epoch);
    }

    protected void assertPublishes(DnsProvider provider, DesiredRecords desired) {
        PublishOutcome outcome = provider.publish(desired, TIMEOUT);
        assertThat(outcome.result()).as(outcome.detail()).isEqualTo(Result.PUBLISHED);
        assertThat(outcome.detail()).isEmpty();
    }
}
