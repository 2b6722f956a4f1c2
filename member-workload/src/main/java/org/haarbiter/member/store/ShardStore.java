package org.haarbiter.member.store;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import javax.sql.DataSource;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.Threads;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Owner;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.Bindings.TokenState;
import org.haarbiter.member.core.Bindings.UnbindResponse;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.dns.DnsResolver;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The shards' transactions. Each can be repeated, and is retried for as long as the settings' patience lasts; a failover takes
 * less time. For any thread.
 */
public final class ShardStore implements Bindings.Steps, AutoCloseable {
    /** The number of days for which an account's former members are kept. */
    public static final int FORMER_RETENTION_DAYS = 30;

    private static final Logger LOG = LoggerFactory.getLogger(ShardStore.class);
    private static final int ER_DUP_ENTRY = 1062;
    private static final int BOUND = 1;
    private static final int VOID = 0;
    private static final int PAGE_SIZE = 1_000;
    private static final int UNBOUND = 2;
    private static final int UNBIND_REQUESTED = 3;

    /**
     * The most requests that wait for groups which are away, of all groups together. So the service has threads left for other
     * requests.
     */
    private static final int MAX_OUTAGE_WAITERS = 110;

    /** The most groups that are away and have a thread waiting for them: enough for a whole site. */
    private static final int MAX_PROBED_GROUPS = 500;

    /** The most requests that wait for their turn. */
    private static final int MAX_QUEUED = 80;

    /** The most simultaneous reads at replicas, of all groups together. Further reads go to the primaries. */
    private static final int MAX_REPLICA_READS = 40;

    private static final long LIFETIME_MILLIS = 300_000;

    /**
     * The lifetime of a connection to a replica. A replica that lags leaves the read name, and its connections must go, too. HikariCP
     * accepts no shorter time.
     */
    private static final long REPLICA_LIFETIME_MILLIS = 30_000;

    /** The silence after which a group may be away: no request then begins to wait for it. */
    private static final long UNRESPONSIVE_NANOS = 500_000_000;

    private static final long PROBE_INTERVAL_MILLIS = 100;
    private static final long RETRY_PAUSE_NANOS = 10_000_000;

    /** The interval at which a request that waits for its turn checks whether the group has fallen silent. */
    private static final long SLOT_POLL_MILLIS = 500;

    /** The time for which changes that nobody waits for are gathered. Many changes in one transaction cost little more than one. */
    private static final long FLUSH_INTERVAL_NANOS = 1_000_000_000;

    private static final int MAX_DEFERRED = 10_000;
    private static final int BATCH_SIZE = 500;

    /** The value for a locked account in the column {@code settled} of {@code owner}. */
    private static final int LOCKED = 2;

    private static final String SELECT_LOCKED =
            "SELECT platform, account, member_id, token FROM {}.owner WHERE settled=" + LOCKED;
    private static final String BEGIN = "START TRANSACTION";
    private static final String LOCK_MEMBER = BEGIN + ";SELECT version FROM {}.member WHERE member_id=? FOR UPDATE";

    /** A row of {@code binding} or {@code owner}. */
    public record BindingRow(Account account, long member, String token) {}

    /** A member at one of its versions. */
    public record MemberVersion(long member, long version) {}

    /**
     * The step of a request, which needs two shards. A request that has begun in one shard doesn't queue behind new requests in the
     * other.
     */
    private enum Step {
        FIRST,
        NEXT
    }

    private static final class GroupPool {
        private final HikariDataSource pool;
        private final GroupDataSource source;

        /** The connections with a transaction under way. */
        private final Set<Connection> busy = ConcurrentHashMap.newKeySet();

        /** The permits of each step: one for each transaction under way, which has a connection. */
        private final Map<Step, Semaphore> slots = new EnumMap<>(Step.class);

        private final int slotsPerStep;

        /** When the first request began that came after the last answer; 0 for none. */
        private volatile long pendingSinceNanos;

        /** True while a thread of its own probes the group until it answers. */
        private final AtomicBoolean probing = new AtomicBoolean();

        GroupPool(HikariDataSource pool, GroupDataSource source, int connections) {
            this.slotsPerStep = Math.max(1, connections / Step.values().length);
            for (Step step : Step.values()) {
                slots.put(step, new Semaphore(slotsPerStep, true));
            }
            this.pool = pool;
            this.source = source;
        }

        /**
         * Drops the connections to a silent server once the name has moved. A server that hangs or is cut off would hold each transaction
         * until its connection's limit.
         */
        void evict() {
            if (isUnresponsive() && source.hasMoved()) {
                pool.getHikariPoolMXBean().softEvictConnections();
                for (Connection connection : busy) {
                    try {
                        connection.abort(Runnable::run);
                    } catch (SQLException e) {
                        LOG.debug("a connection that is left has ended already", e);
                    }
                }
            }
        }

        void onRequest() {
            if (pendingSinceNanos == 0) {
                pendingSinceNanos = Math.max(1, System.nanoTime());
            }
        }

        boolean isUnresponsive() {
            return isUnresponsive(UNRESPONSIVE_NANOS);
        }

        boolean isUnresponsive(long nanos) {
            long pendingSince = pendingSinceNanos;
            return pendingSince != 0 && System.nanoTime() - pendingSince > nanos;
        }

        /** Whether a request or a watching thread is asking the group now, and will notice when it answers again. */
        boolean hasPendingRequest() {
            return probing.get()
                    || slots.values().stream().anyMatch(semaphore -> semaphore.availablePermits() < slotsPerStep);
        }
    }

    /** A change that nobody waits for. */
    private record DeferredWrite(Shard shard, String sql, List<Object> values) {}

    /** Statements that reach the server together. The first statement that fails ends the batch. */
    private static final class Statements {
        private final List<String> sql = new ArrayList<>();
        private final List<Object> values = new ArrayList<>();

        Statements with(String statement, Object... parameters) {
            sql.add(statement);
            values.addAll(List.of(parameters));
            return this;
        }

        String sql() {
            return String.join(";", sql);
        }

        Object[] values() {
            return values.toArray();
        }
    }

    private interface RowMapper<T> {
        T read(ResultSet row) throws SQLException;
    }

    private interface Work<T> {
        T run(Connection connection) throws SQLException;
    }

    private final MemberSettings settings;

    /** The outlets that are told in each transaction that changes a member. */
    private final List<String> sinks;

    private final long graceNanos;
    private final @Nullable CaTrustStore trustStore;
    private final DnsResolver resolver;
    private final Map<String, GroupPool> groups = new ConcurrentHashMap<>();

    /** The shards that are known to be made for the buckets which the settings give them. */
    private final Set<Shard> verifiedShards = ConcurrentHashMap.newKeySet();

    private final ScheduledThreadPoolExecutor housekeeper =
            new ScheduledThreadPoolExecutor(1, task -> Threads.daemon("pool-housekeeper", task));

    /** The changes that nobody waits for. A change that doesn't fit in is found later, like the leftovers of dead requests. */
    private final ArrayBlockingQueue<DeferredWrite> deferred = new ArrayBlockingQueue<>(MAX_DEFERRED);

    private final Thread writer = Threads.daemon("deferred-writer", this::flushDeferred);
    private final Semaphore outageWaiters = new Semaphore(MAX_OUTAGE_WAITERS);
    private final Semaphore probeSlots = new Semaphore(MAX_PROBED_GROUPS);
    private final Semaphore replicaReads = new Semaphore(MAX_REPLICA_READS);
    private final ScheduledThreadPoolExecutor evictor =
            new ScheduledThreadPoolExecutor(1, task -> Threads.daemon("connection-evictor", task));
    private volatile boolean closing;

    /**
     * Creates the shards' client; opens no connection yet.
     *
     * @param graceMillis how long a call may wait for a group that gives no answer
     * @throws IOException where the settings' {@code ca-file} can't be read
     */
    public ShardStore(MemberSettings settings, int graceMillis) throws IOException {
        this.settings = settings;
        this.trustStore = settings.access().ca() == null
                ? null
                : new CaTrustStore(settings.access().ca());
        this.sinks = settings.sinks();
        this.graceNanos = TimeUnit.MILLISECONDS.toNanos(graceMillis);
        this.resolver = new DnsResolver(settings.access().dns());
        writer.start();
        var unused = evictor.scheduleWithFixedDelay(
                () -> groups.values().forEach(GroupPool::evict),
                PROBE_INTERVAL_MILLIS,
                PROBE_INTERVAL_MILLIS,
                TimeUnit.MILLISECONDS);
    }

    private GroupPool group(String name) {
        MemberSettings.Group groupSettings = settings.groups().get(name);
        if (groupSettings == null) {
            throw new IllegalArgumentException("no group " + name);
        }
        return pool(name, groupSettings.writes(), LIFETIME_MILLIS);
    }

    /** The pool of connections to the servers that this name leads to. */
    private GroupPool pool(String name, HostPort target, long lifetimeMillis) {
        return groups.computeIfAbsent(name, key -> {
            HikariConfig pool = new HikariConfig();
            pool.setPoolName(name);
            GroupDataSource source =
                    new GroupDataSource(resolver, target, settings.access().credentials(), trustStore);
            pool.setDataSource(source);
            pool.setTransactionIsolation("TRANSACTION_READ_COMMITTED");
            pool.setMaximumPoolSize(settings.access().connections());
            // 1,000 pools with a connection each would be 1,000 connections of each instance of the service.
            pool.setMinimumIdle(0);
            pool.setConnectionTimeout(1_000);
            pool.setValidationTimeout(500);
            // Shorter than the server's patience, see GroupDataSource.
            pool.setIdleTimeout(20_000);
            pool.setMaxLifetime(lifetimeMillis);
            pool.setInitializationFailTimeout(-1);
            pool.setScheduledExecutor(housekeeper);
            pool.setExceptionOverrideClassName(ReadOnlyEvictionPolicy.class.getName());
            return new GroupPool(
                    new HikariDataSource(pool), source, settings.access().connections());
        });
    }

    /** Runs one transaction. Its first statements {@link #BEGIN begin} it, since a separate statement would cost one more round trip. */
    private <T> T execute(Shard shard, Work<T> work) throws ShardException {
        return execute(shard, Step.FIRST, true, work);
    }

    /** Runs one statement, or several that need no transaction. */
    private <T> T autoCommit(Shard shard, Work<T> work) throws ShardException {
        return execute(shard, Step.FIRST, false, work);
    }

    private <T> T execute(Shard shard, Step step, boolean transaction, Work<T> work) throws ShardException {
        return execute(shard.group(), step, transaction, connection -> {
            if (!verifiedShards.contains(shard)) {
                checkBuckets(connection, shard);
            }
            return work.run(connection);
        });
    }

    /**
     * Checks that the shard was made for the settings' buckets. With other buckets its members would be missing, and their accounts
     * free for others.
     */
    private void checkBuckets(Connection connection, Shard shard) throws SQLException {
        String expected = settings.shards().describeBuckets(shard);
        for (String actual : queryList(
                connection,
                shard,
                row -> row.getString(1),
                "SELECT TABLE_COMMENT FROM information_schema.TABLES WHERE TABLE_SCHEMA=? AND TABLE_NAME='member'",
                shard.schema())) {
            if (!actual.isEmpty() && !actual.equals(expected)) {
                throw new SettingsException(
                        "shard " + shard + ": " + expected + " by the settings (must be " + actual
                                + ", for which it was made: 'buckets', 'schemas' and 'count' can't be changed)",
                        null);
            }
            verifiedShards.add(shard);
        }
    }

    private <T> T execute(String name, Step step, boolean transaction, Work<T> work) throws ShardException {
        GroupPool group = group(name);
        Semaphore slots = Objects.requireNonNull(group.slots.get(step));
        long deadline = System.nanoTime() + graceNanos;
        boolean waitsForOutage = group.isUnresponsive();
        // Where waiting was in vain for one request, the others hear at once.
        boolean down = waitsForOutage && group.isUnresponsive(graceNanos) && group.hasPendingRequest();
        if (down || (waitsForOutage && !outageWaiters.tryAcquire())) {
            throw new ShardException(name, false, "group " + name + " gives no answer", null);
        }
        boolean acquired = false;
        try {
            acquired = acquireSlot(group, slots, waitsForOutage, deadline);
            if (!acquired) {
                throw new ShardException(name, false, "group " + name + " has more requests than it answers", null);
            }
            group.onRequest();
            boolean unknown = false;
            while (true) {
                try {
                    T result = executeOnce(name, group, transaction, work);
                    group.pendingSinceNanos = 0;
                    return result;
                } catch (ShardException e) {
                    unknown |= e.outcomeUnknown();
                    waitsForOutage = waitsForOutage || outageWaiters.tryAcquire();
                    if (!waitsForOutage || System.nanoTime() >= deadline) {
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
     * Starts a thread that watches a group that is away. Beyond {@link #MAX_PROBED_GROUPS} groups, a request has to find out when a group is
     * back.
     */
    private void probeIfDown(String name, GroupPool group) {
        if (!group.isUnresponsive(graceNanos) || !group.isUnresponsive() || !probeSlots.tryAcquire()) {
            return;
        }
        if (!group.probing.compareAndSet(false, true)) {
            probeSlots.release();
            return;
        }
        Threads.daemon("probe-" + name, () -> {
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
            Object unused = executeOnce(name, group, false, connection -> {
                run(connection, "DO 0");
                return name;
            });
            group.pendingSinceNanos = 0;
            return true;
        } catch (ShardException e) {
            LOG.debug("group {} is still away", name, e);
            return false;
        }
    }

    /**
     * Waits for a turn at a busy group, and returns whether the request may begin.
     *
     * @param waitsForOutage whether the request already counts among those that wait for groups that are away
     */
    private boolean acquireSlot(GroupPool group, Semaphore slots, boolean waitsForOutage, long deadlineNanos) {
        if (slots.tryAcquire()) {
            return true;
        }
        if (slots.getQueueLength() >= MAX_QUEUED) {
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
            if (counted) {
                outageWaiters.release();
            }
        }
    }

    private static <T> T executeOnce(String name, GroupPool group, boolean transaction, Work<T> work)
            throws ShardException {
        boolean committing = false;
        group.source.recordDemand();
        try (Connection connection = group.pool.getConnection()) {
            group.busy.add(connection);
            try {
                if (!transaction) {
                    return work.run(connection);
                }
                T result = work.run(connection);
                committing = true;
                run(connection, "COMMIT");
                return result;
            } catch (SQLException | RuntimeException e) {
                if (transaction) {
                    evict(group, connection);
                }
                throw e;
            } finally {
                group.busy.remove(connection);
            }
        } catch (SQLException e) {
            String state = e.getSQLState();
            boolean lost = state == null || state.startsWith("08");
            // The pool says only that it has no connection.
            Throwable reason = e instanceof SQLTransientConnectionException ? group.source.lastFailure() : e.getCause();
            // The driver's sentences go on for some lines.
            String message =
                    String.valueOf((reason == null ? e : reason).getMessage()).split("\\R", 2)[0];
            throw new ShardException(name, committing && lost, "group " + name + ": " + message, e);
        }
    }

    private static void run(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            boolean unused = statement.execute(sql);
        }
    }

    /** Rolls back, or evicts the connection: nobody may get a connection with an open transaction. */
    private static void evict(GroupPool group, Connection connection) {
        try {
            run(connection, "ROLLBACK");
        } catch (SQLException e) {
            LOG.debug("a connection ends with its transaction", e);
            group.pool.evictConnection(connection);
        }
    }

    // Statements.

    private static PreparedStatement prepare(Connection connection, Shard shard, String sql, Object... values)
            throws SQLException {
        PreparedStatement statement = connection.prepareStatement(sql.replace("{}", shard.schema()));
        for (int i = 0; i < values.length; i++) {
            statement.setObject(i + 1, values[i]);
        }
        return statement;
    }

    private static int update(Connection connection, Shard shard, String sql, Object... values) throws SQLException {
        try (PreparedStatement statement = prepare(connection, shard, sql, values)) {
            boolean unused = statement.execute();
            return statement.getUpdateCount();
        }
    }

    private static int update(Connection connection, Shard shard, Statements statements) throws SQLException {
        return update(connection, shard, statements.sql(), statements.values());
    }

    /** Inserts a row. Returns true if this call inserted it; false if its key was taken. */
    private static boolean insert(Connection connection, Shard shard, String sql, Object... values)
            throws SQLException {
        try {
            int unused = update(connection, shard, sql, values);
            return true;
        } catch (SQLException e) {
            if (e.getErrorCode() == ER_DUP_ENTRY) {
                return false;
            }
            throw e;
        }
    }

    /** The first number in the result; null if there is no row. */
    private static @Nullable Long queryLong(Connection connection, Shard shard, String sql, Object... values)
            throws SQLException {
        try (PreparedStatement statement = prepare(connection, shard, sql, values)) {
            boolean hasResultSet = statement.execute();
            while (!hasResultSet) {
                hasResultSet = statement.getMoreResults();
            }
            try (ResultSet rows = statement.getResultSet()) {
                return rows.next() ? rows.getLong(1) : null;
            }
        }
    }

    private static <T> List<T> queryList(
            Connection connection, Shard shard, RowMapper<T> mapper, String sql, Object... values) throws SQLException {
        List<T> found = new ArrayList<>();
        try (PreparedStatement statement = prepare(connection, shard, sql, values);
                ResultSet rows = statement.executeQuery()) {
            while (rows.next()) {
                found.add(mapper.read(rows));
            }
        }
        return found;
    }

    // The account's shard.

    @Override
    public Owner reserve(Account account, long member, String token) throws ShardException {
        Shard shard = settings.shards().ofAccount(account);
        return autoCommit(shard, connection -> {
            while (true) {
                if (insert(
                        connection,
                        shard,
                        "INSERT INTO {}.owner (platform, account, member_id, token, settled) VALUES (?, ?, ?, ?, 0)",
                        account.platform(),
                        account.name(),
                        member,
                        token)) {
                    return new Owner(member, token, false);
                }
                Owner owner = owner(connection, shard, account);
                if (owner != null) {
                    return owner;
                }
            }
        });
    }

    @Override
    public @Nullable Owner owner(Account account) throws ShardException {
        Shard shard = settings.shards().ofAccount(account);
        return autoCommit(shard, connection -> Optional.ofNullable(owner(connection, shard, account)))
                .orElse(null);
    }

    private static @Nullable Owner owner(Connection connection, Shard shard, Account account) throws SQLException {
        try (PreparedStatement statement = prepare(
                        connection,
                        shard,
                        "SELECT member_id, token, settled FROM {}.owner WHERE platform=? AND account=?",
                        account.platform(),
                        account.name());
                ResultSet rows = statement.executeQuery()) {
            return rows.next() ? new Owner(rows.getLong(1), rows.getString(2), rows.getBoolean(3)) : null;
        }
    }

    /** Makes the reservation final, in the background. Nobody needs to wait for this: the decision is already made. */
    @Override
    public void confirm(Account account, long member, String token) {
        defer(
                settings.shards().ofAccount(account),
                "UPDATE {}.owner SET settled=1 WHERE platform=? AND account=? AND token=? AND member_id=? AND settled=0",
                account.platform(),
                account.name(),
                token,
                member);
    }

    private void defer(Shard shard, String sql, Object... values) {
        boolean unused = deferred.offer(new DeferredWrite(shard, sql.replace("{}", shard.schema()), List.of(values)));
    }

    private void flushDeferred() {
        while (!closing || !deferred.isEmpty()) {
            LockSupport.parkNanos(FLUSH_INTERVAL_NANOS);
            List<DeferredWrite> batch = new ArrayList<>();
            int unused = deferred.drainTo(batch);
            Map<String, List<DeferredWrite>> byGroup = batch.stream()
                    .collect(Collectors.groupingBy(item -> item.shard().group()));
            // What is left out is found later, like what was left by requests that have died.
            byGroup.keySet().removeIf(group -> group(group).isUnresponsive());
            byGroup.forEach(this::write);
        }
    }

    private void write(String group, List<DeferredWrite> writes) {
        try {
            for (int i = 0; i < writes.size(); i += BATCH_SIZE) {
                List<DeferredWrite> batch = writes.subList(i, Math.min(writes.size(), i + BATCH_SIZE));
                Object unused = execute(
                        batch.get(0).shard(),
                        Step.NEXT,
                        true,
                        connection -> update(
                                connection,
                                batch.get(0).shard(),
                                batch.stream()
                                        .map(DeferredWrite::sql)
                                        .collect(Collectors.joining(";", BEGIN + ";", "")),
                                batch.stream()
                                        .flatMap(item -> item.values().stream())
                                        .toArray()));
            }
        } catch (ShardException | RuntimeException e) {
            // This thread is the only one that does it.
            LOG.info("{} changes in group {} are made later: {}", writes.size(), group, e.getMessage());
        }
    }

    @Override
    public void release(Account account, long member, String token) throws ShardException {
        Shard shard = settings.shards().ofAccount(account);
        Object unused = execute(
                shard,
                Step.NEXT,
                false,
                connection -> update(
                        connection,
                        shard,
                        // A locked one is somebody else's as well: see restore.
                        "DELETE FROM {}.owner WHERE platform=? AND account=? AND token=? AND member_id=? AND settled<>"
                                + LOCKED,
                        account.platform(),
                        account.name(),
                        token,
                        member));
    }

    /** Records again that a member has an account, by the token that bound it; returns false if another member has the account. */
    public boolean restore(Account account, long member) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        String token = autoCommit(
                        shard, connection -> Optional.ofNullable(token(connection, shard, "binding", member, account)))
                .orElse(null);
        if (token == null) {
            return true;
        }
        Owner owner = reserve(account, member, token);
        if (owner.member() != member || !owner.token().equals(token)) {
            if (resolveToken(owner.member(), account, owner.token()) == TokenState.BOUND) {
                return false;
            }
            // In one step: it mustn't be free in between.
            Shard accountShard = settings.shards().ofAccount(account);
            Object unused = autoCommit(
                    accountShard,
                    connection -> update(
                            connection,
                            accountShard,
                            "UPDATE {}.owner SET member_id=?, token=?, settled=0 WHERE platform=? AND account=? AND member_id=? AND token=?",
                            member,
                            token,
                            account.platform(),
                            account.name(),
                            owner.member(),
                            owner.token()));
            return restore(account, member);
        }
        confirm(account, member, token);
        return true;
    }

    /** Locks an account: until {@link #unlock}, nobody is told its owner. */
    public void lock(Account account) throws ShardException {
        updateOwner(account, "settled=" + LOCKED + " WHERE");
    }

    /** Unlocks an account; does nothing if it isn't locked. */
    public void unlock(Account account) throws ShardException {
        updateOwner(account, "settled=1 WHERE settled=" + LOCKED + " AND");
    }

    private void updateOwner(Account account, String clause) throws ShardException {
        Shard shard = settings.shards().ofAccount(account);
        String sql = "UPDATE {}.owner SET " + clause + " platform=? AND account=?";
        Object unused =
                autoCommit(shard, connection -> update(connection, shard, sql, account.platform(), account.name()));
    }

    /** Whether an audit has {@link #lock locked} the account. */
    public boolean locked(Account account) throws ShardException {
        return !queryBindings(
                        settings.shards().ofAccount(account),
                        SELECT_LOCKED + " AND platform=? AND account=?",
                        account.platform(),
                        account.name())
                .isEmpty();
    }

    /** The accounts of a shard that are {@link #lock locked}. */
    public List<BindingRow> locked(Shard shard) throws ShardException {
        return queryBindings(shard, SELECT_LOCKED);
    }

    /** Stores an audit's finding in the first shard, for operators. A repeated finding replaces the earlier one. */
    public void recordFinding(String kind, Account account, long member, boolean fixed, String reason)
            throws ShardException {
        Shard first = settings.shards().shards().get(0);
        Object unused = autoCommit(
                first,
                connection -> update(
                        connection,
                        first,
                        "REPLACE INTO {}.finding (platform, account, member_id, kind, repaired, reason) VALUES (?, ?, ?, ?, ?, ?)",
                        account.platform(),
                        account.name(),
                        member,
                        kind,
                        fixed,
                        reason));
    }

    // The member's shard.

    private static @Nullable Long lock(Connection connection, Shard shard, long member) throws SQLException {
        return queryLong(connection, shard, LOCK_MEMBER, member);
    }

    /** The token that bound an account to a member, according to this table; null if the table has none. */
    private static @Nullable String token(
            Connection connection, Shard shard, String table, long member, Account account) throws SQLException {
        try (PreparedStatement statement = prepare(
                        connection,
                        shard,
                        "SELECT token FROM {}." + table + " WHERE member_id=? AND platform=? AND account=? LIMIT 1",
                        member,
                        account.platform(),
                        account.name());
                ResultSet rows = statement.executeQuery()) {
            return rows.next() ? rows.getString(1) : null;
        }
    }

    /** Adds statements that raise the member's version, and mark each copy as behind. */
    private Statements bumpVersion(Statements statements, long member) {
        return addToOutbox(
                statements.with("UPDATE {}.member SET version=LAST_INSERT_ID(version+1) WHERE member_id=?", member),
                member,
                "LAST_INSERT_ID()");
    }

    private Statements addToOutbox(Statements statements, long member, String version) {
        List<Object> values = new ArrayList<>();
        sinks.forEach(sink -> values.addAll(List.of(sink, member)));
        return sinks.isEmpty()
                ? statements
                : statements.with(
                        "REPLACE INTO {}.outbox (sink, member_id, version) VALUES "
                                + placeholders("(?, ?, " + version + ")", sinks.size()),
                        values.toArray());
    }

    @Override
    public BindResponse bind(long member, Account account, String token) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        Statements statements = new Statements()
                .with(LOCK_MEMBER, member)
                .with("INSERT INTO {}.attempt (token, outcome) VALUES (?, " + BOUND + ")", token)
                .with(
                        "INSERT INTO {}.binding (member_id, platform, account, token) VALUES (?, ?, ?, ?)",
                        member,
                        account.platform(),
                        account.name(),
                        token);
        Statements unused = bumpVersion(statements, member);
        return execute(shard, Step.NEXT, true, connection -> {
            Long version = null;
            boolean inserted = true;
            try {
                version = queryLong(connection, shard, statements.sql(), statements.values());
            } catch (SQLException e) {
                if (e.getErrorCode() != ER_DUP_ENTRY) {
                    throw e;
                }
                inserted = false;
            }
            if (inserted && version != null) {
                return new BindResponse(Result.BOUND, version + 1);
            }
            // Nothing of it may stay.
            run(connection, "ROLLBACK");
            return inserted
                    ? new BindResponse(Result.NO_MEMBER, 0)
                    : bindConflictResponse(connection, shard, member, account, token);
        });
    }

    /** The answer when a token couldn't bind an account, with the reason from the shard. */
    private static BindResponse bindConflictResponse(
            Connection connection, Shard shard, long member, Account account, String token) throws SQLException {
        Long version = version(connection, shard, member, account, token);
        if (version != null) {
            // The same request again.
            return new BindResponse(Result.BOUND, version);
        }
        // One key for two accounts, or one that was given up.
        boolean used = queryLong(connection, shard, "SELECT 1 FROM {}.attempt WHERE token=?", token) != null;
        return new BindResponse(used ? Result.VOID : Result.PLATFORM_TAKEN, 0);
    }

    @Override
    public UnbindResponse unbind(long member, Account account, String key) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        return execute(shard, connection -> {
            Long version = lock(connection, shard, member);
            if (version == null) {
                return new UnbindResponse(new BindResponse(Result.NO_MEMBER, 0), null);
            }
            // Of this request only: the same key may have bound the account, or taken another one away.
            String attemptToken = UUID.nameUUIDFromBytes(
                            (key + " " + member + " " + account).getBytes(StandardCharsets.UTF_8))
                    .toString();
            boolean first = insert(
                    connection,
                    shard,
                    "INSERT INTO {}.attempt (token, outcome) VALUES (?, " + UNBIND_REQUESTED + ")",
                    attemptToken);
            String token = first ? token(connection, shard, "binding", member, account) : null;
            if (token == null) {
                // An earlier call may have died before the account's shard heard of it.
                return new UnbindResponse(
                        new BindResponse(Result.FREE, version),
                        token(connection, shard, "pending_release", member, account));
            }
            Statements statements = new Statements()
                    .with(
                            "INSERT INTO {}.pending_release (token, member_id, platform, account) VALUES (?, ?, ?, ?)",
                            token,
                            member,
                            account.platform(),
                            account.name())
                    .with("DELETE FROM {}.binding WHERE token=?", token)
                    .with("REPLACE INTO {}.attempt (token, outcome) VALUES (?, " + UNBOUND + ")", token);
            int unused = update(connection, shard, bumpVersion(statements, member));
            return new UnbindResponse(new BindResponse(Result.FREE, version + 1), token);
        });
    }

    /**
     * Notes in the background that the account's shard knows of the unbinding. Nobody needs to wait for this: a repeated request finds
     * nothing left to do.
     */
    @Override
    public void markReleased(long member, Account account, String token) {
        defer(settings.shards().ofMember(member), "DELETE FROM {}.pending_release WHERE token=?", token);
        // Only for a report: where a failover loses this, nobody writes it again.
        defer(
                settings.shards().ofAccount(account),
                "REPLACE INTO {}.former_member (platform, account, member_id) VALUES (?, ?, ?)",
                account.platform(),
                account.name(),
                member);
    }

    @Override
    public TokenState resolveToken(long member, Account account, String token) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        return execute(shard, Step.NEXT, false, connection -> {
            // What was bound long ago has no attempt any more, but is there.
            if (bound(connection, shard, member, account, token)) {
                return TokenState.BOUND;
            }
            if (insert(connection, shard, "INSERT INTO {}.attempt (token, outcome) VALUES (?, " + VOID + ")", token)) {
                return TokenState.USED;
            }
            // Somebody has used it, perhaps this moment.
            return bound(connection, shard, member, account, token) ? TokenState.BOUND : TokenState.USED;
        });
    }

    private static boolean bound(Connection connection, Shard shard, long member, Account account, String token)
            throws SQLException {
        return version(connection, shard, member, account, token) != null;
    }

    /** The member's version, if this token has bound the account to the member; otherwise null. */
    private static @Nullable Long version(
            Connection connection, Shard shard, long member, Account account, String token) throws SQLException {
        return queryLong(
                connection,
                shard,
                "SELECT m.version FROM {}.member m JOIN {}.binding b USING (member_id)"
                        + " WHERE b.token=? AND member_id=? AND platform=? AND account=?",
                token,
                member,
                account.platform(),
                account.name());
    }

    @Override
    public BindResponse lookup(long member, Account account) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        return execute(shard, Step.NEXT, false, connection -> {
            Long version = queryLong(
                    connection,
                    shard,
                    "SELECT m.version FROM {}.member m JOIN {}.binding b USING (member_id)"
                            + " WHERE member_id=? AND platform=? AND account=?",
                    member,
                    account.platform(),
                    account.name());
            return version == null ? new BindResponse(Result.FREE, 0) : new BindResponse(Result.BOUND, version);
        });
    }

    /** Creates a member if none has this number. Returns the member's version, or 0 if another token has created it. */
    public long create(long member, String token) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        Statements statements = addToOutbox(
                new Statements()
                        .with(BEGIN)
                        .with("INSERT INTO {}.member (member_id, version, token) VALUES (?, 1, ?)", member, token),
                member,
                "1");
        return execute(shard, connection -> {
            if (insert(connection, shard, statements.sql(), statements.values())) {
                return 1L;
            }
            Long version = queryLong(
                    connection, shard, "SELECT version FROM {}.member WHERE member_id=? AND token=?", member, token);
            return version == null ? 0L : version;
        });
    }

    /**
     * Raises a member's version above this version, which a copy has. The shard has lost that version, and the copy takes nothing
     * older.
     */
    public void advanceVersionPast(long member, long version) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        Object unused = execute(shard, connection -> {
            Long current = lock(connection, shard, member);
            return current == null || current > version
                    ? 0
                    : update(
                            connection,
                            shard,
                            bumpVersion(
                                    new Statements()
                                            .with("UPDATE {}.member SET version=? WHERE member_id=?", version, member),
                                    member));
        });
    }

    /** Whether the member's group has answered nothing for a while, and somebody waits for it: it may be failing over. */
    public boolean isUnresponsive(long member) {
        GroupPool group = group(settings.shards().ofMember(member).group());
        return group.isUnresponsive() && group.hasPendingRequest();
    }

    /**
     * A member as a replica near this service has it, which may be seconds old. One try.
     *
     * @return null if the replica lacks the member, the settings name no such replicas, or the replicas are busy or silent
     */
    public @Nullable MemberProfile readFromReplica(long member) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        MemberSettings.Group group = settings.groups().get(shard.group());
        if (group == null || group.reads() == null) {
            return null;
        }
        GroupPool replicas = pool(shard.group() + " (replicas)", group.reads(), REPLICA_LIFETIME_MILLIS);
        Semaphore slots = Objects.requireNonNull(replicas.slots.get(Step.FIRST));
        // While they are silent one request waits for them. All others go to the primary at once.
        if ((replicas.isUnresponsive() && replicas.hasPendingRequest()) || !replicaReads.tryAcquire()) {
            return null;
        }
        boolean acquired = slots.tryAcquire();
        try {
            if (!acquired) {
                return null;
            }
            replicas.onRequest();
            List<MemberRow> rows = executeOnce(
                    shard.group(), replicas, false, connection -> bound(connection, shard, List.of(member)));
            replicas.pendingSinceNanos = 0;
            return rows.isEmpty() ? null : toProfiles(rows).get(0);
        } finally {
            if (acquired) {
                slots.release();
            }
            replicaReads.release();
        }
    }

    /** A member; null where there is none. */
    public @Nullable MemberProfile member(long member) throws ShardException {
        List<MemberProfile> found = members(List.of(member));
        return found.isEmpty() ? null : found.get(0);
    }

    /** The members with these numbers, as far as they exist. */
    public List<MemberProfile> members(Collection<Long> members) throws ShardException {
        Map<Shard, List<Long>> byShard = members.stream().collect(Collectors.groupingBy(settings.shards()::ofMember));
        List<MemberProfile> found = new ArrayList<>();
        for (Map.Entry<Shard, List<Long>> item : byShard.entrySet()) {
            found.addAll(members(item.getKey(), item.getValue()));
        }
        return found;
    }

    private record MemberRow(
            long member,
            long version,
            @Nullable String platform,
            @Nullable String account) {}

    /** The members with these numbers in one shard, as far as they exist. */
    public List<MemberProfile> members(Shard shard, List<Long> members) throws ShardException {
        return toProfiles(autoCommit(shard, connection -> bound(connection, shard, members)));
    }

    private static List<MemberRow> bound(Connection connection, Shard shard, List<Long> members) throws SQLException {
        return queryList(
                connection,
                shard,
                row -> new MemberRow(row.getLong(1), row.getLong(2), row.getString(3), row.getString(4)),
                "SELECT m.member_id, m.version, b.platform, b.account FROM {}.member m LEFT JOIN {}.binding b"
                        + " USING (member_id) WHERE m.member_id IN (" + placeholders("?", members.size())
                        + ") ORDER BY m.member_id, b.platform",
                members.toArray());
    }

    private static List<MemberProfile> toProfiles(List<MemberRow> rows) {
        List<MemberProfile> found = new ArrayList<>();
        for (int i = 0; i < rows.size(); ) {
            MemberRow first = rows.get(i);
            List<Account> accounts = new ArrayList<>();
            for (; i < rows.size() && rows.get(i).member() == first.member(); i++) {
                MemberRow row = rows.get(i);
                if (row.platform() != null && row.account() != null) {
                    accounts.add(new Account(row.platform(), row.account()));
                }
            }
            found.add(new MemberProfile(first.member(), first.version(), accounts));
        }
        return found;
    }

    private static String placeholders(String placeholder, int count) {
        return String.join(", ", Collections.nCopies(count, placeholder));
    }

    // Whole shards.

    /** The next members after the given member, by number. */
    public List<MemberVersion> members(Shard shard, long member, int limit) throws ShardException {
        return versions(
                shard,
                "SELECT member_id, version FROM {}.member WHERE member_id > ? ORDER BY member_id LIMIT ?",
                member,
                limit);
    }

    /** Whether {@link #pendingSinks}, {@link #abandonedReservations}, {@link #pendingReleases} or {@link #purgeTokens} would find anything: one question instead of four. */
    public boolean hasPendingWork(Shard shard, int seconds) throws ShardException {
        return autoCommit(shard, connection -> {
            Long found = queryLong(
                    connection,
                    shard,
                    "SELECT EXISTS(SELECT 1 FROM {}.outbox WHERE at < NOW(3) - INTERVAL ? SECOND)"
                            + " OR EXISTS(SELECT 1 FROM {}.owner WHERE settled=0 AND reserved_at < NOW(3) - INTERVAL ? SECOND)"
                            + " OR EXISTS(SELECT 1 FROM {}.pending_release WHERE at < NOW(3) - INTERVAL ? SECOND)"
                            + " OR EXISTS(SELECT 1 FROM {}.attempt WHERE at < NOW(3) - INTERVAL 1 DAY)",
                    seconds,
                    seconds,
                    seconds);
            return found == null || found != 0;
        });
    }

    /** The outlets that may not have heard of members which changed more than so many seconds ago. */
    public List<String> pendingSinks(Shard shard, int seconds) throws ShardException {
        return autoCommit(
                shard,
                connection -> queryList(
                        connection,
                        shard,
                        row -> row.getString(1),
                        "SELECT sink FROM {}.outbox WHERE at < NOW(3) - INTERVAL ? SECOND GROUP BY sink",
                        seconds));
    }

    /** Members that changed more than so many seconds ago, and of which an outlet may not have heard. */
    public List<MemberVersion> outbox(Shard shard, String sink, int seconds, int limit) throws ShardException {
        return versions(
                shard,
                "SELECT member_id, version FROM {}.outbox WHERE sink=? AND at < NOW(3) - INTERVAL ? SECOND LIMIT ?",
                sink,
                seconds,
                limit);
    }

    /** Notes that an outlet has nothing older than these versions. */
    public void acknowledge(Shard shard, String sink, List<MemberVersion> members) throws ShardException {
        List<Object> values = new ArrayList<>(List.of(sink));
        members.forEach(item -> values.add(item.member()));
        members.forEach(item -> values.addAll(List.of(item.member(), item.version())));
        Object unused = autoCommit(
                shard,
                connection -> update(
                        connection,
                        shard,
                        "DELETE FROM {}.outbox WHERE sink=? AND member_id IN (" + placeholders("?", members.size())
                                + ") AND (member_id, version) IN ("
                                + placeholders("(?, ?)", members.size()) + ")",
                        values.toArray()));
    }

    /** Queues the members that changed in the last so many seconds for an outlet again, since it may have lost them. */
    public void requeue(Shard shard, String sink, int seconds) throws ShardException {
        requeue(
                shard,
                sink,
                versions(
                        shard,
                        "SELECT member_id, version FROM {}.member WHERE updated_at > NOW(3) - INTERVAL ? SECOND",
                        seconds));
    }

    /** Queues all members of the shard for an outlet, since nobody knows which of them it lacks. */
    public void requeueAll(Shard shard, String sink) throws ShardException {
        List<MemberVersion> page = members(shard, 0, PAGE_SIZE);
        while (!page.isEmpty()) {
            requeue(shard, sink, page);
            page = members(shard, page.get(page.size() - 1).member(), PAGE_SIZE);
        }
    }

    private void requeue(Shard shard, String sink, List<MemberVersion> members) throws ShardException {
        for (int i = 0; i < members.size(); i += PAGE_SIZE) {
            List<Object> values = new ArrayList<>();
            List<MemberVersion> batch = members.subList(i, Math.min(members.size(), i + PAGE_SIZE));
            batch.forEach(item -> values.addAll(List.of(sink, item.member(), item.version())));
            // A member may have changed since it was read.
            Object unused = autoCommit(
                    shard,
                    connection -> update(
                            connection,
                            shard,
                            "INSERT INTO {}.outbox (sink, member_id, version) VALUES "
                                    + placeholders("(?, ?, ?)", batch.size())
                                    + " ON DUPLICATE KEY UPDATE version=GREATEST(version, VALUES(version))",
                            values.toArray()));
        }
    }

    private List<MemberVersion> versions(Shard shard, String sql, Object... values) throws ShardException {
        return autoCommit(
                shard,
                connection -> queryList(
                        connection, shard, row -> new MemberVersion(row.getLong(1), row.getLong(2)), sql, values));
    }

    /** Reservations that are older than so many seconds: their requests have died. The given number of first rows is skipped. */
    public List<BindingRow> abandonedReservations(Shard shard, int seconds, int offset, int limit)
            throws ShardException {
        return queryBindings(
                shard,
                "SELECT platform, account, member_id, token FROM {}.owner WHERE settled=0"
                        + " AND reserved_at < NOW(3) - INTERVAL ? SECOND ORDER BY reserved_at LIMIT ?, ?",
                seconds,
                offset,
                limit);
    }

    /**
     * Accounts that members gave up over so many seconds ago, unknown to the accounts' shards: their requests have died. The given
     * number of first rows is skipped.
     */
    public List<BindingRow> pendingReleases(Shard shard, int seconds, int offset, int limit) throws ShardException {
        return queryBindings(
                shard,
                "SELECT platform, account, member_id, token FROM {}.pending_release WHERE at < NOW(3) - INTERVAL ? SECOND"
                        + " ORDER BY at LIMIT ?, ?",
                seconds,
                offset,
                limit);
    }

    /** The next bindings after the given member and platform, in that order. */
    public List<BindingRow> bindings(Shard shard, long member, String platform, int limit) throws ShardException {
        return queryBindings(
                shard,
                "SELECT platform, account, member_id, token FROM {}.binding WHERE member_id > ? OR (member_id = ? AND platform > ?)"
                        + " ORDER BY member_id, platform LIMIT ?",
                member,
                member,
                platform,
                limit);
    }

    /** The next owners behind this account. */
    public List<BindingRow> owners(Shard shard, String platform, String account, int limit) throws ShardException {
        return queryBindings(
                shard,
                "SELECT platform, account, member_id, token FROM {}.owner WHERE platform > ? OR (platform = ? AND account > ?)"
                        + " ORDER BY platform, account LIMIT ?",
                platform,
                platform,
                account,
                limit);
    }

    /** The owners of these accounts of one shard; accounts without an owner are left out. */
    public Map<Account, Long> owners(Shard shard, List<Account> accounts) throws ShardException {
        List<Object> values = new ArrayList<>();
        accounts.forEach(account -> values.addAll(List.of(account.platform(), account.name())));
        return queryBindings(
                        shard,
                        "SELECT platform, account, member_id, token FROM {}.owner WHERE (platform, account) IN ("
                                + placeholders("(?, ?)", accounts.size()) + ")",
                        values.toArray())
                .stream()
                .collect(Collectors.toMap(BindingRow::account, BindingRow::member));
    }

    /** The given pairs whose account is bound to their member, by any token. All members belong to one shard. */
    public Set<BindingRow> bound(Shard shard, List<BindingRow> pairs) throws ShardException {
        List<Object> values = new ArrayList<>();
        pairs.forEach(
                pair -> values.addAll(List.of(pair.member(), pair.account().platform())));
        Map<Account, Set<Long>> members = queryBindings(
                        shard,
                        "SELECT platform, account, member_id, token FROM {}.binding WHERE (member_id, platform) IN ("
                                + placeholders("(?, ?)", pairs.size()) + ")",
                        values.toArray())
                .stream()
                .collect(Collectors.groupingBy(
                        BindingRow::account, Collectors.mapping(BindingRow::member, Collectors.toSet())));
        return pairs.stream()
                .filter(pair -> members.getOrDefault(pair.account(), Set.of()).contains(pair.member()))
                .collect(Collectors.toSet());
    }

    private List<BindingRow> queryBindings(Shard shard, String sql, Object... values) throws ShardException {
        return autoCommit(
                shard,
                connection -> queryList(
                        connection,
                        shard,
                        row -> new BindingRow(
                                new Account(row.getString(1), row.getString(2)), row.getLong(3), row.getString(4)),
                        sql,
                        values));
    }

    /** An account of this shard that members have given up, with the number of those members and one of them. */
    public record FormerMembers(Account account, int members, long member) {}

    /** Drops the former members that gave accounts up more than {@value #FORMER_RETENTION_DAYS} days ago. */
    public void purgeFormerMembers(Shard shard) throws ShardException {
        int deleted = PAGE_SIZE;
        while (deleted == PAGE_SIZE) {
            deleted = autoCommit(
                    shard,
                    connection -> update(
                            connection,
                            shard,
                            "DELETE FROM {}.former_member WHERE at < NOW(3) - INTERVAL ? DAY LIMIT ?",
                            FORMER_RETENTION_DAYS,
                            PAGE_SIZE));
        }
    }

    /** The accounts that more than so many members have given up in the last {@value #FORMER_RETENTION_DAYS} days. */
    public List<FormerMembers> formerMembers(Shard shard, int members, int limit) throws ShardException {
        return autoCommit(
                shard,
                connection -> queryList(
                        connection,
                        shard,
                        row -> new FormerMembers(
                                new Account(row.getString(1), row.getString(2)), row.getInt(3), row.getLong(4)),
                        "SELECT platform, account, COUNT(*), MAX(member_id) FROM {}.former_member WHERE at >= NOW(3) - INTERVAL ? DAY"
                                + " GROUP BY platform, account HAVING COUNT(*) > ? LIMIT ?",
                        FORMER_RETENTION_DAYS,
                        members,
                        limit));
    }

    /** Drops the outcomes of tokens older than a day, by when clients have given up; returns their number. */
    public int purgeTokens(Shard shard, int limit) throws ShardException {
        return autoCommit(
                shard,
                connection -> update(
                        connection, shard, "DELETE FROM {}.attempt WHERE at < NOW(3) - INTERVAL 1 DAY LIMIT ?", limit));
    }

    /**
     * The place for data that concerns all shards.
     *
     * @param source the connections to that place
     */
    public record MetadataShard(DataSource source, String schema) {}

    /** The first shard. */
    public MetadataShard metadataShard() {
        Shard first = settings.shards().shards().get(0);
        return new MetadataShard(group(first.group()).pool, first.schema());
    }

    /** Changes a shard, bypassing all rules. */
    public void executeUnchecked(Shard shard, String sql, Object... values) throws ShardException {
        Object unused = autoCommit(shard, connection -> update(connection, shard, sql, values));
    }

    /**
     * Checks the shard's buckets; changes nothing.
     *
     * @throws SettingsException where the shard was made for other buckets than the settings give it
     */
    public void check(Shard shard) throws ShardException {
        Object unused = autoCommit(shard, connection -> shard);
    }

    /** Makes a shard's schema and tables where they are missing. */
    public void applySchema(Shard shard, List<String> statements) throws ShardException {
        Object unused = autoCommit(shard, connection -> {
            for (String statement : statements) {
                update(
                        connection,
                        shard,
                        statement
                                .replace("{schema}", shard.schema())
                                .replace("{buckets}", settings.shards().describeBuckets(shard)));
            }
            return 0;
        });
    }

    @Override
    public void close() {
        closing = true;
        LockSupport.unpark(writer);
        try {
            writer.join(TimeUnit.SECONDS.toMillis(2));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        groups.values().forEach(group -> group.pool.close());
        housekeeper.shutdownNow();
        evictor.shutdownNow();
    }
}
