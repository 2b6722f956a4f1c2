package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;

/**
 * Master processes, each on its own loopback address. They use the embedded DNS server.
 */
public final class LoopbackMasters implements AutoCloseable {
    public static final String CLUSTER = "members";
    public static final int RAFT_PORT = 17_101;
    public static final int AGENT_PORT = 17_201;
    public static final int ADMIN_PORT = 17_301;
    static final int DNS_PORT = 17_053;
    static final String ZONE = "db.test";

    /** The sites of m1, m2 and m3. */
    public static final List<String> SITES = List.of("south", "west", "north");

    /** Overrides the host of a master's admin listener, by master number. */
    public final Map<Integer, String> adminHosts = new TreeMap<>();

    private final Path workDir;
    private final int count;
    private final List<ChildProcess> processes = new ArrayList<>();

    /** Does not start any master. */
    public LoopbackMasters(Path workDir, int count) {
        this.workDir = workDir;
        this.count = count;
    }

    public static String host(int number) {
        return "127.8.2." + number;
    }

    public List<HostPort> addresses(int port) {
        return IntStream.rangeClosed(1, count)
                .mapToObj(number -> new HostPort(host(number), port))
                .toList();
    }

    /**
     * Starts a master. A number greater than {@code count} denotes a master that is to join the arbiter cluster.
     *
     * @param extraSettings additional lines for its configuration file
     */
    public ChildProcess start(int number, String extraSettings) throws IOException {
        Path directory = Files.createDirectories(workDir.resolve("m" + number));
        StringBuilder settings = new StringBuilder("cluster-id: " + CLUSTER + "\nname: m" + number + "\nmasters:\n");
        for (int i = 1; i <= Math.max(count, number); i++) {
            settings.append("  m%d: {raft: \"%s:%d\", agents: \"%s:%d\", admin: \"%s:%d\", site: %s}\n"
                    .formatted(
                            i,
                            host(i),
                            RAFT_PORT,
                            host(i),
                            AGENT_PORT,
                            adminHosts.getOrDefault(i, host(i)),
                            ADMIN_PORT,
                            SITES.get((i - 1) % SITES.size())));
        }
        settings.append("""
        adoption: automatic
        data-directory: raft
        audit-file: audit.jsonl
        dns: {zone: db.test, port: %d}
        """.formatted(DNS_PORT));
        Path file = Files.writeString(directory.resolve("ha-master.yaml"), MasterFile.of(settings + extraSettings));
        ChildProcess process = new ChildProcess(
                "m" + number,
                Host.local(),
                // At their default priority, the masters would starve the members and all other processes on a small
                // machine.
                List.of("env", "HA_ARBITER_NICENESS=0", Checkout.launcher("ha-master"), "--config", file.toString()),
                directory.resolve("log"));
        processes.add(process);
        process.start();
        return process;
    }

    @Override
    public void close() throws IOException {
        for (ChildProcess process : processes) {
            process.close();
        }
    }
}
