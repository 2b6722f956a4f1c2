package org.haarbiter.member.jobs;

import io.prometheus.client.Counter;
import io.prometheus.client.Gauge;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.AuditProgressStore.Progress;
import org.haarbiter.member.store.AuditStore;
import org.haarbiter.member.store.ShardStore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the audit passes that have been started. All service instances share the work: a thread leases a shard's next
 * batch, checks it, saves the position in that shard, and moves on to the next shard. Thread-safe.
 */
final class AuditWorker implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AuditWorker.class);
    private static final Gauge FINDINGS = Gauge.build(
                    "member_audit_findings", "The unresolved findings of audits, in all shards.")
            .labelNames("kind")
            .register();
    private static final Gauge OVERDUE = Gauge.build(
                    "member_audit_overdue_shards", "The shards whose audit has not finished for two intervals.")
            .register();
    private static final Gauge SKIPPED = Gauge.build(
                    "member_audit_skipped_rows",
                    "The rows that the shards' latest audits skipped because a group or derived store was unavailable.")
            .register();
    private static final Counter ROWS = Counter.build(
                    "member_audit_rows_total", "The rows that this instance has audited.")
            .register();
    private static final List<String> KINDS = Stream.concat(
                    Stream.of(AuditStore.DUPLICATE_BINDING),
                    Stream.of(Anomaly.Kind.values()).map(Anomaly.Kind::label))
            .toList();

    /** How often an idle shard is read, for a new pass and for the metrics. */
    private static final long POLL_MILLIS = 60_000;

    private static final long RETRY_MILLIS = 10_000;

    private record ShardStatus(long finishedNanos, long skippedRows, Map<String, Long> findings) {}

    private final ShardStore shards;
    private final ShardAuditor auditor;
    private final Duration interval;

    /** Has one task for each shard. */
    private final ScheduledThreadPoolExecutor threads;

    /** The last known status of each shard. Guarded by this. */
    private final Map<Shard, ShardStatus> statuses = new HashMap<>();

    /**
     * Does nothing before {@link #start}.
     *
     * @param interval the time between the starts of two audits of a shard
     */
    AuditWorker(MemberSettings settings, ShardStore shards, ShardAuditor auditor, Duration interval) {
        this.shards = shards;
        this.auditor = auditor;
        this.interval = interval;
        // Tasks are rejected only after close.
        this.threads = new ScheduledThreadPoolExecutor(
                settings.audit().threads(), DaemonThreads.factory("audit"), new ThreadPoolExecutor.DiscardPolicy());
        for (Shard shard : settings.shards().shards()) {
            statuses.put(shard, new ShardStatus(System.nanoTime(), 0, Map.of()));
        }
    }

    /** Starts the audits, or resumes them. */
    synchronized void start() {
        updateMetrics();
        statuses.keySet().forEach(shard -> threads.execute(() -> run(shard)));
    }

    private void run(Shard shard) {
        long delayMillis = RETRY_MILLIS;
        try {
            delayMillis = Math.min(POLL_MILLIS, advance(shard));
        } catch (ShardException e) {
            LOG.info("cannot audit {}; will retry: {}", shard, e.getMessage());
        } catch (RuntimeException e) {
            LOG.error("the audit of {} failed; will retry", shard, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return;
        }
        updateMetrics();
        var _ = threads.schedule(() -> run(shard), delayMillis, TimeUnit.MILLISECONDS);
    }

    /** Takes the shard's next step if it is due, and returns the milliseconds until the following one. */
    private long advance(Shard shard) throws ShardException, InterruptedException {
        Progress progress = shards.auditProgress().read(shard);
        ShardStatus status = new ShardStatus(
                System.nanoTime() - TimeUnit.MILLISECONDS.toNanos(progress.finishedMillisAgo()),
                progress.skippedRows(),
                shards.audit().countUnresolved(shard));
        synchronized (this) {
            statuses.put(shard, status);
        }
        boolean done = progress.cursor().isDone();
        long waitMillis = done ? interval.toMillis() / 4 : progress.leaseMillis();
        if (waitMillis > 0) {
            return waitMillis;
        }
        if (shards.auditProgress().lease(shard, progress)) {
            long startNanos = System.nanoTime();
            AuditBatch batch = auditor.auditBatch(shard, progress.cursor());
            record(batch);
            shards.auditProgress().save(shard, progress, batch.cursor, batch.skippedRows);
            auditor.throttle(batch, startNanos);
        }
        return 0;
    }

    private void record(AuditBatch batch) throws ShardException {
        Shard shard = batch.shard;
        ROWS.inc(batch.rows);
        batch.findings.forEach(finding -> LOG.error("{}: the account is locked until 'member repair'", finding));
        batch.failures.forEach((name, e) -> LOG.warn("the audit of {} skipped {}: {}", shard, name, ErrorText.of(e)));
        if (!batch.repaired.isEmpty() || !batch.stale.isEmpty()) {
            LOG.warn(
                    "the audit of {} repaired {} accounts, and {} stale members in derived stores",
                    shard,
                    batch.repaired.size(),
                    batch.stale.size());
        }
        for (Anomaly item : batch.anomalies) {
            shards.audit()
                    .recordFinding(shard, item.kind().label(), item.account(), item.member(), false, item.message());
        }
        if (batch.cursor.isDone()) {
            shards.audit().purge(shard);
        }
    }

    private synchronized void updateMetrics() {
        long now = System.nanoTime();
        OVERDUE.set(sum(status -> now - status.finishedNanos() > 2 * interval.toNanos() ? 1 : 0));
        SKIPPED.set(sum(ShardStatus::skippedRows));
        KINDS.forEach(kind ->
                FINDINGS.labels(kind).set(sum(status -> status.findings().getOrDefault(kind, 0L))));
    }

    private double sum(ToLongFunction<ShardStatus> value) {
        return (double) statuses.values().stream().mapToLong(value).sum();
    }

    /** Stops without waiting. Another instance repeats an interrupted batch when its lease has expired. */
    @Override
    public void close() {
        threads.shutdownNow();
    }
}
