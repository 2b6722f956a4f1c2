package org.haarbiter.trial;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.haarbiter.lab.Host;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.words.Endpoint;

/** Masters as processes, each on a loopback address of its own. They answer for their zone themselves, and m1 is read back. */
final class LoopbackMasters implements AutoCloseable {
    static final String CLUSTER = "members";
    static final int RAFT = 17_101;
    static final int AGENTS = 17_201;
    static final int ADMIN = 17_301;
    static final int DNS = 17_053;
    static final String ZONE = "db.test";

    /** The sites of m1, m2 and m3. */
    static final List<String> SITES = List.of("south", "west", "north");

    /** By number, the masters whose admin port is at another host than their other ports. */
    final Map<Integer, String> adminHosts = new TreeMap<>();

    private final Path work;
    private final int count;
    private final List<ServerProcess> processes = new ArrayList<>();

    /** Starts no master yet. */
    LoopbackMasters(Path work, int count) {
        this.work = work;
        this.count = count;
    }

    static String host(int number) {
        return "127.8.2." + number;
    }

    List<Endpoint> at(int port) {
        return IntStream.rangeClosed(1, count)
                .mapToObj(number -> new Endpoint(host(number), port))
                .toList();
    }

    /**
     * Starts a master. A number beyond the count is that of a master that is to be added.
     *
     * @param more further lines of its settings
     */
    ServerProcess start(int number, String more) throws IOException {
        Path directory = Files.createDirectories(work.resolve("m" + number));
        StringBuilder settings = new StringBuilder("cluster-id: " + CLUSTER + "\nname: m" + number + "\nmasters:\n");
        for (int i = 1; i <= Math.max(count, number); i++) {
            settings.append("  m%d: {raft: \"%s:%d\", agents: \"%s:%d\", admin: \"%s:%d\", site: %s}\n"
                    .formatted(
                            i,
                            host(i),
                            RAFT,
                            host(i),
                            AGENTS,
                            adminHosts.getOrDefault(i, host(i)),
                            ADMIN,
                            SITES.get((i - 1) % SITES.size())));
        }
        settings.append("""
        data-directory: raft
        audit-file: switches.jsonl
        dns:
          provider: embedded
          zone: db.test
          authoritative-servers: ["%s:%d"]
          name-servers: {ns1: %s}
          server: {listen: ["%s:%d"], zones: {db.test: {}}}
        """.formatted(host(1), DNS, host(1), host(number), DNS));
        Path file = Files.writeString(directory.resolve("ha-master.yaml"), settings + more);
        ServerProcess process = new ServerProcess(
                "m" + number,
                Host.here(),
                // At their usual priority they would starve the members, and everything else on a small machine.
                List.of("env", "HA_ARBITER_NICENESS=0", Arena.launcher("ha-master"), "--config", file.toString()),
                directory.resolve("log"));
        processes.add(process);
        process.start();
        return process;
    }

    @Override
    public void close() throws IOException {
        for (ServerProcess process : processes) {
            process.close();
        }
    }
}
