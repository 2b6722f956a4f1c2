package org.haarbiter.agent.engine.mysql.prepare;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.disk.FlushTimer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Measures one server's commit rate and flush time for a {@link CommitCost}. Not thread-safe. */
public final class CommitCostMeter {
    private static final Logger LOG = LoggerFactory.getLogger(CommitCostMeter.class);
    private static final long MIN_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** At a lower rate, only a flush of over 30 ms could be expensive, so the disk is left alone. */
    private static final double IDLE_COMMITS_PER_SECOND = 5;

    private static final String COUNTERS_SQL = "SHOW GLOBAL STATUS WHERE Variable_name IN"
            + " ('Uptime','Binlog_cache_use','Handler_commit','Com_insert','Com_update','Com_delete','Com_replace')";

    /** Nearly all "miscellaneous" operations on the redo log are flushes. The timer counts picoseconds. */
    private static final String FLUSH_TIME_SQL = "SELECT AVG_TIMER_MISC"
            + " FROM performance_schema.file_summary_by_event_name"
            + " WHERE EVENT_NAME = 'wait/io/file/innodb/innodb_log_file' AND COUNT_MISC >= 100 AND AVG_TIMER_MISC > 0";

    private record Sample(long commits, long nanos) {}

    private final @Nullable Path dataDirectory;
    private @Nullable Sample previous;
    private @Nullable Double flushMillis;
    private double peakRate;

    /**
     * Creates a meter.
     *
     * @param dataDirectory null for a remote server, whose flush time only its performance schema can tell
     */
    public CommitCostMeter(@Nullable Path dataDirectory) {
        this.dataDirectory = dataDirectory;
    }

    /**
     * The warning if the adoption of this server would slow commits; otherwise null. Measures only a primary whose
     * changes add a flush, and uses the highest rate so far: the mean since the server's start, or that between two
     * calls. The first such call pauses for half a second, which does not count against the deadline.
     */
    public @Nullable Problem check(
            SqlServerState server, List<ServerChange> changes, MysqlConnection session, Deadline deadline)
            throws MysqlException {
        if (server.isReplica()) {
            return checkReplica(server);
        }
        if (CommitCost.addedFlushes(changes) == 0) {
            return null;
        }
        if (previous == null) {
            sample(server, session, deadline);
            LockSupport.parkNanos(MIN_INTERVAL_NANOS);
            return check(server, changes, session, deadline.plus(Duration.ofNanos(MIN_INTERVAL_NANOS)));
        }
        sample(server, session, deadline);
        if (flushMillis == null && peakRate > IDLE_COMMITS_PER_SECOND) {
            flushMillis = dataDirectory == null ? queryFlushMillis(session, deadline) : timeFlush(dataDirectory);
        }
        return new CommitCost(changes, peakRate, flushMillis).problem();
    }

    /** A replica's commit rate does not show the primary's, because the flushes of its relay log limit it. */
    private static @Nullable Problem checkReplica(SqlServerState server) {
        if (!server.variable("sync_relay_log").equals("1") || server.isOn(server.semiSync("replica_enabled"))) {
            return null;
        }
        return Problem.warning(
                ProblemCode.ADOPTION_SLOWS_COMMITS,
                "This replica has sync_relay_log=1, so it flushes after every event. After the adoption, commits"
                        + " wait for that: with 1 ms for a flush, the group gets fewer than 200 commits a second.",
                "Set sync_relay_log=10000, unless the group must survive a power loss of all hosts without its"
                        + " primary's disk.");
    }

    private void sample(SqlServerState server, MysqlConnection session, Deadline deadline) throws MysqlException {
        QueryResult status = session.run(COUNTERS_SQL, deadline).get(0);
        // Without a binary log, nothing counts just the commits that write. Both of these numbers are too high.
        long statements = Stream.of("Com_insert", "Com_update", "Com_delete", "Com_replace")
                .mapToLong(name -> status.number(name, 0))
                .sum();
        long commits = server.isOn("log_bin")
                ? status.number("Binlog_cache_use", 0)
                : Math.min(statements, status.number("Handler_commit", 0));
        Sample current = new Sample(commits, System.nanoTime());
        if (previous == null) {
            peakRate = commits / (status.number("Uptime", 0) + 1.0);
            previous = current;
        } else if (current.nanos() - previous.nanos() >= MIN_INTERVAL_NANOS) {
            peakRate = Math.max(peakRate, (commits - previous.commits()) * 1e9 / (current.nanos() - previous.nanos()));
            previous = current;
        }
    }

    private static @Nullable Double timeFlush(Path directory) {
        try {
            return FlushTimer.medianMillis(directory);
        } catch (IOException e) {
            // DISK_NOT_MONITORED reports this, and the warning says that its flush time is assumed.
            LOG.debug("cannot time a flush in {}", directory, e);
            return null;
        }
    }

    private static @Nullable Double queryFlushMillis(MysqlConnection session, Deadline deadline) throws MysqlException {
        try {
            QueryResult timer = session.run(FLUSH_TIME_SQL, deadline).get(0);
            return timer.isEmpty() ? null : Double.valueOf(timer.number(0, "AVG_TIMER_MISC", 0) / 1e9);
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.REJECTED) {
                throw e;
            }
            LOG.debug("the account cannot read the flush time", e);
            return null;
        }
    }
}
