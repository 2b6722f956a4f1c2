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
 * Finds the process of a MySQL or MariaDB server. {@code SO_PEERCRED} names the process that created the listening socket, which may be
 * systemd, a wrapper or a proxy. So a process counts only if it executes a server program, and is tied to this server by the socket, the
 * data directory or the pid file. Thread-safe; every method reads {@code /proc} again.
 */
public final class SqlProcessLocator {
    /** Includes variants such as mysqld-debug, but not the wrappers mysqld_safe and mariadbd-safe. */
    private static final Pattern PROGRAM = Pattern.compile("(mysqld|mariadbd)(-debug|[-.]?[0-9][0-9.]*)?");

    private static final Pattern SPACES = Pattern.compile(" +");

    /** The flags of a listening socket in {@code /proc/net/unix}. */
    private static final String LISTENING = "00010000";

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
        boolean open() {
            try {
                return Files.readSymbolicLink(descriptor).toString().equals(link(inode));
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
        return ProcessTable.runs(pid, PROGRAM);
    }

    /**
     * The pid of the server that works in the data directory, also before it listens; -1 if there is none. A server changes into its
     * data directory at the beginning of its startup.
     *
     * @throws IOException if none was found, and the agent may not inspect some server process
     */
    public int byDataDirectory() throws IOException {
        AccessDeniedException denied = null;
        for (int pid : ProcessTable.running(PROGRAM)) {
            try {
                if (worksInDataDirectory(pid)) {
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
    public @Nullable Listener bySocket() throws IOException {
        for (int pid : ProcessTable.running(PROGRAM)) {
            Listener listener = listener(pid);
            if (listener != null) {
                return listener;
            }
        }
        return null;
    }

    private @Nullable Listener listener(int pid) throws IOException {
        try {
            List<Integer> inodes = listeners(ProcessTable.file(pid, "net/unix"), ProcessTable.file(pid, "root"));
            if (inodes.isEmpty()) {
                return null;
            }
            var sockets = ServerProcess.sockets(pid);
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
     * The pid of the only server process that this pid file names; -1 if there is none. If the agent may inspect the process, it must
     * also work in the data directory: servers in containers have equal paths and pids.
     *
     * @param pidFile the server's {@code @@pid_file}
     */
    public int byPidFile(String pidFile) throws IOException {
        List<Integer> named = new ArrayList<>();
        for (int pid : ProcessTable.running(PROGRAM)) {
            boolean matches;
            try {
                Path file = ProcessTable.file(pid, (pidFile.startsWith("/") ? "root" : "cwd/") + pidFile);
                matches = worksInDataDirectory(pid) && contains(file, ProcessTable.innerPid(pid));
            } catch (AccessDeniedException e) {
                matches = contains(dataDirectory.resolve(pidFile), pid);
            }
            if (matches) {
                named.add(pid);
            }
        }
        return named.size() == 1 ? named.get(0) : -1;
    }

    /**
     * True if the socket listens although its server does not run. A connection would then make systemd start a server that an operator
     * or a rebuild has stopped. False if that cannot be determined.
     *
     * @param exitedPid a server that is known to be exiting, which {@code /proc} may still list as running; -1 if there is none
     */
    public boolean listensWithoutServer(int exitedPid) throws IOException {
        if (listeners(Path.of("/proc/self/net/unix"), Path.of("/")).isEmpty()) {
            return false;
        }
        for (int pid : ProcessTable.running(PROGRAM)) {
            try {
                if (pid != exitedPid && (worksInDataDirectory(pid) || listener(pid) != null)) {
                    return false;
                }
            } catch (AccessDeniedException e) {
                return false;
            }
        }
        return true;
    }

    private boolean worksInDataDirectory(int pid) throws IOException {
        return sameFile(ProcessTable.file(pid, "cwd"), dataDirectory);
    }

    /** The inodes of the listening sockets that are bound to the server's path, given a socket table and the root of its paths. */
    private List<Integer> listeners(Path table, Path root) throws IOException {
        List<Integer> inodes = new ArrayList<>();
        for (String line : Files.readAllLines(table, StandardCharsets.ISO_8859_1)) {
            if (!line.contains(LISTENING) || !line.endsWith("/" + socket.getFileName())) {
                continue;
            }
            String[] fields = SPACES.split(line, 8);
            if (fields.length == 8 && fields[3].equals(LISTENING) && isSocket(Path.of(root + "/" + fields[7]))) {
                inodes.add(Integer.parseUnsignedInt(fields[6]));
            }
        }
        return inodes;
    }

    private boolean isSocket(Path path) throws IOException {
        return Files.exists(path) && sameFile(path, socket);
    }

    private static boolean sameFile(Path one, Path other) throws IOException {
        try {
            return Files.isSameFile(one, other);
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    private static boolean contains(Path pidFile, int pid) throws IOException {
        return Files.isRegularFile(pidFile)
                && Files.isReadable(pidFile)
                && Files.readString(pidFile, StandardCharsets.ISO_8859_1)
                        .strip()
                        .equals(Integer.toString(pid));
    }

    private static String link(int inode) {
        return "socket:[" + Integer.toUnsignedString(inode) + "]";
    }
}
