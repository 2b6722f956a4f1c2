package org.haarbiter.agent.engine.mysql.replication;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.text.ErrorText;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records commits that the server has completed without their acks. MariaDB does that if a waiting session is killed
 * (see {@code StalledCommitGuard}), and counts them in {@code Rpl_semi_sync_master_no_tx}. Both engines may do it in a
 * shutdown. Their clients were told of a success, so the record survives restarts of the server and the agent.
 * Thread-safe.
 */
public final class CancelledCommitTracker {
    private static final Logger LOG = LoggerFactory.getLogger(CancelledCommitTracker.class);

    private static final long UNKNOWN = -1;

    private final StateFile file;
    private volatile String position = "";
    private long lastCount = UNKNOWN;

    /** True if the stored position is unreadable. The server's next position replaces it. */
    private boolean damaged;

    /** True while {@link #position} exists only in memory. */
    private volatile boolean unwritten;

    /** True once the agent itself completes commits, whose clients it has disconnected first. */
    private boolean fenced;

    /** Reads the record of a previous agent, if any. */
    public CancelledCommitTracker(Path stateDirectory, ReplicationProtocol protocol) {
        this.file = new StateFile(stateDirectory, "cancelled-commits");
        try {
            StateFile.Values values = file.read();
            if (values != null) {
                position = protocol.parse(values.text("position")).toString();
            }
        } catch (IOException | IllegalArgumentException e) {
            LOG.error("cannot read {}, so any commit of the server may have been cancelled: {}", file, ErrorText.of(e));
            damaged = true;
        }
    }

    public String position() {
        return position;
    }

    /**
     * Processes a reading of the counter.
     *
     * @param logged the state of the binary log, read after the counter
     * @param waits true if semi-sync is on. Turning it off also completes the waiting commits, but the log records that
     * @param writable true if the server accepts writes
     * @return true if further commits may have been cancelled
     */
    public synchronized boolean update(long count, Supplier<Position> logged, boolean waits, boolean writable) {
        // A primary may have counted them while no agent ran. FLUSH STATUS resets the counter.
        boolean cancelled = count > 0 && (lastCount == UNKNOWN ? writable : count != lastCount);
        lastCount = count;
        boolean record = damaged || (cancelled && waits && !fenced);
        if (record) {
            record(logged.get(), "a waiting session was killed");
        }
        return record;
    }

    /** Records the commits that were stalled when a shutdown began, and that it may have completed at once. */
    public synchronized void onShutdown(Position logged) {
        record(logged, "the server was shut down while they waited");
    }

    /** Replaces an unreadable record, on a server that has no counter. */
    public synchronized void repair(Supplier<Position> logged) {
        if (damaged) {
            record(logged.get(), "their record is unreadable");
        }
    }

    private void record(Position logged, String cause) {
        damaged = false;
        position = logged.toString();
        LOG.warn("commits up to {} may have succeeded without an ack, because {}", position, cause);
        try {
            write();
        } catch (IOException e) {
            unwritten = true;
            LOG.error("cannot record the cancelled commits in {}: {}", file, ErrorText.of(e));
        }
    }

    /**
     * Writes a record that so far exists only in memory, if the disk now allows it. Otherwise the agent's restart would
     * lose it.
     */
    public void retryWrite() {
        if (!unwritten) {
            return;
        }
        synchronized (this) {
            try {
                if (unwritten) {
                    write();
                }
            } catch (IOException e) {
                LOG.debug("{} still cannot be written", file, e);
            }
        }
    }

    private void write() throws IOException {
        file.write(Map.of("position", position));
        unwritten = false;
    }

    /** Records that the server's process has changed. */
    public synchronized void onRestart() {
        lastCount = UNKNOWN;
        fenced = false;
    }

    /**
     * Ignores the counter until the next promotion. Call it after an {@link #update}, and before the agent completes
     * any commit.
     */
    public synchronized void onFenced() {
        fenced = true;
    }

    /**
     * Records that writes are about to be enabled. A server without the cancelled commits was promoted with their loss
     * accepted.
     */
    public synchronized void onPromoted(Predicate<String> hasApplied) {
        fenced = false;
        if (!position.isEmpty() && !hasApplied.test(position)) {
            clear();
        }
    }

    /** Forgets the cancelled commits, because the server has become a replica of a primary that has all its data. */
    public synchronized void clear() {
        unwritten = false;
        if (!position.isEmpty()) {
            position = "";
            try {
                file.delete();
            } catch (IOException e) {
                LOG.error("cannot delete {}: {}", file, ErrorText.of(e));
            }
        }
    }
}
