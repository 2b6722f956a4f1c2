package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.system.packaging.RollingRestart.MEMBERS;
import static org.haarbiter.system.packaging.RollingRestart.TIMEOUT;
import static org.haarbiter.system.packaging.RollingRestart.WRITES;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.hosts.PackageRoot;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the Debian packages and the archives that {@code mvn -Ppackages package} builds. */
@Tag("restarts")
class PackagesIT {
    @Test
    void packagesHaveExpectedContentsAndPermissions(@TempDir Path workDir) throws Exception {
        for (Path deb : PackageRoot.debs()) {
            for (String line : PackageRoot.runChecked("dpkg-deb", "-c", deb.toString())
                    .lines()
                    .toList()) {
                String[] columns = line.split(" +", 6);
                String mode = columns[0];
                String path = columns[5];
                assertThat(columns[1]).as(line).isEqualTo("root/root");
                assertThat(path).as(line).matches("\\./((usr|lib|etc|var)/.*)?");
                if (mode.startsWith("d")) {
                    assertThat(mode).as(line).isEqualTo("drwxr-xr-x");
                } else if (mode.startsWith("-")) {
                    boolean executable = path.contains("/bin/") && !path.endsWith("launch.sh");
                    assertThat(mode).as(line).isEqualTo(executable ? "-rwxr-xr-x" : "-rw-r--r--");
                }
            }
            Path control = workDir.resolve(deb.getFileName().toString());
            PackageRoot.runChecked("dpkg-deb", "-e", deb.toString(), control.toString());
            List<String> scripts = List.of("postinst", "prerm", "postrm");
            for (String script : scripts) {
                if (Files.exists(control.resolve(script))) {
                    assertThat(control.resolve(script)).isExecutable();
                    PackageRoot.runChecked("sh", "-n", control.resolve(script).toString());
                }
            }
            List<String> conffiles = Files.exists(control.resolve("conffiles"))
                    ? Files.readAllLines(control.resolve("conffiles"))
                    : List.of();
            List<String> inEtc = PackageRoot.runChecked("dpkg-deb", "-c", deb.toString())
                    .lines()
                    .filter(line -> line.startsWith("-") && line.contains(" ./etc/"))
                    .map(line -> line.substring(line.indexOf(" ./etc/") + 2))
                    .toList();
            assertThat(conffiles).as(deb + ": every file in /etc").containsExactlyInAnyOrderElementsOf(inEtc);
        }
    }

    @Test
    void archivesAreComplete(@TempDir Path workDir) throws Exception {
        for (String module : List.of("ha-master", "ha-agent", "ha-cli", "member-workload")) {
            Path archive = PackageRoot.artifact(module, "ha-arbiter-", ".tar.gz");
            PackageRoot.runChecked("tar", "-xzf", archive.toString(), "-C", workDir.toString(), "--strip-components=1");
            String name = Map.of("ha-cli", "hactl", "member-workload", "member").getOrDefault(module, module);
            CommandOutput result = CommandOutput.run(
                    new ProcessBuilder(workDir.resolve("bin").resolve(name).toString(), "--help"));
            assertThat(result.exitCode()).as(result.combined()).isZero();
            assertThat(result.combined().toLowerCase(Locale.ROOT)).contains("usage: " + name);
        }
        assertThat(workDir.resolve("samples").resolve("ha-master.yaml")).exists();
        assertThat(workDir.resolve("samples").resolve("ha-agent.yaml")).exists();
        assertThat(workDir.resolve("systemd").resolve("ha-agent@.service")).exists();
        assertThat(workDir.resolve("samples").resolve("member-fleet.yaml")).exists();
        assertThat(workDir.resolve("samples").resolve("nginx-between-centres.conf"))
                .exists();
        assertThat(workDir.resolve("docs").resolve("how-to/install.md")).exists();
        assertThat(workDir.resolve("docs").resolve("copyright")).content().contains("Apache License");
    }

    @Test
    void rollingUpgradeCausesNoSwitchOrFailedWrite() throws Exception {
        RootPrivileges.assumeRoot("install packages with dpkg");
        Path workDir = WorkDirectories.create("ha-arbiter-packages-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        PackageRoot root = new PackageRoot(workDir.resolve("root"));
        List<Path> debs = PackageRoot.debs();
        List<Path> upgrades = new ArrayList<>();
        for (Path deb : debs) {
            upgrades.add(PackageRoot.nextVersion(deb, workDir));
        }
        TestClusterSpec spec = new TestClusterSpec(
                TestClusterSpec.Engine.MARIADB,
                MEMBERS,
                workDir,
                false,
                3,
                TestClusterSpec.LONG_LEASE_PROFILE,
                "lossless",
                "");
        try (TestCluster cluster = TestCluster.open(spec)) {
            cluster.recover(TIMEOUT);
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            WriteWorkload load = WriteWorkload.start(
                    cluster.dns().writeTarget(),
                    WriteWorkload.Config.of(4, WRITES)
                            .withLongTimeouts()
                            .withWarmServers(cluster.servers().addresses())
                            .withHost(cluster.topology().clientHost()));
            try (load) {
                // Without a leader, an agent that stops within a lease of enabling writes fences its server.
                load.awaitAcknowledged(WRITES * (TestClusterSpec.LONG_LEASE_MILLIS / 1_000 + 2), TIMEOUT);
                root.install(debs);
                assertThat(root.resolve("etc/passwd")).content().contains("ha-arbiter:");
                assertThat(root.resolve("etc/systemd/system/multi-user.target.wants/ha-master.service"))
                        .isSymbolicLink();
                for (String component : List.of("master", "agent")) {
                    PackageRoot.runChecked(root.resolve("usr/lib/ha-arbiter/" + component + "/bin/archive-classes.sh")
                            .toString());
                }
                RollingRestart.run(
                        cluster,
                        load,
                        root.resolve("usr/sbin"),
                        cluster.masters().names(),
                        cluster.servers().sqlGroup().servers());
                assertThat(CommandOutput.run(hactl(root, cluster)).combined())
                        .contains("leader m", TestCluster.GROUP, primary.name());
                assertThat(commandLine(cluster.master("m1").pid()))
                        .contains("-XX:SharedArchiveFile=" + root.resolve("usr/lib/ha-arbiter/master/ha-master.jsa"));
                assertThat(commandLine(cluster.agent(primary.name()).pid()))
                        .contains("-XX:SharedArchiveFile=" + root.resolve("usr/lib/ha-arbiter/agent/ha-agent.jsa"));

                // The upgrade replaces every library of the running masters and agents with a differently named file.
                Path conffile = root.resolve("etc/default/ha-arbiter-agent");
                Files.writeString(conffile, "HA_ARBITER_NICENESS=-5\n");
                root.install(upgrades);
                assertThat(conffile).hasContent("HA_ARBITER_NICENESS=-5");
                RollingRestart.run(
                        cluster,
                        load,
                        root.resolve("usr/sbin"),
                        List.of(cluster.masters().awaitLeader(TIMEOUT)),
                        List.of(primary));
            }
            assertThat(load.findLostWrites(primary))
                    .as("acknowledged writes lost")
                    .isEmpty();
        }
        Files.createDirectories(root.resolve("var/lib/ha-arbiter/master/raft"));
        Files.createDirectories(root.resolve("var/lib/ha-arbiter/agent"));
        Path errant = Files.createDirectories(root.resolve("var/lib/ha-arbiter/agent-orders/errant-transactions"));
        Path settings = Files.writeString(root.resolve("etc/ha-arbiter/ha-master.yaml"), "");
        Files.createFile(errant.resolveSibling("epoch"));
        assertThat(root.purge(List.of("ha-arbiter-master", "ha-arbiter-agent", "ha-arbiter-cli", "ha-arbiter-member")))
                .containsOnlyOnce("is still adopted")
                .contains("agent-orders is still adopted");
        assertThat(root.resolve("usr/lib/ha-arbiter")).doesNotExist();
        assertThat(root.resolve("var/lib/ha-arbiter/master")).doesNotExist();
        assertThat(root.resolve("etc/default/ha-arbiter-agent")).doesNotExist();
        assertThat(root.resolve("etc/ha-arbiter/samples")).doesNotExist();
        assertThat(root.resolve("etc/systemd/system/multi-user.target.wants/ha-master.service"))
                .doesNotExist();
        assertThat(settings).as("the operator's file").exists();
        assertThat(root.resolve("var/lib/ha-arbiter/agent")).doesNotExist();
        assertThat(errant).exists();
        WorkDirectories.delete(workDir);
    }

    private static ProcessBuilder hactl(PackageRoot root, TestCluster cluster) {
        ProcessBuilder builder =
                new ProcessBuilder(root.resolve("usr/bin/hactl").toString(), "status");
        builder.environment().put("HA_MASTERS", cluster.api().addresses());
        return builder;
    }

    private static String commandLine(long pid) throws IOException {
        return Files.readString(Path.of("/proc/" + pid + "/cmdline")).replace('\0', ' ');
    }
}
