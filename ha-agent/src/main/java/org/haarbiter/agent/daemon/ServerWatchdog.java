package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.haarbiter.agent.daemon.WatchdogConnection.Hello;
import org.haarbiter.agent.process.HostLock;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Timing;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Guards the successive agents of one server from another process, as WatchdogSec and ExecStopPost do in the systemd
 * unit. Confined to the thread of {@link #run}.
 */
final class ServerWatchdog {
    private static final Logger LOG = LoggerFactory.getLogger(ServerWatchdog.class);

    /** The time until an agent's first ping; the same as the unit's TimeoutStartSec. */
    private static final long START_TIMEOUT_MILLIS = 60_000;

    /** An agent needs far less to connect and send its first line. Waiting longer would delay a fence. */
    private static final long CONNECT_MILLIS = 200;

    /** An accepted agent. Its process is null if it had already exited. */
    private record Agent(
            WatchdogConnection connection,
            int pid,
            @Nullable ServerProcess process,
            AgentSettings settings) {}

    private final Supplier<AgentSettings> settings;
    private final Consumer<AgentSettings> fence;
    private final ServerSocketChannel listener;
    private final Selector selector;
    private String lastRejection = "";

    /**
     * Listens in the state directory.
     *
     * @param settings returns the current settings, which are requested for each agent
     * @param fence fences the server
     * @throws IOException if the socket cannot be created, or another watchdog listens on it
     */
    ServerWatchdog(Path socket, Supplier<AgentSettings> settings, Consumer<AgentSettings> fence) throws IOException {
        this.settings = settings;
        this.fence = fence;
        this.listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        try {
            Files.createDirectories(socket.toAbsolutePath().getParent());
            removeStale(socket);
            listener.bind(UnixDomainSocketAddress.of(socket));
            Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-------"));
            this.selector = Selector.open();
            listener.configureBlocking(false).register(selector, SelectionKey.OP_ACCEPT);
        } catch (IOException e) {
            listener.close();
            throw new IOException(
                    "cannot listen at " + socket + ": " + ErrorText.of(e)
                            + " (state-directory must be writable, have a path of at most 90 bytes, and have no other watchdog)",
                    e);
        }
    }

    private static void removeStale(Path socket) throws IOException {
        if (!Files.exists(socket)) {
            return;
        }
        try {
            WatchdogConnection.connect(socket).close();
        } catch (ConnectException e) {
            Files.delete(socket);
            return;
        }
        throw new IOException("another watchdog is running");
    }

    /** Guards one agent after the other, until the thread is interrupted. */
    void run() throws IOException {
        try (listener;
                selector) {
            Agent agent = null;
            while (!Thread.currentThread().isInterrupted()) {
                if (agent == null) {
                    selector.select(key -> {});
                    agent = accept();
                } else {
                    agent = guard(agent);
                }
            }
        }
    }

    /**
     * Returns when the agent is gone and its server is safe. The result is its successor, if one is already running.
     */
    private @Nullable Agent guard(Agent agent) throws IOException {
        String failure;
        try (WatchdogConnection connection = agent.connection();
                ServerProcess process = agent.process()) {
            failure = awaitFailure(connection, process, agent.settings().timing());
        }
        if (failure == null) {
            LOG.info("the agent (pid {}) stopped gracefully; leaving the server unchanged", agent.pid());
            return null;
        }
        LOG.warn("the agent (pid {}) {}; checking the server", agent.pid(), failure);
        // Without the lock the fence goes ahead: its holder is hung, or is no agent.
        try (HostLock lock = WatchdogConnection.lockFence(agent.settings(), CONNECT_MILLIS)) {
            Agent successor = lock == null ? null : accept();
            if (successor == null) {
                fence.accept(agent.settings());
            } else {
                LOG.info("leaving the server unchanged: the next agent already manages it");
            }
            return successor;
        }
    }

    /** Answers pings, and kills an agent that sends none. Returns what happened; null after a graceful stop. */
    private static @Nullable String awaitFailure(
            WatchdogConnection connection, @Nullable ServerProcess process, Timing timing) {
        long waitMillis = START_TIMEOUT_MILLIS;
        try {
            for (String line = connection.readLine(waitMillis); line != null; line = connection.readLine(waitMillis)) {
                if (line.equals(WatchdogConnection.STOPPED)) {
                    return null;
                }
                connection.send(WatchdogConnection.PING);
                waitMillis = Math.max(
                        WatchdogConnection.timeoutMillis(timing),
                        WatchdogTimeout.ofPing(line).minMillis(timing));
            }
        } catch (IOException e) {
            return "exited abnormally";
        }
        String hung = "sent no keep-alive for " + waitMillis + " ms";
        try {
            // The exit is not awaited. A frozen or blocked process survives for now, but never runs its code again.
            if (process != null) {
                process.kill("it " + hung);
            }
            return hung + " and was killed";
        } catch (IOException e) {
            return hung + " and cannot be killed (" + ErrorText.of(e) + ")";
        }
    }

    /** The first waiting agent that can be guarded; null if there is none. */
    private @Nullable Agent accept() throws IOException {
        for (SocketChannel channel = listener.accept(); channel != null; channel = listener.accept()) {
            WatchdogConnection connection = new WatchdogConnection(channel);
            try {
                Agent agent = admit(connection);
                if (agent != null) {
                    return agent;
                }
            } catch (IOException e) {
                LOG.warn("ignoring a connection: {}", ErrorText.of(e));
            }
            connection.close();
        }
        return null;
    }

    private @Nullable Agent admit(WatchdogConnection connection) throws IOException {
        String line = connection.readLine(CONNECT_MILLIS);
        Hello hello = line == null ? null : Hello.parse(line);
        if (hello == null) {
            return reject(connection, "received no valid greeting from the agent");
        }
        AgentSettings current = settings.get();
        Hello own = Hello.of(current);
        if (!hello.namespaces().equals(own.namespaces())) {
            return reject(connection, "runs in another pid or network namespace than the agent");
        }
        if (!hello.hasSettingsOf(own)) {
            return reject(
                    connection,
                    "has other settings than the agent (group, member, address, timing, virtual-ips or server)");
        }
        ServerProcess process = open(hello.pid());
        if (process != null && process.killProblem() != null) {
            process.close();
            return reject(connection, "may not kill the agent, which is PID 1 or runs as another user");
        }
        lastRejection = "";
        LOG.info(
                "guarding the agent (pid {}) with a timeout of {} ms",
                hello.pid(),
                WatchdogConnection.timeoutMillis(current.timing()));
        return new Agent(connection, hello.pid(), process, current);
    }

    private static @Nullable ServerProcess open(int pid) throws IOException {
        try {
            return ServerProcess.of(pid);
        } catch (IOException e) {
            if (ProcessHandle.of(pid).isPresent()) {
                throw e;
            }
            // The rest of its connection tells whether it stopped gracefully.
            return null;
        }
    }

    private @Nullable Agent reject(WatchdogConnection connection, String reason) {
        connection.send(reason);
        if (!reason.equals(lastRejection)) {
            lastRejection = reason;
            LOG.error("the agent is not guarded: this watchdog {}", reason);
        }
        return null;
    }
}
