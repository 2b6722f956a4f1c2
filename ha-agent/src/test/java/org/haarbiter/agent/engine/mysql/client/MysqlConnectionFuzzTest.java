package org.haarbiter.agent.engine.mysql.client;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Proxy;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import org.haarbiter.common.fuzz.Fuzz;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Deadline;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Connectivity checks log in to servers on other hosts, and a compromised server can respond with anything. */
@Tag("full-only")
class MysqlConnectionFuzzTest {
    static final String GREETING = "\n8.4.0\0____abcdefgh\0__!__" + "__\25__________" + "abcdefghijkl\0";
    private static final String OK = "\0\0\0\2\0\0\0";
    private static final String EOF = "\u00fe\0\0\2\0";

    @Test
    void parsesOrRejectsArbitraryResponses() {
        String column = "\3def\0\0\0\1a\0\14?\0\1\0\0\0\u00fd\0\0\0\0\0";
        String hugeLength = "\u00fe\0\0\0p\0\0\0\0";
        List<byte[]> samples = List.of(
                packets(GREETING + "mysql_native_password\0", OK, hugeLength, column, EOF),
                packets(GREETING + "mysql_native_password\0", OK, "\2", column, column, EOF, "\1x" + hugeLength, EOF),
                packets(GREETING + "mysql_native_password\0", OK, "\1", column, EOF, "\1x", EOF),
                packets(GREETING + "caching_sha2_password\0", "\1\3", OK, OK),
                packets(GREETING + "caching_sha2_password\0", "\1\4", "\1-----BEGIN PUBLIC KEY-----", OK, OK),
                packets(GREETING + "other\0", "\u00femysql_native_password\0abcdefghijklmnopqrst\0", OK, OK),
                packets(GREETING + "mysql_native_password\0", "\u00ff\25\4#28000Access denied"),
                packets(GREETING + "mysql_native_password\0", OK, "\u00ff\25\4#42000No"));
        Fuzz.run("mysql", samples, 2 << 20, MysqlConnectionFuzzTest::read);
    }

    @Test
    void driverAcceptsOrRejectsArbitraryLogins() {
        String greeting = "\n8.4.0\0____abcdefgh\0\0\u0082-\2\0\u000b\1\25__________abcdefghijkl\0";
        String login = greeting + "mysql_native_password\0";
        List<byte[]> samples = List.of(
                packets(login, OK),
                packets(greeting + "caching_sha2_password\0", "\1\3", OK),
                packets(greeting + "caching_sha2_password\0", "\1\4", "\1-----BEGIN PUBLIC KEY-----", OK),
                packets(greeting + "other\0", "\u00femysql_native_password\0abcdefghijklmnopqrst\0", OK),
                packets(login, "\u00ff\25\4#28000Access denied"));
        Fuzz.run("mysql-remote", samples, 2 << 20, MysqlConnectionFuzzTest::readRemote);
    }

    private static String readRemote(byte[] input) throws IOException, GeneralSecurityException {
        InputStream in = new ByteArrayInputStream(input) {
            // The driver discards the available bytes before it sends a command.
            @Override
            public synchronized int available() {
                return 0;
            }
        };
        Socket socket = new Socket(Proxy.NO_PROXY) {
            @Override
            public InputStream getInputStream() {
                return in;
            }

            @Override
            public OutputStream getOutputStream() {
                return OutputStream.nullOutputStream();
            }
        };
        try (socket) {
            TcpSessions.logIn(
                    new SourceSocketFactory(
                            socket, new HostPort("127.0.0.1", 1), SourceTlsVerifier.of(ReplicationTls.NONE, false)),
                    new Credentials("repl", "secret"));
            return "accepted";
        } catch (MysqlException e) {
            return e.kind().name().toLowerCase(Locale.ROOT);
        }
    }

    private static byte[] packets(String... contents) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int sequence = 0;
        for (String content : contents) {
            out.write(content.length());
            out.write(0);
            out.write(0);
            out.write(sequence++);
            out.writeBytes(content.getBytes(StandardCharsets.ISO_8859_1));
        }
        return out.toByteArray();
    }

    private static String read(byte[] input) {
        try (MysqlConnection session = MysqlConnection.wrap(new ReplayTransport(input), "repl", "secret")) {
            Deadline deadline = Deadline.after(Duration.ofSeconds(1));
            session.login(deadline);
            session.run("SELECT 1", deadline);
            return "accepted";
        } catch (MysqlException e) {
            return e.kind().name().toLowerCase(Locale.ROOT);
        }
    }

    /** Replays the given bytes and then closes the connection. */
    private static final class ReplayTransport implements MysqlTransport {
        private final byte[] bytes;
        private int position;

        ReplayTransport(byte[] bytes) {
            this.bytes = bytes;
        }

        @Override
        public int read(byte[] buffer, int offset, int length, Deadline deadline) throws EOFException {
            if (position == bytes.length) {
                throw new EOFException("the server ended the connection");
            }
            int count = Math.min(length, bytes.length - position);
            System.arraycopy(bytes, position, buffer, offset, count);
            position += count;
            return count;
        }

        @Override
        public void write(byte[] buffer, int length, Deadline deadline) {
            // Output is discarded.
        }

        @Override
        public int peerPid() {
            return 0;
        }

        @Override
        public void close() {
            // There is nothing to close.
        }
    }
}
