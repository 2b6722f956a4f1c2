package org.haarbiter.agent.engine.mysql.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Queue;
import org.haarbiter.common.time.Deadline;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ResumableQueryTest {
    private static final String OK = "\0\0\0\2\0\0\0";
    private static final String LOCK_WAIT_TIMEOUT = "\u00ff\u00b5\4#HY000Lock wait timeout exceeded";
    private static final String SQL = "SET GLOBAL super_read_only=1";

    private final ScriptedServer server = new ScriptedServer();
    private final MysqlConnection session = MysqlConnection.wrap(server, "agent", "secret");
    private final ResumableQuery query = new ResumableQuery(SQL);

    @BeforeEach
    void sendQueryThatTimesOut() throws MysqlException {
        server.respond(MysqlConnectionFuzzTest.GREETING + "mysql_native_password\0");
        server.respond(OK);
        session.login(Deadline.now());
        server.requests = 0;
        assertTimesOut(query);
    }

    @Test
    void lateSuccessIsReturnedWithoutSendingAgain() throws MysqlException {
        assertTimesOut(query);
        server.respond(OK);
        assertThat(session.run(query, Deadline.now())).hasSize(1);
        assertThat(server.requests).isEqualTo(1);
    }

    @Test
    void lateErrorIsReportedAndNextRunResends() {
        server.respond(LOCK_WAIT_TIMEOUT);
        assertThatExceptionOfType(MysqlException.class)
                .isThrownBy(() -> session.run(query, Deadline.now()))
                .matches(e -> e.code() == MysqlException.LOCK_WAIT_TIMEOUT);
        assertTimesOut(query);
        assertThat(server.requests).isEqualTo(2);
    }

    @Test
    void discardsResponseToEarlierOperation() {
        server.respond(OK);
        assertTimesOut(new ResumableQuery(SQL));
        assertThat(server.requests).isEqualTo(2);
    }

    @Test
    void discardsResponseToInterveningStatement() throws MysqlException {
        server.respond(OK);
        session.drainPending(Deadline.now());
        session.send("DO 0");
        server.respond(OK);
        assertTimesOut(query);
        assertThat(server.requests).isEqualTo(3);
    }

    private void assertTimesOut(ResumableQuery resumable) {
        assertThatExceptionOfType(MysqlException.class)
                .isThrownBy(() -> session.run(resumable, Deadline.now()))
                .matches(e -> e.kind() == MysqlException.Kind.TIMEOUT);
    }

    /** Delivers the queued packets, and times out at once when there are none. */
    private static final class ScriptedServer implements MysqlTransport {
        private final Queue<byte[]> packets = new ArrayDeque<>();
        private int requests;

        void respond(String payload) {
            packets.add(((char) payload.length() + "\0\0\1" + payload).getBytes(StandardCharsets.ISO_8859_1));
        }

        @Override
        public int read(byte[] buffer, int offset, int length, Deadline deadline) {
            byte[] packet = packets.isEmpty() ? new byte[0] : packets.remove();
            System.arraycopy(packet, 0, buffer, offset, packet.length);
            return packet.length;
        }

        @Override
        public void write(byte[] buffer, int length, Deadline deadline) {
            requests++;
        }

        @Override
        public int peerPid() {
            return 0;
        }

        @Override
        public void close() {}
    }
}
