package org.haarbiter.member.jobs;

import com.github.kagkarlsson.scheduler.Scheduler;
import com.github.kagkarlsson.scheduler.SchedulerName;
import com.github.kagkarlsson.scheduler.jdbc.MySQL8JdbcCustomization;
import com.github.kagkarlsson.scheduler.task.FailureHandler;
import com.github.kagkarlsson.scheduler.task.helper.RecurringTask;
import com.github.kagkarlsson.scheduler.task.helper.Tasks;
import com.github.kagkarlsson.scheduler.task.schedule.FixedDelay;
import io.prometheus.client.Gauge;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import javax.sql.DataSource;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.jobs.AnomalyReport.Anomaly;
import org.haarbiter.member.jobs.ConsistencyAudit.Finding;
import org.haarbiter.member.jobs.ConsistencyAudit.Kind;
import org.haarbiter.member.store.ShardStore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Periodically audits all shards and derived stores, and repairs inconsistencies from the members' shards. One service
 * instance audits for all; if it dies, another takes over within 30 seconds. Runs on its own thread.
 */
public final class AuditScheduler implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AuditScheduler.class);
    private static final Gauge FINDINGS = Gauge.build(
                    "member_audit_findings", "The unresolved findings of this instance's last audit.")
            .labelNames("kind")
            .register();
    private static final Duration RETRY_DELAY = Duration.ofMinutes(5);
    private static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(5);

    private final ConsistencyAudit audit;
    private final AnomalyReport anomalyReport;
    private final DataSource dataSource;
    private final Scheduler scheduler;
    private final Thread starter = DaemonThreads.create("audits", this::startWhenReachable);

    /**
     * Does nothing before {@link #start}.
     *
     * @param intervalSeconds the time between the end of an audit and the beginning of the next
     */
    public AuditScheduler(ShardStore shards, ConsistencyAudit audit, AnomalyReport anomalyReport, int intervalSeconds) {
        this.audit = audit;
        this.anomalyReport = anomalyReport;
        RecurringTask<Void> task = Tasks.recurring("audit", FixedDelay.ofSeconds(intervalSeconds))
                .onFailure(new FailureHandler.OnFailureRetryLater<>(RETRY_DELAY))
                .execute((instance, context) -> run());
        ShardStore.MetadataShard metadata = shards.metadataShard();
        this.dataSource = metadata.source();
        // With the default heartbeat interval, detecting a dead instance would take half an hour.
        this.scheduler = Scheduler.create(dataSource)
                .startTasks(task)
                .tableName(metadata.schema() + ".job")
                // Autodetection would pick the wrong database type if the server does not respond immediately.
                .jdbcCustomization(new MySQL8JdbcCustomization(false))
                // The default is the host name, which two instances on one host would share.
                .schedulerName(new SchedulerName.Fixed(UUID.randomUUID().toString()))
                .threads(1)
                .pollingInterval(HEARTBEAT_INTERVAL)
                .heartbeatInterval(HEARTBEAT_INTERVAL)
                .missedHeartbeatsLimit(4)
                // Another instance restarts an interrupted audit.
                .shutdownMaxWait(Duration.ofSeconds(1))
                .registerShutdownHook()
                .build();
    }

    /** Starts the audits once the first group responds, because the scheduler registers its tasks only at startup. */
    public void start() {
        starter.start();
    }

    private void startWhenReachable() {
        while (!isReachable()) {
            if (Thread.currentThread().isInterrupted()) {
                return;
            }
            LockSupport.parkNanos(HEARTBEAT_INTERVAL.toNanos());
        }
        scheduler.start();
    }

    /** Whether the first group responds. Leaves a connection in the pool for the scheduler. */
    private boolean isReachable() {
        try (Connection connection = dataSource.getConnection()) {
            return connection.isValid(1);
        } catch (SQLException e) {
            LOG.info("cannot start audits yet: {}", e.getMessage());
            return false;
        }
    }

    private void run() {
        try {
            List<Finding> findings = audit.run();
            audit.unlockAllExcept(findings);
            Map<String, Integer> unresolved = new TreeMap<>();
            for (Kind kind : Kind.values()) {
                unresolved.put(kind.label(), 0);
            }
            if (!findings.isEmpty()) {
                LockSupport.parkNanos(Duration.ofSeconds(ConsistencyAudit.RECHECK_DELAY_SECONDS)
                        .toNanos());
            }
            for (Finding finding : findings) {
                if (audit.persists(finding) && !audit.repair(finding)) {
                    LOG.error(
                            "{}: member {} and another member may both be bound to {}",
                            finding.kind().label(),
                            finding.member(),
                            finding.account());
                    unresolved.merge(finding.kind().label(), 1, Integer::sum);
                }
            }
            List<Anomaly> anomalies = anomalyReport.find();
            anomalyReport.record(anomalies);
            for (AnomalyReport.Kind kind : AnomalyReport.Kind.values()) {
                unresolved.put(kind.label(), 0);
            }
            anomalies.forEach(item -> unresolved.merge(item.kind().label(), 1, Integer::sum));
            unresolved.forEach((kind, count) -> FINDINGS.labels(kind).set(count));
            // Last, so that an unavailable derived store does not block the account audit. Requests in progress also
            // look stale, but rewriting the latest version is harmless.
            AtomicInteger stale = new AtomicInteger();
            audit.findStale(item -> {
                audit.repair(item);
                return stale.incrementAndGet() > 0;
            });
            LOG.info(
                    "audit: found {} inconsistent accounts and {} stale members in derived stores; unresolved: {}",
                    findings.size(),
                    stale.get(),
                    unresolved);
        } catch (ShardException | DerivedStoreException e) {
            // The scheduler logs and counts the failure, and retries later.
            throw new IllegalStateException("the audit was aborted: " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        starter.interrupt();
        scheduler.stop();
    }
}
