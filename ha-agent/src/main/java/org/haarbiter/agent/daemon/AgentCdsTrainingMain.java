package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.ClassPreloader;
import org.haarbiter.common.os.DaemonThreads;

/**
 * Starts an agent without a server or a master and exits, so that {@code archive-classes.sh} can record the loaded
 * classes in a CDS archive. Uses only the given directory and free ports, so it affects no server on this host.
 */
final class AgentCdsTrainingMain {
    private static final Duration START_TIMEOUT = Duration.ofSeconds(30);
    private static final long POLL_NANOS = 20_000_000;

    /** Packages that no agent uses, or whose operations take so long that loading classes does not delay them. */
    private static final List<String> UNARCHIVED_PACKAGES = List.of(
            "org/haarbiter/common/api/",
            "org/haarbiter/agent/engine/elasticsearch/",
            "org/haarbiter/agent/engine/mysql/rebuild/");

    private AgentCdsTrainingMain() {}

    /**
     * Takes an empty directory as its argument. Exits with 0 after a successful start, otherwise with the failed
     * start's exit code.
     */
    public static void main(String[] arguments) throws Exception {
        Path directory = Path.of(arguments[0]);
        Path credentials = Files.createFile(
                directory.resolve("credentials.yaml"),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(credentials, "user: nobody\npassword: none\n");
        int agentPort = freePort();
        int metricsPort = freePort();
        Path file = directory.resolve("ha-agent.yaml");
        // The agent's own peer listener acts as the master, since it responds to pings.
        Files.writeString(file, """
                {group: none, member: none, site: none, address: "127.0.0.1:%d", agent-address: "127.0.0.1:%d",
                 masters: ["127.0.0.1:%d"], metrics: "127.0.0.1:%d", state-directory: state, engine: mariadb,
                 server: {socket: none.sock, data-directory: data, credentials-file: credentials.yaml,
                          replication-credentials-file: credentials.yaml}}
                """.formatted(freePort(), agentPort, agentPort, metricsPort));
        // Most classes are needed only once a server responds. Libraries are left out, because the entire archive
        // counts toward an agent's memory: the Redis and Elasticsearch clients added 8 MB.
        for (Class<?> type : List.of(AgentCdsTrainingMain.class, HostPort.class)) {
            ClassPreloader.loadFromJarOf(
                    type, entry -> UNARCHIVED_PACKAGES.stream().noneMatch(entry::startsWith));
        }
        DaemonThreads.create("cds-training-exit", () -> exitWhenReady(metricsPort))
                .start();
        AgentMain.main(new String[] {"--config", file.toString()});
    }

    private static int freePort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        }
    }

    private static void exitWhenReady(int metricsPort) {
        long deadline = System.nanoTime() + START_TIMEOUT.toNanos();
        int exitCode = 1;
        while (exitCode != 0 && System.nanoTime() - deadline < 0) {
            try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), metricsPort)) {
                socket.getOutputStream().write("GET /metrics HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
                exitCode = socket.getInputStream().readAllBytes().length > 0 ? 0 : 1;
                // Allow time for a probe and for a response from the master.
                Thread.sleep(1_000);
            } catch (IOException e) {
                // Not up yet.
                LockSupport.parkNanos(POLL_NANOS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                break;
            }
        }
        System.exit(exitCode);
    }
}
