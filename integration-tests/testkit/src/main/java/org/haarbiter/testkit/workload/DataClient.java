package org.haarbiter.testkit.workload;

import java.io.IOException;
import java.util.List;
import java.util.Set;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.MessageStream;
import org.haarbiter.testkit.workload.HistoryChecker.Writer;

/**
 * The engine-specific client that {@link WriteWorkload} and {@link ReadWorkload} use. Thread-safe. A session belongs to
 * one thread, but any thread may abort it.
 */
public interface DataClient {
    /** The sorted set in which Redis stores the IDs. */
    String REDIS_KEY = "app:writes";

    /** A client that writes by JDBC into {@code app.writes}. */
    static DataClient jdbc() {
        return new JdbcDataClient(ClientBehavior.PROBE);
    }

    /** A client that writes to a sorted set in Redis. A write counts as acknowledged as soon as the primary replies. */
    static DataClient redis() {
        return new RedisDataClient(0, 0, ClientBehavior.PROBE);
    }

    /**
     * A client that writes to a sorted set in Redis. A write counts as acknowledged when the given number of replicas
     * confirm it. If {@code WAIT} times out, the outcome is unknown.
     *
     * @param replicas at least 1
     * @param waitMillis at least 1, and less than the socket timeout
     */
    static DataClient redisWithWait(int replicas, int waitMillis) {
        if (replicas < 1 || waitMillis < 1) {
            throw new IllegalArgumentException("WAIT " + replicas + " " + waitMillis
                    + " (both must be at least 1: 0 replicas disables the wait, 0 ms waits forever)");
        }
        return new RedisDataClient(replicas, waitMillis, ClientBehavior.PROBE);
    }

    /**
     * A client that writes documents to one of the given Elasticsearch clusters. It appends each document to the stream
     * first.
     */
    static DataClient elasticsearch(MessageStream stream, List<ElasticsearchCluster> clusters) {
        return new ElasticsearchDataClient(stream, List.copyOf(clusters));
    }

    /**
     * The delay between retries, in ms. A shorter delay takes CPU time from the servers, which run on the same machine.
     * A longer delay adds to the measured outage.
     */
    default int retryMillis() {
        return 5;
    }

    /** A copy of this client with another behavior. Not for Elasticsearch. */
    default DataClient with(ClientBehavior behavior) {
        throw new UnsupportedOperationException("this engine has only the probe");
    }

    /** The address that identifies a server's member. For a node of a cluster this is the cluster's address. */
    default HostPort memberAddress(HostPort server) {
        return server;
    }

    /** Logs in to a server as the application. Both timeouts are in milliseconds, at least 1. */
    Session connect(HostPort server, int connectTimeoutMillis, int socketTimeoutMillis) throws Failure;

    /** The IDs from {@code firstId} upward that the server stores, queried as root. */
    Set<Long> storedIds(DatabaseServer server, long firstId) throws IOException;

    /** A summary of all data of a server, queried as root. Two servers with the same data have the same summary. */
    String summary(DatabaseServer server) throws IOException;

    /** One connection. */
    interface Session {

        /** Writes an ID that was never written before, and returns when the write is acknowledged. */
        void write(long id) throws Failure;

        /** The highest stored ID of each given writer, read in one query; 0 for none. */
        List<Long> latestIds(List<Writer> writers) throws Failure;

        /** The host of the server's own address, which identifies a server that was reached through a virtual IP. */
        default String serverHost() throws Failure {
            throw new UnsupportedOperationException("this engine has no virtual IP");
        }

        /** Sends a request that a healthy server rejects. */
        void sendInvalidRequest() throws Failure;

        /** True if the server responds within a second or the session's socket timeout, depending on the client. */
        boolean ping() throws Failure;

        /** Drops the connection without a graceful close, which would block on a frozen server. */
        void abort() throws Failure;
    }

    /** The outcome of an unacknowledged request. */
    enum Kind {
        /** The server rejected the request without executing it. The connection is still usable. */
        REJECTED,
        /** The server has the write, but may lose it. The connection can be used again. */
        UNKNOWN,
        /** The connection is unusable, and the outcome of the request is unknown. */
        BROKEN
    }

    /** A request that wasn't acknowledged. */
    final class Failure extends Exception {
        private static final long serialVersionUID = 1;

        private final Kind kind;

        Failure(Kind kind, String message, Exception cause) {
            super(message, cause);
            this.kind = kind;
        }

        Failure(Kind kind, String message) {
            super(message);
            this.kind = kind;
        }

        Kind kind() {
            return kind;
        }
    }
}
