package org.haarbiter.testkit.workload;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Host;

/** A client that opens connections to a server as the application user and holds them. Not thread-safe. */
public final class ConnectionHog implements AutoCloseable {

    private static final int TIMEOUT_MILLIS = 2_000;

    private final List<DataClient.Session> connections = new ArrayList<>();

    private ConnectionHog() {}

    /** Opens connections until the server rejects one or the given maximum is reached. */
    public static ConnectionHog open(DataClient client, HostPort server, int maxConnections, Host host)
            throws DataClient.Failure {
        ConnectionHog hog = new ConnectionHog();
        try {
            return host.call(() -> hog.connectAll(client, server, maxConnections));
        } catch (DataClient.Failure | RuntimeException e) {
            hog.close();
            throw e;
        } catch (Exception e) {
            hog.close();
            throw new IllegalStateException("can't exhaust the connections of " + server, e);
        }
    }

    private ConnectionHog connectAll(DataClient client, HostPort server, int maxConnections) throws DataClient.Failure {
        while (connections.size() < maxConnections) {
            try {
                connections.add(client.connect(server, TIMEOUT_MILLIS, TIMEOUT_MILLIS));
            } catch (DataClient.Failure e) {
                if (connections.isEmpty()) {
                    throw e;
                }
                return this;
            }
        }
        return this;
    }

    /** The number of open connections. */
    public int size() {
        return connections.size();
    }

    /** Closes all connections. */
    @Override
    public void close() {
        for (DataClient.Session connection : connections) {
            try {
                connection.abort();
            } catch (DataClient.Failure e) {
                throw new IllegalStateException("can't close a connection", e);
            }
        }
        connections.clear();
    }
}
