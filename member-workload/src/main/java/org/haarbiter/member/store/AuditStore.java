package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.placeholders;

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

    /** The kind of finding for which an account is locked. */
    public static final String DUPLICATE_BINDING = "duplicate-binding";

    private static final int PAGE_SIZE = 1_000;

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

    /** Unlocks an account if it is locked, and marks its duplicate bindings as repaired. */
    public void unlock(Account account) throws ShardException {
        updateOwner(account, "settled=1 WHERE settled=" + BindingStore.LOCKED + " AND");
        Shard shard = shards.ofAccount(account);
        String sql = "UPDATE {}.finding SET repaired=TRUE WHERE platform=? AND account=? AND kind=?";
        int _ = executor.update(shard, sql, account.platform(), account.name(), DUPLICATE_BINDING);
    }

    private void updateOwner(Account account, String clause) throws ShardException {
        Shard shard = shards.ofAccount(account);
        String sql = "UPDATE {}.owner SET " + clause + " platform=? AND account=?";
        int _ = executor.update(shard, sql, account.platform(), account.name());
    }

    /** The shard's accounts with an unresolved duplicate binding, and the members that were bound but not the owner. */
    public Map<Account, List<Long>> duplicates(Shard shard) throws ShardException {
        return executor
                .query(
                        shard,
                        BindingRow::read,
                        "SELECT platform, account, member_id, '' FROM {}.finding WHERE kind=? AND NOT repaired",
                        DUPLICATE_BINDING)
                .stream()
                .collect(Collectors.groupingBy(
                        BindingRow::account, Collectors.mapping(BindingRow::member, Collectors.toList())));
    }

    /** The number of the shard's unresolved findings, by kind. */
    public Map<String, Long> countUnresolved(Shard shard) throws ShardException {
        return executor
                .query(
                        shard,
                        row -> Map.entry(row.getString(1), row.getLong(2)),
                        "SELECT kind, COUNT(*) FROM {}.finding WHERE NOT repaired GROUP BY kind")
                .stream()
                .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
    }

    /** Stores an audit's finding. A repeated finding replaces the earlier one. */
    public void recordFinding(Shard shard, String kind, Account account, long member, boolean fixed, String reason)
            throws ShardException {
        int _ = executor.update(
                shard,
                "REPLACE INTO {}.finding (platform, account, member_id, kind, repaired, reason) VALUES (?, ?, ?, ?, ?, ?)",
                account.platform(),
                account.name(),
                member,
                kind,
                fixed,
                reason);
    }

    /**
     * Deletes the former members that unbound their account more than {@value #FORMER_RETENTION_DAYS} days ago, and the
     * anomalies that the current pass of the scheduled audit has not found again.
     */
    public void purge(Shard shard) throws ShardException {
        deleteAll(shard, "{}.former_member WHERE at < NOW(3) - INTERVAL ? DAY", FORMER_RETENTION_DAYS);
        deleteAll(
                shard,
                "{}.finding WHERE NOT repaired AND kind<>? AND at < (SELECT started_at FROM {}.audit_progress)",
                DUPLICATE_BINDING);
    }

    private void deleteAll(Shard shard, String rows, Object value) throws ShardException {
        int deleted = PAGE_SIZE;
        while (deleted == PAGE_SIZE) {
            deleted = executor.update(shard, "DELETE FROM " + rows + " LIMIT ?", value, PAGE_SIZE);
        }
    }

    /**
     * The next page of accounts after this one, with their former members of the last {@value #FORMER_RETENTION_DAYS}
     * days.
     */
    public List<FormerMembers> formerMembers(Shard shard, Account after, int limit) throws ShardException {
        return executor.query(
                shard,
                row -> new FormerMembers(
                        new Account(row.getString(1), row.getString(2)), row.getInt(3), row.getLong(4)),
                "SELECT platform, account, SUM(at >= NOW(3) - INTERVAL ? DAY), MAX(member_id) FROM {}.former_member"
                        + " WHERE platform > ? OR (platform = ? AND account > ?)"
                        + " GROUP BY platform, account ORDER BY platform, account LIMIT ?",
                FORMER_RETENTION_DAYS,
                after.platform(),
                after.platform(),
                after.name(),
                limit);
    }

    /** The number of a member's bindings up to and including this platform. */
    public int countBindings(Shard shard, long member, String platform) throws ShardException {
        String sql = "SELECT COUNT(*) FROM {}.binding WHERE member_id=? AND platform <= ?";
        return executor.query(shard, row -> row.getInt(1), sql, member, platform)
                .get(0);
    }
}
