package org.haarbiter.testkit.server;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;

/**
 * A real MySQL or MariaDB server. Unless it has {@link BaseSettings#STOCK}, it starts read-only, with replication
 * stopped and semi-sync disabled.
 */
public interface SqlServer extends DatabaseServer {

    /** The replication server ID. */
    int serverId();

    /** The directory of the server's command-line tools, such as {@code mysqlbinlog}. */
    Path toolsDir();

    /** A shell command that stops the server. */
    String stopCommand();

    /** A shell command that requests a start of the stopped server. */
    String startCommand();

    /** Returns the JDBC URL of the {@code app} schema, including the account's credentials. */
    String url(TestAccount account);

    /** Opens a connection as root. */
    Connection connectAsRoot() throws SQLException;

    /** Runs statements as root, one after another, on one connection. */
    void executeAsRoot(String... statements) throws SQLException;

    /**
     * Runs a query as root and returns the first column of the first row, or an empty string if there is no row or the
     * value is NULL.
     */
    String queryAsRoot(String query) throws SQLException;

    /** True if the server has a replication channel of this name, running or not. */
    default boolean hasChannel(String name) throws SQLException {
        boolean mysql = this instanceof MysqlServer;
        try (Connection connection = connectAsRoot();
                Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery(mysql ? "SHOW REPLICA STATUS" : "SHOW ALL SLAVES STATUS")) {
            boolean found = false;
            while (rows.next()) {
                found |= rows.getString(mysql ? "Channel_Name" : "Connection_name")
                        .equals(name);
            }
            return found;
        }
    }

    /** Creates the data directory and {@code server.cnf} beside it, which a test may edit before the first start. */
    void initialize() throws IOException;
}
