package org.haarbiter.testkit.server;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.haarbiter.common.model.HostPort;

/**
 * A real database server. Unless it has {@link BaseSettings#STOCK}, it starts fenced, even after a kill: it is
 * read-only and does not replicate. Thread-safe.
 */
public interface DatabaseServer extends AutoCloseable {

    /** The server's name, used in messages and for its directory. */
    String name();

    /** The address to which clients connect. */
    HostPort address();

    /** The server's Unix socket. Throws {@link UnsupportedOperationException} if this kind of server has none. */
    Path socket();

    /** The server's data directory. */
    Path dataDir();

    /** The server's error log. */
    Path errorLog();

    /** The pid of the server process itself; for a cluster, the pid of its first node. */
    long pid();

    /** Whether the process exists; true also while it is frozen. */
    boolean isAlive();

    /** Starts the process without waiting for it to be ready. The first start initializes the data directory first. */
    void start() throws IOException;

    /** Kills the process if it is running, waits for it to exit, and starts it again. */
    void restart() throws IOException;

    /** Kills the process if it is running, and starts a new, empty server in its place. */
    void startEmpty() throws IOException;

    /** Sends SIGKILL and returns at once. */
    void kill9();

    /** Sends SIGTERM and returns at once. */
    void terminate();

    /** Sends SIGSTOP and waits until all threads have stopped. */
    void freeze();

    /** Sends SIGCONT. */
    void thaw();

    /**
     * Waits until the server responds to root. Throws with the tail of the error log if the server exits or the timeout
     * expires.
     */
    void awaitReady(Duration timeout) throws IOException;

    /** Waits for the process to exit; throws on timeout. */
    void awaitExit(Duration timeout) throws IOException;

    /**
     * Configures the server's source, as a DBA does before the arbiter adopts the server. This applies only to servers
     * whose source can be set without starting replication.
     */
    void provisionReplicaOf(DatabaseServer source) throws IOException;

    /**
     * Makes the server the writable primary manually, without the arbiter: for tests of the testkit and for comparison.
     */
    void enableWritesManually() throws IOException;

    /** Starts replication from the given source manually, without the arbiter, and allows reads. */
    void replicateManually(DatabaseServer source) throws IOException;

    /** Kills the server and waits for it to exit. The directory is kept. */
    @Override
    void close() throws IOException;
}
