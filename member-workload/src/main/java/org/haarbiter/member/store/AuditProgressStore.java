package org.haarbiter.member.store;

import java.time.Duration;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.store.AuditCursor.Phase;

/**
 * Keeps the progress of each shard's audit in that shard, so that it depends on no other group. The lease only avoids
 * duplicate work: if two instances check the same batch, the first to finish saves it. Times use the server's clock.
 * Thread-safe.
 */
public final class AuditProgressStore {
    private static final int LEASE_SECONDS = 30;

    /**
     * The progress of one shard.
     *
     * @param batch the number of batches ever saved
     * @param skippedRows the rows that the current or last pass could not check
     * @param leaseMillis the remaining time of an instance's lease; 0 or less for none
     * @param finishedMillisAgo the time since a pass finished, or since the first one started
     */
    public record Progress(
            long batch, AuditCursor cursor, long skippedRows, long leaseMillis, long finishedMillisAgo) {}

    private final ShardExecutor executor;

    AuditProgressStore(ShardExecutor executor) {
        this.executor = executor;
    }

    /** Reads a shard's progress. */
    public Progress read(Shard shard) throws ShardException {
        return executor.query(
                        shard,
                        row -> new Progress(
                                row.getLong(1),
                                new AuditCursor(
                                        Phase.valueOf(row.getString(2)),
                                        row.getLong(3),
                                        new Account(row.getString(4), row.getString(5))),
                                row.getLong(6),
                                -row.getLong(7),
                                row.getLong(8)),
                        "SELECT batch, phase, member_id, platform, account, skipped_rows, "
                                + millisSince("leased_until") + ", "
                                + millisSince("COALESCE(finished_at, started_at)") + " FROM {}.audit_progress")
                .get(0);
    }

    private static String millisSince(String time) {
        return "TIMESTAMPDIFF(MICROSECOND, " + time + ", NOW(3)) DIV 1000";
    }

    /** Starts the next pass, if the last one has finished and started at least this long ago. */
    public void restartIfDue(Shard shard, Duration interval) throws ShardException {
        boolean _ = set(
                shard,
                "batch=batch+1, phase=DEFAULT, member_id=DEFAULT, platform=DEFAULT, account=DEFAULT, skipped_rows=0,"
                        + " started_at=NOW(3) WHERE phase=? AND started_at <= NOW(3) - INTERVAL ? SECOND",
                Phase.DONE.name(),
                interval.toSeconds());
    }

    /** Leases the next batch for {@value #LEASE_SECONDS} seconds; returns false if another instance was faster. */
    public boolean lease(Shard shard, Progress progress) throws ShardException {
        return set(
                shard,
                "leased_until=NOW(3) + INTERVAL ? SECOND WHERE batch=? AND leased_until <= NOW(3)",
                LEASE_SECONDS,
                progress.batch());
    }

    /** Saves the end of a batch and ends the lease, unless the progress has changed since it was read. */
    public void save(Shard shard, Progress progress, AuditCursor next, long skippedRows) throws ShardException {
        boolean _ = set(
                shard,
                "batch=batch+1, phase=?, member_id=?, platform=?, account=?, skipped_rows=skipped_rows+?,"
                        + " leased_until=NOW(3), finished_at=IF(?, NOW(3), finished_at) WHERE batch=?",
                next.phase().name(),
                next.member(),
                next.account().platform(),
                next.account().name(),
                skippedRows,
                next.isDone(),
                progress.batch());
    }

    private boolean set(Shard shard, String clause, Object... values) throws ShardException {
        return executor.update(shard, "UPDATE {}.audit_progress SET " + clause, values) == 1;
    }
}
