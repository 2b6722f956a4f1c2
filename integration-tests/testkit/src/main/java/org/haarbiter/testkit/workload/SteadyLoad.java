package org.haarbiter.testkit.workload;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Response;

/**
 * Keeps a primary busy at a fixed rate before a fault, until the first error or {@link #close}. A SQL server gets
 * sysbench's {@code oltp_write_only}. Redis gets the commands of {@link LoadToolRunner#redisBenchmark} from a client of
 * our own, because that program has no rate limit. Not thread-safe.
 */
public final class SteadyLoad implements AutoCloseable {
    private static final int REDIS_BATCHES_PER_SECOND = 100;
    private static final String REDIS_VALUE = "x".repeat(LoadToolRunner.REDIS_VALUE_BYTES);

    private final FutureTask<Boolean> task;
    private volatile boolean closed;

    /**
     * Creates the load's tables, which must not exist, and starts it.
     *
     * @param host the host on which the client runs
     * @param rate transactions or commands a second
     */
    public SteadyLoad(Host host, DatabaseServer primary, int rate) throws IOException {
        LoadToolRunner tools = new LoadToolRunner(host);
        if (primary instanceof SqlServer) {
            tools.createTables(primary.address());
        }
        task = new FutureTask<>(() -> {
            if (primary instanceof SqlServer) {
                tools.sysbenchUntil(primary.address(), rate, () -> {}, () -> closed);
            } else {
                writeToRedis(primary.address(), rate);
            }
            return true;
        });
        host.threadFactory("steady-load").newThread(task).start();
    }

    private void writeToRedis(HostPort server, int rate) {
        long intervalNanos = TimeUnit.SECONDS.toNanos(1) / REDIS_BATCHES_PER_SECOND;
        try (Jedis client = new Jedis(server.host(), server.port())) {
            client.auth(TestAccount.APPLICATION.user(), TestAccount.APPLICATION.password());
            for (long dueNanos = System.nanoTime(); !closed; dueNanos += intervalNanos) {
                LockSupport.parkNanos(dueNanos - System.nanoTime());
                Pipeline batch = client.pipelined();
                Response<String> last;
                int sent = 0;
                do {
                    last = batch.set(
                            "key:" + ThreadLocalRandom.current().nextInt(LoadToolRunner.REDIS_KEYS), REDIS_VALUE);
                } while (++sent < rate / REDIS_BATCHES_PER_SECOND);
                batch.sync();
                // Throws if the server has rejected the command.
                last.get();
            }
        }
    }

    /**
     * Returns after this time.
     *
     * @throws IOException with the error that has ended the load
     */
    public void sustain(Duration duration) throws IOException, InterruptedException {
        try {
            task.get(duration.toNanos(), TimeUnit.NANOSECONDS);
            throw new IllegalStateException("The load has been closed.");
        } catch (ExecutionException e) {
            throw new IOException("The load has failed before the fault: " + e.getCause(), e);
        } catch (TimeoutException expected) {
            // The load is still running.
        }
    }

    /** Makes the load end within a few seconds. An error after {@link #sustain} is the fault's, and is dropped. */
    @Override
    public void close() {
        closed = true;
    }
}
