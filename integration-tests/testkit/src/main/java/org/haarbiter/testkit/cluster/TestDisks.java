package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.testkit.LoopbackDisk;

/**
 * The disks of a {@link TestCluster}, which lose their unsynced pages with their host's power. They hold the masters'
 * Raft logs, and the data and the agents' state of a MySQL, MariaDB or Redis main group. Log files are not on them, so
 * that they explain what preceded a power loss. Needs root. Once the cluster has started, different hosts may be used
 * concurrently.
 */
public final class TestDisks {
    /** The images are sparse. */
    private static final int DISK_MEGABYTES = 8_192;

    private final boolean enabled;
    private final Map<String, List<LoopbackDisk>> disks = new TreeMap<>();

    TestDisks(TestClusterSpec spec) {
        this.enabled = spec.disks();
    }

    /** Moves a directory of a master or member to a new disk, if the cluster has disks. Creates a missing directory. */
    synchronized void mount(String host, Path directory) throws IOException {
        if (enabled) {
            Files.createDirectories(
                    directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            disks.computeIfAbsent(host, _ -> new ArrayList<>()).add(LoopbackDisk.mountAt(directory, DISK_MEGABYTES));
        }
    }

    /** Writes back what the set-up has left unsynced, as the kernel has long since done on a real host. */
    void sync() throws IOException {
        for (LoopbackDisk disk : all()) {
            disk.sync();
        }
    }

    /** Discards the unsynced pages of a master or member. Kill its processes first, or they see I/O errors. */
    public void powerOff(String host) throws IOException {
        for (LoopbackDisk disk : of(host)) {
            disk.powerOff();
        }
    }

    /** Makes the disks usable again after {@link #powerOff}. */
    public void powerOn(String host) throws IOException {
        for (LoopbackDisk disk : of(host)) {
            disk.powerOn();
        }
    }

    /** Takes all free space of a master or member. */
    public void fill(String host) throws IOException {
        for (LoopbackDisk disk : of(host)) {
            disk.fill();
        }
    }

    /** Slows a master's or member's disks down as {@link LoopbackDisk#slow} does, and returns at once. */
    public void slow(String host, int seconds) throws IOException {
        for (LoopbackDisk disk : of(host)) {
            disk.slow(seconds);
        }
    }

    /** Releases the space that {@link #fill} has taken, if any. */
    public void freeSpace(String host) throws IOException {
        for (LoopbackDisk disk : of(host)) {
            disk.freeSpace();
        }
    }

    private List<LoopbackDisk> of(String host) {
        List<LoopbackDisk> found = disks.get(host);
        if (found == null) {
            throw new IllegalStateException(
                    host + " has no disk that could lose power; see TestClusterSpec.withDisks.");
        }
        return found;
    }

    List<LoopbackDisk> all() {
        return disks.values().stream().flatMap(List::stream).toList();
    }
}
