package org.haarbiter.bench.harm;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.LoadToolRunner;

/** A new group of three servers on disks, adopted or as the control, and its clients. Needs root. Not thread-safe. */
final class HarmRun implements AutoCloseable {
    private static final int MEMBERS = 3;
    private static final int WARM_UP_SECONDS = 2;
    private static final int REDIS_WARM_UP_REQUESTS = 100_000;
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    private final TestCluster cluster;
    private final EventGenerator events;
    private final LoadToolRunner load = new LoadToolRunner(Host.local());
    private final AtomicLong lastId = new AtomicLong();
    private DatabaseServer primary;
    private long epoch;

    private HarmRun(TestCluster cluster, int seconds, int tables) {
        this.cluster = cluster;
        this.events = new EventGenerator(cluster, seconds, tables);
        this.primary = cluster.servers().group().primary();
    }

    /** Starts the processes. The control of a SQL engine has plain semi-sync. Call {@link #warmUp} next. */
    static HarmRun open(Engine engine, boolean adopted, Path workDir, int seconds, int tables)
            throws IOException, SQLException {
        TestClusterSpec spec = TestClusterSpec.withProductDefaults(
                        engine, Collections.nCopies(MEMBERS, "north"), workDir, "")
                .withLayout(TestClusterSpec.Layout.ONE_MACHINE)
                .withDisks(true)
                .withTls(adopted);
        return new HarmRun(adopted ? TestCluster.open(spec) : TestCluster.openControl(spec, true), seconds, tables);
    }

    /** Waits for the adoption, and creates the load's data. */
    void warmUp() throws IOException, DataClient.Failure {
        if (cluster.hasArbiter()) {
            recover();
            cluster.api().awaitStable();
        }
        if (isSql()) {
            load.createTables(primary.address());
            load.sysbench(primary.address(), WARM_UP_SECONDS, 0);
        } else {
            load.redisBenchmark(primary.address(), REDIS_WARM_UP_REQUESTS);
        }
        awaitReplicas();
    }

    /** The transactions or writes a second that the primary takes without a limit. */
    double measureCapacity(int seconds) throws IOException, DataClient.Failure {
        double perSecond = isSql()
                ? load.sysbench(primary.address(), seconds, 0).perSecond()
                : load.redisBenchmark(primary.address(), seconds * REDIS_WARM_UP_REQUESTS / 2)
                        .perSecond();
        awaitReplicas();
        return perSecond;
    }

    /** Causes an event under this many transactions or writes a second. Returns when the group has recovered. */
    EventResult observe(ProductionEvent event, int rate) throws IOException, DataClient.Failure, InterruptedException {
        events.prepare(event, primary);
        awaitReplicas();
        Set<String> errors = new ConcurrentSkipListSet<>();
        double perSecond;
        double stallMillis;
        try (StallProbe probe =
                new StallProbe(cluster.servers().dataClient(), primary.address(), lastId, errors::add)) {
            CompletableFuture<Boolean> running = new CompletableFuture<>();
            CompletableFuture<Boolean> over = new CompletableFuture<>();
            CompletableFuture<Double> throughput = CompletableFuture.supplyAsync(
                    () -> runLoad(primary.address(), rate, running, over, errors),
                    task -> DaemonThreads.create("load", task).start());
            try {
                CompletableFuture.anyOf(running, throughput).join();
                events.cause(event, primary);
            } catch (IOException e) {
                errors.add(event + ": " + e.getMessage());
            } finally {
                over.complete(true);
            }
            perSecond = throughput.join();
            stallMillis = probe.finish();
        }
        errors.addAll(recoverFromIncidents());
        return new EventResult(perSecond, stallMillis, List.copyOf(errors));
    }

    private double runLoad(
            HostPort server,
            int rate,
            CompletableFuture<Boolean> running,
            CompletableFuture<Boolean> over,
            Set<String> errors) {
        try {
            if (isSql()) {
                return load.sysbenchUntil(server, rate, () -> running.complete(true), over::isDone);
            }
            running.complete(true);
            // redis-benchmark has no rate limit, so it sends each second's requests in one burst.
            long startNanos = System.nanoTime();
            long bursts = 0;
            do {
                load.redisBenchmark(server, rate);
                LockSupport.parkNanos(startNanos + TimeUnit.SECONDS.toNanos(++bursts) - System.nanoTime());
            } while (!over.isDone());
            return bursts * rate * 1e9 / (System.nanoTime() - startNanos);
        } catch (IOException e) {
            errors.add("load: " + e.getMessage());
            return 0;
        }
    }

    /** The exits and switches since the previous call. */
    private List<String> recoverFromIncidents() throws IOException {
        List<String> incidents = new ArrayList<>();
        for (DatabaseServer server : cluster.servers().group().servers()) {
            if (!server.isAlive()) {
                incidents.add(server.name() + " has exited");
                server.restart();
            }
        }
        if (cluster.hasArbiter()) {
            long previousEpoch = epoch;
            recover();
            for (SwitchView view : cluster.api().switches(TestCluster.GROUP)) {
                if (view.epoch() > previousEpoch) {
                    incidents.add(view.kind() + ": " + view.origin().cause());
                }
            }
            if (epoch != previousEpoch && incidents.isEmpty()) {
                incidents.add("the epoch has changed from " + previousEpoch + " to " + epoch);
            }
        }
        return incidents;
    }

    private void recover() throws IOException {
        epoch = cluster.recover(TIMEOUT).epoch();
        primary = cluster.awaitPrimary(TIMEOUT);
    }

    private void awaitReplicas() throws DataClient.Failure {
        cluster.servers().awaitReplicas(primary, lastId.incrementAndGet());
    }

    private boolean isSql() {
        return cluster.spec().engine().isSql();
    }

    @Override
    public void close() throws IOException {
        cluster.close();
    }
}
