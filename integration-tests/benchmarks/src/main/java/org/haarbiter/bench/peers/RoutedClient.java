package org.haarbiter.bench.peers;

import java.sql.SQLException;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteHistory.Acknowledgement;

/**
 * An application that writes at a fixed rate, only where its {@link ClientRoute} leads. A failed write is not repeated.
 * Thread-safe.
 */
final class RoutedClient implements AutoCloseable {
    static final int WRITES_PER_SECOND = 200;

    private static final int WRITERS = 4;
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(WRITERS) / WRITES_PER_SECOND;

    private final ClientRoute route;
    private final AtomicLong nextId;
    private final Queue<Acknowledgement> acks = new ConcurrentLinkedQueue<>();
    private volatile String lastError = "none";
    private volatile boolean running = true;

    /** Starts writing, and closes the route in the end. */
    RoutedClient(ClientRoute route, Host host, long firstId) {
        this.route = route;
        this.nextId = new AtomicLong(firstId);
        long startNanos = System.nanoTime();
        for (int i = 0; i < WRITERS; i++) {
            int writer = i;
            host.threadFactory("writer")
                    .newThread(() -> write(writer, startNanos + INTERVAL_NANOS * writer / WRITERS))
                    .start();
        }
    }

    private void write(int writer, long firstNanos) {
        while (running) {
            long id = nextId.getAndIncrement();
            long sentNanos = System.nanoTime();
            try {
                HostPort server = route.write(writer, id);
                acks.add(new Acknowledgement(id, server, sentNanos, sentNanos, System.nanoTime()));
            } catch (SQLException | RuntimeException e) {
                lastError = e.toString();
            }
            // An outage causes no burst, and does not leave the writers in step.
            LockSupport.parkNanos(INTERVAL_NANOS - Math.floorMod(System.nanoTime() - firstNanos, INTERVAL_NANOS));
        }
    }

    WriteHistory history() {
        return new WriteHistory(List.copyOf(acks));
    }

    /** The servers that have acknowledged a write that was sent after this time. */
    List<HostPort> serversSince(long nanos) {
        return acks.stream()
                .filter(ack -> ack.sentNanos() - nanos > 0)
                .map(Acknowledgement::server)
                .distinct()
                .toList();
    }

    int acknowledged() {
        return acks.size();
    }

    String lastError() {
        return lastError;
    }

    @Override
    public void close() {
        running = false;
        route.close();
    }
}
