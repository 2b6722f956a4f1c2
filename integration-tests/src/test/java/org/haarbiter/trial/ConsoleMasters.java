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

/** Masters as processes that answer for a zone themselves. Each has an address of its own, and all have the same ports. */
final class ConsoleMasters implements AutoCloseable {
    static final String CLUSTER = "members";
    static final int RAFT = 17_101;
    static final int AGENTS = 17_201;
    static final int ADMIN = 17_301;
    private static final int DNS = 17_053;

    /** By number, the masters whose admin port is at another host than their other ports. */
    final Map<Integer, String> adminHosts = new TreeMap<>();

    private final Path work;
    private final int count;
    private final List<ServerProcess> processes = new ArrayList<>();

    /** Starts no master yet. */
    ConsoleMasters(Path work, int count) {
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

    /** @param more further lines of its settings */
    ServerProcess start(int number, String more) throws IOException {
        Path directory = Files.createDirectories(work.resolve("m" + number));
        StringBuilder settings = new StringBuilder("cluster-id: " + CLUSTER + "\nname: m" + number + "\nmasters:\n");
        for (int i = 1; i <= count; i++) {
            settings.append("  m%d: {raft: \"%s:%d\", agents: \"%s:%d\", admin: \"%s:%d\"}\n"
                    .formatted(i, host(i), RAFT, host(i), AGENTS, adminHosts.getOrDefault(i, host(i)), ADMIN));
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
                List.of(Arena.launcher("ha-master"), "--config", file.toString()),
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
