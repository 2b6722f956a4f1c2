package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.engine.Patience;
import org.haarbiter.agent.engine.setup.ServerLimits;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.DeathWatch;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.settings.Credentials;
import org.haarbiter.words.Endpoint;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Fences a fake Redis primary that responds slowly. A child process stands in for the server's, so a kill is harmless. */
@Timeout(60)
class SlowServerFenceTest {
    private static final String STOP_WRITES = "REPLICAOF 127.0.0.1 1";

    /** Longer than one interval of the fence. */
    private static final long DELAY_MILLIS = 120;

    private final List<String> commands = new CopyOnWriteArrayList<>();
    private volatile boolean hung;
    private Process process;

    @TempDir
    private Path directory = Path.of("");

    @BeforeEach
    void startProcess() throws IOException {
        process = new ProcessBuilder("sleep", "600").start();
    }

    @AfterEach
    void stopProcess() {
        process.destroyForcibly();
    }

    @Test
    void aSlowPrimaryIsFencedAndItsClientsAreDisconnected() throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(10);

        fence(() -> Math.max(0, end - System.nanoTime()));

        assertThat(commands).containsSubsequence(STOP_WRITES, "CLIENT KILL TYPE pubsub");
        assertThat(process.isAlive()).isTrue();
    }

    /** The agent withdraws the remaining time once it knows that the server hangs. */
    @Test
    void aHungPrimaryIsKilledWhenTheRemainingTimeIsWithdrawn() throws Exception {
        hung = true;
        long withdrawn = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(500);

        fence(() -> System.nanoTime() - withdrawn < 0 ? TimeUnit.HOURS.toNanos(1) : 0);

        assertThat(process.waitFor(30, TimeUnit.SECONDS)).isTrue();
    }

    private void fence(Patience patience) throws Exception {
        try (ServerSocket port = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
                ServerProcess child = ServerProcess.of((int) process.pid())) {
            FutureTask<Boolean> server = new FutureTask<>(() -> {
                serve(port);
                return true;
            });
            new Thread(server, "fake-redis").start();
            RedisSettings settings = new RedisSettings(
                    new Endpoint("127.0.0.1", port.getLocalPort()),
                    null,
                    null,
                    new Credentials("agent", "secret"),
                    "agent.yaml",
                    null,
                    Map.of(),
                    null,
                    new ServerLimits(1_000, 1_000, 1_000, 2),
                    directory,
                    false);
            Links links = new Links(settings);
            Attached attached = new Attached(child, "");
            try (Line line = new Line(links);
                    ConnectionReset reset = new ConnectionReset(settings.address());
                    DeathWatch watch = new DeathWatch(settings.address(), 10, reset)) {
                Keeping keeping = new Keeping(directory, () -> null);
                Upkeep upkeep = new Upkeep(settings, links, () -> attached, List.of(), reset, keeping);
                Looks looks = new Looks(settings, links, watch, upkeep, keeping);
                looks.watched().attach(attached);
                line.prepare(attached, System.nanoTime() + TimeUnit.SECONDS.toNanos(30));
                new Orders(settings, links, looks, watch, reset, line, line).fence(patience);
            }
            assertThat(server.get()).isTrue();
        }
    }

    /** Serves one connection until the client closes it. */
    private void serve(ServerSocket port) throws IOException, InterruptedException {
        try (Socket client = port.accept()) {
            BufferedReader in =
                    new BufferedReader(new InputStreamReader(client.getInputStream(), StandardCharsets.UTF_8));
            for (String header = in.readLine(); header != null; header = in.readLine()) {
                List<String> words = new ArrayList<>();
                for (int left = Integer.parseInt(header.substring(1)); left > 0; left--) {
                    String unusedLength = in.readLine();
                    words.add(in.readLine());
                }
                String command = String.join(" ", words);
                commands.add(command);
                if (hung && commands.contains("INFO replication")) {
                    continue;
                }
                if (command.equals("INFO replication") || command.equals(STOP_WRITES)) {
                    Thread.sleep(DELAY_MILLIS);
                }
                client.getOutputStream().write(response(command).getBytes(StandardCharsets.UTF_8));
            }
        } catch (SocketException e) {
            // Jedis closes a connection by resetting it.
            commands.add("(" + e.getMessage() + ")");
        }
    }

    private static String response(String command) {
        return switch (command) {
            case "CLIENT ID" -> ":1\r\n";
            case "INFO replication" -> "$11\r\nrole:master\r\n";
            case "CLIENT LIST TYPE normal" -> "$0\r\n\r\n";
            default -> "+OK\r\n";
        };
    }
}
