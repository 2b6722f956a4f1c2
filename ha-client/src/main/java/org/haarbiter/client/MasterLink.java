package org.haarbiter.client;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.System.Logger.Level;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/**
 * The connection to one master's Sentinel port, on a thread of its own. The master's {@code RouteFeed} defines the
 * messages. Thread-safe.
 */
final class MasterLink implements Runnable {
    private static final System.Logger LOG = System.getLogger(MasterLink.class.getName());

    /** A master sends a message every second, also without a quorum. */
    private static final int TIMEOUT_MILLIS = 5_000;

    /** Bridges the election of a leader. A master that is cut off for longer may have missed a failover. */
    private static final long CONFIRMATION_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** The longest names then fit the port's limit of 2 KB for a command. */
    private static final int GROUPS_PER_COMMAND = 25;

    private static final int MAX_LINE_BYTES = 1_024;

    /**
     * Far more than this release's messages need, because later masters may add to them. A message then has at most 1
     * MB.
     */
    private static final int MAX_FIELDS = 256;

    private static final int MAX_FIELD_BYTES = 4_096;

    private final Endpoint master;
    private final ClientSettings settings;
    private final MasterWatcher watcher;

    /** Null until the master has been sent the password. Guarded by this. */
    private @Nullable Socket ready;

    private volatile long confirmedUntilNanos = System.nanoTime();

    /** Why the last attempt to reach the master has failed; null if it has not. */
    private volatile @Nullable String failure;

    /** True once the address has proved to be a master's Sentinel port. */
    private boolean recognized;

    MasterLink(Endpoint master, ClientSettings settings, MasterWatcher watcher) {
        this.master = master;
        this.settings = settings;
        this.watcher = watcher;
    }

    /** True if the master has recently been part of a quorum, so that its routes are current. */
    boolean isConfirmed() {
        return System.nanoTime() - confirmedUntilNanos < 0;
    }

    void confirm() {
        confirmedUntilNanos = System.nanoTime() + CONFIRMATION_NANOS;
    }

    @Nullable
    String failure() {
        return failure;
    }

    @Override
    public void run() {
        while (watcher.isNeeded()) {
            try (Socket socket = new Socket()) {
                socket.setSoTimeout(TIMEOUT_MILLIS);
                socket.setTcpNoDelay(true);
                socket.connect(master.resolve(), TIMEOUT_MILLIS);
                listen(settings.caFile == null ? socket : secure(socket, settings.caFile));
            } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
                String text = "Cannot watch the master " + master + ": " + e.getMessage()
                        + (recognized ? "." : ". Check that this is its sentinel address, and haCaFile.");
                LOG.log(failure != null ? Level.DEBUG : Level.WARNING, text);
                failure = text;
            }
            synchronized (this) {
                ready = null;
            }
            confirmedUntilNanos = System.nanoTime();
            watcher.onDisconnected(this);
            // At random, so that a restarted master does not get all its clients at once.
            LockSupport.parkNanos(
                    TimeUnit.MILLISECONDS.toNanos(ThreadLocalRandom.current().nextInt(200, 2_000)));
        }
    }

    private Socket secure(Socket plain, String caFile) throws IOException, GeneralSecurityException {
        KeyStore authorities = KeyStore.getInstance(KeyStore.getDefaultType());
        authorities.load(null, null);
        try (InputStream file = new FileInputStream(caFile)) {
            for (Certificate authority : CertificateFactory.getInstance("X.509").generateCertificates(file)) {
                authorities.setCertificateEntry("ca-" + authorities.size(), authority);
            }
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(authorities);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        SSLSocket socket = (SSLSocket) context.getSocketFactory().createSocket(plain, master.host, master.port, true);
        SSLParameters parameters = socket.getSSLParameters();
        // The same CA signs the agents' certificates.
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        socket.setSSLParameters(parameters);
        socket.startHandshake();
        return socket;
    }

    private void listen(Socket socket) throws IOException {
        if (settings.password != null) {
            write(socket, List.of("AUTH", settings.password));
        }
        synchronized (this) {
            ready = socket;
        }
        watch(watcher.groups());
        InputStream input = new BufferedInputStream(socket.getInputStream());
        while (watcher.isNeeded()) {
            List<String> message = read(input);
            if (message.size() >= 2 && message.get(0).equals("quorum")) {
                failure = null;
                recognized = true;
                // A switchover waits only for the processes that are alive.
                send(List.of("PING"));
                if (message.get(1).equals("1")) {
                    confirm();
                }
            } else if (message.size() >= 2 && message.get(0).equals("unmanaged")) {
                watcher.onRoute(this, message.get(1), null);
            } else if (message.size() >= 7 && message.get(0).equals("route")) {
                onRoute(message);
            }
        }
    }

    private void onRoute(List<String> message) {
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
                        message.get(6).equals("1")));
    }

    /** Requests the routes of these groups, now and after each change. */
    void watch(List<String> groups) {
        for (int from = 0; from < groups.size(); from += GROUPS_PER_COMMAND) {
            List<String> command = new ArrayList<>(List.of("ARBITER", "WATCH"));
            command.addAll(groups.subList(from, Math.min(groups.size(), from + GROUPS_PER_COMMAND)));
            send(command);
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
