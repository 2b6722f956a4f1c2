package org.haarbiter.client;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketAddress;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A connection of the server's driver, with its socket. Any thread may close it. The socket is closed directly, because
 * a driver's own methods wait for a running statement or send {@code KILL}, which completes an unacknowledged commit on
 * MariaDB.
 */
final class ServerConnection {
    /**
     * The driver property with the server's address. A driver cancels a statement on a second connection with the same
     * properties, which must reach the same server: elsewhere it would kill an unrelated session.
     */
    static final String SERVER_PROPERTY = "haServer";

    private static final System.Logger LOG = System.getLogger(ServerConnection.class.getName());

    /** The errors of a server that is shutting down, is offline, or has killed the session. */
    private static final Set<Integer> DISCONNECTED = Set.of(1053, 1927, 3032, 3169);

    private static final ThreadLocal<@Nullable ServerConnection> OPENING = new ThreadLocal<>();

    final Endpoint address;
    private final GroupRouter router;
    private final int maxConnectMillis;
    private volatile Socket socket = new Socket();
    private volatile boolean closed;
    private volatile long epoch;
    private volatile boolean superseded;
    private @Nullable Connection connection;

    /** Creates a connection that is not open yet. The driver's own connect timeout applies if it is shorter. */
    ServerConnection(GroupRouter router, Endpoint address, int maxConnectMillis) {
        this.router = router;
        this.address = address;
        this.maxConnectMillis = maxConnectMillis;
    }

    /** Starts to follow the group's routes, which may close it from now on. */
    void register() {
        epoch = router.register(this);
    }

    void open(ClientSettings settings) throws SQLException {
        OPENING.set(this);
        try {
            connection = settings.driver.connect(settings.driverUrl, settings.propertiesFor(address));
        } finally {
            OPENING.remove();
            if (connection == null) {
                abandon();
            }
        }
    }

    /** An unconnected socket for a socket factory. A driver takes one for each address that it tries. */
    static Socket nextSocket() {
        ServerConnection opening = OPENING.get();
        return opening == null ? new Socket() : opening.newSocket();
    }

    private Socket newSocket() {
        socket = new Socket() {
            @Override
            public void connect(SocketAddress endpoint, int millis) throws IOException {
                if (closed) {
                    close();
                }
                super.connect(endpoint, millis == 0 ? maxConnectMillis : Math.min(millis, maxConnectMillis));
            }
        };
        return socket;
    }

    /** Resolves the value of {@link #SERVER_PROPERTY}. */
    static InetSocketAddress target(@Nullable String property) throws IOException {
        try {
            return Endpoint.parse(SERVER_PROPERTY, String.valueOf(property), 0).resolve();
        } catch (SQLException e) {
            throw new IOException("This socket factory needs a URL that begins with " + HaDriver.URL_PREFIX, e);
        }
    }

    Connection jdbc() {
        return Objects.requireNonNull(connection);
    }

    /**
     * True if this route replaces the server. A connection from before the first route may reach the primary by a proxy
     * or a virtual IP.
     */
    boolean isSupersededBy(PrimaryRoute route) {
        if (epoch == 0 && route.state == PrimaryRoute.State.STEADY) {
            epoch = route.epoch;
        }
        return route.state == PrimaryRoute.State.SEALING
                ? epoch < route.epoch
                : route.state != PrimaryRoute.State.DRAINING && epoch < route.epoch && !address.equals(route.primary);
    }

    void supersede() {
        superseded = true;
        abandon();
    }

    boolean isSuperseded() {
        return superseded;
    }

    boolean isClosed() {
        return closed || socket.isClosed();
    }

    /** Closes the connection if this error means that it is lost. Returns whether it is closed. */
    boolean closeIfLost(SQLException error) {
        // A driver reports 08003 for a connection that is already closed, and Connector/J also for a rollback in
        // auto-commit mode.
        if (isConnectionError(error) && !"08003".equals(error.getSQLState())) {
            abandon();
        }
        return isClosed();
    }

    static boolean isConnectionError(SQLException error) {
        return (error.getSQLState() != null && error.getSQLState().startsWith("08"))
                || DISCONNECTED.contains(error.getErrorCode());
    }

    boolean isWritable() throws SQLException {
        // MariaDB 12 has made it an enumeration.
        return Set.of("0", "OFF").contains(queryValue("SELECT @@global.read_only"));
    }

    /** The first value of a query's result; empty if it has no row. */
    String queryValue(String sql) throws SQLException {
        try (Statement statement = jdbc().createStatement();
                ResultSet rows = statement.executeQuery(sql)) {
            return rows.next() ? String.valueOf(rows.getString(1)) : "";
        }
    }

    void execute(String sql) throws SQLException {
        try (Statement statement = jdbc().createStatement()) {
            statement.execute(sql);
        }
    }

    /** Closes only the socket, and never blocks. Results that the driver has buffered stay readable. */
    void abandon() {
        closed = true;
        try {
            socket.close();
        } catch (IOException e) {
            LOG.log(Level.DEBUG, "Cannot close the socket to " + address, e);
        }
        router.unregister(this);
    }

    /** Also says goodbye to the server, and closes the driver's statements. */
    void close() {
        try {
            if (connection != null) {
                connection.close();
            }
        } catch (SQLException e) {
            LOG.log(Level.DEBUG, "The connection to " + address + " was lost before it was closed", e);
        } finally {
            abandon();
        }
    }
}
