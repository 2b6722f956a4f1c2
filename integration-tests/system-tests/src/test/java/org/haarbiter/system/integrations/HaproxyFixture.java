package org.haarbiter.system.integrations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.server.HaproxyServer;
import org.haarbiter.testkit.server.TestAccount;

/** A real HAProxy with conf/routing/haproxy.cfg in front of a group of three SQL servers. Not thread-safe. */
final class HaproxyFixture implements AutoCloseable {
    static final String WRITE_BACKEND = "orders-write";
    static final String AGENTS_BACKEND = "orders-agents";
    static final String READ_BACKEND = "orders-read";

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    final HostPort writeFrontend;
    final HostPort readFrontend;
    private final HaproxyServer haproxy;

    HaproxyFixture(TestCluster cluster) throws IOException {
        writeFrontend = FreeEndpoint.at("127.0.0.1");
        readFrontend = FreeEndpoint.at("127.0.0.1");
        haproxy = new HaproxyServer(
                cluster.spec().workDir().resolve("haproxy"),
                cluster.haproxySample(
                                writeFrontend,
                                readFrontend,
                                FreeEndpoint.at("127.0.0.1").port())
                        .replace("max-lag=5s", "max-lag=1s"),
                Host.local());
        haproxy.start();
    }

    @Override
    public void close() throws IOException {
        haproxy.close();
    }

    /**
     * Polls the write backend every 10 ms until {@code stop} is set, fails if it ever has two servers, and counts the
     * polls.
     */
    long pollWriteBackend(AtomicBoolean stop) throws IOException {
        long polls = 0;
        while (!stop.get()) {
            assertThat(haproxy.upServers(WRITE_BACKEND))
                    .as("servers that receive writes")
                    .hasSizeLessThan(2);
            polls++;
            LockSupport.parkNanos(10_000_000);
        }
        return polls;
    }

    /** Waits until exactly these servers of the backend are up. */
    void awaitUp(String backend, List<String> servers) throws Exception {
        await(backend + " to have " + servers, () -> haproxy.upServers(backend), servers);
    }

    private static void await(String description, Callable<List<String>> query, List<String> expected)
            throws Exception {
        Polling.await(description, TIMEOUT)
                .ignoreExceptionsInstanceOf(IOException.class)
                .until(query, expected::equals);
    }

    /** The {@code server_id} of the server that a new connection to this frontend reaches. */
    static long serverId(HostPort frontend) throws SQLException {
        try (Connection connection = connect(frontend)) {
            return serverId(connection);
        }
    }

    static Connection connect(HostPort frontend) throws SQLException {
        return DriverManager.getConnection(
                "jdbc:mysql://" + frontend + "/?sslMode=DISABLED&allowPublicKeyRetrieval=true&socketTimeout="
                        + TIMEOUT.toMillis(),
                TestAccount.ROOT.user(),
                TestAccount.ROOT.password());
    }

    static long serverId(Connection connection) throws SQLException {
        try (Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery("SELECT @@server_id")) {
            row.next();
            return row.getLong(1);
        }
    }
}
