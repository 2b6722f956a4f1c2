package org.haarbiter.testkit;

import com.sun.jna.LastErrorException;
import com.sun.jna.Library;
import com.sun.jna.Native;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Forwards frames between two network interfaces in both directions, in order and with a delay. It replaces netem,
 * which not every kernel has. Frames are forwarded unchanged, including offloaded checksums and oversized segments, so
 * the hosts observe only the delay.
 */
final class DelayedLink implements AutoCloseable {

    private static final int AF_PACKET = 17;
    private static final int SOCK_RAW = 3;
    private static final int SOCK_CLOEXEC = 0x80000;
    private static final int SOL_SOCKET = 1;
    private static final int SO_RCVBUF = 8;
    private static final int SO_RCVTIMEO = 20;
    private static final int SOL_PACKET = 263;
    private static final int PACKET_VNET_HDR = 15;
    private static final int PACKET_IGNORE_OUTGOING = 23;
    private static final short ETH_P_ALL = 3;
    private static final int EAGAIN = 11;
    private static final int MAX_FRAME_BYTES = 70_000;
    private static final int RECEIVE_BUFFER = 8 << 20;

    /** The capacity of the frame queue. As in a switch's buffer, frames that arrive when it is full are lost. */
    private static final int MAX_FRAMES = 20_000;

    private static final long WAIT_MILLIS = 100;

    private interface LibC extends Library {
        LibC INSTANCE = Native.load("c", LibC.class);

        int socket(int domain, int type, int protocol) throws LastErrorException;

        int bind(int socket, byte[] address, int length) throws LastErrorException;

        int setsockopt(int socket, int level, int option, byte[] value, int length) throws LastErrorException;

        int recv(int socket, byte[] buffer, long length, int flags) throws LastErrorException;

        int send(int socket, byte[] buffer, long length, int flags) throws LastErrorException;

        int if_nametoindex(String name) throws LastErrorException;

        int close(int descriptor) throws LastErrorException;
    }

    private record Frame(ByteBuffer bytes, long dueNanos) {}

    /** One direction. */
    private final class Direction {
        private final int from;
        private final int to;
        private final Random random;
        private final ArrayBlockingQueue<Frame> frames = new ArrayBlockingQueue<>(MAX_FRAMES);

        Direction(int from, int to, long seed) {
            this.from = from;
            this.to = to;
            this.random = new Random(seed);
        }

        void receiveLoop() {
            byte[] buffer = new byte[MAX_FRAME_BYTES];
            long lastDue = System.nanoTime();
            while (running) {
                int length = receive(from, buffer);
                if (length > 0) {
                    long jitter = Math.round((2 * random.nextDouble() - 1) * jitterNanos);
                    long due = System.nanoTime() + delayNanos + jitter;
                    // Jitter must not reorder frames.
                    lastDue = due - lastDue > 0 ? due : lastDue;
                    if (!frames.offer(new Frame(ByteBuffer.wrap(Arrays.copyOf(buffer, length)), lastDue))) {
                        // The queue is full: drop the frame, as a real link does, and back off briefly.
                        LockSupport.parkNanos(1_000L);
                    }
                }
            }
        }

        void sendLoop() {
            try {
                while (running) {
                    Frame frame = frames.poll(WAIT_MILLIS, TimeUnit.MILLISECONDS);
                    while (frame != null && running && frame.dueNanos() - System.nanoTime() > 0) {
                        LockSupport.parkNanos(frame.dueNanos() - System.nanoTime());
                    }
                    if (frame != null && running) {
                        send(to, frame.bytes().array());
                    }
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private final long delayNanos;
    private final long jitterNanos;
    private final List<Integer> sockets = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean running = true;

    private DelayedLink(Duration delay, Duration jitter) {
        this.delayNanos = delay.toNanos();
        this.jitterNanos = jitter.toNanos();
    }

    /**
     * Joins two interfaces of the calling thread's network namespace.
     *
     * @param delay the delay of each frame, each way
     * @param jitter how much the delay may vary up or down; at most {@code delay}
     */
    static DelayedLink join(
            String firstDevice, String secondDevice, Duration delay, Duration jitter, ThreadFactory factory)
            throws IOException {
        if (jitter.isNegative() || jitter.compareTo(delay) > 0) {
            throw new IllegalArgumentException("jitter: " + jitter + " (must be 0 to the delay, " + delay + ")");
        }
        DelayedLink link = new DelayedLink(delay, jitter);
        try {
            int first = link.open(firstDevice);
            int second = link.open(secondDevice);
            for (Direction direction :
                    List.of(link.new Direction(first, second, 1), link.new Direction(second, first, 2))) {
                link.threads.add(factory.newThread(direction::receiveLoop));
                link.threads.add(factory.newThread(direction::sendLoop));
            }
        } catch (LastErrorException e) {
            link.close();
            throw new IOException("can't forward frames between " + firstDevice + " and " + secondDevice, e);
        }
        link.threads.forEach(Thread::start);
        return link;
    }

    private int open(String device) {
        LibC c = LibC.INSTANCE;
        // Protocol 0: nothing is received before the socket is bound to its interface.
        int socket = c.socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
        sockets.add(socket);
        setOption(socket, SOL_PACKET, PACKET_VNET_HDR, intBytes(1));
        setOption(socket, SOL_PACKET, PACKET_IGNORE_OUTGOING, intBytes(1));
        setOption(socket, SOL_SOCKET, SO_RCVBUF, intBytes(RECEIVE_BUFFER));
        ByteBuffer timeval = ByteBuffer.allocate(16).order(ByteOrder.nativeOrder());
        timeval.putLong(0).putLong(TimeUnit.MILLISECONDS.toMicros(WAIT_MILLIS));
        setOption(socket, SOL_SOCKET, SO_RCVTIMEO, timeval.array());
        ByteBuffer address = ByteBuffer.allocate(20).order(ByteOrder.nativeOrder());
        address.putShort((short) AF_PACKET);
        address.order(ByteOrder.BIG_ENDIAN).putShort(ETH_P_ALL);
        address.order(ByteOrder.nativeOrder()).putInt(c.if_nametoindex(device));
        c.bind(socket, address.array(), address.capacity());
        return socket;
    }

    private static void setOption(int socket, int level, int option, byte[] value) {
        LibC.INSTANCE.setsockopt(socket, level, option, value, value.length);
    }

    private static byte[] intBytes(int value) {
        return ByteBuffer.allocate(4)
                .order(ByteOrder.nativeOrder())
                .putInt(value)
                .array();
    }

    /** Receives a frame and returns its length; 0 on timeout or error. */
    private static int receive(int socket, byte[] buffer) {
        try {
            return LibC.INSTANCE.recv(socket, buffer, buffer.length, 0);
        } catch (LastErrorException e) {
            if (e.getErrorCode() == EAGAIN) {
                return 0;
            }
            // The interface is down or was removed. Back off to avoid spinning until the link is closed.
            LockSupport.parkNanos(1_000_000L);
            return 0;
        }
    }

    private static void send(int socket, byte[] frame) {
        try {
            LibC.INSTANCE.send(socket, frame, frame.length, 0);
        } catch (LastErrorException e) {
            // The send buffer is full or the interface is down: drop the frame, as a real link does.
            LockSupport.parkNanos(1_000L);
        }
    }

    /** Closes the link. Frames in flight are lost. */
    @Override
    public void close() {
        running = false;
        for (Thread thread : threads) {
            try {
                thread.join(10 * WAIT_MILLIS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        for (int socket : sockets) {
            LibC.INSTANCE.close(socket);
        }
        sockets.clear();
    }
}
