package org.haarbiter.trial;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.haarbiter.lab.Account;
import org.haarbiter.lab.Host;
import org.haarbiter.lab.SentinelProcess;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.Servers;
import org.haarbiter.words.Endpoint;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/** The kills of {@link StormBench}, for three Redis Sentinels that keep groups of a primary and one replica. */
final class SentinelStorm implements AutoCloseable {
    private static final String HOST = "127.8.3.1";
    private static final int FIRST_PORT = 20_000;
    private static final int SENTINELS = 3;
    private static final Duration READY_LIMIT = Duration.ofMinutes(4);
    private static final Duration LIMIT = Duration.ofMinutes(3);
    private static final int POLL_MILLIS = 50;

    private final List<ServerProcess> servers = new ArrayList<>();
    private final List<SentinelProcess> sentinels = new ArrayList<>();

    private SentinelStorm() {}

    /** Prints how long each struck group was without writes, and how many still were when the time was up. */
    static void play(int groups, int downAfterMillis) throws IOException, InterruptedException {
        try (SentinelStorm storm = new SentinelStorm()) {
            storm.start(groups, downAfterMillis, Arena.passingWorkDirectory("ha-arbiter-sentinel-"));
            storm.kill(groups / StormBench.ONE_IN);
        }
    }

    private void start(int groups, int downAfterMillis, Path work) throws IOException {
        Account account = Account.ROOT;
        List<SentinelProcess.Watched> watched = new ArrayList<>();
        for (int i = 0; i < 2 * groups; i++) {
            Path directory = Files.createDirectories(work.resolve("r" + i));
            // Idle servers are to take as little as they can from the Sentinels.
            String settings =
                    "bind %s%nport %d%ndir %s%nsave \"\"%nhz 1%nprotected-mode no%nrepl-diskless-sync-delay 0%nreplica-announce-ip %s%n"
                                    .formatted(HOST, FIRST_PORT + i, directory, HOST)
                            + "user " + account.user() + " on >" + account.password() + " ~* &* +@all\n"
                            + (i % 2 == 0 ? "" : "replicaof " + HOST + " " + (FIRST_PORT + i - 1) + "\n");
            Path file = Files.writeString(directory.resolve("redis.conf"), settings);
            servers.add(new ServerProcess(
                    "r" + i,
                    Host.here(),
                    List.of(Servers.redis().path().toString(), file.toString()),
                    directory.resolve("log")));
            servers.get(i).start();
            if (i % 2 == 0) {
                watched.add(new SentinelProcess.Watched(
                        PretendedMember.name(i / 2),
                        new Endpoint(HOST, FIRST_PORT + i),
                        2,
                        downAfterMillis,
                        10_000,
                        1,
                        account));
            }
        }
        for (int i = 0; i < SENTINELS; i++) {
            sentinels.add(new SentinelProcess(
                    "s" + i, new Endpoint(HOST, FIRST_PORT - 1 - i), Host.here(), work, watched, List.of()));
            sentinels.get(i).start();
        }
        long began = System.nanoTime();
        for (SentinelProcess sentinel : sentinels) {
            for (SentinelProcess.Watched group : watched) {
                sentinel.awaitKnows(group.name(), 1, SENTINELS - 1, READY_LIMIT.minusNanos(System.nanoTime() - began));
            }
        }
        System.out.printf(
                Locale.ROOT,
                "%d Sentinels know %d groups after %.0f s; down-after-milliseconds is %d%n",
                SENTINELS,
                groups,
                (System.nanoTime() - began) / 1e9,
                downAfterMillis);
    }

    private void kill(int many) throws InterruptedException {
        long[] killedNanos = new long[many];
        for (int group = 0; group < many; group++) {
            killedNanos[group] = System.nanoTime();
            servers.get(2 * group).kill9();
            TimeUnit.MICROSECONDS.sleep(1_000_000 / many);
        }
        Map<Integer, Double> outages = new TreeMap<>();
        String problem = "none";
        while (outages.size() < many && System.nanoTime() - killedNanos[0] < LIMIT.toNanos()) {
            try (Jedis sentinel = sentinels.get(0).connect()) {
                for (int group = 0; group < many; group++) {
                    if (!outages.containsKey(group) && writes(sentinel, group)) {
                        outages.put(group, (System.nanoTime() - killedNanos[group]) / 1e6);
                    }
                }
            } catch (JedisException e) {
                problem = e.getMessage();
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        System.out.println(many + " primaries are killed within a second; " + (many - outages.size())
                + " groups took no write within " + LIMIT.toSeconds() + " s (the client's last problem: " + problem
                + ")");
        if (!outages.isEmpty()) {
            Spread.of(outages.values().stream().mapToDouble(Double::doubleValue).toArray())
                    .print("  the others write again     ");
        }
    }

    private static boolean writes(Jedis sentinel, int group) {
        int port = Integer.parseInt(sentinel.sentinelGetMasterAddrByName(PretendedMember.name(group))
                .get(1));
        if (port == FIRST_PORT + 2 * group) {
            return false;
        }
        try (Jedis server = new Jedis(HOST, port)) {
            return server.set("after", "the kill").equals("OK");
        }
    }

    @Override
    public void close() throws IOException {
        servers.forEach(ServerProcess::kill9);
        for (SentinelProcess sentinel : sentinels) {
            sentinel.close();
        }
    }
}
