package org.haarbiter.testkit.workload;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.dns.DnsPrimaryResolver;
import org.haarbiter.testkit.server.DatabaseServer;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Name;
import org.xbill.DNS.TextParseException;

/**
 * A client that writes continuously and records the acknowledgements for verification. Each write inserts a unique ID.
 * A write without a response has an unknown outcome and is never counted as acknowledged.
 *
 * <p>In addition to the load connections, probe threads detect the first writable server. While writes are stalled,
 * they repeat the primary lookup every few milliseconds and try the returned address immediately. Each address has at
 * most one attempt in flight, on its own thread, so a connection that hangs on a dead server does not delay detection.
 * A {@link VirtualIp} gets another attempt for every 20 ms without a response.
 * With {@link AnyMember}, every member is probed continuously in order to detect split brain.
 *
 * <p>Runs on its own threads. Thread-safe.
 */
public final class WriteWorkload implements AutoCloseable {

    private static final Duration LOOKUP_TIMEOUT = Duration.ofMillis(50);
    private static final int MAX_ATTEMPTS_BEHIND = 10;
    /**
     * The interval between probes of a member while writes succeed. Probing three members every 2 ms would use more CPU
     * than the load itself.
     */
    private static final int PROBE_PAUSE_MILLIS = 20;

    private static final int WARM_UP_ROUNDS = 20;

    /**
     * The poll interval of the await methods. It does not affect measurements, because the writer threads take the
     * timestamps.
     */
    private static final long POLL_NANOS = 10_000_000L;
    /** The interval at which a load connection retries while no probe has succeeded. */
    private static final long FALLBACK_RETRY_NANOS = 20_000_000L;

    /** How the client finds the primary. */
    public sealed interface Target permits DnsName, VirtualIp, Sentinels, AnyMember {}

    /**
     * Finds the primary only by resolving a DNS name on each connect.
     *
     * @param dns the DNS server to query
     * @param name the primary's DNS name
     * @param port the database port
     */
    public record DnsName(HostPort dns, String name, int port) implements Target {}

    /**
     * Connects only to one address, which moves with the primary. Each new connection asks which server it has reached.
     *
     * @param address the virtual IP and the database port
     */
    public record VirtualIp(HostPort address) implements Target {}

    /**
     * Finds the primary only by querying Redis Sentinels or Sentinel-compatible servers.
     *
     * @param addresses the Sentinels; each is used until a request fails, then the next
     * @param group the master name in Sentinel's configuration
     */
    public record Sentinels(List<HostPort> addresses, String group) implements Target {
        public Sentinels {
            addresses = List.copyOf(addresses);
        }
    }

    /**
     * A target that finds the primary by trying every member.
     *
     * @param members the members' addresses
     */
    public record AnyMember(List<HostPort> members) implements Target {
        public AnyMember {
            members = List.copyOf(members);
        }
    }

    /**
     * The workload configuration.
     *
     * @param connections the number of load connections; 1 to 64
     * @param writesPerSecond the total rate across all connections; 1 to 20,000
     * @param connectTimeoutMillis at least 1
     * @param socketTimeoutMillis how long to wait for a response before closing the connection; at least 1
     * @param firstId the first ID to write
     * @param warmServers servers to which an extra connection is kept open, as an application's readers would do. This
     * warms MySQL's authentication cache: a cached login takes 1 ms instead of 6 ms
     * @param host the host on which the client runs
     * @param client the database client
     */
    public record Config(
            int connections,
            int writesPerSecond,
            int connectTimeoutMillis,
            int socketTimeoutMillis,
            long firstId,
            List<HostPort> warmServers,
            Host host,
            DataClient client) {

        /** Checks the ranges. */
        public Config {
            checkRange("connections", connections, 1, 64);
            checkRange("writesPerSecond", writesPerSecond, 1, 20_000);
            checkRange("connectTimeoutMillis", connectTimeoutMillis, 1, 600_000);
            checkRange("socketTimeoutMillis", socketTimeoutMillis, 1, 600_000);
            warmServers = List.copyOf(warmServers);
        }

        private static void checkRange(String name, int value, int min, int max) {
            if (value < min || value > max) {
                throw new IllegalArgumentException(name + ": " + value + " (must be " + min + " to " + max + ")");
            }
        }

        /**
         * Returns the defaults: JDBC from the local host, a 500 ms connect timeout, a 1 s socket timeout and IDs
         * starting at 1.
         */
        public static Config of(int connections, int writesPerSecond) {
            return new Config(connections, writesPerSecond, 500, 1_000, 1, List.of(), Host.local(), DataClient.jdbc());
        }

        /** Returns a copy with 10 s timeouts, so that an overloaded test machine does not cause write failures. */
        public Config withLongTimeouts() {
            return new Config(connections, writesPerSecond, 10_000, 10_000, firstId, warmServers, host, client);
        }

        /** A copy that holds a connection to each of the given servers. */
        public Config withWarmServers(List<HostPort> servers) {
            return new Config(
                    connections,
                    writesPerSecond,
                    connectTimeoutMillis,
                    socketTimeoutMillis,
                    firstId,
                    servers,
                    host,
                    client);
        }

        /** Returns a copy with the given first ID. */
        public Config withFirstId(long id) {
            return new Config(
                    connections,
                    writesPerSecond,
                    connectTimeoutMillis,
                    socketTimeoutMillis,
                    id,
                    warmServers,
                    host,
                    client);
        }

        /** A copy that runs on another host. */
        public Config withHost(Host newHost) {
            return new Config(
                    connections,
                    writesPerSecond,
                    connectTimeoutMillis,
                    socketTimeoutMillis,
                    firstId,
                    warmServers,
                    newHost,
                    client);
        }

        /** Returns a copy that uses the given database client. */
        public Config withClient(DataClient newClient) {
            return new Config(
                    connections,
                    writesPerSecond,
                    connectTimeoutMillis,
                    socketTimeoutMillis,
                    firstId,
                    warmServers,
                    host,
                    newClient);
        }
    }

    /** A connection, together with the address that it was opened to, and its server's own address. */
    private record Connection(HostPort remote, HostPort server, DataClient.Session session, long connectedNanos) {}

    private final Target target;
    private final Config config;
    private final AtomicLong nextId;
    private final ConcurrentLinkedQueue<WriteHistory.Acknowledgement> acks = new ConcurrentLinkedQueue<>();
    private final Map<String, AtomicLong> failures = new ConcurrentHashMap<>();
    private final Set<Connection> connections = ConcurrentHashMap.newKeySet();
    private final Set<HostPort> probing = ConcurrentHashMap.newKeySet();
    private final ExecutorService executor;
    private final long probeAfterNanos;
    private volatile boolean running = true;
    private volatile boolean warmedUp;
    private volatile long lastAckedNanos = System.nanoTime();
    private volatile @Nullable HostPort lastServer;

    /** When a probe last started, or had a write rejected. */
    private volatile long probeActiveNanos = System.nanoTime();

    private WriteWorkload(Target target, Config config) {
        this.target = target;
        this.config = config;
        this.nextId = new AtomicLong(config.firstId());
        this.executor = Executors.newCachedThreadPool(config.host().threadFactory("write-load"));
        // Writes count as stalled after four write intervals, but no sooner than 10 ms: shorter gaps are normal on a
        // busy machine.
        this.probeAfterNanos = Math.max(10_000_000L, 4_000_000_000L / config.writesPerSecond());
    }

    /** Starts writing in the background. Returns immediately, even if no server is writable yet. */
    public static WriteWorkload start(Target target, Config config) {
        WriteWorkload workload = new WriteWorkload(target, config);
        workload.startThreads();
        return workload;
    }

    /**
     * Starts an application without a pool: requests arrive at the configured rate whether or not earlier ones have
     * returned, and each resolves the name, connects, writes once and disconnects. Nothing is retried, and there are no
     * probes. The timeouts bound the requests in flight; {@link Config#connections} does not apply.
     */
    public static WriteWorkload startOpenLoop(DnsName target, Config config) {
        WriteWorkload workload = new WriteWorkload(target, config);
        workload.warmedUp = true;
        workload.spawn(workload::generateRequests);
        return workload;
    }

    private void generateRequests() {
        long dueNanos = System.nanoTime();
        while (running) {
            long waitNanos = dueNanos - System.nanoTime();
            if (waitNanos > 0) {
                LockSupport.parkNanos(waitNanos);
            } else {
                dueNanos += 1_000_000_000L / config.writesPerSecond();
                spawn(this::serveRequest);
            }
        }
    }

    private void serveRequest() {
        HostPort server;
        try (PrimaryResolver resolver =
                Objects.requireNonNull(newResolver(Duration.ofMillis(config.connectTimeoutMillis())))) {
            server = resolver.primary().orElseThrow(() -> new IOException("the name has no address"));
        } catch (IOException e) {
            recordFailure("lookup", e);
            return;
        }
        writeOnce(server);
    }

    private void startThreads() {
        loadErrorClasses();
        spawn(this::warmUp);
        for (HostPort server : config.warmServers()) {
            spawn(() -> keepWarm(server));
        }
        for (int i = 0; i < config.connections(); i++) {
            int number = i;
            spawn(() -> writeLoop(number));
        }
        if (target instanceof AnyMember any) {
            for (HostPort member : any.members()) {
                spawn(() -> probeMember(member));
            }
        } else {
            spawn(this::probeResolvedPrimary);
        }
    }

    /**
     * Warms up the error and reconnect paths. The driver loads its error classes at the first server error, and the
     * first connects run before JIT compilation. Each costs 20 ms, which would otherwise be measured as outage.
     */
    private void warmUp() {
        HostPort server = lastServer;
        while (running && server == null) {
            LockSupport.parkNanos(1_000_000L);
            server = lastServer;
        }
        try (Resolver resolver = new Resolver()) {
            for (int i = 0; i < WARM_UP_ROUNDS && running && server != null; i++) {
                resolver.current();
                Connection connection = connect(server);
                if (connection != null) {
                    expectRejection(connection);
                    disconnect(connection);
                }
            }
        } catch (IOException e) {
            recordFailure("warm-up", e);
        } finally {
            warmedUp = true;
        }
    }

    private void expectRejection(Connection connection) {
        try {
            connection.session().sendInvalidRequest();
        } catch (DataClient.Failure e) {
            recordFailure("warm-up", e);
        }
    }

    private void loadErrorClasses() {
        try {
            DataClient.Session session = config.client().connect(new HostPort("127.0.0.1", 1), 1_000, 1_000);
            recordFailure("warming up", new IOException("connected to a port that should be closed: " + session));
            session.abort();
        } catch (DataClient.Failure e) {
            recordFailure("warming up", e);
        }
    }

    private void spawn(Runnable task) {
        try {
            executor.execute(task);
        } catch (RejectedExecutionException e) {
            if (running) {
                throw e;
            }
        }
    }

    // ---- load connections ----

    private void writeLoop(int number) {
        long intervalNanos = 1_000_000_000L * config.connections() / config.writesPerSecond();
        long due = System.nanoTime() + intervalNanos * number / config.connections();
        Connection connection = null;
        long brokenNanos = due - intervalNanos;
        long triedNanos = due - FALLBACK_RETRY_NANOS;
        try (Resolver resolver = new Resolver()) {
            while (running) {
                long wait = due - System.nanoTime();
                if (wait > 0) {
                    LockSupport.parkNanos(wait);
                    continue;
                }
                // After a long stall, reset the schedule instead of sending the missed writes in a burst.
                due = wait < -MAX_ATTEMPTS_BEHIND * intervalNanos ? System.nanoTime() : due + intervalNanos;
                Outcome outcome = Outcome.BROKEN;
                if (connection == null && mayRetry(brokenNanos, triedNanos)) {
                    triedNanos = System.nanoTime();
                    connection = open(resolver);
                }
                if (connection != null) {
                    outcome = write(connection);
                }
                if (outcome == Outcome.ACKNOWLEDGED) {
                    continue;
                }
                if (connection != null
                        && (outcome == Outcome.BROKEN || !resolver.stillResolvesTo(connection.remote()))) {
                    disconnect(connection);
                    connection = null;
                    brokenNanos = System.nanoTime();
                }
                due = System.nanoTime() + config.client().retryMillis() * 1_000_000L;
            }
        } catch (IOException e) {
            recordFailure("client", e);
        } finally {
            disconnect(connection);
        }
    }

    /**
     * Returns true if a load connection may reconnect. All load connections fail together, and with few CPUs their
     * retries would delay the probe that detects the new primary, so they wait for a successful write. With a DNS or
     * Sentinel target they also retry periodically. With {@link AnyMember} only the probes can find the primary.
     */
    private boolean mayRetry(long brokenNanos, long triedNanos) {
        return lastAckedNanos - brokenNanos > 0
                || (!(target instanceof AnyMember) && System.nanoTime() - triedNanos >= FALLBACK_RETRY_NANOS);
    }

    private @Nullable Connection open(Resolver resolver) {
        HostPort server = resolver.current();
        return server == null ? null : connect(server);
    }

    /** Resolves the target to the primary's current address. Not thread-safe. */
    private final class Resolver implements AutoCloseable {
        private final @Nullable PrimaryResolver delegate;

        Resolver() throws IOException {
            delegate = newResolver(LOOKUP_TIMEOUT);
        }

        @Nullable
        HostPort current() {
            if (delegate == null) {
                return target instanceof VirtualIp virtual ? virtual.address() : lastServer;
            }
            try {
                return delegate.primary().orElse(null);
            } catch (IOException e) {
                recordFailure("lookup", e);
                return null;
            }
        }

        /** Returns true if the target still resolves to the server, or if the lookup yields no address. */
        boolean stillResolvesTo(HostPort server) {
            HostPort resolved = current();
            return resolved == null || resolved.equals(server);
        }

        @Override
        public void close() {
            if (delegate != null) {
                delegate.close();
            }
        }
    }

    /** Creates the resolver for the target, or returns null if it needs no lookup. */
    private @Nullable PrimaryResolver newResolver(Duration timeout) throws IOException {
        if (target instanceof DnsName name) {
            return new DnsResolverAdapter(new DnsPrimaryResolver(name.dns(), parse(name.name()), timeout), name.port());
        }
        return target instanceof Sentinels sentinels
                ? new SentinelPrimaryResolver(sentinels.addresses(), sentinels.group(), timeout)
                : null;
    }

    private record DnsResolverAdapter(DnsPrimaryResolver resolver, int port) implements PrimaryResolver {
        @Override
        public Optional<HostPort> primary() throws IOException {
            return resolver.resolve().map(address -> new HostPort(address, port));
        }

        @Override
        public void close() {
            resolver.close();
        }
    }

    private static Name parse(String name) throws IOException {
        try {
            return Name.fromString(name, Name.root);
        } catch (TextParseException e) {
            throw new IOException("'" + name + "' is not a DNS name", e);
        }
    }

    private enum Outcome {
        ACKNOWLEDGED,
        REJECTED,
        /** The server applied the write but may lose it. The client must neither rely on the write nor retry it. */
        UNKNOWN,
        BROKEN
    }

    private @Nullable Connection connect(HostPort server) {
        long startNanos = System.nanoTime();
        Connection connection = null;
        try {
            DataClient.Session session =
                    config.client().connect(server, config.connectTimeoutMillis(), config.socketTimeoutMillis());
            connection = new Connection(server, server, session, startNanos);
            if (target instanceof VirtualIp virtual && virtual.address().equals(server)) {
                connection =
                        new Connection(server, new HostPort(session.serverHost(), server.port()), session, startNanos);
            }
            connections.add(connection);
            return connection;
        } catch (DataClient.Failure e) {
            recordFailure("connect", e);
            disconnect(connection);
            return null;
        }
    }

    private Outcome write(Connection connection) {
        long id = nextId.getAndIncrement();
        long sent = System.nanoTime();
        try {
            connection.session().write(id);
        } catch (DataClient.Failure e) {
            recordFailure("write", e);
            return switch (e.kind()) {
                case REJECTED -> Outcome.REJECTED;
                case UNKNOWN -> Outcome.UNKNOWN;
                case BROKEN -> Outcome.BROKEN;
            };
        }
        long acked = System.nanoTime();
        acks.add(new WriteHistory.Acknowledgement(
                id, config.client().memberAddress(connection.server()), connection.connectedNanos(), sent, acked));
        lastAckedNanos = acked;
        lastServer = connection.server();
        return Outcome.ACKNOWLEDGED;
    }

    private void disconnect(@Nullable Connection connection) {
        if (connection == null) {
            return;
        }
        connections.remove(connection);
        try {
            connection.session().abort();
        } catch (DataClient.Failure e) {
            recordFailure("close", e);
        }
    }

    // ---- probes ----

    private void probeResolvedPrimary() {
        try (Resolver resolver = new Resolver()) {
            while (running) {
                long stallNanos = System.nanoTime() - lastAckedNanos;
                if (stallNanos < probeAfterNanos) {
                    LockSupport.parkNanos(Math.min(probeAfterNanos - stallNanos, 2_000_000L));
                    continue;
                }
                HostPort server = resolver.current();
                // An attempt that hangs on the old holder of a virtual IP must not hide the new one.
                boolean hanging =
                        target instanceof VirtualIp && System.nanoTime() - probeActiveNanos >= FALLBACK_RETRY_NANOS;
                if (server != null && (probing.add(server) || hanging)) {
                    probeActiveNanos = System.nanoTime();
                    spawn(() -> probeOnce(server));
                }
                pauseBeforeRetry();
            }
        } catch (IOException e) {
            recordFailure("discovery", e);
        }
    }

    /** Writes on a new connection, and retries while the server rejects writes and the workload is still stalled. */
    private void probeOnce(HostPort server) {
        try {
            Connection connection = connect(server);
            if (connection == null) {
                return;
            }
            int rejections = 0;
            // Stop after about one socket timeout, so that the next probe starts from a fresh lookup.
            while (running
                    && rejections * config.client().retryMillis() < config.socketTimeoutMillis()
                    && isStalled()) {
                if (write(connection) != Outcome.REJECTED) {
                    break;
                }
                rejections++;
                probeActiveNanos = System.nanoTime();
                pauseBeforeRetry();
            }
            disconnect(connection);
        } finally {
            probing.remove(server);
        }
    }

    private boolean isStalled() {
        return System.nanoTime() - lastAckedNanos >= probeAfterNanos;
    }

    private void probeMember(HostPort member) {
        Connection connection = null;
        Outcome previous = Outcome.ACKNOWLEDGED;
        while (running) {
            if (connection == null) {
                connection = connect(member);
            }
            Outcome outcome = connection == null ? Outcome.BROKEN : write(connection);
            if (outcome == Outcome.BROKEN) {
                disconnect(connection);
                connection = null;
            }
            if (outcome == Outcome.ACKNOWLEDGED && previous != Outcome.ACKNOWLEDGED) {
                // The member just became writable. Also measure the time to the first write on a new connection.
                spawn(() -> writeOnce(member));
            }
            previous = outcome;
            pauseProbe();
        }
        disconnect(connection);
    }

    /** Pauses for the database client's retry delay, which is short because the next write may end the outage. */
    private void pauseBeforeRetry() {
        LockSupport.parkNanos(config.client().retryMillis() * 1_000_000L);
    }

    private void pauseProbe() {
        long deadline = System.nanoTime() + PROBE_PAUSE_MILLIS * 1_000_000L;
        do {
            pauseBeforeRetry();
        } while (running && !isStalled() && System.nanoTime() - deadline < 0);
    }

    private void writeOnce(HostPort server) {
        Connection connection = connect(server);
        if (connection != null) {
            write(connection);
            disconnect(connection);
        }
    }

    private void keepWarm(HostPort server) {
        Connection connection = null;
        while (running) {
            try {
                if (connection == null) {
                    connection = connect(server);
                } else if (!connection.session().ping()) {
                    disconnect(connection);
                    connection = null;
                }
            } catch (DataClient.Failure e) {
                recordFailure("warm", e);
                disconnect(connection);
                connection = null;
            }
            LockSupport.parkNanos(200_000_000L);
        }
        disconnect(connection);
    }

    private void recordFailure(String operation, Exception e) {
        if (!running) {
            return;
        }
        failures.computeIfAbsent(operation + ": " + firstLine(e), key -> new AtomicLong())
                .incrementAndGet();
    }

    private static String firstLine(Exception e) {
        String message = e.getMessage();
        return message == null ? e.toString() : message.lines().findFirst().orElse("");
    }

    // ---- results ----

    /** The writes that were acknowledged so far. */
    public WriteHistory history() {
        return new WriteHistory(List.copyOf(acks));
    }

    /**
     * Returns the failure counts so far, keyed by operation and error message. Failures are expected during a fault.
     */
    public Map<String, Long> failures() {
        Map<String, Long> counts = new TreeMap<>();
        failures.forEach((text, count) -> counts.put(text, count.get()));
        return counts;
    }

    /** The server that acknowledged last; empty before the first acknowledgement. */
    public Optional<HostPort> lastServer() {
        return Optional.ofNullable(lastServer);
    }

    /** Returns the ID of the next write. All IDs from the first up to this one, exclusive, have been attempted. */
    public long nextId() {
        return nextId.get();
    }

    /** Waits until warm-up has finished and the given total number of writes has been acknowledged. */
    public void awaitAcknowledged(int writes, Duration timeout) {
        await(writes + " acknowledged writes", timeout, () -> warmedUp && acks.size() >= writes);
    }

    /** Waits until the server acknowledges a write that was sent after this call. */
    public void awaitAcknowledgedBy(HostPort server, Duration timeout) {
        long from = System.nanoTime();
        await("a write acknowledged by " + server, timeout, () -> {
            // Check lastServer first to avoid scanning the history.
            return server.equals(lastServer)
                    && acks.stream().anyMatch(a -> a.server().equals(server) && a.sentNanos() - from >= 0);
        });
    }

    /** Waits until the outage that a fault of {@code oldPrimary} caused is over, and returns that outage. */
    public WriteHistory.Outage awaitOutageEnd(long faultNanos, HostPort oldPrimary, Duration timeout) {
        await("a write acknowledged by a server other than " + oldPrimary, timeout, () -> {
            HostPort last = lastServer;
            return last != null
                    && !config.client().memberAddress(last).equals(oldPrimary)
                    && history().outage(faultNanos, oldPrimary).isPresent();
        });
        return history().outage(faultNanos, oldPrimary).orElseThrow();
    }

    private void await(String description, Duration timeout, BooleanSupplier condition) {
        if (!Polling.becomesTrue(timeout, Duration.ofNanos(POLL_NANOS), condition::getAsBoolean)) {
            throw new IllegalStateException("waited " + timeout.toMillis() + " ms in vain for " + description + "; "
                    + acks.size() + " acknowledged, the last by " + lastServer + "; failures: " + failures());
        }
    }

    /**
     * Returns the acknowledged IDs that are missing on the server. Call this after the server has applied all
     * transactions, preferably after {@link #close}.
     */
    public SortedSet<Long> findLostWrites(DatabaseServer server) throws IOException {
        // Snapshot the history before reading the server, so that a write acknowledged in between is not reported as
        // lost.
        List<Long> expected = history().ids();
        Set<Long> storedIds = config.client().storedIds(server, config.firstId());
        SortedSet<Long> missing = new TreeSet<>(expected);
        missing.removeAll(storedIds);
        return missing;
    }

    /** Stops writing; the history stays readable. */
    @Override
    public void close() {
        running = false;
        for (Connection connection : connections) {
            disconnect(connection);
        }
        executor.shutdownNow();
        try {
            // A thread blocked in connect exits only when the connect timeout expires.
            executor.awaitTermination(config.connectTimeoutMillis() + 1_000L, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
