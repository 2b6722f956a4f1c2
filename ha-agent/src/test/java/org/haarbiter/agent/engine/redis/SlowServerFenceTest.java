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
import javax.net.ServerSocketFactory;
import javax.net.ssl.SSLException;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Fences a fake Redis primary that responds slowly. A child process stands in for the server's, so a kill is harmless.
 */
@Timeout(120)
class SlowServerFenceTest {
    private static final String STOP_WRITES = "REPLICAOF 127.0.0.1 1";

    /** Longer than one interval of the fence. */
    private static final long DELAY_MILLIS = 120;

    private final List<String> commands = new CopyOnWriteArrayList<>();
    private volatile boolean hung;
    private volatile boolean slowLogin;
    private @Nullable TlsSettings tls;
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

    /** Just after the agent's start, the fence must log in first, which takes several of its intervals too. */
    @ParameterizedTest
    @CsvSource({"false, false", "true, false", "true, true"})
    void fencesSlowPrimaryAndDisconnectsClients(boolean mustLogIn, boolean useTls) throws Exception {
        slowLogin = mustLogIn;
        tls = useTls ? new TestCa(directory, "redis").issue("redis", "EC", "ip:127.0.0.1") : null;
        // Includes the first use of TLS in this JVM, which has taken 10 s on a busy machine.
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);

        fence(() -> Math.max(0, deadline - System.nanoTime()));

        assertThat(commands).containsSubsequence(STOP_WRITES, "CLIENT KILL TYPE pubsub");
        assertThat(process.isAlive()).isTrue();
    }

    /** The agent withdraws the remaining time once it knows that the server hangs. */
    @Test
    void killsHungPrimaryWhenGracePeriodIsRevoked() throws Exception {
        hung = true;
        long revokedNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(500);

        fence(() -> System.nanoTime() - revokedNanos < 0 ? TimeUnit.HOURS.toNanos(1) : 0);

        assertThat(process.waitFor(30, TimeUnit.SECONDS)).isTrue();
    }

    private void fence(GracePeriod gracePeriod) throws Exception {
        ServerSocketFactory sockets = tls == null
                ? ServerSocketFactory.getDefault()
                : TlsContext.load(tls).serverContext().getServerSocketFactory();
        try (ServerSocket listener = sockets.createServerSocket(0, 50, InetAddress.getLoopbackAddress());
                ServerProcess child = ServerProcess.of((int) process.pid())) {
            FutureTask<Boolean> server = new FutureTask<>(() -> {
                // The agent replaces a login that has taken seconds.
                while (!commands.contains("INFO replication")) {
                    serve(listener);
                }
                return true;
            });
            new Thread(server, "fake-redis").start();
            RedisSettings settings = new RedisSettings(
                    new HostPort("127.0.0.1", listener.getLocalPort()),
                    null,
                    null,
                    new Credentials("agent", "secret"),
                    "agent.yaml",
                    null,
                    Map.of(),
                    tls,
                    new ServerTimeouts(1_000, 1_000, 1_000, 100),
                    directory,
                    false,
                    ServerCommands.NONE,
                    SentinelAccess.DEFAULT);
            RedisConnections connections = new RedisConnections(settings);
            RedisProcess redisProcess = new RedisProcess(child, "");
            try (ReconnectingRedisConnection connection = new ReconnectingRedisConnection(connections);
                    ConnectionReset connectionReset = new ConnectionReset(settings.address());
                    ExitHandler exitHandler = new ExitHandler(settings.address(), connectionReset)) {
                PersistenceLossEstimator lossEstimator = new PersistenceLossEstimator(directory, () -> null);
                RedisHousekeeper housekeeper = new RedisHousekeeper(
                        settings, connections, () -> redisProcess, List.of(), connectionReset, lossEstimator);
                RedisProbe probe = new RedisProbe(settings, connections, exitHandler, housekeeper, lossEstimator);
                probe.monitor().attach(redisProcess);
                if (!slowLogin) {
                    connection.prepare(redisProcess, System.nanoTime() + TimeUnit.SECONDS.toNanos(30));
                }
                new RedisOperations(settings, connections, probe, exitHandler, connectionReset, connection, connection)
                        .fence(gracePeriod);
            }
            assertThat(server.get()).isTrue();
        }
    }

    /** Serves one connection until the client closes it. */
    private void serve(ServerSocket listener) throws IOException, InterruptedException {
        try (Socket client = listener.accept()) {
            if (slowLogin) {
                // The first read answers a TLS handshake.
                Thread.sleep(3 * DELAY_MILLIS);
            }
            BufferedReader in =
                    new BufferedReader(new InputStreamReader(client.getInputStream(), StandardCharsets.UTF_8));
            for (String header = in.readLine(); header != null; header = in.readLine()) {
                List<String> args = new ArrayList<>();
                for (int remaining = Integer.parseInt(header.substring(1)); remaining > 0; remaining--) {
                    String unusedLength = in.readLine();
                    args.add(in.readLine());
                }
                String command = String.join(" ", args);
                commands.add(command);
                if (hung && commands.contains("INFO replication")) {
                    continue;
                }
                if (command.equals("INFO replication")
                        || command.equals(STOP_WRITES)
                        || (slowLogin && (command.startsWith("AUTH") || command.equals("INFO server")))) {
                    Thread.sleep(DELAY_MILLIS);
                }
                client.getOutputStream().write(response(command).getBytes(StandardCharsets.UTF_8));
            }
        } catch (SocketException | SSLException e) {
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
