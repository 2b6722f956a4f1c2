package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.BEGIN;
import static org.haarbiter.member.store.ShardSql.insert;
import static org.haarbiter.member.store.ShardSql.placeholders;
import static org.haarbiter.member.store.ShardSql.queryList;
import static org.haarbiter.member.store.ShardSql.queryLong;
import static org.haarbiter.member.store.ShardSql.update;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.migration.core.LoggedRequest;
import org.haarbiter.member.store.GroupPool.Step;
import org.haarbiter.member.store.ShardSql.Statements;
import org.jspecify.annotations.Nullable;

/**
 * Reads, creates and versions the members. Every change is added to the outbox in the same transaction. Thread-safe.
 */
public final class MemberStore {
    /** Does not wait in the server; see {@link RowLockQueue}. */
    static final String LOCK_MEMBER = BEGIN + ";SELECT version FROM {}.member WHERE member_id=? FOR UPDATE NOWAIT";

    private record MemberRow(
            long member,
            long version,
            @Nullable String platform,
            @Nullable String account) {}

    private final ShardExecutor executor;
    private final ShardMap shards;
    private final List<String> sinks;

    /** Null except during a migration. */
    private final @Nullable DecisionListener listener;

    MemberStore(ShardExecutor executor, ShardMap shards, List<String> sinks, @Nullable DecisionListener listener) {
        this.executor = executor;
        this.shards = shards;
        this.sinks = sinks;
        this.listener = listener;
    }

    MemberStore withListener(DecisionListener decisions) {
        return new MemberStore(executor, shards, sinks, decisions);
    }

    List<String> sinks() {
        return sinks;
    }

    /**
     * The statement that inserts the row by which a request is decided. Without a listener it also names the column
     * {@code direct}, so that {@link MigrationShards#fenceDirectWrites} can stop it without a check in every request.
     */
    String insertDecision(String table, String columns, String values) {
        return listener == null
                ? "INSERT INTO {}." + table + " (direct, " + columns + ") VALUES (TRUE, " + values + ")"
                : "INSERT INTO {}." + table + " (" + columns + ") VALUES (" + values + ")";
    }

    /** Passes a response to the listener, and returns it. Must precede the commit of the deciding transaction. */
    BindResponse decided(
            Connection connection, Shard shard, long member, String token, String request, BindResponse response)
            throws SQLException {
        if (listener != null && response.result() != Result.KEY_REUSED) {
            listener.onDecided(connection, shard, new LoggedRequest(member, token, request, response));
        }
        return response;
    }

    /** Creates a member if none has this ID. Returns 1, its first version, or 0 if another token created it. */
    public long create(long member, String token) throws ShardException {
        Shard shard = shards.ofMember(member);
        Statements statements = addToOutbox(
                new Statements()
                        .with(BEGIN)
                        .with(insertDecision("member", "member_id, version, token", "?, 1, ?"), member, token),
                member,
                "1");
        return executor.write(shard, member, Step.FIRST, true, connection -> {
            if (insert(connection, shard, statements.sql(), statements.values())) {
                if (listener != null) {
                    listener.onDecided(connection, shard, LoggedRequest.creation(member, token));
                }
                return 1L;
            }
            Long version = queryLong(
                    connection, shard, "SELECT 1 FROM {}.member WHERE member_id=? AND token=?", member, token);
            return version == null ? 0L : version;
        });
    }

    /**
     * Raises a member's version above one that a derived store has but the shard has lost, because the store rejects
     * older versions. It is a direct write; see {@link #insertDecision}.
     */
    public void advanceVersionPast(long member, long version) throws ShardException {
        Shard shard = shards.ofMember(member);
        Object _ = executor.write(shard, member, Step.FIRST, true, connection -> {
            Long current = lock(connection, shard, member);
            return current == null || current > version
                    ? 0
                    : update(
                            connection,
                            shard,
                            bumpVersion(
                                    new Statements()
                                            .with(
                                                    "UPDATE {}.member SET direct=TRUE, version=? WHERE member_id=?",
                                                    version,
                                                    member),
                                    member));
        });
    }

    /** Whether the member's group is unresponsive with a request pending; it may be failing over. */
    public boolean isUnresponsive(long member) {
        GroupPool group = executor.group(shards.ofMember(member).group());
        return group.isStalled();
    }

    /** Reads a member; null if it does not exist. */
    public @Nullable MemberProfile get(long member) throws ShardException {
        List<MemberProfile> found = getAll(List.of(member));
        return found.isEmpty() ? null : found.get(0);
    }

    /** The existing members with these IDs. */
    public List<MemberProfile> getAll(Collection<Long> members) throws ShardException {
        Map<Shard, List<Long>> byShard = members.stream().collect(Collectors.groupingBy(shards::ofMember));
        List<MemberProfile> found = new ArrayList<>();
        for (Map.Entry<Shard, List<Long>> item : byShard.entrySet()) {
            found.addAll(getAll(item.getKey(), item.getValue()));
        }
        return found;
    }

    /** The existing members with these IDs in one shard. */
    public List<MemberProfile> getAll(Shard shard, List<Long> members) throws ShardException {
        return toProfiles(executor.autoCommit(shard, connection -> selectRows(connection, shard, members)));
    }

    /** The next page of members after the given one, by ID. */
    public List<MemberVersion> versionsAfter(Shard shard, long member, int limit) throws ShardException {
        return executor.query(
                shard,
                MemberVersion::read,
                "SELECT member_id, version FROM {}.member WHERE member_id > ? ORDER BY member_id LIMIT ?",
                member,
                limit);
    }

    private static List<MemberRow> selectRows(Connection connection, Shard shard, List<Long> members)
            throws SQLException {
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

    static @Nullable Long lock(Connection connection, Shard shard, long member) throws SQLException {
        return queryLong(connection, shard, LOCK_MEMBER, member);
    }

    /** Adds statements that increment the member's version and add it to the outbox of each sink. */
    Statements bumpVersion(Statements statements, long member) {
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
}
