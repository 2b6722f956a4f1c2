package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.hosts.ProductionClientMain;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.BankApplication;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.ResourceLock;

/** The launchers use their CDS archives, and the JVM warns about nothing while a primary is replaced. */
@Tag("versions")
@ResourceLock(TestCluster.PORTS)
class JvmWarningsIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** The forms in which the JVM, its unified logging and the JDK's classes complain. */
    private static final Pattern JVM_WARNING =
            Pattern.compile("(?m)VM warning|^\\[[\\d.]+s\\]\\[(warning|error)|^WARNING: ");

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("jvm-warnings");

    @Test
    void programsAndClientSwitchOverAndFailOverWithoutWarnings() throws Exception {
        TestCluster cluster = RESOURCES.add(TestCluster.open(TestClusterSpec.of(
                        TestClusterSpec.Engine.MARIADB, RESOURCES.workDir().resolve("cluster"), false)
                .withMembers(3)
                .withOneMaster()
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE)));
        cluster.recover(TIMEOUT);
        assertUsesArchive(cluster.master("m1"), "ha-master");
        assertUsesArchive(cluster.agent(cluster.awaitSteady(TIMEOUT).name()), "ha-agent");
        Path clientLog = startClient(cluster);

        awaitWrites(clientLog);
        hactl(cluster, "switchover", TestCluster.GROUP, "--reason", "test");
        awaitWrites(clientLog);
        cluster.recover(TIMEOUT);
        SqlServer failed = cluster.awaitSteady(TIMEOUT);
        failed.kill9();
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has failed over",
                        TIMEOUT,
                        group -> !group.primary().equals(failed.name()));
        List<String> acknowledged = awaitWrites(clientLog);

        assertThat(cluster.awaitSteady(TIMEOUT)
                        .queryAsRoot(
                                "SELECT COUNT(*) FROM app.orders WHERE id IN (" + String.join(",", acknowledged) + ")"))
                .isEqualTo(Integer.toString(acknowledged.size()));
        try (Stream<Path> files = Files.walk(RESOURCES.workDir(), 3)) {
            assertThat(files.filter(file -> file.endsWith("log")))
                    .as("the logs of the master, the agents and the client")
                    .hasSizeGreaterThanOrEqualTo(5)
                    .allSatisfy(log -> assertThat(log).content().doesNotContainPattern(JVM_WARNING));
        }
    }

    private static void assertUsesArchive(ChildProcess process, String module) {
        assertThat(Path.of("/proc/" + process.pid() + "/maps")).content().contains("/" + module + ".jsa");
    }

    private static void hactl(TestCluster cluster, String... arguments) throws IOException, InterruptedException {
        CommandOutput output = HactlRunner.capture(cluster, arguments);
        assertThat(output.exitCode()).as(output.combined()).isZero();
        assertThat(output.combined()).contains(TestCluster.GROUP).doesNotContainPattern(JVM_WARNING);
    }

    /** Starts an application that uses {@code ha-client}, and returns its log. */
    private Path startClient(TestCluster cluster) throws Exception {
        cluster.awaitSteady(TIMEOUT)
                .executeAsRoot(
                        "CREATE TABLE app.orders (id BIGINT PRIMARY KEY)", "ALTER USER app IDENTIFIED BY 'App-pass-1'");
        Path log = RESOURCES.workDir().resolve("log");
        List<String> command = List.of(
                System.getProperty("java.home") + "/bin/java",
                "-XX:TieredStopAtLevel=1",
                // In the default format, ha-client's warning about a cluster without TLS looks like one of the JVM.
                "-Djava.util.logging.SimpleFormatter.format=%3$s %4$s %5$s%n",
                "-cp",
                System.getProperty("java.class.path"),
                ProductionClientMain.class.getName(),
                BankApplication.clientUrl(
                        "mariadb", TestCluster.GROUP, cluster.masters().sentinelAddresses()),
                "1");
        RESOURCES
                .add(new ChildProcess("client", cluster.topology().clientHost(), command, log))
                .start();
        return log;
    }

    /** Waits for further writes, and returns the IDs of all that have been acknowledged. */
    private static List<String> awaitWrites(Path log) throws IOException {
        int before = acknowledged(log).size();
        return Polling.await("the client writes", TIMEOUT)
                .until(() -> acknowledged(log), ids -> ids.size() >= before + 10);
    }

    private static List<String> acknowledged(Path log) throws IOException {
        return Pattern.compile("(?m)^(\\d+) \\d+$")
                .matcher(Files.readString(log))
                .results()
                .map(line -> line.group(1))
                .toList();
    }
}
