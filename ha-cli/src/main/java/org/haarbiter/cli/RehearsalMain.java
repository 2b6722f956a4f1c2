package org.haarbiter.cli;

import com.sun.net.httpserver.HttpServer;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.Reader;
import java.io.Writer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;

/**
 * Runs read-only commands against a built-in answer, and prints nothing. {@code archive-classes.sh} has the JVM record the classes
 * that they load.
 */
final class RehearsalMain {
    private static final String ANSWER = """
            {"cluster": "rehearsal", "leader": "m1", "problems": ["none"], "masters": [{"name": "m1", "state": "leader"}],
             "groups": [{"name": "g", "state": "ok", "problems": ["none"]}],
             "name": "g", "state": "ok", "members": [{"name": "a", "role": "primary", "state": "running"}],
             "names": {"state": "served", "wanted": [], "servers": []},
             "group": "g", "rules": [{"rule": "PAUSED", "verdict": "passes"}],
             "switches": [{"group": "g", "epoch": 2, "kind": "failover", "outcome": "completed",
                           "phasesMillis": {"promoted": 1.5}, "evidence": {"a": "dead"},
                           "events": [{"index": 1, "kind": "switch-started", "details": {"from": "a"}}]}]}
            """;

    private static final List<List<String>> COMMANDS = List.of(
            List.of("status"),
            List.of("group", "list"),
            List.of("group", "show", "g"),
            List.of("why", "g"),
            List.of("log"),
            List.of("log", "--full"),
            List.of("status", "-o", "yaml"));

    private RehearsalMain() {}

    /** Ends with the exit code of the first command that fails. */
    public static void main(String[] arguments) throws IOException {
        byte[] answer = ANSWER.getBytes(StandardCharsets.UTF_8);
        HttpServer master = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        master.createContext("/", exchange -> {
            exchange.sendResponseHeaders(200, answer.length);
            try (OutputStream out = exchange.getResponseBody()) {
                out.write(answer);
            }
        });
        master.start();
        Surroundings process = Surroundings.ofProcess();
        Surroundings quiet = new Surroundings(
                Map.of("HA_MASTERS", "127.0.0.1:" + master.getAddress().getPort()),
                List.of(),
                process.user(),
                true,
                new BufferedReader(Reader.nullReader()),
                new PrintWriter(Writer.nullWriter()),
                process.err());
        for (List<String> command : COMMANDS) {
            int code = Hactl.run(quiet, command.toArray(String[]::new));
            if (code != ExitCode.OK) {
                System.exit(code);
            }
        }
        master.stop(0);
    }
}
