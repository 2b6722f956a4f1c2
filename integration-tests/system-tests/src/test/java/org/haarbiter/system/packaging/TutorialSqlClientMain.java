package org.haarbiter.system.packaging;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;

/**
 * The application of the tutorial. It inserts rows until it is killed, and after an error connects to the member whose
 * {@code /primary} check passes. For each acknowledged row it prints the ID and the milliseconds since the previous
 * one.
 */
public final class TutorialSqlClientMain {
    private static final long PAUSE_NANOS = 20_000_000;

    private TutorialSqlClientMain() {}

    /** The argument is the number of hosts. */
    public static void main(String[] arguments) {
        // Checks continuously, as a load balancer does.
        AtomicReference<String> latest = new AtomicReference<>(TutorialHosts.address(1));
        Executors.newSingleThreadScheduledExecutor()
                .scheduleWithFixedDelay(
                        () -> latest.set(
                                findPrimary(Integer.parseInt(arguments[0]), Objects.requireNonNull(latest.get()))),
                        0,
                        100,
                        TimeUnit.MILLISECONDS);
        long id = 0;
        long lastNanos = 0;
        while (true) {
            String primary = Objects.requireNonNull(latest.get());
            try (Connection connection = connect(primary, latest);
                    Statement statement = connection.createStatement()) {
                while (true) {
                    statement.executeUpdate("INSERT INTO orders VALUES (" + ++id + ")");
                    long now = System.nanoTime();
                    System.out.println(id + " " + (lastNanos == 0 ? 0 : (now - lastNanos) / 1_000_000) + " " + primary
                            + " " + Instant.now());
                    lastNanos = now;
                    LockSupport.parkNanos(PAUSE_NANOS);
                }
            } catch (SQLException e) {
                System.err.println(Instant.now() + " " + primary + ": " + e);
            }
            LockSupport.parkNanos(PAUSE_NANOS);
        }
    }

    /**
     * Gives up when the health check selects another member, like {@code on-marked-down shutdown-sessions} in
     * {@code conf/routing/haproxy.cfg}. A demoted MySQL primary holds new connections for up to 1 s while it turns
     * semi-sync off.
     */
    private static Connection connect(String primary, AtomicReference<String> latest) throws SQLException {
        String url = "jdbc:mysql://" + primary
                + "/shop?openTelemetry=DISABLED&sslMode=DISABLED&allowPublicKeyRetrieval=true&connectTimeout=1000&socketTimeout=30000";
        FutureTask<Connection> attempt = new FutureTask<>(() -> DriverManager.getConnection(url, "app", "App-pass-1"));
        new Thread(attempt).start();
        while (!attempt.isDone()) {
            if (!primary.equals(latest.get())) {
                throw new SQLException("the health check has selected " + latest.get());
            }
            LockSupport.parkNanos(PAUSE_NANOS / 10);
        }
        try {
            return attempt.get();
        } catch (ExecutionException | InterruptedException e) {
            throw new SQLException(e);
        }
    }

    private static String findPrimary(int hosts, String previous) {
        for (int host = 1; host <= hosts; host++) {
            String address = TutorialHosts.address(host);
            try {
                HttpURLConnection check = (HttpURLConnection) URI.create("http://" + address + ":9201/primary")
                        .toURL()
                        .openConnection();
                check.setConnectTimeout(250);
                check.setReadTimeout(250);
                int status = check.getResponseCode();
                check.disconnect();
                if (status == 200) {
                    return address;
                }
            } catch (IOException e) {
                System.err.println(Instant.now() + " health check of " + address + ": " + e);
            }
        }
        return previous;
    }
}
