package org.haarbiter.agent.engine.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A replication source on the loopback interface that accepts a partial resync and then sends nothing.
 *
 * <p>A Redis replica rejects replicas of its own while its link is down (NOMASTERLINK). Attached to this source, a
 * sealed replica serves them. Making it a primary instead would start a new replication ID, which makes positions
 * incomparable and forces the other members into a full resync. Thread-safe.
 */
final class IdleSource implements AutoCloseable {

    /** A loopback address that no real source uses, so that even a restarted agent recognizes it. */
    static final String HOST = "127.255.255.254";

    private static final Logger LOG = LoggerFactory.getLogger(IdleSource.class);
    private static final int READ_TIMEOUT_MILLIS = 5_000;
    private static final int MAX_KEPT_BYTES = 64;

    private final ServerSocket listener;

    private IdleSource(ServerSocket listener) {
        this.listener = listener;
    }

    /** Listens on a free port, and serves one connection at a time. */
    static IdleSource start() throws IOException {
        IdleSource source = new IdleSource(new ServerSocket(0, 1, InetAddress.getAllByName(HOST)[0]));
        Thread thread = new Thread(source::serve, "redis-idle-source");
        thread.setDaemon(true);
        thread.start();
        return source;
    }

    HostPort address() {
        return new HostPort(HOST, listener.getLocalPort());
    }

    private void serve() {
        try {
            while (!listener.isClosed()) {
                serve(listener.accept());
            }
        } catch (IOException e) {
            if (!listener.isClosed()) {
                LOG.warn("the idle source cannot accept connections: {}", ErrorText.of(e));
            }
        }
    }

    private void serve(Socket socket) {
        try (socket) {
            socket.setSoTimeout(READ_TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            InputStream in = new BufferedInputStream(socket.getInputStream());
            OutputStream out = socket.getOutputStream();
            List<String> command = readCommand(in);
            while (!command.get(0).equals("PSYNC")) {
                out.write("+OK\r\n".getBytes(US_ASCII));
                command = readCommand(in);
            }
            // A server without a history to continue asks for "?". After this error it keeps its data and retries.
            out.write((command.contains("?") ? "-NOMASTERLINK no data\r\n" : "+CONTINUE\r\n").getBytes(US_ASCII));
            while (!listener.isClosed()) {
                // The replica acknowledges once a second.
                readLine(in);
            }
        } catch (IOException e) {
            LOG.debug("a connection to the idle source ended: {}", ErrorText.of(e));
        }
    }

    /** Reads a command, with each argument truncated; never empty. */
    private static List<String> readCommand(InputStream in) throws IOException {
        List<String> arguments = new ArrayList<>();
        for (int count = readLength(in, "\\*[1-9]\\d?"); count > 0; count--) {
            int length = readLength(in, "\\$\\d{1,5}");
            int kept = Math.min(length, MAX_KEPT_BYTES);
            arguments.add(new String(in.readNBytes(kept), US_ASCII));
            in.skipNBytes(length - kept + 2L);
        }
        return arguments;
    }

    private static int readLength(InputStream in, String pattern) throws IOException {
        String line = readLine(in);
        if (!line.matches(pattern)) {
            throw new IOException("the client is not a Redis replica");
        }
        return Integer.parseInt(line.substring(1));
    }

    private static String readLine(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n' && line.length() < MAX_KEPT_BYTES; next = in.read()) {
            if (next < 0) {
                throw new EOFException("closed by the replica");
            }
            line.append((char) next);
        }
        return line.toString().strip();
    }

    @Override
    public void close() {
        try {
            listener.close();
        } catch (IOException e) {
            LOG.warn("cannot close the idle source: {}", ErrorText.of(e));
        }
    }
}
