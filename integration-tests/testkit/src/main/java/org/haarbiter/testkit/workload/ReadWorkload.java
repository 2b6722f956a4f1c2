package org.haarbiter.testkit.workload;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.dns.DnsPrimaryResolver;
import org.haarbiter.testkit.workload.HistoryChecker.Read;
import org.haarbiter.testkit.workload.HistoryChecker.Writer;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Name;
import org.xbill.DNS.TextParseException;

/**
 * A client that continuously reads the latest ID of each writer, in one atomic read, through the primary's DNS name.
 * Like a connection pool, it keeps its connection until it fails and resolves the name again for each new connection.
 *
 * <p>Runs on its own thread. Thread-safe.
 */
public final class ReadWorkload implements AutoCloseable {

    private static final Duration DNS_TIMEOUT = Duration.ofMillis(50);
    private static final int CONNECT_TIMEOUT_MILLIS = 500;
    private static final int RESPONSE_TIMEOUT_MILLIS = 1_000;
    private static final long CLOSE_TIMEOUT_MILLIS = 3_000;

    private final WriteWorkload.DnsName target;
    private final DataClient client;
    private final List<Writer> writers;
    private final long pauseNanos;
    private final ConcurrentLinkedQueue<Read> reads = new ConcurrentLinkedQueue<>();
    private final Thread thread;
    private volatile boolean running = true;
    private volatile String lastFailure = "";
    private @Nullable HostPort server;
    private DataClient.@Nullable Session session;

    private ReadWorkload(
            WriteWorkload.DnsName target, DataClient client, List<Writer> writers, int readsPerSecond, Host host) {
        this.target = target;
        this.client = client;
        this.writers = List.copyOf(writers);
        this.pauseNanos = 1_000_000_000L / readsPerSecond;
        this.thread = host.threadFactory("read-load").newThread(this::run);
    }

    /**
     * Starts reading in the background.
     *
     * @param client the database client
     * @param writers the writers whose IDs are read
     * @param readsPerSecond the maximum rate; at least 1
     * @param host the host on which the client runs
     */
    public static ReadWorkload start(
            WriteWorkload.DnsName target, DataClient client, List<Writer> writers, int readsPerSecond, Host host) {
        ReadWorkload workload = new ReadWorkload(target, client, writers, readsPerSecond, host);
        workload.thread.start();
        return workload;
    }

    private void run() {
        try (DnsPrimaryResolver resolver =
                new DnsPrimaryResolver(target.dns(), Name.fromString(target.name(), Name.root), DNS_TIMEOUT)) {
            while (running) {
                long due = System.nanoTime() + pauseNanos;
                try {
                    if (session == null) {
                        connect(resolver);
                    }
                    readOnce();
                } catch (DataClient.Failure | IOException e) {
                    lastFailure = String.valueOf(e.getMessage());
                    disconnect();
                }
                LockSupport.parkNanos(due - System.nanoTime());
            }
        } catch (TextParseException e) {
            throw new IllegalArgumentException("'" + target.name() + "' is not a DNS name", e);
        } catch (IOException e) {
            lastFailure = String.valueOf(e.getMessage());
        } finally {
            disconnect();
        }
    }

    private void connect(DnsPrimaryResolver resolver) throws IOException, DataClient.Failure {
        Optional<String> address = resolver.resolve();
        if (address.isEmpty()) {
            throw new IOException(target.name() + " has no address");
        }
        HostPort found = new HostPort(address.get(), target.port());
        session = client.connect(found, CONNECT_TIMEOUT_MILLIS, RESPONSE_TIMEOUT_MILLIS);
        server = found;
    }

    private void readOnce() throws DataClient.Failure {
        DataClient.Session current = session;
        HostPort address = server;
        if (current == null || address == null) {
            return;
        }
        long sent = System.nanoTime();
        List<Long> latestIds = current.latestIds(writers);
        reads.add(new Read(address, latestIds, sent, System.nanoTime()));
    }

    private void disconnect() {
        DataClient.Session current = session;
        session = null;
        if (current != null) {
            try {
                current.abort();
            } catch (DataClient.Failure e) {
                lastFailure = String.valueOf(e.getMessage());
            }
        }
    }

    /** Returns the successful reads so far. */
    public List<Read> reads() {
        return List.copyOf(reads);
    }

    /** Returns the message of the most recent failure, or an empty string if there was none. */
    public String lastFailure() {
        return lastFailure;
    }

    /** Stops reading. The recorded reads remain available. */
    @Override
    public void close() {
        running = false;
        LockSupport.unpark(thread);
        try {
            thread.join(CLOSE_TIMEOUT_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
