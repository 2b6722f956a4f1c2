package org.haarbiter.bench.peers;

import com.mysql.cj.jdbc.JdbcConnection;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Host;

/**
 * Stands in for the proxy of a system that has no client of its own, and is at least as fast as a real one. It follows
 * the primary that the system announces, and then closes all connections to the previous one. While it cannot reach the
 * system, it keeps its primary.
 */
final class ProxyRoute extends JdbcRoute {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** Asks the system for its primary, over the network of the calling thread. */
    interface Lookup {
        /** Returns empty if there is no primary at present. */
        Optional<HostPort> primary() throws IOException, SQLException;
    }

    private volatile HostPort primary;
    private volatile boolean running = true;

    ProxyRoute(Host host, HostPort firstPrimary, Lookup lookup) {
        primary = firstPrimary;
        host.threadFactory("proxy").newThread(() -> follow(lookup)).start();
    }

    private void follow(Lookup lookup) {
        while (running) {
            HostPort announced;
            try {
                announced = lookup.primary().orElse(primary);
            } catch (IOException | SQLException e) {
                // Expected on the primary's side of a partition.
                announced = primary;
            }
            if (!announced.equals(primary)) {
                primary = announced;
                abortConnections();
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    @Override
    String url() {
        return "jdbc:mysql://" + primary + "/app?" + PARAMETERS;
    }

    @Override
    HostPort server(Connection connection) throws SQLException {
        return new HostPort(connection.unwrap(JdbcConnection.class).getHost(), primary.port());
    }

    @Override
    public void close() {
        running = false;
        super.close();
    }
}
