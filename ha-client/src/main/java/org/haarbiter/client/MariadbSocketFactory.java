package org.haarbiter.client;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.sql.SQLException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.mariadb.jdbc.Configuration;
import org.mariadb.jdbc.Driver;
import org.mariadb.jdbc.HostAddress;
import org.mariadb.jdbc.export.HaMode;
import org.mariadb.jdbc.util.ConfigurableSocketFactory;

/**
 * Connects MariaDB Connector/J 3.1 or later to a group's primary, and closes the socket when that server is replaced.
 * The driver creates one for each socket, and still verifies the URL's host name.
 *
 * <pre>
 * jdbc:mariadb://orders-rw.db.example/shop?socketFactory=org.haarbiter.client.MariadbSocketFactory&amp;haMasters=...
 * </pre>
 *
 * <p>A new connection waits for a primary for the shorter of {@code haWaitMillis} and {@code connectTimeout}, whose
 * default is the login timeout. The driver reports every failure, also an invalid parameter, with SQLSTATE 08000.
 */
public final class MariadbSocketFactory extends ConfigurableSocketFactory {
    private @Nullable Configuration configuration;
    private String requestedHost = "";

    /**
     * For MariaDB Connector/J.
     *
     * @throws IllegalStateException if the driver is of version 2 or older
     */
    public MariadbSocketFactory() {
        try {
            Class.forName("org.mariadb.jdbc.Configuration", false, ConfigurableSocketFactory.class.getClassLoader());
        } catch (ClassNotFoundException e) {
            // Without a cause, because the driver buries this message, and frameworks show the root cause.
            throw new IllegalStateException(
                    "ha-client needs MariaDB Connector/J 3.1 or later, got one without " + e.getMessage() + ".");
        }
    }

    @Override
    public void setConfiguration(Configuration configuration, String host) {
        this.configuration = configuration;
        this.requestedHost = host;
    }

    /** Returns a connected socket. The driver would otherwise look up the URL's host, which needs a DNS server. */
    @Override
    public Socket createSocket() {
        try {
            return open(Objects.requireNonNull(configuration));
        } catch (SQLException e) {
            return new FailedSocket(e);
        }
    }

    private Socket open(Configuration driver) throws SQLException {
        if (driver.addresses().size() != 1 || driver.haMode() != HaMode.NONE) {
            throw ClientSettings.invalid("The URL must have one host and no failover mode, got " + driver.addresses()
                    + " and " + driver.haMode() + ".");
        }
        HostAddress url = driver.addresses().get(0);
        ClientSettings settings = new ClientSettings(new Endpoint(url.host, url.port), driver.nonMappedOptions());
        PrimaryConnector connector = new PrimaryConnector(settings, driver, driver.connectTimeout(), socket -> {
            if (driver.localSocketAddress() != null) {
                socket.bind(new InetSocketAddress(driver.localSocketAddress(), 0));
            }
            socket.connect(socket.address, 0);
        });
        // Newer drivers cancel a statement at the IP address of its socket.
        return PrimaryConnector.isCalledBy(Driver.class, "connect")
                ? connector.openSession()
                : connector.openForKill(requestedHost.equals(url.host) ? null : requestedHost);
    }

    @Override
    public Socket createSocket(String host, int port) {
        return createSocket();
    }

    @Override
    public Socket createSocket(String host, int port, InetAddress localHost, int localPort) {
        return createSocket();
    }

    @Override
    public Socket createSocket(InetAddress host, int port) {
        return createSocket();
    }

    @Override
    public Socket createSocket(InetAddress host, int port, InetAddress localHost, int localPort) {
        return createSocket();
    }

    /**
     * Fails at the first option that is set. The driver would hide the message of an exception from the factory itself.
     */
    private static final class FailedSocket extends Socket {
        private final SQLException failure;

        FailedSocket(SQLException failure) {
            this.failure = failure;
        }

        @Override
        public void setTcpNoDelay(boolean on) throws SocketException {
            SocketException error = new SocketException(failure.getMessage());
            error.initCause(failure);
            throw error;
        }
    }
}
