package org.haarbiter.trial;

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
import org.haarbiter.lab.Account;
import org.haarbiter.lab.Host;
import org.haarbiter.lab.RedisServer;
import org.haarbiter.lab.ReplicatedGroup;
import org.haarbiter.lab.SentinelProcess;
import org.haarbiter.lab.ServerPlan;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.copies.Copies;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.copies.Entry;
import org.haarbiter.member.copies.RedisCache;
import org.haarbiter.words.Endpoint;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The service's cache on a real Redis, where much comes late and out of order. Time is counted in writes, so the figures are the same on every
 * machine.
 */
@Tag("servers")
class MemberCacheIT {
    private static final Duration LIMIT = Duration.ofMinutes(1);
    private static final int MEMBERS = 2_000;
    private static final int WRITES_A_SECOND = 600;
    private static final int WRITES = 8 * WRITES_A_SECOND;
    private static final int READS_A_WRITE = 10;

    /** A version of a member that reaches the cache after so many writes. */
    private record Late(int due, int member, long version) {}

    private interface Call<T> {
        T run() throws CopyException;
    }

    private final Random random = new Random(1);
    private final PriorityQueue<Late> late = new PriorityQueue<>(Comparator.comparingInt(Late::due));

    /** By member, when each of its versions after the first was written. */
    private final List<List<Integer>> written = new ArrayList<>();

    private int overtaken;

    @Test
    void nothingStaysStaleAndMostReadsAreHits(@TempDir Path work) throws Exception {
        Endpoint address = new Endpoint("127.0.213.1", 21_790);
        try (ReplicatedGroup<RedisServer> group =
                        ReplicatedGroup.start(List.of(ServerPlan.of("redis", address, 1, work)), RedisServer::new);
                SentinelProcess sentinel = new SentinelProcess(
                        "sentinel",
                        new Endpoint("127.0.213.2", 21_790),
                        Host.here(),
                        work,
                        List.of(SentinelProcess.Watched.of("cache", address, 60_000)),
                        List.of())) {
            group.openByHand();
            sentinel.start();
            sentinel.awaitReady(LIMIT);
            try (Copies copies = new Copies(settings(work, sentinel.address()))) {
                play(copies.caches().values().iterator().next());
            }
        }
    }

    private void play(RedisCache cache) throws CopyException {
        List<String> all = new ArrayList<>();
        for (int member = 0; member < MEMBERS; member++) {
            written.add(new ArrayList<>());
            all.add(Integer.toString(member));
        }
        int hits = 0;
        for (int now = 0; now < WRITES; now++) {
            write(now);
            hits += read(cache, now);
            deliver(cache, now);
        }
        deliver(cache, Integer.MAX_VALUE);
        long stale = patiently(() -> cache.versions(all)).entrySet().stream()
                .filter(kept -> kept.getValue() != version(Integer.parseInt(kept.getKey()), WRITES))
                .count();
        double percent = 100.0 * hits / (WRITES * READS_A_WRITE);
        System.out.printf(
                Locale.ROOT,
                "MEMBER: from an empty cache on %.1f %% hits; %d versions came after a newer one; %d stale at rest%n",
                percent,
                overtaken,
                stale);
        assertThat(overtaken).isPositive();
        assertThat(stale).isZero();
        assertThat(percent).isGreaterThan(95);
    }

    /** The service tells the cache at once, which fails now and then. The stream tells it again. */
    private void write(int now) {
        int member = random.nextInt(MEMBERS);
        written.get(member).add(now);
        if (random.nextInt(20) > 0) {
            late.add(new Late(now, member, version(member, now)));
        }
        late.add(new Late(now + lag(), member, version(member, now)));
    }

    /** A miss is filled from a source that lags, and one fill in 500 pauses for up to 2.5 s. Returns the hits. */
    private int read(RedisCache cache, int now) throws CopyException {
        List<String> members = random.ints(READS_A_WRITE, 0, MEMBERS)
                .mapToObj(Integer::toString)
                .toList();
        Map<String, Long> kept = patiently(() -> cache.versions(members));
        int hits = 0;
        for (String id : members) {
            if (kept.containsKey(id)) {
                hits++;
            } else {
                int pause = random.nextInt(500) == 0 ? random.nextInt(5 * WRITES_A_SECOND / 2) : 0;
                int member = Integer.parseInt(id);
                late.add(new Late(now + pause, member, version(member, now - lag())));
            }
        }
        return hits;
    }

    private void deliver(RedisCache cache, int now) throws CopyException {
        List<Entry> due = new ArrayList<>();
        while (!late.isEmpty() && late.element().due() <= now) {
            Late next = late.remove();
            overtaken += next.version() < version(next.member(), next.due()) ? 1 : 0;
            due.add(new Entry(Integer.toString(next.member()), next.version(), "{}"));
        }
        Object unused = patiently(() -> {
            cache.put(due);
            return due;
        });
    }

    /** Up to a second, and up to three for one in fifty. */
    private int lag() {
        return random.nextInt((random.nextInt(50) == 0 ? 3 : 1) * WRITES_A_SECOND);
    }

    private long version(int member, int time) {
        return 1 + written.get(member).stream().filter(when -> when <= time).count();
    }

    /** The cache gives up after 100 ms, which a busy machine takes at times. */
    private static <T> T patiently(Call<T> call) throws CopyException {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (true) {
            try {
                return call.run();
            } catch (CopyException e) {
                if (System.nanoTime() - end > 0) {
                    throw e;
                }
                LockSupport.parkNanos(100_000_000);
            }
        }
    }

    private static MemberSettings settings(Path work, Endpoint sentinel) throws Exception {
        Files.writeString(
                Files.createFile(
                        work.resolve("credentials.yaml"),
                        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))),
                "user: %s\npassword: %s\n".formatted(Account.APPLICATION.user(), Account.APPLICATION.password()));
        return MemberSettings.read(Files.writeString(work.resolve("member.yaml"), """
                centre: north
                caches:
                  north: {sentinels: ["%s"], group: cache, credentials-file: credentials.yaml}
                """.formatted(sentinel)));
    }
}
