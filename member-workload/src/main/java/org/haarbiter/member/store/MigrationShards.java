package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.BEGIN;
import static org.haarbiter.member.store.ShardSql.placeholders;
import static org.haarbiter.member.store.ShardSql.queryList;
import static org.haarbiter.member.store.ShardSql.queryLong;
import static org.haarbiter.member.store.ShardSql.update;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.MemberWriter;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.migration.core.AccountClaim;
import org.haarbiter.member.migration.core.LoggedRequest;
import org.haarbiter.member.migration.core.MigrationDatabase;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.migration.core.StaleEpochException;
import org.haarbiter.member.store.ShardSql.Statements;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The shards as a database of a migration. Requests hold a shared lock on their shard's fence while they commit. Mirror
 * writes lock it exclusively, so they can compare versions and then write in bulk. Thread-safe.
 */
public final class MigrationShards implements MigrationDatabase.Sharded, AutoCloseable {
    /** A shard has this table from {@code member schema} until the migration completes, and again after a rollback. */
    static final String FENCE_TABLE = "migration_fence";

    private static final Logger LOG = LoggerFactory.getLogger(MigrationShards.class);
    private static final int ER_NO_SUCH_TABLE = 1146;
    private static final String SELECT_FENCE = "SELECT epoch FROM {}.migration_fence";
    private static final int THREADS = 4;
    private static final int BATCH_SIZE = 500;

    /** Added to each shard's share of a page. Otherwise chance would make the pages of a large fleet tiny. */
    private static final int PAGE_MARGIN = 20;

    private interface ShardTask<T> {
        List<T> run(Shard shard) throws ShardException;
    }

    private interface ItemsTask<I, T> {
        List<T> run(Shard shard, List<I> items) throws ShardException;
    }

    private interface SchemaChange {
        void run(Connection connection, Shard shard) throws SQLException;
    }

    private interface BatchWriter<T> {
        Statements prepare(Connection connection, Shard shard, List<T> batch) throws SQLException;
    }

    private final ShardExecutor executor;
    private final ShardMap shards;
    private final DeferredWriter deferred;
    private final MemberStore members;
    private final ExecutorService threads = Executors.newFixedThreadPool(THREADS, DaemonThreads.factory("migration"));

    MigrationShards(ShardExecutor executor, ShardMap shards, DeferredWriter deferred, MemberStore members) {
        this.executor = executor;
        this.shards = shards;
        this.deferred = deferred;
        this.members = members;
    }

    /** Creates the migration's tables in every shard, if they are missing. */
    public void createTables() throws ShardException {
        reopen(0);
    }

    /** Allows direct writes and drops those tables, unless a later epoch has reopened them. Logged writes then fail. */
    public void dropTables(long epoch) throws ShardException {
        changeSchemas((connection, shard) -> {
            Long fence = readFence(connection, shard, new Statements().with(SELECT_FENCE));
            if (fence != null && fence > epoch) {
                throw new StaleEpochException("shard " + shard, epoch);
            }
            renameColumn(connection, shard, "fenced", "direct");
            int _ = update(
                    connection, shard, "DROP TABLE IF EXISTS {}.migration_fence, {}.migration_log, {}.migration_claim");
        });
    }

    @Override
    public void reopen(long epoch) throws ShardException {
        changeSchemas((connection, shard) -> update(connection, shard, script("migration-shard.sql"), epoch));
    }

    /**
     * Renames the column that only direct writes name; see {@link MemberStore#insertDecision}. That changes only
     * metadata, and waits for the transactions that have used the table. It also stops instances that know of no
     * migration.
     */
    @Override
    public void fenceDirectWrites(long epoch) throws ShardException {
        changeSchemas((connection, shard) -> {
            checkFence(connection, shard, epoch, new Statements().with(SELECT_FENCE));
            renameColumn(connection, shard, "direct", "fenced");
        });
    }

    private static void renameColumn(Connection connection, Shard shard, String from, String to) throws SQLException {
        for (String table : List.of("member", "attempt")) {
            String find = "SHOW COLUMNS FROM {}." + table + " LIKE '" + from + "'";
            if (!queryList(connection, shard, row -> row.getString(1), find).isEmpty()) {
                int _ = update(connection, shard, "ALTER TABLE {}." + table + " RENAME COLUMN " + from + " TO " + to);
            }
        }
    }

    /** DDL ends a transaction, so a named lock keeps a frozen command from acting on a fence that it read earlier. */
    private void changeSchemas(SchemaChange change) throws ShardException {
        Object _ = inParallel(
                shards.shards(),
                shard -> executor.autoCommit(shard, connection -> {
                    if (!Objects.equals(queryLong(connection, shard, "SELECT GET_LOCK('{}', 1)"), 1L)) {
                        throw new SQLException(
                                "another command is changing shard " + shard, "HY000", ShardSql.ER_LOCK_WAIT_TIMEOUT);
                    }
                    try {
                        // All later statements on a table queue behind DDL that waits for its metadata lock.
                        ShardSql.run(connection, "SET SESSION lock_wait_timeout=1");
                        change.run(connection, shard);
                        return List.of();
                    } finally {
                        int unusedCount = update(
                                connection, shard, "SET SESSION lock_wait_timeout=DEFAULT; DO RELEASE_LOCK('{}')");
                    }
                }));
    }

    static String script(String name) {
        try (InputStream in = Objects.requireNonNull(MigrationShards.class.getResourceAsStream(name))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8).strip();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void fence(long epoch) throws ShardException {
        String sql = "UPDATE {}.migration_fence SET epoch=GREATEST(epoch, ?)";
        Object _ = inParallel(shards.shards(), shard -> List.of(executor.update(shard, sql, epoch)));
    }

    @Override
    public MemberWriter writer(long epoch) {
        // A rejection commits each statement at once. Logging first ensures that a drain after the fence finds it.
        MemberStore logged = members.withListener((connection, shard, request) -> checkFence(
                connection,
                shard,
                epoch,
                new Statements()
                        .with(
                                "REPLACE INTO {}.migration_log VALUES (?, ?, ?, ?, ?)",
                                columns(request).toArray())
                        .with(SELECT_FENCE + " LOCK IN SHARE MODE")));
        return new ShardWriter(
                logged,
                new Bindings(
                        new BindingStore(executor, shards, deferred, logged),
                        (account, e) -> LOG.info("cannot update the owner of {}; will retry", account, e)));
    }

    private static void checkFence(Connection connection, Shard shard, long epoch, Statements query)
            throws SQLException {
        Long fence = readFence(connection, shard, query);
        if (fence == null || fence > epoch) {
            throw new StaleEpochException("shard " + shard, epoch);
        }
    }

    /** Returns null if the tables have been dropped. */
    private static @Nullable Long readFence(Connection connection, Shard shard, Statements query) throws SQLException {
        try {
            return queryLong(connection, shard, query.sql(), query.values());
        } catch (SQLException e) {
            if (e.getErrorCode() != ER_NO_SUCH_TABLE) {
                throw e;
            }
            return null;
        }
    }

    private static List<Object> columns(LoggedRequest request) {
        BindResponse response = request.response();
        return List.of(
                request.member(),
                request.key(),
                request.request(),
                response.result().name(),
                response.version());
    }

    /** Reads a row of either change log: member, key, request, result and version. */
    public static LoggedRequest readRequest(ResultSet row) throws SQLException {
        BindResponse response = new BindResponse(Result.valueOf(row.getString(4)), row.getLong(5));
        return new LoggedRequest(row.getLong(1), row.getString(2), row.getString(3), response);
    }

    @Override
    public List<MemberProfile> read(Collection<Long> ids) throws ShardException {
        return perShard(ids, shards::ofMember, members::getAll);
    }

    /** The ID, at most {@code last}, up to which the shards have about {@code size} members above {@code after}. */
    public long pageEnd(long after, long last, int size) throws ShardException {
        String sql =
                "SELECT member_id FROM {}.member WHERE member_id > ? AND member_id <= ? ORDER BY member_id LIMIT ?, 1";
        int share = size / shards.shards().size() + PAGE_MARGIN;
        return inParallel(
                        shards.shards(), shard -> executor.query(shard, row -> row.getLong(1), sql, after, last, share))
                .stream()
                .reduce(last, Math::min);
    }

    @Override
    public void logAgain(long epoch, long after, long last, List<Long> ids) throws ShardException {
        Statements lock = new Statements().with(BEGIN).with(SELECT_FENCE + " LOCK IN SHARE MODE");
        Map<Shard, List<Long>> byShard = ids.stream().collect(Collectors.groupingBy(shards::ofMember));
        Object _ = inParallel(
                shards.shards(),
                shard -> executor.execute(shard, connection -> {
                    checkFence(connection, shard, epoch, lock);
                    Statements statements = new Statements()
                            .with(
                                    "INSERT IGNORE INTO {}.migration_log SELECT member_id, token, request, result, version FROM {}.attempt"
                                            + " WHERE member_id > ? AND member_id <= ?",
                                    after,
                                    last);
                    List<Long> ofShard = byShard.get(shard);
                    if (ofShard != null) {
                        addRows(
                                statements,
                                "INSERT IGNORE INTO {}.migration_log VALUES %s",
                                queryList(
                                        connection,
                                        shard,
                                        row -> columns(LoggedRequest.creation(row.getLong(1), row.getString(2))),
                                        "SELECT member_id, token FROM {}.member WHERE member_id IN ("
                                                + placeholders("?", ofShard.size()) + ")",
                                        ofShard.toArray()));
                    }
                    return List.of(update(connection, shard, statements));
                }));
    }

    @Override
    public List<Long> memberIds(long after, long last, int limit) throws ShardException {
        String sql =
                "SELECT member_id FROM {}.member WHERE member_id > ? AND member_id <= ? ORDER BY member_id LIMIT ?";
        return inParallel(
                shards.shards(), shard -> executor.query(shard, row -> row.getLong(1), sql, after, last, limit));
    }

    /** The owners of these accounts; accounts without one are left out. */
    public Map<Account, Long> owners(List<Account> accounts) throws ShardException {
        List<BindingRow> rows = perShard(accounts, shards::ofAccount, (shard, ofShard) -> {
            Statements query = new Statements();
            addRows(
                    query,
                    "SELECT platform, account, member_id, token FROM {}.owner WHERE (platform, account) IN (%s)",
                    ofShard.stream().map(account -> row(account)).toList());
            return executor.query(shard, BindingRow::read, query.sql(), query.values());
        });
        return rows.stream().collect(Collectors.toMap(BindingRow::account, BindingRow::member));
    }

    @Override
    public List<LoggedRequest> pending(@Nullable LoggedRequest after) throws ShardException {
        List<Shard> all = shards.shards();
        long member = after == null ? 0 : after.member();
        for (Shard shard : all.subList(after == null ? 0 : all.indexOf(shards.ofMember(member)), all.size())) {
            List<LoggedRequest> page = executor.query(
                    shard,
                    MigrationShards::readRequest,
                    "SELECT * FROM {}.migration_log WHERE member_id > ? OR (member_id = ? AND request_key > ?)"
                            + " ORDER BY member_id, request_key LIMIT " + BATCH_SIZE,
                    member,
                    member,
                    after == null ? "" : after.key());
            if (!page.isEmpty()) {
                return page;
            }
            member = 0;
        }
        return List.of();
    }

    /** The number of entries in the change log. */
    public long countPending() throws ShardException {
        String sql = "SELECT COUNT(*) FROM {}.migration_log";
        return inParallel(shards.shards(), shard -> executor.query(shard, row -> row.getLong(1), sql)).stream()
                .reduce(0L, Long::sum);
    }

    @Override
    public void acknowledge(List<LoggedRequest> requests) throws ShardException {
        Object _ = perShard(requests, request -> shards.ofMember(request.member()), (shard, ofShard) -> {
            Statements deletes = new Statements().with(BEGIN);
            for (LoggedRequest request : ofShard) {
                deletes.with(
                        "DELETE FROM {}.migration_log WHERE member_id=? AND request_key=?",
                        request.member(),
                        request.key());
            }
            return Collections.singletonList(executor.execute(shard, connection -> update(connection, shard, deletes)));
        });
    }

    @Override
    public void storeClaims(MigrationState state, List<AccountClaim> claims) throws ShardException {
        writeBatches(state, claims, claim -> shards.ofAccount(claim.account()), (connection, shard, batch) -> {
            Map<Account, List<AccountClaim>> incoming =
                    batch.stream().collect(Collectors.groupingBy(AccountClaim::account));
            Statements query = new Statements();
            addRows(
                    query,
                    "SELECT * FROM {}.migration_claim WHERE (platform, account) IN (%s) AND term=" + state.term(),
                    incoming.keySet().stream().map(account -> row(account)).toList());
            Map<Account, List<AccountClaim>> stored =
                    queryList(connection, shard, MigrationShards::readClaim, query.sql(), query.values()).stream()
                            .collect(Collectors.groupingBy(AccountClaim::account));
            Statements statements = new Statements();
            List<List<Object>> claimRows = new ArrayList<>();
            List<List<Object>> ownerRows = new ArrayList<>();
            incoming.forEach((account, ofAccount) -> {
                List<AccountClaim> merged = AccountClaim.merge(stored.getOrDefault(account, List.of()), ofAccount);
                Long owner = AccountClaim.owner(merged);
                if (owner != null) {
                    ownerRows.add(row(account, owner, state.bindingToken(), 1));
                }
                for (AccountClaim claim : merged) {
                    claimRows.add(row(account, claim.member(), claim.version(), claim.bound(), state.term()));
                    if (owner == null) {
                        // An owner without a claim has kept the account since an earlier term.
                        statements.with(
                                "DELETE FROM {}.owner WHERE platform=? AND account=? AND member_id=?",
                                row(account, claim.member()).toArray());
                    }
                }
            });
            addRows(statements, "REPLACE INTO {}.migration_claim VALUES %s", claimRows);
            addRows(
                    statements,
                    "REPLACE INTO {}.owner (platform, account, member_id, token, settled) VALUES %s",
                    ownerRows);
            return statements;
        });
    }

    private static AccountClaim readClaim(ResultSet row) throws SQLException {
        return new AccountClaim(
                new Account(row.getString(1), row.getString(2)), row.getLong(3), row.getLong(4), row.getBoolean(5));
    }

    @Override
    public List<LoggedRequest> store(MigrationState state, List<MemberProfile> profiles, List<LoggedRequest> requests)
            throws ShardException {
        writeBatches(
                state,
                profiles,
                member -> shards.ofMember(member.id()),
                (connection, shard, batch) -> prepareMembers(connection, shard, batch, state.bindingToken()));
        writeBatches(state, requests, request -> shards.ofMember(request.member()), (connection, shard, batch) -> {
            Statements statements = new Statements();
            for (LoggedRequest request : batch) {
                String creationToken = request.creationToken();
                if (creationToken != null) {
                    statements.with("UPDATE {}.member SET token=? WHERE member_id=?", creationToken, request.member());
                } else {
                    // This replaces any rejection that a fenced request has left behind, which no client has seen.
                    statements.with(
                            "REPLACE INTO {}.attempt (member_id, token, request, result, version) VALUES (?, ?, ?, ?, ?)",
                            columns(request).toArray());
                }
            }
            return statements;
        });
        return requests;
    }

    private Statements prepareMembers(Connection connection, Shard shard, List<MemberProfile> batch, String token)
            throws SQLException {
        String query =
                "SELECT member_id, version FROM {}.member WHERE member_id IN (" + placeholders("?", batch.size()) + ")";
        Object[] ids = batch.stream().map(MemberProfile::id).toArray();
        Map<Long, Long> versions = queryList(connection, shard, MemberVersion::read, query, ids).stream()
                .collect(Collectors.toMap(MemberVersion::member, MemberVersion::version));
        Statements statements = new Statements();
        List<List<Object>> memberRows = new ArrayList<>();
        List<List<Object>> bindingRows = new ArrayList<>();
        List<List<Object>> outboxRows = new ArrayList<>();
        for (MemberProfile member : batch) {
            long stored = versions.getOrDefault(member.id(), 0L);
            if (stored >= member.version()) {
                // Its claims have given its owner rows this token, and an unbinding needs both to match.
                statements.with("UPDATE {}.binding SET token=? WHERE member_id=?", token, member.id());
                continue;
            }
            if (stored > 0) {
                statements.with("DELETE FROM {}.binding WHERE member_id=?", member.id());
            }
            memberRows.add(List.of(member.id(), member.version(), token));
            member.accounts().forEach(account -> bindingRows.add(row(account, member.id(), token)));
            members.sinks().forEach(sink -> outboxRows.add(List.of(sink, member.id(), member.version())));
        }
        addRows(
                statements,
                "INSERT INTO {}.member (member_id, version, token) VALUES %s ON DUPLICATE KEY UPDATE version=VALUES(version)",
                memberRows);
        addRows(statements, "INSERT INTO {}.binding (platform, account, member_id, token) VALUES %s", bindingRows);
        addRows(statements, "REPLACE INTO {}.outbox (sink, member_id, version) VALUES %s", outboxRows);
        return statements;
    }

    private static List<Object> row(Account account, Object... more) {
        return Stream.concat(Stream.of(account.platform(), account.name()), Stream.of(more))
                .toList();
    }

    /** Adds a statement in which {@code %s} stands for these rows, unless there are none. */
    private static void addRows(Statements statements, String sql, List<List<Object>> rows) {
        if (!rows.isEmpty()) {
            String row = "(" + placeholders("?", rows.get(0).size()) + ")";
            statements.with(
                    sql.replace("%s", placeholders(row, rows.size())),
                    rows.stream().flatMap(List::stream).toArray());
        }
    }

    /** Writes the items to their shards, in transactions that hold the fence's exclusive lock. */
    private <T> void writeBatches(
            MigrationState state, List<T> items, Function<T, Shard> shardOf, BatchWriter<T> writer)
            throws ShardException {
        Statements lock = new Statements().with(BEGIN).with(SELECT_FENCE + " FOR UPDATE");
        Map<Shard, List<T>> byShard = items.stream().collect(Collectors.groupingBy(shardOf));
        Object _ = inParallel(byShard.keySet(), shard -> {
            List<T> ofShard = byShard.getOrDefault(shard, List.of());
            for (int i = 0; i < ofShard.size(); i += BATCH_SIZE) {
                List<T> batch = ofShard.subList(i, Math.min(ofShard.size(), i + BATCH_SIZE));
                Object unusedCount = executor.execute(shard, connection -> {
                    checkFence(connection, shard, state.epoch(), lock);
                    return update(connection, shard, writer.prepare(connection, shard, batch));
                });
            }
            return List.of();
        });
    }

    /** Like {@link #inParallel}, for the shards that have some of the items. */
    private <I, T> List<T> perShard(Collection<I> items, Function<I, Shard> shardOf, ItemsTask<I, T> task)
            throws ShardException {
        Map<Shard, List<I>> byShard = items.stream().collect(Collectors.groupingBy(shardOf));
        return inParallel(byShard.keySet(), shard -> task.run(shard, byShard.getOrDefault(shard, List.of())));
    }

    /** Runs the task for each shard, and concatenates the results. The first failure cancels the waiting tasks. */
    private <T> List<T> inParallel(Collection<Shard> targets, ShardTask<T> task) throws ShardException {
        List<Future<List<T>>> futures = targets.stream()
                .map(shard -> threads.submit(() -> task.run(shard)))
                .toList();
        List<T> results = new ArrayList<>();
        try {
            for (Future<List<T>> future : futures) {
                results.addAll(future.get());
            }
            return results;
        } catch (ExecutionException e) {
            if (e.getCause() instanceof ShardException cause) {
                throw cause;
            }
            throw e.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new ShardException(targets.iterator().next().group(), true, "the process is shutting down", e);
        } finally {
            futures.forEach(future -> future.cancel(false));
        }
    }

    @Override
    public void close() {
        threads.shutdown();
    }
}
