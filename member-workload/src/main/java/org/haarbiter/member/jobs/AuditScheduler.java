package org.haarbiter.member.jobs;

import com.github.kagkarlsson.scheduler.Scheduler;
import com.github.kagkarlsson.scheduler.SchedulerName;
import com.github.kagkarlsson.scheduler.jdbc.MySQL8JdbcCustomization;
import com.github.kagkarlsson.scheduler.task.helper.RecurringTask;
import com.github.kagkarlsson.scheduler.task.helper.Tasks;
import com.github.kagkarlsson.scheduler.task.schedule.FixedDelay;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardStore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts each shard's audit pass when it is due, and runs this instance's {@link AuditWorker}. The job that starts
 * passes runs on one instance at a time. It is scheduled in two groups, so that it does not depend on either.
 */
public final class AuditScheduler implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AuditScheduler.class);
    private static final int SCHEDULER_GROUPS = 2;

    /** Shorter than the usual interval, so that a shard that was unavailable or busy does not miss a whole pass. */
    private static final long MAX_TRIGGER_MILLIS = 600_000;

    private static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(5);

    private final List<Shard> allShards;
    private final ShardStore shards;
    private final Duration interval;
    private final AuditWorker worker;
    private final List<Scheduler> schedulers = new ArrayList<>();
    private final List<Thread> starters = new ArrayList<>();

    /**
     * Does nothing before {@link #start}.
     *
     * @param interval the time between the starts of two passes over a shard; at least a second
     */
    public AuditScheduler(MemberSettings settings, ShardStore shards, ShardAuditor auditor, Duration interval) {
        this.allShards = settings.shards().shards();
        this.shards = shards;
        this.interval = interval;
        this.worker = new AuditWorker(settings, shards, auditor, interval);
        Set<String> groups = new HashSet<>();
        for (Shard shard : allShards) {
            if (groups.size() < SCHEDULER_GROUPS && groups.add(shard.group())) {
                Scheduler scheduler = createScheduler(shard);
                schedulers.add(scheduler);
                starters.add(DaemonThreads.create("audit-starter", () -> startWhenReachable(shard, scheduler)));
            }
        }
    }

    private Scheduler createScheduler(Shard shard) {
        long triggerMillis = Math.min(MAX_TRIGGER_MILLIS, interval.toMillis() / 4);
        RecurringTask<Void> task = Tasks.recurring("audit", FixedDelay.ofMillis(triggerMillis))
                .execute((instance, context) -> startDuePasses());
        // With the default heartbeat interval, detecting a dead instance would take half an hour.
        return Scheduler.create(shards.dataSource(shard))
                .startTasks(task)
                .tableName(shard.schema() + ".job")
                // Autodetection would pick the wrong database type if the server does not respond immediately.
                .jdbcCustomization(new MySQL8JdbcCustomization(true))
                // The default is the host name, which two instances on one host would share.
                .schedulerName(new SchedulerName.Fixed(UUID.randomUUID().toString()))
                .threads(1)
                .pollingInterval(Duration.ofMillis(Math.min(triggerMillis, HEARTBEAT_INTERVAL.toMillis())))
                .heartbeatInterval(HEARTBEAT_INTERVAL)
                .missedHeartbeatsLimit(4)
                // Another instance repeats an interrupted job.
                .shutdownMaxWait(Duration.ofSeconds(1))
                .build();
    }

    /** Starts the schedule, and resumes unfinished passes. */
    public void start() {
        worker.start();
        starters.forEach(Thread::start);
    }

    /** Waits for the group, because a scheduler registers its tasks only at startup. */
    private void startWhenReachable(Shard shard, Scheduler scheduler) {
        while (!isReachable(shard)) {
            if (Thread.currentThread().isInterrupted()) {
                return;
            }
            LockSupport.parkNanos(HEARTBEAT_INTERVAL.toNanos());
        }
        scheduler.start();
    }

    /** Whether the shard responds and has its tables. Leaves a connection in the pool for the scheduler. */
    private boolean isReachable(Shard shard) {
        try {
            shards.ping(shard);
            return true;
        } catch (ShardException e) {
            LOG.info("cannot start an audit scheduler yet: {}", e.getMessage());
            return false;
        }
    }

    private void startDuePasses() {
        for (Shard shard : allShards) {
            if (Thread.currentThread().isInterrupted()) {
                return;
            }
            try {
                shards.auditProgress().restartIfDue(shard, interval);
            } catch (ShardException e) {
                LOG.info("cannot schedule the audit of {}; will retry: {}", shard, e.getMessage());
            }
        }
    }

    @Override
    public void close() {
        worker.close();
        starters.forEach(Thread::interrupt);
        schedulers.forEach(Scheduler::stop);
    }
}
