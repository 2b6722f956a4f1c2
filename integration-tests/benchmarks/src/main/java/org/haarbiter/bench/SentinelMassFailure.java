package org.haarbiter.bench;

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
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.SentinelProcess;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.TestAccount;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.FakeAgent;
import org.haarbiter.testkit.cluster.WorkDirectories;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Runs the kill scenario of {@link MassFailureBench} against three Redis Sentinels. Each group has a primary and one
 * replica.
 */
final class SentinelMassFailure implements AutoCloseable {
    private static final String HOST = "127.8.3.1";
    private static final int FIRST_PORT = 20_000;
    private static final int SENTINELS = 3;
    private static final Duration READY_TIMEOUT = Duration.ofMinutes(4);
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final int POLL_MILLIS = 50;

    private final List<ChildProcess> servers = new ArrayList<>();
    private final List<SentinelProcess> sentinels = new ArrayList<>();

    private SentinelMassFailure() {}

    /** Prints the write outages of the failed groups, and how many groups were still down at the timeout. */
    static void run(int groups, int downAfterMillis) throws IOException, InterruptedException {
        try (SentinelMassFailure scenario = new SentinelMassFailure()) {
            scenario.start(groups, downAfterMillis, WorkDirectories.createTemporary("ha-arbiter-sentinel-"));
            scenario.killPrimaries(groups / MassFailureBench.VICTIM_RATIO);
        }
    }

    private void start(int groups, int downAfterMillis, Path workDir) throws IOException {
        TestAccount account = TestAccount.ROOT;
        List<SentinelProcess.MonitoredGroup> monitored = new ArrayList<>();
        for (int i = 0; i < 2 * groups; i++) {
            Path directory = Files.createDirectories(workDir.resolve("r" + i));
            // Minimize the CPU time that idle servers take from the Sentinels.
            String settings =
                    "bind %s%nport %d%ndir %s%nsave \"\"%nhz 1%nprotected-mode no%nrepl-diskless-sync-delay 0%nreplica-announce-ip %s%n"
                                    .formatted(HOST, FIRST_PORT + i, directory, HOST)
                            + "user " + account.user() + " on >" + account.password() + " ~* &* +@all\n"
                            + (i % 2 == 0 ? "" : "replicaof " + HOST + " " + (FIRST_PORT + i - 1) + "\n");
            Path file = Files.writeString(directory.resolve("redis.conf"), settings);
            servers.add(new ChildProcess(
                    "r" + i,
                    Host.local(),
                    List.of(ServerBinaries.redis().path().toString(), file.toString()),
                    directory.resolve("log")));
            servers.get(i).start();
            if (i % 2 == 0) {
                monitored.add(new SentinelProcess.MonitoredGroup(
                        FakeAgent.name(i / 2),
                        new HostPort(HOST, FIRST_PORT + i),
                        2,
                        downAfterMillis,
                        10_000,
                        1,
                        account));
            }
        }
        for (int i = 0; i < SENTINELS; i++) {
            sentinels.add(new SentinelProcess(
                    "s" + i, new HostPort(HOST, FIRST_PORT - 1 - i), Host.local(), workDir, monitored, List.of()));
            sentinels.get(i).start();
        }
        long startNanos = System.nanoTime();
        for (SentinelProcess sentinel : sentinels) {
            for (SentinelProcess.MonitoredGroup group : monitored) {
                sentinel.awaitDiscovery(
                        group.name(), 1, SENTINELS - 1, READY_TIMEOUT.minusNanos(System.nanoTime() - startNanos));
            }
        }
        System.out.printf(
                Locale.ROOT,
                "%d Sentinels know %d groups after %.0f s; down-after-milliseconds is %d%n",
                SENTINELS,
                groups,
                (System.nanoTime() - startNanos) / 1e9,
                downAfterMillis);
    }

    private void killPrimaries(int count) throws InterruptedException {
        long[] killedNanos = new long[count];
        for (int group = 0; group < count; group++) {
            killedNanos[group] = System.nanoTime();
            servers.get(2 * group).kill9();
            TimeUnit.MICROSECONDS.sleep(1_000_000 / count);
        }
        Map<Integer, Double> outages = new TreeMap<>();
        String lastError = "none";
        while (outages.size() < count && System.nanoTime() - killedNanos[0] < TIMEOUT.toNanos()) {
            try (Jedis sentinel = sentinels.get(0).connect()) {
                for (int group = 0; group < count; group++) {
                    if (!outages.containsKey(group) && tryWrite(sentinel, group)) {
                        outages.put(group, (System.nanoTime() - killedNanos[group]) / 1e6);
                    }
                }
            } catch (JedisException e) {
                lastError = e.getMessage();
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        System.out.println(count + " primaries are killed within a second; " + (count - outages.size())
                + " groups accepted no write within " + TIMEOUT.toSeconds() + " s (the client's last error: "
                + lastError
                + ")");
        if (!outages.isEmpty()) {
            Distribution.of(outages.values().stream()
                            .mapToDouble(Double::doubleValue)
                            .toArray())
                    .print("  other groups writable      ");
        }
    }

    private static boolean tryWrite(Jedis sentinel, int group) {
        int port = Integer.parseInt(
                sentinel.sentinelGetMasterAddrByName(FakeAgent.name(group)).get(1));
        if (port == FIRST_PORT + 2 * group) {
            return false;
        }
        try (Jedis server = new Jedis(HOST, port)) {
            return server.set("after", "the kill").equals("OK");
        }
    }

    @Override
    public void close() throws IOException {
        servers.forEach(ChildProcess::kill9);
        for (SentinelProcess sentinel : sentinels) {
            sentinel.close();
        }
    }
}
