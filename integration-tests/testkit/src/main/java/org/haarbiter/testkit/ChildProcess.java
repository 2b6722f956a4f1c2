package org.haarbiter.testkit;

import com.sun.jna.Library;
import com.sun.jna.Native;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A server child process that can be started, frozen, killed and restarted. Its output goes to a log file. It is killed
 * if it is still running when this JVM exits. The pid is that of the server, because the wrapper shell uses {@code
 * exec}.
 *
 * <p>Thread-safe.
 */
public final class ChildProcess implements AutoCloseable {

    private static final Duration FREEZE_TIMEOUT = Duration.ofSeconds(10);

    private static final int SIGKILL = 9;
    private static final int SIGTERM = 15;
    private static final int SIGCONT = 18;
    private static final int SIGSTOP = 19;

    private static final Set<ChildProcess> RUNNING = ConcurrentHashMap.newKeySet();

    /** Once the JVM is exiting, a supervisor must not restart what the shutdown hook has killed. */
    private static volatile boolean exiting;

    static {
        // Load the native library now. That takes 100 ms or more, which must not fall between a fault's timestamp and
        // the fault.
        LibC.INSTANCE.kill(Math.toIntExact(ProcessHandle.current().pid()), 0);
        Runtime.getRuntime().addShutdownHook(new Thread(ChildProcess::killAll, "child-process-cleanup"));
    }

    /**
     * Restart rules that emulate a service manager. The process is checked every 100 ms.
     *
     * @param restartCode the exit code that triggers a restart; 0 for none
     * @param startRequest a file that triggers a start if it appears while the process is exiting or down; the file is
     *     then deleted
     */
    public record Supervision(int restartCode, Path startRequest) {
        boolean restartsAfter(int exitCode) {
            return restartCode != 0 && exitCode == restartCode;
        }
    }

    private static final long SUPERVISION_NANOS = 100_000_000;

    private interface LibC extends Library {
        LibC INSTANCE = Native.load("c", LibC.class);

        int kill(int pid, int signal);
    }

    private final String name;
    private final List<String> command;
    private final Path log;
    private final @Nullable Supervision supervision;
    private final boolean isLauncher;
    private @Nullable Process process;
    /** The server process that the launcher started; null until it is found. */
    private @Nullable ProcessHandle launchedServer;

    private boolean supervisionSuspended;

    /**
     * Creates an unsupervised process that isn't started yet.
     *
     * @param name the name for messages
     * @param command program and arguments
     * @param log the file to which the output is appended
     */
    public ChildProcess(String name, Host host, List<String> command, Path log) {
        this(name, host, command, log, null);
    }

    /** Creates a process that is not started yet, and that is restarted according to {@code supervision}. */
    public ChildProcess(String name, Host host, List<String> command, Path log, @Nullable Supervision supervision) {
        this(name, host, command, log, supervision, false);
    }

    /**
     * Creates a process for a launcher: a program that starts the server as its only Java child, and exits when the
     * server does. Once the server exists, signals and the pid refer to it.
     */
    public static ChildProcess launcher(String name, Host host, List<String> command, Path log) {
        return new ChildProcess(name, host, command, log, null, true);
    }

    private ChildProcess(
            String name,
            Host host,
            List<String> command,
            Path log,
            @Nullable Supervision supervision,
            boolean isLauncher) {
        this.isLauncher = isLauncher;
        this.name = name;
        this.log = log;
        this.supervision = supervision;
        List<String> fullCommand = new ArrayList<>(host.commandPrefix());
        // Disable core dumps: dumping several gigabytes would delay detection of the exit.
        fullCommand.addAll(List.of("sh", "-c", "ulimit -c 0; exec \"$@\"", "sh"));
        fullCommand.addAll(command);
        this.command = List.copyOf(fullCommand);
    }

    private static void killAll() {
        exiting = true;
        RUNNING.forEach(ChildProcess::killWithDescendants);
    }

    private static final class Supervisor {
        static {
            Thread thread = new Thread(Supervisor::run, "child-process-supervisor");
            thread.setDaemon(true);
            thread.start();
        }

        /** Triggers class initialization, which starts the thread once. */
        static void ensureStarted() {}

        private static void run() {
            while (true) {
                RUNNING.forEach(ChildProcess::supervise);
                LockSupport.parkNanos(SUPERVISION_NANOS);
            }
        }
    }

    /** Applies the restart rules once. */
    synchronized void supervise() {
        Process current = process;
        if (supervision == null || current == null || supervisionSuspended) {
            return;
        }
        try {
            // As with systemctl start, a request for a running process has no effect. If it were kept, it would restart
            // the process after a later kill, without its start hook. But an agent regards an exiting server as
            // stopped, so a request during the exit must wait for its end.
            boolean requested = Files.exists(supervision.startRequest());
            if (requested) {
                if (isExiting(current)) {
                    return;
                }
                Files.deleteIfExists(supervision.startRequest());
            }
            if (!current.isAlive() && (requested || supervision.restartsAfter(current.exitValue()))) {
                start();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(name + " can't be restarted", e);
        }
    }

    /** True from the exit of the main thread, which empties the command line, until this JVM has seen the exit. */
    private static boolean isExiting(Process child) {
        try {
            return Files.readAllBytes(Path.of("/proc/" + child.pid() + "/cmdline")).length == 0 && child.isAlive();
        } catch (IOException e) {
            // The process has been reaped.
            return child.isAlive();
        }
    }

    /** Ignores the restart code and start requests until the next {@link #start}. */
    public synchronized void suspendSupervision() {
        supervisionSuspended = true;
    }

    /** Starts the process unless it is already running. */
    public synchronized void start() throws IOException {
        if (isAlive() || exiting) {
            return;
        }
        supervisionSuspended = false;
        ProcessBuilder builder = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
                .redirectInput(ProcessBuilder.Redirect.from(new File("/dev/null")));
        String preload = FlushDelay.CONFIGURED.preload();
        if (!preload.isEmpty()) {
            builder.environment().merge("LD_PRELOAD", preload, (inherited, added) -> inherited + ":" + added);
        }
        if (supervision != null) {
            // Tells mysqld that a supervisor will restart it.
            builder.environment()
                    .put(
                            "MYSQLD_PARENT_PID",
                            String.valueOf(ProcessHandle.current().pid()));
            Supervisor.ensureStarted();
            // Discard a start request that was made while the process was running.
            Files.deleteIfExists(supervision.startRequest());
        }
        launchedServer = null;
        process = builder.start();
        RUNNING.add(this);
    }

    /** The pid of the process that was started last. */
    public synchronized long pid() {
        Process child = requireProcess();
        if (isLauncher && launchedServer == null && runsJava(child.toHandle())) {
            launchedServer =
                    child.children().filter(ChildProcess::runsJava).findFirst().orElse(null);
        }
        return launchedServer == null ? child.pid() : launchedServer.pid();
    }

    private static boolean runsJava(ProcessHandle process) {
        return process.info().command().filter(path -> path.endsWith("/java")).isPresent();
    }

    /** Whether the process runs; true also while it is frozen, and while the kernel still tears it down. */
    public synchronized boolean isAlive() {
        return process != null && process.isAlive();
    }

    /** Sends SIGKILL and returns at once: the kernel may take long to free the memory. */
    public void kill9() {
        signal(SIGKILL);
    }

    /** Sends SIGTERM and returns at once. */
    public void terminate() {
        signal(SIGTERM);
    }

    /**
     * Sends SIGSTOP, which suspends the process but leaves its sockets open. Waits until all threads have stopped
     * (about a millisecond), because until then a thread may still respond.
     */
    public void freeze() {
        signal(SIGSTOP);
        long deadline = System.nanoTime() + FREEZE_TIMEOUT.toNanos();
        while (isAlive() && !isStopped(pid())) {
            if (System.nanoTime() - deadline > 0) {
                throw new IllegalStateException(
                        name + " (pid " + pid() + ") still runs " + FREEZE_TIMEOUT.toMillis() + " ms after SIGSTOP");
            }
            LockSupport.parkNanos(100_000L);
        }
    }

    private static boolean isStopped(long pid) {
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(Path.of("/proc/" + pid + "/task"))) {
            for (Path thread : threads) {
                String stat = Files.readString(thread.resolve("stat"), StandardCharsets.ISO_8859_1);
                // The state letter follows the command name, which is in parentheses and may itself contain
                // parentheses.
                char state = stat.charAt(stat.lastIndexOf(')') + 2);
                // R and S have not stopped yet. A thread in D (uninterruptible I/O) stops before it runs again.
                if (state == 'R' || state == 'S') {
                    return false;
                }
            }
            return true;
        } catch (IOException | DirectoryIteratorException e) {
            // A thread or the process exited during the scan. The caller retries until its deadline.
            return false;
        }
    }

    /** Sends SIGCONT. */
    public void thaw() {
        signal(SIGCONT);
    }

    private synchronized void signal(int signal) {
        // Only this JVM reaps the child, so the pid cannot have been reused while isAlive() is true. A launcher reaps
        // the server just before it exits, so the server is checked separately.
        if (isAlive()) {
            int pid = Math.toIntExact(pid());
            if (launchedServer == null || launchedServer.isAlive()) {
                LibC.INSTANCE.kill(pid, signal);
            }
        }
    }

    /** Waits for the process to exit; throws on timeout. */
    public void awaitExit(Duration timeout) throws IOException {
        Process current;
        synchronized (this) {
            current = process;
        }
        if (current == null) {
            return;
        }
        try {
            if (!current.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
                throw new IOException(
                        name + " (pid " + current.pid() + ") still runs after " + timeout.toMillis() + " ms");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while waiting for the exit of " + name, e);
        }
    }

    /** The exit code of the process that was started last; 128 + N after signal N. Throws while the process runs. */
    public synchronized int exitCode() {
        return requireProcess().exitValue();
    }

    /** The last lines of the log, for messages. */
    public String logTail() {
        return tail(log);
    }

    public static String tail(Path file) {
        try {
            String text = new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
            return text.substring(Math.max(0, text.length() - 2_000));
        } catch (IOException e) {
            return "(no log: " + e.getMessage() + ")";
        }
    }

    private Process requireProcess() {
        if (process == null) {
            throw new IllegalStateException(name + " was never started");
        }
        return process;
    }

    private synchronized void killWithDescendants() {
        // Listed first, because an orphan is no descendant any more. Killed last, so that the parent cannot replace
        // them.
        List<ProcessHandle> descendants =
                isAlive() ? requireProcess().descendants().toList() : List.of();
        kill9();
        descendants.forEach(ProcessHandle::destroyForcibly);
    }

    /** Kills the process and its descendants, and waits for the process to exit. */
    @Override
    public void close() throws IOException {
        suspendSupervision();
        killWithDescendants();
        awaitExit(Duration.ofSeconds(60));
        RUNNING.remove(this);
    }
}
