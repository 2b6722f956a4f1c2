package org.haarbiter.bench.peers;

import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.UUID;
import java.util.logging.Level;
import java.util.logging.Logger;
import javax.sql.DataSource;
import org.haarbiter.client.HaDataSource;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.server.TestAccount;

/** The arbiter's route for MySQL and MariaDB: {@code ha-client} around HikariCP, both with their defaults. */
final class HaClientRoute implements ClientRoute {
    /** The client would warn about each master of an earlier run. The references keep the levels in effect. */
    private static final List<Logger> QUIET =
            List.of(Logger.getLogger(HaDataSource.class.getPackageName()), Logger.getLogger("com.zaxxer.hikari"));

    static {
        QUIET.forEach(logger -> logger.setLevel(Level.SEVERE));
    }

    /** Starts at the first write, so that its threads inherit the writer's network namespace. */
    private final HikariDataSource pool = new HikariDataSource();

    private final DataSource source;
    private final int port;

    HaClientRoute(TestCluster cluster) {
        // Connections with the same masters and password share their links to the masters, but each route stands for a
        // process on another host. The masters accept any password.
        pool.setJdbcUrl(cluster.clientUrl("mysql") + "&sslMode=DISABLED&haPassword=" + UUID.randomUUID());
        pool.setUsername(TestAccount.APPLICATION.user());
        pool.setPassword(TestAccount.APPLICATION.password());
        source = new HaDataSource(pool);
        port = cluster.servers().group().primary().address().port();
    }

    @Override
    public HostPort write(int writer, long id) throws SQLException {
        try (Connection connection = source.getConnection();
                Statement statement = connection.createStatement()) {
            // Before the write, because a switch may close the connection just after it.
            HostPort server = new HostPort(connection.getClientInfo(HaDataSource.SERVER_HOST), port);
            statement.executeUpdate("INSERT INTO writes (id) VALUES (" + id + ")");
            return server;
        }
    }

    @Override
    public void close() {
        pool.close();
    }
}
