package org.haarbiter.testkit.server;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.ServerBinaries;

/** A real HAProxy process. Thread-safe. */
public final class HaproxyServer implements AutoCloseable {
    private final Path directory;
    private final ChildProcess process;

    /**
     * Creates a HAProxy that isn't started yet. Throws if there is no HAProxy on this machine.
     *
     * @param directory the directory for all files; it is created
     * @param configuration the configuration, with one {@code stats socket} line, whose path is replaced by
     *     {@link #socket}
     */
    public HaproxyServer(Path directory, String configuration, Host host) throws IOException {
        this.directory = Files.createDirectories(directory).toAbsolutePath();
        Path file = this.directory.resolve("haproxy.cfg");
        String line = "stats socket " + socket();
        String config = configuration.replaceFirst("stats socket \\S+", line);
        if (!config.contains(line)) {
            throw new IllegalArgumentException("no line 'stats socket PATH' in the configuration:\n" + configuration);
        }
        Files.writeString(file, config);
        this.process = new ChildProcess(
                "haproxy",
                host,
                List.of(ServerBinaries.haproxy().path().toString(), "-db", "-f", file.toString()),
                this.directory.resolve("haproxy.log"));
    }

    private Path socket() {
        return directory.resolve("admin.sock");
    }

    /** Starts HAProxy and returns at once. */
    public void start() throws IOException {
        process.start();
    }

    /**
     * The states of a backend's servers, by name. A state is {@code UP}, {@code DOWN}, {@code UP 1/2} after a failed
     * check, {@code DOWN 1/4} after a successful check, or {@code no check}.
     *
     * @throws IOException if HAProxy cannot be queried, or has no such backend
     */
    public TreeMap<String, String> serverStates(String backend) throws IOException {
        TreeMap<String, String> states = new TreeMap<>();
        List<String> lines = query("show stat").lines().toList();
        List<String> columns = List.of(lines.get(0).substring("# ".length()).split(",", -1));
        int status = columns.indexOf("status");
        for (String line : lines) {
            String[] fields = line.split(",", -1);
            boolean isServer = fields.length > status && !fields[1].equals("BACKEND") && !fields[1].equals("FRONTEND");
            if (isServer && fields[0].equals(backend)) {
                states.put(fields[1], fields[status]);
            }
        }
        if (states.isEmpty()) {
            throw new IOException("HAProxy has no backend '" + backend + "'");
        }
        return states;
    }

    /** The backend's servers to which HAProxy sends clients now. */
    public List<String> upServers(String backend) throws IOException {
        List<String> up = new ArrayList<>();
        serverStates(backend).forEach((server, state) -> {
            if (state.startsWith("UP")) {
                up.add(server);
            }
        });
        return up;
    }

    private String query(String command) throws IOException {
        try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            channel.connect(UnixDomainSocketAddress.of(socket()));
            ByteBuffer request = ByteBuffer.wrap((command + "\n").getBytes(StandardCharsets.US_ASCII));
            while (request.hasRemaining()) {
                channel.write(request);
            }
            return new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new IOException(
                    "can't query HAProxy '" + command + "' at " + socket() + ". Its log ends with:\n"
                            + process.logTail(),
                    e);
        }
    }

    /** Kills HAProxy and waits for it to exit. The directory is kept. */
    @Override
    public void close() throws IOException {
        process.close();
    }
}
