package org.haarbiter.member.jobs;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.jobs.ConsistencyAudit.Finding;
import org.haarbiter.member.jobs.ConsistencyAudit.StaleMember;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.AuditCursor;
import org.jspecify.annotations.Nullable;

/** Audits shards in throttled batches, whose memory use does not depend on the size of a shard. Thread-safe. */
public final class ShardAuditor {
    /** Stale members are rechecked and repaired one by one, so a batch ends early at this many. */
    private static final int MAX_BATCH_STALE = 1_000;

    private final MemberSettings.Audit settings;
    private final ConsistencyAudit audit;
    private final boolean repair;
    private final Duration recheckDelay;

    /**
     * Creates the auditor.
     *
     * @param repair false to change nothing
     * @param recheckDelay how long an inconsistency must persist, because a request in progress looks the same
     */
    public ShardAuditor(MemberSettings.Audit settings, ConsistencyAudit audit, boolean repair, Duration recheckDelay) {
        this.settings = settings;
        this.audit = audit;
        this.repair = repair;
        this.recheckDelay = recheckDelay;
    }

    /**
     * Audits these shards in parallel. The report names what was unavailable.
     *
     * @param checkpointFile saves the progress, and is deleted when the audit is complete; null to save nothing
     * @throws SettingsException if the file belongs to another audit, or cannot be read or written
     */
    public AuditReport auditAll(List<Shard> shards, @Nullable Path checkpointFile) throws InterruptedException {
        AuditCheckpoint checkpoint = new AuditCheckpoint(checkpointFile, shards, repair);
        ExecutorService threads = Executors.newFixedThreadPool(settings.threads(), DaemonThreads.factory("audit"));
        try {
            List<Callable<Shard>> tasks = new ArrayList<>();
            shards.forEach(shard -> tasks.add(() -> {
                auditShard(shard, checkpoint);
                return shard;
            }));
            for (Future<Shard> future : threads.invokeAll(tasks)) {
                Object _ = future.get();
            }
            return checkpoint.finish();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof SettingsException cause) {
                throw cause;
            }
            throw new IllegalStateException("the audit failed: " + ErrorText.of(e.getCause()), e);
        } finally {
            threads.shutdownNow();
        }
    }

    private void auditShard(Shard shard, AuditCheckpoint checkpoint) throws InterruptedException {
        AuditCursor cursor = checkpoint.cursor(shard);
        try {
            while (!cursor.isDone() && !checkpoint.report.isFull()) {
                long startNanos = System.nanoTime();
                AuditBatch batch = auditBatch(shard, cursor);
                checkpoint.add(batch);
                cursor = batch.cursor;
                throttle(batch, startNanos);
            }
        } catch (ShardException e) {
            checkpoint.report.addFailure("group " + e.group(), e);
        }
    }

    /**
     * Audits the rows after the cursor. The result has only the inconsistencies that persisted.
     *
     * @throws ShardException if this shard is unavailable; rows that need another unavailable group are skipped
     */
    AuditBatch auditBatch(Shard shard, AuditCursor cursor) throws ShardException, InterruptedException {
        AuditBatch batch = new AuditBatch(shard, cursor);
        int limit = Math.min(ConsistencyAudit.MAX_BATCH_ROWS, settings.rowsPerSecond());
        while (!batch.cursor.isDone() && batch.rows < limit && batch.stale.size() < MAX_BATCH_STALE) {
            audit.scan(batch, limit - batch.rows);
        }
        // Most suspects were requests in progress, which have finished by now and need not cause a wait.
        recheck(batch, false);
        if (!batch.findings.isEmpty() || !batch.stale.isEmpty()) {
            TimeUnit.NANOSECONDS.sleep(recheckDelay.toNanos());
            recheck(batch, repair);
        }
        if (repair && batch.cursor.isDone()) {
            audit.unlockResolved(batch);
        }
        return batch;
    }

    private void recheck(AuditBatch batch, boolean repairNow) {
        for (Finding finding : drain(batch.findings)) {
            batch.attempt(finding.account().toString(), 1, () -> {
                if (audit.persists(finding)) {
                    (repairNow && audit.repair(finding) ? batch.repaired : batch.findings).add(finding);
                }
            });
        }
        for (StaleMember stale : drain(batch.stale)) {
            batch.attempt(stale.store(), 1, () -> {
                if (audit.persists(stale)) {
                    if (repairNow) {
                        audit.repair(stale);
                    }
                    batch.stale.add(stale);
                }
            });
        }
    }

    private static <T> List<T> drain(List<T> list) {
        List<T> items = List.copyOf(list);
        list.clear();
        return items;
    }

    /** Waits until this thread is within its share of {@code audit.rows-per-second}. */
    void throttle(AuditBatch batch, long startNanos) throws InterruptedException {
        long minNanos = TimeUnit.SECONDS.toNanos(batch.rows) * settings.threads() / settings.rowsPerSecond();
        TimeUnit.NANOSECONDS.sleep(minNanos - (System.nanoTime() - startNanos));
    }
}
