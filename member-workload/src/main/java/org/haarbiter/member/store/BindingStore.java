package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.insert;
import static org.haarbiter.member.store.ShardSql.prepare;
import static org.haarbiter.member.store.ShardSql.queryList;
import static org.haarbiter.member.store.ShardSql.queryLong;
import static org.haarbiter.member.store.ShardSql.run;
import static org.haarbiter.member.store.ShardSql.update;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Decision;
import org.haarbiter.member.core.Bindings.Owner;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.Bindings.TokenState;
import org.haarbiter.member.core.Bindings.UnbindResponse;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.migration.core.LoggedRequest;
import org.haarbiter.member.store.GroupPool.Step;
import org.haarbiter.member.store.ShardSql.Statements;
import org.jspecify.annotations.Nullable;

/** The transactions of the {@link Bindings} protocol, on the account's shard and on the member's shard. Thread-safe. */
public final class BindingStore implements Bindings.Steps {
    private static final String RESULT_COLUMNS = "member_id, token, request, result, version";

    /**
     * Keeps an existing result, but restarts its retention. The token's reservation may be released next, and a request
     * in progress could bind without one if the result were purged then.
     */
    private static final String OR_KEEP = " ON DUPLICATE KEY UPDATE at=NOW(3)";

    /** Decides no request, so the cleanup may run it while a migration fences direct writes. */
    private static final String VOID_TOKEN = "INSERT INTO {}.attempt (" + RESULT_COLUMNS + ") VALUES (?, ?, ?, '"
            + Result.VOID.name() + "', 0)" + OR_KEEP;

    /** The value of {@code owner.settled} for a locked account; 0 means reserved and 1 confirmed. */
    static final int LOCKED = 2;

    private final ShardExecutor executor;
    private final ShardMap shards;
    private final DeferredWriter deferred;
    private final MemberStore members;

    BindingStore(ShardExecutor executor, ShardMap shards, DeferredWriter deferred, MemberStore members) {
        this.executor = executor;
        this.shards = shards;
        this.deferred = deferred;
        this.members = members;
    }

    @Override
    public Owner reserve(Account account, long member, String token) throws ShardException {
        Shard shard = shards.ofAccount(account);
        return executor.write(shard, account, Step.FIRST, false, connection -> {
            while (true) {
                long reservation = ThreadLocalRandom.current().nextLong();
                if (insert(
                        connection,
                        shard,
                        "INSERT INTO {}.owner (platform, account, member_id, token, reservation, settled)"
                                + " VALUES (?, ?, ?, ?, ?, 0)",
                        account.platform(),
                        account.name(),
                        member,
                        token,
                        reservation)) {
                    return new Owner(member, token, reservation, false);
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
        Shard shard = shards.ofAccount(account);
        return executor.autoCommit(shard, connection -> Optional.ofNullable(owner(connection, shard, account)))
                .orElse(null);
    }

    private static @Nullable Owner owner(Connection connection, Shard shard, Account account) throws SQLException {
        try (PreparedStatement statement = prepare(
                        connection,
                        shard,
                        "SELECT member_id, token, reservation, settled FROM {}.owner WHERE platform=? AND account=?",
                        account.platform(),
                        account.name());
                ResultSet rows = statement.executeQuery()) {
            return rows.next()
                    ? new Owner(rows.getLong(1), rows.getString(2), rows.getLong(3), rows.getBoolean(4))
                    : null;
        }
    }

    /** Confirms the reservation in the background. The caller need not wait, because the decision is already made. */
    @Override
    public void confirm(Account account, Owner owner) {
        deferred.add(
                shards.ofAccount(account),
                "UPDATE {}.owner SET settled=1 WHERE platform=? AND account=? AND token=? AND member_id=?"
                        + " AND reservation=? AND settled=0",
                account.platform(),
                account.name(),
                owner.token(),
                owner.member(),
                owner.reservation());
    }

    @Override
    public void release(Account account, long member, String token) throws ShardException {
        Shard shard = shards.ofAccount(account);
        Object _ = executor.write(
                shard,
                account,
                Step.NEXT,
                false,
                connection -> update(
                        connection,
                        shard,
                        // A locked account is also bound to another member; see restore.
                        "DELETE FROM {}.owner WHERE platform=? AND account=? AND token=? AND member_id=? AND settled<>"
                                + LOCKED,
                        account.platform(),
                        account.name(),
                        token,
                        member));
    }

    /**
     * Restores the owner row of a member's account from its binding token; returns false if another member has the
     * account.
     */
    public boolean restore(Account account, long member) throws ShardException {
        Shard shard = shards.ofMember(member);
        String token = executor.autoCommit(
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
            // Use one statement, so that the account is never free.
            Shard accountShard = shards.ofAccount(account);
            int _ = executor.update(
                    accountShard,
                    "UPDATE {}.owner SET member_id=?, token=?, settled=0 WHERE platform=? AND account=? AND member_id=? AND token=?",
                    member,
                    token,
                    account.platform(),
                    account.name(),
                    owner.member(),
                    owner.token());
            return restore(account, member);
        }
        confirm(account, owner);
        return true;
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

    @Override
    public Decision bind(long member, Account account, String token) throws ShardException {
        Shard shard = shards.ofMember(member);
        String request = LoggedRequest.bindText(account);
        Statements binding = new Statements()
                .with(MemberStore.LOCK_MEMBER, member)
                .with(
                        "INSERT INTO {}.binding (member_id, platform, account, token) VALUES (?, ?, ?, ?)",
                        member,
                        account.platform(),
                        account.name(),
                        token);
        Statements statements = members.bumpVersion(binding, member)
                .with(insertResult("LAST_INSERT_ID()"), member, token, request, Result.BOUND.name());
        return executor.write(shard, member, Step.NEXT, true, connection -> {
            Result rejection = Result.NO_MEMBER;
            try {
                Long version = queryLong(connection, shard, statements.sql(), statements.values());
                if (version != null) {
                    BindResponse bound = new BindResponse(Result.BOUND, version + 1);
                    return new Decision(members.decided(connection, shard, member, token, request, bound), true);
                }
            } catch (SQLException e) {
                if (e.getErrorCode() != ShardSql.ER_DUP_ENTRY) {
                    throw e;
                }
                // If the duplicate is the token, its stored result takes precedence.
                rejection = Result.PLATFORM_TAKEN;
            }
            // Undo the partial transaction.
            run(connection, "ROLLBACK");
            BindResponse response = rejectUnlessBound(connection, shard, member, account, token, rejection);
            return new Decision(response, bound(connection, shard, member, account, token));
        });
    }

    @Override
    public BindResponse decideWithoutReservation(long member, Account account, String token) throws ShardException {
        Shard shard = shards.ofMember(member);
        return executor.write(
                shard,
                member,
                Step.NEXT,
                false,
                connection -> rejectUnlessBound(connection, shard, member, account, token, Result.HELD));
    }

    /** Decides a request that binds nothing. It succeeds if the member already has the account. */
    private BindResponse rejectUnlessBound(
            Connection connection, Shard shard, long member, Account account, String token, Result rejection)
            throws SQLException {
        BindResponse current = lookup(connection, shard, member, account);
        BindResponse proposed = current.result() == Result.BOUND ? current : new BindResponse(rejection, 0);
        return storeResult(connection, shard, member, token, LoggedRequest.bindText(account), proposed);
    }

    /** Stores the proposed result unless the token has one, and returns the response to this request. */
    private BindResponse storeResult(
            Connection connection, Shard shard, long member, String token, String request, BindResponse proposed)
            throws SQLException {
        String result = proposed.result().name();
        int _ = update(
                connection, shard, insertResult("?") + OR_KEEP, member, token, request, result, proposed.version());
        BindResponse stored = queryList(
                        connection,
                        shard,
                        row -> row.getString(1).equals(request)
                                ? new BindResponse(Result.valueOf(row.getString(2)), row.getLong(3))
                                : new BindResponse(Result.KEY_REUSED, 0),
                        "SELECT request, result, version FROM {}.attempt WHERE member_id=? AND token=?",
                        member,
                        token)
                .get(0);
        return members.decided(connection, shard, member, token, request, stored);
    }

    private String insertResult(String version) {
        return members.insertDecision("attempt", RESULT_COLUMNS, "?, ?, ?, ?, " + version);
    }

    @Override
    public UnbindResponse unbind(long member, Account account, String key) throws ShardException {
        Shard shard = shards.ofMember(member);
        String request = LoggedRequest.unbindText(account);
        return executor.write(shard, member, Step.FIRST, true, connection -> {
            Long version = MemberStore.lock(connection, shard, member);
            String token = token(connection, shard, "binding", member, account);
            if (version != null && token != null) {
                // Only the first statement can fail with a duplicate key, so a retry changes nothing.
                Statements unbinding = new Statements()
                        .with(insertResult("?"), member, key, request, Result.FREE.name(), version + 1)
                        .with(
                                "REPLACE INTO {}.pending_release (token, member_id, platform, account) VALUES (?, ?, ?, ?)",
                                token,
                                member,
                                account.platform(),
                                account.name())
                        .with("DELETE FROM {}.binding WHERE member_id=? AND platform=?", member, account.platform())
                        .with(VOID_TOKEN, member, token, LoggedRequest.bindText(account));
                Statements statements = members.bumpVersion(unbinding, member);
                if (insert(connection, shard, statements.sql(), statements.values())) {
                    BindResponse free = new BindResponse(Result.FREE, version + 1);
                    return new UnbindResponse(members.decided(connection, shard, member, key, request, free), token);
                }
            }
            BindResponse proposed =
                    version == null ? new BindResponse(Result.NO_MEMBER, 0) : new BindResponse(Result.FREE, version);
            // An earlier call may have failed before it updated the account's shard.
            return new UnbindResponse(
                    storeResult(connection, shard, member, key, request, proposed),
                    token(connection, shard, "pending_release", member, account));
        });
    }

    /**
     * Records in the background that the account's shard has the unbinding. The caller need not wait, because repeating
     * the release is a no-op.
     */
    @Override
    public void markReleased(long member, Account account, String token) {
        deferred.add(
                shards.ofMember(member),
                "DELETE FROM {}.pending_release WHERE member_id=? AND platform=? AND account=? AND token=?",
                member,
                account.platform(),
                account.name(),
                token);
        // Used only for reports, so it is not rewritten if a failover loses it.
        deferred.add(
                shards.ofAccount(account),
                "REPLACE INTO {}.former_member (platform, account, member_id) VALUES (?, ?, ?)",
                account.platform(),
                account.name(),
                member);
    }

    @Override
    public TokenState resolveToken(long member, Account account, String token) throws ShardException {
        Shard shard = shards.ofMember(member);
        return executor.write(shard, member, Step.NEXT, false, connection -> {
            // The attempt row of an old binding has been purged, but the binding still exists.
            if (bound(connection, shard, member, account, token)) {
                return TokenState.BOUND;
            }
            int _ = update(connection, shard, VOID_TOKEN, member, token, LoggedRequest.bindText(account));
            // The token may have bound the account concurrently.
            return bound(connection, shard, member, account, token) ? TokenState.BOUND : TokenState.USED;
        });
    }

    private static boolean bound(Connection connection, Shard shard, long member, Account account, String token)
            throws SQLException {
        return token.equals(token(connection, shard, "binding", member, account));
    }

    /** Member's shard: {@link Result#BOUND} or {@link Result#FREE}. */
    public BindResponse lookup(long member, Account account) throws ShardException {
        Shard shard = shards.ofMember(member);
        return executor.execute(shard, Step.NEXT, false, connection -> lookup(connection, shard, member, account));
    }

    private static BindResponse lookup(Connection connection, Shard shard, long member, Account account)
            throws SQLException {
        Long version = queryLong(
                connection,
                shard,
                "SELECT m.version FROM {}.member m JOIN {}.binding b USING (member_id)"
                        + " WHERE member_id=? AND platform=? AND account=?",
                member,
                account.platform(),
                account.name());
        return version == null ? new BindResponse(Result.FREE, 0) : new BindResponse(Result.BOUND, version);
    }

    /** Reservations older than {@code seconds}, whose requests were abandoned. Skips the first {@code offset} rows. */
    public List<BindingRow> abandonedReservations(Shard shard, int seconds, int offset, int limit)
            throws ShardException {
        return executor.query(
                shard,
                BindingRow::read,
                "SELECT platform, account, member_id, token FROM {}.owner WHERE settled=0"
                        + " AND reserved_at < NOW(3) - INTERVAL ? SECOND ORDER BY reserved_at LIMIT ?, ?",
                seconds,
                offset,
                limit);
    }

    /**
     * Unbindings older than {@code seconds} that the accounts' shards have not recorded, because their requests were
     * abandoned. Skips the first {@code offset} rows.
     */
    public List<BindingRow> pendingReleases(Shard shard, int seconds, int offset, int limit) throws ShardException {
        return executor.query(
                shard,
                BindingRow::read,
                "SELECT platform, account, member_id, token FROM {}.pending_release WHERE at < NOW(3) - INTERVAL ? SECOND"
                        + " ORDER BY at LIMIT ?, ?",
                seconds,
                offset,
                limit);
    }

    /** Deletes token outcomes older than a day, when clients no longer retry; returns their number. */
    public int purgeTokens(Shard shard, int limit) throws ShardException {
        return executor.update(shard, "DELETE FROM {}.attempt WHERE at < NOW(3) - INTERVAL 1 DAY LIMIT ?", limit);
    }
}
