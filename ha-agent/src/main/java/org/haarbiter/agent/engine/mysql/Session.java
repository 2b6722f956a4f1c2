package org.haarbiter.agent.engine.mysql;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.haarbiter.agent.process.UnixSocket;
import org.jspecify.annotations.Nullable;

/**
 * One session with the server. A statement whose answer doesn't come in time stays outstanding: the same answer can be
 * awaited again. Deadlines are by {@link System#nanoTime}. One thread at a time, but {@link #shutdown} from any.
 */
final class Session implements AutoCloseable {
    private static final int LONG_PASSWORD = 0x1;
    private static final int LONG_FLAG = 0x4;
    private static final int PROTOCOL_41 = 0x200;
    private static final int TLS = 0x800;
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
    private static final int LONGEST_PACKET = 0xffffff;
    private static final byte COM_QUIT = 1;
    private static final byte COM_QUERY = 3;
    private static final byte COM_BINLOG_DUMP = 0x12;

    /** Where the first event of a binary log stands. */
    private static final int FIRST_EVENT = 4;

    /** The byte by which {@code caching_sha2_password} asks for the server's public key. */
    private static final byte PUBLIC_KEY = 2;

    /** The clients' error number for an account whose authentication plugin isn't known here. */
    static final int UNKNOWN_PLUGIN = 2059;

    /** The time limit of a write. Writes don't wait: the data fits into the socket's buffer, unless the server reads nothing at all. */
    private static final long WRITE_NANOS = 20_000_000;

    private enum Stage {
        GREETING,
        AUTHENTICATING,
        READY
    }

    private enum Expected {
        HEAD,
        COLUMNS,
        COLUMNS_END,
        ROWS
    }

    private final Wire socket;
    private String user;
    private String password;
    private final byte[] chunk = new byte[16 * 1024];
    private byte[] held = new byte[16 * 1024];
    private int heldFrom;
    private int heldTo;
    private long answered;
    private int sequence;
    private Stage stage = Stage.GREETING;
    private String serverVersion = "";
    private long connectionId;
    private String plugin = "";
    private byte[] nonce = {};

    /** The reason why the account is withheld from the other end; null if it isn't withheld. */
    private @Nullable String distrust;

    private volatile boolean outstanding = true;

    /** The query that was sent last; null if the last statements were not resumable. */
    private @Nullable ResumableQuery sent;

    /** The passwords in the statements under way, which must appear in no message. The statements themselves aren't kept. */
    private List<String> secrets = List.of();

    private final ChangeLog changeLog = new ChangeLog();

    private Expected expected = Expected.HEAD;
    private int columnsLeft;
    private Rows rows = new Rows();
    private List<Rows> results = new ArrayList<>();

    private Session(Wire socket, String user, String password) {
        this.socket = socket;
        this.user = user;
        this.password = password;
    }

    /** Connects, without waiting; {@link #login} comes next. */
    static Session connect(Path path, String user, String password) throws IOException {
        return over(new Wire.Local(UnixSocket.connect(path)), user, password);
    }

    /** A session over an existing connection, which is closed with the session. */
    static Session over(Wire connection, String user, String password) {
        return new Session(connection, user, password);
    }

    int peerPid() throws IOException {
        return socket.peerPid();
    }

    /** The version that the server reports; empty before its greeting. */
    String serverVersion() {
        return serverVersion;
    }

    /** The session's number on the server. */
    long connectionId() {
        return connectionId;
    }

    boolean ready() {
        return stage == Stage.READY;
    }

    /** An answer is still to come. */
    boolean outstanding() {
        return outstanding;
    }

    /** Logs in. After NO_ANSWER it can be called again, and carries on. */
    void login(long deadlineNanos) throws SqlProblem {
        try {
            while (stage != Stage.READY) {
                byte[] packet = packet(deadlineNanos);
                try {
                    logIn(packet, deadlineNanos);
                } catch (IndexOutOfBoundsException | IllegalArgumentException e) {
                    throw unreadable(e);
                }
            }
        } catch (SqlProblem e) {
            checkTrust();
            throw e;
        }
        checkTrust();
    }

    private void checkTrust() throws SqlProblem {
        if (distrust != null) {
            throw SqlProblem.distrusted(distrust);
        }
    }

    private void logIn(byte[] packet, long deadlineNanos) throws SqlProblem {
        int head = packet.length == 0 ? -1 : packet[0] & 0xff;
        if (head == 0xff) {
            throw refusal(packet);
        } else if (stage == Stage.GREETING) {
            greet(packet, deadlineNanos);
        } else if (head == 0x00) {
            stage = Stage.READY;
            outstanding = false;
        } else {
            authenticate(head, packet);
        }
    }

    /** The problem for an unreadable answer: another program may listen there, or a malicious one. */
    private static SqlProblem unreadable(RuntimeException e) {
        return SqlProblem.lost("the server's answer can't be read: " + e);
    }

    private void greet(byte[] packet, long deadlineNanos) throws SqlProblem {
        if (packet[0] != 10) {
            throw SqlProblem.lost("the server greets with protocol " + packet[0] + " (must be 10)");
        }
        int at = 1;
        while (packet[at] != 0) {
            at++;
        }
        serverVersion = new String(packet, 1, at - 1, StandardCharsets.UTF_8);
        at++;
        connectionId = number(packet, at, 4);
        nonce = new byte[20];
        System.arraycopy(packet, at + 4, nonce, 0, 8);
        // Number 4, nonce 8, filler 1, capabilities 2, charset 1, status 2, capabilities 2, nonce length 1, filler 10.
        int second = at + 4 + 8 + 1 + 2 + 1 + 2 + 2 + 1 + 10;
        System.arraycopy(packet, second, nonce, 8, 12);
        plugin = string(packet, second + 13);
        if (!Login.knows(plugin)) {
            // The account's own plugin is asked for in a moment.
            plugin = "mysql_native_password";
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        boolean tls = socket.wantsTls() && (number(packet, at + 4 + 8 + 1, 2) & TLS) != 0;
        put(out, tls ? CAPABILITIES | TLS : CAPABILITIES, 4);
        put(out, LONGEST_PACKET, 4);
        put(out, UTF8MB4, 1);
        put(out, 0, 23);
        if (tls) {
            // As far as that it asks for encryption; then it begins again.
            write(out.toByteArray());
            sequence++;
            try {
                socket.encrypt(deadlineNanos);
            } catch (IOException e) {
                throw SqlProblem.lost("TLS: " + e.getMessage());
            }
        }
        distrust = socket.distrust();
        if (distrust != null) {
            // Nobody, without a password, is refused in a friendly way. Whoever hangs up 100 times is blocked with all
            // of his host.
            user = "";
            password = "";
        }
        byte[] answer = answer();
        out.writeBytes(user.getBytes(StandardCharsets.UTF_8));
        out.write(0);
        out.write(answer.length);
        out.writeBytes(answer);
        out.writeBytes(plugin.getBytes(StandardCharsets.UTF_8));
        out.write(0);
        write(out.toByteArray());
        stage = Stage.AUTHENTICATING;
    }

    private void authenticate(int head, byte[] packet) throws SqlProblem {
        if (head == 0xfe) {
            plugin = string(packet, 1);
            if (!Login.knows(plugin)) {
                throw SqlProblem.refused(
                        UNKNOWN_PLUGIN,
                        "account " + user + " uses the authentication plugin " + plugin
                                + " (must be caching_sha2_password, mysql_native_password or the Unix socket's)");
            }
            int at = Math.min(packet.length, 2 + plugin.length());
            nonce = Arrays.copyOfRange(packet, at, Math.min(packet.length, at + 20));
            write(answer());
        } else if (head == 0x01 && packet.length == 2 && packet[1] == 4) {
            checkHidden(true);
            write(socket.secret() ? Login.clear(password) : new byte[] {PUBLIC_KEY});
        } else if (head == 0x01 && packet.length > 2) {
            if (socket.secret()) {
                throw SqlProblem.lost("the server sent a public key that nobody asked for");
            }
            // Whose key it is can't be known: only for who may be told anyhow.
            checkHidden(true);
            write(Login.encrypted(string(packet, 1), nonce, password));
        } else if (head != 0x01) {
            throw SqlProblem.lost("the server sent " + head + " while the agent logged in");
        }
    }

    private byte[] answer() throws SqlProblem {
        if (Login.tellsPassword(plugin)) {
            checkHidden(socket.secret());
        }
        return Login.answer(plugin, nonce, password);
    }

    /** Throws if the password itself, which is about to be sent, could be overheard or mustn't be told to this server. */
    private void checkHidden(boolean hidden) throws SqlProblem {
        if (!password.isEmpty() && !(hidden && socket.tellsPassword())) {
            throw SqlProblem.refused(
                    UNKNOWN_PLUGIN, "account " + user + " would tell its password to whoever listens (" + plugin + ")");
        }
    }

    /** Ends the session properly, so that the server doesn't log a broken connection. */
    void quit() throws SqlProblem {
        sequence = 0;
        write(new byte[] {COM_QUIT});
    }

    /**
     * Asks for the oldest binary log from its beginning, as a replica does. Nothing of it is read: only {@link #close} may follow.
     *
     * @param serverId unsigned; the server ends what it sends to another replica of that id
     */
    void askForOldestLog(int serverId) throws SqlProblem {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(COM_BINLOG_DUMP);
        put(out, FIRST_EVENT, 4);
        // No flags, and no file's name.
        put(out, 0, 2);
        put(out, serverId, 4);
        outstanding = true;
        sequence = 0;
        write(out.toByteArray());
    }

    /** Sends statements, separated by semicolons, and returns without their results: {@link #await} has them. */
    void send(String sql) throws SqlProblem {
        if (outstanding) {
            throw new IllegalStateException("an earlier statement is still outstanding");
        }
        byte[] text = sql.getBytes(StandardCharsets.UTF_8);
        byte[] packet = new byte[text.length + 1];
        packet[0] = COM_QUERY;
        System.arraycopy(text, 0, packet, 1, text.length);
        outstanding = true;
        sent = null;
        answered = 0;

        secrets = Secrets.in(sql);
        expected = Expected.HEAD;
        results = new ArrayList<>();
        sequence = 0;
        write(packet);
        // After the write, so that the server works while the line is logged.
        changeLog.sent(sql);
    }

    /** The results of what was sent: one for each statement, empty for those without rows. */
    List<Rows> await(long deadlineNanos) throws SqlProblem {
        while (outstanding) {
            byte[] packet = packet(deadlineNanos);
            try {
                take(packet);
            } catch (IndexOutOfBoundsException | IllegalArgumentException e) {
                throw unreadable(e);
            }
        }
        return results;
    }

    /** Waits out what is outstanding, then sends and awaits. */
    List<Rows> run(String sql, long deadlineNanos) throws SqlProblem {
        settle(deadlineNanos);
        send(sql);
        return await(deadlineNanos);
    }

    /** As {@link #run(String, long)}, but resumes the wait if this query's own response is outstanding. */
    List<Rows> run(ResumableQuery query, long deadlineNanos) throws SqlProblem {
        if (!outstanding || sent != query) {
            settle(deadlineNanos);
            send(query.sql());
            sent = query;
        }
        return await(deadlineNanos);
    }

    /** Waits out what is outstanding; how it ended doesn't matter. */
    void settle(long deadlineNanos) throws SqlProblem {
        if (!outstanding) {
            return;
        }
        try {
            await(deadlineNanos);
        } catch (SqlProblem e) {
            if (e.kind() != SqlProblem.Kind.REFUSED) {
                throw e;
            }
        }
    }

    private void take(byte[] packet) throws SqlProblem {
        int head = packet.length == 0 ? -1 : packet[0] & 0xff;
        if (head == 0xff) {
            outstanding = false;
            changeLog.rejected();
            throw refusal(packet);
        }
        boolean end = head == 0xfe && packet.length < 9;
        switch (expected) {
            case HEAD -> {
                rows = new Rows();
                if (head == 0x00) {
                    int at = skipLength(packet, skipLength(packet, 1));
                    finish((int) number(packet, at, 2));
                } else {
                    columnsLeft = (int) length(packet, 0);
                    expected = Expected.COLUMNS;
                }
            }
            case COLUMNS -> {
                rows.column(columnName(packet));
                columnsLeft--;
                if (columnsLeft == 0) {
                    expected = Expected.COLUMNS_END;
                }
            }
            case COLUMNS_END -> expected = Expected.ROWS;
            case ROWS -> {
                if (end) {
                    finish((int) number(packet, 3, 2));
                } else {
                    rows.row(values(packet));
                }
            }
        }
    }

    private void finish(int status) {
        results.add(rows);
        expected = Expected.HEAD;
        if ((status & MORE_RESULTS) == 0) {
            outstanding = false;
        }
    }

    private static String columnName(byte[] packet) {
        int at = 0;
        // Catalogue, schema, table, original table; then the name.
        for (int i = 0; i < 4; i++) {
            at = skipLength(packet, at) + (int) length(packet, at);
        }
        return new String(packet, skipLength(packet, at), (int) length(packet, at), StandardCharsets.UTF_8);
    }

    private static List<@Nullable String> values(byte[] packet) {
        List<@Nullable String> values = new ArrayList<>();
        int at = 0;
        while (at < packet.length) {
            if ((packet[at] & 0xff) == 0xfb) {
                values.add(null);
                at++;
            } else {
                int size = (int) length(packet, at);
                at = skipLength(packet, at);
                values.add(new String(packet, at, size, StandardCharsets.UTF_8));
                at += size;
            }
        }
        return values;
    }

    private SqlProblem refusal(byte[] packet) {
        int code = (int) number(packet, 1, 2);
        int at = packet.length > 3 && packet[3] == '#' ? 9 : 3;
        String said = new String(packet, at, packet.length - at, StandardCharsets.UTF_8);
        return SqlProblem.refused(code, Secrets.hidden(code, said, secrets));
    }

    /** The next whole packet; on NO_ANSWER the part received so far is kept. */
    private byte[] packet(long deadlineNanos) throws SqlProblem {
        while (true) {
            if (heldTo - heldFrom >= 4) {
                int size = (int) number(held, heldFrom, 3);
                if (size >= LONGEST_PACKET) {
                    throw SqlProblem.lost("the server sent more than 16 MB in one answer");
                }
                if (heldTo - heldFrom >= 4 + size) {
                    sequence = (held[heldFrom + 3] & 0xff) + 1;
                    byte[] packet = Arrays.copyOfRange(held, heldFrom + 4, heldFrom + 4 + size);
                    heldFrom += 4 + size;
                    return packet;
                }
            }
            int count;
            try {
                count = socket.read(chunk, 0, chunk.length, deadlineNanos);
            } catch (IOException e) {
                throw SqlProblem.lost(String.valueOf(e.getMessage()));
            }
            if (count == 0) {
                if (deadlineNanos - System.nanoTime() <= 0) {
                    throw SqlProblem.noAnswer();
                }
                continue;
            }
            answered += count;
            if (answered > socket.mostBytes()) {
                throw SqlProblem.lost("it answers with more than was asked (is it a database server?)");
            }
            hold(count);
        }
    }

    private void hold(int count) {
        if (heldTo + count > held.length) {
            byte[] next = held.length >= heldTo - heldFrom + count
                    ? held
                    : new byte[Math.max(held.length * 2, heldTo - heldFrom + count)];
            System.arraycopy(held, heldFrom, next, 0, heldTo - heldFrom);
            heldTo -= heldFrom;
            heldFrom = 0;
            held = next;
        }
        System.arraycopy(chunk, 0, held, heldTo, count);
        heldTo += count;
    }

    private void write(byte[] payload) throws SqlProblem {
        byte[] whole = new byte[payload.length + 4];
        whole[0] = (byte) payload.length;
        whole[1] = (byte) (payload.length >> 8);
        whole[2] = (byte) (payload.length >> 16);
        whole[3] = (byte) sequence;
        System.arraycopy(payload, 0, whole, 4, payload.length);
        try {
            socket.write(whole, whole.length, System.nanoTime() + WRITE_NANOS);
        } catch (IOException e) {
            throw SqlProblem.lost(String.valueOf(e.getMessage()));
        }
    }

    private static void put(ByteArrayOutputStream out, int value, int bytes) {
        for (int i = 0; i < bytes; i++) {
            out.write(i < 4 ? value >> (8 * i) : 0);
        }
    }

    private static long number(byte[] from, int at, int bytes) {
        long value = 0;
        for (int i = bytes - 1; i >= 0; i--) {
            value = value << 8 | (from[at + i] & 0xff);
        }
        return value;
    }

    private static long length(byte[] from, int at) {
        int first = from[at] & 0xff;
        return switch (first) {
            case 0xfc -> number(from, at + 1, 2);
            case 0xfd -> number(from, at + 1, 3);
            case 0xfe -> number(from, at + 1, 8);
            default -> first;
        };
    }

    private static int skipLength(byte[] from, int at) {
        return at
                + switch (from[at] & 0xff) {
                    case 0xfc -> 3;
                    case 0xfd -> 4;
                    case 0xfe -> 9;
                    default -> 1;
                };
    }

    private static String string(byte[] from, int at) {
        int end = at;
        while (end < from.length && from[end] != 0) {
            end++;
        }
        return at >= from.length ? "" : new String(from, at, end - at, StandardCharsets.UTF_8);
    }

    /** Makes a wait in another thread end at once. */
    void shutdown() {
        socket.shutdown();
    }

    @Override
    public void close() {
        socket.close();
    }
}
