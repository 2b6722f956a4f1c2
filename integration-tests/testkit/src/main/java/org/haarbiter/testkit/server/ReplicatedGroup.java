package org.haarbiter.testkit.server;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ServerBinaries;

/**
 * The servers of one group, provisioned as a DBA would for adoption by the arbiter. All are fenced. The first has no
 * source; the others are configured to replicate from it, but replication is not started.
 */
public final class ReplicatedGroup<S extends DatabaseServer> implements AutoCloseable {

    private static final Duration START_TIMEOUT = Duration.ofMinutes(5);

    /** A step before a server's first start. */
    public interface Preparation {
        void prepare(DatabaseServer server) throws IOException;
    }

    /** A server could not be initialized or started. Further lines of the message are the end of its log. */
    public static final class ServerStartException extends IOException {
        ServerStartException(Throwable cause) {
            super(cause.getMessage(), cause);
        }
    }

    private final List<S> servers;

    private ReplicatedGroup(List<S> servers) {
        this.servers = List.copyOf(servers);
    }

    /** Starts MySQL servers in parallel at the given addresses, named {@code mysql-1} and so on. */
    public static ReplicatedGroup<SqlServer> mysql(Path workDir, List<HostPort> addresses) throws IOException {
        return start(specs("mysql", workDir, addresses), MysqlServer::new);
    }

    /** Starts MariaDB servers in parallel at the given addresses, named {@code mariadb-1} and so on. */
    public static ReplicatedGroup<SqlServer> mariadb(Path workDir, List<HostPort> addresses) throws IOException {
        return mariadb(workDir, addresses, ServerBinaries.mariadb());
    }

    /** The same with this version. */
    public static ReplicatedGroup<SqlServer> mariadb(
            Path workDir, List<HostPort> addresses, ServerBinaries.Program program) throws IOException {
        return start(specs("mariadb", workDir, addresses), spec -> new MariadbServer(spec, program));
    }

    /** Starts Redis servers in parallel at the given addresses, named {@code redis-1} and so on. */
    public static ReplicatedGroup<RedisServer> redis(
            Path workDir, List<HostPort> addresses, ServerBinaries.Program program) throws IOException {
        return start(specs("redis", workDir, addresses), spec -> new RedisServer(spec, program));
    }

    /**
     * Starts one server per spec and configures the first as the source of the others. If any server fails to start,
     * all are closed.
     */
    public static <S extends DatabaseServer> ReplicatedGroup<S> start(
            List<ServerSpec> specs, Function<ServerSpec, S> factory) throws IOException {
        return start(specs, factory, server -> {});
    }

    /** As {@link #start(List, Function)}, with a step before each server's start. The steps run in parallel. */
    public static <S extends DatabaseServer> ReplicatedGroup<S> start(
            List<ServerSpec> specs, Function<ServerSpec, S> factory, Preparation preparation) throws IOException {
        List<S> servers = new ArrayList<>();
        for (ServerSpec spec : specs) {
            servers.add(factory.apply(spec));
        }
        ReplicatedGroup<S> group = new ReplicatedGroup<>(servers);
        try {
            group.startAll(preparation);
        } catch (IOException | RuntimeException e) {
            group.close();
            throw e;
        }
        return group;
    }

    private static List<ServerSpec> specs(String kind, Path workDir, List<HostPort> addresses) {
        List<ServerSpec> specs = new ArrayList<>();
        for (int i = 0; i < addresses.size(); i++) {
            specs.add(ServerSpec.of(kind + "-" + (i + 1), addresses.get(i), i + 1, workDir));
        }
        return specs;
    }

    private void startAll(Preparation preparation) throws IOException {
        ExecutorService executor = Executors.newFixedThreadPool(servers.size());
        try {
            List<Future<?>> futures = new ArrayList<>();
            for (S server : servers) {
                futures.add(executor.submit(() -> {
                    preparation.prepare(server);
                    server.start();
                    server.awaitReady(START_TIMEOUT);
                    if (!server.equals(primary())) {
                        server.provisionReplicaOf(primary());
                    }
                    return server;
                }));
            }
            for (Future<?> future : futures) {
                future.get();
            }
        } catch (ExecutionException e) {
            throw new ServerStartException(Objects.requireNonNullElse(e.getCause(), e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while the group was starting", e);
        } finally {
            executor.shutdown();
        }
    }

    /** All servers, in the order of their addresses. */
    public List<S> servers() {
        return servers;
    }

    /** The server with that address. */
    public S serverAt(HostPort address) {
        for (S server : servers) {
            if (server.address().equals(address)) {
                return server;
            }
        }
        throw new IllegalArgumentException("no server at " + address + " (must be one of " + servers + ")");
    }

    /** Returns the initial primary, which is the first server. */
    public S primary() {
        return servers.get(0);
    }

    /**
     * Enables writes on the first server and starts replication on the others, for tests that run without an arbiter.
     */
    public void enableWritesManually() throws IOException {
        // Primary first: a MySQL source in offline mode also rejects its replicas, which then wait a second before
        // retrying.
        primary().enableWritesManually();
        for (S server : servers) {
            if (!server.equals(primary())) {
                server.replicateManually(primary());
            }
        }
    }

    /** Kills all servers and waits for them to exit. */
    @Override
    public void close() throws IOException {
        for (S server : servers) {
            server.kill9();
        }
        for (S server : servers) {
            server.close();
        }
    }
}
