package org.haarbiter.bench.peers;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.cluster.TestCluster;

/**
 * The script with which MHA and orchestrator redirect clients, as each site writes one. It stores the new primary's
 * address, which the manager's host serves to the clients' {@link ProxyRoute}. It fences nothing.
 */
final class FailoverHook implements AutoCloseable {
    private static final int PORT = 13_001;
    private static final int TIMEOUT_MILLIS = 200;

    private final Path script;
    private final Path announcement;
    private final HostPort firstPrimary;
    private final InetSocketAddress address;
    private final ServerSocket listener;

    FailoverHook(TestCluster cluster, Path workDir) throws Exception {
        firstPrimary = cluster.servers().group().primary().address();
        announcement = Files.writeString(workDir.resolve("new-primary"), "");
        script = Files.writeString(workDir.resolve("failover-hook"), """
                for argument; do
                  case $argument in --new_master_host=*) printf %%s "${argument#*=}" >'%s' ;; esac
                done
                """.formatted(announcement));
        address = new InetSocketAddress(cluster.topology().clientAddress(), PORT);
        listener = cluster.topology().clientHost().call(() -> new ServerSocket(PORT, 0, address.getAddress()));
        cluster.topology()
                .clientHost()
                .threadFactory("hook")
                .newThread(this::serve)
                .start();
    }

    /** The shell command. It ignores all arguments but {@code --new_master_host=HOST}. */
    String command() {
        return "/bin/sh " + script;
    }

    ClientRoute.Factory routes() {
        return host -> new ProxyRoute(host, firstPrimary, this::lookUp);
    }

    private void serve() {
        while (!listener.isClosed()) {
            try (Socket socket = listener.accept()) {
                socket.getOutputStream().write(Files.readAllBytes(announcement));
            } catch (IOException e) {
                if (!listener.isClosed()) {
                    throw new UncheckedIOException(e);
                }
            }
        }
    }

    private Optional<HostPort> lookUp() throws IOException {
        try (Socket socket = new Socket()) {
            socket.connect(address, TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            String host = new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
            return host.isEmpty() ? Optional.empty() : Optional.of(new HostPort(host, firstPrimary.port()));
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
