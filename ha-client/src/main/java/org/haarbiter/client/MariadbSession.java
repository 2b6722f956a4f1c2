package org.haarbiter.client;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import org.jspecify.annotations.Nullable;
import org.mariadb.jdbc.Configuration;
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

    /** The driver does not tell. Its results outlast the connection, so they can be counted when that is lost. */
    @Override
    boolean hasOnlyOneResult(Statement statement) {
        return false;
    }

    @Override
    boolean mayHaveBeenReset() {
        return context.getConf().useResetConnection();
    }

    @Override
    Opener opener() {
        Configuration configuration = context.getConf();
        return () -> Driver.connect(configuration);
    }
}
