package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.entity.LogId;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a master whose log has lost acknowledged entries from electing a leader that lacks them. Invariant: a master
 * votes, also for itself, only for a log that is at least as recent as the last entry that it has acknowledged. That is
 * Raft's election rule, with that entry remembered outside the log.
 *
 * <p>The log cannot provide this: garbage at its end may be a write that never completed, or the remains of one that
 * did. The other masters cannot either, since a power cut tears all their logs. The entry is saved right after the
 * log's own sync, by a thread for which its commit does not wait. The log's next write does wait, because it rewrites
 * the entry's page and may tear it. Thread-safe.
 */
final class LostEntryGuard implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LostEntryGuard.class);

    /** Guards itself and {@link #closed}. This lock is held during a sync, so no vote may need it. */
    private final LastEntryFile file;

    private final BiConsumer<String, Throwable> onFailure;
    private final ExecutorService writer;
    private final AtomicBoolean saveQueued = new AtomicBoolean();
    private boolean closed;

    private LogId acknowledged;

    /** The end of the log, including its snapshot. */
    private LogId stored = new LogId();

    /**
     * Reads the last acknowledged entry.
     *
     * @param onFailure gets a message and its cause if the file cannot be written
     */
    LostEntryGuard(Path path, BiConsumer<String, Throwable> onFailure) throws RaftStartException {
        this(path, onFailure, Executors.newSingleThreadExecutor(DaemonThreads.factory("raft-last-entry")));
    }

    LostEntryGuard(Path path, BiConsumer<String, Throwable> onFailure, ExecutorService writer)
            throws RaftStartException {
        this.writer = writer;
        try {
            this.file = new LastEntryFile(path);
        } catch (IOException e) {
            throw new RaftStartException(
                    "raft log: " + path + " cannot be read (" + ErrorText.of(e) + "). "
                            + RaftStartException.DAMAGE_REMEDY,
                    e);
        }
        this.acknowledged = file.entry();
        this.onFailure = onFailure;
    }

    /** Records that the log or a snapshot durably has this entry. Does not wait for the disk. */
    void onStored(LogId entry) {
        synchronized (this) {
            stored = max(stored, entry.copy());
            acknowledged = max(acknowledged, stored);
        }
        if (saveQueued.compareAndSet(false, true)) {
            try {
                writer.execute(() -> {
                    saveQueued.set(false);
                    save();
                });
            } catch (RejectedExecutionException e) {
                LOG.debug("entry {} is not recorded, because the node is stopping", entry, e);
            }
        }
    }

    private static LogId max(LogId first, LogId second) {
        return first.compareTo(second) >= 0 ? first : second;
    }

    /**
     * Must precede the removal of entries that conflict with a leader's, which would otherwise count as lost. Waits for
     * the disk.
     *
     * @return false if the file cannot be written
     */
    boolean beforeTruncation(LogId lastKept) {
        synchronized (this) {
            acknowledged = hasLostEntries() ? acknowledged : lastKept;
            stored = lastKept;
        }
        return save();
    }

    /**
     * Must precede each write to the log. Waits for the disk unless the last entry is already recorded.
     *
     * @return false if the file cannot be written
     */
    boolean save() {
        try {
            synchronized (file) {
                LogId entry = acknowledged();
                if (!closed && !entry.equals(file.entry())) {
                    file.write(entry);
                }
            }
            return true;
        } catch (IOException e) {
            onFailure.accept("raft log: the last acknowledged entry cannot be recorded: " + ErrorText.of(e), e);
            return false;
        }
    }

    private synchronized LogId acknowledged() {
        return acknowledged;
    }

    /** Whether a candidate whose log ends with this entry may have this master's vote or pre-vote. */
    boolean allowsVote(LogId candidateLast) {
        return candidateLast.compareTo(acknowledged()) >= 0;
    }

    synchronized boolean hasLostEntries() {
        return stored.compareTo(acknowledged) < 0;
    }

    /** The problem of a log that lacks acknowledged entries; null if it has all. */
    synchronized @Nullable Problem problem() {
        return !hasLostEntries()
                ? null
                : Problem.critical(
                        ProblemCode.MASTER_LOG_DAMAGED,
                        describeLoss() + " It votes only for a master that has them.",
                        "Start all masters. If none becomes the leader, the entries are lost: stop all masters, and run"
                                + " 'ha-master recover' on the one for which 'ha-master recover --dry-run' shows the most recent log.");
    }

    synchronized String describeLoss() {
        return describeLoss(stored, acknowledged);
    }

    static String describeLoss(LogId stored, LogId acknowledged) {
        return "This master's log has lost entries that may be committed: it ends at term " + stored.getTerm()
                + ", index "
                + stored.getIndex() + ", but had reached term " + acknowledged.getTerm() + ", index "
                + acknowledged.getIndex() + ".";
    }

    /** Saves the last entry and closes the file. Blocks while the disk hangs. */
    @Override
    public void close() {
        writer.shutdown();
        save();
        synchronized (file) {
            closed = true;
            try {
                file.close();
            } catch (IOException e) {
                LOG.warn("the record of the last acknowledged entry was not closed: {}", ErrorText.of(e));
            }
        }
    }
}
