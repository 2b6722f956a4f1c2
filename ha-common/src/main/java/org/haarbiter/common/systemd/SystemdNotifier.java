package org.haarbiter.common.systemd;

import java.io.IOException;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports this process's state to the service manager that started it, as sd_notify(3) and sd_watchdog_enabled(3) describe.
 * Without a service manager every method does nothing. A message that doesn't arrive is logged once and tried again with
 * {@link #keepAlive}; nothing ever waits.
 *
 * <p>Threads: any. {@link #keepAlive} is called only by the thread whose standstill is dangerous, after it did its work. A feed from a
 * timer would go on while that thread hangs.
 */
public final class SystemdNotifier implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SystemdNotifier.class);

    /** The number of feeds within the watchdog's time. Two is the least that systemd advises, and a feed may be late on a busy machine. */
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
    private @Nullable String lastError;

    private SystemdNotifier(String name, @Nullable NotifySocket socket, long watchdogNanos) {
        this.name = name;
        this.socket = socket;
        this.watchdogNanos = watchdogNanos;
    }

    /** An instance without a service manager, which does nothing. */
    public static SystemdNotifier none() {
        return new SystemdNotifier("", null, 0);
    }

    /**
     * An instance for the service manager that NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID name.
     *
     * @param environment this process's environment
     * @param pid this process's pid: a watchdog that is meant for another process isn't fed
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
                    "NOTIFY_SOCKET: {}: the service manager isn't told that this process is ready, and may end it",
                    e.getMessage());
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
            LOG.info("the watchdog is for process {}, not for this one ({}): it isn't fed", watchdogPid, pid);
            return 0;
        }
        try {
            long value = Long.parseLong(micros);
            if (value > 0) {
                return value;
            }
        } catch (NumberFormatException e) {
            // Said below, as a number that is too small.
        }
        LOG.error("WATCHDOG_USEC: '{}' (must be a number of microseconds above 0): the watchdog isn't fed", micros);
        return 0;
    }

    /** True if there is a service manager to report to. */
    public boolean isEnabled() {
        return socket != null;
    }

    /** This process is killed when {@link #keepAlive} wasn't called for so long, in ms; 0 for never. */
    public long watchdogMillis() {
        return TimeUnit.NANOSECONDS.toMillis(watchdogNanos);
    }

    /** Reports that the process does its work from here on. */
    public synchronized void notifyReady() {
        ready = true;
        send(false, 0);
    }

    /** Reports the process's status in one sentence. The sentence is sent only if it has changed. */
    public synchronized void notifyStatus(String message) {
        String line = message.replace('\n', ' ');
        status = line.length() <= MAX_STATUS_LENGTH ? line : line.substring(0, MAX_STATUS_LENGTH - 3) + "...";
        send(false, 0);
    }

    /** Notes that the thread that must not stand still has done its work. Feeds the watchdog if a feed is due. */
    public synchronized void keepAlive(long nowNanos) {
        send(watchdogNanos > 0 && (!pinged || nowNanos - lastPingNanos >= watchdogNanos / PINGS_PER_TIMEOUT), nowNanos);
    }

    /**
     * The time when the next {@link #keepAlive} is needed. {@link Long#MAX_VALUE} if no call is needed, or the call is overdue and nothing
     * but work helps.
     */
    public synchronized long dueNanos(long nowNanos) {
        long due = lastPingNanos + watchdogNanos / PINGS_PER_TIMEOUT;
        return watchdogNanos == 0 || !pinged || due - nowNanos <= 0 ? Long.MAX_VALUE : due;
    }

    /** Reports that the process was asked to stop and is stopping. */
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
        if (ping) {
            lines.append("WATCHDOG=1\n");
        }
        if (lines.isEmpty()) {
            return;
        }
        try {
            target.send(lines.toString());
        } catch (IOException e) {
            if (!Objects.equals(lastError, e.getMessage())) {
                lastError = e.getMessage();
                LOG.error("NOTIFY_SOCKET {}: {}: the service manager doesn't hear of this process", name, lastError);
            }
            return;
        }
        if (lastError != null) {
            lastError = null;
            LOG.info("NOTIFY_SOCKET {}: the service manager hears of this process again", name);
        }
        readySent = ready;
        sentStatus = status;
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
