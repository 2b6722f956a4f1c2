package org.haarbiter.testkit.hosts;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;

/**
 * Boots a Debian system, by default this machine's, under a real systemd and with a private network. All changes go to
 * memory and are discarded. Needs root and systemd-nspawn. Two threads may use it concurrently.
 */
public final class SystemdContainer implements AutoCloseable {
    /** The root directory of the system that runs the tests. */
    public static final Path THIS_MACHINE = Path.of("/");

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** Enough for packages, databases and journals. */
    private static final String TMPFS_SIZE = "size=3g";

    private static final String JAVA_PACKAGE = """
            Package: test-java
            Status: install ok installed
            Maintainer: none
            Architecture: all
            Version: 25
            Provides: java25-runtime-headless
            Description: the JDK that runs the tests

            """;

    private final String machine = "ha-arbiter-" + UUID.randomUUID();
    private final List<Path> controlGroups = new ArrayList<>();
    private final Path tmpfs;
    private final Path root;
    private final Path workDir;
    private final List<String> command;
    private volatile Process container;
    private volatile long initPid;
    private boolean closed;

    /** Boots {@link #THIS_MACHINE}. */
    public SystemdContainer(Path workDir, String... options) throws IOException, InterruptedException {
        this(workDir, THIS_MACHINE, options);
    }

    /**
     * Mounts an overlay of the root directory {@code image} below {@code workDir}, without its enabled services, and
     * boots it.
     *
     * @param options additional options for systemd-nspawn
     */
    public SystemdContainer(Path workDir, Path image, String... options) throws IOException, InterruptedException {
        this.tmpfs = Files.createDirectories(workDir.resolve("memory"));
        this.root = tmpfs.resolve("root");
        this.workDir = workDir;
        this.command = new ArrayList<>(List.of(
                "systemd-nspawn",
                "--quiet",
                "--boot",
                "--directory=" + root,
                "--register=no",
                "--keep-unit",
                "--machine=" + machine,
                "--private-network",
                "--console=pipe",
                "systemd.unit=multi-user.target"));
        command.addAll(1, List.of(options));
        for (String service : List.of("networkd", "resolved", "timesyncd", "logind")) {
            command.add("systemd.mask=systemd-" + service + ".service");
        }
        command.add("systemd.mask=console-getty.service");
        if (!image.equals(THIS_MACHINE)) {
            // The systemd of Debian 13 does not boot with cgroup v1, which this machine may use.
            command.addAll(0, List.of("env", "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1"));
        }
        PackageRoot.runChecked("mount", "-t", "tmpfs", "-o", TMPFS_SIZE, "tmpfs", tmpfs.toString());
        try {
            mountRoot(image);
            createControlGroups();
            for (Path group : controlGroups) {
                command.addAll(0, List.of("sh", "-c", "echo $$ >\"$0/cgroup.procs\" && exec \"$@\"", group.toString()));
            }
            this.container = start();
        } catch (IOException | RuntimeException | AssertionError e) {
            release();
            throw e;
        }
        Runtime.getRuntime().addShutdownHook(new Thread(this::close, "close-" + machine));
        try {
            this.initPid = awaitInit();
            awaitBooted();
        } catch (IOException | RuntimeException | AssertionError e) {
            close();
            throw e;
        }
    }

    private void mountRoot(Path image) throws IOException, InterruptedException {
        Path upper = Files.createDirectories(tmpfs.resolve("upper"));
        Path scratch = Files.createDirectories(tmpfs.resolve("scratch"));
        Files.createDirectories(root);
        String layers = "lowerdir=" + image + ",upperdir=" + upper + ",workdir=" + scratch;
        PackageRoot.runChecked("mount", "-t", "overlay", "overlay", "-o", layers, root.toString());
        clear(root.resolve("etc/systemd/system/multi-user.target.wants"));
        // This file would keep packages from starting their services.
        Files.deleteIfExists(root.resolve("usr/sbin/policy-rc.d"));
        if (image.equals(THIS_MACHINE)) {
            installRunningJava();
        }
    }

    /**
     * Makes the tests' JDK the container's default, and registers it with dpkg as a vendor's package would. Debian 12
     * has no Java 25, so it may have been unpacked from an archive.
     */
    private void installRunningJava() throws IOException {
        Path java = root.resolve("usr/bin/java");
        Files.deleteIfExists(java);
        Files.createSymbolicLink(java, Path.of(System.getProperty("java.home"), "bin", "java"));
        Files.writeString(root.resolve("var/lib/dpkg/status"), JAVA_PACKAGE, StandardOpenOption.APPEND);
        Files.createFile(root.resolve("var/lib/dpkg/info/test-java.list"));
    }

    /** Removes the mounts and control groups. A lazy unmount includes the overlay below the tmpfs. */
    private void release() throws IOException, InterruptedException {
        PackageRoot.runChecked("umount", "--lazy", tmpfs.toString());
        deleteControlGroups();
    }

    private Process start() throws IOException {
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(
                        workDir.resolve("boot.log").toFile()))
                .start();
        process.getOutputStream().close();
        return process;
    }

    /** Shuts the system down as a reboot does. */
    void shutDown() throws IOException, InterruptedException {
        // The shutdown may end this command before it returns.
        run("systemctl reboot");
        assertThat(container.waitFor(2 * TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                .as("the shutdown has ended")
                .isTrue();
    }

    /** Kills every process at once. The files stay, including what a real host would lose from its page cache. */
    public void powerOff() throws InterruptedException {
        ProcessHandle.of(initPid).ifPresent(ProcessHandle::destroyForcibly);
        container.waitFor();
    }

    /** Begins to boot a system that has ended, with the same files and a new network namespace. */
    void powerOn() throws IOException {
        deleteControlGroups();
        createControlGroups();
        container = start();
        initPid = awaitInit();
    }

    /**
     * Containers in one control group would share their services' groups, and take each other's processes for their
     * own.
     */
    private void createControlGroups() throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc/self/cgroup"))) {
            String[] fields = line.split(":", 3);
            List<String> mounts = switch (fields[1]) {
                case "" -> List.of("", "unified");
                case "name=systemd" -> List.of("systemd");
                case "cpu", "cpu,cpuacct" -> List.of("cpu");
                default -> List.of();
            };
            for (String mount : mounts) {
                Path parent = Path.of("/sys/fs/cgroup", mount, fields[2]);
                if (Files.exists(parent.resolve("cgroup.procs"))) {
                    controlGroups.add(Files.createDirectory(parent.resolve(machine)));
                    if (mount.equals("cpu")) {
                        // Outside such a group, the kernel's autogroups give each service an equal share and ignore the
                        // units' Nice=. The weight is that of the four or so services that a container runs.
                        Files.writeString(parent.resolve(machine).resolve("cpu.shares"), "4096");
                    }
                }
            }
        }
    }

    private void deleteControlGroups() {
        for (Path group : controlGroups) {
            Polling.await("the processes of " + group + " have exited", TIMEOUT)
                    .until(() ->
                            CommandOutput.run(new ProcessBuilder("find", group.toString(), "-type", "d", "-delete"))
                                            .exitCode()
                                    == 0);
        }
        controlGroups.clear();
    }

    private static void clear(Path directory) throws IOException {
        try (Stream<Path> enabled = Files.list(directory)) {
            for (Path link : enabled.toList()) {
                Files.delete(link);
            }
        }
    }

    /** The host PID of the container's process 1. */
    private long awaitInit() throws IOException {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (System.nanoTime() - deadline < 0 && container.isAlive()) {
            for (ProcessHandle child : container.children().toList()) {
                // A process that has exited has no command.
                if (child.info().command().orElse("").endsWith("/systemd")) {
                    return child.pid();
                }
            }
            LockSupport.parkNanos(20_000_000);
        }
        throw new IOException("systemd failed to boot: " + Files.readString(workDir.resolve("boot.log")));
    }

    void awaitBooted() {
        // The state is "degraded" if one of the host's services cannot run in a container.
        Polling.await("systemd has booted", TIMEOUT)
                .pollInterval(Duration.ofMillis(50))
                .until(
                        () -> run("systemctl is-system-running"),
                        state -> state.out().matches("(running|degraded)\\s*"));
    }

    /**
     * Makes dpkg omit the script that creates the master's CDS archive, which takes longer than it saves here. The
     * package installs without it. {@code SystemdIT} and {@code ReleasePackagesIT} install it unchanged.
     */
    public void skipMasterClassArchive() throws IOException {
        Files.writeString(
                resolve("etc/dpkg/dpkg.cfg.d/ha-arbiter-test"),
                "path-exclude=/usr/lib/ha-arbiter/master/bin/archive-classes.sh\n");
    }

    /** Runs a script in the container and waits for it. */
    public CommandOutput run(String script) throws IOException, InterruptedException {
        return CommandOutput.run(command(script));
    }

    /** Runs a script in the container and fails unless it succeeds. */
    public String runChecked(String script) throws IOException, InterruptedException {
        CommandOutput result = run(script);
        assertThat(result.exitCode()).as(script + "\n" + result.combined()).isZero();
        return result.out();
    }

    /** The command that runs a script in the container. */
    public ProcessBuilder command(String script) {
        ProcessBuilder builder = new ProcessBuilder(
                "nsenter",
                "--target",
                Long.toString(initPid),
                "--mount",
                "--uts",
                "--ipc",
                "--net",
                "--pid",
                "--root",
                "--wd",
                "bash",
                "-c",
                script);
        builder.environment().clear();
        builder.environment().put("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
        builder.environment().put("HOME", "/root");
        builder.environment().put("DEBIAN_FRONTEND", "noninteractive");
        return builder;
    }

    /** A command of this machine that runs in the container's network. */
    public ProcessBuilder inNetwork(String... command) {
        ProcessBuilder builder = new ProcessBuilder("nsenter", "--target", Long.toString(initPid), "--net");
        builder.command().addAll(List.of(command));
        return builder;
    }

    /** Links this container to another, with a new network interface in each. */
    public void connect(String name, SystemdContainer peer, String peerName) throws IOException, InterruptedException {
        CommandOutput result = CommandOutput.run(inNetwork(
                "ip",
                "link",
                "add",
                name,
                "type",
                "veth",
                "peer",
                "name",
                peerName,
                "netns",
                Long.toString(peer.initPid)));
        assertThat(result.exitCode()).as(result.combined()).isZero();
    }

    /** The PID, on this machine, of a running unit's main process. */
    public long mainPid(String unit) throws IOException, InterruptedException {
        String inside =
                runChecked("systemctl show --value --property=MainPID " + unit).strip();
        for (ProcessHandle process :
                ProcessHandle.of(initPid).orElseThrow().children().toList()) {
            String status = Files.readString(Path.of("/proc", Long.toString(process.pid()), "status"));
            if (status.lines().anyMatch(line -> line.startsWith("NSpid:") && line.endsWith("\t" + inside))) {
                return process.pid();
            }
        }
        throw new IOException(unit + " is not running");
    }

    /** The host path of a file in the container. */
    public Path resolve(String path) {
        return root.resolve(path);
    }

    /** Kills everything in the container and discards its changes. Idempotent; also runs when the JVM exits. */
    @Override
    public synchronized void close() {
        if (closed) {
            return;
        }
        closed = true;
        container.descendants().forEach(ProcessHandle::destroyForcibly);
        container.destroyForcibly();
        try {
            container.waitFor();
            release();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
