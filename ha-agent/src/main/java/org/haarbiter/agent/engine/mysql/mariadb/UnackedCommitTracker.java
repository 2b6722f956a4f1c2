package org.haarbiter.agent.engine.mysql.mariadb;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps {@link org.haarbiter.common.model.report.AckStatus#unackedUpTo} of a MariaDB primary.
 *
 * <p>A GTID position includes the commits that still wait, so it cannot tell their removal by crash recovery from a
 * restore. An offset in the binary log can, because the completed commits end there.
 *
 * <p>Invariant: a boundary is reported only while the log has every commit before its offset, and no later commit is
 * known to have completed without an ack. Without a boundary the masters require more, so forgetting one is safe.
 * Thread-safe.
 */
public final class UnackedCommitTracker {
    private static final Logger LOG = LoggerFactory.getLogger(UnackedCommitTracker.class);

    /**
     * How often the boundary is set after such a commit, each time at a new offset. The server advances the offset only
     * after it has counted a cancellation, and up to two further commit groups are in the log by then. Once those have
     * succeeded, they must be before the offset too.
     */
    private static final int MOVES = 4;

    /**
     * Where the commits that completed without an ack have ended.
     *
     * @param file the binary log in which the completed commits ended
     * @param offset the length of that file in bytes, without the waiting commits
     * @param position the whole log at that time, including the waiting commits
     */
    public record Boundary(String file, long offset, String position) {}

    private final StateFile file;
    private final Object storeLock = new Object();

    private @Nullable Boundary boundary;
    private @Nullable Boundary stored;

    /** True if the last attempt to store the boundary has failed, which has been logged. */
    private boolean storeFailed;

    /** True if the current server process is known to have every commit before the boundary. */
    private boolean verified;

    private long restarts;
    private int movesDue;
    private boolean firstReading = true;

    /** Reads the boundary of a previous agent, if any. */
    public UnackedCommitTracker(Path stateDirectory) {
        this.file = new StateFile(stateDirectory, "unacked-commits");
        try {
            StateFile.Values values = file.read();
            if (values != null) {
                String position = MariadbGtidSet.parse(values.text("position")).toString();
                stored = new Boundary(values.text("file"), values.number("offset"), position);
                boundary = stored;
            }
        } catch (IOException | IllegalArgumentException e) {
            LOG.warn("cannot read {}, so a recovery from a crash may need an operator: {}", file, ErrorText.of(e));
        }
    }

    /** Empty if there is no boundary, or the server may have lost a commit before it. */
    public synchronized String position() {
        return boundary != null && verified ? boundary.position() : "";
    }

    /**
     * Processes a reading of the server's status.
     *
     * @param logged the state of the binary log, read after the offset
     * @param waits true if commits wait for an ack without a timeout, and a power loss keeps the completed ones
     * @param writable true if {@code read_only} is off
     * @return true if the boundary has changed, and needs to be {@linkplain #store stored}
     */
    public synchronized boolean update(
            String logFile, long offset, Supplier<Position> logged, boolean waits, boolean writable) {
        // The previous agent may have missed such commits.
        if (writable && (firstReading || !waits)) {
            onUnackedCommit();
        }
        firstReading = false;
        Boundary previous = boundary;
        boolean sameOffset = previous != null
                && previous.offset() == offset
                && previous.file().equals(logFile);
        if (movesDue == 0 || (movesDue < MOVES && sameOffset)) {
            return false;
        }
        verified = waits && !logFile.isEmpty();
        boundary = verified ? new Boundary(logFile, offset, logged.get().toString()) : null;
        movesDue = verified ? movesDue - 1 : MOVES;
        return !Objects.equals(previous, boundary);
    }

    /** Records that a commit may have completed without an ack. The next readings move the boundary past it. */
    synchronized void onUnackedCommit() {
        movesDue = MOVES;
    }

    /** Records that writes are about to be enabled. What a recovery has removed is then no longer of interest. */
    synchronized void onPromoted(Predicate<String> hasApplied) {
        if (boundary != null && !hasApplied.test(boundary.position())) {
            boundary = null;
        }
        movesDue = MOVES;
    }

    /** Forgets the boundary, because the server has become a replica. */
    synchronized void clear() {
        boundary = null;
        movesDue = 0;
    }

    /** Records that the server's process has changed. */
    synchronized void onRestart() {
        restarts++;
        verified = false;
        movesDue = 0;
    }

    /** Asks the server whether its log has every commit before a boundary. */
    public interface LogCheck<E extends Exception> {
        boolean reaches(Boundary boundary) throws E;
    }

    /** Runs the check if the current server process has not passed it, and forgets a boundary that fails it. */
    public <E extends Exception> void verify(LogCheck<E> check) throws E {
        Boundary unverified;
        long restartsBefore;
        synchronized (this) {
            unverified = verified ? null : boundary;
            restartsBefore = restarts;
        }
        if (unverified == null) {
            return;
        }
        boolean reached = check.reaches(unverified);
        synchronized (this) {
            if (!verified && restarts == restartsBefore && unverified.equals(boundary)) {
                verified = reached;
                boundary = reached ? unverified : null;
            }
        }
    }

    /** Writes the boundary if it has changed. Blocks on the disk. After an error, the next call tries again. */
    public void store() {
        synchronized (storeLock) {
            Boundary current;
            synchronized (this) {
                current = boundary;
            }
            try {
                if (current == null && stored != null) {
                    file.delete();
                } else if (current != null && !current.equals(stored)) {
                    file.write(
                            Map.of("file", current.file(), "offset", current.offset(), "position", current.position()));
                }
                stored = current;
                storeFailed = false;
            } catch (IOException e) {
                if (!storeFailed) {
                    LOG.warn(
                            "cannot write {}, so a recovery from a power loss may need an operator: {}",
                            file,
                            ErrorText.of(e));
                }
                storeFailed = true;
            }
        }
    }
}
