package org.haarbiter.member.store;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.store.GroupPool.Step;
import org.haarbiter.member.store.ShardSql.RowMapper;
import org.haarbiter.member.store.ShardSql.Statements;

/**
 * Reads a shard's members in the order of their last change. A row is stamped when it is written, but becomes visible
 * when it is committed, which can be much later. The scan therefore also reads uncommitted rows, and its saved position
 * never passes one. Thread-safe.
 */
public final class ChangeScanner {
    private static final int PAGE_SIZE = 500;

    /** The assumed maximum time from the start of a statement until it has written its row; twice the lock timeout. */
    private static final long STATEMENT_MILLIS = 2_000;

    /** The assumed maximum difference between the clocks of a group's servers. */
    private static final long CLOCK_SKEW_MILLIS = 60_000;

    private static final String SELECT_PAGE = "SELECT member_id, version, UNIX_TIMESTAMP(updated_at) * 1000"
            + " FROM {}.member WHERE updated_at > FROM_UNIXTIME(? * 0.001)"
            + " OR (updated_at = FROM_UNIXTIME(? * 0.001) AND member_id > ?)"
            + " ORDER BY updated_at, member_id LIMIT " + PAGE_SIZE;

    /**
     * A page of committed changes.
     *
     * @param next the position after this page
     * @param resume the position from which a later scan misses nothing, once this page is applied
     * @param last whether the scan has now returned every change that was committed before it began
     */
    public record Page(List<MemberVersion> changes, ChangeCursor next, ChangeCursor resume, boolean last) {}

    private record Row(MemberVersion change, long millis) {
        static Row read(ResultSet row) throws SQLException {
            return new Row(MemberVersion.read(row), row.getLong(3));
        }
    }

    private record Server(long id, long nowMillis, boolean readOnly) {}

    private record Snapshot(Server server, List<Row> uncommitted, List<Row> committed) {}

    private final ShardExecutor executor;

    ChangeScanner(ShardExecutor executor) {
        this.executor = executor;
    }

    /**
     * Begins a scan.
     *
     * @param from the {@link Page#resume} of an earlier scan
     * @param maxAgeMillis the age beyond which changes may be skipped
     */
    public Page first(Shard shard, ChangeCursor from, long maxAgeMillis) throws ShardException {
        return next(shard, from, from, maxAgeMillis);
    }

    /**
     * Continues a scan after a page that was not the last.
     *
     * @param after that page's {@link Page#next}
     * @param saved that page's {@link Page#resume}
     */
    public Page next(Shard shard, ChangeCursor after, ChangeCursor saved, long maxAgeMillis) throws ShardException {
        // Behind new requests, the scan would be slowest while a stale cache sends all reads to the primary.
        Snapshot snapshot = executor.execute(shard, Step.NEXT, true, connection -> read(connection, shard, after));
        Server server = snapshot.server();
        if (server.readOnly()) {
            throw new ShardException(shard.group(), false, "group " + shard.group() + " is read-only", null);
        }
        ChangeCursor resume = saved;
        if (resume.serverId() != server.id() || resume.millis() > server.nowMillis()) {
            // After a failover or a clock step, new changes may be stamped with a time before the cursor.
            long millis = Math.max(Math.min(resume.millis(), server.nowMillis()), server.nowMillis() - maxAgeMillis);
            ChangeCursor rewound = new ChangeCursor(server.id(), Math.max(0, millis - CLOCK_SKEW_MILLIS), 0);
            return first(shard, rewound, maxAgeMillis);
        }
        List<Row> rows = snapshot.committed();
        boolean last = rows.size() < PAGE_SIZE;
        ChangeCursor next = last
                ? new ChangeCursor(server.id(), server.nowMillis(), 0)
                : new ChangeCursor(
                        server.id(),
                        rows.get(PAGE_SIZE - 1).millis(),
                        rows.get(PAGE_SIZE - 1).change().member());
        // Once the saved position is held back, it stays there for the rest of the scan.
        if (resume.equals(after)) {
            long settledMillis = snapshot.uncommitted().stream()
                    .mapToLong(Row::millis)
                    .reduce(server.nowMillis() - STATEMENT_MILLIS, Math::min);
            resume = next.millis() < settledMillis ? next : new ChangeCursor(server.id(), settledMillis, 0);
        }
        return new Page(rows.stream().map(Row::change).toList(), next, resume, last);
    }

    private static Snapshot read(Connection connection, Shard shard, ChangeCursor after) throws SQLException {
        // The earliest TIMESTAMP is one second after the epoch.
        long millis = Math.max(1_000, after.millis());
        Statements statements = new Statements()
                .with("SELECT @@server_id, UNIX_TIMESTAMP(NOW(3)) * 1000, @@read_only")
                .with("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED")
                .with(ShardSql.BEGIN)
                .with(SELECT_PAGE, millis, millis, after.member())
                .with("COMMIT")
                .with(SELECT_PAGE, millis, millis, after.member());
        try (PreparedStatement statement = ShardSql.prepare(connection, shard, statements.sql(), statements.values())) {
            boolean _ = statement.execute();
            Server server = nextResult(statement, row -> new Server(row.getLong(1), row.getLong(2), row.getBoolean(3)))
                    .get(0);
            List<Row> uncommitted = nextResult(statement, Row::read);
            List<Row> committed = nextResult(statement, Row::read);
            uncommitted.removeAll(new HashSet<>(committed));
            return new Snapshot(server, uncommitted, committed);
        }
    }

    private static <T> List<T> nextResult(PreparedStatement statement, RowMapper<T> mapper) throws SQLException {
        while (statement.getUpdateCount() >= 0) {
            boolean _ = statement.getMoreResults();
        }
        List<T> found = new ArrayList<>();
        ResultSet rows = statement.getResultSet();
        while (rows.next()) {
            found.add(mapper.read(rows));
        }
        boolean _ = statement.getMoreResults();
        return found;
    }
}
