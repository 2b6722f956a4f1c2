package org.haarbiter.bench.peers;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.jspecify.annotations.Nullable;

/**
 * The servers of one run, which are the same for every peer of an engine, and the processes that a peer adds. Not
 * thread-safe.
 */
final class Testbed implements AutoCloseable {
    static final int SERVERS = 3;
    static final Duration START_TIMEOUT = Duration.ofSeconds(90);

    private final TestClusterSpec spec;
    private final Deque<AutoCloseable> resources = new ArrayDeque<>();
    private final List<ChildProcess> services = new ArrayList<>();
    private @Nullable TestCluster cluster;
    private int pollMillis = 1_000;

    Testbed(Engine engine, Path workDir) {
        spec = TestClusterSpec.withProductDefaults(engine, Collections.nCopies(SERVERS, "north"), workDir, "")
                .withLayout(TestClusterSpec.Layout.SEPARATE_HOSTS)
                .withDisks(true)
                .withTls(true);
    }

    /** The servers' program. MySQL is 8.0 if that is installed, because MHA supports nothing newer. */
    static ServerBinaries.Program program(Engine engine) {
        return engine == Engine.REDIS
                ? ServerBinaries.redis()
                : engine == Engine.MARIADB
                        ? ServerBinaries.mariadb()
                        : ServerBinaries.mysql80().orElseGet(ServerBinaries::mysql);
    }

    /** The engine and its version. */
    static String describeServers(Engine engine) {
        return (engine == Engine.REDIS ? "Redis " : engine == Engine.MARIADB ? "MariaDB " : "MySQL ")
                + program(engine).version();
    }

    /** Runs a command to completion, and returns its output on one line. */
    static String output(List<String> command) throws IOException, InterruptedException {
        CommandOutput result = CommandOutput.run(new ProcessBuilder(command));
        return result.combined().strip().replaceAll("\\s+", " ");
    }

    private static SqlServer newMysqlServer(ServerSpec server) {
        return new MysqlServer(server, program(Engine.MYSQL));
    }

    Path workDir() {
        return spec.workDir().toAbsolutePath();
    }

    /** Starts the servers with masters, agents and DNS. */
    TestCluster startWithArbiter() throws IOException, SQLException {
        cluster = closeLater(TestCluster.open(spec, Testbed::newMysqlServer));
        return cluster;
    }

    /** Starts only the servers, with additional configuration lines. None replicates yet. */
    TestCluster startServers(List<String> settings) throws IOException {
        cluster = closeLater(TestCluster.openWithoutArbiter(spec, Testbed::newMysqlServer, serverSettings(settings)));
        return cluster;
    }

    /**
     * A peer's SQL servers start read-only, with the timeout that orchestrator recommends, and the applier that
     * adoption sets up.
     */
    private List<String> serverSettings(List<String> peerSettings) {
        List<String> lines = new ArrayList<>(
                spec.engine() == Engine.REDIS
                        ? List.of()
                        : List.of(
                                "super_read_only=ON",
                                "skip_replica_start=ON",
                                "replica_net_timeout=4",
                                "replica_parallel_workers=16"));
        lines.addAll(peerSettings);
        return lines;
    }

    /** The servers that have been started. */
    TestCluster cluster() {
        return Objects.requireNonNull(cluster);
    }

    /** The interval at which the system checks the primary, in ms; 1,000 unless it is longer. */
    int pollMillis() {
        return pollMillis;
    }

    void setPollSeconds(int seconds) {
        pollMillis = 1_000 * seconds;
    }

    /** Adds a process that a service manager would restart. */
    void supervise(ChildProcess service) {
        services.add(service);
    }

    void restartExitedServices() throws IOException {
        for (ChildProcess service : services) {
            service.start();
        }
    }

    /**
     * Starts a MySQL primary with two semi-sync replicas. A server that restarts is read-only.
     *
     * @param tuned whether a commit waits for its replica without the default timeout of 10 s, and replicas give up on
     *     a silent primary after 1 s
     */
    TestCluster startMysqlReplication(boolean tuned, String... settings) throws IOException, SQLException {
        List<String> lines = new ArrayList<>(List.of(settings));
        lines.add("rpl_semi_sync_replica_enabled=ON");
        if (tuned) {
            lines.addAll(List.of("rpl_semi_sync_source_timeout=4294967295", "replica_net_timeout=1"));
        }
        TestCluster started = startServers(lines);
        started.servers().startReplication(START_TIMEOUT);
        started.servers().sqlGroup().primary().executeAsRoot("SET GLOBAL rpl_semi_sync_source_enabled=ON");
        return started;
    }

    /** Starts a program on a host. */
    ChildProcess startProcess(Host host, String name, String... command) throws IOException {
        ChildProcess process = closeLater(
                new ChildProcess(name, host, List.of(command), workDir().resolve(name + ".log")));
        process.start();
        return process;
    }

    <T extends AutoCloseable> T closeLater(T resource) {
        resources.push(resource);
        return resource;
    }

    @Override
    public void close() throws IOException {
        IOException failure = new IOException("cannot stop every process");
        for (AutoCloseable resource : resources) {
            try {
                resource.close();
            } catch (Exception e) {
                failure.addSuppressed(e);
            }
        }
        if (failure.getSuppressed().length > 0) {
            throw failure;
        }
    }
}
