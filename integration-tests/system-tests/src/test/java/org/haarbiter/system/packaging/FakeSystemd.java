package org.haarbiter.system.packaging;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.haarbiter.common.systemd.NotifyListener;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.Polling;
import org.jspecify.annotations.Nullable;

/**
 * Runs one agent as systemd would with {@code conf/systemd/ha-agent@.service}, for machines where systemd is not
 * process 1. It reads the commands, the watchdog and the restart policy from that file, and ignores users, capabilities
 * and sandboxing. It supervises on its own thread; call its methods from one other thread.
 */
final class FakeSystemd implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int SIGNAL_EXIT_BASE = 128;
    private static final int SIGKILL = 9;

    /** An observed or performed action, with its {@link System#nanoTime} timestamp. */
    record Event(String kind, long nanos) {}

    private final Map<String, String> unit = new TreeMap<>();
    private final String unitName;
    private final Path settings;
    private final Path directory;
    private final NotifyListener listener;
    private final Thread watcher;
    private final List<Event> events = new CopyOnWriteArrayList<>();
    private volatile boolean closed;
    private volatile LongConsumer onLaunch = pid -> {};

    // Guarded by the lock.
    private @Nullable Process mainProcess;
    private boolean ready;
    private boolean stopping;

    /** The current watchdog timeout; 0 until a notification starts the timer. */
    private long watchdogNanos;

    private long lastPingNanos;
    private long maxPingGapNanos;
    private int pingCount;

    /**
     * Does not start the agent.
     *
     * @param settings the agent's settings file
     * @param directory holds the notify socket and the logs
     */
    FakeSystemd(String name, Path settings, Path directory) throws IOException {
        this.unitName = "ha-agent@" + name + ".service";
        this.settings = settings.toAbsolutePath();
        this.directory = Files.createDirectories(directory);
        for (String line : Files.readAllLines(
                Checkout.root().resolve("conf").resolve("systemd").resolve("ha-agent@.service"))) {
            int separator = line.indexOf('=');
            if (!line.startsWith("#") && separator > 0) {
                unit.put(line.substring(0, separator), line.substring(separator + 1));
            }
        }
        // On a busy test machine an agent can miss the unit's one-second watchdog.
        unit.put("WatchdogSec", "3s");
        writeSystemctl();
        this.listener = new NotifyListener(directory.resolve("notify").toString());
        this.watcher = new Thread(this::watch, "fake-systemd");
        watcher.setDaemon(true);
        watcher.start();
    }

    /** Writes a fake systemctl that responds to the agent's queries. */
    private void writeSystemctl() throws IOException {
        Path program = Files.createDirectories(directory.resolve("bin")).resolve("systemctl");
        Files.writeString(program, """
                #!/bin/sh
                [ "$*" = "show --property=MainPID,ExecStopPost %s" ] || exit 1
                echo "MainPID=$(cat '%s')"
                echo "ExecStopPost={ path=%s ; argv[]=%s ; ignore_errors=no ; start_time=[n/a] ; pid=0 ; status=0/0 }"
                """.formatted(
                        unitName,
                        directory.resolve("pid"),
                        command("ExecStopPost").get(0),
                        String.join(" ", command("ExecStopPost"))));
        Files.setPosixFilePermissions(program, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    private String setting(String key) {
        String value = unit.get(key);
        if (value == null) {
            throw new IllegalStateException("the unit has no " + key);
        }
        return value;
    }

    private List<String> command(String key) {
        return List.of(setting(key)
                .replace("/usr/lib/ha-arbiter/agent/bin/ha-agent", Checkout.launcher("ha-agent"))
                .replace("/etc/ha-arbiter/agent-%i.yaml", settings.toString())
                .split(" "));
    }

    private long millis(String key) {
        String value = setting(key);
        return value.endsWith("ms")
                ? Long.parseLong(value.substring(0, value.length() - 2))
                : Long.parseLong(value.substring(0, value.length() - 1)) * 1_000;
    }

    Duration watchdogTimeout() {
        return Duration.ofMillis(millis("WatchdogSec"));
    }

    /** Changes a setting of the unit, as a drop-in does. Call before {@link #start}. */
    void set(String key, String value) {
        unit.put(key, value);
    }

    /** Passes the pid of each agent that is started from now on to the listener. */
    void onLaunch(LongConsumer listener) {
        onLaunch = listener;
    }

    /** Like {@code systemctl start}: returns once the agent has reported that it is ready. */
    void start() throws IOException {
        launch();
        Polling.await(unitName + " is ready (see " + directory + ")", TIMEOUT)
                .pollInterval(Duration.ofMillis(2))
                .until(this::isReady);
    }

    private synchronized boolean isReady() {
        return ready;
    }

    private synchronized void launch() throws IOException {
        List<String> command = new ArrayList<>(List.of("sh", "-c", "WATCHDOG_PID=$$ exec \"$@\"", "sh"));
        command.addAll(command("ExecStart"));
        ProcessBuilder builder = builder(command);
        Map<String, String> environment = builder.environment();
        environment.put("NOTIFY_SOCKET", directory.resolve("notify").toString());
        environment.put("WATCHDOG_USEC", Long.toString(TimeUnit.MILLISECONDS.toMicros(millis("WatchdogSec"))));
        ready = false;
        watchdogNanos = 0;
        stopping = false;
        mainProcess = builder.start();
        Files.writeString(directory.resolve("pid"), mainProcess.pid() + "\n");
        onLaunch.accept(mainProcess.pid());
        recordEvent("started");
    }

    private ProcessBuilder builder(List<String> command) {
        ProcessBuilder builder = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
                .redirectOutput(ProcessBuilder.Redirect.appendTo(
                        directory.resolve("log").toFile()));
        String[] variable = setting("Environment").replace("%n", unitName).split("=", 2);
        builder.environment().put(variable[0], variable[1]);
        builder.environment().merge("PATH", directory.resolve("bin").toString(), (path, bin) -> bin + ":" + path);
        return builder;
    }

    private void watch() {
        while (!closed) {
            List<String> lines = listener.next(Duration.ofMillis(5));
            long now = System.nanoTime();
            try {
                onNotification(lines, now);
                checkProcess(now);
            } catch (IOException e) {
                recordEvent("failed: " + e);
                return;
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private synchronized void onNotification(List<String> lines, long now) {
        // A ping starts the timer too, even before the service is ready.
        if (watchdogNanos == 0 && (lines.contains("READY=1") || lines.contains("WATCHDOG=1"))) {
            watchdogNanos = watchdogTimeout().toNanos();
        }
        for (String line : lines) {
            if (line.startsWith("WATCHDOG_USEC=")) {
                watchdogNanos = TimeUnit.MICROSECONDS.toNanos(Long.parseLong(line.split("=", 2)[1]));
                lastPingNanos = now;
            }
        }
        if (lines.contains("READY=1")) {
            ready = true;
            lastPingNanos = now;
            recordEvent("ready");
        }
        if (lines.contains("WATCHDOG=1")) {
            if (ready && pingCount > 0) {
                maxPingGapNanos = Math.max(maxPingGapNanos, now - lastPingNanos);
            }
            lastPingNanos = now;
            pingCount++;
        }
    }

    private void checkProcess(long now) throws IOException, InterruptedException {
        Process process;
        boolean watchdogExpired;
        synchronized (this) {
            process = mainProcess;
            watchdogExpired = watchdogNanos > 0 && !stopping && now - lastPingNanos > watchdogNanos;
        }
        if (process == null) {
            return;
        }
        if (watchdogExpired && process.isAlive()) {
            recordEvent("watchdog");
            signal(process, setting("WatchdogSignal").substring(3));
            process.waitFor();
            onExit(process, "watchdog");
        } else if (!process.isAlive()) {
            boolean success =
                    process.exitValue() == 0 || setting("SuccessExitStatus").equals("" + process.exitValue());
            onExit(
                    process,
                    success ? "success" : process.exitValue() == SIGNAL_EXIT_BASE + SIGKILL ? "signal" : "exit-code");
        }
    }

    private static void signal(Process process, String name) throws IOException, InterruptedException {
        int code = new ProcessBuilder("sh", "-c", "kill -" + name + " " + process.pid())
                .inheritIO()
                .start()
                .waitFor();
        if (code != 0) {
            throw new IOException("kill -" + name + " " + process.pid() + " exited with " + code);
        }
    }

    private void onExit(Process process, String result) throws IOException, InterruptedException {
        recordEvent("ended");
        boolean killed = process.exitValue() == SIGNAL_EXIT_BASE + SIGKILL;
        ProcessBuilder hook = builder(command("ExecStopPost"));
        hook.environment().put("SERVICE_RESULT", result);
        hook.environment().put("EXIT_CODE", killed ? "killed" : "exited");
        hook.environment().put("EXIT_STATUS", killed ? "KILL" : Integer.toString(process.exitValue()));
        int code = hook.start().waitFor();
        recordEvent("hook " + result + " " + code);
        boolean restart;
        synchronized (this) {
            mainProcess = null;
            ready = false;
            pingCount = 0;
            restart = !stopping && setting("Restart").equals("always");
        }
        if (restart) {
            TimeUnit.MILLISECONDS.sleep(millis("RestartSec"));
            launch();
        }
    }

    private void recordEvent(String kind) {
        events.add(new Event(kind, System.nanoTime()));
    }

    /** Like {@code systemctl stop}: returns once the agent has exited and the stop hook has run. */
    void stop() {
        Process process;
        synchronized (this) {
            process = mainProcess;
            stopping = true;
        }
        if (process != null) {
            process.destroy();
            await("hook success 0");
        }
    }

    /** Sends SIGSTOP, and returns the time just before it was sent. */
    long freeze() throws IOException, InterruptedException {
        Process process;
        synchronized (this) {
            process = mainProcess;
            maxPingGapNanos = 0;
        }
        if (process == null) {
            throw new IllegalStateException(unitName + " is not running");
        }
        long now = System.nanoTime();
        signal(process, "STOP");
        return now;
    }

    /** Runs the unit's ExecReload. */
    synchronized void reload() throws IOException, InterruptedException {
        String pid = Long.toString(Objects.requireNonNull(mainProcess).pid());
        new ProcessBuilder(
                        "sh", "-c", setting("ExecReload").replace("/bin/", "").replace("$MAINPID", pid))
                .start()
                .waitFor();
    }

    synchronized int pingCount() {
        return pingCount;
    }

    /** The longest interval between two watchdog pings, in milliseconds. */
    synchronized long maxPingGapMillis() {
        return maxPingGapNanos / 1_000_000;
    }

    /** Waits for the next event of this kind that no earlier call has returned. */
    Event await(String kind) {
        return Polling.await(unitName + " reports '" + kind + "' (see " + directory + ")", TIMEOUT)
                .pollInterval(Duration.ofMillis(2))
                .until(() -> skipTo(kind), Optional::isPresent)
                .orElseThrow();
    }

    private Optional<Event> skipTo(String kind) {
        while (!events.isEmpty()) {
            Event first = events.remove(0);
            if (first.kind().equals(kind)) {
                return Optional.of(first);
            }
            System.out.println(unitName + ": " + first.kind());
        }
        return Optional.empty();
    }

    @Override
    public void close() throws IOException {
        closed = true;
        watcher.interrupt();
        try {
            watcher.join(TIMEOUT.toMillis());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        Process process;
        synchronized (this) {
            process = mainProcess;
        }
        if (process != null) {
            process.destroyForcibly();
        }
        listener.close();
    }
}
