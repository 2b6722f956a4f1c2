package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.DatabaseServer;

/** Clients of one server, each with its own connection, that insert rows until they are rejected or stopped. */
final class ConcurrentWriters<S extends DatabaseServer> implements AutoCloseable {
    private final List<Thread> threads = new ArrayList<>();
    private final List<ClientFactory.Client> connections = new ArrayList<>();
    private final AtomicLong nextId;
    private final boolean waitForReplica;
    private volatile boolean stopped;
    private volatile long pauseNanos;

    /** The acknowledged rows, with the time of each acknowledgement. */
    final Map<Long, Long> acknowledged = new ConcurrentHashMap<>();

    private final AtomicLong lastSentNanos = new AtomicLong(Long.MIN_VALUE);

    /** When each client was disconnected or rejected. */
    final Map<Integer, Long> stoppedAt = new ConcurrentHashMap<>();

    ConcurrentWriters(EngineNode<S> node, int clients, long firstId) throws ClientException {
        nextId = new AtomicLong(firstId);
        waitForReplica = node.waitForReplica;
        for (int i = 0; i < clients; i++) {
            connections.add(node.connect());
        }
        connections.forEach(this::start);
    }

    /** Adds a client. */
    void add(EngineNode<S> node) throws ClientException {
        ClientFactory.Client connection = node.connect();
        connections.add(connection);
        start(connection);
    }

    private void start(ClientFactory.Client connection) {
        int number = threads.size();
        Thread thread = new Thread(() -> write(number, connection), "writer-" + number);
        thread.setDaemon(true);
        thread.start();
        threads.add(thread);
    }

    private void write(int number, ClientFactory.Client connection) {
        try {
            while (!stopped) {
                long id = nextId.getAndIncrement();
                long sentNanos = System.nanoTime();
                connection.write(id, waitForReplica);
                acknowledged.put(id, System.nanoTime());
                lastSentNanos.accumulateAndGet(sentNanos, Math::max);
                LockSupport.parkNanos(pauseNanos);
            }
        } catch (ClientException e) {
            stoppedAt.put(number, System.nanoTime());
        }
    }

    /** Makes each client pause after every write, so that a replica that joins later can catch up. */
    ConcurrentWriters<S> withPause(int millis) {
        pauseNanos = millis * 1_000_000L;
        return this;
    }

    ConcurrentWriters<S> awaitAcknowledged(int rows) {
        Polling.await(rows + " rows are acknowledged", EngineNode.TIMEOUT)
                .pollInterval(Duration.ofMillis(1))
                .until(acknowledged::size, count -> count >= rows);
        return this;
    }

    void awaitStopped() throws InterruptedException {
        for (Thread thread : threads) {
            thread.join(EngineNode.TIMEOUT.toMillis());
            assertThat(thread.isAlive())
                    .as(thread.getName() + " is still running")
                    .isFalse();
        }
    }

    /**
     * When the last acknowledged write was sent. Unlike the acknowledgement time, this does not depend on client
     * scheduling.
     */
    long lastSentNanos() {
        return lastSentNanos.get();
    }

    long lastAcknowledgedNanos() {
        return acknowledged.values().stream().mapToLong(Long::longValue).max().orElseThrow();
    }

    @Override
    public void close() {
        stopped = true;
        try {
            for (Thread thread : threads) {
                thread.join(EngineNode.TIMEOUT.toMillis());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while waiting for the writers to stop", e);
        }
        for (ClientFactory.Client connection : connections) {
            try {
                connection.close();
            } catch (ClientException e) {
                // The test has stopped this connection's server.
                assertThat(connection).isNotNull();
            }
        }
    }
}
