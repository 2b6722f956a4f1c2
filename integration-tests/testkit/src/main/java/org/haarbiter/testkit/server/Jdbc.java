package org.haarbiter.testkit.server;

import java.sql.Connection;
import java.sql.Driver;
import java.sql.SQLException;
import java.util.Properties;
import org.haarbiter.common.model.HostPort;

/** Opens Connector/J connections, configured for as few round trips as possible. */
public final class Jdbc {

    private static final Driver DRIVER = driver();

    private Jdbc() {}

    private static Driver driver() {
        try {
            return new com.mysql.cj.jdbc.Driver();
        } catch (SQLException e) {
            throw new IllegalStateException("Connector/J didn't load", e);
        }
    }

    /** Returns the JDBC URL of a server. Both timeouts are in milliseconds; 0 disables the timeout. */
    public static String url(HostPort server, TestAccount account, int connectTimeoutMillis, int socketTimeoutMillis) {
        // Without TLS, an uncached caching_sha2_password login needs the server's public key. cacheServerConfiguration
        // avoids querying about twenty variables on each connect; useLocalSessionState and elideSetAutoCommits avoid
        // the SET statements.
        return "jdbc:mysql://" + server + "/app?user=" + account.user() + "&password=" + account.password()
                + "&sslMode=DISABLED&allowPublicKeyRetrieval=true&cacheServerConfiguration=true"
                + "&useLocalSessionState=true&elideSetAutoCommits=true&maintainTimeStats=false"
                + "&connectTimeout=" + connectTimeoutMillis + "&socketTimeout=" + socketTimeoutMillis;
    }

    public static Connection connect(String url) throws SQLException {
        Connection connection = DRIVER.connect(url, new Properties());
        if (connection == null) {
            throw new SQLException("not an address that Connector/J knows: " + url);
        }
        return connection;
    }
}
