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
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.Threads;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.Answer;
import org.haarbiter.member.core.Bindings.Outcome;
import org.haarbiter.member.core.Bindings.Owner;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.Bindings.Unbound;
import org.haarbiter.member.core.Member;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.names.Names;
import org.haarbiter.settings.SettingsException;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The shards' transactions. Each can be repeated, and is retried for as long as the settings' patience lasts; a failover takes
 * less time. For any thread.
 */
public final class Shards implements Bindings.Steps, AutoCloseable {
    /** The number of days for which an account's former members are kept. */
    public static final int FORMER_DAYS = 30;

    private static final Logger LOG = LoggerFactory.getLogger(Shards.class);
    private static final int DUPLICATE = 1062;
    private static final int BOUND = 1;
    private static final int VOID = 0;
    private static final int PAGE = 1_000;
    private static final int UNBOUND = 2;
    private static final int TAKEN_AWAY = 3;

    /**
     * The most requests that wait for groups which are away, of all groups together. So the service has threads left for other
     * requests.
     */
    private static final int AWAY = 110;

    /** The most groups that are away and have a thread waiting for them: enough for a whole site. */
    private static final int WATCHED = 500;

    /** The most requests that wait for their turn. */
    private static final int WAITING = 80;

    /** The most simultaneous reads at replicas, of all groups together. Further reads go to the primaries. */
    private static final int REPLICA_READS = 40;

    private static final long LIFETIME_MILLIS = 300_000;

    /**
     * The lifetime of a connection to a replica. A replica that lags leaves the read name, and its connections must go, too. HikariCP
     * accepts no shorter time.
     */
    private static final long REPLICA_LIFETIME_MILLIS = 30_000;

    /** The silence after which a group may be away: no request then begins to wait for it. */
    private static final long SILENT_NANOS = 500_000_000;

    private static final long WATCH_MILLIS = 100;
    private static final long PAUSE_NANOS = 10_000_000;

    /** The interval at which a request that waits for its turn checks whether the group has fallen silent. */
    private static final long TURN_MILLIS = 500;

    /** The time for which changes that nobody waits for are gathered. Many changes in one transaction cost little more than one. */
    private static final long GATHER_NANOS = 1_000_000_000;

    private static final int GATHERED = 10_000;
    private static final int AT_A_TIME = 500;

    /** The value for a locked account in the column {@code settled} of {@code owner}. */
    private static final int LOCKED = 2;

    private static final String ALL_LOCKED =
            "SELECT platform, account, member_id, token FROM {}.owner WHERE settled=" + LOCKED;
    private static final String BEGIN = "START TRANSACTION";
    private static final String LOCK = BEGIN + ";SELECT version FROM {}.member WHERE member_id=? FOR UPDATE";

    /** A row of {@code binding} or {@code owner}. */
    public record Pair(Account account, long member, String token) {}

    /** A member at one of its versions. */
    public record Version(long member, long version) {}

    /**
     * The step of a request, which needs two shards. A request that has begun in one shard doesn't queue behind new requests in the
     * other.
     */
    private enum Step {
        FIRST,
        NEXT
    }

    private static final class Group {
        private final HikariDataSource pool;
        private final GroupSource source;

        /** The connections with a transaction under way. */
        private final Set<Connection> busy = ConcurrentHashMap.newKeySet();

        /** The permits of each step: one for each transaction under way, which has a connection. */
        private final Map<Step, Semaphore> turns = new EnumMap<>(Step.class);

        private final int most;

        /** When the first request began that came after the last answer; 0 for none. */
        private volatile long askedNanos;

        /** True while a thread of its own probes the group until it answers. */
        private final AtomicBoolean watched = new AtomicBoolean();

        Group(HikariDataSource pool, GroupSource source, int connections) {
            this.most = Math.max(1, connections / Step.values().length);
            for (Step step : Step.values()) {
                turns.put(step, new Semaphore(most, true));
            }
            this.pool = pool;
            this.source = source;
        }

        /**
         * Drops the connections to a silent server once the name has moved. A server that hangs or is cut off would hold each transaction
         * until its connection's limit.
         */
        void leave() {
            if (silent() && source.hasMoved()) {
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

        void asks() {
            if (askedNanos == 0) {
                askedNanos = Math.max(1, System.nanoTime());
            }
        }

        boolean silent() {
            return silent(SILENT_NANOS);
        }

        boolean silent(long nanos) {
            long asked = askedNanos;
            return asked != 0 && System.nanoTime() - asked > nanos;
        }

        /** Whether a request or a watching thread is asking the group now, and will notice when it answers again. */
        boolean asked() {
            return watched.get() || turns.values().stream().anyMatch(some -> some.availablePermits() < most);
        }
    }

    /** A change that nobody waits for. */
    private record Later(Shard shard, String sql, List<Object> values) {}

    /** Statements that reach the server together. The first statement that fails ends the batch. */
    private static final class Statements {
        private final List<String> sql = new ArrayList<>();
        private final List<Object> values = new ArrayList<>();

        Statements with(String statement, Object... its) {
            sql.add(statement);
            values.addAll(List.of(its));
            return this;
        }

        String sql() {
            return String.join(";", sql);
        }

        Object[] values() {
            return values.toArray();
        }
    }

    private interface Row<T> {
        T read(ResultSet row) throws SQLException;
    }

    private interface Work<T> {
        T run(Connection connection) throws SQLException;
    }

    private final MemberSettings settings;

    /** The outlets that are told in each transaction that changes a member. */
    private final List<String> outlets;

    private final long patienceNanos;
    private final @Nullable Authority authority;
    private final Names names;
    private final Map<String, Group> groups = new ConcurrentHashMap<>();

    /** The shards that are known to be made for the buckets which the settings give them. */
    private final Set<Shard> rightShards = ConcurrentHashMap.newKeySet();

    private final ScheduledThreadPoolExecutor upkeep =
            new ScheduledThreadPoolExecutor(1, task -> Threads.daemon("pools", task));

    /** The changes that nobody waits for. A change that doesn't fit in is found later, like the leftovers of dead requests. */
    private final ArrayBlockingQueue<Later> gathered = new ArrayBlockingQueue<>(GATHERED);

    private final Thread writer = Threads.daemon("later", this::writeGathered);
    private final Semaphore away = new Semaphore(AWAY);
    private final Semaphore watchers = new Semaphore(WATCHED);
    private final Semaphore replicaReads = new Semaphore(REPLICA_READS);
    private final ScheduledThreadPoolExecutor watch =
            new ScheduledThreadPoolExecutor(1, task -> Threads.daemon("leaves", task));
    private volatile boolean closing;

    /**
     * Creates the shards' client; opens no connection yet.
     *
     * @param patienceMillis how long a call may wait for a group that gives no answer
     * @throws IOException where the settings' {@code ca-file} can't be read
     */
    public Shards(MemberSettings settings, int patienceMillis) throws IOException {
        this.settings = settings;
        this.authority = settings.access().ca() == null
                ? null
                : new Authority(settings.access().ca());
        this.outlets = settings.outlets();
        this.patienceNanos = TimeUnit.MILLISECONDS.toNanos(patienceMillis);
        this.names = new Names(settings.access().dns());
        writer.start();
        var unused = watch.scheduleWithFixedDelay(
                () -> groups.values().forEach(Group::leave), WATCH_MILLIS, WATCH_MILLIS, TimeUnit.MILLISECONDS);
    }

    private Group group(String name) {
        MemberSettings.Group wanted = settings.groups().get(name);
        if (wanted == null) {
            throw new IllegalArgumentException("no group " + name);
        }
        return servers(name, wanted.writes(), LIFETIME_MILLIS);
    }

    /** The pool of connections to the servers that this name leads to. */
    private Group servers(String name, Endpoint leads, long lifetimeMillis) {
        return groups.computeIfAbsent(name, missing -> {
            HikariConfig pool = new HikariConfig();
            pool.setPoolName(name);
            GroupSource source = new GroupSource(names, leads, settings.access().credentials(), authority);
            pool.setDataSource(source);
            pool.setTransactionIsolation("TRANSACTION_READ_COMMITTED");
            pool.setMaximumPoolSize(settings.access().connections());
            // 1,000 pools with a connection each would be 1,000 connections of each instance of the service.
            pool.setMinimumIdle(0);
            pool.setConnectionTimeout(1_000);
            pool.setValidationTimeout(500);
            // Shorter than the server's patience, see GroupSource.
            pool.setIdleTimeout(20_000);
            pool.setMaxLifetime(lifetimeMillis);
            pool.setInitializationFailTimeout(-1);
            pool.setScheduledExecutor(upkeep);
            pool.setExceptionOverrideClassName(EvictReadOnly.class.getName());
            return new Group(
                    new HikariDataSource(pool), source, settings.access().connections());
        });
    }

    /** Runs one transaction. Its first statements {@link #BEGIN begin} it, since a separate statement would cost one more round trip. */
    private <T> T in(Shard shard, Work<T> work) throws ShardException {
        return in(shard, Step.FIRST, true, work);
    }

    /** Runs one statement, or several that need no transaction. */
    private <T> T ask(Shard shard, Work<T> work) throws ShardException {
        return in(shard, Step.FIRST, false, work);
    }

    private <T> T in(Shard shard, Step step, boolean transaction, Work<T> work) throws ShardException {
        return in(shard.group(), step, transaction, connection -> {
            if (!rightShards.contains(shard)) {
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
        String wanted = settings.shards().buckets(shard);
        for (String made : list(
                connection,
                shard,
                row -> row.getString(1),
                "SELECT TABLE_COMMENT FROM information_schema.TABLES WHERE TABLE_SCHEMA=? AND TABLE_NAME='member'",
                shard.schema())) {
            if (!made.isEmpty() && !made.equals(wanted)) {
                throw new SettingsException(
                        "shard " + shard + ": " + wanted + " by the settings (must be " + made
                                + ", for which it was made: 'buckets', 'schemas' and 'count' can't be changed)",
                        null);
            }
            rightShards.add(shard);
        }
    }

    private <T> T in(String name, Step step, boolean transaction, Work<T> work) throws ShardException {
        Group group = group(name);
        Semaphore turns = Objects.requireNonNull(group.turns.get(step));
        long end = System.nanoTime() + patienceNanos;
        boolean patient = group.silent();
        // Where waiting was in vain for one request, the others hear at once.
        boolean down = patient && group.silent(patienceNanos) && group.asked();
        if (down || (patient && !away.tryAcquire())) {
            throw new ShardException(name, false, "group " + name + " gives no answer", null);
        }
        boolean begun = false;
        try {
            begun = mayBegin(group, turns, patient, end);
            if (!begun) {
                throw new ShardException(name, false, "group " + name + " has more requests than it answers", null);
            }
            group.asks();
            boolean unknown = false;
            while (true) {
                try {
                    T result = once(name, group, transaction, work);
                    group.askedNanos = 0;
                    return result;
                } catch (ShardException e) {
                    unknown |= e.unknown();
                    patient = patient || away.tryAcquire();
                    if (!patient || System.nanoTime() >= end) {
                        watchIfAway(name, group);
                        throw new ShardException(name, unknown, String.valueOf(e.getMessage()), e.getCause());
                    }
                    LockSupport.parkNanos(PAUSE_NANOS);
                }
            }
        } finally {
            if (begun) {
                turns.release();
            }
            if (patient) {
                away.release();
            }
        }
    }

    /**
     * Starts a thread that watches a group that is away. Beyond {@link #WATCHED} groups, a request has to find out when a group is
     * back.
     */
    private void watchIfAway(String name, Group group) {
        if (!group.silent(patienceNanos) || !group.silent() || !watchers.tryAcquire()) {
            return;
        }
        if (!group.watched.compareAndSet(false, true)) {
            watchers.release();
            return;
        }
        Threads.daemon("awaits-" + name, () -> {
                    try {
                        while (!closing && group.silent() && !answers(name, group)) {
                            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(WATCH_MILLIS));
                        }
                    } finally {
                        group.watched.set(false);
                        watchers.release();
                    }
                })
                .start();
    }

    private static boolean answers(String name, Group group) {
        try {
            Object unused = once(name, group, false, connection -> {
                run(connection, "DO 0");
                return name;
            });
            group.askedNanos = 0;
            return true;
        } catch (ShardException e) {
            LOG.debug("group {} is still away", name, e);
            return false;
        }
    }

    /**
     * Waits for a turn at a busy group, and returns whether the request may begin.
     *
     * @param patient whether the request already counts among those that wait for groups that are away
     */
    private boolean mayBegin(Group group, Semaphore turns, boolean patient, long endNanos) {
        if (turns.tryAcquire()) {
            return true;
        }
        if (turns.getQueueLength() >= WAITING) {
            return false;
        }
        boolean counted = false;
        try {
            while (System.nanoTime() - endNanos < 0) {
                if (turns.tryAcquire(TURN_MILLIS, TimeUnit.MILLISECONDS)) {
                    return true;
                }
                if (!patient && !counted && group.silent()) {
                    counted = away.tryAcquire();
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
                away.release();
            }
        }
    }

    private static <T> T once(String name, Group group, boolean transaction, Work<T> work) throws ShardException {
        boolean committing = false;
        group.source.want();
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
                    leave(group, connection);
                }
                throw e;
            } finally {
                group.busy.remove(connection);
            }
        } catch (SQLException e) {
            String state = e.getSQLState();
            boolean lost = state == null || state.startsWith("08");
            // The pool says only that it has no connection.
            Throwable why = e instanceof SQLTransientConnectionException ? group.source.problem() : e.getCause();
            // The driver's sentences go on for some lines.
            String sentence =
                    String.valueOf((why == null ? e : why).getMessage()).split("\\R", 2)[0];
            throw new ShardException(name, committing && lost, "group " + name + ": " + sentence, e);
        }
    }

    private static void run(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            boolean unused = statement.execute(sql);
        }
    }

    /** Rolls back, or evicts the connection: nobody may get a connection with an open transaction. */
    private static void leave(Group group, Connection connection) {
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

    private static int change(Connection connection, Shard shard, String sql, Object... values) throws SQLException {
        try (PreparedStatement statement = prepare(connection, shard, sql, values)) {
            boolean unused = statement.execute();
            return statement.getUpdateCount();
        }
    }

    private static int change(Connection connection, Shard shard, Statements all) throws SQLException {
        return change(connection, shard, all.sql(), all.values());
    }

    /** Inserts a row. Returns true if this call inserted it; false if its key was taken. */
    private static boolean insert(Connection connection, Shard shard, String sql, Object... values)
            throws SQLException {
        try {
            int unused = change(connection, shard, sql, values);
            return true;
        } catch (SQLException e) {
            if (e.getErrorCode() == DUPLICATE) {
                return false;
            }
            throw e;
        }
    }

    /** The first number in the result; null if there is no row. */
    private static @Nullable Long number(Connection connection, Shard shard, String sql, Object... values)
            throws SQLException {
        try (PreparedStatement statement = prepare(connection, shard, sql, values)) {
            boolean answer = statement.execute();
            while (!answer) {
                answer = statement.getMoreResults();
            }
            try (ResultSet rows = statement.getResultSet()) {
                return rows.next() ? rows.getLong(1) : null;
            }
        }
    }

    private static <T> List<T> list(Connection connection, Shard shard, Row<T> row, String sql, Object... values)
            throws SQLException {
        List<T> found = new ArrayList<>();
        try (PreparedStatement statement = prepare(connection, shard, sql, values);
                ResultSet rows = statement.executeQuery()) {
            while (rows.next()) {
                found.add(row.read(rows));
            }
        }
        return found;
    }

    // The account's shard.

    @Override
    public Owner reserve(Account account, long member, String token) throws ShardException {
        Shard shard = settings.shards().ofAccount(account);
        return ask(shard, connection -> {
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
        return ask(shard, connection -> Optional.ofNullable(owner(connection, shard, account)))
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
    public void own(Account account, long member, String token) {
        later(
                settings.shards().ofAccount(account),
                "UPDATE {}.owner SET settled=1 WHERE platform=? AND account=? AND token=? AND member_id=? AND settled=0",
                account.platform(),
                account.name(),
                token,
                member);
    }

    private void later(Shard shard, String sql, Object... values) {
        boolean unused = gathered.offer(new Later(shard, sql.replace("{}", shard.schema()), List.of(values)));
    }

    private void writeGathered() {
        while (!closing || !gathered.isEmpty()) {
            LockSupport.parkNanos(GATHER_NANOS);
            List<Later> some = new ArrayList<>();
            int unused = gathered.drainTo(some);
            Map<String, List<Later>> byGroup = some.stream()
                    .collect(Collectors.groupingBy(one -> one.shard().group()));
            // What is left out is found later, like what was left by requests that have died.
            byGroup.keySet().removeIf(group -> group(group).silent());
            byGroup.forEach(this::write);
        }
    }

    private void write(String group, List<Later> all) {
        try {
            for (int i = 0; i < all.size(); i += AT_A_TIME) {
                List<Later> some = all.subList(i, Math.min(all.size(), i + AT_A_TIME));
                Object unused = in(
                        some.get(0).shard(),
                        Step.NEXT,
                        true,
                        connection -> change(
                                connection,
                                some.get(0).shard(),
                                some.stream().map(Later::sql).collect(Collectors.joining(";", BEGIN + ";", "")),
                                some.stream()
                                        .flatMap(one -> one.values().stream())
                                        .toArray()));
            }
        } catch (ShardException | RuntimeException e) {
            // This thread is the only one that does it.
            LOG.info("{} changes in group {} are made later: {}", all.size(), group, e.getMessage());
        }
    }

    @Override
    public void release(Account account, long member, String token) throws ShardException {
        Shard shard = settings.shards().ofAccount(account);
        Object unused = in(
                shard,
                Step.NEXT,
                false,
                connection -> change(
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
        String token = ask(
                        shard, connection -> Optional.ofNullable(token(connection, shard, "binding", member, account)))
                .orElse(null);
        if (token == null) {
            return true;
        }
        Owner owner = reserve(account, member, token);
        if (owner.member() != member || !owner.token().equals(token)) {
            if (close(owner.member(), account, owner.token()) == Outcome.BOUND) {
                return false;
            }
            // In one step: it mustn't be free in between.
            Shard accounts = settings.shards().ofAccount(account);
            Object unused = ask(
                    accounts,
                    connection -> change(
                            connection,
                            accounts,
                            "UPDATE {}.owner SET member_id=?, token=?, settled=0 WHERE platform=? AND account=? AND member_id=? AND token=?",
                            member,
                            token,
                            account.platform(),
                            account.name(),
                            owner.member(),
                            owner.token()));
            return restore(account, member);
        }
        own(account, member, token);
        return true;
    }

    /** Locks an account: until {@link #unlock}, nobody is told its owner. */
    public void lock(Account account) throws ShardException {
        changeOwner(account, "settled=" + LOCKED + " WHERE");
    }

    /** Unlocks an account; does nothing if it isn't locked. */
    public void unlock(Account account) throws ShardException {
        changeOwner(account, "settled=1 WHERE settled=" + LOCKED + " AND");
    }

    private void changeOwner(Account account, String how) throws ShardException {
        Shard shard = settings.shards().ofAccount(account);
        String sql = "UPDATE {}.owner SET " + how + " platform=? AND account=?";
        Object unused = ask(shard, connection -> change(connection, shard, sql, account.platform(), account.name()));
    }

    /** Whether an audit has {@link #lock locked} the account. */
    public boolean locked(Account account) throws ShardException {
        return !pairs(
                        settings.shards().ofAccount(account),
                        ALL_LOCKED + " AND platform=? AND account=?",
                        account.platform(),
                        account.name())
                .isEmpty();
    }

    /** The accounts of a shard that are {@link #lock locked}. */
    public List<Pair> locked(Shard shard) throws ShardException {
        return pairs(shard, ALL_LOCKED);
    }

    /** Stores an audit's finding in the first shard, for operators. A repeated finding replaces the earlier one. */
    public void record(String kind, Account account, long member, boolean mended, String reason) throws ShardException {
        Shard first = settings.shards().shards().get(0);
        Object unused = ask(
                first,
                connection -> change(
                        connection,
                        first,
                        "REPLACE INTO {}.finding (platform, account, member_id, kind, mended, reason) VALUES (?, ?, ?, ?, ?, ?)",
                        account.platform(),
                        account.name(),
                        member,
                        kind,
                        mended,
                        reason));
    }

    // The member's shard.

    private static @Nullable Long lock(Connection connection, Shard shard, long member) throws SQLException {
        return number(connection, shard, LOCK, member);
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
    private Statements raise(Statements before, long member) {
        return tell(
                before.with("UPDATE {}.member SET version=LAST_INSERT_ID(version+1) WHERE member_id=?", member),
                member,
                "LAST_INSERT_ID()");
    }

    private Statements tell(Statements before, long member, String version) {
        List<Object> values = new ArrayList<>();
        outlets.forEach(outlet -> values.addAll(List.of(outlet, member)));
        return outlets.isEmpty()
                ? before
                : before.with(
                        "REPLACE INTO {}.outbox (outlet, member_id, version) VALUES "
                                + repeated("(?, ?, " + version + ")", outlets.size()),
                        values.toArray());
    }

    @Override
    public Answer bind(long member, Account account, String token) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        Statements all = new Statements()
                .with(LOCK, member)
                .with("INSERT INTO {}.attempt (token, outcome) VALUES (?, " + BOUND + ")", token)
                .with(
                        "INSERT INTO {}.binding (member_id, platform, account, token) VALUES (?, ?, ?, ?)",
                        member,
                        account.platform(),
                        account.name(),
                        token);
        Statements unused = raise(all, member);
        return in(shard, Step.NEXT, true, connection -> {
            Long version = null;
            boolean fresh = true;
            try {
                version = number(connection, shard, all.sql(), all.values());
            } catch (SQLException e) {
                if (e.getErrorCode() != DUPLICATE) {
                    throw e;
                }
                fresh = false;
            }
            if (fresh && version != null) {
                return new Answer(Result.BOUND, version + 1);
            }
            // Nothing of it may stay.
            run(connection, "ROLLBACK");
            return fresh ? new Answer(Result.NO_MEMBER, 0) : before(connection, shard, member, account, token);
        });
    }

    /** The answer when a token couldn't bind an account, with the reason from the shard. */
    private static Answer before(Connection connection, Shard shard, long member, Account account, String token)
            throws SQLException {
        Long version = version(connection, shard, member, account, token);
        if (version != null) {
            // The same request again.
            return new Answer(Result.BOUND, version);
        }
        // One key for two accounts, or one that was given up.
        boolean used = number(connection, shard, "SELECT 1 FROM {}.attempt WHERE token=?", token) != null;
        return new Answer(used ? Result.VOID : Result.PLATFORM_TAKEN, 0);
    }

    @Override
    public Unbound unbind(long member, Account account, String key) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        return in(shard, connection -> {
            Long version = lock(connection, shard, member);
            if (version == null) {
                return new Unbound(new Answer(Result.NO_MEMBER, 0), null);
            }
            // Of this request only: the same key may have bound the account, or taken another one away.
            String used = UUID.nameUUIDFromBytes((key + " " + member + " " + account).getBytes(StandardCharsets.UTF_8))
                    .toString();
            boolean first = insert(
                    connection, shard, "INSERT INTO {}.attempt (token, outcome) VALUES (?, " + TAKEN_AWAY + ")", used);
            String token = first ? token(connection, shard, "binding", member, account) : null;
            if (token == null) {
                // An earlier call may have died before the account's shard heard of it.
                return new Unbound(
                        new Answer(Result.FREE, version), token(connection, shard, "given_up", member, account));
            }
            Statements all = new Statements()
                    .with(
                            "INSERT INTO {}.given_up (token, member_id, platform, account) VALUES (?, ?, ?, ?)",
                            token,
                            member,
                            account.platform(),
                            account.name())
                    .with("DELETE FROM {}.binding WHERE token=?", token)
                    .with("REPLACE INTO {}.attempt (token, outcome) VALUES (?, " + UNBOUND + ")", token);
            int unused = change(connection, shard, raise(all, member));
            return new Unbound(new Answer(Result.FREE, version + 1), token);
        });
    }

    /**
     * Notes in the background that the account's shard knows of the unbinding. Nobody needs to wait for this: a repeated request finds
     * nothing left to do.
     */
    @Override
    public void heard(long member, Account account, String token) {
        later(settings.shards().ofMember(member), "DELETE FROM {}.given_up WHERE token=?", token);
        // Only for a report: where a failover loses this, nobody writes it again.
        later(
                settings.shards().ofAccount(account),
                "REPLACE INTO {}.former (platform, account, member_id) VALUES (?, ?, ?)",
                account.platform(),
                account.name(),
                member);
    }

    @Override
    public Outcome close(long member, Account account, String token) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        return in(shard, Step.NEXT, false, connection -> {
            // What was bound long ago has no attempt any more, but is there.
            if (bound(connection, shard, member, account, token)) {
                return Outcome.BOUND;
            }
            if (insert(connection, shard, "INSERT INTO {}.attempt (token, outcome) VALUES (?, " + VOID + ")", token)) {
                return Outcome.OVER;
            }
            // Somebody has used it, perhaps this moment.
            return bound(connection, shard, member, account, token) ? Outcome.BOUND : Outcome.OVER;
        });
    }

    private static boolean bound(Connection connection, Shard shard, long member, Account account, String token)
            throws SQLException {
        return version(connection, shard, member, account, token) != null;
    }

    /** The member's version, if this token has bound the account to the member; otherwise null. */
    private static @Nullable Long version(
            Connection connection, Shard shard, long member, Account account, String token) throws SQLException {
        return number(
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
    public Answer look(long member, Account account) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        return in(shard, Step.NEXT, false, connection -> {
            Long version = number(
                    connection,
                    shard,
                    "SELECT m.version FROM {}.member m JOIN {}.binding b USING (member_id)"
                            + " WHERE member_id=? AND platform=? AND account=?",
                    member,
                    account.platform(),
                    account.name());
            return version == null ? new Answer(Result.FREE, 0) : new Answer(Result.BOUND, version);
        });
    }

    /** Creates a member if none has this number. Returns the member's version, or 0 if another token has created it. */
    public long create(long member, String token) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        Statements all = tell(
                new Statements()
                        .with(BEGIN)
                        .with("INSERT INTO {}.member (member_id, version, token) VALUES (?, 1, ?)", member, token),
                member,
                "1");
        return in(shard, connection -> {
            if (insert(connection, shard, all.sql(), all.values())) {
                return 1L;
            }
            Long version = number(
                    connection, shard, "SELECT version FROM {}.member WHERE member_id=? AND token=?", member, token);
            return version == null ? 0L : version;
        });
    }

    /**
     * Raises a member's version above this version, which a copy has. The shard has lost that version, and the copy takes nothing
     * older.
     */
    public void passBy(long member, long version) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        Object unused = in(shard, connection -> {
            Long now = lock(connection, shard, member);
            return now == null || now > version
                    ? 0
                    : change(
                            connection,
                            shard,
                            raise(
                                    new Statements()
                                            .with("UPDATE {}.member SET version=? WHERE member_id=?", version, member),
                                    member));
        });
    }

    /** Whether the member's group has answered nothing for a while, and somebody waits for it: it may be failing over. */
    public boolean silent(long member) {
        Group group = group(settings.shards().ofMember(member).group());
        return group.silent() && group.asked();
    }

    /**
     * A member as a replica near this service has it, which may be seconds old. One try.
     *
     * @return null if the replica lacks the member, the settings name no such replicas, or the replicas are busy or silent
     */
    public @Nullable Member replicated(long member) throws ShardException {
        Shard shard = settings.shards().ofMember(member);
        MemberSettings.Group group = settings.groups().get(shard.group());
        if (group == null || group.reads() == null) {
            return null;
        }
        Group replicas = servers(shard.group() + " (replicas)", group.reads(), REPLICA_LIFETIME_MILLIS);
        Semaphore turns = Objects.requireNonNull(replicas.turns.get(Step.FIRST));
        // While they are silent one request waits for them. All others go to the primary at once.
        if ((replicas.silent() && replicas.asked()) || !replicaReads.tryAcquire()) {
            return null;
        }
        boolean begun = turns.tryAcquire();
        try {
            if (!begun) {
                return null;
            }
            replicas.asks();
            List<Bound> rows =
                    once(shard.group(), replicas, false, connection -> bound(connection, shard, List.of(member)));
            replicas.askedNanos = 0;
            return rows.isEmpty() ? null : gathered(rows).get(0);
        } finally {
            if (begun) {
                turns.release();
            }
            replicaReads.release();
        }
    }

    /** A member; null where there is none. */
    public @Nullable Member member(long member) throws ShardException {
        List<Member> found = members(List.of(member));
        return found.isEmpty() ? null : found.get(0);
    }

    /** The members with these numbers, as far as they exist. */
    public List<Member> members(Collection<Long> members) throws ShardException {
        Map<Shard, List<Long>> byShard = members.stream().collect(Collectors.groupingBy(settings.shards()::ofMember));
        List<Member> found = new ArrayList<>();
        for (Map.Entry<Shard, List<Long>> one : byShard.entrySet()) {
            found.addAll(members(one.getKey(), one.getValue()));
        }
        return found;
    }

    private record Bound(
            long member,
            long version,
            @Nullable String platform,
            @Nullable String account) {}

    /** The members with these numbers in one shard, as far as they exist. */
    public List<Member> members(Shard shard, List<Long> members) throws ShardException {
        return gathered(ask(shard, connection -> bound(connection, shard, members)));
    }

    private static List<Bound> bound(Connection connection, Shard shard, List<Long> members) throws SQLException {
        return list(
                connection,
                shard,
                row -> new Bound(row.getLong(1), row.getLong(2), row.getString(3), row.getString(4)),
                "SELECT m.member_id, m.version, b.platform, b.account FROM {}.member m LEFT JOIN {}.binding b"
                        + " USING (member_id) WHERE m.member_id IN (" + repeated("?", members.size())
                        + ") ORDER BY m.member_id, b.platform",
                members.toArray());
    }

    private static List<Member> gathered(List<Bound> rows) {
        List<Member> found = new ArrayList<>();
        for (int i = 0; i < rows.size(); ) {
            Bound first = rows.get(i);
            List<Account> accounts = new ArrayList<>();
            for (; i < rows.size() && rows.get(i).member() == first.member(); i++) {
                Bound row = rows.get(i);
                if (row.platform() != null && row.account() != null) {
                    accounts.add(new Account(row.platform(), row.account()));
                }
            }
            found.add(new Member(first.member(), first.version(), accounts));
        }
        return found;
    }

    private static String repeated(String marks, int count) {
        return String.join(", ", Collections.nCopies(count, marks));
    }

    // Whole shards.

    /** The next members after the given member, by number. */
    public List<Version> members(Shard shard, long member, int most) throws ShardException {
        return versions(
                shard,
                "SELECT member_id, version FROM {}.member WHERE member_id > ? ORDER BY member_id LIMIT ?",
                member,
                most);
    }

    /** Whether {@link #waiting}, {@link #abandoned}, {@link #givenUp} or {@link #forgetTokens} would find anything: one question instead of four. */
    public boolean anythingLeft(Shard shard, int seconds) throws ShardException {
        return ask(shard, connection -> {
            Long found = number(
                    connection,
                    shard,
                    "SELECT EXISTS(SELECT 1 FROM {}.outbox WHERE at < NOW(3) - INTERVAL ? SECOND)"
                            + " OR EXISTS(SELECT 1 FROM {}.owner WHERE settled=0 AND reserved_at < NOW(3) - INTERVAL ? SECOND)"
                            + " OR EXISTS(SELECT 1 FROM {}.given_up WHERE at < NOW(3) - INTERVAL ? SECOND)"
                            + " OR EXISTS(SELECT 1 FROM {}.attempt WHERE at < NOW(3) - INTERVAL 1 DAY)",
                    seconds,
                    seconds,
                    seconds);
            return found == null || found != 0;
        });
    }

    /** The outlets that may not have heard of members which changed more than so many seconds ago. */
    public List<String> waiting(Shard shard, int seconds) throws ShardException {
        return ask(
                shard,
                connection -> list(
                        connection,
                        shard,
                        row -> row.getString(1),
                        "SELECT outlet FROM {}.outbox WHERE at < NOW(3) - INTERVAL ? SECOND GROUP BY outlet",
                        seconds));
    }

    /** Members that changed more than so many seconds ago, and of which an outlet may not have heard. */
    public List<Version> outbox(Shard shard, String outlet, int seconds, int most) throws ShardException {
        return versions(
                shard,
                "SELECT member_id, version FROM {}.outbox WHERE outlet=? AND at < NOW(3) - INTERVAL ? SECOND LIMIT ?",
                outlet,
                seconds,
                most);
    }

    /** Notes that an outlet has nothing older than these versions. */
    public void told(Shard shard, String outlet, List<Version> members) throws ShardException {
        List<Object> values = new ArrayList<>(List.of(outlet));
        members.forEach(one -> values.add(one.member()));
        members.forEach(one -> values.addAll(List.of(one.member(), one.version())));
        Object unused = ask(
                shard,
                connection -> change(
                        connection,
                        shard,
                        "DELETE FROM {}.outbox WHERE outlet=? AND member_id IN (" + repeated("?", members.size())
                                + ") AND (member_id, version) IN ("
                                + repeated("(?, ?)", members.size()) + ")",
                        values.toArray()));
    }

    /** Queues the members that changed in the last so many seconds for an outlet again, since it may have lost them. */
    public void tellAgain(Shard shard, String outlet, int seconds) throws ShardException {
        tellAgain(
                shard,
                outlet,
                versions(
                        shard,
                        "SELECT member_id, version FROM {}.member WHERE updated_at > NOW(3) - INTERVAL ? SECOND",
                        seconds));
    }

    /** Queues all members of the shard for an outlet, since nobody knows which of them it lacks. */
    public void tellAll(Shard shard, String outlet) throws ShardException {
        List<Version> page = members(shard, 0, PAGE);
        while (!page.isEmpty()) {
            tellAgain(shard, outlet, page);
            page = members(shard, page.get(page.size() - 1).member(), PAGE);
        }
    }

    private void tellAgain(Shard shard, String outlet, List<Version> members) throws ShardException {
        for (int i = 0; i < members.size(); i += PAGE) {
            List<Object> values = new ArrayList<>();
            List<Version> some = members.subList(i, Math.min(members.size(), i + PAGE));
            some.forEach(one -> values.addAll(List.of(outlet, one.member(), one.version())));
            // A member may have changed since it was read.
            Object unused = ask(
                    shard,
                    connection -> change(
                            connection,
                            shard,
                            "INSERT INTO {}.outbox (outlet, member_id, version) VALUES "
                                    + repeated("(?, ?, ?)", some.size())
                                    + " ON DUPLICATE KEY UPDATE version=GREATEST(version, VALUES(version))",
                            values.toArray()));
        }
    }

    private List<Version> versions(Shard shard, String sql, Object... values) throws ShardException {
        return ask(
                shard,
                connection -> list(connection, shard, row -> new Version(row.getLong(1), row.getLong(2)), sql, values));
    }

    /** Reservations that are older than so many seconds: their requests have died. The given number of first rows is skipped. */
    public List<Pair> abandoned(Shard shard, int seconds, int but, int most) throws ShardException {
        return pairs(
                shard,
                "SELECT platform, account, member_id, token FROM {}.owner WHERE settled=0"
                        + " AND reserved_at < NOW(3) - INTERVAL ? SECOND ORDER BY reserved_at LIMIT ?, ?",
                seconds,
                but,
                most);
    }

    /**
     * Accounts that members gave up over so many seconds ago, unknown to the accounts' shards: their requests have died. The given
     * number of first rows is skipped.
     */
    public List<Pair> givenUp(Shard shard, int seconds, int but, int most) throws ShardException {
        return pairs(
                shard,
                "SELECT platform, account, member_id, token FROM {}.given_up WHERE at < NOW(3) - INTERVAL ? SECOND"
                        + " ORDER BY at LIMIT ?, ?",
                seconds,
                but,
                most);
    }

    /** The next bindings after the given member and platform, in that order. */
    public List<Pair> bindings(Shard shard, long member, String platform, int most) throws ShardException {
        return pairs(
                shard,
                "SELECT platform, account, member_id, token FROM {}.binding WHERE member_id > ? OR (member_id = ? AND platform > ?)"
                        + " ORDER BY member_id, platform LIMIT ?",
                member,
                member,
                platform,
                most);
    }

    /** The next owners behind this account. */
    public List<Pair> owners(Shard shard, String platform, String account, int most) throws ShardException {
        return pairs(
                shard,
                "SELECT platform, account, member_id, token FROM {}.owner WHERE platform > ? OR (platform = ? AND account > ?)"
                        + " ORDER BY platform, account LIMIT ?",
                platform,
                platform,
                account,
                most);
    }

    /** The owners of these accounts of one shard; accounts without an owner are left out. */
    public Map<Account, Long> owners(Shard shard, List<Account> accounts) throws ShardException {
        List<Object> values = new ArrayList<>();
        accounts.forEach(account -> values.addAll(List.of(account.platform(), account.name())));
        return pairs(
                        shard,
                        "SELECT platform, account, member_id, token FROM {}.owner WHERE (platform, account) IN ("
                                + repeated("(?, ?)", accounts.size()) + ")",
                        values.toArray())
                .stream()
                .collect(Collectors.toMap(Pair::account, Pair::member));
    }

    /** The given pairs whose account is bound to their member, by any token. All members belong to one shard. */
    public Set<Pair> bound(Shard shard, List<Pair> pairs) throws ShardException {
        List<Object> values = new ArrayList<>();
        pairs.forEach(
                pair -> values.addAll(List.of(pair.member(), pair.account().platform())));
        Map<Account, Set<Long>> members = pairs(
                        shard,
                        "SELECT platform, account, member_id, token FROM {}.binding WHERE (member_id, platform) IN ("
                                + repeated("(?, ?)", pairs.size()) + ")",
                        values.toArray())
                .stream()
                .collect(Collectors.groupingBy(Pair::account, Collectors.mapping(Pair::member, Collectors.toSet())));
        return pairs.stream()
                .filter(pair -> members.getOrDefault(pair.account(), Set.of()).contains(pair.member()))
                .collect(Collectors.toSet());
    }

    private List<Pair> pairs(Shard shard, String sql, Object... values) throws ShardException {
        return ask(
                shard,
                connection -> list(
                        connection,
                        shard,
                        row -> new Pair(
                                new Account(row.getString(1), row.getString(2)), row.getLong(3), row.getString(4)),
                        sql,
                        values));
    }

    /** An account of this shard that members have given up, with the number of those members and one of them. */
    public record Former(Account account, int members, long member) {}

    /** Drops the former members that gave accounts up more than {@value #FORMER_DAYS} days ago. */
    public void forgetFormer(Shard shard) throws ShardException {
        int forgotten = PAGE;
        while (forgotten == PAGE) {
            forgotten = ask(
                    shard,
                    connection -> change(
                            connection,
                            shard,
                            "DELETE FROM {}.former WHERE at < NOW(3) - INTERVAL ? DAY LIMIT ?",
                            FORMER_DAYS,
                            PAGE));
        }
    }

    /** The accounts that more than so many members have given up in the last {@value #FORMER_DAYS} days. */
    public List<Former> former(Shard shard, int members, int most) throws ShardException {
        return ask(
                shard,
                connection -> list(
                        connection,
                        shard,
                        row -> new Former(
                                new Account(row.getString(1), row.getString(2)), row.getInt(3), row.getLong(4)),
                        "SELECT platform, account, COUNT(*), MAX(member_id) FROM {}.former WHERE at >= NOW(3) - INTERVAL ? DAY"
                                + " GROUP BY platform, account HAVING COUNT(*) > ? LIMIT ?",
                        FORMER_DAYS,
                        members,
                        most));
    }

    /** Drops the outcomes of tokens older than a day, by when clients have given up; returns their number. */
    public int forgetTokens(Shard shard, int most) throws ShardException {
        return ask(
                shard,
                connection -> change(
                        connection, shard, "DELETE FROM {}.attempt WHERE at < NOW(3) - INTERVAL 1 DAY LIMIT ?", most));
    }

    /**
     * The place for data that concerns all shards.
     *
     * @param source the connections to that place
     */
    public record Home(DataSource source, String schema) {}

    /** The first shard. */
    public Home home() {
        Shard first = settings.shards().shards().get(0);
        return new Home(group(first.group()).pool, first.schema());
    }

    /** Changes a shard, bypassing all rules. */
    public void damage(Shard shard, String sql, Object... values) throws ShardException {
        Object unused = ask(shard, connection -> change(connection, shard, sql, values));
    }

    /**
     * Checks the shard's buckets; changes nothing.
     *
     * @throws SettingsException where the shard was made for other buckets than the settings give it
     */
    public void check(Shard shard) throws ShardException {
        Object unused = ask(shard, connection -> shard);
    }

    /** Makes a shard's schema and tables where they are missing. */
    public void apply(Shard shard, List<String> statements) throws ShardException {
        Object unused = ask(shard, connection -> {
            for (String statement : statements) {
                change(
                        connection,
                        shard,
                        statement
                                .replace("{schema}", shard.schema())
                                .replace("{buckets}", settings.shards().buckets(shard)));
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
        upkeep.shutdownNow();
        watch.shutdownNow();
    }
}
