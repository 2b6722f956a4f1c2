package org.haarbiter.client;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import org.jspecify.annotations.Nullable;
import org.mariadb.jdbc.Configuration;
import org.mariadb.jdbc.util.ConfigurableSocketFactory;

/**
 * Connects MariaDB Connector/J to the server that {@link HaDriver} has chosen. The driver still verifies the URL's host
 * name. For one connection.
 */
public final class MariadbSocketFactory extends ConfigurableSocketFactory {
    private @Nullable String server;
    private int connectMillis;

    /** For MariaDB Connector/J. */
    public MariadbSocketFactory() {}

    @Override
    public void setConfiguration(Configuration configuration, String urlHost) {
        server = configuration.nonMappedOptions().getProperty(ServerConnection.SERVER_PROPERTY);
        connectMillis = configuration.connectTimeout();
    }

    /** Returns a connected socket. The driver would otherwise look up the URL's host, which needs a DNS server. */
    @Override
    public Socket createSocket() throws IOException {
        Socket socket = ServerConnection.nextSocket();
        try {
            socket.connect(ServerConnection.target(server), connectMillis);
            return socket;
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    @Override
    public Socket createSocket(String host, int port) throws IOException {
        return createSocket();
    }

    @Override
    public Socket createSocket(String host, int port, InetAddress localHost, int localPort) throws IOException {
        return createSocket();
    }

    @Override
    public Socket createSocket(InetAddress host, int port) throws IOException {
        return createSocket();
    }

    @Override
    public Socket createSocket(InetAddress host, int port, InetAddress localHost, int localPort) throws IOException {
        return createSocket();
    }
}
