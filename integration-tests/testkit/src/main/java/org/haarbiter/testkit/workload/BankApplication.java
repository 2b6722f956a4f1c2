package org.haarbiter.testkit.workload;

import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.Collectors;
import javax.sql.DataSource;
import org.haarbiter.client.HaDataSource;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;

/**
 * An ordinary application: HikariCP with its defaults, and transactions that transfer money between two accounts. It
 * repeats a transfer only if it has been told that the attempt did not commit. One more thread reads. Times are
 * {@link System#nanoTime} values. Thread-safe.
 */
public final class BankApplication implements AutoCloseable {
    /** The parameter with which {@code ha-client} resolves lost commits. */
    public static final String COMMIT_TABLE_OPTION = "&haCommitTable=app.ha_commits";

    private static final String SOCKET_FACTORY_PREFIX = "socketFactory=org.haarbiter.client.";
    private static final int WRITERS = 8;
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
    private static final long READ_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(15);

    /** Unique across the applications of this process, and later than those of an earlier process. */
    private static final AtomicLong IDS = new AtomicLong(System.currentTimeMillis() * 1_000);

    /**
     * The history has every error, so the pool and the client need not print theirs. The references keep the levels in
     * effect.
     */
    private static final List<Logger> QUIET =
            List.of(Logger.getLogger("com.zaxxer.hikari"), Logger.getLogger("org.haarbiter.client"));

    static {
        QUIET.forEach(logger -> logger.setLevel(Level.SEVERE));
    }

    /** What the application has been told. */
    public enum Outcome {
        COMMITTED,
        NOT_COMMITTED,
        UNKNOWN
    }

    /**
     * One transaction.
     *
     * @param transfer the ID that the attempts of one transfer share
     * @param error empty if it has committed
     */
    public record Attempt(long id, long transfer, long startNanos, long endNanos, Outcome outcome, String error) {}

    /** A query that succeeded, with the ID of the server that answered it. */
    public record Read(long startNanos, int serverId) {}

    private final HikariDataSource pool = new HikariDataSource();
    private final DataSource source;
    private final Queue<Attempt> attempts = new ConcurrentLinkedQueue<>();
    private final Queue<Read> reads = new ConcurrentLinkedQueue<>();
    private final AtomicLong failedReads = new AtomicLong();
    private final List<Thread> writers = new ArrayList<>();
    private final int accounts;
    private volatile boolean running = true;

    /**
     * Starts the application, which connects in the background. With a {@link #clientUrl}, it wraps its pool as the
     * guide recommends.
     *
     * @param accounts as given to {@link #createTables}
     */
    public BankApplication(String url, Host host, int transfersPerSecond, int accounts) {
        this.accounts = accounts;
        pool.setJdbcUrl(url);
        pool.setUsername(TestAccount.APPLICATION.user());
        pool.setPassword(TestAccount.APPLICATION.password());
        source = url.contains(SOCKET_FACTORY_PREFIX) ? new HaDataSource(pool) : pool;
        long intervalNanos = 1_000_000_000L * WRITERS / transfersPerSecond;
        for (int i = 0; i < WRITERS; i++) {
            writers.add(host.threadFactory("bank").newThread(() -> write(intervalNanos)));
        }
        writers.forEach(Thread::start);
        host.threadFactory("bank-reader").newThread(this::read).start();
    }

    /** A URL of {@code ha-client}. Its host does not exist, so only the masters can provide a route. */
    public static String clientUrl(String driver, String group, List<HostPort> masters) {
        return "jdbc:" + driver + "://" + group + "-rw.ha.invalid/app?allowPublicKeyRetrieval=true&"
                + SOCKET_FACTORY_PREFIX + (driver.equals("mysql") ? "Mysql" : "Mariadb") + "SocketFactory&haMasters="
                + masters.stream().map(HostPort::toString).collect(Collectors.joining(","));
    }

    /** Creates the tables unless they exist. Each account takes 1 KB; their number must be a multiple of 1,000. */
    public static void createTables(SqlServer primary, int accounts) throws SQLException {
        List<String> statements = new ArrayList<>(List.of(
                "SET sql_log_bin=1",
                "CREATE TABLE IF NOT EXISTS app.accounts (id INT PRIMARY KEY, balance BIGINT NOT NULL, notes TEXT)",
                "CREATE TABLE IF NOT EXISTS app.transfers (attempt BIGINT PRIMARY KEY, transfer BIGINT NOT NULL)",
                "CREATE TABLE IF NOT EXISTS app.ha_commits (id BINARY(16) PRIMARY KEY, seq BIGINT NOT NULL,"
                        + " checks INT NOT NULL DEFAULT 0,"
                        + " used TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP, KEY (used))"
                        + " ENGINE=InnoDB"));
        for (int first = 0; first < accounts; first += 1_000) {
            statements.add(
                    "INSERT IGNORE INTO app.accounts WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n"
                            + " WHERE i < 999) SELECT " + first + " + i, 0, REPEAT('x', 1000) FROM n");
        }
        primary.executeAsRoot(statements.toArray(String[]::new));
    }

    private void write(long intervalNanos) {
        long dueNanos = System.nanoTime() + ThreadLocalRandom.current().nextLong(intervalNanos);
        long transfer = IDS.incrementAndGet();
        boolean failed = false;
        while (running) {
            LockSupport.parkNanos(failed ? RETRY_NANOS : dueNanos - System.nanoTime());
            Attempt attempt = attempt(transfer);
            attempts.add(attempt);
            failed = attempt.outcome() != Outcome.COMMITTED;
            if (attempt.outcome() != Outcome.NOT_COMMITTED) {
                transfer = IDS.incrementAndGet();
            }
            // An outage causes no burst, and does not leave the writers in step.
            dueNanos += (Math.floorDiv(System.nanoTime() - dueNanos, intervalNanos) + 1) * intervalNanos;
        }
    }

    /** Makes the JDBC calls that Spring's transaction manager makes. */
    private Attempt attempt(long transfer) {
        long id = IDS.incrementAndGet();
        long startNanos = System.nanoTime();
        long endNanos = 0;
        Outcome outcome = Outcome.NOT_COMMITTED;
        String error = "";
        try (Connection connection = source.getConnection()) {
            connection.setAutoCommit(false);
            int from = ThreadLocalRandom.current().nextInt(accounts - 1);
            update(connection, "UPDATE accounts SET balance = balance + ? WHERE id = ?", -1, from);
            int to = ThreadLocalRandom.current().nextInt(from + 1, accounts);
            update(connection, "UPDATE accounts SET balance = balance + ? WHERE id = ?", 1, to);
            update(connection, "INSERT INTO transfers VALUES (?, ?)", id, transfer);
            outcome = Outcome.UNKNOWN;
            connection.commit();
            outcome = Outcome.COMMITTED;
            endNanos = System.nanoTime();
        } catch (SQLException | RuntimeException e) {
            // The pool throws unchecked exceptions while it starts.
            if (outcome == Outcome.UNKNOWN && e instanceof SQLTransactionRollbackException) {
                outcome = Outcome.NOT_COMMITTED;
            }
            error = e.toString().lines().findFirst().orElse("");
        }
        return new Attempt(id, transfer, startNanos, endNanos == 0 ? System.nanoTime() : endNanos, outcome, error);
    }

    private static void update(Connection connection, String sql, long first, long second) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            statement.setLong(1, first);
            statement.setLong(2, second);
            statement.executeUpdate();
        }
    }

    private void read() {
        while (running) {
            long startNanos = System.nanoTime();
            try (Connection connection = source.getConnection();
                    Statement statement = connection.createStatement();
                    ResultSet rows = statement.executeQuery("SELECT @@server_id")) {
                rows.next();
                reads.add(new Read(startNanos, rows.getInt(1)));
            } catch (SQLException | RuntimeException e) {
                failedReads.incrementAndGet();
            }
            LockSupport.parkNanos(READ_INTERVAL_NANOS);
        }
    }

    /** The transactions that have ended, in that order. */
    public List<Attempt> attempts() {
        return attempts.stream()
                .sorted(Comparator.comparingLong(Attempt::endNanos))
                .toList();
    }

    /** The queries that have succeeded. */
    public List<Read> reads() {
        return List.copyOf(reads);
    }

    /** The number of transactions and queries that have failed. */
    public long failures() {
        return failedReads.get()
                + attempts.stream()
                        .filter(attempt -> !attempt.error().isEmpty())
                        .count();
    }

    /** How often each error has ended a transaction. */
    public Map<String, Long> errors() {
        return attempts.stream()
                .filter(attempt -> !attempt.error().isEmpty())
                .collect(Collectors.groupingBy(Attempt::error, Collectors.counting()));
    }

    /** The number of committed transactions that began after this time. */
    public long committedSince(long nanos) {
        return attempts.stream()
                .filter(attempt -> attempt.outcome() == Outcome.COMMITTED && attempt.startNanos() - nanos > 0)
                .count();
    }

    /** Waits until this many transactions that begin from now on have committed. */
    public void awaitCommits(int count, Duration timeout) {
        long now = System.nanoTime();
        if (!Polling.becomesTrue(timeout, Duration.ofMillis(50), () -> committedSince(now) >= count)) {
            throw new IllegalStateException("fewer than " + count + " commits within " + timeout + ": " + errors());
        }
    }

    /** The longest time without a commit between two times, in ms. */
    public double outageMillis(long fromNanos, long untilNanos) {
        long lastNanos = fromNanos;
        long longestNanos = 0;
        for (Attempt attempt : attempts()) {
            if (attempt.outcome() == Outcome.COMMITTED
                    && attempt.endNanos() > fromNanos
                    && attempt.endNanos() < untilNanos) {
                longestNanos = Math.max(longestNanos, attempt.endNanos() - lastNanos);
                lastNanos = attempt.endNanos();
            }
        }
        return Math.max(longestNanos, untilNanos - lastNanos) / 1e6;
    }

    /** Compares what the application has been told with the primary's data. Returns the differences. */
    public List<String> verify(SqlServer primary) throws IOException {
        List<Attempt> told = attempts();
        Set<Long> stored = new HashSet<>();
        List<String> differences = new ArrayList<>();
        try (Connection connection = primary.connectAsRoot();
                Statement statement = connection.createStatement()) {
            long firstId = told.stream().mapToLong(Attempt::id).min().orElse(0);
            try (ResultSet rows =
                    statement.executeQuery("SELECT attempt FROM app.transfers WHERE attempt >= " + firstId)) {
                while (rows.next()) {
                    stored.add(rows.getLong(1));
                }
            }
            String total = primary.queryAsRoot("SELECT SUM(balance) FROM app.accounts");
            if (!total.equals("0")) {
                differences.add("the balances add up to " + total);
            }
        } catch (SQLException e) {
            throw new IOException("cannot read the transfers of " + primary.name() + ": " + e.getMessage(), e);
        }
        Map<Long, Integer> applied = new HashMap<>();
        for (Attempt attempt : told) {
            boolean present = stored.contains(attempt.id());
            if (attempt.outcome() == (present ? Outcome.NOT_COMMITTED : Outcome.COMMITTED)) {
                differences.add(attempt + " is " + (present ? "stored" : "missing"));
            }
            if (present && applied.merge(attempt.transfer(), 1, Integer::sum) == 2) {
                differences.add("transfer " + attempt.transfer() + " was applied twice");
            }
        }
        return differences;
    }

    /** Lets the running transactions end for a while, and closes the pool. The history stays readable. */
    @Override
    public void close() {
        running = false;
        Polling.becomesTrue(
                STOP_TIMEOUT, Duration.ofMillis(10), () -> writers.stream().noneMatch(Thread::isAlive));
        pool.close();
    }
}
