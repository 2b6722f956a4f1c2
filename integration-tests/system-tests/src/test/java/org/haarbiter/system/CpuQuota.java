package org.haarbiter.system;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.UUID;

/** A control group that starves its processes of CPU time, without loading the machine. Needs root. */
public final class CpuQuota implements AutoCloseable {
    private static final Path ROOT = Path.of("/sys/fs/cgroup");

    private final Path original;
    private final Path group;

    /**
     * Creates an empty group whose processes together may run for {@code quota} in each {@code period} of at most one
     * second.
     */
    public CpuQuota(Duration quota, Duration period) throws IOException {
        boolean unified = Files.exists(ROOT.resolve("cgroup.controllers"));
        Path hierarchy = unified ? ROOT : ROOT.resolve("cpu");
        String own = Files.readAllLines(Path.of("/proc/self/cgroup")).stream()
                .filter(line -> line.matches(unified ? "0::.*" : "\\d+:cpu(,cpuacct)?:.*"))
                .findFirst()
                .orElseThrow();
        this.original = Path.of(hierarchy.toString(), own.split(":", 3)[2]);
        // In the unified hierarchy, a group that has processes cannot pass a controller to its children.
        this.group = Files.createDirectory((unified ? ROOT : original).resolve("ha-test-" + UUID.randomUUID()));
        long quotaMicros = quota.toNanos() / 1_000;
        long periodMicros = period.toNanos() / 1_000;
        if (unified) {
            Files.writeString(ROOT.resolve("cgroup.subtree_control"), "+cpu");
            Files.writeString(group.resolve("cpu.max"), quotaMicros + " " + periodMicros);
        } else {
            Files.writeString(group.resolve("cpu.cfs_period_us"), Long.toString(periodMicros));
            Files.writeString(group.resolve("cpu.cfs_quota_us"), Long.toString(quotaMicros));
        }
    }

    /** Moves a process into the group. */
    public void add(long pid) {
        try {
            Files.writeString(group.resolve("cgroup.procs"), Long.toString(pid));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Releases the processes, and deletes the group. */
    @Override
    public void close() throws IOException {
        for (String pid : Files.readAllLines(group.resolve("cgroup.procs"))) {
            Files.writeString(original.resolve("cgroup.procs"), pid);
        }
        Files.delete(group);
    }
}
