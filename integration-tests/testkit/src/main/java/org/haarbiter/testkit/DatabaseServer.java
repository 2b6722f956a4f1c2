package org.haarbiter.testkit;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.haarbiter.common.model.HostPort;

/**
 * A real database server. It starts fenced, as the arbiter requires: it takes no writes and follows no source. That holds for each
 * start, also after a kill. Threads: any.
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

    /** Starts the process and returns at once. The first start creates the data directory before that. */
    void start() throws IOException;

    /** Kills the process if it runs, waits for its end and starts it again. */
    void restart() throws IOException;

    /** Kills the process if it runs, and starts a new server in its place that holds nothing yet. */
    void startEmpty() throws IOException;

    /** Sends SIGKILL and returns at once. */
    void kill9();

    /** Sends SIGTERM and returns at once. */
    void terminate();

    /** Sends SIGSTOP and returns when every thread stands still. */
    void freeze();

    /** Sends SIGCONT. */
    void thaw();

    /** Waits until the server answers root. Throws with the end of its error log if the server ends or the limit passes. */
    void awaitReady(Duration timeout) throws IOException;

    /** Waits until the process is gone; throws when the limit passes. */
    void awaitExit(Duration timeout) throws IOException;

    /**
     * Configures the server's source, as a DBA does before the arbiter adopts the server. This applies only to servers whose source can
     * be set without starting replication.
     */
    void provisionReplicaOf(DatabaseServer source) throws IOException;

    /** Makes the server the writable primary manually, without the arbiter: for tests of the testkit and for comparison. */
    void enableWritesManually() throws IOException;

    /** Starts replication from this source by hand and allows reads. */
    void replicateManually(DatabaseServer source) throws IOException;

    /** Kills the server and waits for its end; the directory stays. */
    @Override
    void close() throws IOException;
}
