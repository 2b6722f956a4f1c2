package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.queryList;

import com.mysql.cj.jdbc.JdbcConnection;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.haarbiter.client.HaDataSource;
import org.haarbiter.member.breaker.Breaker;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.AccountLockedException;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.locality.RemoteReadCounter;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardSql.Work;
import org.jspecify.annotations.Nullable;

/**
 * The queries of client reads, with a circuit breaker for each group's primary and one for its replicas. A primary's
 * breaker is advisory: it rejects nothing, so it cannot lengthen a failover. Thread-safe.
 */
public final class ShardReader {
    private static final String SELECT_OWNER = "SELECT member_id, settled FROM {}.owner WHERE platform=? AND account=?";

    /**
     * A member on a replica.
     *
     * @param heartbeatMillis the replica had every change committed before this wall-clock time; 0 if unknown
     */
    public record Replicated(MemberProfile member, long heartbeatMillis) {}

    private record OwnerRow(long member, boolean locked) {}

    private record MemberRow(long version, @Nullable String platform, String account, long heartbeatMillis) {}

    /** A group's shards and breakers. The first shard has the heartbeat, because replication is ordered per server. */
    private record Group(
            List<Shard> shards, Breaker primary, @Nullable Breaker replicas) {}

    private final ShardExecutor executor;
    private final ShardMap shards;
    private final RemoteReadCounter primaryCounter;
    private final RemoteReadCounter replicaCounter;
    private final Map<String, Group> groups = new HashMap<>();

    ShardReader(ShardExecutor executor, MemberSettings settings) {
        this.executor = executor;
        this.shards = settings.shards();
        this.primaryCounter = new RemoteReadCounter(settings.reads(), "shard");
        this.replicaCounter = new RemoteReadCounter(settings.reads(), "replica");
        shards.shards().stream().collect(Collectors.groupingBy(Shard::group)).forEach((name, groupShards) -> {
            boolean hasReplicas =
                    Objects.requireNonNull(settings.groups().get(name)).reads() != null;
            Breaker replicas = hasReplicas ? new Breaker(Breaker.Kind.REPLICAS, name) : null;
            groups.put(name, new Group(groupShards, new Breaker(Breaker.Kind.GROUP, name), replicas));
        });
    }

    private Group group(String name) {
        return Objects.requireNonNull(groups.get(name));
    }

    /** Whether a group's primary is down or slow, so that reads should prefer other sources. */
    public boolean isImpaired(String name) {
        Group group = group(name);
        GroupPool pool = executor.group(name);
        // The breaker learns of a hung server only when calls time out.
        return group.primary().diverts(() -> executor.autoCommit(group.shards().get(0), trial(group)))
                || pool.isStalled();
    }

    private static Work<?> trial(Group group) {
        return connection -> selectMember(connection, group.shards().get(0), 1, "0");
    }

    /** Reads a member; null if it does not exist. */
    public @Nullable MemberProfile memberFromPrimary(long member) throws ShardException {
        Shard shard = shards.ofMember(member);
        List<MemberRow> rows =
                onPrimary(shard, counted(primaryCounter, connection -> selectMember(connection, shard, member, "0")));
        return rows.isEmpty() ? null : toProfile(member, rows);
    }

    /** Reads a member in one attempt; null if the replicas lack it, or are not configured, busy or unhealthy. */
    public @Nullable Replicated memberFromReplica(long member, boolean ignoreBreaker) throws ShardException {
        Shard shard = shards.ofMember(member);
        String schema = group(shard.group()).shards().get(0).schema();
        List<MemberRow> rows = onReplica(
                shard,
                ignoreBreaker,
                connection -> selectMember(connection, shard, member, "(SELECT millis FROM " + schema + ".heartbeat)"));
        return rows.isEmpty()
                ? null
                : new Replicated(toProfile(member, rows), rows.get(0).heartbeatMillis());
    }

    private static List<MemberRow> selectMember(Connection connection, Shard shard, long member, String heartbeat)
            throws SQLException {
        return queryList(
                connection,
                shard,
                row -> new MemberRow(row.getLong(1), row.getString(2), row.getString(3), row.getLong(4)),
                "SELECT m.version, b.platform, b.account, " + heartbeat + " FROM {}.member m LEFT JOIN {}.binding b"
                        + " USING (member_id) WHERE m.member_id=? ORDER BY b.platform",
                member);
    }

    private static MemberProfile toProfile(long member, List<MemberRow> rows) {
        List<Account> accounts = new ArrayList<>();
        for (MemberRow row : rows) {
            if (row.platform() != null) {
                accounts.add(new Account(row.platform(), row.account()));
            }
        }
        return new MemberProfile(member, rows.get(0).version(), accounts);
    }

    /** The member that has or has reserved an account; null for none. */
    public @Nullable Long ownerFromPrimary(Account account) throws ShardException, AccountLockedException {
        Shard shard = shards.ofAccount(account);
        List<OwnerRow> rows = onPrimary(shard, counted(primaryCounter, selectOwner(shard, account)));
        if (rows.stream().anyMatch(OwnerRow::locked)) {
            throw new AccountLockedException(account);
        }
        return rows.isEmpty() ? null : rows.get(0).member();
    }

    /** The owner of an unlocked account, if a replica has one. */
    public List<Long> ownerFromReplica(Account account, boolean ignoreBreaker) throws ShardException {
        Shard shard = shards.ofAccount(account);
        return onReplica(shard, ignoreBreaker, selectOwner(shard, account)).stream()
                .filter(row -> !row.locked())
                .map(OwnerRow::member)
                .toList();
    }

    private static Work<List<OwnerRow>> selectOwner(Shard shard, Account account) {
        return connection -> queryList(
                connection,
                shard,
                row -> new OwnerRow(row.getLong(1), row.getInt(2) == BindingStore.LOCKED),
                SELECT_OWNER,
                account.platform(),
                account.name());
    }

    /** The accounts that an audit has locked in a group's shards. */
    public List<Account> lockedAccounts(String name, int limit) throws ShardException {
        List<Shard> all = group(name).shards();
        String sql = all.stream()
                .map(shard -> "SELECT platform, account FROM " + shard.schema() + ".owner WHERE settled="
                        + BindingStore.LOCKED)
                .collect(Collectors.joining(" UNION ALL ", "", " LIMIT " + limit));
        return onPrimary(
                all.get(0),
                connection ->
                        queryList(connection, all.get(0), row -> new Account(row.getString(1), row.getString(2)), sql));
    }

    /** Writes the current time to a group that is read from replicas, unless an instance did within the interval. */
    public void writeHeartbeat(String name, long minIntervalMillis) throws ShardException {
        if (group(name).replicas() == null) {
            return;
        }
        Shard shard = group(name).shards().get(0);
        long now = System.currentTimeMillis();
        int _ = executor.update(
                shard,
                "INSERT INTO {}.heartbeat (id, millis) VALUES (1, ?)"
                        + " ON DUPLICATE KEY UPDATE millis=IF(ABS(millis - ?) < ?, millis, ?)",
                now,
                now,
                minIntervalMillis,
                now);
    }

    private static <T> Work<T> counted(RemoteReadCounter counter, Work<T> work) {
        return connection -> {
            String routed = connection.getClientInfo(HaDataSource.SERVER_HOST);
            counter.onQuery(
                    routed != null
                            ? routed
                            : connection.unwrap(JdbcConnection.class).getHost());
            return work.run(connection);
        };
    }

    /** Queueing does not count against the breaker, or one caller's flood would open it for all. */
    private <T> T onPrimary(Shard shard, Work<T> work) throws ShardException {
        Breaker breaker = group(shard.group()).primary();
        try {
            return executor.autoCommit(shard, connection -> breaker.record(() -> work.run(connection)));
        } catch (ShardException e) {
            if (executor.group(shard.group()).isUnresponsive()) {
                breaker.recordFailure(e);
            }
            throw e;
        }
    }

    private <T> List<T> onReplica(Shard shard, boolean ignoreBreaker, Work<List<T>> work) throws ShardException {
        Group group = group(shard.group());
        Breaker breaker = group.replicas();
        Breaker.Call<?, ShardException> trial =
                () -> executor.replicas(shard.group()).attempt(shard.group(), trial(group));
        if (breaker == null || (!ignoreBreaker && breaker.diverts(trial))) {
            return List.of();
        }
        return Objects.requireNonNullElse(
                executor.queryReplica(shard, breaker, counted(replicaCounter, work)), List.of());
    }
}
