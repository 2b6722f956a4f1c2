package org.haarbiter.agent.engine.memory;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.DeathListener;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.GtidSet;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/** One server of a {@link MemoryFleet}. The methods for tests are public; an agent acts through {@link MemoryEngine}. */
public final class MemoryServer {

    /** A committed transaction. */
    public record Transaction(String gtid, String payload) {}

    private final MemoryFleet fleet;
    private final Endpoint address;
    private final String uuid;
    private final List<Transaction> history = new ArrayList<>();
    private final List<DeathListener> deathListeners = new ArrayList<>();
    private GtidSet executed = (GtidSet) PositionKind.MYSQL_GTID.parse("");
    private long written;
    private int starts = 1;
    private ServerState state = ServerState.RUNNING;
    private boolean cut;
    boolean writable;
    boolean receiving;
    boolean acknowledges;
    int acknowledgersRequired;
    private @Nullable Endpoint source;

    MemoryServer(MemoryFleet fleet, Endpoint address, int number) {
        this.fleet = fleet;
        this.address = address;
        this.uuid = "00000000-0000-0000-0000-%012d".formatted(number);
    }

    /** The server's address. */
    public Endpoint address() {
        return address;
    }

    /** The server's permanent identity. */
    public String serverId() {
        return uuid;
    }

    /** Sets the source without starting replication, as an operator does when preparing a replica. */
    public void configureSource(Endpoint newSource) {
        locked(() -> source = newSource);
    }

    /**
     * Performs a client's write, and waits until it is acknowledged.
     *
     * @return false if the write was refused, or no acknowledgement came in time: its outcome is unknown then
     */
    public boolean write(String payload, long limitMillis) throws InterruptedException {
        fleet.lock.lock();
        try {
            if (state != ServerState.RUNNING || !writable) {
                return false;
            }
            int start = starts;
            written++;
            Transaction transaction = new Transaction(uuid + ":" + written, payload);
            commit(transaction);
            int required = acknowledgersRequired;
            fleet.replicate();
            return fleet.await(() -> starts == start && !cut && holders(transaction) >= required, limitMillis)
                    && state == ServerState.RUNNING
                    && writable;
        } finally {
            fleet.lock.unlock();
        }
    }

    private long holders(Transaction transaction) {
        return fleet.receiversOf(this).stream()
                .filter(r -> r.acknowledges && r.history.contains(transaction))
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

    /** Ends the server's process. */
    public void kill() {
        List<DeathListener> listeners = new ArrayList<>();
        String instance = instance();
        locked(() -> {
            state = ServerState.DEAD;
            writable = false;
            receiving = false;
            listeners.addAll(deathListeners);
        });
        listeners.forEach(listener -> listener.died(instance, MemoryRun.END));
    }

    /** Restarts the server's process: fenced, with all that it had committed. */
    public void restart() {
        locked(() -> {
            starts++;
            state = ServerState.RUNNING;
            writable = false;
            receiving = false;
            acknowledges = false;
            acknowledgersRequired = 0;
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

    /** Cuts the server off from the other servers, or connects it to them again. */
    public void cut(boolean isCut) {
        locked(() -> cut = isCut);
    }

    /** The name of the server's current process. */
    public String instance() {
        return run().instance();
    }

    MemoryRun run() {
        return new MemoryRun(this, starts);
    }

    /** The state of the present run; an earlier run is dead. */
    ServerState stateOf(MemoryRun run) {
        fleet.lock.lock();
        try {
            return run.pid() == starts ? state : ServerState.DEAD;
        } finally {
            fleet.lock.unlock();
        }
    }

    ServerState state() {
        return state;
    }

    @Nullable
    Endpoint source() {
        return source;
    }

    GtidSet executed() {
        return executed;
    }

    /** The transactions that the server has committed, in order. Call under the lock. */
    List<Transaction> history() {
        return history;
    }

    /** Takes over all data of the other server, and follows no source afterwards. Call under the lock. */
    void become(MemoryServer other) {
        history.clear();
        history.addAll(other.history);
        executed = other.executed;
        written = Math.max(written, other.written);
        receiving = false;
        source = null;
    }

    void follow(@Nullable Endpoint newSource) {
        source = newSource;
        receiving = newSource != null;
    }

    void onDeath(DeathListener listener) {
        locked(() -> deathListeners.add(listener));
    }

    boolean receivesFrom(MemoryServer other) {
        return receiving
                && other.address.equals(source)
                && state == ServerState.RUNNING
                && other.state == ServerState.RUNNING
                && !cut
                && !other.cut;
    }

    boolean receive(MemoryServer other) {
        boolean moved = false;
        for (Transaction transaction : other.history) {
            if (!history.contains(transaction)) {
                commit(transaction);
                moved = true;
            }
        }
        return moved;
    }

    private void commit(Transaction transaction) {
        history.add(transaction);
        executed = executed.plus((GtidSet) PositionKind.MYSQL_GTID.parse(transaction.gtid()));
    }

    private void locked(Runnable change) {
        fleet.lock.lock();
        try {
            change.run();
            fleet.replicate();
        } finally {
            fleet.lock.unlock();
        }
    }
}
