package org.haarbiter.bench;

import java.io.Closeable;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLRecoverableException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestTopology;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Measures the time from the start of a commit that no replica can acknowledge until the agent resets its connection.
 * On MariaDB, a query timeout that expires earlier completes that commit.
 */
@Command(name = "scripts/bench.sh cancel-window")
public final class CancelWindowBench implements Callable<Integer> {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final List<String> SITES = List.of("north", "south", "south");

    @Option(names = "--runs")
    private int runs = 30;

    @Option(names = "--profile")
    private String profile = "normal";

    private long nextId = 1;

    /** Runs the benchmark. Exits with 1 if a connection is not reset, and with 2 for invalid arguments. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new CancelWindowBench()).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        if (runs < 1) {
            System.err.println("--runs: " + runs + " (must be 1 or more)");
            return CommandLine.ExitCode.USAGE;
        }
        TestClusterSpec spec = TestClusterSpec.withProductDefaults(
                        TestClusterSpec.Engine.MARIADB, SITES, WorkDirectories.createTemporary("ha-arbiter-bench-"), "")
                .withProfile(profile);
        double[] windows = new double[runs];
        try (TestCluster cluster = TestCluster.open(spec)) {
            for (int run = 0; run < runs; run++) {
                SqlServer primary = cluster.awaitSteady(TIMEOUT);
                windows[run] = cluster.topology().clientHost().call(() -> measure(cluster, primary));
            }
        }
        Distribution.of(windows).print("profile " + profile + ", " + runs + " runs, commit to reset:");
        return 0;
    }

    /** Cuts the primary off from its replicas during one insert, and returns the time until that fails, in ms. */
    private double measure(TestCluster cluster, SqlServer primary) throws IOException, SQLException {
        TestTopology topology = cluster.topology();
        List<VirtualNetwork.Node> replicas = cluster.servers().sqlGroup().servers().stream()
                .filter(server -> !server.name().equals(primary.name()))
                .map(server -> topology.node(server.name()))
                .toList();
        int timeoutMillis = (int) TIMEOUT.toMillis();
        try (Connection connection = Jdbc.connect(
                        Jdbc.url(primary.address(), TestAccount.APPLICATION, timeoutMillis, timeoutMillis));
                Statement statement = connection.createStatement()) {
            // This also waits for the commit of the previous run.
            insert(statement);
            Closeable partition =
                    topology.network().dropUntilClosed(List.of(topology.node(primary.name())), replicas, true, 100);
            try (partition) {
                return millisUntilReset(statement);
            }
        }
    }

    private double millisUntilReset(Statement statement) throws SQLException {
        long startNanos = System.nanoTime();
        try {
            insert(statement);
        } catch (SQLRecoverableException e) {
            long elapsedNanos = System.nanoTime() - startNanos;
            if (elapsedNanos >= TIMEOUT.toNanos()) {
                throw new IllegalStateException("The agent did not reset the connection.", e);
            }
            return elapsedNanos / 1e6;
        }
        throw new IllegalStateException("A commit succeeded without a replica.");
    }

    private void insert(Statement statement) throws SQLException {
        statement.executeUpdate("INSERT INTO writes VALUES (" + nextId++ + ")");
    }
}
