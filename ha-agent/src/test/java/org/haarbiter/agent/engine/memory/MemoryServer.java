package org.haarbiter.agent.engine.memory;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.ExitListener;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.ServerState;
import org.jspecify.annotations.Nullable;

/** One server of a {@link MemoryFleet}. The public methods are for tests; an agent uses {@link MemoryEngine}. */
public final class MemoryServer {

    /** A committed transaction. */
    public record Transaction(String gtid, String payload) {}

    private final MemoryFleet fleet;
    private final HostPort address;
    private final String uuid;
    private final List<Transaction> history = new ArrayList<>();
    private final List<ExitListener> exitListeners = new ArrayList<>();
    private MysqlGtidSet executed = (MysqlGtidSet) ReplicationProtocol.MYSQL.parse("");
    private final MemoryPreparer preparer = new MemoryPreparer(this);
    private long lastSequence;
    private int startCount = 1;
    private ServerState state = ServerState.RUNNING;
    private boolean partitioned;
    boolean writable;
    boolean receiving;
    boolean sendsAcks;
    int requiredAcks;
    volatile long primaryEpoch;
    private @Nullable HostPort source;

    MemoryServer(MemoryFleet fleet, HostPort address, int number) {
        this.fleet = fleet;
        this.address = address;
        this.uuid = "00000000-0000-0000-0000-%012d".formatted(number);
    }

    /** The server's address. */
    public HostPort address() {
        return address;
    }

    /** The last epoch that the agent has given to {@link MemoryEngine#markPrimary}; 0 if none. */
    public long primaryEpoch() {
        return primaryEpoch;
    }

    /** The server's permanent identity. */
    public String serverId() {
        return uuid;
    }

    /** Sets the source without starting replication, as an operator does when preparing a replica. */
    public void configureSource(HostPort newSource) {
        locked(() -> source = newSource);
    }

    /**
     * Performs a client write and waits until it is acknowledged.
     *
     * @return false if the write was rejected, or was not acknowledged in time, in which case its outcome is unknown
     */
    public boolean write(String payload, long timeoutMillis) throws InterruptedException {
        fleet.lock.lock();
        try {
            if (state != ServerState.RUNNING || !writable) {
                return false;
            }
            int start = startCount;
            lastSequence++;
            Transaction transaction = new Transaction(uuid + ":" + lastSequence, payload);
            commit(transaction);
            int required = requiredAcks;
            fleet.replicate();
            return fleet.await(
                            () -> startCount == start && !partitioned && ackCount(transaction) >= required,
                            timeoutMillis)
                    && state == ServerState.RUNNING
                    && writable;
        } finally {
            fleet.lock.unlock();
        }
    }

    private long ackCount(Transaction transaction) {
        return fleet.replicasOf(this).stream()
                .filter(r -> r.sendsAcks && r.history.contains(transaction))
                .count();
    }

    /** The payloads that the server has committed, in order. */
    public List<String> payloads() {
        fleet.lock.lock();
        try {
            return history.stream().map(Transaction::payload).toList();
        } finally {
            fleet.lock.unlock();
        }
    }

    /** Starts replication, or enables writes if there is no source, as on a server that no agent manages. */
    public void serve() {
        locked(() -> {
            receiving = source != null;
            writable = source == null;
        });
    }

    /** The server's settings. */
    public MemoryPreparer preparer() {
        return preparer;
    }

    /** Kills the server process. */
    public void kill() {
        List<ExitListener> listeners = new ArrayList<>();
        String instance = instance();
        locked(() -> {
            state = ServerState.DEAD;
            writable = false;
            receiving = false;
            listeners.addAll(exitListeners);
        });
        listeners.forEach(listener -> listener.onExit(instance, MemoryProcess.EXIT_REASON));
    }

    /** Restarts the server process fenced, with all committed transactions. */
    public void restart() {
        locked(() -> {
            startCount++;
            state = ServerState.RUNNING;
            writable = false;
            receiving = false;
            sendsAcks = false;
            requiredAcks = 0;
        });
    }

    /** Suspends the server until {@link #thaw}. */
    public void freeze() {
        locked(() -> state = ServerState.HUNG);
    }

    /** Resumes the server where it stopped. */
    public void thaw() {
        locked(() -> state = ServerState.RUNNING);
    }

    /** Partitions the server from the other servers, or heals the partition. */
    public void setPartitioned(boolean isolated) {
        locked(() -> partitioned = isolated);
    }

    /** The name of the server's current process. */
    public String instance() {
        return process().instance();
    }

    MemoryProcess process() {
        return new MemoryProcess(this, startCount);
    }

    /** The state of the given run; an earlier run is dead. */
    ServerState stateOf(MemoryProcess process) {
        fleet.lock.lock();
        try {
            return process.pid() == startCount ? state : ServerState.DEAD;
        } finally {
            fleet.lock.unlock();
        }
    }

    ServerState state() {
        return state;
    }

    @Nullable
    HostPort source() {
        return source;
    }

    MysqlGtidSet executed() {
        return executed;
    }

    /** The committed transactions, in order. Call with the lock held. */
    List<Transaction> history() {
        return history;
    }

    /** Replaces all data with the other server's, and removes the source. Call with the lock held. */
    void cloneFrom(MemoryServer other) {
        history.clear();
        history.addAll(other.history);
        executed = other.executed;
        lastSequence = Math.max(lastSequence, other.lastSequence);
        receiving = false;
        source = null;
    }

    void follow(@Nullable HostPort newSource) {
        source = newSource;
        receiving = newSource != null;
    }

    void onExit(ExitListener listener) {
        locked(() -> exitListeners.add(listener));
    }

    boolean receivesFrom(MemoryServer other) {
        return receiving
                && other.address.equals(source)
                && state == ServerState.RUNNING
                && other.state == ServerState.RUNNING
                && !partitioned
                && !other.partitioned;
    }

    boolean receive(MemoryServer other) {
        boolean progressed = false;
        for (Transaction transaction : other.history) {
            if (!history.contains(transaction)) {
                commit(transaction);
                progressed = true;
            }
        }
        return progressed;
    }

    private void commit(Transaction transaction) {
        history.add(transaction);
        executed = executed.union((MysqlGtidSet) ReplicationProtocol.MYSQL.parse(transaction.gtid()));
    }

    void locked(Runnable change) {
        fleet.lock.lock();
        try {
            change.run();
            fleet.replicate();
        } finally {
            fleet.lock.unlock();
        }
    }
}
