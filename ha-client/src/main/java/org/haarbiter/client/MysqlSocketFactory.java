package org.haarbiter.client;

import com.mysql.cj.conf.PropertyKey;
import com.mysql.cj.conf.PropertySet;
import com.mysql.cj.exceptions.CJException;
import com.mysql.cj.jdbc.ConnectionImpl;
import com.mysql.cj.protocol.StandardSocketFactory;
import java.io.Closeable;
import java.net.Socket;
import java.sql.SQLException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Connects Connector/J 8.0.33 or later to a group's primary, and closes the socket when that server is replaced. The
 * driver creates one for each socket, and still verifies the URL's host name.
 *
 * <pre>
 * jdbc:mysql://orders-rw.db.example/shop?socketFactory=org.haarbiter.client.MysqlSocketFactory&amp;haMasters=...
 * </pre>
 *
 * <p>A new connection waits for a primary for the shortest of {@code haWaitMillis}, {@code connectTimeout} and the
 * login timeout, and then fails with SQLSTATE 08001. An invalid parameter fails it with HY024.
 */
public final class MysqlSocketFactory extends StandardSocketFactory {
    private @Nullable Socket next;

    /** For Connector/J. */
    public MysqlSocketFactory() {}

    @Override
    protected Socket createSocket(PropertySet properties) {
        return Objects.requireNonNull(next);
    }

    @Override
    @SuppressWarnings({"TypeParameterUnusedInFormals", "unchecked"})
    public <T extends Closeable> T connect(String urlHost, int urlPort, PropertySet properties, int loginMillis) {
        long startMillis = loginTimeoutCheckTimestamp;
        int connectMillis =
                properties.getIntegerProperty(PropertyKey.connectTimeout).getValue();
        try {
            ClientSettings settings =
                    new ClientSettings(new Endpoint(urlHost, urlPort), properties.exposeAsProperties());
            if (settings.commitTable != null) {
                properties.getBooleanProperty(PropertyKey.trackSessionState).setValue(true);
            }
            PrimaryConnector connector = new PrimaryConnector(
                    settings, properties, PrimaryConnector.shorter(connectMillis, loginMillis), socket -> {
                        next = socket;
                        // The handshake gets what all attempts together have left of the login timeout.
                        loginTimeoutCheckTimestamp = startMillis;
                        super.connect(socket.host(), socket.address.getPort(), properties, loginMillis);
                    });
            return (T)
                    (PrimaryConnector.isCalledBy(ConnectionImpl.class, "createNewIO")
                            ? connector.openSession()
                            : connector.openForKill(null));
        } catch (SQLException e) {
            // The driver throws this cause to the application. It would hide the message of an IOException.
            throw new CJException(e.getMessage(), e);
        }
    }
}
