package org.haarbiter.client;

import java.sql.Connection;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;
import org.mariadb.jdbc.Driver;
import org.mariadb.jdbc.client.Context;
import org.mariadb.jdbc.util.constants.Capabilities;

/** A connection of MariaDB Connector/J. */
final class MariadbSession extends DriverSession {
    private final Context context;

    private MariadbSession(org.mariadb.jdbc.Connection driver) {
        super(driver);
        this.context = driver.getContext();
    }

    static @Nullable DriverSession find(Connection pooled) throws SQLException {
        if (!pooled.isWrapperFor(org.mariadb.jdbc.Connection.class)) {
            return null;
        }
        org.mariadb.jdbc.Connection driver = pooled.unwrap(org.mariadb.jdbc.Connection.class);
        String factory = driver.getContext().getConf().socketFactory();
        return MariadbSocketFactory.class.getName().equals(factory) ? new MariadbSession(driver) : null;
    }

    @Override
    int status() {
        return context.getServerStatus();
    }

    @Override
    boolean supportsStateTracking() {
        return context.hasClientCapability(Capabilities.CLIENT_SESSION_TRACK);
    }

    /** Keeps the URL's connect timeout, because driver 3.1 cannot copy a configuration with a change. */
    @Override
    Connection openAnother(int timeoutMillis) throws SQLException {
        return Driver.connect(context.getConf());
    }
}
