package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.queryList;
import static org.haarbiter.member.store.ShardSql.run;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.member.breaker.Breaker;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.dns.DnsResolver;
import org.haarbiter.member.migration.core.StaleEpochException;
import org.haarbiter.member.ratelimit.CallerContext;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.GroupPool.Step;
import org.haarbiter.member.store.ShardSql.RowMapper;
import org.haarbiter.member.store.ShardSql.Work;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs statements on the shards. Each call must be idempotent: it is retried until the grace period ends, which is
 * longer than a failover. The number of threads that wait for unavailable groups is bounded, so the other groups stay
 * responsive. Thread-safe.
 */
final class ShardExecutor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ShardExecutor.class);

    /**
     * The maximum number of requests that wait for unavailable groups, across all groups. Leaves threads for other
     * requests.
     */
    private static final int MAX_OUTAGE_WAITERS = 110;

    /** The maximum number of unavailable groups with a probe thread; enough for a whole site. */
    private static final int MAX_PROBED_GROUPS = 500;

    /** The maximum number of one caller's requests that are queued for the same slots. */
    private static final int MAX_QUEUED = 80;

    private record QueueKey(Semaphore slots, String caller) {}

    /** The maximum number of concurrent replica reads, across all groups. Further reads go to the primaries. */
    private static final int MAX_REPLICA_READS = 40;

    private static final long LIFETIME_MILLIS = 300_000;

    /**
     * The lifetime of a replica connection, the minimum that HikariCP allows. A lagging replica is removed from the
     * read name, and its connections must close too.
     */
    private static final long REPLICA_LIFETIME_MILLIS = 30_000;

    private static final long PROBE_INTERVAL_MILLIS = 100;
    private static final long RETRY_PAUSE_NANOS = 10_000_000;

    /** How often a queued request checks whether the group has become unresponsive. */
    private static final long SLOT_POLL_MILLIS = 500;

    private final MemberSettings settings;
    private final long graceNanos;
    private final @Nullable CaTrustStore trustStore;
    private final DnsResolver resolver;
    private final RowLockQueue rowLocks;
    private final Map<String, GroupPool> groups = new ConcurrentHashMap<>();

    /** The shards that have passed {@link ShardSchema#checkCurrent}. */
    private final Set<Shard> verifiedShards = ConcurrentHashMap.newKeySet();

    private final ScheduledThreadPoolExecutor housekeeper =
            new ScheduledThreadPoolExecutor(1, DaemonThreads.factory("pool-housekeeper"));
    private final Semaphore outageWaiters = new Semaphore(MAX_OUTAGE_WAITERS);
    private final Map<QueueKey, Semaphore> queues = new ConcurrentHashMap<>();
    private final Semaphore probeSlots = new Semaphore(MAX_PROBED_GROUPS);
    private final Semaphore replicaReads = new Semaphore(MAX_REPLICA_READS);
    private volatile boolean closing;

    ShardExecutor(MemberSettings settings, int graceMillis) throws IOException {
        this.settings = settings;
        this.trustStore = settings.access().ca() == null
                ? null
                : new CaTrustStore(settings.access().ca());
        this.graceNanos = TimeUnit.MILLISECONDS.toNanos(graceMillis);
        this.rowLocks = new RowLockQueue(graceNanos);
        this.resolver = new DnsResolver(settings.access().dns());
    }

    GroupPool group(String name) {
        MemberSettings.Group groupSettings = settings.groups().get(name);
        if (groupSettings == null) {
            throw new IllegalArgumentException("no group " + name);
        }
        return pool(name, groupSettings.writes(), true);
    }

    /** The connection pool for the servers that this name resolves to. */
    private GroupPool pool(String name, HostPort target, boolean primary) {
        return groups.computeIfAbsent(name, key -> {
            HikariConfig pool = new HikariConfig();
            pool.setPoolName(name);
            GroupDataSource source =
                    new GroupDataSource(resolver, target, settings.access().credentials(), trustStore);
            if (primary && !settings.access().masters().isEmpty()) {
                source.followPrimary(
                        settings.access().masters(),
                        settings.access().masterCredentials(),
                        settings.access().clusterPin(),
                        name);
            }
            pool.setDataSource(source);
            pool.setTransactionIsolation("TRANSACTION_READ_COMMITTED");
            pool.setMaximumPoolSize(settings.access().connections());
            // Keep no idle connections: with 1,000 groups, each service instance would hold 1,000.
            pool.setMinimumIdle(0);
            pool.setConnectionTimeout(1_000);
            pool.setValidationTimeout(500);
            // Shorter than the server's wait_timeout; see GroupDataSource.
            pool.setIdleTimeout(20_000);
            pool.setMaxLifetime(primary ? LIFETIME_MILLIS : REPLICA_LIFETIME_MILLIS);
            pool.setInitializationFailTimeout(-1);
            pool.setScheduledExecutor(housekeeper);
            pool.setExceptionOverrideClassName(ReadOnlyEvictionPolicy.class.getName());
            return new GroupPool(
                    new HikariDataSource(pool), source, settings.access().connections());
        });
    }

    /**
     * Runs one transaction. Its first statements {@link ShardSql#BEGIN begin} it, since a separate statement would cost
     * one more round trip.
     */
    <T> T execute(Shard shard, Work<T> work) throws ShardException {
        return execute(shard, Step.FIRST, true, work);
    }

    /** Runs one statement, or several that need no transaction. */
    <T> T autoCommit(Shard shard, Work<T> work) throws ShardException {
        return execute(shard, Step.FIRST, false, work);
    }

    <T> T execute(Shard shard, Step step, boolean transaction, Work<T> work) throws ShardException {
        return rowLocks.retry(() -> executeUnlessLocked(shard, step, transaction, work));
    }

    /**
     * Runs work that writes the rows of one member or account. It uses at most one connection for them, however many
     * requests arrive while they are locked.
     *
     * @param key the member's ID, or the account
     */
    <T> T write(Shard shard, Object key, Step step, boolean transaction, Work<T> work) throws ShardException {
        return rowLocks.serialize(shard.group(), key, () -> executeUnlessLocked(shard, step, transaction, work));
    }

    /**
     * Fails at the first lock conflict. For an unusable schema, the exception's cause is a {@link SettingsException}.
     */
    <T> T executeUnlessLocked(Shard shard, Step step, boolean transaction, Work<T> work) throws ShardException {
        try {
            return execute(shard.group(), step, transaction, connection -> {
                if (!verifiedShards.contains(shard)) {
                    ShardSchema.checkCurrent(
                            connection, shard, settings.shards().describeBuckets(shard), settings.migration() != null);
                    verifiedShards.add(shard);
                }
                try {
                    return work.run(connection);
                } catch (SQLException e) {
                    if (e.getErrorCode() == ShardSql.ER_BAD_FIELD) {
                        // See MigrationShards.fenceDirectWrites. Without a migration section, the retry rejects the
                        // shard.
                        verifiedShards.remove(shard);
                        if (settings.migration() != null) {
                            throw new StaleEpochException("shard " + shard, e);
                        }
                    }
                    throw e;
                }
            });
        } catch (SettingsException e) {
            group(shard.group()).onResponse();
            throw new ShardException(shard.group(), false, String.valueOf(e.getMessage()), e);
        }
    }

    <T> T withoutSchemaCheck(Shard shard, Work<T> work) throws ShardException {
        return execute(shard.group(), Step.FIRST, false, work);
    }

    private <T> T execute(String name, Step step, boolean transaction, Work<T> work) throws ShardException {
        GroupPool group = group(name);
        Semaphore slots = group.slots(step);
        long deadline = System.nanoTime() + graceNanos;
        boolean waitsForOutage = group.isUnresponsive();
        // Once one request has exhausted the grace period, the others fail fast.
        boolean down = waitsForOutage && group.isUnresponsive(graceNanos) && group.hasPendingRequest();
        if (down || (waitsForOutage && !outageWaiters.tryAcquire())) {
            throw new ShardException(name, false, "group " + name + " is not responding", null);
        }
        boolean acquired = false;
        try {
            acquired = acquireSlot(group, slots, waitsForOutage, deadline);
            if (!acquired) {
                throw new ShardException(name, false, "group " + name + " is overloaded", null);
            }
            group.onRequest();
            boolean unknown = false;
            while (true) {
                try {
                    T result = group.executeOnce(name, transaction, work);
                    group.onResponse();
                    return result;
                } catch (ShardException e) {
                    unknown |= e.outcomeUnknown();
                    if (e.getCause() instanceof SQLException cause
                            && ShardSql.LOCK_ERRORS.contains(cause.getErrorCode())) {
                        // The group has responded, and the request must not keep its slot while it waits.
                        group.onResponse();
                        throw ShardException.lockConflict(name, unknown, String.valueOf(e.getMessage()), cause);
                    }
                    waitsForOutage = waitsForOutage || outageWaiters.tryAcquire();
                    if (closing || !waitsForOutage || System.nanoTime() >= deadline) {
                        probeIfDown(name, group);
                        throw new ShardException(name, unknown, String.valueOf(e.getMessage()), e.getCause());
                    }
                    LockSupport.parkNanos(RETRY_PAUSE_NANOS);
                }
            }
        } finally {
            if (acquired) {
                slots.release();
            }
            if (waitsForOutage) {
                outageWaiters.release();
            }
        }
    }

    /**
     * Starts a thread that probes an unavailable group. Beyond {@link #MAX_PROBED_GROUPS} groups, only a request can
     * detect recovery.
     */
    private void probeIfDown(String name, GroupPool group) {
        if (!group.isUnresponsive(graceNanos) || !group.isUnresponsive() || !probeSlots.tryAcquire()) {
            return;
        }
        if (!group.probing.compareAndSet(false, true)) {
            probeSlots.release();
            return;
        }
        DaemonThreads.create("probe-" + name, () -> {
                    try {
                        while (!closing && group.isUnresponsive() && !probe(name, group)) {
                            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(PROBE_INTERVAL_MILLIS));
                        }
                    } finally {
                        group.probing.set(false);
                        probeSlots.release();
                    }
                })
                .start();
    }

    private static boolean probe(String name, GroupPool group) {
        try {
            Object _ = group.executeOnce(name, false, connection -> {
                run(connection, "DO 0");
                return name;
            });
            group.onResponse();
            return true;
        } catch (ShardException e) {
            LOG.debug("group {} is still unavailable", name, e);
            return false;
        }
    }

    /**
     * Waits for a slot in a busy group, and returns whether it was acquired.
     *
     * @param waitsForOutage whether the request already counts as waiting for an unavailable group
     */
    private boolean acquireSlot(GroupPool group, Semaphore slots, boolean waitsForOutage, long deadlineNanos) {
        // tryAcquire() alone ignores fairness, so a flood would overtake the queued requests.
        if (!slots.hasQueuedThreads() && slots.tryAcquire()) {
            return true;
        }
        Semaphore queue = queues.computeIfAbsent(
                new QueueKey(slots, CallerContext.current().name()), key -> new Semaphore(MAX_QUEUED));
        if (!queue.tryAcquire()) {
            return false;
        }
        boolean counted = false;
        try {
            while (System.nanoTime() - deadlineNanos < 0) {
                if (slots.tryAcquire(SLOT_POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                    return true;
                }
                if (!waitsForOutage && !counted && group.isUnresponsive()) {
                    counted = outageWaiters.tryAcquire();
                    if (!counted) {
                        return false;
                    }
                }
            }
            return false;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        } finally {
            queue.release();
            if (counted) {
                outageWaiters.release();
            }
        }
    }

    /** Runs statements that need no transaction, and returns the first one's update count. */
    int update(Shard shard, String sql, Object... values) throws ShardException {
        return autoCommit(shard, connection -> ShardSql.update(connection, shard, sql, values));
    }

    <T> List<T> query(Shard shard, RowMapper<T> mapper, String sql, Object... values) throws ShardException {
        return autoCommit(shard, connection -> queryList(connection, shard, mapper, sql, values));
    }

    /** The pool for the local replicas of a group that has the setting {@code reads}. */
    GroupPool replicas(String name) {
        HostPort reads = Objects.requireNonNull(settings.groups().get(name)).reads();
        return pool(name + " (replicas)", Objects.requireNonNull(reads), false);
    }

    /** Makes one attempt on a local replica. Returns null if the replicas are busy or unresponsive. */
    <T> @Nullable T queryReplica(Shard shard, Breaker breaker, Work<T> work) throws ShardException {
        GroupPool replicas = replicas(shard.group());
        Semaphore slots = replicas.slots(Step.FIRST);
        // While the replicas are unresponsive, one request waits for them and all others go to the primary.
        if (replicas.isStalled() || !replicaReads.tryAcquire()) {
            return null;
        }
        boolean acquired = slots.tryAcquire();
        try {
            if (!acquired) {
                return null;
            }
            return breaker.record(() -> replicas.attempt(shard.group(), work));
        } finally {
            if (acquired) {
                slots.release();
            }
            replicaReads.release();
        }
    }

    @Override
    public void close() {
        closing = true;
        groups.values().forEach(GroupPool::close);
        housekeeper.shutdownNow();
    }
}
