package org.haarbiter.client;

import com.mysql.cj.conf.PropertySet;
import com.mysql.cj.protocol.StandardSocketFactory;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;

/**
 * Connects Connector/J to the server that {@link HaDriver} has chosen. The driver still verifies the URL's host name.
 * For one connection.
 */
public final class MysqlSocketFactory extends StandardSocketFactory {
    /** For Connector/J. */
    public MysqlSocketFactory() {}

    @Override
    protected Socket createSocket(PropertySet properties) {
        return ServerConnection.nextSocket();
    }

    @Override
    @SuppressWarnings("TypeParameterUnusedInFormals")
    public <T extends Closeable> T connect(String urlHost, int urlPort, PropertySet properties, int loginTimeout)
            throws IOException {
        InetSocketAddress server =
                ServerConnection.target(properties.exposeAsProperties().getProperty(ServerConnection.SERVER_PROPERTY));
        return super.connect(server.getHostString(), server.getPort(), properties, loginTimeout);
    }
}
