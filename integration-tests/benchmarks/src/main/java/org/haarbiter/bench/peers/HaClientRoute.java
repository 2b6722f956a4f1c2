package org.haarbiter.bench.peers;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.UUID;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.Collectors;
import org.haarbiter.client.HaDriver;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.cluster.TestCluster;

/** The arbiter's route for MySQL and MariaDB: {@code ha-client} with its defaults. */
final class HaClientRoute extends JdbcRoute {
    /** The client would warn about each master of an earlier run. The reference keeps the level in effect. */
    private static final Logger CLIENT_LOG = Logger.getLogger(HaDriver.class.getPackageName());

    static {
        CLIENT_LOG.setLevel(Level.SEVERE);
    }

    private final String url;
    private final int port;

    HaClientRoute(TestCluster cluster) {
        // Connections with the same masters and password share their links to the masters, but each route stands for a
        // process on another host. The masters accept any password.
        url = "jdbc:ha:mysql://%s-rw.ha.invalid/app?%s&haPassword=%s&haMasters=%s"
                .formatted(
                        TestCluster.GROUP,
                        PARAMETERS,
                        UUID.randomUUID(),
                        cluster.masters().sentinelAddresses().stream()
                                .map(HostPort::toString)
                                .collect(Collectors.joining(",")));
        port = cluster.servers().group().primary().address().port();
    }

    @Override
    String url() {
        return url;
    }

    @Override
    HostPort server(Connection connection) throws SQLException {
        return new HostPort(connection.getClientInfo(HaDriver.SERVER_HOST), port);
    }
}
