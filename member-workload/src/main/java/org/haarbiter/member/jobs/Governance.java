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
import org.haarbiter.member.Threads;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.jobs.Audit.Finding;
import org.haarbiter.member.jobs.Audit.Kind;
import org.haarbiter.member.jobs.Remarks.Remark;
import org.haarbiter.member.store.Shards;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Audits all shards and copies from time to time, and mends the faults that the members' shards can decide. One instance of the
 * service audits for all; when it dies, another instance goes on within half a minute. One thread, its own.
 */
public final class Governance implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Governance.class);
    private static final Gauge FOUND = Gauge.build(
                    "member_audit_findings", "What the last audit of this instance found, and couldn't mend.")
            .labelNames("kind")
            .register();
    private static final Duration AGAIN = Duration.ofMinutes(5);
    private static final Duration BEAT = Duration.ofSeconds(5);

    private final Audit audit;
    private final Remarks remarks;
    private final DataSource source;
    private final Scheduler scheduler;
    private final Thread starter = Threads.daemon("audits", this::startOnceAnswered);

    /**
     * Does nothing before {@link #start}.
     *
     * @param everySeconds the time between the end of an audit and the beginning of the next
     */
    public Governance(Shards shards, Audit audit, Remarks remarks, int everySeconds) {
        this.audit = audit;
        this.remarks = remarks;
        RecurringTask<Void> task = Tasks.recurring("audit", FixedDelay.ofSeconds(everySeconds))
                .onFailure(new FailureHandler.OnFailureRetryLater<>(AGAIN))
                .execute((instance, context) -> run());
        Shards.Home home = shards.home();
        this.source = home.source();
        // Its own beats are rare: a dead instance would be noticed after half an hour.
        this.scheduler = Scheduler.create(source)
                .startTasks(task)
                .tableName(home.schema() + ".job")
                // It would ask the server what it is, and take it for another where that doesn't answer at once.
                .jdbcCustomization(new MySQL8JdbcCustomization(false))
                // Its own name is the host's: two instances there would look like one.
                .schedulerName(new SchedulerName.Fixed(UUID.randomUUID().toString()))
                .threads(1)
                .pollingInterval(BEAT)
                .heartbeatInterval(BEAT)
                .missedHeartbeatsLimit(4)
                // An audit that is broken off is begun again by another instance.
                .shutdownMaxWait(Duration.ofSeconds(1))
                .registerShutdownHook()
                .build();
    }

    /** Starts the audits, once the first group answers. The scheduler writes down its tasks only when it starts. */
    public void start() {
        starter.start();
    }

    private void startOnceAnswered() {
        while (!answers()) {
            if (Thread.currentThread().isInterrupted()) {
                return;
            }
            LockSupport.parkNanos(BEAT.toNanos());
        }
        scheduler.start();
    }

    /** Whether the first group answers. Leaves a connection in the pool, so that the scheduler finds one. */
    private boolean answers() {
        try (Connection connection = source.getConnection()) {
            return connection.isValid(1);
        } catch (SQLException e) {
            LOG.info("audits begin later: {}", e.getMessage());
            return false;
        }
    }

    private void run() {
        try {
            List<Finding> first = audit.run();
            audit.unlockAllBut(first);
            Map<String, Integer> left = new TreeMap<>();
            for (Kind kind : Kind.values()) {
                left.put(kind.word(), 0);
            }
            if (!first.isEmpty()) {
                LockSupport.parkNanos(
                        Duration.ofSeconds(Audit.SECOND_LOOK_SECONDS).toNanos());
            }
            for (Finding finding : first) {
                if (audit.lasts(finding) && !audit.repair(finding)) {
                    LOG.error(
                            "{}: member {} and another one may both believe that {} is theirs",
                            finding.kind().word(),
                            finding.member(),
                            finding.account());
                    left.merge(finding.kind().word(), 1, Integer::sum);
                }
            }
            List<Remark> reported = remarks.find();
            remarks.record(reported);
            for (Remarks.Kind kind : Remarks.Kind.values()) {
                left.put(kind.word(), 0);
            }
            reported.forEach(one -> left.merge(one.kind().word(), 1, Integer::sum));
            left.forEach((kind, count) -> FOUND.labels(kind).set(count));
            // Last, so that a copy which is down doesn't keep the accounts from being looked at.
            // A request that is under way looks the same; to put the newest version again harms nobody.
            AtomicInteger stale = new AtomicInteger();
            audit.stale(one -> {
                audit.repair(one);
                return stale.incrementAndGet() > 0;
            });
            LOG.info(
                    "audit: {} accounts and {} copies of members looked wrong; left as they are: {}",
                    first.size(),
                    stale.get(),
                    left);
        } catch (ShardException | CopyException e) {
            // The scheduler says it, counts it, and begins again at the next time.
            throw new IllegalStateException("the audit ends early: " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        starter.interrupt();
        scheduler.stop();
    }
}
