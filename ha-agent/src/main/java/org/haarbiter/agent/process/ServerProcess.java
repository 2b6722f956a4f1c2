package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Memory;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.Niceness;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A handle on one process that is safe against pid reuse. Thread-safe, except that {@link #awaitExit} is confined to
 * one thread.
 */
public final class ServerProcess implements WatchedProcess, AutoCloseable {
    private static final int INIT_PID = 1;
    private static final int STAT_BYTES = 1024;
    /**
     * The length of the clock tick in which the kernel reports CPU time to user space. It is the same on every host.
     */
    static final int TICK_MILLIS = 10;

    /** Identifies the current boot of the host. */
    public static final String BOOT_ID = bootId();

    private static final String CGROUP_ROOT = "/sys/fs/cgroup";

    /** How cgroup v2 and v1 show a frozen group. */
    private static final Set<String> FROZEN_STATES = Set.of("frozen 1", "FROZEN");

    private static final Logger LOG = LoggerFactory.getLogger(ServerProcess.class);

    private final int pid;
    private final int pidfd;
    private final int statFd;
    private final String instance;
    private final @Nullable Problem killProblem;
    private final Memory pollFds = new Memory(16);
    private final Memory timespec = new Memory(2L * Long.BYTES);
    private final Memory statMemory = new Memory(STAT_BYTES);
    private final ByteBuffer statText = statMemory.getByteBuffer(0, STAT_BYTES);
    private final ProcStat stat = new ProcStat();
    private final Set<Runnable> sessionClosers = ConcurrentHashMap.newKeySet();
    private volatile List<InetSocketAddress> listeners = List.of();
    private volatile @Nullable String exitReason;
    private volatile boolean indirect;
    private volatile SqlProcessLocator.@Nullable Listener inheritedListener;
    private boolean closed;
    private @Nullable String killReason;

    /** The number of active callers of {@link #boostPriority}: a fence may run concurrently with another command. */
    private int boostCount;

    private int nicenessBefore;

    private ServerProcess(int pid, int pidfd, int statFd) throws IOException {
        this.pid = pid;
        this.pidfd = pidfd;
        this.statFd = statFd;
        pollFds.clear();
        pollFds.setInt(0, pidfd);
        pollFds.setShort(4, (short) LibC.POLLIN);
        pollFds.setShort(12, (short) LibC.POLLIN);
        String reason = pollExit();
        if (reason != null && stat.startTicks() == 0) {
            throw new IOException(reason);
        }
        this.instance = instance(pid, stat);
        this.killProblem = probeKill();
    }

    private @Nullable Problem probeKill() {
        try {
            signal(0);
            return null;
        } catch (IOException e) {
            return Problem.warning(
                    ProblemCode.SERVER_NOT_KILLABLE,
                    "The agent could not fence this server if it hung: " + ErrorText.of(e) + ".",
                    pid == INIT_PID
                            ? "Let a separate container own the pid namespace: the watchdog container with Docker, or"
                                    + " shareProcessNamespace: true in Kubernetes."
                            : "Run the agent as the server's user, or give it CAP_KILL.");
        }
    }

    /** Why {@link #kill} would fail, as probed when the process was found; null if it would work. */
    public @Nullable Problem killProblem() {
        return killProblem;
    }

    private static String instance(int pid, ProcStat stat) {
        return BOOT_ID + "/" + pid + "/" + stat.startTicks();
    }

    /** The pid in a value of {@link #instance}; -1 if the value does not identify a process. */
    public static int pidOf(String instance) {
        String[] parts = instance.split("/", -1);
        return parts.length == 3 && parts[0].equals(BOOT_ID) ? Integer.parseInt(parts[1]) : -1;
    }

    /**
     * The path of the main task's stat file. The process-wide file is avoided, because each read sums the times of all
     * threads.
     */
    private static String statFile(int pid) {
        return "/proc/" + pid + "/task/" + pid + "/stat";
    }

    /**
     * Opens a handle on a process.
     *
     * @throws IOException if there is no such process, or it is in another pid namespace
     */
    public static ServerProcess of(int pid) throws IOException {
        if (pid <= 0) {
            throw new IOException("the server's process is not visible from here (pid " + pid
                    + "): the agent must run in the same pid namespace as its server");
        }
        int pidfd = -1;
        int statFd = -1;
        try {
            pidfd = (int) LibC.syscall(LibC.SYS_PIDFD_OPEN, pid, 0, 0, 0);
            statFd = LibC.open(statFile(pid), LibC.O_RDONLY | LibC.O_CLOEXEC);
            return new ServerProcess(pid, pidfd, statFd);
        } catch (LastErrorException | IOException e) {
            closeFd(statFd);
            closeFd(pidfd);
            throw e instanceof IOException io
                    ? io
                    : new IOException("process " + pid + ": " + LibC.describe((LastErrorException) e), e);
        }
    }

    /** The agent's effective user ID. */
    public static int effectiveUid() {
        return LibC.geteuid();
    }

    /**
     * Records that another process, such as systemd or a proxy, created the socket by which this server is reached.
     *
     * @param listener the server's own descriptor of that socket; null if it has none, as behind a proxy
     */
    public void markIndirect(SqlProcessLocator.@Nullable Listener listener) {
        inheritedListener = listener;
        indirect = true;
    }

    /** True after {@link #markIndirect}. The listening sockets may then outlive this process. */
    public boolean isIndirect() {
        return indirect;
    }

    /**
     * True if the server has closed an inherited listening socket. A connection would wait there, and start the next
     * server.
     */
    public boolean hasClosedInheritedListener() {
        SqlProcessLocator.Listener listener = inheritedListener;
        return listener != null && !listener.isOpen();
    }

    /** The inodes of the process's open sockets. */
    Set<Integer> sockets() throws IOException {
        return SocketTable.descriptors(pid).keySet();
    }

    /**
     * Lists the process's listeners and connections.
     *
     * @throws IOException if it has exited, or belongs to another user
     */
    public ServingSockets servingSockets() throws IOException {
        try {
            return SocketTable.servingSockets(Path.of("/proc/" + pid + "/net"), sockets());
        } catch (DirectoryIteratorException e) {
            throw e.getCause();
        }
    }

    /** Registers the action that closes one of the agent's sessions with this process. It must not block. */
    public void addSession(Runnable closer) {
        sessionClosers.add(closer);
    }

    public void removeSession(Runnable closer) {
        sessionClosers.remove(closer);
    }

    /** Closes the agent's idle sessions, for which MySQL's shutdown would wait 10 s. */
    public void closeSessions() {
        sessionClosers.forEach(Runnable::run);
    }

    /** False if the process has neither a listener nor a connection to a client. True if that cannot be determined. */
    public boolean mayServeClients() {
        try {
            return !servingSockets().isEmpty();
        } catch (IOException e) {
            LOG.warn("cannot list the sockets of server process {}: {}", pid, ErrorText.of(e));
            return true;
        }
    }

    /**
     * True if the process listens on that TCP port, on any address. An agent with another user or user namespace cannot
     * see which process owns a socket. Then the port must belong to the process's user, and the process must run that
     * program.
     *
     * @param program a substring of the process's command line
     * @throws IOException if the process has exited
     */
    public boolean listensAt(int port, String program) throws IOException {
        Path process = Path.of("/proc/" + pid);
        Set<Integer> inodes = null;
        try {
            inodes = sockets();
        } catch (AccessDeniedException e) {
            if (!Files.readString(process.resolve("cmdline"), StandardCharsets.ISO_8859_1)
                    .contains(program)) {
                return false;
            }
        }
        Object user = Files.getAttribute(process, "unix:uid");
        List<InetSocketAddress> found = new ArrayList<>();
        for (SocketTable.TcpListener listener : SocketTable.tcpListeners(process.resolve("net"))) {
            if (inodes == null
                    ? listener.address().getPort() == port && user.equals(listener.uid())
                    : inodes.contains(listener.inode())) {
                found.add(listener.address());
            }
        }
        listeners = List.copyOf(found);
        return found.stream().anyMatch(address -> address.getPort() == port);
    }

    /** The addresses at which the last {@link #listensAt} has found the process listening. Thread-safe. */
    public List<InetSocketAddress> listeners() {
        return listeners;
    }

    @Override
    public int pid() {
        return pid;
    }

    @Override
    public String instance() {
        return instance;
    }

    @Override
    public @Nullable String exitReason() {
        return exitReason;
    }

    @Override
    public synchronized @Nullable String pollExit() {
        if (exitReason != null || closed) {
            return exitReason;
        }
        String reason;
        try {
            long length = LibC.pread(statFd, statMemory, STAT_BYTES, 0);
            reason = length <= 0
                    ? "is no longer in /proc"
                    : stat.parse(statText, (int) length) ? stat.exitReason() : null;
        } catch (LastErrorException e) {
            if (e.getErrorCode() == LibC.EINTR) {
                return null;
            }
            reason = "is no longer in /proc (" + LibC.describe(e) + ")";
        }
        return reason == null ? null : recordExit(reason);
    }

    private synchronized String recordExit(String evidence) {
        String reason = "pid " + pid + " " + (killReason == null ? evidence : "was killed by its agent: " + killReason);
        exitReason = reason;
        return reason;
    }

    /**
     * True if the process's files are closed, so that any listener on its port belongs to another process. Also true if
     * that cannot be determined. Works after {@link #close} too, because a watcher closes the handle as soon as the
     * process exits.
     */
    public boolean hasFullyExited() {
        byte[] text;
        try {
            text = Files.readAllBytes(Path.of(statFile(pid)));
        } catch (IOException e) {
            return true;
        }
        ProcStat current = new ProcStat();
        return !current.parse(ByteBuffer.wrap(text), text.length)
                || current.hasFullyExited()
                || !instance.equals(instance(pid, current));
    }

    @Override
    public synchronized boolean isStopped() {
        return pollExit() == null && stat.isStopped();
    }

    @Override
    public synchronized long cpuNanos() {
        try {
            LibC.clock_gettime(LibC.cpuClockOf(pid), timespec);
            return timespec.getLong(0) * 1_000_000_000 + timespec.getLong(Long.BYTES);
        } catch (LastErrorException e) {
            return -1;
        }
    }

    @Override
    public boolean isFrozen() {
        try {
            for (String line : Files.readAllLines(Path.of("/proc/" + pid + "/cgroup"))) {
                String[] fields = line.split(":", 3);
                Path state = fields[1].isEmpty()
                        ? Path.of(CGROUP_ROOT, fields[2], "cgroup.events")
                        : Path.of(CGROUP_ROOT, fields[1], fields[2], "freezer.state");
                if (Files.isReadable(state)
                        && Files.readAllLines(state).stream().anyMatch(FROZEN_STATES::contains)) {
                    return true;
                }
            }
        } catch (IOException e) {
            LOG.debug("cannot read the cgroups of server process {}: {}", pid, ErrorText.of(e));
        }
        return isStopped();
    }

    @Override
    public synchronized boolean isTraced() {
        return pollExit() == null && stat.isTraced();
    }

    @Override
    public boolean waitsForDisk() {
        try (DirectoryStream<Path> tasks = Files.newDirectoryStream(Path.of("/proc/" + pid + "/task"))) {
            for (Path task : tasks) {
                if (isUninterruptible(task)) {
                    return true;
                }
            }
        } catch (IOException | DirectoryIteratorException e) {
            LOG.debug("cannot list the threads of server process {}: {}", pid, ErrorText.of(e));
        }
        return false;
    }

    private static boolean isUninterruptible(Path task) {
        ProcStat thread = new ProcStat();
        try {
            byte[] text = Files.readAllBytes(task.resolve("stat"));
            return thread.parse(ByteBuffer.wrap(text), text.length) && thread.isUninterruptible();
        } catch (IOException e) {
            // The thread has exited.
            return false;
        }
    }

    /**
     * Waits for the process to exit, then probes it. Returns the exit reason; null if it has not exited. Confined to
     * one thread.
     *
     * @param timeoutMillis the longest wait before the probe
     * @param wakeFd a file descriptor that ends the wait as soon as it is readable; -1 for none
     */
    @Nullable
    String awaitExit(int timeoutMillis, int wakeFd) {
        try {
            // poll() ignores a negative descriptor.
            pollFds.setInt(8, wakeFd);
            if (LibC.poll(pollFds, 2, timeoutMillis) > 0 && pollFds.getShort(6) != 0) {
                return recordExit("no longer exists");
            }
        } catch (LastErrorException e) {
            if (e.getErrorCode() != LibC.EINTR) {
                throw e;
            }
        }
        return pollExit();
    }

    /**
     * Sends SIGKILL to exactly this process, even if it is stopped. Does nothing if it has exited.
     *
     * @param reason why, as a clause for the {@link #exitReason}
     * @throws IOException if the agent is not permitted to kill it, or it is PID 1
     */
    public synchronized void kill(String reason) throws IOException {
        boolean alive = pollExit() == null;
        signal(LibC.SIGKILL);
        if (alive) {
            killReason = reason;
        }
    }

    private void signal(int number) throws IOException {
        if (closed) {
            return;
        }
        if (pid == INIT_PID) {
            // The system call would report success: see pid_namespaces(7).
            throw new IOException(
                    "the server is PID 1 of the agent's pid namespace, so the kernel ignores SIGKILL for it");
        }
        try {
            LibC.syscall(LibC.SYS_PIDFD_SEND_SIGNAL, pidfd, number, 0, 0);
        } catch (LastErrorException e) {
            if (e.getErrorCode() != LibC.ESRCH) {
                throw new IOException("cannot send a signal to the server (pid " + pid + "): " + LibC.describe(e), e);
            }
        }
    }

    /**
     * Gives an exiting process the lowest priority. Its last thread keeps a CPU busy freeing memory, for about 90 ms
     * per resident gigabyte, and other servers on the host need that CPU now.
     */
    public void lowerPriority() {
        try {
            Niceness.setProcess(pid, Niceness.MAX_NICE);
        } catch (IOException e) {
            LOG.debug("cannot lower the priority of exiting server process {}: {}", pid, ErrorText.of(e));
        }
    }

    /**
     * Raises the priority of the process's main thread above the caller's, if permitted (CAP_SYS_NICE). For a server
     * that does all its work in that thread and must respond quickly.
     *
     * @return true if the caller must call {@link #restorePriority}
     */
    public synchronized boolean boostPriority() {
        try {
            if (boostCount == 0) {
                nicenessBefore = Niceness.ofThread(pid);
                Niceness.setThread(pid, Math.min(nicenessBefore, Niceness.boostedFromCaller()));
            }
            boostCount++;
            return true;
        } catch (IOException e) {
            LOG.debug("cannot raise the priority of server process {}: {}", pid, ErrorText.of(e));
            return false;
        }
    }

    /** Restores the former priority, once all callers of {@link #boostPriority} are done. */
    public synchronized void restorePriority() {
        boostCount--;
        try {
            if (boostCount == 0 && pollExit() == null) {
                int boostedNiceness = Niceness.ofThread(pid);
                Niceness.setThread(pid, nicenessBefore);
                // A child forked meanwhile, such as for a snapshot, inherits the boost and would keep it for minutes.
                for (int child : children()) {
                    if (Niceness.ofThread(child) == boostedNiceness) {
                        Niceness.setThread(child, nicenessBefore);
                    }
                }
            }
        } catch (IOException e) {
            LOG.warn("cannot restore the priority of server process {} or of its children: {}", pid, ErrorText.of(e));
        }
    }

    /** The child processes of the main thread; empty if the kernel does not list them (CONFIG_PROC_CHILDREN). */
    private int[] children() throws IOException {
        Path file = Path.of("/proc/" + pid + "/task/" + pid + "/children");
        String pids = Files.exists(file) ? Files.readString(file).strip() : "";
        return pids.isEmpty()
                ? new int[0]
                : Arrays.stream(pids.split(" ", -1)).mapToInt(Integer::parseInt).toArray();
    }

    /** Closes the handle. {@link #exitReason} keeps its last value. */
    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            closeFd(statFd);
            closeFd(pidfd);
        }
    }

    private static void closeFd(int fd) {
        if (fd >= 0) {
            LibC.close(fd);
        }
    }

    private static String bootId() {
        try {
            return Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
        } catch (IOException e) {
            throw new IllegalStateException("/proc is not readable: the agent needs Linux with /proc", e);
        }
    }

    @Override
    public String toString() {
        return instance;
    }
}
