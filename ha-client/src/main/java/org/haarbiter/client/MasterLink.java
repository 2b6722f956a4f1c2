package org.haarbiter.client;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.lang.System.Logger.Level;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.sql.SQLException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;

/**
 * The connection to one master's Sentinel port, on a thread of its own. The master's {@code RouteFeed} defines the
 * messages. Thread-safe.
 */
final class MasterLink implements Runnable {
    private static final System.Logger LOG = System.getLogger(MasterLink.class.getName());

    /** A master sends a message every second, also without a quorum. */
    static final int TIMEOUT_MILLIS = 5_000;

    /** The longest names then fit the port's limit of 2 KB for a command. */
    private static final int GROUPS_PER_COMMAND = 25;

    /** A master answers them one at a time, and disconnects a client that has 128 commands pending. */
    private static final int MAX_PENDING_WATCHES = 16;

    /** A peer that sends single bytes would otherwise keep this link from a master that has its address again. */
    private static final long PROGRESS_NANOS = TimeUnit.SECONDS.toNanos(20);

    private static final int MAX_LINE_BYTES = 1_024;

    /**
     * Far more than this release's messages need, because later masters may add to them. A message then has at most 1
     * MB.
     */
    private static final int MAX_FIELDS = 256;

    private static final int MAX_FIELD_BYTES = 4_096;

    final MasterStatus status;

    private final Endpoint master;
    private final ClientSettings settings;
    private final MasterWatcher watcher;

    /** Null until the master has been sent the password. Guarded by this. */
    private @Nullable Socket ready;

    /** The groups that have not been requested on this connection yet. Guarded by this. */
    private final Deque<String> unrequested = new ArrayDeque<>();

    /** The last group of each request that has no response yet. Guarded by this. */
    private final List<String> pendingWatches = new ArrayList<>();

    /** When the connection was opened, or last had a quorum message. */
    private volatile long progressNanos;

    private volatile boolean stopped;
    private volatile boolean connecting;

    MasterLink(Endpoint master, ClientSettings settings, MasterWatcher watcher) {
        this.master = master;
        this.settings = settings;
        this.watcher = watcher;
        this.status = new MasterStatus(master, !settings.clusterPins.isEmpty(), System.nanoTime());
    }

    void start() {
        Thread thread = new Thread(this, "ha-client " + master);
        thread.setDaemon(true);
        thread.start();
    }

    /** Ends the thread at the master's next message, or after a timeout. */
    void stop() {
        stopped = true;
    }

    /** True if the first attempt has got as far as a TCP connection, and the master has not responded yet. */
    boolean isInFirstHandshake() {
        return connecting && status.identity() == null && status.failure() == null;
    }

    private boolean isNeeded() {
        return !stopped && watcher.isNeeded();
    }

    @Override
    public void run() {
        while (isNeeded()) {
            String failure = "The master " + master + " is no longer watched.";
            try (Socket socket = new Socket()) {
                socket.setSoTimeout(TIMEOUT_MILLIS);
                socket.setTcpNoDelay(true);
                socket.connect(master.resolve(), TIMEOUT_MILLIS);
                connecting = true;
                progressNanos = System.nanoTime();
                closeWhenStalled(socket);
                listen(status.authenticated ? ClusterVerifier.handshake(socket, master) : socket);
            } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
                failure = "Cannot watch the master " + master + ": " + e.getMessage()
                        + (status.identity() != null
                                ? "."
                                : ". Check that this is its sentinel address, and that haCluster is as"
                                        + " 'hactl group show' prints it.");
                // A rejected certificate is news even after another failure.
                boolean known = e instanceof GeneralSecurityException
                        ? failure.equals(status.failure())
                        : status.failure() != null;
                LOG.log(known || stopped ? Level.DEBUG : Level.WARNING, failure);
            }
            synchronized (this) {
                ready = null;
                unrequested.clear();
                pendingWatches.clear();
            }
            watcher.onDisconnected(this, failure);
            // At random, so that a restarted master does not get all its clients at once.
            LockSupport.parkNanos(
                    TimeUnit.MILLISECONDS.toNanos(ThreadLocalRandom.current().nextInt(200, 2_000)));
        }
    }

    private void closeWhenStalled(Socket socket) {
        long leftNanos = progressNanos + PROGRESS_NANOS - System.nanoTime();
        if (leftNanos > 0 && !socket.isClosed()) {
            CompletableFuture.delayedExecutor(leftNanos, TimeUnit.NANOSECONDS, Runnable::run)
                    .execute(() -> closeWhenStalled(socket));
            return;
        }
        try {
            socket.close();
        } catch (IOException e) {
            LOG.log(Level.DEBUG, "Cannot close the connection to the master " + master, e);
        }
    }

    private void listen(Socket socket) throws IOException, GeneralSecurityException {
        InputStream input = new BufferedInputStream(socket.getInputStream());
        if (socket instanceof SSLSocket) {
            write(socket, List.of("ARBITER", "TRUST"));
            ClusterVerifier.verify(
                    settings.clusterPins,
                    read(input),
                    ((SSLSocket) socket).getSession().getPeerCertificates());
        }
        if (settings.password != null) {
            write(socket, List.of("AUTH", settings.password));
        }
        synchronized (this) {
            ready = socket;
        }
        watch(watcher.groups());
        String readsGroup = "";
        ReadRoutes reads = ReadRoutes.NONE;
        while (isNeeded()) {
            List<String> message = read(input);
            String kind = message.size() < 2 ? "" : message.get(0);
            if (kind.equals("master") && message.size() >= 4) {
                watcher.onIdentity(this, identity(message));
            } else if (kind.equals("quorum")) {
                progressNanos = System.nanoTime();
                if (!status.isConnected()) {
                    String address = socket.getRemoteSocketAddress().toString().replaceFirst(".*/", "");
                    watcher.onIdentity(this, new MasterStatus.Identity("", address, Map.of()));
                }
                watcher.onQuorumCheck(this, message.get(1).equals("1"));
                // A switchover waits only for the processes that are alive.
                send(List.of("PING"));
            } else if (kind.equals("unmanaged")) {
                watcher.onRoute(this, message.get(1), null);
            } else if (kind.equals("readers") && message.size() >= 4) {
                readsGroup = message.get(1);
                reads = ReadRoutes.parse(message);
            } else if (kind.equals("route") && message.size() >= 7) {
                onRoute(message, readsGroup.equals(message.get(1)) ? reads : ReadRoutes.NONE);
            }
            if (kind.equals("route") || kind.equals("unmanaged")) {
                onAnswered(message.get(1));
            }
        }
    }

    private static MasterStatus.Identity identity(List<String> message) {
        List<String> pairs = pairs(message, 3);
        Map<String, Endpoint> roster = new HashMap<>();
        for (int i = 0; i < pairs.size(); i += 2) {
            roster.put(pairs.get(i), endpoint(pairs.get(i + 1)));
        }
        return new MasterStatus.Identity(message.get(1), message.get(2), roster);
    }

    /**
     * The fields of the pairs that follow their number at this index.
     *
     * @throws IllegalArgumentException if the message has fewer
     */
    static List<String> pairs(List<String> message, int index) {
        int count = Integer.parseInt(message.get(index));
        if (count < 0 || count > (message.size() - index - 1) / 2) {
            throw new IllegalArgumentException(
                    "its message '" + message.get(0) + "' does not have " + count + " pairs");
        }
        return message.subList(index + 1, index + 1 + 2 * count);
    }

    /**
     * Parses an address in a message.
     *
     * @throws IllegalArgumentException if it is not {@code HOST:PORT}
     */
    static Endpoint endpoint(String text) {
        try {
            return Endpoint.parse("an address in its message", text, 0);
        } catch (SQLException e) {
            throw new IllegalArgumentException("its message has the address '" + text + "'; expected HOST:PORT", e);
        }
    }

    private void onRoute(List<String> message, ReadRoutes reads) {
        PrimaryRoute.State state = PrimaryRoute.State.named(message.get(3));
        if (state == null) {
            watcher.onUnknownState(this, message.get(1), message.get(3));
            return;
        }
        Endpoint primary = new Endpoint(message.get(4), Integer.parseInt(message.get(5)));
        watcher.onRoute(
                this,
                message.get(1),
                new PrimaryRoute(
                        Long.parseLong(message.get(2)),
                        state,
                        primary,
                        message.get(6).equals("1"),
                        reads));
    }

    /** Requests the routes of these groups, now and after each change. */
    synchronized void watch(List<String> groups) {
        if (ready == null) {
            // The next connection requests all groups.
            return;
        }
        unrequested.addAll(groups);
        while (!unrequested.isEmpty() && pendingWatches.size() < MAX_PENDING_WATCHES) {
            List<String> command = new ArrayList<>(List.of("ARBITER", "WATCH"));
            for (int i = 0; i < GROUPS_PER_COMMAND && !unrequested.isEmpty(); i++) {
                command.add(unrequested.remove());
            }
            pendingWatches.add(command.get(command.size() - 1));
            send(command);
        }
    }

    private synchronized void onAnswered(String group) {
        if (pendingWatches.remove(group)) {
            watch(List.of());
        }
    }

    /** Tells the master that the switchover to this epoch need not wait for this process. */
    void reportIdle(String group, long epoch) {
        send(List.of("ARBITER", "IDLE", group, Long.toString(epoch)));
    }

    private synchronized void send(List<String> command) {
        try {
            if (ready != null) {
                write(ready, command);
            }
        } catch (IOException e) {
            // The link's thread fails too, and repeats the requests on its next connection.
            LOG.log(Level.DEBUG, "Cannot write to the master " + master, e);
        }
    }

    private static void write(Socket socket, List<String> command) throws IOException {
        StringBuilder text = new StringBuilder("*" + command.size() + "\r\n");
        for (String argument : command) {
            text.append('$').append(argument.getBytes(StandardCharsets.UTF_8).length);
            text.append("\r\n").append(argument).append("\r\n");
        }
        socket.getOutputStream().write(text.toString().getBytes(StandardCharsets.UTF_8));
    }

    /** Reads a RESP array of strings. A status reply is an empty list. */
    private static List<String> read(InputStream input) throws IOException {
        String head = readLine(input);
        List<String> fields = new ArrayList<>();
        if (head.startsWith("-NOAUTH") || head.startsWith("-WRONGPASS")) {
            throw new IOException("haPassword must be the password in its sentinel-credentials-file");
        }
        int count = head.startsWith("+") ? 0 : head.startsWith("*") ? Integer.parseInt(head.substring(1)) : -1;
        if (count < 0 || count > MAX_FIELDS) {
            throw new IOException("its response is '" + head + "'; haMasters must list the sentinel addresses");
        }
        while (fields.size() < count) {
            fields.add(readString(input));
        }
        return fields;
    }

    private static String readString(InputStream input) throws IOException {
        String head = readLine(input);
        int length = head.startsWith("$") ? Integer.parseInt(head.substring(1)) : -1;
        if (length < 0 || length > MAX_FIELD_BYTES) {
            throw new IOException("its response has the field '" + head + "', which is not a string of at most "
                    + MAX_FIELD_BYTES + " bytes");
        }
        byte[] bytes = input.readNBytes(length);
        // Also detects a string that was cut short.
        readLine(input);
        return new String(bytes, StandardCharsets.UTF_8);
    }

    private static String readLine(InputStream input) throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int next = input.read(); next != '\n'; next = input.read()) {
            if (next < 0) {
                throw new EOFException("it has closed the connection");
            }
            if (line.size() == MAX_LINE_BYTES) {
                throw new IOException("its response has a line of more than " + MAX_LINE_BYTES + " bytes");
            }
            line.write(next);
        }
        return line.toString(StandardCharsets.UTF_8).strip();
    }
}
