package org.haarbiter.testkit.workload;

import java.io.IOException;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.haarbiter.testkit.server.ChildSqlServer;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import redis.clients.jedis.AbstractTransaction;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Response;
import redis.clients.jedis.exceptions.JedisException;

/**
 * A counter in a SQL or Redis group for which all clients contend. Each increment also appends its write's ID to a
 * ledger, so the stored data shows the order of the writes, and any write that was applied twice. Thread-safe.
 */
public final class SharedCounter {
    /**
     * A client that is cut off in a transaction must not keep the row locked, or let the other clients' sessions pile
     * up.
     */
    static final String URL_OPTIONS = "&sessionVariables=wait_timeout=5,innodb_lock_wait_timeout=2";

    /**
     * A server's copy of the counter.
     *
     * @param ledger the IDs of the writes, in the order of their increments
     */
    public record Stored(long value, List<Long> ledger) {}

    private final long key;
    private final Map<Long, Long> acknowledged = new ConcurrentHashMap<>();

    private SharedCounter(long key) {
        this.key = key;
    }

    /** Creates a counter with the value 0. The key must be new in this group. */
    public static SharedCounter create(DatabaseServer primary, long key) throws IOException {
        if (primary instanceof ChildSqlServer sql) {
            sql.executeAdmin(
                    "CREATE TABLE IF NOT EXISTS app.counter (k BIGINT PRIMARY KEY, n BIGINT NOT NULL)",
                    "CREATE TABLE IF NOT EXISTS app.ledger (k BIGINT, n BIGINT, id BIGINT, PRIMARY KEY (k, n, id))",
                    "INSERT INTO app.counter VALUES (" + key + ", 0)");
        }
        return new SharedCounter(key);
    }

    /** Increments the counter in the statement's open transaction, and returns its new value. */
    long increment(Statement statement, long id) throws SQLException {
        statement.execute("UPDATE app.counter SET n = n + 1 WHERE k = " + key);
        long value = value(statement);
        statement.execute("INSERT INTO app.ledger VALUES (" + key + ", " + value + ", " + id + ")");
        return value;
    }

    Response<Long> increment(AbstractTransaction transaction, long id) {
        transaction.rpush("app:ledger:" + key, Long.toString(id));
        return transaction.incr("app:counter:" + key);
    }

    private long value(Statement statement) throws SQLException {
        try (ResultSet rows = statement.executeQuery("SELECT n FROM app.counter WHERE k = " + key)) {
            return rows.next() ? rows.getLong(1) : 0;
        }
    }

    void recordAcknowledged(long id, long value) {
        acknowledged.put(id, value);
    }

    /** The value that each acknowledged write was given, by the write's ID. */
    public Map<Long, Long> acknowledged() {
        return Map.copyOf(acknowledged);
    }

    /** Reads a server's copy in one transaction, as root. */
    public Stored read(DatabaseServer server) throws IOException {
        try {
            return server instanceof SqlServer sql ? readSql(sql) : readRedis((RedisServer) server);
        } catch (SQLException | JedisException e) {
            throw new IOException("cannot read the counter of " + server.name() + ": " + e.getMessage(), e);
        }
    }

    private Stored readSql(SqlServer server) throws SQLException {
        try (Connection connection = server.connectAsRoot();
                Statement statement = connection.createStatement()) {
            statement.execute("START TRANSACTION READ ONLY");
            List<Long> ledger = new ArrayList<>();
            try (ResultSet rows =
                    statement.executeQuery("SELECT id FROM app.ledger WHERE k = " + key + " ORDER BY n, id")) {
                while (rows.next()) {
                    ledger.add(rows.getLong(1));
                }
            }
            return new Stored(value(statement), ledger);
        }
    }

    private Stored readRedis(RedisServer server) {
        try (Jedis root = server.connect(TestAccount.ROOT);
                AbstractTransaction transaction = root.multi()) {
            Response<String> value = transaction.get("app:counter:" + key);
            Response<List<String>> ledger = transaction.lrange("app:ledger:" + key, 0, -1);
            transaction.exec();
            return new Stored(
                    Long.parseLong(Objects.requireNonNullElse(value.get(), "0")),
                    ledger.get().stream().map(Long::valueOf).toList());
        }
    }
}
