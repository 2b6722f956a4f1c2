package org.haarbiter.testkit.cluster;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.SqlServer;

/**
 * Sessions that run DML, DDL, XA transactions and log rotations on a MySQL primary until it crashes. They log in as
 * root, so that offline mode cuts off only the replicas.
 */
final class CrashWorkload {
    static final String[] SCHEMA = {
        "CREATE TABLE app.counters (id INT PRIMARY KEY, n BIGINT NOT NULL)",
        "INSERT INTO app.counters VALUES (0, 0), (1, 0), (2, 0)",
        "CREATE TABLE app.xa (id BIGINT PRIMARY KEY)"
    };

    /** Any of them may fail because of the schema that the others have left. */
    private static final List<String> DDL = List.of(
            "CREATE TABLE app.a (id INT PRIMARY KEY, n INT)",
            "REPLACE INTO app.a (id, n) VALUES (1, 1), (2, 2)",
            "ALTER TABLE app.a ADD COLUMN c INT NOT NULL DEFAULT 7",
            "ALTER TABLE app.a DROP COLUMN c, ALGORITHM=COPY",
            "CREATE INDEX i ON app.a (n)",
            "DROP INDEX i ON app.a",
            "TRUNCATE TABLE app.a",
            "RENAME TABLE app.a TO app.b",
            "DROP TABLE app.b");

    private static final AtomicLong IDS = new AtomicLong();

    private final Set<Long> acknowledged = ConcurrentHashMap.newKeySet();
    private final List<Thread> threads = new ArrayList<>();
    private final SqlServer primary;
    private volatile boolean stopped;

    private interface Operation {
        void run(Statement session, Random random) throws SQLException;
    }

    /**
     * Starts the sessions.
     *
     * @param irreversible true to add statements that crash recovery cannot undo
     */
    CrashWorkload(SqlServer primary, Random seeds, boolean irreversible) throws SQLException {
        this.primary = primary;
        for (int i = 0; i < 3; i++) {
            int counter = i;
            start(seeds, 5, (session, random) -> {
                long id = IDS.incrementAndGet();
                session.execute("BEGIN");
                session.execute("INSERT INTO app.writes VALUES (" + id + ")");
                session.execute("UPDATE app.counters SET n = n + 1 WHERE id = " + counter);
                session.execute("COMMIT");
                acknowledged.add(id);
            });
        }
        start(seeds, 5, (session, random) -> {
            long id = IDS.incrementAndGet();
            String xid = " 'x" + id + "'";
            session.execute("XA START" + xid);
            session.execute("INSERT INTO app.xa VALUES (" + id + ")");
            session.execute("XA END" + xid);
            if (random.nextInt(4) == 0) {
                session.execute("XA COMMIT" + xid + " ONE PHASE");
            } else {
                session.execute("XA PREPARE" + xid);
                session.execute((irreversible ? "XA ROLLBACK" : "XA COMMIT") + xid);
            }
        });
        start(seeds, 5, (session, random) -> session.execute(DDL.get(random.nextInt(DDL.size()))));
        start(seeds, 200, (session, random) -> session.execute("FLUSH BINARY LOGS"));
        if (irreversible) {
            start(seeds, 5, (session, random) -> session.execute("ANALYZE TABLE app.counters"));
        }
    }

    private void start(Random seeds, int maxPauseMillis, Operation operation) throws SQLException {
        Random random = new Random(seeds.nextLong());
        Connection connection = primary.connectAsRoot();
        Thread thread = new Thread(
                () -> {
                    try (connection;
                            Statement session = connection.createStatement()) {
                        while (!stopped) {
                            LockSupport.parkNanos(random.nextInt(maxPauseMillis) * 1_000_000L);
                            runAllowingSchemaErrors(operation, session, random);
                        }
                    } catch (SQLException e) {
                        // The crash ends each session.
                        if (!stopped) {
                            System.err.println("a session failed before the crash: " + e.getMessage());
                        }
                    }
                },
                "crash-workload");
        thread.setDaemon(true);
        threads.add(thread);
        thread.start();
    }

    private static void runAllowingSchemaErrors(Operation operation, Statement session, Random random)
            throws SQLException {
        try {
            operation.run(session, random);
        } catch (SQLException e) {
            if (!String.valueOf(e.getSQLState()).startsWith("42")) {
                throw e;
            }
        }
    }

    void awaitWrites(int count) {
        Polling.await(count + " acknowledged writes", Duration.ofSeconds(60)).until(() -> acknowledged.size() >= count);
    }

    /** Kills the primary, and returns the IDs of the acknowledged rows in {@code app.writes}. */
    Set<Long> crash() throws InterruptedException {
        stopped = true;
        primary.kill9();
        stop();
        return acknowledged;
    }

    /** Waits until each session has finished its current operation. */
    void stop() throws InterruptedException {
        stopped = true;
        for (Thread thread : threads) {
            thread.join();
        }
    }
}
