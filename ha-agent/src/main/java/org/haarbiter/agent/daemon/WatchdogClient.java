package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.process.HostLock;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;

/**
 * Keeps one agent connected to {@code ha-agent watchdog} whenever its socket exists in the state directory.
 * Thread-safe; only {@link #start} blocks.
 */
final class WatchdogClient {
    private static final long RECONNECT_MILLIS = 500;
    private static final long READ_MILLIS = 60_000;
    private static final int PINGS_PER_TIMEOUT = 10;

    /** Keeps room in the socket's buffer for the last line, while the watchdog is hung. */
    private static final int MAX_UNANSWERED = 16;

    /** Longer than the watchdog retries a fence. */
    private static final long FENCE_WAIT_MILLIS = StopHook.TIMEOUT.toMillis() + 10_000;

    /** Set by the agent's image: a missing watchdog is then a problem, too. */
    private static final boolean REQUIRED = Boolean.parseBoolean(System.getenv("HA_AGENT_WATCHDOG_REQUIRED"));

    private static final @Nullable String ABSENT = REQUIRED ? "is not running" : null;

    private final AgentSettings settings;
    private final Path socket;
    private final int timeoutMillis;

    // Guarded by this.
    private @Nullable WatchdogConnection connection;
    private @Nullable String failure;
    private boolean answered;
    private int unanswered;
    private long waitingSinceNanos;
    private boolean pinged;
    private long lastPingNanos;
    private WatchdogTimeout selected = WatchdogTimeout.SHORT;
    private WatchdogTimeout sent = WatchdogTimeout.SHORT;
    private boolean closed;

    WatchdogClient(AgentSettings settings) {
        this.settings = settings;
        this.socket = WatchdogConnection.socket(settings);
        this.timeoutMillis = WatchdogConnection.timeoutMillis(settings.timing());
    }

    /**
     * Waits for a fence that the watchdog has begun, and connects. Call before the agent touches its server.
     *
     * @throws IOException if that fence does not finish
     */
    void start() throws IOException {
        WatchdogConnection first = Files.exists(socket) ? connectAfterFence() : null;
        DaemonThreads.create("agent-watchdog", () -> run(first)).start();
    }

    private @Nullable WatchdogConnection connectAfterFence() throws IOException {
        try (HostLock lock = WatchdogConnection.lockFence(settings, FENCE_WAIT_MILLIS)) {
            if (lock == null) {
                StopHook.fenceAndClose(settings);
                throw new IOException("the watchdog has not finished its fence within " + FENCE_WAIT_MILLIS
                        + " ms. Resume or restart the process of 'ha-agent watchdog'");
            }
            return connect();
        }
    }

    private @Nullable WatchdogConnection connect() {
        try {
            String hello = WatchdogConnection.Hello.of(settings).line();
            WatchdogConnection opened = WatchdogConnection.connect(socket);
            synchronized (this) {
                if (closed) {
                    opened.close();
                    return null;
                }
                connection = opened;
                opened.send(hello);
                if (pinged) {
                    // Starts the watchdog's timeout even if the agent's loop is already hung.
                    ping(opened, System.nanoTime());
                }
            }
            return opened;
        } catch (IOException e) {
            disconnected(Files.exists(socket) ? "is not reachable (" + ErrorText.of(e) + ")" : ABSENT);
            return null;
        }
    }

    private void run(@Nullable WatchdogConnection first) {
        WatchdogConnection current = first;
        while (true) {
            if (current != null) {
                String reason = readAnswers(current);
                disconnected(reason);
                current.close();
            }
            if (!awaitRetry()) {
                return;
            }
            if (Files.exists(socket)) {
                current = connect();
            } else {
                current = null;
                disconnected(ABSENT);
            }
        }
    }

    /** Returns why the connection ended. */
    private String readAnswers(WatchdogConnection current) {
        try {
            while (true) {
                String line = current.readLine(READ_MILLIS);
                if (WatchdogConnection.PING.equals(line)) {
                    onAnswer();
                } else if (line != null) {
                    return line;
                }
            }
        } catch (IOException e) {
            return "has exited";
        }
    }

    private synchronized boolean awaitRetry() {
        try {
            if (!closed) {
                TimeUnit.MILLISECONDS.timedWait(this, RECONNECT_MILLIS);
            }
            return !closed;
        } catch (InterruptedException e) {
            throw new IllegalStateException("unexpected interrupt of the watchdog client", e);
        }
    }

    private synchronized void onAnswer() {
        answered = true;
        failure = null;
        unanswered--;
        waitingSinceNanos = System.nanoTime();
    }

    private synchronized void disconnected(@Nullable String reason) {
        connection = null;
        answered = false;
        unanswered = 0;
        failure = reason;
    }

    /** Records that the monitored thread has made progress, and sends a ping if one is due. */
    synchronized void keepAlive(long nowNanos) {
        if (pinged && nowNanos - lastPingNanos < TimeUnit.MILLISECONDS.toNanos(timeoutMillis) / PINGS_PER_TIMEOUT) {
            return;
        }
        pinged = true;
        lastPingNanos = nowNanos;
        if (connection != null && unanswered < MAX_UNANSWERED) {
            ping(connection, nowNanos);
        }
    }

    /** Selects the watchdog's timeout. Any change that may shorten it is sent at once. */
    synchronized void setTimeout(WatchdogTimeout timeout, long nowNanos) {
        selected = timeout;
        if (connection != null && sent != selected && selected != WatchdogTimeout.STARTING) {
            ping(connection, nowNanos);
        }
    }

    private void ping(WatchdogConnection current, long nowNanos) {
        if (unanswered++ == 0) {
            waitingSinceNanos = nowNanos;
        }
        sent = selected;
        current.send(selected.ping);
    }

    /** The watchdog's timeout in ms; 0 while there is no connection. */
    synchronized long watchdogMillis() {
        return connection == null ? 0 : timeoutMillis;
    }

    /** Whether the watchdog guards this agent now; null if there is none, or its first answer is not yet due. */
    synchronized ServiceManager.@Nullable Protection protection() {
        String problem =
                unanswered > 0 && System.nanoTime() - waitingSinceNanos > TimeUnit.MILLISECONDS.toNanos(timeoutMillis)
                        ? "does not respond"
                        : failure;
        if (problem != null) {
            return new ServiceManager.Protection(0, "the watchdog at " + socket + " " + problem, false);
        }
        return answered ? new ServiceManager.Protection(timeoutMillis, null, false) : null;
    }

    /**
     * Disconnects. Only the first call has an effect.
     *
     * @param serverIsSafe false makes the watchdog fence the server
     */
    synchronized void close(boolean serverIsSafe) {
        if (!closed && connection != null) {
            if (serverIsSafe) {
                connection.send(WatchdogConnection.STOPPED);
            }
            connection.close();
        }
        closed = true;
        notifyAll();
    }
}
