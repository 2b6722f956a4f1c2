package org.haarbiter.agent.daemon;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedSelectorException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.process.HostLock;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.BuildVersion;
import org.haarbiter.common.settings.Timing;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One end of the connection between an agent and {@code ha-agent watchdog}, and the rules that both share. The agent
 * sends a {@link Hello}, then {@link WatchdogTimeout#ping} lines, which the watchdog answers with {@link #PING}, and
 * {@link #STOPPED} after a graceful stop. Any other line from the watchdog is its reason for rejecting the agent. One
 * thread may read while others write or close.
 */
final class WatchdogConnection implements AutoCloseable {
    static final String PING = WatchdogTimeout.SHORT.ping;
    static final String STOPPED = "stopped";

    private static final Logger LOG = LoggerFactory.getLogger(WatchdogConnection.class);
    private static final int MAX_LINE_BYTES = 1024;
    private static final long LOCK_RETRY_NANOS = 5_000_000;

    /** A shorter timeout would kill healthy agents on a busy host. */
    private static final int MIN_TIMEOUT_MILLIS = 500;

    /** The timeout if none fits into the lease; the same as the systemd unit's. */
    private static final int LATE_TIMEOUT_MILLIS = 1_000;

    /**
     * An agent's first line.
     *
     * @param namespaces its pid and network namespaces; the pid and the locks have no meaning in others
     * @param settings a digest of the member and its lease. It is the same in every release, because a watchdog may
     *     outlive its agent's upgrade
     * @param build the release
     * @param details a digest of all settings that a fence depends on, which is comparable only within a release
     */
    record Hello(int pid, String namespaces, String settings, String build, String details) {
        /** The line that this process would send. */
        static Hello of(AgentSettings settings) throws IOException {
            Timing timing = settings.timing();
            String member = RunningAgent.lockName(settings);
            List<String> virtualIps = settings.virtualIps().stream()
                    .map(InetAddress::getHostAddress)
                    .toList();
            return new Hello(
                    (int) ProcessHandle.current().pid(),
                    Files.readSymbolicLink(Path.of("/proc/self/ns/pid")) + ","
                            + Files.readSymbolicLink(Path.of("/proc/self/ns/net")),
                    digest(member + " " + timing.leaseMillis() + " " + timing.heartbeatIntervalMillis() + " "
                            + virtualIps),
                    BuildVersion.VERSION.replace(' ', '-'),
                    digest(member + timing + settings.server()));
        }

        private static String digest(String text) {
            return UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.UTF_8)).toString();
        }

        boolean hasSettingsOf(Hello other) {
            return settings.equals(other.settings) && (!build.equals(other.build) || details.equals(other.details));
        }

        /** Null if the line is something else. A later release may append words. */
        static @Nullable Hello parse(String line) {
            String[] words = line.split(" ", -1);
            return line.matches("agent [0-9]{1,9} \\S+ \\S+ \\S+ \\S.*")
                    ? new Hello(Integer.parseInt(words[1]), words[2], words[3], words[4], words[5])
                    : null;
        }

        String line() {
            return "agent " + pid + " " + namespaces + " " + settings + " " + build + " " + details;
        }
    }

    private final SocketChannel channel;
    private final Selector selector;
    private final ByteBuffer input = ByteBuffer.allocate(MAX_LINE_BYTES);

    /** Takes ownership of a connected channel. */
    WatchdogConnection(SocketChannel channel) throws IOException {
        this.channel = channel;
        this.selector = Selector.open();
        channel.configureBlocking(false).register(selector, SelectionKey.OP_READ);
    }

    /** Connects without waiting for the watchdog to accept. */
    static WatchdogConnection connect(Path socket) throws IOException {
        SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
        try {
            channel.configureBlocking(false);
            channel.connect(UnixDomainSocketAddress.of(socket));
            return new WatchdogConnection(channel);
        } catch (IOException e) {
            channel.close();
            throw e;
        }
    }

    static Path socket(AgentSettings settings) {
        return settings.stateDirectory().resolve("watchdog.sock");
    }

    /**
     * The time without a ping after which an agent is killed, in ms: a third of the lease, or less to fence in time.
     */
    static int timeoutMillis(Timing timing) {
        int longest = timing.leaseMillis() - timing.heartbeatIntervalMillis() - WatchdogReporter.HOOK_MILLIS;
        return longest < MIN_TIMEOUT_MILLIS ? LATE_TIMEOUT_MILLIS : Math.min(longest, timing.leaseMillis() / 3);
    }

    /**
     * Takes the lock that the watchdog holds while it fences, and an agent while it first connects. So either the
     * agent waits for the fence, or the watchdog finds the agent and does not begin one.
     *
     * @return null if the lock is still held after the timeout
     */
    static @Nullable HostLock lockFence(AgentSettings settings, long timeoutMillis) throws IOException {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
        while (true) {
            HostLock lock = HostLock.tryAcquire("fence of " + RunningAgent.lockName(settings));
            if (lock != null || deadline - System.nanoTime() <= 0) {
                return lock;
            }
            LockSupport.parkNanos(LOCK_RETRY_NANOS);
        }
    }

    /** Sends a line without blocking. A failure is not reported here: the reader sees the end of the stream. */
    synchronized void send(String line) {
        try {
            channel.write(ByteBuffer.wrap((line + "\n").getBytes(StandardCharsets.UTF_8)));
        } catch (IOException e) {
            LOG.debug("cannot send '{}': {}", line, ErrorText.of(e));
        }
    }

    /**
     * Reads a line. One that has already arrived is returned even if this process was paused beyond the timeout.
     *
     * @return null after the timeout
     * @throws IOException if either end has closed the connection, or the line is too long
     */
    @Nullable
    String readLine(long timeoutMillis) throws IOException {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
        while (true) {
            for (int i = 0; i < input.position(); i++) {
                if (input.get(i) == '\n') {
                    String line = new String(input.array(), 0, i, StandardCharsets.UTF_8);
                    input.flip().position(i + 1).compact();
                    return line;
                }
            }
            long remainingNanos = deadline - System.nanoTime();
            int count = channel.read(input);
            if (count < 0 || (count == 0 && !input.hasRemaining())) {
                throw new EOFException(count < 0 ? "the connection was closed" : "a line is too long");
            }
            if (count == 0) {
                if (remainingNanos <= 0) {
                    return null;
                }
                try {
                    selector.select(key -> {}, TimeUnit.NANOSECONDS.toMillis(remainingNanos) + 1);
                } catch (ClosedSelectorException e) {
                    throw new IOException("the connection was closed", e);
                }
            }
        }
    }

    @Override
    public void close() {
        try (channel) {
            selector.close();
        } catch (IOException e) {
            LOG.warn("cannot close the watchdog connection: {}", ErrorText.of(e));
        }
    }
}
