package org.haarbiter.agent.engine.redis;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.common.fuzz.Fuzz;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Connectivity checks log in to servers on other hosts, and a compromised server can respond with anything. */
@Tag("full-only")
class RedisReplyFuzzTest {
    private static final List<String[]> COMMANDS = List.of(
            new String[] {"AUTH", "repl", "secret"},
            new String[] {"PING"},
            new String[] {"REPLCONF", "capa", "eof"},
            new String[] {"INFO", "server"});

    private static final RedisConnections CONNECTIONS = new RedisConnections(new RedisSettings(
            new HostPort("127.0.0.1", 6379),
            null,
            null,
            new Credentials("agent", "secret"),
            "agent.yaml",
            null,
            Map.of(),
            null,
            new ServerTimeouts(1_000, 1_000, 1_000, 100),
            Path.of("state"),
            false,
            ServerCommands.NONE,
            SentinelAccess.DEFAULT));

    @Test
    void anyReplyIsParsedOrRejected() {
        List<byte[]> samples = Stream.of(
                        "+OK\r\n+PONG\r\n$32\r\n# Server\r\nredis_version:7.2.4\r\n\r\n\r\n",
                        "-NOAUTH Authentication required.\r\n-NOAUTH x\r\n-DENIED\r\n",
                        ":12\r\n$-1\r\n*2\r\n$1\r\na\r\n*-1\r\n",
                        "%1\r\n+a\r\n#t\r\n~1\r\n,1.5\r\n_\r\n=5\r\ntxt:a\r\n",
                        // Without size and depth limits, these exhaust the heap or the stack.
                        "$2000000000\r\n",
                        "*1000000000\r\n",
                        "*1\r\n".repeat(10_000))
                .map(text -> text.getBytes(StandardCharsets.US_ASCII))
                .toList();
        Fuzz.run("redis", samples, 2 << 20, RedisReplyFuzzTest::read);
    }

    private static String read(byte[] input) throws IOException {
        long deadline = System.nanoTime() + 10_000_000_000L;
        try (RedisConnection connection = new RedisConnection(
                CONNECTIONS, new ResumableSocket(new CannedSocket(input), new ReplySizeLimit(), deadline))) {
            List<Object> _ = connection.exchange(deadline, COMMANDS);
            return "accepted";
        } catch (RedisException e) {
            return String.valueOf(e.getMessage());
        }
    }

    /** Replays the given bytes and then closes the connection. */
    private static final class CannedSocket extends Socket {
        private final InputStream responses;

        CannedSocket(byte[] responses) {
            this.responses = new ByteArrayInputStream(responses);
        }

        @Override
        public InputStream getInputStream() {
            return responses;
        }

        @Override
        public OutputStream getOutputStream() {
            return OutputStream.nullOutputStream();
        }

        @Override
        public void setSoTimeout(int millis) {
            // Reads never block.
        }

        @Override
        public boolean isBound() {
            return true;
        }

        @Override
        public boolean isConnected() {
            return true;
        }
    }
}
