package org.haarbiter.member.migration;

import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLDataException;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.MemberWriter;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.LegacyConnectionPool.Session;
import org.haarbiter.member.migration.core.LegacyMember;
import org.haarbiter.member.migration.core.LoggedRequest;
import org.haarbiter.member.migration.core.MigrationDatabase;
import org.haarbiter.member.migration.core.MigrationException;
import org.haarbiter.member.migration.core.MigrationFinding;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.migration.core.StaleEpochException;
import org.haarbiter.member.settings.MigrationSettings.Query;
import org.haarbiter.member.store.MigrationShards;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The legacy database. Members and accounts are accessed through the operator's statements. The service owns two more
 * tables: {@code migration_request} has the results of requests and is the change log, and {@code migration_lock} has
 * the fence and serializes writers, because the legacy schema may have no unique index. Thread-safe.
 */
final class LegacyDatabase implements MigrationDatabase {
    private static final Logger LOG = LoggerFactory.getLogger(LegacyDatabase.class);

    /** The rows of {@code migration_lock}: this many for accounts, then as many for members. Locked in that order. */
    private static final int LOCK_SLOTS = 256;

    /** Every command ends with the status, also one that an operator runs because this database is down. */
    private static final long STATUS_GRACE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final int LOG_PAGE_SIZE = 500;
    private static final int MAX_DUPLICATES = 200_000;
    private static final String SELECT_REQUEST =
            "SELECT member_id, request_key, request, outcome, member_version FROM migration_request WHERE ";

    /** An account as it is stored, and its member. */
    record Holder(long member, Account account) {}

    private final LegacyConnectionPool pool;

    LegacyDatabase(LegacyConnectionPool pool) {
        this.pool = pool;
    }

    long countMembers() throws ShardException {
        return pool.execute(sql -> sql.query(sql.prepare(Query.COUNT_MEMBERS, Map.of()), row -> row.getLong(1)))
                .get(0);
    }

    /** The members that follow an ID, in order; empty at the end. */
    List<LegacyMember> page(long after, int limit) throws ShardException {
        return pool.execute(sql -> members(sql, Query.SELECT_PAGE, Map.of("after", after, "limit", limit)));
    }

    Optional<LegacyMember> member(long id) throws ShardException {
        return pool.execute(sql -> member(sql, id));
    }

    private static Optional<LegacyMember> member(Session sql, long id) throws SQLException {
        return members(sql, Query.SELECT_MEMBER, Map.of("member", id)).stream().findFirst();
    }

    private static List<LegacyMember> members(Session sql, Query query, Map<String, Object> values)
            throws SQLException {
        Map<Long, LegacyMember> members = new TreeMap<>();
        for (LegacyMember row : sql.query(sql.prepare(query, values), LegacyDatabase::readMember)) {
            if (row.id() < 1 || row.version() < 1) {
                throw new MigrationException(EnumLabels.kebab(query) + " must return positive IDs and versions,"
                        + " got member " + row.id() + " with version " + row.version() + ".");
            }
            members.merge(
                    row.id(),
                    row,
                    (first, second) -> new LegacyMember(
                            first.id(),
                            first.version(),
                            Stream.concat(first.accounts().stream(), second.accounts().stream())
                                    .toList()));
        }
        return List.copyOf(members.values());
    }

    private static LegacyMember readMember(ResultSet row) throws SQLException {
        boolean hasAccount = row.getString(3) != null || row.getString(4) != null;
        return new LegacyMember(row.getLong(1), row.getLong(2), hasAccount ? List.of(readAccount(row, 3)) : List.of());
    }

    private static Account readAccount(ResultSet row, int column) throws SQLException {
        return new Account(
                Objects.toString(row.getString(column), ""), Objects.toString(row.getString(column + 1), ""));
    }

    private static Holder readHolder(ResultSet row) throws SQLException {
        return new Holder(row.getLong(1), readAccount(row, 2));
    }

    /** The holders of this account, and of names that differ from it only by case or trailing blanks. */
    List<Holder> holders(Account account) throws ShardException {
        return pool.execute(sql -> holders(sql, account));
    }

    private static List<Holder> holders(Session sql, Account account) throws SQLException {
        return sql.query(sql.prepare(Query.FIND_ACCOUNT, parameters(0, account)), LegacyDatabase::readHolder);
    }

    /** The findings between this holder and other members; empty if it no longer has the account. */
    List<MigrationFinding> conflicts(Holder holder) throws ShardException {
        List<Holder> holders = holders(holder.account());
        return holders.stream()
                .filter(other -> other.member() != holder.member() && holders.contains(holder))
                .map(other -> other.account().equals(holder.account())
                        ? MigrationFinding.Kind.SHARED_ACCOUNT
                        : MigrationFinding.Kind.SIMILAR_NAME)
                .distinct()
                .map(kind -> new MigrationFinding(kind, holder.member(), holder.account()))
                .toList();
    }

    /** The accounts that have several {@link #holders}. Reads the whole table. */
    List<Holder> duplicates() throws ShardException {
        List<Holder> found = pool.execute(sql -> {
            PreparedStatement statement = sql.prepare(Query.FIND_DUPLICATES, Map.of());
            statement.setMaxRows(MAX_DUPLICATES + 1);
            return sql.query(statement, LegacyDatabase::readHolder);
        });
        if (found.size() > MAX_DUPLICATES) {
            throw new MigrationException("find-duplicates returns more than " + MAX_DUPLICATES
                    + " rows. Clean them up with SQL before you begin the migration.");
        }
        return found;
    }

    @Override
    public List<MemberProfile> read(Collection<Long> ids) throws ShardException {
        return pool.execute(sql -> {
            List<MemberProfile> found = new ArrayList<>();
            for (long id : ids) {
                member(sql, id).ifPresent(member -> found.add(member.storable()));
            }
            return found;
        });
    }

    @Override
    public MemberWriter writer(long epoch) {
        return new MemberWriter() {
            @Override
            public long create(long member, String token) throws ShardException {
                LoggedRequest creation = LoggedRequest.creation(member, token);
                return pool.execute(sql -> {
                    lockMember(sql, epoch, member);
                    if (member(sql, member).isPresent()) {
                        return storedRequest(sql, member, creation.key()).isPresent() ? 1L : 0L;
                    }
                    replace(sql, null, new LegacyMember(member, 1, List.of()));
                    insertRequest(sql, creation, true);
                    return 1L;
                });
            }

            @Override
            public BindResponse bind(long member, Account account, String token) throws ShardException {
                try {
                    return pool.execute(sql -> decide(sql, epoch, member, account, token, true));
                } catch (ShardException e) {
                    if (!e.outcomeUnknown() && LegacyConnectionPool.rejectsData(e.getCause())) {
                        throw new LegacyConstraintException(account, e);
                    }
                    throw e;
                }
            }

            @Override
            public BindResponse unbind(long member, Account account, String token) throws ShardException {
                return pool.execute(sql -> decide(sql, epoch, member, account, token, false));
            }
        };
    }

    private static BindResponse decide(Session sql, long epoch, long id, Account account, String token, boolean bind)
            throws SQLException {
        lockAccount(sql, epoch, account);
        lockMember(sql, epoch, id);
        String request = bind ? LoggedRequest.bindText(account) : LoggedRequest.unbindText(account);
        LoggedRequest stored = storedRequest(sql, id, token).orElse(null);
        if (stored != null) {
            return stored.request().equals(request) ? stored.response() : new BindResponse(Result.KEY_REUSED, 0);
        }
        LegacyMember member = member(sql, id).orElse(null);
        BindResponse response = new BindResponse(Result.NO_MEMBER, 0);
        if (member != null) {
            // A similar name counts as held, so that no untidy data appears behind the copy.
            response = bind
                    ? member.decideBind(account, holders(sql, account).stream().anyMatch(other -> other.member() != id))
                    : member.decideUnbind(account);
            if (response.version() > member.version()) {
                replace(sql, member, bind ? member.with(account) : member.without(account));
            }
        }
        insertRequest(sql, new LoggedRequest(id, token, request, response), true);
        return response;
    }

    /**
     * Applies an operator's decision as a logged change.
     *
     * @param removed the account to remove, if the member has it
     * @param added the account to bind in its place; null for none
     * @param shardVersion the version in the shards, which the new version must exceed; 0 if there is none
     * @throws MigrationException if the new account cannot be bound
     */
    void correct(long epoch, long id, @Nullable Account removed, @Nullable Account added, long shardVersion)
            throws ShardException {
        Object _ = pool.execute(sql -> {
            if (added != null) {
                lockAccount(sql, epoch, added);
            }
            lockMember(sql, epoch, id);
            LegacyMember current = member(sql, id).orElse(null);
            LegacyMember before = current == null ? new LegacyMember(id, 0, List.of()) : current;
            LegacyMember after = removed == null ? before : before.without(removed);
            if (added != null) {
                boolean held = holders(sql, added).stream().anyMatch(other -> other.member() != id);
                if (after.decideBind(added, held).result() != Result.BOUND) {
                    throw new MigrationException("Member " + id + " cannot have " + added + ": "
                            + (held ? "another member has this or a similar name." : "it has another account there."));
                }
                after = after.with(added);
            }
            long version = Math.max(before.version(), shardVersion) + 1;
            replace(sql, current, new LegacyMember(id, version, after.accounts()));
            String request = removed != null && LegacyMember.isValid(removed) ? "resolve " + removed : "resolve";
            BindResponse response = new BindResponse(Result.FREE, version);
            insertRequest(sql, new LoggedRequest(id, UUID.randomUUID().toString(), request, response), true);
            return id;
        });
    }

    @Override
    public List<LoggedRequest> store(MigrationState state, List<MemberProfile> members, List<LoggedRequest> requests)
            throws ShardException {
        Map<Long, LegacyMember> targets = new TreeMap<>();
        members.forEach(item -> targets.put(item.id(), new LegacyMember(item.id(), item.version(), item.accounts())));
        List<LoggedRequest> stored = new ArrayList<>();
        for (List<LoggedRequest> ofMember : requests.stream()
                .collect(Collectors.groupingBy(LoggedRequest::member))
                .values()) {
            long id = ofMember.get(0).member();
            LegacyMember target = targets.get(id);
            try {
                stored.addAll(pool.execute(sql -> {
                    lockMember(sql, state.epoch(), id);
                    LegacyMember current = member(sql, id).orElse(null);
                    if (target != null && (current == null || current.version() < target.version())) {
                        replace(sql, current, target);
                    }
                    for (LoggedRequest request : ofMember) {
                        if (storedRequest(sql, id, request.key()).isEmpty()) {
                            insertRequest(sql, request, false);
                        }
                    }
                    return ofMember;
                }));
            } catch (ShardException e) {
                if (target == null || !LegacyConnectionPool.rejectsData(e.getCause())) {
                    throw e;
                }
                LOG.warn("cannot mirror member {}; will retry: {}", id, e.getMessage());
                releaseFormerAccounts(state.epoch(), target);
            }
        }
        return stored;
    }

    /** Otherwise two members that have swapped accounts would block each other on a unique index forever. */
    private void releaseFormerAccounts(long epoch, LegacyMember target) throws ShardException {
        Object _ = pool.execute(sql -> {
            lockMember(sql, epoch, target.id());
            LegacyMember current = member(sql, target.id()).orElse(target);
            if (current.version() < target.version()) {
                updateAccounts(sql, Query.DELETE_ACCOUNT, current, target.accounts());
            }
            return target;
        });
    }

    private static void replace(Session sql, @Nullable LegacyMember current, LegacyMember target) throws SQLException {
        Query query = current == null ? Query.INSERT_MEMBER : Query.UPDATE_VERSION;
        sql.update(sql.prepare(query, Map.of("member", target.id(), "version", target.version())));
        if (current != null) {
            updateAccounts(sql, Query.DELETE_ACCOUNT, current, target.accounts());
        }
        updateAccounts(sql, Query.INSERT_ACCOUNT, target, current == null ? List.of() : current.accounts());
        // A column may truncate or convert a name, and a collation may match more rows than were meant.
        if (!member(sql, target.id()).equals(Optional.of(target))) {
            throw new SQLDataException(
                    "member " + target.id() + " does not read back as written; check the statements and column types",
                    "22000");
        }
    }

    private static void updateAccounts(Session sql, Query query, LegacyMember member, List<Account> except)
            throws SQLException {
        for (Account account : member.accounts()) {
            if (!except.contains(account)) {
                sql.update(sql.prepare(query, parameters(member.id(), account)));
            }
        }
    }

    private static Map<String, Object> parameters(long member, Account account) {
        return Map.of("member", member, "platform", account.platform(), "account", account.name());
    }

    private static void lockAccount(Session sql, long epoch, Account account) throws SQLException {
        lock(
                sql,
                epoch,
                Math.floorMod(account.toString().toLowerCase(Locale.ROOT).hashCode(), LOCK_SLOTS));
    }

    private static void lockMember(Session sql, long epoch, long member) throws SQLException {
        lock(sql, epoch, LOCK_SLOTS + Math.floorMod(member, LOCK_SLOTS));
    }

    /** An update is the only row lock that all SQL dialects spell the same way. */
    private static void lock(Session sql, long epoch, int slot) throws SQLException {
        String update = "UPDATE migration_lock SET fence = fence WHERE slot = ? AND fence <= ?";
        if (sql.update(sql.prepare(update, slot, epoch)) == 0) {
            throw new StaleEpochException("the legacy database", epoch);
        }
    }

    /** Updates only the members' slots. Each writer locks exactly one of them, so this cannot deadlock with it. */
    @Override
    public void fence(long epoch) throws ShardException {
        Object _ = pool.execute(sql -> sql.update(sql.prepare(
                "UPDATE migration_lock SET fence = ? WHERE slot >= ? AND fence < ?", epoch, LOCK_SLOTS, epoch)));
    }

    /** Whether the fence is above this epoch. If it is not, the authority is the same as in that epoch. */
    boolean isFenced(long epoch) throws ShardException {
        String query = "SELECT fence FROM migration_lock WHERE slot = ? AND fence <= ?";
        return pool.execute(sql -> sql.query(sql.prepare(query, LOCK_SLOTS, epoch), row -> row.getLong(1)))
                .isEmpty();
    }

    private static Optional<LoggedRequest> storedRequest(Session sql, long member, String key) throws SQLException {
        PreparedStatement statement = sql.prepare(SELECT_REQUEST + "member_id = ? AND request_key = ?", member, key);
        return sql.query(statement, MigrationShards::readRequest).stream().findFirst();
    }

    private static void insertRequest(Session sql, LoggedRequest request, boolean pending) throws SQLException {
        sql.update(sql.prepare(
                "INSERT INTO migration_request (member_id, request_key, request, outcome, member_version, pending,"
                        + " created_millis) VALUES (?, ?, ?, ?, ?, ?, ?)",
                request.member(),
                request.key(),
                request.request(),
                request.response().result().name(),
                request.response().version(),
                pending ? 1 : 0,
                System.currentTimeMillis()));
    }

    @Override
    public List<LoggedRequest> pending(@Nullable LoggedRequest after) throws ShardException {
        long member = after == null ? 0 : after.member();
        return pool.execute(sql -> {
            PreparedStatement statement = sql.prepare(
                    SELECT_REQUEST + "pending = 1 AND member_id >= ? AND (member_id > ? OR request_key > ?)"
                            + " ORDER BY member_id, request_key",
                    member,
                    member,
                    after == null ? "" : after.key());
            statement.setMaxRows(LOG_PAGE_SIZE);
            return sql.query(statement, MigrationShards::readRequest);
        });
    }

    long countPending() throws ShardException {
        String count = "SELECT COUNT(*) FROM migration_request WHERE pending = 1";
        return pool.execute(STATUS_GRACE_NANOS, sql -> sql.query(sql.prepare(count), row -> row.getLong(1)))
                .get(0);
    }

    @Override
    public void acknowledge(List<LoggedRequest> requests) throws ShardException {
        // A fixed order prevents deadlocks between instances.
        List<LoggedRequest> sorted = new ArrayList<>(requests);
        sorted.sort(Comparator.comparingLong(LoggedRequest::member).thenComparing(LoggedRequest::key));
        Object _ = pool.execute(sql -> {
            for (LoggedRequest request : sorted) {
                sql.update(sql.prepare(
                        "UPDATE migration_request SET pending = 0 WHERE member_id = ? AND request_key = ?",
                        request.member(),
                        request.key()));
            }
            return sorted;
        });
    }

    /** Deletes mirrored results that are older than a day, at most a minute's worth per call. */
    void purgeResults() throws ShardException {
        Object _ = pool.execute(sql -> sql.update(sql.prepare(
                "DELETE FROM migration_request WHERE pending = 0 AND created_millis < ? AND created_millis <"
                        + " (SELECT millis + 60000 FROM"
                        + " (SELECT MIN(created_millis) AS millis FROM migration_request WHERE pending = 0) oldest)",
                System.currentTimeMillis() - TimeUnit.DAYS.toMillis(1))));
    }
}
