package org.haarbiter.agent.process;

import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads the socket tables of a network namespace from a directory such as {@code /proc/PID/net}. Inodes are unsigned.
 */
public final class SocketTable {
    private static final String TCP_LISTENING = "0A";

    /** The TCP states in which a process can still get or answer a request: established, close-wait and listening. */
    private static final Set<String> TCP_OPEN = Set.of("01", "08", TCP_LISTENING);

    private static final String UNIX_LISTENING = "00010000";

    /** Any user can put a line break into a socket's path, so not every line of the table is a row. */
    private static final Pattern UNIX_LISTENER =
            Pattern.compile("\\S+ +\\S+ +\\S+ +" + UNIX_LISTENING + " +\\S+ +\\S+ +(\\d{1,10}) (.+)", Pattern.DOTALL);

    /** Matches listeners, and the connections that they have accepted, which have the same name. */
    private static final Pattern UNIX_NAMED = Pattern.compile("(?:\\S+ +){6}(\\d{1,10}) .+", Pattern.DOTALL);

    /**
     * A listening TCP socket.
     *
     * @param uid the ID of the user that created it
     */
    public record TcpListener(InetSocketAddress address, int uid, int inode) {}

    /**
     * A listening Unix domain socket.
     *
     * @param path as the process that bound it wrote it: it may be relative, or an abstract name that begins with
     *     {@code @}
     */
    public record UnixListener(String path, int inode) {}

    private interface RowHandler<T> {
        void accept(T row) throws IOException;
    }

    private SocketTable() {}

    /** The IPv4 and IPv6 listeners. A missing table, as on a host without IPv6, counts as empty. */
    public static List<TcpListener> tcpListeners(Path directory) throws IOException {
        List<TcpListener> listeners = new ArrayList<>();
        forEachTcpRow(directory, fields -> {
            if (fields[3].equals(TCP_LISTENING)) {
                listeners.add(new TcpListener(
                        address(fields[1]), Integer.parseUnsignedInt(fields[7]), Integer.parseUnsignedInt(fields[9])));
            }
        });
        return listeners;
    }

    private static void forEachTcpRow(Path directory, RowHandler<String[]> handler) throws IOException {
        for (Path table : List.of(directory.resolve("tcp"), directory.resolve("tcp6"))) {
            if (Files.exists(table)) {
                forEachLine(table, line -> {
                    String[] fields = line.strip().split(" +", -1);
                    if (fields.length > 9) {
                        handler.accept(fields);
                    }
                });
            }
        }
    }

    /** The table of a busy host does not fit into the agent's heap. */
    private static void forEachLine(Path table, RowHandler<String> handler) throws IOException {
        try (BufferedReader reader = Files.newBufferedReader(table, StandardCharsets.ISO_8859_1)) {
            for (String line = reader.readLine(); line != null; line = reader.readLine()) {
                handler.accept(line);
            }
        }
    }

    /** Classifies those of these sockets that may serve a client. */
    static ServingSockets servingSockets(Path directory, Set<Integer> inodes) throws IOException {
        Set<Integer> listeners = new HashSet<>();
        Map<Integer, Integer> remotePorts = new HashMap<>();
        Set<Integer> unixConnections = new HashSet<>();
        forEachTcpRow(directory, fields -> {
            if (TCP_OPEN.contains(fields[3]) && inodes.contains(Integer.parseUnsignedInt(fields[9]))) {
                int inode = Integer.parseUnsignedInt(fields[9]);
                if (fields[3].equals(TCP_LISTENING)) {
                    listeners.add(inode);
                } else {
                    remotePorts.put(inode, address(fields[2]).getPort());
                }
            }
        });
        forEachLine(directory.resolve("unix"), line -> {
            Matcher row = UNIX_NAMED.matcher(line);
            if (row.matches() && inodes.contains((int) Long.parseLong(row.group(1)))) {
                (UNIX_LISTENER.matcher(line).matches() ? listeners : unixConnections)
                        .add((int) Long.parseLong(row.group(1)));
            }
        });
        return new ServingSockets(!listeners.isEmpty(), remotePorts, unixConnections.size());
    }

    /** The Unix domain listeners that have a name. */
    public static List<UnixListener> unixListeners(Path directory) throws IOException {
        List<UnixListener> listeners = new ArrayList<>();
        forEachLine(directory.resolve("unix"), line -> {
            Matcher row = UNIX_LISTENER.matcher(line);
            if (line.contains(UNIX_LISTENING) && row.matches()) {
                listeners.add(new UnixListener(row.group(2), (int) Long.parseLong(row.group(1))));
            }
        });
        return listeners;
    }

    /** The entries of {@code /proc/PID/fd} that are sockets, by inode. */
    public static Map<Integer, Path> descriptors(int pid) throws IOException {
        Map<Integer, Path> inodes = new HashMap<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(Path.of("/proc/" + pid + "/fd"))) {
            for (Path file : files) {
                String target;
                try {
                    target = Files.readSymbolicLink(file).toString();
                } catch (NoSuchFileException e) {
                    // Closed since the directory was listed.
                    continue;
                }
                if (target.startsWith("socket:[")) {
                    inodes.put(Integer.parseUnsignedInt(target.substring(8, target.length() - 1)), file);
                }
            }
        }
        return inodes;
    }

    /** The kernel prints an address as 32-bit words in the CPU's byte order. */
    private static InetSocketAddress address(String hex) throws IOException {
        int colon = hex.indexOf(':');
        ByteBuffer bytes = ByteBuffer.allocate(colon / 2).order(ByteOrder.nativeOrder());
        for (int i = 0; i < colon; i += 8) {
            bytes.putInt(HexFormat.fromHexDigits(hex, i, i + 8));
        }
        return new InetSocketAddress(
                InetAddress.getByAddress(bytes.array()), Integer.parseInt(hex.substring(colon + 1), 16));
    }
}
