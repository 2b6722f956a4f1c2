package org.haarbiter.dns.rfc2136;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DesiredRecords.AddressName;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.testkit.BindServers;
import org.haarbiter.dns.testkit.DnsServers;
import org.haarbiter.dns.testkit.KnotServers;
import org.haarbiter.dns.testkit.PowerDnsServers;

/**
 * Measures the DNS part of a switch on a real server. Run with the module's test class path: {@code java -cp ...
 * org.haarbiter.dns.rfc2136.PublishLatency bind|knot|powerdns [first|cold|batch]}; with {@code first}, only a process's
 * first update, with {@code cold} the same without time to warm up, and with {@code batch} 1,000 names at once.
 */
final class PublishLatency {

    private static final Duration TIMEOUT = Duration.ofSeconds(5);
    private static final int ROUNDS = 200;
    private static final Duration BATCH_TIMEOUT = Duration.ofSeconds(20);
    private static final int BATCH_ROUNDS = 10;
    private static final int WARM_UP_BATCH_ROUNDS = 10;

    private PublishLatency() {}

    public static void main(String[] arguments) throws IOException {
        String mode = arguments.length > 1 ? arguments[1] : "all";
        Path directory = Files.createTempDirectory("publish-latency");
        try (DnsServers servers = startServers(arguments.length > 0 ? arguments[0] : "bind", directory)) {
            switch (mode) {
                case "all" -> measureSingleUpdates(servers);
                case "first" -> measureFirstUpdate(servers, false);
                case "cold" -> measureFirstUpdate(servers, true);
                case "batch" -> measureBatch(servers);
                default -> throw new IllegalArgumentException(mode + " (must be all, first, cold or batch)");
            }
        } finally {
            try (Stream<Path> files = Files.walk(directory)) {
                for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(file);
                }
            }
        }
    }

    private static DnsServers startServers(String kind, Path directory) throws IOException {
        return switch (kind) {
            case "bind" -> new BindServers(directory);
            case "knot" -> new KnotServers(directory);
            case "powerdns" -> new PowerDnsServers(directory);
            default -> throw new IllegalArgumentException(kind + " (must be bind, knot or powerdns)");
        };
    }

    /** 500 groups with two names each and cached epochs, as on a long-running leader. */
    private static void measureBatch(DnsServers servers) {
        try (Rfc2136Provider provider = provider(servers)) {
            long[] acceptedNanos = new long[BATCH_ROUNDS];
            long[] visibleNanos = new long[BATCH_ROUNDS];
            long[] verifiedNanos = new long[BATCH_ROUNDS];
            for (int round = -WARM_UP_BATCH_ROUNDS; round < BATCH_ROUNDS; round++) {
                int epoch = round + WARM_UP_BATCH_ROUNDS + 1;
                List<DesiredRecords> groups = IntStream.range(0, 500)
                        .mapToObj(i -> twoNames("g" + i, epoch))
                        .toList();
                long started = System.nanoTime();
                CompletableFuture<Long> visible = CompletableFuture.supplyAsync(
                        () -> {
                            DesiredRecords last = groups.getLast();
                            for (HostPort server : List.of(servers.primary(), servers.secondary())) {
                                DnsServers.await(
                                        "the last name",
                                        () -> DnsServers.txtValues(server, last.epochName())
                                                .equals(List.of(Integer.toString(epoch))));
                            }
                            return System.nanoTime() - started;
                        },
                        Thread.ofPlatform()::start);
                List<PublishOutcome> outcomes = provider.publish(groups, BATCH_TIMEOUT);
                long elapsedNanos = System.nanoTime() - started;
                assertThat(outcomes).extracting(PublishOutcome::result).containsOnly(Result.PUBLISHED);
                long visibleAfterNanos = visible.join();
                DnsServers.await(
                        "both servers",
                        () -> provider.readBack(groups, BATCH_TIMEOUT).stream()
                                .flatMap(List::stream)
                                .allMatch(result -> result.state() == VerificationResult.State.MATCHES));
                if (round >= 0) {
                    acceptedNanos[round] = elapsedNanos;
                    visibleNanos[round] = visibleAfterNanos;
                    verifiedNanos[round] = System.nanoTime() - started;
                }
            }
            print("1,000 names: update accepted", acceptedNanos);
            print("1,000 names: all visible on the primary and the secondary", visibleNanos);
            print("1,000 names: all verified on both servers", verifiedNanos);
        }
    }

    private static DesiredRecords twoNames(String group, int epoch) {
        String address = "10." + (1 + epoch % 3) + ".0.1";
        return new DesiredRecords(
                group,
                epoch,
                "_ha-epoch." + group,
                List.of(
                        new AddressName(group + "-rw", List.of(address), 1),
                        new AddressName(group + "-ro", List.of(address), 1)));
    }

    private static Rfc2136Provider provider(DnsServers servers) {
        return new Rfc2136Provider(new Rfc2136Settings(
                DnsServers.ZONE,
                servers.primary(),
                List.of(servers.primary(), servers.secondary()),
                "k1",
                "hmac-sha256",
                DnsServers.SECRET,
                1));
    }

    private static void measureFirstUpdate(DnsServers servers, boolean skipWarmUp) {
        try (Rfc2136Provider provider = provider(servers)) {
            if (!skipWarmUp) {
                DnsServers.await("the warm-up", provider::isWarm);
            }
            System.out.printf("first update of the process: %.1f ms%n", publish(provider, desired("first", 1)) / 1e6);
            System.out.printf("second: %.1f ms%n", publish(provider, desired("first", 2)) / 1e6);
        }
    }

    private static void measureSingleUpdates(DnsServers servers) {
        try (Rfc2136Provider provider = provider(servers)) {
            for (int epoch = 1; epoch <= 50; epoch++) {
                publish(provider, desired("warm", epoch));
            }
            long[] cachedNanos = new long[ROUNDS];
            long[] verifiedNanos = new long[ROUNDS];
            long[] readBackNanos = new long[ROUNDS];
            for (int i = 0; i < ROUNDS; i++) {
                DesiredRecords desired = desired("orders", i + 1);
                long started = System.nanoTime();
                cachedNanos[i] = publish(provider, desired);
                DnsServers.await(
                        "both servers",
                        () -> provider.readBack(desired, TIMEOUT).stream()
                                .allMatch(result -> result.state() == VerificationResult.State.MATCHES));
                verifiedNanos[i] = System.nanoTime() - started;
                long readStart = System.nanoTime();
                provider.readBack(desired, TIMEOUT);
                readBackNanos[i] = System.nanoTime() - readStart;
            }
            long[] uncachedNanos = new long[ROUNDS];
            for (int i = 0; i < ROUNDS; i++) {
                // The other provider writes first each time, so the cached epoch is stale.
                try (Rfc2136Provider fresh = provider(servers)) {
                    DnsServers.await("the warm-up", fresh::isWarm);
                    uncachedNanos[i] = publish(fresh, desired("orders", ROUNDS + i + 1));
                }
            }
            print("publish, epoch cached", cachedNanos);
            print("publish, epoch read first", uncachedNanos);
            print("publish until the read-back of both servers matches", verifiedNanos);
            print("read-back of both servers alone", readBackNanos);
        }
    }

    private static long publish(Rfc2136Provider provider, DesiredRecords desired) {
        long started = System.nanoTime();
        var outcome = provider.publish(desired, TIMEOUT);
        long elapsedNanos = System.nanoTime() - started;
        assertThat(outcome.result()).as(outcome.detail()).isEqualTo(Result.PUBLISHED);
        return elapsedNanos;
    }

    private static DesiredRecords desired(String group, int epoch) {
        return new DesiredRecords(
                group,
                epoch,
                "_ha-epoch." + group,
                List.of(
                        new AddressName(group + "-rw", List.of("10.0.0." + (1 + epoch % 3)), 1),
                        new AddressName(
                                group + "-ro",
                                List.of("10.0.0." + (1 + (epoch + 1) % 3), "10.0.0." + (1 + (epoch + 2) % 3)),
                                1)));
    }

    private static void print(String label, long[] nanos) {
        Arrays.sort(nanos);
        System.out.printf(
                "%s (n=%d): p50 %.1f ms, p90 %.1f, p99 %.1f, longest %.1f%n",
                label,
                nanos.length,
                nanos[nanos.length / 2] / 1e6,
                nanos[nanos.length * 9 / 10] / 1e6,
                nanos[nanos.length * 99 / 100] / 1e6,
                nanos[nanos.length - 1] / 1e6);
    }
}
