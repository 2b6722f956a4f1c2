package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/**
 * This machine's own Debian, booted a second time by a real systemd, with a network of its own. What happens there is written to
 * memory and gone afterwards. Needs root and systemd-nspawn. Two threads may use it at a time.
 */
final class BootedSystem implements AutoCloseable {
    private static final long LIMIT_NANOS = 60_000_000_000L;

    /** Enough for packages, databases and journals. */
    private static final String SIZE = "size=3g";

    private final Path memory;
    private final Path root;
    private final Process container;
    private final long init;

    /**
     * Mounts a copy of the root file system below {@code work}, leaves out what is enabled there, and boots it.
     *
     * @param options further options of systemd-nspawn
     */
    BootedSystem(Path work, String... options) throws IOException, InterruptedException {
        this.memory = Files.createDirectories(work.resolve("memory"));
        PackageRoot.output("mount", "-t", "tmpfs", "-o", SIZE, "tmpfs", memory.toString());
        Path upper = Files.createDirectories(memory.resolve("upper"));
        Path scratch = Files.createDirectories(memory.resolve("scratch"));
        this.root = Files.createDirectories(memory.resolve("root"));
        String layers = "lowerdir=/,upperdir=" + upper + ",workdir=" + scratch;
        PackageRoot.output("mount", "-t", "overlay", "overlay", "-o", layers, root.toString());
        clear(root.resolve("etc/systemd/system/multi-user.target.wants"));
        // It keeps packages from starting services where nobody runs them.
        Files.deleteIfExists(root.resolve("usr/sbin/policy-rc.d"));
        List<String> command = new ArrayList<>(List.of(
                "systemd-nspawn",
                "--quiet",
                "--boot",
                "--directory=" + root,
                "--register=no",
                "--keep-unit",
                "--machine=ha-arbiter-test",
                "--private-network",
                "--console=pipe",
                "systemd.unit=multi-user.target"));
        command.addAll(1, List.of(options));
        for (String service : List.of("networkd", "resolved", "timesyncd", "logind")) {
            command.add("systemd.mask=systemd-" + service + ".service");
        }
        command.add("systemd.mask=console-getty.service");
        this.container = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(work.resolve("boot.log").toFile())
                .start();
        container.getOutputStream().close();
        try {
            this.init = awaitInit(work);
            awaitBooted();
        } catch (IOException | InterruptedException | RuntimeException | AssertionError e) {
            close();
            throw e;
        }
    }

    private static void clear(Path directory) throws IOException {
        try (Stream<Path> enabled = Files.list(directory)) {
            for (Path link : enabled.toList()) {
                Files.delete(link);
            }
        }
    }

    /** Its process 1, as this machine counts. */
    private long awaitInit(Path work) throws IOException {
        long end = System.nanoTime() + LIMIT_NANOS;
        while (System.nanoTime() - end < 0 && container.isAlive()) {
            for (ProcessHandle child : container.children().toList()) {
                // One that has ended meanwhile has none.
                if (child.info().command().orElse("").endsWith("/systemd")) {
                    return child.pid();
                }
            }
            LockSupport.parkNanos(20_000_000);
        }
        throw new IOException("systemd doesn't boot here: " + Files.readString(work.resolve("boot.log")));
    }

    private void awaitBooted() throws IOException, InterruptedException {
        long end = System.nanoTime() + LIMIT_NANOS;
        Ended state = run("systemctl is-system-running");
        // "degraded" where one of the machine's own services can't run here.
        while (!state.out().matches("(running|degraded)\\s*")) {
            assertThat(System.nanoTime()).as("systemd says: " + state.said()).isLessThan(end);
            LockSupport.parkNanos(50_000_000);
            state = run("systemctl is-system-running");
        }
    }

    /** Runs a script there, to its end. */
    Ended run(String script) throws IOException, InterruptedException {
        return Ended.of(command(script));
    }

    /** The same; it must succeed. */
    String succeed(String script) throws IOException, InterruptedException {
        Ended ended = run(script);
        assertThat(ended.code()).as(script + "\n" + ended.said()).isZero();
        return ended.out();
    }

    /** What runs a script there. */
    ProcessBuilder command(String script) {
        ProcessBuilder builder = new ProcessBuilder(
                "nsenter",
                "--target",
                Long.toString(init),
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
        return builder;
    }

    /** A file there. */
    Path at(String path) {
        return root.resolve(path);
    }

    /** Ends everything that runs there at once, and forgets what it wrote. */
    @Override
    public void close() {
        container.descendants().forEach(ProcessHandle::destroyForcibly);
        container.destroyForcibly();
        try {
            container.waitFor();
            PackageRoot.output("umount", "--lazy", root.toString());
            PackageRoot.output("umount", "--lazy", memory.toString());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
