package org.haarbiter.testkit;

import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;

/** A real MySQL or MariaDB server: read only at each start, no replication running, no semi-synchronous replication. */
public interface SqlServer extends DatabaseServer {

    /** The server's number in replication. */
    int serverId();

    /** The port for administration, on the same address. */
    int adminPort();

    /** The directory of the server's programs, such as the reader of binary logs. */
    Path toolsDir();

    /** A shell command that stops the server. */
    String stopCommand();

    /** A shell command that has the server started again. */
    String startCommand();

    /** JDBC address for an account, with the password in it, in the schema {@code app}. */
    String url(TestAccount account);

    /** A new connection of root. */
    Connection connectAsRoot() throws SQLException;

    /** Runs statements as root, one after another, on one connection. */
    void executeAsRoot(String... statements) throws SQLException;

    /** The first column of the first row that root gets; empty when there is no row or it is null. */
    String queryAsRoot(String query) throws SQLException;
}
