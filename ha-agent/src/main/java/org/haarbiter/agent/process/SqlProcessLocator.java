package org.haarbiter.agent.process;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds the process of a MySQL or MariaDB server. {@code SO_PEERCRED} names the process that created the listening
 * socket, which may be systemd, a wrapper or a proxy. So a process counts only if it executes a server program, and is
 * tied to this server by the socket, the data directory or the pid file. Thread-safe; every method reads {@code /proc}
 * again.
 */
public final class SqlProcessLocator {
    /** Includes variants such as mysqld-debug, but not the wrappers mysqld_safe and mariadbd-safe. */
    private static final Pattern PROGRAM = Pattern.compile("(mysqld|mariadbd)(-debug|[-.]?[0-9][0-9.]*)?");

    private final Path socket;
    private final Path dataDirectory;

    /**
     * A server process that has the listening socket open.
     *
     * @param descriptor the socket's entry in {@code /proc/PID/fd}
     * @param inode the socket's inode
     */
    public record Listener(int pid, Path descriptor, int inode) {
        /** False once the process has closed the socket, as it does at the beginning of a shutdown. */
        boolean isOpen() {
            try {
                return Files.readSymbolicLink(descriptor).toString().equals(socketLink(inode));
            } catch (IOException e) {
                return false;
            }
        }
    }

    /** Both paths are as the agent sees them, and need not exist. */
    public SqlProcessLocator(Path socket, Path dataDirectory) {
        this.socket = socket;
        this.dataDirectory = dataDirectory;
    }

    /** True if the process executes a server program. */
    public static boolean isServer(int pid) {
        return ProcessTable.isRunning(pid, PROGRAM);
    }

    /**
     * The pid of the server whose working directory is the data directory, even before it listens; -1 if there is none.
     * A server changes into its data directory early in its startup.
     *
     * @throws IOException if none was found, and the agent is not permitted to inspect some server process
     */
    public int findByDataDirectory() throws IOException {
        AccessDeniedException denied = null;
        for (int pid : ProcessTable.findRunning(PROGRAM)) {
            try {
                if (runsInDataDirectory(pid)) {
                    return pid;
                }
            } catch (AccessDeniedException e) {
                denied = e;
            }
        }
        if (denied != null) {
            throw new IOException(
                    "the agent may not read " + denied.getFile() + ": run it as the server's user", denied);
        }
        return -1;
    }

    /** The server process that has the listening socket open, whichever process created it; null if none is visible. */
    public @Nullable Listener findBySocket() throws IOException {
        for (int pid : ProcessTable.findRunning(PROGRAM)) {
            Listener listener = findListener(pid);
            if (listener != null) {
                return listener;
            }
        }
        return null;
    }

    private @Nullable Listener findListener(int pid) throws IOException {
        try {
            List<Integer> inodes = listenerInodes(ProcessTable.file(pid, "net"), ProcessTable.file(pid, "root"));
            if (inodes.isEmpty()) {
                return null;
            }
            var sockets = SocketTable.descriptors(pid);
            for (int inode : inodes) {
                Path descriptor = sockets.get(inode);
                if (descriptor != null) {
                    return new Listener(pid, descriptor, inode);
                }
            }
            return null;
        } catch (AccessDeniedException | NoSuchFileException e) {
            // Another user's server, or one that has just exited.
            return null;
        }
    }

    /**
     * The pid of the only server process that matches this pid file; -1 if there is none. If the agent can inspect the
     * process, its working directory must also be the data directory: servers in containers have identical paths and
     * pids.
     *
     * @param pidFile the server's {@code @@pid_file}
     */
    public int findByPidFile(String pidFile) throws IOException {
        List<Integer> matchingPids = new ArrayList<>();
        for (int pid : ProcessTable.findRunning(PROGRAM)) {
            boolean matches;
            try {
                Path file = ProcessTable.file(pid, (pidFile.startsWith("/") ? "root" : "cwd/") + pidFile);
                matches = runsInDataDirectory(pid) && containsPid(file, ProcessTable.namespacePid(pid));
            } catch (AccessDeniedException e) {
                matches = containsPid(dataDirectory.resolve(pidFile), pid);
            }
            if (matches) {
                matchingPids.add(pid);
            }
        }
        return matchingPids.size() == 1 ? matchingPids.get(0) : -1;
    }

    /**
     * True if the socket listens although its server does not run. A connection would then make systemd start a server
     * that an operator or a rebuild has stopped. False if that cannot be determined.
     *
     * @param exitedPid a server that is known to be exiting, which {@code /proc} may still list as running; -1 if there
     *     is none
     */
    public boolean listensWithoutServer(int exitedPid) throws IOException {
        if (listenerInodes(Path.of("/proc/self/net"), Path.of("/")).isEmpty()) {
            return false;
        }
        for (int pid : ProcessTable.findRunning(PROGRAM)) {
            try {
                if (pid != exitedPid && (runsInDataDirectory(pid) || findListener(pid) != null)) {
                    return false;
                }
            } catch (AccessDeniedException e) {
                return false;
            }
        }
        return true;
    }

    private boolean runsInDataDirectory(int pid) throws IOException {
        return isSameFile(ProcessTable.file(pid, "cwd"), dataDirectory);
    }

    /**
     * The inodes of the listening sockets that are bound to the server's path, given the directory of the socket tables
     * and the root of their paths.
     */
    private List<Integer> listenerInodes(Path tables, Path root) throws IOException {
        List<Integer> inodes = new ArrayList<>();
        for (SocketTable.UnixListener listener : SocketTable.unixListeners(tables)) {
            if (listener.path().endsWith("/" + socket.getFileName())
                    && isSocket(Path.of(root + "/" + listener.path()))) {
                inodes.add(listener.inode());
            }
        }
        return inodes;
    }

    private boolean isSocket(Path path) throws IOException {
        return Files.exists(path) && isSameFile(path, socket);
    }

    private static boolean isSameFile(Path a, Path b) throws IOException {
        try {
            return Files.isSameFile(a, b);
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    private static boolean containsPid(Path pidFile, int pid) throws IOException {
        return Files.isRegularFile(pidFile)
                && Files.isReadable(pidFile)
                && Files.readString(pidFile, StandardCharsets.ISO_8859_1)
                        .strip()
                        .equals(Integer.toString(pid));
    }

    private static String socketLink(int inode) {
        return "socket:[" + Integer.toUnsignedString(inode) + "]";
    }
}
