package org.haarbiter.system.client;

import com.zaxxer.hikari.pool.ProxyConnection;
import java.sql.CallableStatement;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.sql.Types;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * One thing that an application does with a connection. Its result depends only on the earlier steps of the session and
 * on the stored data.
 *
 * @param atomic true if a lost connection leaves the step either completely applied or not at all
 */
record JdbcStep(String name, boolean atomic, Action action) {
    /** What the steps use. Each table of {@link #TABLES} must be empty before a sequence. */
    static final List<String> SCHEMA = List.of(
            "CREATE TABLE app.t (id INT PRIMARY KEY, v VARCHAR(64)) ENGINE=InnoDB",
            "CREATE TABLE app.parent (id INT AUTO_INCREMENT PRIMARY KEY, v INT) ENGINE=InnoDB",
            "CREATE DATABASE other",
            "CREATE TABLE other.t LIKE app.t",
            "GRANT ALL ON other.* TO app",
            "CREATE PROCEDURE app.add_child(k INT) INSERT INTO app.t VALUES (k, LAST_INSERT_ID())",
            "CREATE PROCEDURE app.remember(k INT) SELECT k INTO @v",
            "CREATE DEFINER=app PROCEDURE app.recall(OUT k INT) SET k = @v",
            "CREATE PROCEDURE app.leave_open(k INT) BEGIN START TRANSACTION; INSERT INTO app.t VALUES (k, 'open'); END",
            "CREATE PROCEDURE app.finish(k INT) BEGIN INSERT INTO app.t VALUES (k, 'finished'); COMMIT; END",
            "CREATE FUNCTION app.bump() RETURNS INT NO SQL RETURN @v := COALESCE(@v, 0) + 1");

    static final List<String> TABLES = List.of("app.t", "app.parent", "other.t");

    static final JdbcStep COMMIT = run("commit()", Connection::commit);
    static final JdbcStep BEGIN = run("setAutoCommit(false)", connection -> connection.setAutoCommit(false));

    /** A # stands for the step's number. */
    private static final List<String> WRITES = List.of(
            "INSERT INTO t VALUES (#, 'plain')",
            "INSERT INTO t VALUES (#, @v)",
            "INSERT INTO t VALUES (#, CONCAT(@@time_zone, DATABASE()))",
            "INSERT INTO t VALUES (#, LAST_INSERT_ID())",
            "INSERT /*! IGNORE */ INTO t VALUES (#, LAST_INSERT_ID())",
            "INSERT INTO t VALUES (#, app.bump())",
            "INSERT INTO t VALUES (0, 'duplicate')",
            "INSERT INTO app.parent (v) VALUES (#)",
            "UPDATE t SET v = # WHERE id > 0 ORDER BY id LIMIT 2",
            "DELETE FROM t WHERE id > 0 ORDER BY id LIMIT 1",
            "CALL app.add_child(#)");

    private static final List<String> OTHER_SQL = List.of(
            "SET autocommit = 0",
            "SET autocommit = 1",
            "SET @@session.`autocommit` = ON",
            "BEGIN",
            "START TRANSACTION READ ONLY",
            "COMMIT",
            "/* comment */ commit AND CHAIN",
            "ROLLBACK",
            "SAVEPOINT s",
            "ROLLBACK TO SAVEPOINT s",
            "SET TRANSACTION READ ONLY",
            "USE other",
            "USE app",
            "SET @v = #",
            "SELECT # INTO @v",
            "SET time_zone = '+03:00'",
            "SET sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES'",
            "SET sql_safe_updates = 1",
            "CREATE TEMPORARY TABLE t (id INT PRIMARY KEY, v VARCHAR(64)) ENGINE=MEMORY",
            "DROP TEMPORARY TABLE IF EXISTS t",
            "DROP TABLE IF EXISTS absent",
            "CREATE TABLE IF NOT EXISTS other.t (id INT)",
            "LOCK TABLES t WRITE",
            "UNLOCK TABLES",
            // These results do not depend on how soon the server frees the lock of a closed session.
            "SELECT GET_LOCK('job', 60)",
            "SELECT RELEASE_LOCK('job') <=> 1",
            "SELECT IS_USED_LOCK('job') <=> CONNECTION_ID()",
            "PREPARE p FROM 'INSERT INTO t VALUES (#, @v)'",
            "EXECUTE p",
            "CALL app.remember(#)",
            "CALL app.leave_open(#)",
            "CALL app.finish(#)",
            "DO 1; SELECT LAST_INSERT_ID()",
            "SELECT @v, LAST_INSERT_ID(), DATABASE(), @@autocommit, @@time_zone, @@sql_mode",
            "SELECT id, v FROM t ORDER BY id",
            "SELECT id FROM t ORDER BY id FOR UPDATE",
            "SELECT no_such_column");

    /** Returns what the application sees. */
    interface Action {
        @Nullable
        Object apply(Connection connection, Handles handles) throws SQLException;
    }

    /** The objects that an application keeps from one step to the next, while it holds a connection. */
    static final class Handles {
        private @Nullable PreparedStatement insert;
        private @Nullable Savepoint savepoint;

        private PreparedStatement insert(Connection connection, int id) throws SQLException {
            if (insert == null) {
                insert = connection.prepareStatement("INSERT INTO t VALUES (?, @v)");
            }
            insert.setInt(1, id);
            return insert;
        }
    }

    private interface Command {
        void run(Connection connection) throws SQLException;
    }

    private interface Detour {
        Connection from(Connection connection) throws SQLException;
    }

    /** A statement that writes. The number must be positive, and unique in the sequence. */
    static JdbcStep write(SplittableRandom random, int number) {
        return sql(pick(random, WRITES), number);
    }

    /** Any step. The number must be positive, and unique in the sequence. */
    static JdbcStep any(SplittableRandom random, int number) {
        return switch (random.nextInt(5)) {
            case 0 -> write(random, number);
            case 1, 2 -> sql(pick(random, OTHER_SQL), number);
            default -> pick(random, calls(number, random.nextBoolean()));
        };
    }

    /** The same step on a connection that another JDBC object hands out. */
    JdbcStep indirectly(SplittableRandom random, Class<? extends Connection> driverType) {
        return switch (random.nextInt(5)) {
            case 0 ->
                through("getMetaData()", connection -> connection.getMetaData().getConnection());
            // JDBC requires the object itself, as HaDataSource returns it. HikariCP would bypass its own bookkeeping.
            case 1 ->
                through(
                        "unwrap(Connection)",
                        connection -> connection instanceof ProxyConnection
                                ? connection
                                : connection.unwrap(Connection.class));
            case 2 -> through("unwrap(driver)", connection -> connection.unwrap(driverType));
            case 3 ->
                through("a statement", connection -> {
                    try (Statement statement = connection.createStatement()) {
                        return statement.getConnection();
                    }
                });
            default ->
                through("a result set", connection -> {
                    try (Statement statement = connection.createStatement();
                            ResultSet rows = statement.executeQuery("SELECT 1")) {
                        return rows.getStatement().getConnection();
                    }
                });
        };
    }

    private JdbcStep through(String source, Detour detour) {
        return new JdbcStep(
                name + " through " + source,
                atomic,
                (connection, handles) -> action.apply(detour.from(connection), handles));
    }

    private static List<JdbcStep> calls(int number, boolean flag) {
        String catalog = flag ? "other" : "app";
        int isolation = flag ? Connection.TRANSACTION_SERIALIZABLE : Connection.TRANSACTION_READ_COMMITTED;
        return List.of(
                COMMIT,
                BEGIN,
                run("rollback()", Connection::rollback),
                run("setAutoCommit(true)", connection -> connection.setAutoCommit(true)),
                run("setCatalog(" + catalog + ")", connection -> connection.setCatalog(catalog)),
                run("setReadOnly(" + flag + ")", connection -> connection.setReadOnly(flag)),
                run("setTransactionIsolation(" + isolation + ")", c -> c.setTransactionIsolation(isolation)),
                new JdbcStep("getAutoCommit()", true, (connection, handles) -> connection.getAutoCommit()),
                new JdbcStep(
                        "the other getters",
                        true,
                        (connection, handles) -> Arrays.asList(
                                connection.getCatalog(),
                                connection.isReadOnly(),
                                connection.getTransactionIsolation())),
                new JdbcStep("setSavepoint()", true, (connection, handles) -> {
                    handles.savepoint = connection.setSavepoint("named");
                    return null;
                }),
                new JdbcStep("rollback(savepoint)", true, (connection, handles) -> {
                    if (handles.savepoint != null) {
                        connection.rollback(handles.savepoint);
                    }
                    return null;
                }),
                new JdbcStep(
                        "the kept statement inserts " + number,
                        true,
                        (connection, handles) ->
                                handles.insert(connection, number).executeUpdate()),
                new JdbcStep("a prepared batch inserts " + number, false, (connection, handles) -> {
                    handles.insert(connection, number).addBatch();
                    PreparedStatement batch = handles.insert(connection, -number);
                    batch.addBatch();
                    return Arrays.toString(batch.executeBatch());
                }),
                new JdbcStep(
                        "a batch inserts " + number + (flag ? " and commits" : ""), false, (connection, handles) -> {
                            try (Statement batch = connection.createStatement()) {
                                batch.addBatch("INSERT INTO t VALUES (" + number + ", @v)");
                                batch.addBatch(flag ? "COMMIT" : "SET @v = " + number);
                                return Arrays.toString(batch.executeBatch());
                            }
                        }),
                new JdbcStep("getGeneratedKeys()", true, (connection, handles) -> {
                    try (PreparedStatement insert = connection.prepareStatement(
                            "INSERT INTO app.parent (v) VALUES (?)", Statement.RETURN_GENERATED_KEYS)) {
                        insert.setInt(1, number);
                        insert.executeUpdate();
                        return rows(insert.getGeneratedKeys());
                    }
                }),
                new JdbcStep("prepareCall(recall)", true, (connection, handles) -> {
                    try (CallableStatement call = connection.prepareCall("{call app.recall(?)}")) {
                        call.registerOutParameter(1, Types.INTEGER);
                        call.execute();
                        return call.getObject(1);
                    }
                }));
    }

    private static JdbcStep run(String name, Command command) {
        return new JdbcStep(name, true, (connection, handles) -> {
            command.run(connection);
            return null;
        });
    }

    private static JdbcStep sql(String template, int number) {
        String sql = template.replace("#", Integer.toString(number));
        return new JdbcStep(sql, true, (connection, handles) -> execute(connection, sql));
    }

    /** Returns all update counts and rows. */
    static List<Object> execute(Connection connection, String sql) throws SQLException {
        List<Object> results = new ArrayList<>();
        try (Statement statement = connection.createStatement()) {
            for (boolean hasRows = statement.execute(sql);
                    hasRows || statement.getUpdateCount() >= 0;
                    hasRows = statement.getMoreResults()) {
                results.add(hasRows ? rows(statement.getResultSet()) : statement.getUpdateCount());
            }
        }
        return results;
    }

    private static List<String> rows(ResultSet rows) throws SQLException {
        List<String> values = new ArrayList<>();
        while (rows.next()) {
            for (int column = 1; column <= rows.getMetaData().getColumnCount(); column++) {
                values.add(rows.getString(column));
            }
        }
        return values;
    }

    static <T> T pick(SplittableRandom random, List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
