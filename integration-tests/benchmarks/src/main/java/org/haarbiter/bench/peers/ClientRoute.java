package org.haarbiter.bench.peers;

import java.sql.SQLException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Host;

/** How one application process reaches the primary. Thread-safe. */
interface ClientRoute extends AutoCloseable {
    /** Opens a route for an application on this host. */
    interface Factory {
        ClientRoute open(Host host) throws Exception;
    }

    /**
     * Stores an ID, and returns the server that acknowledged it. After any exception, the outcome is unknown.
     *
     * @param writer identifies the calling thread, which must run on the route's host
     */
    HostPort write(int writer, long id) throws SQLException;

    @Override
    void close();
}
