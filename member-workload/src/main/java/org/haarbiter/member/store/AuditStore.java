package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.placeholders;
import static org.haarbiter.member.store.ShardSql.update;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;

/** The audit's table scans, account locks and findings. Thread-safe. */
public final class AuditStore {
    /** The number of days for which an account's former members are kept. */
    public static final int FORMER_RETENTION_DAYS = 30;

    private static final int PAGE_SIZE = 1_000;
    private static final String SELECT_LOCKED =
            "SELECT platform, account, member_id, token FROM {}.owner WHERE settled=" + BindingStore.LOCKED;

    /** An account of this shard that members have unbound, with the number of those members and one of them. */
    public record FormerMembers(Account account, int members, long member) {}

    private final ShardExecutor executor;
    private final ShardMap shards;

    AuditStore(ShardExecutor executor, ShardMap shards) {
        this.executor = executor;
        this.shards = shards;
    }

    /** The next bindings after the given member and platform, in that order. */
    public List<BindingRow> bindings(Shard shard, long member, String platform, int limit) throws ShardException {
        return executor.query(
                shard,
                BindingRow::read,
                "SELECT platform, account, member_id, token FROM {}.binding WHERE member_id > ? OR (member_id = ? AND platform > ?)"
                        + " ORDER BY member_id, platform LIMIT ?",
                member,
                member,
                platform,
                limit);
    }

    /** The next page of owners after this account. */
    public List<BindingRow> owners(Shard shard, String platform, String account, int limit) throws ShardException {
        return executor.query(
                shard,
                BindingRow::read,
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
        return executor
                .query(
                        shard,
                        BindingRow::read,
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
        Map<Account, Set<Long>> members = executor
                .query(
                        shard,
                        BindingRow::read,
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

    /** Locks an account, so that its owner is not returned to clients until {@link #unlock}. */
    public void lock(Account account) throws ShardException {
        updateOwner(account, "settled=" + BindingStore.LOCKED + " WHERE");
    }

    /** Unlocks an account; does nothing if it isn't locked. */
    public void unlock(Account account) throws ShardException {
        updateOwner(account, "settled=1 WHERE settled=" + BindingStore.LOCKED + " AND");
    }

    private void updateOwner(Account account, String clause) throws ShardException {
        Shard shard = shards.ofAccount(account);
        String sql = "UPDATE {}.owner SET " + clause + " platform=? AND account=?";
        Object unused = executor.autoCommit(
                shard, connection -> update(connection, shard, sql, account.platform(), account.name()));
    }

    /** Whether an audit has {@link #lock locked} the account. */
    public boolean locked(Account account) throws ShardException {
        return !executor.query(
                        shards.ofAccount(account),
                        BindingRow::read,
                        SELECT_LOCKED + " AND platform=? AND account=?",
                        account.platform(),
                        account.name())
                .isEmpty();
    }

    /** The accounts of a shard that are {@link #lock locked}. */
    public List<BindingRow> locked(Shard shard) throws ShardException {
        return executor.query(shard, BindingRow::read, SELECT_LOCKED);
    }

    /** Stores an audit's finding in the first shard, for operators. A repeated finding replaces the earlier one. */
    public void recordFinding(String kind, Account account, long member, boolean fixed, String reason)
            throws ShardException {
        Shard first = shards.shards().get(0);
        Object unused = executor.autoCommit(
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

    /** Deletes the former members that unbound their account more than {@value #FORMER_RETENTION_DAYS} days ago. */
    public void purgeFormerMembers(Shard shard) throws ShardException {
        int deleted = PAGE_SIZE;
        while (deleted == PAGE_SIZE) {
            deleted = executor.autoCommit(
                    shard,
                    connection -> update(
                            connection,
                            shard,
                            "DELETE FROM {}.former_member WHERE at < NOW(3) - INTERVAL ? DAY LIMIT ?",
                            FORMER_RETENTION_DAYS,
                            PAGE_SIZE));
        }
    }

    /**
     * The accounts that more than {@code members} members have unbound in the last {@value #FORMER_RETENTION_DAYS}
     * days.
     */
    public List<FormerMembers> formerMembers(Shard shard, int members, int limit) throws ShardException {
        return executor.query(
                shard,
                row -> new FormerMembers(
                        new Account(row.getString(1), row.getString(2)), row.getInt(3), row.getLong(4)),
                "SELECT platform, account, COUNT(*), MAX(member_id) FROM {}.former_member WHERE at >= NOW(3) - INTERVAL ? DAY"
                        + " GROUP BY platform, account HAVING COUNT(*) > ? LIMIT ?",
                FORMER_RETENTION_DAYS,
                members,
                limit);
    }
}
