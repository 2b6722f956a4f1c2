package org.haarbiter.system.member;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.derived.RedisCache;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.SentinelProcess;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the service's cache on a real Redis with delayed and reordered updates. Time is counted in writes, so the
 * results are the same on every machine.
 */
@Tag("member")
class MemberCacheIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final int MEMBERS = 2_000;
    private static final int WRITES_PER_SECOND = 600;
    private static final int WRITES = 8 * WRITES_PER_SECOND;
    private static final int READS_PER_WRITE = 10;

    /** A version of a member that reaches the cache after the given number of writes. */
    private record DelayedUpdate(int due, int member, long version) {}

    private interface Call<T> {
        T run() throws DerivedStoreException;
    }

    private final Random random = new Random(1);
    private final PriorityQueue<DelayedUpdate> pending =
            new PriorityQueue<>(Comparator.comparingInt(DelayedUpdate::due));

    /** The write time of each version after the first, by member. */
    private final List<List<Integer>> writeTimes = new ArrayList<>();

    private int outOfOrder;

    @Test
    void cacheConvergesAndMostReadsHit(@TempDir Path workDir) throws Exception {
        HostPort address = new HostPort("127.0.213.1", 21_790);
        try (ReplicatedGroup<RedisServer> group =
                        ReplicatedGroup.start(List.of(ServerSpec.of("redis", address, 1, workDir)), RedisServer::new);
                SentinelProcess sentinel = new SentinelProcess(
                        "sentinel",
                        new HostPort("127.0.213.2", 21_790),
                        Host.local(),
                        workDir,
                        List.of(SentinelProcess.MonitoredGroup.of("cache", address, 60_000)),
                        List.of())) {
            group.enableWritesManually();
            sentinel.start();
            sentinel.awaitReady(TIMEOUT);
            try (DerivedStores stores = new DerivedStores(settings(workDir, sentinel.address()))) {
                runWorkload(stores.caches().values().iterator().next());
            }
        }
    }

    private void runWorkload(RedisCache cache) throws DerivedStoreException {
        List<String> ids = new ArrayList<>();
        for (int member = 0; member < MEMBERS; member++) {
            writeTimes.add(new ArrayList<>());
            ids.add(Integer.toString(member));
        }
        int hits = 0;
        for (int now = 0; now < WRITES; now++) {
            write(now);
            hits += read(cache, now);
            deliver(cache, now);
        }
        deliver(cache, Integer.MAX_VALUE);
        long stale = withRetries(() -> cache.versions(ids)).entrySet().stream()
                .filter(cached -> cached.getValue() != version(Integer.parseInt(cached.getKey()), WRITES))
                .count();
        double percent = 100.0 * hits / (WRITES * READS_PER_WRITE);
        System.out.printf(
                Locale.ROOT,
                "MEMBER: %.1f %% hits from a cold cache; %d version regressions; %d stale entries at the end%n",
                percent,
                outOfOrder,
                stale);
        assertThat(outOfOrder).isPositive();
        assertThat(stale).isZero();
        assertThat(percent).isGreaterThan(95);
    }

    /** The service updates the cache immediately, which sometimes fails. The stream delivers the update again. */
    private void write(int now) {
        int member = random.nextInt(MEMBERS);
        writeTimes.get(member).add(now);
        if (random.nextInt(20) > 0) {
            pending.add(new DelayedUpdate(now, member, version(member, now)));
        }
        pending.add(new DelayedUpdate(now + lag(), member, version(member, now)));
    }

    /** Fills a miss from a lagging source; one fill in 500 pauses for up to 2.5 s. Returns the number of hits. */
    private int read(RedisCache cache, int now) throws DerivedStoreException {
        List<String> members = random.ints(READS_PER_WRITE, 0, MEMBERS)
                .mapToObj(Integer::toString)
                .toList();
        Map<String, Long> cached = withRetries(() -> cache.versions(members));
        int hits = 0;
        for (String id : members) {
            if (cached.containsKey(id)) {
                hits++;
            } else {
                int pause = random.nextInt(500) == 0 ? random.nextInt(5 * WRITES_PER_SECOND / 2) : 0;
                int member = Integer.parseInt(id);
                pending.add(new DelayedUpdate(now + pause, member, version(member, now - lag())));
            }
        }
        return hits;
    }

    private void deliver(RedisCache cache, int now) throws DerivedStoreException {
        List<MemberDocument> due = new ArrayList<>();
        while (!pending.isEmpty() && pending.element().due() <= now) {
            DelayedUpdate next = pending.remove();
            outOfOrder += next.version() < version(next.member(), next.due()) ? 1 : 0;
            due.add(MemberDocument.of(new MemberProfile(next.member(), next.version(), List.of())));
        }
        Object _ = withRetries(() -> {
            cache.put(due);
            return due;
        });
    }

    /** A random lag, in writes: up to 1 s, or up to 3 s in 2% of cases. */
    private int lag() {
        return random.nextInt((random.nextInt(50) == 0 ? 3 : 1) * WRITES_PER_SECOND);
    }

    private long version(int member, int time) {
        return 1
                + writeTimes.get(member).stream()
                        .filter(writeTime -> writeTime <= time)
                        .count();
    }

    /** The cache client times out after 100 ms, which a busy machine sometimes exceeds. */
    private static <T> T withRetries(Call<T> call) throws DerivedStoreException {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (true) {
            try {
                return call.run();
            } catch (DerivedStoreException e) {
                if (System.nanoTime() - deadline > 0) {
                    throw e;
                }
                LockSupport.parkNanos(100_000_000);
            }
        }
    }

    private static MemberSettings settings(Path workDir, HostPort sentinel) throws Exception {
        Files.writeString(
                Files.createFile(
                        workDir.resolve("credentials.yaml"),
                        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))),
                "user: %s\npassword: %s\n"
                        .formatted(TestAccount.APPLICATION.user(), TestAccount.APPLICATION.password()));
        return MemberSettings.read(Files.writeString(workDir.resolve("member.yaml"), """
                site: north
                caches:
                  north: {sentinels: ["%s"], group: cache, credentials-file: credentials.yaml}
                """.formatted(sentinel)));
    }
}
