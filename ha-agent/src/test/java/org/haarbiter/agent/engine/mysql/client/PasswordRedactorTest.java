package org.haarbiter.agent.engine.mysql.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import org.haarbiter.common.time.Deadline;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** No password in a statement may leak, however the server echoes the statement in its errors. */
class PasswordRedactorTest {
    private static final String PASSWORD = "it's \\ Rotated-2026-" + "x".repeat(60);
    private static final String STATEMENT = "CHANGE REPLICATION SOURCE TO SOURCE_HOST='10.0.0.1', SOURCE_USER='repl',"
            + " SOURCE_PASSWORD=" + SqlLiterals.quote(PASSWORD) + ", SOURCE_AUTO_POSITION=1";
    private static final byte OK = 0;

    @TempDir
    Path directory;

    private ServerSocketChannel listener;
    private SocketChannel server;
    private MysqlConnection session;

    @BeforeEach
    void logIn() throws Exception {
        Path socket = directory.resolve("s");
        listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        listener.bind(UnixDomainSocketAddress.of(socket));
        session = MysqlConnection.connect(socket, "ha_agent", "secret-agent-7Qz");
        server = listener.accept();
        ByteArrayOutputStream greeting = new ByteArrayOutputStream();
        greeting.write(10);
        greeting.writeBytes("9.7.0\0".getBytes(StandardCharsets.UTF_8));
        greeting.writeBytes(new byte[4 + 8 + 1 + 2 + 1 + 2 + 2 + 1 + 10 + 13]);
        greeting.writeBytes("caching_sha2_password\0".getBytes(StandardCharsets.UTF_8));
        writePacket(0, greeting.toByteArray());
        writePacket(2, new byte[] {OK, 0, 0, 2, 0, 0, 0});
        session.login(deadline());
    }

    @AfterEach
    void tearDown() throws IOException {
        session.close();
        server.close();
        listener.close();
    }

    private void writePacket(int sequence, byte[] packet) throws IOException {
        ByteBuffer buffer = ByteBuffer.allocate(packet.length + 4);
        buffer.put((byte) packet.length).put((byte) (packet.length >> 8)).put((byte) 0);
        buffer.put((byte) sequence).put(packet).flip();
        while (buffer.hasRemaining()) {
            server.write(buffer);
        }
    }

    private static Deadline deadline() {
        return Deadline.after(Duration.ofSeconds(10));
    }

    private MysqlException respondWithError(int code, String message) throws Exception {
        session.send(STATEMENT);
        ByteArrayOutputStream packet = new ByteArrayOutputStream();
        packet.write(0xff);
        packet.write(code);
        packet.write(code >> 8);
        packet.writeBytes(("#HY000" + message).getBytes(StandardCharsets.UTF_8));
        writePacket(1, packet.toByteArray());
        return awaitRedactedError(deadline());
    }

    private MysqlException awaitRedactedError(Deadline deadline) {
        MysqlException error = catchThrowableOfType(MysqlException.class, () -> session.await(deadline));
        assertThat(error).isNotNull();
        assertThat(error.toString()).doesNotContain("Rotated", "SOURCE_PASSWORD", "xxxx", "secret-agent-7Qz");
        return error;
    }

    @Test
    void timeoutDoesNotLeakPassword() throws Exception {
        session.send(STATEMENT);
        assertThat(awaitRedactedError(Deadline.now()).kind()).isEqualTo(MysqlException.Kind.TIMEOUT);
    }

    @Test
    void connectionLossDoesNotLeakPassword() throws Exception {
        session.send(STATEMENT);
        server.close();
        assertThat(awaitRedactedError(deadline()).kind()).isEqualTo(MysqlException.Kind.CONNECTION_LOST);
    }

    @Test
    void malformedResponseDoesNotLeakPassword() throws Exception {
        session.send(STATEMENT);
        writePacket(1, new byte[] {OK, (byte) 0xfe});
        assertThat(awaitRedactedError(deadline()).getMessage()).contains("malformed response from the server");
    }

    @Test
    void redactsStatementQuotedInSyntaxError() throws Exception {
        String message = "You have an error in your SQL syntax; check the manual that corresponds to your MySQL server"
                + " version for the right syntax to use near '" + STATEMENT.substring(70) + "' at line 1";
        assertThat(respondWithError(1064, message).getMessage()).startsWith("error 1064: ");
    }

    @Test
    void redactsPasswordQuotedInError() throws Exception {
        assertThat(respondWithError(1470, "String '" + PASSWORD + "' is too long for password")
                        .getMessage())
                .isEqualTo("error 1470: String '***' is too long for password");
        assertThat(respondWithError(1470, "String '" + PASSWORD.substring(0, 70) + "' is too long")
                        .getMessage())
                .isEqualTo("error 1470: String '***' is too long");
        assertThat(respondWithError(3021, "This operation cannot be performed with a running replica")
                        .getMessage())
                .isEqualTo("error 3021: This operation cannot be performed with a running replica");
    }
}
