package org.haarbiter.member.store;

import static org.haarbiter.member.store.ShardSql.placeholders;
import static org.haarbiter.member.store.ShardSql.update;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;

/** The transactional outbox of each shard: the changed members that a sink may not have received yet. Thread-safe. */
public final class OutboxStore {
    private static final int PAGE_SIZE = 1_000;

    private final ShardExecutor executor;
    private final MemberStore memberStore;

    OutboxStore(ShardExecutor executor, MemberStore memberStore) {
        this.executor = executor;
        this.memberStore = memberStore;
    }

    /** The sinks with outbox entries older than {@code seconds}. */
    public List<String> pendingSinks(Shard shard, int seconds) throws ShardException {
        return executor.query(
                shard,
                row -> row.getString(1),
                "SELECT sink FROM {}.outbox WHERE at < NOW(3) - INTERVAL ? SECOND GROUP BY sink",
                seconds);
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
        Object unused = executor.autoCommit(
                shard,
                connection -> update(
                        connection,
                        shard,
                        "DELETE FROM {}.outbox WHERE sink=? AND member_id IN (" + placeholders("?", members.size())
                                + ") AND (member_id, version) IN ("
                                + placeholders("(?, ?)", members.size()) + ")",
                        values.toArray()));
    }

    /** Requeues the members that changed in the last {@code seconds} for a sink that may have lost them. */
    public void requeue(Shard shard, String sink, int seconds) throws ShardException {
        requeue(
                shard,
                sink,
                executor.query(
                        shard,
                        MemberVersion::read,
                        "SELECT member_id, version FROM {}.member WHERE updated_at > NOW(3) - INTERVAL ? SECOND",
                        seconds));
    }

    /** Queues all members of the shard for a sink whose missing members are unknown. */
    public void requeueAll(Shard shard, String sink) throws ShardException {
        List<MemberVersion> page = memberStore.versionsAfter(shard, 0, PAGE_SIZE);
        while (!page.isEmpty()) {
            requeue(shard, sink, page);
            page = memberStore.versionsAfter(shard, page.get(page.size() - 1).member(), PAGE_SIZE);
        }
    }

    private void requeue(Shard shard, String sink, List<MemberVersion> members) throws ShardException {
        for (int i = 0; i < members.size(); i += PAGE_SIZE) {
            List<Object> values = new ArrayList<>();
            List<MemberVersion> batch = members.subList(i, Math.min(members.size(), i + PAGE_SIZE));
            batch.forEach(item -> values.addAll(List.of(sink, item.member(), item.version())));
            // A member may have changed since it was read.
            Object unused = executor.autoCommit(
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
}
