package org.haarbiter.common.systemd;

import java.io.IOException;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports this process's state to its service manager, as described in sd_notify(3) and sd_watchdog_enabled(3). Without
 * a service manager every method is a no-op. A failed send is logged once and retried by {@link #keepAlive}. No method
 * blocks.
 *
 * <p>Thread-safe. Only the thread that the watchdog monitors calls {@link #keepAlive}, after doing its work. Pings from
 * a timer would continue while that thread hangs.
 */
public final class SystemdNotifier implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SystemdNotifier.class);

    /**
     * The number of pings per watchdog timeout. systemd recommends at least two, and a ping may be late on a busy host.
     */
    private static final int PINGS_PER_TIMEOUT = 4;

    private static final int MAX_STATUS_LENGTH = 300;

    private final String name;
    private final @Nullable NotifySocket socket;
    private final long watchdogNanos;
    private boolean ready;
    private boolean readySent;
    private String status = "";
    private String sentStatus = "";
    private boolean pinged;
    private long lastPingNanos;
    private boolean stopping;
    private long timeoutNanos;
    private volatile long sentTimeoutNanos;
    private @Nullable String lastError;

    private SystemdNotifier(String name, @Nullable NotifySocket socket, long watchdogNanos) {
        this.name = name;
        this.socket = socket;
        this.watchdogNanos = watchdogNanos;
        this.timeoutNanos = watchdogNanos;
        this.sentTimeoutNanos = watchdogNanos;
    }

    /** An instance without a service manager, which does nothing. */
    public static SystemdNotifier none() {
        return new SystemdNotifier("", null, 0);
    }

    /**
     * Creates a notifier from NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID.
     *
     * @param environment this process's environment
     * @param pid this process's pid; a watchdog for another process is not pinged
     */
    public static SystemdNotifier of(Map<String, String> environment, long pid) {
        String name = environment.getOrDefault("NOTIFY_SOCKET", "");
        if (name.isEmpty()) {
            return none();
        }
        try {
            NotifySocket socket = new NotifySocket(name);
            return new SystemdNotifier(name, socket, TimeUnit.MICROSECONDS.toNanos(watchdogMicros(environment, pid)));
        } catch (IOException | LinkageError e) {
            LOG.error(
                    "NOTIFY_SOCKET: {}: cannot report readiness, so the service manager may kill this process",
                    ErrorText.of(e));
            return none();
        }
    }

    private static long watchdogMicros(Map<String, String> environment, long pid) {
        String micros = environment.getOrDefault("WATCHDOG_USEC", "");
        String watchdogPid = environment.getOrDefault("WATCHDOG_PID", "");
        if (micros.isEmpty()) {
            return 0;
        }
        if (!watchdogPid.isEmpty() && !watchdogPid.equals(Long.toString(pid))) {
            LOG.info(
                    "the watchdog is for process {}, not for this one ({}): watchdog pings are disabled",
                    watchdogPid,
                    pid);
            return 0;
        }
        try {
            long value = Long.parseLong(micros);
            if (value > 0) {
                return value;
            }
        } catch (NumberFormatException e) {
            // Logged below, like a non-positive number.
        }
        LOG.error(
                "WATCHDOG_USEC: '{}' (must be a number of microseconds above 0): watchdog pings are disabled", micros);
        return 0;
    }

    /** True if there is a service manager to report to. */
    public boolean isEnabled() {
        return socket != null;
    }

    /**
     * The watchdog timeout in ms: the process is killed if {@link #keepAlive} is not called within it. 0 if disabled.
     */
    public long watchdogMillis() {
        return TimeUnit.NANOSECONDS.toMillis(watchdogNanos);
    }

    /**
     * Lengthens the watchdog timeout to this many ms, unless it is longer already or disabled; 0 restores it. Counts as
     * progress of the monitored thread.
     */
    public synchronized void extendWatchdog(long millis, long nowNanos) {
        if (watchdogNanos > 0) {
            timeoutNanos = Math.max(watchdogNanos, TimeUnit.MILLISECONDS.toNanos(millis));
            send(timeoutNanos != sentTimeoutNanos, nowNanos);
        }
    }

    /** True if the last timeout that the service manager has received is longer than {@link #watchdogMillis}. */
    public boolean isWatchdogExtended() {
        return sentTimeoutNanos > watchdogNanos;
    }

    /** Reports that startup is complete. */
    public synchronized void notifyReady() {
        ready = true;
        send(false, 0);
    }

    /** Reports a one-line status, if it has changed. */
    public synchronized void notifyStatus(String message) {
        String line = message.replace('\n', ' ');
        status = line.length() <= MAX_STATUS_LENGTH ? line : line.substring(0, MAX_STATUS_LENGTH - 3) + "...";
        send(false, 0);
    }

    /** Records that the monitored thread has made progress, and pings the watchdog if a ping is due. */
    public synchronized void keepAlive(long nowNanos) {
        send(watchdogNanos > 0 && (!pinged || nowNanos - lastPingNanos >= watchdogNanos / PINGS_PER_TIMEOUT), nowNanos);
    }

    /**
     * When the next {@link #keepAlive} is due. {@link Long#MAX_VALUE} if none is needed, or if it is overdue, in which
     * case a timer would not help.
     */
    public synchronized long dueNanos(long nowNanos) {
        long due = lastPingNanos + watchdogNanos / PINGS_PER_TIMEOUT;
        return watchdogNanos == 0 || !pinged || due - nowNanos <= 0 ? Long.MAX_VALUE : due;
    }

    /** Reports that the process is shutting down. */
    public synchronized void notifyStopping() {
        stopping = true;
        status = "stopping";
        send(false, 0);
    }

    private void send(boolean ping, long nowNanos) {
        NotifySocket target = socket;
        if (target == null) {
            return;
        }
        StringBuilder lines = new StringBuilder();
        if (ready && !readySent) {
            lines.append("READY=1\n");
        }
        if (stopping) {
            lines.append("STOPPING=1\n");
        }
        if (!status.equals(sentStatus)) {
            lines.append("STATUS=").append(status).append('\n');
        }
        if (timeoutNanos != sentTimeoutNanos) {
            lines.append("WATCHDOG_USEC=")
                    .append(TimeUnit.NANOSECONDS.toMicros(timeoutNanos))
                    .append('\n');
        }
        if (ping) {
            lines.append("WATCHDOG=1\n");
        }
        if (lines.isEmpty()) {
            return;
        }
        try {
            target.send(lines.toString());
        } catch (IOException e) {
            if (!Objects.equals(lastError, ErrorText.of(e))) {
                lastError = ErrorText.of(e);
                LOG.error("NOTIFY_SOCKET {}: {}: cannot notify the service manager", name, lastError);
            }
            return;
        }
        if (lastError != null) {
            lastError = null;
            LOG.info("NOTIFY_SOCKET {}: notifications reach the service manager again", name);
        }
        readySent = ready;
        sentStatus = status;
        sentTimeoutNanos = timeoutNanos;
        if (ping) {
            pinged = true;
            lastPingNanos = nowNanos;
        }
    }

    @Override
    public synchronized void close() {
        if (socket != null) {
            socket.close();
        }
    }
}
