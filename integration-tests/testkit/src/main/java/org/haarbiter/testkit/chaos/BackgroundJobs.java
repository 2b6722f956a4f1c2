package org.haarbiter.testkit.chaos;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.workload.LoadToolRunner;

/**
 * Repeats sysbench and the batch job during an episode. Each run resolves the write name, and ends at its first error.
 */
final class BackgroundJobs implements AutoCloseable {
    private static final int SYSBENCH_SECONDS = 5;
    private static final Duration SYSBENCH_PAUSE = Duration.ofMillis(100);
    private static final Duration BATCH_PAUSE = Duration.ofSeconds(10);

    private interface Job {
        void run(HostPort server) throws IOException;
    }

    private final TestCluster cluster;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private final List<FutureTask<String>> reports = new ArrayList<>();

    /** Starts the jobs. Their tables must exist. */
    BackgroundJobs(TestCluster cluster, ClientOptions options) {
        this.cluster = cluster;
        LoadToolRunner load = new LoadToolRunner(cluster.topology().clientHost());
        if (options.sysbenchRate() > 0) {
            start(
                    "sysbench",
                    SYSBENCH_PAUSE,
                    server -> load.sysbench(server, SYSBENCH_SECONDS, options.sysbenchRate()));
        }
        if (options.batchJob()) {
            start("batch job", BATCH_PAUSE, load::batchJob);
        }
    }

    private void start(String name, Duration pause, Job job) {
        FutureTask<String> report = new FutureTask<>(() -> name + ": " + repeat(job, pause));
        reports.add(report);
        DaemonThreads.factory(name).newThread(report).start();
    }

    private String repeat(Job job, Duration pause) throws InterruptedException {
        Map<String, Integer> errors = new TreeMap<>();
        int succeeded = 0;
        long longestNanos = 0;
        do {
            long startNanos = System.nanoTime();
            try {
                String address = cluster.dns()
                        .server()
                        .lookUp(cluster.dns().writeName())
                        .orElseThrow(() -> new IOException("the name has no address"));
                job.run(new HostPort(address, cluster.dns().writeTarget().port()));
                succeeded++;
            } catch (IOException e) {
                errors.merge(String.valueOf(e.getMessage()), 1, Integer::sum);
            }
            longestNanos = Math.max(longestNanos, System.nanoTime() - startNanos);
        } while (!stopped.await(pause.toMillis(), TimeUnit.MILLISECONDS));
        return String.format(
                Locale.ROOT, "%d succeeded, longest run %.1f s; errors: %s", succeeded, longestNanos / 1e9, errors);
    }

    /** Waits for the current runs to end, and returns one line for each job. */
    List<String> finish() throws InterruptedException, ExecutionException {
        close();
        List<String> lines = new ArrayList<>();
        for (FutureTask<String> report : reports) {
            lines.add(report.get());
        }
        return lines;
    }

    /** Starts no further run. */
    @Override
    public void close() {
        stopped.countDown();
    }
}
