package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.placeholders;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;

/** The transactional outbox of each shard: the changed members that a sink may not have received yet. Thread-safe. */
public final class OutboxStore {
    /** Bounds the time of a count. */
    private static final int MAX_COUNTED = 100_000;

    /** A sink's overdue entries in one shard: their number, up to {@value #MAX_COUNTED}, and the age of the oldest. */
    public record Backlog(String sink, long entries, long ageSeconds) {}

    private final ShardExecutor executor;

    OutboxStore(ShardExecutor executor) {
        this.executor = executor;
    }

    /** The backlog of each sink that has outbox entries older than {@code seconds}. */
    public List<Backlog> backlogs(Shard shard, int seconds) throws ShardException {
        List<Backlog> backlogs = new ArrayList<>();
        for (String sink : executor.query(shard, row -> row.getString(1), "SELECT DISTINCT sink FROM {}.outbox")) {
            backlogs.addAll(executor.query(
                    shard,
                    row -> new Backlog(sink, row.getLong(1), row.getLong(2)),
                    "SELECT COUNT(*), TIMESTAMPDIFF(SECOND, MIN(at), NOW(3)) FROM (SELECT at FROM {}.outbox WHERE sink=?"
                            + " AND at < NOW(3) - INTERVAL ? SECOND ORDER BY at LIMIT ?) overdue HAVING COUNT(*) > 0",
                    sink,
                    seconds,
                    MAX_COUNTED));
        }
        return backlogs;
    }

    /** A sink's outbox entries that are older than {@code seconds}. */
    public List<MemberVersion> pending(Shard shard, String sink, int seconds, int limit) throws ShardException {
        return executor.query(
                shard,
                MemberVersion::read,
                "SELECT member_id, version FROM {}.outbox WHERE sink=? AND at < NOW(3) - INTERVAL ? SECOND LIMIT ?",
                sink,
                seconds,
                limit);
    }

    /** Records that a sink has nothing older than these versions. */
    public void acknowledge(Shard shard, String sink, List<MemberVersion> members) throws ShardException {
        List<Object> values = new ArrayList<>(List.of(sink));
        members.forEach(item -> values.add(item.member()));
        members.forEach(item -> values.addAll(List.of(item.member(), item.version())));
        int _ = executor.update(
                shard,
                "DELETE FROM {}.outbox WHERE sink=? AND member_id IN (" + placeholders("?", members.size())
                        + ") AND (member_id, version) IN ("
                        + placeholders("(?, ?)", members.size()) + ")",
                values.toArray());
    }
}
