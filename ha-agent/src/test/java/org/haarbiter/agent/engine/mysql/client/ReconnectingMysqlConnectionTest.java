package org.haarbiter.agent.engine.mysql.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.time.Deadline;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class ReconnectingMysqlConnectionTest {
    private static final String OK = "\0\0\0\2\0\0\0";

    /** The server, which is this process, sends each packet only after the wait for it has timed out. */
    @Test
    void resumesEachStageOfSlowLogin(@TempDir Path directory) throws Exception {
        MysqlSettings settings = MysqlSettingsSamples.inDirectory(directory);
        try (ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX)
                        .bind(UnixDomainSocketAddress.of(settings.socket()));
                ServerProcess server =
                        ServerProcess.of((int) ProcessHandle.current().pid());
                ReconnectingMysqlConnection connection = new ReconnectingMysqlConnection(settings)) {
            assertTimesOut(connection, server);
            try (SocketChannel client = listener.accept()) {
                for (String payload : List.of(MysqlConnectionFuzzTest.GREETING + "mysql_native_password\0", OK, OK)) {
                    assertTimesOut(connection, server);
                    client.write(StandardCharsets.ISO_8859_1.encode((char) payload.length() + "\0\0\1" + payload));
                }
                connection.open(server, Deadline.after(Duration.ofSeconds(10)));
            }
            listener.configureBlocking(false);
            assertThat(listener.accept()).as("a second connection").isNull();
        }
    }

    private static void assertTimesOut(ReconnectingMysqlConnection connection, ServerProcess server) {
        assertThatExceptionOfType(MysqlException.class)
                .isThrownBy(() -> connection.open(server, Deadline.after(Duration.ofMillis(20))))
                .matches(e -> e.kind() == MysqlException.Kind.TIMEOUT);
    }
}
