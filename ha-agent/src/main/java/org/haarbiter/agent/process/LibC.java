package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Native;
import com.sun.jna.Pointer;

/** The system calls for which Java has no API. Every failure is a {@link LastErrorException} with the errno. */
final class LibC {
    static final int EPERM = 1;
    static final int ENOENT = 2;
    static final int ESRCH = 3;
    static final int EINTR = 4;
    static final int EAGAIN = 11;
    static final int EACCES = 13;
    static final int EPROTONOSUPPORT = 93;
    static final int ENOBUFS = 105;
    static final int ECONNREFUSED = 111;
    static final int EOPNOTSUPP = 95;

    static final short AF_INET = 2;
    static final short AF_INET6 = 10;
    static final short AF_NETLINK = 16;
    static final short AF_PACKET = 17;
    static final short ETH_P_IP = 0x0800;
    static final short ETH_P_ARP = 0x0806;
    static final short ETH_P_IPV6 = (short) 0x86dd;
    static final byte ICMPV6 = 58;
    static final byte NEIGHBOUR_ADVERTISEMENT = (byte) 136;
    static final int MAC_BYTES = 6;

    static final int SOL_SOCKET = 1;
    static final byte IPPROTO_TCP = 6;

    static final int POLLIN = 0x1;
    static final int POLLOUT = 0x4;
    static final int SIGKILL = 9;
    static final int O_RDONLY = 0;
    static final int O_CLOEXEC = 0x80000;
    static final int SOCK_STREAM = 1;
    static final int SOCK_DGRAM = 2;
    static final int SOCK_RAW = 3;
    static final int SOCK_CLOEXEC = 0x80000;
    static final int SOCK_NONBLOCK = 0x800;
    static final int MSG_NOSIGNAL = 0x4000;
    static final int MSG_DONTWAIT = 0x40;

    /**
     * The numbers of the two pidfd system calls. They are the same on every architecture: both were added after
     * numbering was unified.
     */
    static final long SYS_PIDFD_SEND_SIGNAL = 424;

    static final long SYS_PIDFD_OPEN = 434;

    static {
        Native.register(LibC.class, "c");
    }

    private LibC() {}

    static native int socket(int domain, int type, int protocol) throws LastErrorException;

    static native int connect(int fd, Pointer address, int length) throws LastErrorException;

    static native int bind(int fd, Pointer address, int length) throws LastErrorException;

    static native int setsockopt(int fd, int level, int name, Pointer value, int length) throws LastErrorException;

    static native int getsockopt(int fd, int level, int name, Pointer value, Pointer length) throws LastErrorException;

    static native int getsockname(int fd, Pointer address, Pointer length) throws LastErrorException;

    static native int open(String path, int flags) throws LastErrorException;

    static native long pread(int fd, Pointer buffer, long length, long offset) throws LastErrorException;

    static native long recv(int fd, Pointer buffer, long length, int flags) throws LastErrorException;

    static native long send(int fd, Pointer buffer, long length, int flags) throws LastErrorException;

    static native long sendto(int fd, Pointer buffer, long length, int flags, Pointer address, int addressLength)
            throws LastErrorException;

    static native int poll(Pointer fds, long count, int timeoutMillis) throws LastErrorException;

    static native int close(int fd) throws LastErrorException;

    static native int getpid() throws LastErrorException;

    static native int geteuid();

    static native String strerror(int errno);

    static native int clock_gettime(int clock, Pointer timespec) throws LastErrorException;

    /** The ID of the clock that counts a process's CPU time, as clock_getcpuclockid(3) computes it on Linux. */
    static int cpuClockOf(int pid) {
        return (~pid << 3) | 2;
    }

    static native long syscall(long number, long first, long second, long third, long fourth) throws LastErrorException;

    /** The meaning of the errno, for a message. */
    static String describe(LastErrorException e) {
        return switch (e.getErrorCode()) {
            case EPERM -> "not permitted";
            case ENOENT -> "no such file";
            case ESRCH -> "no such process";
            case EACCES -> "access denied";
            case ECONNREFUSED -> "connection refused";
            case EOPNOTSUPP -> "not supported by the kernel";
            default -> "errno " + e.getErrorCode();
        };
    }
}
