package org.haarbiter.agent.engine.mysql.replication;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.CancelledCommits;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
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
    private static final String INCOMPLETE_CAUSE = "the primary was shut down, or the record is unreadable";

    private final StateFile file;
    private volatile CancelledCommits recorded = CancelledCommits.NONE;

    /** See {@link CancelledCommits#epoch}. */
    private volatile long primaryEpoch;

    private long lastCount = UNKNOWN;

    /** True if the position is unreadable, or may lack a shutdown's commits. The server's next position replaces it. */
    private boolean incomplete;

    /** True while {@link #recorded} exists only in memory. */
    private volatile boolean unwritten;

    /** True once the agent itself completes commits, whose clients it has disconnected first. */
    private boolean fenced;

    /** Reads the record of a previous agent, if any. */
    public CancelledCommitTracker(Path stateDirectory, ReplicationProtocol protocol) {
        this.file = new StateFile(stateDirectory, "cancelled-commits");
        try {
            StateFile.Values values = file.read();
            if (values != null) {
                recorded = new CancelledCommits(
                        protocol.parse(values.text("position")).toString(), values.number("epoch"));
                incomplete = values.byName().containsKey("incomplete");
            }
        } catch (IOException | IllegalArgumentException e) {
            LOG.error("cannot read {}, so any commit of the server may have been cancelled: {}", file, ErrorText.of(e));
            incomplete = true;
        }
    }

    public CancelledCommits recorded() {
        return recorded;
    }

    /** See {@link org.haarbiter.agent.engine.Engine#markPrimary}. */
    public void markPrimary(long epoch) {
        primaryEpoch = epoch;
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
        if (cancelled && waits && !fenced) {
            record(logged.get(), primaryEpoch, "a waiting session was killed");
            return true;
        }
        return update(logged);
    }

    /**
     * Records that a primary's shutdown may complete commits unobserved. Whatever the server has after its restart then
     * counts as cancelled, so that it is not erased if the next primary lacks it.
     *
     * @param stalled a position with the commits that were seen to be stalled; null if there were none
     */
    public synchronized void onShutdown(@Nullable Position stalled) {
        recorded = new CancelledCommits(stalled == null ? recorded.upTo() : stalled.toString(), primaryEpoch);
        if (stalled != null) {
            LOG.warn("commits up to {} may succeed without an ack, because the server is shutting down", stalled);
        }
        incomplete = true;
        store();
    }

    /** As {@link #update}, for a server that has no counter. */
    public synchronized boolean update(Supplier<Position> logged) {
        if (!incomplete) {
            if (recorded.epoch() == 0 && primaryEpoch > 0 && !recorded.upTo().isEmpty()) {
                // The agent's first probe preceded its goal. No commit can be from a later epoch than that goal's.
                recorded = new CancelledCommits(recorded.upTo(), primaryEpoch);
                store();
            }
            return false;
        }
        // The commits belong to the epoch of the shutdown, although only the next process shows them.
        record(logged.get(), recorded.epoch(), INCOMPLETE_CAUSE);
        return true;
    }

    private void record(Position logged, long epoch, String cause) {
        incomplete = false;
        recorded = new CancelledCommits(logged.toString(), epoch);
        LOG.warn("commits up to {} may have succeeded without an ack, because {}", logged, cause);
        store();
    }

    private void store() {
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
        file.write(
                incomplete
                        ? Map.of("position", recorded.upTo(), "epoch", recorded.epoch(), "incomplete", true)
                        : Map.of("position", recorded.upTo(), "epoch", recorded.epoch()));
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
        if (!recorded.upTo().isEmpty() && !hasApplied.test(recorded.upTo())) {
            clear();
        }
    }

    /** Forgets the cancelled commits, because the server has become a replica of a primary that has all its data. */
    public synchronized void clear() {
        unwritten = false;
        if (!recorded.upTo().isEmpty() || incomplete) {
            recorded = CancelledCommits.NONE;
            incomplete = false;
            try {
                file.delete();
            } catch (IOException e) {
                LOG.error("cannot delete {}: {}", file, ErrorText.of(e));
            }
        }
    }
}
