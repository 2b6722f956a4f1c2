package org.haarbiter.client;

import com.mysql.cj.conf.HostInfo;
import com.mysql.cj.conf.PropertyKey;
import com.mysql.cj.jdbc.ConnectionImpl;
import com.mysql.cj.jdbc.JdbcConnection;
import com.mysql.cj.protocol.ServerSession;
import com.mysql.cj.protocol.ServerSessionStateController.SessionStateChangesListener;
import com.mysql.cj.protocol.a.NativeServerSession;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A connection of Connector/J. */
final class MysqlSession extends DriverSession {
    private final JdbcConnection driver;
    private final ServerSession server;

    private MysqlSession(JdbcConnection driver) {
        super(driver);
        this.driver = driver;
        this.server = driver.getSession().getServerSession();
    }

    static @Nullable DriverSession find(Connection pooled) throws SQLException {
        if (!pooled.isWrapperFor(JdbcConnection.class)) {
            return null;
        }
        JdbcConnection driver = pooled.unwrap(JdbcConnection.class);
        String factory = driver.getPropertySet()
                .getStringProperty(PropertyKey.socketFactory)
                .getValue();
        return MysqlSocketFactory.class.getName().equals(factory) ? new MysqlSession(driver) : null;
    }

    @Override
    int status() {
        return server.getStatusFlags();
    }

    @Override
    boolean supportsStateTracking() {
        return (server.getClientParam() & NativeServerSession.CLIENT_SESSION_TRACK) != 0;
    }

    /** Also sees the earlier responses, because the driver may follow a statement with its own, such as SHOW WARNINGS. */
    @Override
    @Nullable
    Object watchState(JdbcProxy.Call call, Runnable onChange) throws SQLException {
        SessionStateChangesListener listener = changes -> {
            if (!changes.getSessionStateChangesList().isEmpty()) {
                onChange.run();
            }
        };
        server.getServerSessionStateController().addSessionStateChangesListener(listener);
        try {
            return super.watchState(call, onChange);
        } finally {
            server.getServerSessionStateController().removeSessionStateChangesListener(listener);
        }
    }

    @Override
    Connection openAnother(int timeoutMillis) throws SQLException {
        HostInfo host = driver.getSession().getHostInfo();
        Map<String, String> properties = new HashMap<>(host.getHostProperties());
        properties.put(PropertyKey.connectTimeout.getKeyName(), Integer.toString(timeoutMillis));
        properties.put(PropertyKey.socketTimeout.getKeyName(), Integer.toString(timeoutMillis));
        properties.put(PropertyKey.autoReconnect.getKeyName(), "false");
        properties.put(PropertyKey.autoReconnectForPools.getKeyName(), "false");
        return ConnectionImpl.getInstance(new HostInfo(
                host::getDatabaseUrl, host.getHost(), host.getPort(), host.getUser(), host.getPassword(), properties));
    }
}
