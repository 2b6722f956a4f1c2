package org.haarbiter.agent.engine.mysql.client;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.haarbiter.agent.process.UnixSocket;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One session with the server. A statement that times out stays pending, and its response can be awaited again.
 * Not thread-safe.
 *
 * <p>Logs in only on the local server's Unix socket; TCP logins use Connector/J. Measured with Connector/J 26.10 over
 * junixsocket, against MariaDB 10.11 and with the agent's JVM flags:
 *
 * <ul>
 *   <li>The driver closes the connection when a read times out. Probes and fencing must keep waiting for the same
 *       statement, and a server at its connection limit may not accept a new connection.
 *   <li>The first login and query take 380 ms of CPU time instead of 50 ms, which would delay fencing after the agent's
 *       exit. Later ones take 4.1 ms instead of 0.7 ms.
 *   <li>The two libraries load 870 classes and 12 MB of resident memory, compared with 150 classes and 2 MB.
 * </ul>
 */
public final class MysqlConnection implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlConnection.class);

    private static final int LONG_PASSWORD = 0x1;
    private static final int LONG_FLAG = 0x4;
    private static final int PROTOCOL_41 = 0x200;
    private static final int TRANSACTIONS = 0x2000;
    private static final int SECURE_CONNECTION = 0x8000;
    private static final int MULTI_STATEMENTS = 0x10000;
    private static final int MULTI_RESULTS = 0x20000;
    private static final int PLUGIN_AUTH = 0x80000;
    private static final int CAPABILITIES = LONG_PASSWORD
            | LONG_FLAG
            | PROTOCOL_41
            | TRANSACTIONS
            | SECURE_CONNECTION
            | MULTI_STATEMENTS
            | MULTI_RESULTS
            | PLUGIN_AUTH;
    private static final int UTF8MB4 = 45;
    private static final int MORE_RESULTS = 0x8;
    private static final int MAX_PACKET_BYTES = 0xffffff;
    private static final byte COM_QUERY = 3;
    private static final byte COM_QUIT = 1;
    private static final byte COM_BINLOG_DUMP = 0x12;

    /** The offset of the first event in a binary log. */
    public static final int FIRST_EVENT_OFFSET = 4;

    /** The client error code for an unsupported authentication plugin. */
    public static final int UNKNOWN_PLUGIN = 2059;

    /**
     * The write timeout. Writes do not block, because the data fits into the socket buffer unless the server has
     * stopped reading.
     */
    private static final Duration WRITE_TIMEOUT = Duration.ofMillis(20);

    private enum Stage {
        GREETING,
        AUTHENTICATING,
        READY
    }

    private enum ResultState {
        HEADER,
        COLUMNS,
        COLUMNS_END,
        ROWS
    }

    private final MysqlTransport transport;
    private final String user;
    private final String password;
    private final byte[] chunk = new byte[16 * 1024];
    private byte[] buffer = new byte[16 * 1024];
    private int bufferStart;
    private int bufferEnd;
    private int sequence;

    /** What remains to be discarded of a truncated row's current packet. */
    private int bytesToSkip;

    /** True if the next packet continues a truncated row. */
    private boolean rowContinues;

    private Stage stage = Stage.GREETING;
    private String serverVersion = "";
    private long connectionId;
    private String plugin = "";
    private byte[] nonce = {};

    private volatile boolean pending = true;

    /** The query that was sent last; null if the last statements were not resumable. */
    private @Nullable ResumableQuery lastQuery;

    /** The passwords in the pending statements, to redact from messages. The statements themselves are not kept. */
    private List<String> secrets = List.of();

    private final SqlChangeLog changeLog = new SqlChangeLog();

    private ResultState resultState = ResultState.HEADER;
    private int columnsLeft;
    private QueryResult rows = new QueryResult();
    private List<QueryResult> results = new ArrayList<>();

    private MysqlConnection(MysqlTransport transport, String user, String password) {
        this.transport = transport;
        this.user = user;
        this.password = password;
    }

    /** Connects without blocking; call {@link #login} next. */
    public static MysqlConnection connect(Path path, String user, String password) throws IOException {
        return wrap(new MysqlTransport.Local(UnixSocket.connect(path)), user, password);
    }

    /** A session over an existing connection, which is closed with the session. */
    static MysqlConnection wrap(MysqlTransport transport, String user, String password) {
        return new MysqlConnection(transport, user, password);
    }

    /** A session over a connection that has already logged in, which is closed with the session. */
    static MysqlConnection ofLoggedIn(MysqlTransport transport, String serverVersion, long connectionId) {
        MysqlConnection session = new MysqlConnection(transport, "", "");
        session.serverVersion = serverVersion;
        session.connectionId = connectionId;
        session.stage = Stage.READY;
        session.pending = false;
        return session;
    }

    public int peerPid() throws IOException {
        return transport.peerPid();
    }

    /** The version that the server reports; empty before its greeting. */
    public String serverVersion() {
        return serverVersion;
    }

    /** The server's ID of this session. */
    public long connectionId() {
        return connectionId;
    }

    public boolean isReady() {
        return stage == Stage.READY;
    }

    /** True if a response is pending. */
    public boolean isPending() {
        return pending;
    }

    /** Logs in. After a TIMEOUT, another call resumes the login. */
    public void login(Deadline deadline) throws MysqlException {
        while (stage != Stage.READY) {
            byte[] packet = readPacket(deadline);
            try {
                handleLoginPacket(packet);
            } catch (IndexOutOfBoundsException | IllegalArgumentException e) {
                throw malformedResponse(e);
            }
        }
    }

    private void handleLoginPacket(byte[] packet) throws MysqlException {
        int header = packet.length == 0 ? -1 : packet[0] & 0xff;
        if (header == 0xff) {
            throw parseError(packet);
        } else if (stage == Stage.GREETING) {
            handleGreeting(packet);
        } else if (header == 0x00) {
            stage = Stage.READY;
            pending = false;
        } else {
            authenticate(header, packet);
        }
    }

    /** The exception for a malformed response: the peer may be another program, or malicious. */
    private static MysqlException malformedResponse(RuntimeException e) {
        return MysqlException.connectionLost("malformed response from the server: " + ErrorText.of(e));
    }

    private void handleGreeting(byte[] packet) throws MysqlException {
        if (packet[0] != 10) {
            throw MysqlException.connectionLost("the server uses protocol version " + packet[0] + " (must be 10)");
        }
        int offset = 1;
        while (packet[offset] != 0) {
            offset++;
        }
        serverVersion = new String(packet, 1, offset - 1, StandardCharsets.UTF_8);
        offset++;
        connectionId = readInt(packet, offset, 4);
        nonce = new byte[20];
        System.arraycopy(packet, offset + 4, nonce, 0, 8);
        // Connection ID 4, nonce 8, filler 1, capabilities 2, charset 1, status 2, capabilities 2, nonce length 1,
        // filler 10.
        int nonceTailOffset = offset + 4 + 8 + 1 + 2 + 1 + 2 + 2 + 1 + 10;
        System.arraycopy(packet, nonceTailOffset, nonce, 8, 12);
        plugin = readString(packet, nonceTailOffset + 13);
        if (!AuthPlugins.isSupported(plugin)) {
            // The server then requests a switch to the account's plugin.
            plugin = "mysql_native_password";
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        writeInt(out, CAPABILITIES, 4);
        writeInt(out, MAX_PACKET_BYTES, 4);
        writeInt(out, UTF8MB4, 1);
        writeInt(out, 0, 23);
        byte[] response = AuthPlugins.authResponse(plugin, nonce, password);
        out.writeBytes(user.getBytes(StandardCharsets.UTF_8));
        out.write(0);
        out.write(response.length);
        out.writeBytes(response);
        out.writeBytes(plugin.getBytes(StandardCharsets.UTF_8));
        out.write(0);
        write(out.toByteArray());
        stage = Stage.AUTHENTICATING;
    }

    private void authenticate(int header, byte[] packet) throws MysqlException {
        if (header == 0xfe) {
            plugin = readString(packet, 1);
            if (!AuthPlugins.isSupported(plugin)) {
                throw MysqlException.rejected(
                        UNKNOWN_PLUGIN,
                        "account " + user + " uses the authentication plugin " + plugin
                                + " (must be caching_sha2_password, mysql_native_password or socket authentication)");
            }
            int offset = Math.min(packet.length, 2 + plugin.length());
            nonce = Arrays.copyOfRange(packet, offset, Math.min(packet.length, offset + 20));
            write(AuthPlugins.authResponse(plugin, nonce, password));
        } else if (header == 0x01 && packet.length == 2 && packet[1] == 4) {
            write(AuthPlugins.cleartext(password));
        } else if (header == 0x01 && packet.length > 2) {
            throw MysqlException.connectionLost("the server sent an unrequested public key");
        } else if (header != 0x01) {
            throw MysqlException.connectionLost("the server sent unexpected packet type " + header + " during login");
        }
    }

    /** Sends statements, separated by semicolons, without waiting. {@link #await} returns their results. */
    public void send(String sql) throws MysqlException {
        if (pending) {
            throw new IllegalStateException("an earlier statement is still outstanding");
        }
        byte[] text = sql.getBytes(StandardCharsets.UTF_8);
        byte[] packet = new byte[text.length + 1];
        packet[0] = COM_QUERY;
        System.arraycopy(text, 0, packet, 1, text.length);
        pending = true;
        lastQuery = null;
        resultState = ResultState.HEADER;
        results = new ArrayList<>();
        sequence = 0;
        write(packet);
        // After the write, so that the server works meanwhile.
        secrets = PasswordRedactor.findPasswords(sql);
        changeLog.onSent(sql);
    }

    /**
     * Requests the binary log, as a replica does. Only {@link #awaitBinlogEvent} and {@link #close} may follow.
     *
     * @param serverId unsigned; the server disconnects any other replica with this ID
     * @param file empty for the oldest
     */
    public void requestBinlogDump(int serverId, String file, long offset) throws MysqlException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(COM_BINLOG_DUMP);
        // The protocol has no larger offsets.
        writeInt(out, (int) Math.min(offset, 0xffffffffL), 4);
        // No flags.
        writeInt(out, 0, 2);
        writeInt(out, serverId, 4);
        out.writeBytes(file.getBytes(StandardCharsets.UTF_8));
        pending = true;
        sequence = 0;
        write(out.toByteArray());
    }

    /** Waits until the server has accepted a {@link #requestBinlogDump}, and discards the first event. */
    public void awaitBinlogEvent(Deadline deadline) throws MysqlException {
        byte[] packet = readPacket(deadline);
        if (packet.length >= 9 && (packet[0] & 0xff) == 0xff) {
            throw parseError(packet);
        }
    }

    /** Waits for the results: one for each statement sent, empty for those without rows. */
    public List<QueryResult> await(Deadline deadline) throws MysqlException {
        while (pending) {
            byte[] packet = readPacket(deadline);
            try {
                handleResultPacket(packet);
            } catch (IndexOutOfBoundsException | IllegalArgumentException e) {
                throw malformedResponse(e);
            }
        }
        return results;
    }

    /** Waits for any pending response, then sends the statements and waits for their results. */
    public List<QueryResult> run(String sql, Deadline deadline) throws MysqlException {
        drainPending(deadline);
        send(sql);
        return await(deadline);
    }

    /** The same for a typed query. */
    public <T> T run(Query<T> query, Deadline deadline) throws MysqlException {
        return query.parse(run(query.sql(), deadline));
    }

    /** As {@link #run(String, Deadline)}, but resumes the wait if this query's own response is outstanding. */
    public List<QueryResult> run(ResumableQuery query, Deadline deadline) throws MysqlException {
        if (!pending || lastQuery != query) {
            drainPending(deadline);
            send(query.sql());
            lastQuery = query;
        }
        return await(deadline);
    }

    /** Waits for any pending response, and discards its result or error. */
    public void drainPending(Deadline deadline) throws MysqlException {
        if (!pending) {
            return;
        }
        try {
            await(deadline);
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.REJECTED) {
                throw e;
            }
        }
    }

    private void handleResultPacket(byte[] packet) throws MysqlException {
        int header = packet.length == 0 ? -1 : packet[0] & 0xff;
        if (header == 0xff) {
            pending = false;
            changeLog.onRejected();
            throw parseError(packet);
        }
        boolean eof = header == 0xfe && packet.length < 9;
        switch (resultState) {
            case HEADER -> {
                rows = new QueryResult();
                if (header == 0x00) {
                    int offset = skipLength(packet, skipLength(packet, 1));
                    finishResult((int) readInt(packet, offset, 2));
                } else {
                    columnsLeft = (int) readLength(packet, 0);
                    resultState = ResultState.COLUMNS;
                }
            }
            case COLUMNS -> {
                rows.addColumn(columnName(packet));
                columnsLeft--;
                if (columnsLeft == 0) {
                    resultState = ResultState.COLUMNS_END;
                }
            }
            case COLUMNS_END -> resultState = ResultState.ROWS;
            case ROWS -> {
                if (eof) {
                    finishResult((int) readInt(packet, 3, 2));
                } else {
                    rows.addRow(parseRow(packet));
                }
            }
        }
    }

    private void finishResult(int status) {
        results.add(rows);
        resultState = ResultState.HEADER;
        if ((status & MORE_RESULTS) == 0) {
            pending = false;
        }
    }

    private static String columnName(byte[] packet) {
        int offset = 0;
        // The catalog, schema, table and original table precede the name.
        for (int i = 0; i < 4; i++) {
            offset = skipLength(packet, offset) + (int) readLength(packet, offset);
        }
        return new String(packet, skipLength(packet, offset), (int) readLength(packet, offset), StandardCharsets.UTF_8);
    }

    private List<@Nullable String> parseRow(byte[] packet) {
        List<@Nullable String> values = new ArrayList<>();
        int offset = 0;
        while (offset < packet.length) {
            if ((packet[offset] & 0xff) == 0xfb) {
                values.add(null);
                offset++;
            } else {
                int size = (int) readLength(packet, offset);
                offset = skipLength(packet, offset);
                int kept = packet.length == maxKeptBytes() ? Math.min(size, packet.length - offset) : size;
                String value = new String(packet, offset, kept, StandardCharsets.UTF_8);
                values.add(kept < size ? value + QueryResult.TRUNCATED : value);
                offset += size;
            }
        }
        return values;
    }

    private MysqlException parseError(byte[] packet) {
        int code = (int) readInt(packet, 1, 2);
        int offset = packet.length > 3 && packet[3] == '#' ? 9 : 3;
        String message = new String(packet, offset, packet.length - offset, StandardCharsets.UTF_8);
        return MysqlException.rejected(code, PasswordRedactor.redactMessage(code, message, secrets));
    }

    private int maxKeptBytes() {
        return lastQuery != null && resultState == ResultState.ROWS ? lastQuery.maxRowBytes() : Integer.MAX_VALUE;
    }

    /** Removes the next packet from the buffer, up to {@link #maxKeptBytes}; null if that has not arrived yet. */
    private byte @Nullable [] takePacket() throws MysqlException {
        int skipped = Math.min(bytesToSkip, bufferEnd - bufferStart);
        bufferStart += skipped;
        bytesToSkip -= skipped;
        if (bufferEnd - bufferStart < 4) {
            return null;
        }
        int size = (int) readInt(buffer, bufferStart, 3);
        int kept = rowContinues ? 0 : Math.min(size, maxKeptBytes());
        if (kept >= MAX_PACKET_BYTES) {
            throw MysqlException.connectionLost("the server sent a packet larger than 16 MB");
        }
        if (bufferEnd - bufferStart < 4 + kept) {
            return null;
        }
        sequence = (buffer[bufferStart + 3] & 0xff) + 1;
        byte[] packet = rowContinues ? null : Arrays.copyOfRange(buffer, bufferStart + 4, bufferStart + 4 + kept);
        bufferStart += 4 + kept;
        bytesToSkip = size - kept;
        rowContinues = size == MAX_PACKET_BYTES;
        return packet == null ? takePacket() : packet;
    }

    /** Waits for the next packet. On TIMEOUT, a partial packet stays buffered. */
    private byte[] readPacket(Deadline deadline) throws MysqlException {
        while (true) {
            byte[] packet = takePacket();
            if (packet != null) {
                return packet;
            }
            int count;
            try {
                count = transport.read(chunk, 0, chunk.length, deadline);
            } catch (IOException e) {
                throw MysqlException.connectionLost(ErrorText.of(e));
            }
            if (count == 0) {
                if (deadline.hasPassed()) {
                    throw MysqlException.timeout();
                }
                continue;
            }
            appendToBuffer(count);
        }
    }

    private void appendToBuffer(int count) {
        if (bufferEnd + count > buffer.length) {
            byte[] next = buffer.length >= bufferEnd - bufferStart + count
                    ? buffer
                    : new byte[Math.max(buffer.length * 2, bufferEnd - bufferStart + count)];
            System.arraycopy(buffer, bufferStart, next, 0, bufferEnd - bufferStart);
            bufferEnd -= bufferStart;
            bufferStart = 0;
            buffer = next;
        }
        System.arraycopy(chunk, 0, buffer, bufferEnd, count);
        bufferEnd += count;
    }

    private void write(byte[] payload) throws MysqlException {
        byte[] packet = new byte[payload.length + 4];
        packet[0] = (byte) payload.length;
        packet[1] = (byte) (payload.length >> 8);
        packet[2] = (byte) (payload.length >> 16);
        packet[3] = (byte) sequence;
        System.arraycopy(payload, 0, packet, 4, payload.length);
        try {
            transport.write(packet, packet.length, Deadline.after(WRITE_TIMEOUT));
        } catch (IOException e) {
            throw MysqlException.connectionLost(ErrorText.of(e));
        }
    }

    private static void writeInt(ByteArrayOutputStream out, int value, int bytes) {
        for (int i = 0; i < bytes; i++) {
            out.write(i < 4 ? value >> (8 * i) : 0);
        }
    }

    private static long readInt(byte[] data, int offset, int bytes) {
        long value = 0;
        for (int i = bytes - 1; i >= 0; i--) {
            value = value << 8 | (data[offset + i] & 0xff);
        }
        return value;
    }

    private static long readLength(byte[] data, int offset) {
        int first = data[offset] & 0xff;
        return switch (first) {
            case 0xfc -> readInt(data, offset + 1, 2);
            case 0xfd -> readInt(data, offset + 1, 3);
            case 0xfe -> readInt(data, offset + 1, 8);
            default -> first;
        };
    }

    private static int skipLength(byte[] data, int offset) {
        return offset
                + switch (data[offset] & 0xff) {
                    case 0xfc -> 3;
                    case 0xfd -> 4;
                    case 0xfe -> 9;
                    default -> 1;
                };
    }

    private static String readString(byte[] data, int offset) {
        int eof = offset;
        while (eof < data.length && data[eof] != 0) {
            eof++;
        }
        return offset >= data.length ? "" : new String(data, offset, eof - offset, StandardCharsets.UTF_8);
    }

    /** Ends an idle session with {@code COM_QUIT}, so that the server does not count it in {@code Aborted_clients}. */
    @Override
    public void close() {
        if (!pending) {
            pending = true;
            sequence = 0;
            try {
                write(new byte[] {COM_QUIT});
            } catch (MysqlException e) {
                LOG.debug("the session had already ended", e);
            }
        }
        transport.close();
    }
}
