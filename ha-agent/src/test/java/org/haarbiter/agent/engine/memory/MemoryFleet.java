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
 * In-memory servers that behave like a MySQL group with semi-sync replication. They start fenced, number their
 * transactions, stream them to their replicas, and make commits wait for acks. Thread-safe, with one lock for the
 * entire fleet.
 */
public final class MemoryFleet {
    final ReentrantLock lock = new ReentrantLock();
    final Condition changed = lock.newCondition();
    private final TreeMap<HostPort, MemoryServer> servers = new TreeMap<>();

    /** Adds a running, fenced server. */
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

    /** The replicas currently receiving from this source. Call with the lock held. */
    List<MemoryServer> replicasOf(MemoryServer source) {
        List<MemoryServer> replicas = new ArrayList<>();
        for (MemoryServer server : servers.values()) {
            if (server.receivesFrom(source)) {
                replicas.add(server);
            }
        }
        return replicas;
    }

    /** Lets every replica catch up with its source, if reachable. Call with the lock held. */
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

    /** Waits until the condition holds. Call with the lock held. */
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
