package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Memory;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;

/**
 * Receives the thread exit events of one process from the kernel's netlink process connector. Most threads of a killed
 * server exit within a millisecond or two, long before the last one has freed the memory, so the first event is the
 * moment to probe. A socket filter keeps other processes' events from waking the agent.
 *
 * <p>Needs CAP_NET_ADMIN, the host's network, user and pid namespaces, and a kernel with CONFIG_PROC_EVENTS; otherwise
 * {@link #unavailable} reports why. Confined to one thread.
 */
final class ExitEvents implements AutoCloseable {
    private static final int NETLINK_CONNECTOR = 11;
    private static final int CN_IDX_PROC = 1;
    private static final int CN_VAL_PROC = 1;
    private static final short NLMSG_DONE = 3;
    private static final int PROC_CN_MCAST_LISTEN = 1;
    private static final int PROC_CN_MCAST_IGNORE = 2;
    private static final int SO_ATTACH_FILTER = 26;

    static final int EVENT_NONE = 0;
    static final int EVENT_EXIT = 0x80000000;
    static final int EVENT_COREDUMP = 0x40000000;

    // Field offsets from the start of a datagram: netlink header, connector header, event.
    static final int ID_OFFSET = 16;
    static final int EVENT_TYPE_OFFSET = 36;
    static final int ACK_ERROR_OFFSET = 52;
    static final int TGID_OFFSET = 56;
    static final int EVENT_BYTES = 60;

    private static final int SUBSCRIBE_BYTES = 40;
    private static final int BUFFER_BYTES = 4096;
    private static final int FILTER_LENGTH = 8;
    private static final long SELF_TEST_TIMEOUT_NANOS = TimeUnit.MILLISECONDS.toNanos(300);

    private static final short LOAD_WORD = 0x20;
    private static final short JUMP_IF_EQUAL = 0x15;
    private static final short RETURN = 0x06;

    private final Memory buffer = new Memory(BUFFER_BYTES);
    private final ByteBuffer bytes = buffer.getByteBuffer(0, BUFFER_BYTES).order(ByteOrder.nativeOrder());
    private final Memory pollFd = new Memory(8);
    private final Memory instructions = new Memory(8L * FILTER_LENGTH);
    private final Memory program = new Memory(16);
    private final @Nullable String unavailable;
    private int fd = -1;
    private int pid;

    /** Subscribes, and runs a self-test with a thread of this process. Takes up to 300 ms if events are unavailable. */
    ExitEvents() {
        pollFd.clear();
        String problem;
        try {
            problem = subscribe();
        } catch (LastErrorException e) {
            problem = describeError(e.getErrorCode(), LibC.describe(e));
        }
        unavailable = problem;
        if (problem != null) {
            close();
        }
    }

    private @Nullable String subscribe() {
        fd = LibC.socket(LibC.AF_NETLINK, LibC.SOCK_DGRAM | LibC.SOCK_CLOEXEC, NETLINK_CONNECTOR);
        pollFd.setInt(0, fd);
        pollFd.setShort(4, (short) LibC.POLLIN);
        // Attach the filter before subscribing, so that no other process's event is ever queued.
        watch(LibC.getpid());
        try (Memory address = new Memory(12)) {
            address.clear();
            address.setShort(0, LibC.AF_NETLINK);
            address.setInt(8, CN_IDX_PROC);
            LibC.bind(fd, address, 12);
        }
        sendControl(PROC_CN_MCAST_LISTEN);
        DaemonThreads.create("exit-events-self-test", () -> {}).start();
        long deadline = System.nanoTime() + SELF_TEST_TIMEOUT_NANOS;
        while (System.nanoTime() - deadline < 0) {
            if (!awaitReadable(10)) {
                continue;
            }
            int length = (int) LibC.recv(fd, buffer, BUFFER_BYTES, LibC.MSG_DONTWAIT);
            int error = subscriptionError(bytes, length);
            if (error != 0) {
                return describeError(error, "errno " + error);
            }
            if (isExitEvent(bytes, length, pid)) {
                return null;
            }
        }
        return "the kernel does not deliver them: the agent must run in the host's user and pid namespaces";
    }

    private static String describeError(int error, String text) {
        return switch (error) {
            case LibC.EPERM, LibC.EACCES ->
                "the agent lacks CAP_NET_ADMIN (systemd: AmbientCapabilities=CAP_NET_ADMIN; a container never receives them)";
            case LibC.EPROTONOSUPPORT -> "the kernel was built without CONFIG_PROC_EVENTS";
            case LibC.ECONNREFUSED, LibC.ENOENT ->
                "the kernel sends them in the host's own network namespace only, or was built without"
                        + " CONFIG_PROC_EVENTS";
            default -> "the kernel's process connector is unusable: " + text;
        };
    }

    private void sendControl(int operation) {
        try (Memory request = new Memory(SUBSCRIBE_BYTES)) {
            request.clear();
            request.setInt(0, SUBSCRIBE_BYTES);
            request.setShort(4, NLMSG_DONE);
            request.setInt(ID_OFFSET, CN_IDX_PROC);
            request.setInt(ID_OFFSET + 4, CN_VAL_PROC);
            request.setShort(32, (short) 4);
            request.setInt(EVENT_TYPE_OFFSET, operation);
            LibC.send(fd, request, SUBSCRIBE_BYTES, 0);
        }
    }

    /** Why events are unavailable, as a message for an operator; null if they are available. */
    @Nullable
    String unavailable() {
        return unavailable;
    }

    /** A file descriptor that is readable when there may be an event; -1 if events are unavailable. */
    int fd() {
        return fd;
    }

    /** Watches only the threads of this process from now on. Throws if the kernel rejects the filter. */
    void watch(int targetPid) {
        pid = targetPid;
        // BPF loads words in network byte order, regardless of the host's.
        setInstruction(0, LOAD_WORD, 0, 0, EVENT_TYPE_OFFSET);
        setInstruction(1, JUMP_IF_EQUAL, 4, 0, toNetworkOrder(EVENT_NONE));
        setInstruction(2, JUMP_IF_EQUAL, 1, 0, toNetworkOrder(EVENT_EXIT));
        setInstruction(3, JUMP_IF_EQUAL, 0, 3, toNetworkOrder(EVENT_COREDUMP));
        setInstruction(4, LOAD_WORD, 0, 0, TGID_OFFSET);
        setInstruction(5, JUMP_IF_EQUAL, 0, 1, toNetworkOrder(targetPid));
        setInstruction(6, RETURN, 0, 0, -1);
        setInstruction(7, RETURN, 0, 0, 0);
        program.clear();
        program.setShort(0, (short) FILTER_LENGTH);
        program.setPointer(8, instructions);
        LibC.setsockopt(fd, LibC.SOL_SOCKET, SO_ATTACH_FILTER, program, 16);
    }

    private void setInstruction(int index, short code, int ifTrue, int ifFalse, int operand) {
        long offset = 8L * index;
        instructions.setShort(offset, code);
        instructions.setByte(offset + 2, (byte) ifTrue);
        instructions.setByte(offset + 3, (byte) ifFalse);
        instructions.setInt(offset + 4, operand);
    }

    private static int toNetworkOrder(int word) {
        return ByteOrder.nativeOrder() == ByteOrder.LITTLE_ENDIAN ? Integer.reverseBytes(word) : word;
    }

    /**
     * Reads the queued events without blocking. Returns true if a thread of the process has exited since the last call.
     */
    boolean pollExit() {
        boolean exited = false;
        while (awaitReadable(0)) {
            try {
                int length = (int) LibC.recv(fd, buffer, BUFFER_BYTES, LibC.MSG_DONTWAIT);
                exited |= isExitEvent(bytes, length, pid);
            } catch (LastErrorException e) {
                if (e.getErrorCode() == LibC.ENOBUFS) {
                    // The buffer overflowed and events were dropped; treat that as an exit event.
                    exited = true;
                } else if (e.getErrorCode() == LibC.EAGAIN || e.getErrorCode() == LibC.EINTR) {
                    return exited;
                } else {
                    throw e;
                }
            }
        }
        return exited;
    }

    /** True if this datagram reports a thread exit or a core dump of the process. */
    static boolean isExitEvent(ByteBuffer datagram, int length, int targetPid) {
        if (!isEvent(datagram, length)) {
            return false;
        }
        int eventType = datagram.getInt(EVENT_TYPE_OFFSET);
        return (eventType == EVENT_EXIT || eventType == EVENT_COREDUMP) && datagram.getInt(TGID_OFFSET) == targetPid;
    }

    /** The errno with which the kernel rejected a subscription; 0 for any other datagram. */
    static int subscriptionError(ByteBuffer datagram, int length) {
        return isEvent(datagram, length) && datagram.getInt(EVENT_TYPE_OFFSET) == EVENT_NONE
                ? datagram.getInt(ACK_ERROR_OFFSET)
                : 0;
    }

    private static boolean isEvent(ByteBuffer datagram, int length) {
        return length >= EVENT_BYTES
                && datagram.getInt(ID_OFFSET) == CN_IDX_PROC
                && datagram.getInt(ID_OFFSET + 4) == CN_VAL_PROC;
    }

    private boolean awaitReadable(int timeoutMillis) {
        pollFd.setShort(6, (short) 0);
        try {
            return LibC.poll(pollFd, 1, timeoutMillis) > 0;
        } catch (LastErrorException e) {
            if (e.getErrorCode() != LibC.EINTR) {
                throw e;
            }
            return false;
        }
    }

    /** Unsubscribes. */
    @Override
    public void close() {
        if (fd < 0) {
            return;
        }
        int openFd = fd;
        try {
            if (unavailable == null) {
                // Older kernels count subscribers, and do not notice one that closes without unsubscribing.
                sendControl(PROC_CN_MCAST_IGNORE);
            }
        } finally {
            fd = -1;
            LibC.close(openFd);
        }
    }
}
