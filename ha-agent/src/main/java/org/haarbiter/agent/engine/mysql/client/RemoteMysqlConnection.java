package org.haarbiter.agent.engine.mysql.client;

import static com.mysql.cj.protocol.a.NativeConstants.IntegerDataType.INT1;
import static com.mysql.cj.protocol.a.NativeConstants.IntegerDataType.INT2;
import static com.mysql.cj.protocol.a.NativeConstants.IntegerDataType.INT4;
import static com.mysql.cj.protocol.a.NativeConstants.IntegerDataType.INT_LENENC;
import static com.mysql.cj.protocol.a.NativeConstants.StringSelfDataType.STRING_LENENC;

import com.mysql.cj.exceptions.CJException;
import com.mysql.cj.protocol.a.NativeConstants;
import com.mysql.cj.protocol.a.NativeMessageBuilder;
import com.mysql.cj.protocol.a.NativePacketPayload;
import com.mysql.cj.protocol.a.NativeServerSession;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * A TCP connection to a MySQL or MariaDB server through Connector/J, made as a replica would make it. One deadline
 * covers the whole connection, which is unusable after a timeout. Confined to one thread.
 *
 * <p>This class uses the driver's protocol layer, because JDBC offers neither the anonymous login of
 * {@link SourceLoginProtocol} nor a binary log dump. The first connection loads the driver: about 540 classes, 8 MB of
 * resident memory and 210 ms of CPU time (Connector/J 26.10, the agent's JVM flags, no CDS archive of the application).
 * A later connectivity check takes 4 ms.
 */
public final class RemoteMysqlConnection implements AutoCloseable {
    /** The offset of the first event in a binary log. */
    private static final int FIRST_EVENT_OFFSET = 4;

    /** The position of the status flags in the packet that ends a result set. */
    private static final int END_STATUS_POSITION = 3;

    private final Socket socket;
    private final SourceLoginProtocol protocol;

    RemoteMysqlConnection(SourceSocketFactory factory) {
        this.socket = factory.socket();
        this.protocol = SourceLoginProtocol.create(factory);
    }

    /**
     * Connects; call {@link #login} next.
     *
     * @param verifier used for this connection only
     * @param deadlineNanos a {@link System#nanoTime} value
     */
    public static RemoteMysqlConnection connect(HostPort server, SourceTlsVerifier verifier, long deadlineNanos)
            throws IOException {
        return new RemoteMysqlConnection(
                new SourceSocketFactory(SourceSocketFactory.open(server, deadlineNanos), server, verifier));
    }

    public void login(Credentials account) throws MysqlException {
        try {
            protocol.logIn(account, 0);
        } catch (RuntimeException e) {
            throw translate(e);
        }
    }

    /** The server's ID of this session, once logged in. */
    public long connectionId() {
        return protocol.getServerSession().getCapabilities().getThreadId();
    }

    /** Runs statements that are separated by semicolons and contain no password. Returns one result for each. */
    public List<QueryResult> run(String sql) throws MysqlException {
        try {
            NativeServerSession session = protocol.getServerSession();
            NativePacketPayload query = new NativeMessageBuilder(session.supportsQueryAttributes())
                    .buildComQuery(null, protocol.getSession(), sql.getBytes(StandardCharsets.UTF_8));
            protocol.sendCommand(query, true, 0);
            List<QueryResult> results = new ArrayList<>();
            do {
                results.add(readResult(session));
            } while (session.hasMoreResults());
            return results;
        } catch (RuntimeException e) {
            throw translate(e);
        }
    }

    /** Reads one result and updates the session's status flags. Allocates only for bytes that have arrived. */
    private QueryResult readResult(NativeServerSession session) {
        QueryResult result = new QueryResult();
        NativePacketPayload packet = readPacket();
        long columns = packet.readInteger(INT_LENENC);
        if (columns == 0) {
            // An OK packet: the affected rows and the last insert ID precede the status.
            packet.readInteger(INT_LENENC);
            packet.readInteger(INT_LENENC);
        } else {
            for (long column = 0; column < columns; column++) {
                packet = readPacket();
                // The catalog, schema, table and original table precede the name.
                for (int i = 0; i < 4; i++) {
                    packet.skipBytes(STRING_LENENC);
                }
                result.addColumn(packet.readString(STRING_LENENC, "UTF-8"));
            }
            if (!session.isEOFDeprecated()) {
                readPacket();
            }
            for (packet = readPacket(); !packet.isEOFPacket() && !packet.isResultSetOKPacket(); packet = readPacket()) {
                List<@Nullable String> row = new ArrayList<>();
                while (packet.getPosition() < packet.getPayloadLength()) {
                    row.add(packet.readString(STRING_LENENC, "UTF-8"));
                }
                result.addRow(row);
            }
            packet.setPosition(END_STATUS_POSITION);
        }
        session.setStatusFlags((int) packet.readInteger(INT2));
        return result;
    }

    private NativePacketPayload readPacket() {
        NativePacketPayload packet = protocol.checkErrorMessage();
        packet.setPosition(0);
        return packet;
    }

    /**
     * Requests the oldest binary log from its start, as a replica does. Nothing is read, and only {@link #close} may follow.
     *
     * @param serverId unsigned; the server disconnects any other replica with this ID
     */
    public void requestBinlogDump(int serverId) throws MysqlException {
        NativePacketPayload packet = protocol.getSharedSendPacket();
        packet.writeInteger(INT1, NativeConstants.COM_BINLOG_DUMP);
        packet.writeInteger(INT4, FIRST_EVENT_OFFSET);
        // No flags, and no file name.
        packet.writeInteger(INT2, 0);
        packet.writeInteger(INT4, serverId);
        try {
            protocol.sendCommand(packet, true, 0);
        } catch (CJException e) {
            throw translate(e);
        }
    }

    /** Ends the session gracefully, so that the server does not log an aborted connection. */
    public void quit() throws MysqlException {
        try {
            protocol.quit();
        } catch (CJException e) {
            throw translate(e);
        }
    }

    /** Classifies a failure of the driver, which throws arbitrary runtime exceptions on malformed packets. */
    static MysqlException translate(RuntimeException e) {
        if (e instanceof CJException error && error.getVendorCode() != 0) {
            return MysqlException.rejected(error.getVendorCode(), String.valueOf(e.getMessage()));
        }
        Throwable cause = e.getCause();
        if (cause instanceof SocketTimeoutException) {
            return MysqlException.timeout();
        }
        if (cause instanceof EOFException) {
            return MysqlException.connectionLost("the server closed the connection");
        }
        return MysqlException.connectionLost(
                cause instanceof IOException
                        ? (cause instanceof SSLException ? "TLS: " : "") + cause.getMessage()
                        : "malformed response from the server: " + e);
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
