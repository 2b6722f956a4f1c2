package org.haarbiter.agent.engine.memory;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * Servers that replicate to each other in memory. They behave as a MySQL group with semi-synchronous replication does. They start
 * fenced, number their transactions, stream them to their replicas, and make a commit wait for acknowledgements. Thread-safe; one
 * lock for the whole fleet.
 */
public final class MemoryFleet {
    final ReentrantLock lock = new ReentrantLock();
    final Condition changed = lock.newCondition();
    private final TreeMap<HostPort, MemoryServer> servers = new TreeMap<>();

    /** Adds a server that runs and is fenced. */
    public MemoryServer add(HostPort address) {
        lock.lock();
        try {
            MemoryServer server = new MemoryServer(this, address, servers.size() + 1);
            servers.put(address, server);
            return server;
        } finally {
            lock.unlock();
        }
    }

    @Nullable
    MemoryServer serverAt(@Nullable HostPort address) {
        return address == null ? null : servers.get(address);
    }

    /** The replicas that receive from this source now. Call under the lock. */
    List<MemoryServer> replicasOf(MemoryServer source) {
        List<MemoryServer> replicas = new ArrayList<>();
        for (MemoryServer server : servers.values()) {
            if (server.receivesFrom(source)) {
                replicas.add(server);
            }
        }
        return replicas;
    }

    /** Lets every receiver catch up with its source, as far as it can be reached. Under the lock. */
    void replicate() {
        boolean progressed = true;
        while (progressed) {
            progressed = false;
            for (MemoryServer server : servers.values()) {
                MemoryServer source = serverAt(server.source());
                if (source != null && server.receivesFrom(source)) {
                    progressed |= server.receive(source);
                }
            }
        }
        changed.signalAll();
    }

    /** Waits until the condition holds. Under the lock. */
    boolean await(java.util.function.BooleanSupplier condition, long millis) throws InterruptedException {
        long remainingNanos = TimeUnit.MILLISECONDS.toNanos(millis);
        while (!condition.getAsBoolean()) {
            if (remainingNanos <= 0) {
                return false;
            }
            remainingNanos = changed.awaitNanos(remainingNanos);
        }
        return true;
    }
}
