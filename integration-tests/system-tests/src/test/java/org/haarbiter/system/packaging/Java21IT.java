package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.hosts.ProductionClientMain;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.BankApplication;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Moves a running deployment to Java 21, as an upgrade of the operating system does, and then replaces its primary. */
@Tag("versions")
@ResourceLock(TestCluster.PORTS)
class Java21IT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** The forms in which the JVM, its unified logging and the JDK's classes complain. */
    private static final Pattern JVM_WARNING =
            Pattern.compile("(?m)VM warning|^\\[[\\d.]+s\\]\\[(warning|error)|^WARNING: ");

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("java-21");

    private final Path javaHome = ServerBinaries.java21();
    private final Path home = RESOURCES.workDir().resolve("installation");

    @Test
    void programsAndClientSwitchOverAndFailOverWithoutWarnings() throws Exception {
        install();
        TestCluster cluster = RESOURCES.add(TestCluster.open(TestClusterSpec.of(
                        TestClusterSpec.Engine.MARIADB, RESOURCES.workDir().resolve("cluster"), false)
                .withMembers(3)
                .withOneMaster()
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE)));
        cluster.recover(TIMEOUT);
        // This launcher finds the archive of the build's Java, which Java 21 must ignore silently.
        hactl(cluster, Path.of(Checkout.launcher("hactl")), "status");

        cluster.masters().upgrade("m1", home.resolve("scripts/bin/ha-master"));
        awaitJava21(cluster.master("m1"), "ha-master");
        cluster.masters().awaitLeader(TIMEOUT);
        for (SqlServer server : cluster.servers().sqlGroup().servers()) {
            cluster.agents().upgrade(server.name(), home.resolve("scripts/bin/ha-agent"));
            awaitJava21(cluster.agent(server.name()), "ha-agent");
        }
        cluster.recover(TIMEOUT);
        Path clientLog = startClient(cluster);

        awaitWrites(clientLog);
        hactl(cluster, home.resolve("scripts/bin/hactl"), "switchover", TestCluster.GROUP, "--reason", "test");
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

    /**
     * Links the build into a directory that has its own CDS archives. A master with TLS becomes the leader while they
     * are created.
     */
    private void install() throws IOException, InterruptedException {
        Path scripts = Files.createDirectories(home.resolve("scripts/bin"));
        for (String name : List.of("launch.sh", "archive-classes.sh", "ha-master", "ha-agent", "hactl")) {
            Files.copy(Path.of(Checkout.launcher(name)), scripts.resolve(name), StandardCopyOption.COPY_ATTRIBUTES);
        }
        Files.writeString(scripts.resolve("launch.sh"), "JAVA_HOME='" + javaHome + "'\n", StandardOpenOption.APPEND);
        List<String> modules = List.of("ha-master", "ha-agent", "ha-cli");
        for (String module : modules) {
            Path target = Files.createDirectories(home.resolve(module + "/target"));
            try (Stream<Path> built = Files.list(Checkout.root().resolve(module + "/target"))) {
                for (Path file : built.filter(
                                path -> path.endsWith("lib") || path.toString().endsWith(".jar"))
                        .toList()) {
                    Files.createSymbolicLink(target.resolve(file.getFileName()), file);
                }
            }
        }

        CommandOutput output = CommandOutput.run(
                new ProcessBuilder(scripts.resolve("archive-classes.sh").toString()));

        assertThat(output).isEqualTo(new CommandOutput(0, "", ""));
        assertThat(modules).allSatisfy(module -> assertThat(archive(module)).isNotEmptyFile());
    }

    private Path archive(String module) {
        return home.resolve(module + "/target/" + module + ".jsa");
    }

    private void awaitJava21(ChildProcess process, String module) throws IOException {
        String java = javaHome.toRealPath().toString();
        String archive = archive(module).toRealPath().toString();
        Polling.await(module + " runs on Java 21 with its archive", TIMEOUT)
                .untilAsserted(() -> assertThat(Path.of("/proc/" + process.pid() + "/maps"))
                        .content()
                        .contains(java, archive));
    }

    private void hactl(TestCluster cluster, Path launcher, String... arguments)
            throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
                "env", "JAVA_HOME=" + javaHome, "HA_MASTERS=" + cluster.api().addresses(), launcher.toString()));
        command.addAll(List.of(arguments));
        CommandOutput output = CommandOutput.run(new ProcessBuilder(command));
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
                javaHome.resolve("bin/java").toString(),
                "-XX:TieredStopAtLevel=1",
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
