package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.disk.OriginalSettings;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The failures that need no server. {@code RedisPreparerIT} uses real Sentinels. */
@Timeout(60)
class SentinelHandoverTest {
    @TempDir
    private Path directory = Path.of("");

    @Test
    void reportsASentinelThatWasNotRestored() throws Exception {
        requireRestored("*0");
        assertThatThrownBy(() -> requireRestored("-ERR No such master with that name"))
                .hasMessageContainingAll("'cache' was not handed back", "original-settings");
    }

    @Test
    void explainsHowToDiscardALostSentinel() {
        assertThatThrownBy(() -> withSavedSentinel(1, "SAVED").remove(System.nanoTime() + TimeUnit.SECONDS.toNanos(30)))
                .hasMessageContainingAll("Cannot reach", "hactl release");
    }

    private void requireRestored(String reply) throws Exception {
        try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            FutureTask<Socket> sentinel = new FutureTask<>(() -> {
                Socket client = listener.accept();
                BufferedReader in =
                        new BufferedReader(new InputStreamReader(client.getInputStream(), StandardCharsets.UTF_8));
                for (String line = in.readLine(); !line.equals("cache"); line = in.readLine()) {
                    if (line.equals("MYID")) {
                        client.getOutputStream().write("+id\r\n".getBytes(StandardCharsets.UTF_8));
                    }
                }
                client.getOutputStream().write((reply + "\r\n").getBytes(StandardCharsets.UTF_8));
                return client;
            });
            new Thread(sentinel, "fake-sentinel").start();
            try {
                withSavedSentinel(listener.getLocalPort(), "REMOVED").requireRestored();
            } finally {
                sentinel.get().close();
            }
        }
    }

    private SentinelHandover withSavedSentinel(int port, String progress) throws EngineException {
        OriginalSettings originals = new OriginalSettings(directory);
        originals.delete();
        originals.recordIfAbsent(
                new SentinelMonitor(new HostPort("127.0.0.1", port), "cache", Map.of("quorum", "2")).toStored());
        originals.put("sentinel-handover", progress);
        RedisSettings settings = new RedisSettings(
                new HostPort("127.0.0.1", 1),
                null,
                null,
                new Credentials("agent", "secret"),
                "agent.yaml",
                null,
                Map.of(),
                null,
                new ServerTimeouts(1_000, 1_000, 1_000, 100),
                directory,
                false,
                ServerCommands.NONE,
                SentinelAccess.DEFAULT);
        return new SentinelHandover(settings, new RedisConnections(settings), originals);
    }
}
