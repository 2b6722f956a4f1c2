package org.haarbiter.bench.peers;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.MysqlServer;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.ServerSpec;
import org.haarbiter.testkit.SqlServer;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;

/** The servers of one run, which are the same for every peer of an engine, and the processes that a peer adds. Not thread-safe. */
final class Testbed implements AutoCloseable {
    static final int SERVERS = 3;
    static final Duration START_TIMEOUT = Duration.ofSeconds(90);

    private final TestClusterSpec spec;
    private final Deque<AutoCloseable> resources = new ArrayDeque<>();

    Testbed(Engine engine, Path workDir) {
        spec = TestClusterSpec.of(engine, workDir, true).withMembers(SERVERS).withProfile("normal");
    }

    /** The servers' program. MySQL is 8.0 if that is installed, because MHA supports nothing newer. */
    static ServerBinaries.Program program(Engine engine) {
        return engine == Engine.REDIS
                ? ServerBinaries.redis()
                : ServerBinaries.mysql80().orElseGet(ServerBinaries::mysql);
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
        return closeLater(TestCluster.open(spec, Testbed::newMysqlServer));
    }

    /** Starts only the servers, with additional configuration lines. None is writable yet. */
    TestCluster startServers(List<String> settings) throws IOException {
        return closeLater(TestCluster.openWithoutArbiter(spec, Testbed::newMysqlServer, settings));
    }

    /**
     * Starts a MySQL primary with two replicas. A server that restarts is read-only.
     *
     * @param tuned whether each commit waits for one replica without a timeout, and replicas give up on a silent primary after 1 s
     */
    TestCluster startMysqlReplication(boolean tuned, String... settings) throws IOException, SQLException {
        List<String> lines = new ArrayList<>(List.of(settings));
        lines.add("offline_mode=OFF");
        if (tuned) {
            lines.addAll(List.of("rpl_semi_sync_replica_enabled=ON", "replica_net_timeout=1"));
        }
        TestCluster cluster = startServers(lines);
        cluster.servers().group().enableWritesManually();

        SqlServer primary = cluster.servers().sqlGroup().primary();
        String replicas = "SELECT COUNT(*) FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'";
        Polling.await("the replicas are connected", START_TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .until(() -> Integer.parseInt(primary.queryAsRoot(replicas)) == SERVERS - 1);
        if (tuned) {
            primary.executeAsRoot("SET GLOBAL rpl_semi_sync_source_enabled=ON");
        }
        return cluster;
    }

    /** Starts a program on the host that no fault affects. */
    ChildProcess startProcess(TestCluster cluster, String name, String... command) throws IOException {
        ChildProcess process = closeLater(new ChildProcess(
                name,
                cluster.topology().clientHost(),
                List.of(command),
                workDir().resolve(name + ".log")));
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
