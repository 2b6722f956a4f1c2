package org.haarbiter.master.daemon;

import com.sun.management.UnixOperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.jspecify.annotations.Nullable;

/**
 * Divides the process's file descriptors among the master's ports, so that clients cannot take those that Raft and the
 * agents need. Thread-safe.
 */
final class DescriptorBudget {
    /** Descriptors for the JVM, the log's files, the Raft port, hooks and outgoing connections. */
    static final int RESERVED = 384;

    /** A limit below this is reported even while no port is full. */
    private static final int MIN_LIMIT = 8_192;

    /** The descriptors that the ports share even if the limit leaves none, so that the master stays usable. */
    private static final int MIN_SHARED = 64;

    private final int limit;
    private final List<ConnectionLimits> restricted = new ArrayList<>();

    /**
     * Restricts the agent port and the Sentinel port. Agents get two thirds of what the small ports leave, or all of it
     * if there is no Sentinel port.
     *
     * @param limit the maximum number of open files of the process
     */
    DescriptorBudget(int limit, ConnectionLimits agents, @Nullable ConnectionLimits sentinel, boolean joinPort) {
        this.limit = limit;
        int remaining = sharedDescriptors(limit) - (joinPort ? 3 : 2) * smallPortConnections();
        restrict(agents, sentinel == null ? remaining : remaining / 3 * 2);
        if (sentinel != null) {
            restrict(sentinel, remaining - agents.maxConnections());
        }
    }

    /**
     * This process's limit of open files; {@link Integer#MAX_VALUE} if it has none or the platform does not report it.
     */
    static int processLimit() {
        long limit = ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
                ? unix.getMaxFileDescriptorCount()
                : -1;
        return limit <= 0 ? Integer.MAX_VALUE : (int) Math.min(limit, Integer.MAX_VALUE);
    }

    private static int sharedDescriptors(int limit) {
        return Math.max(MIN_SHARED, limit - RESERVED);
    }

    private void restrict(ConnectionLimits port, int connections) {
        if (connections < port.maxConnections()) {
            port.restrictTo(connections);
            restricted.add(port);
        }
    }

    /** The maximum number of connections of the admin port, and also of the embedded DNS server. */
    int smallPortConnections() {
        return sharedDescriptors(limit) / 8;
    }

    /** Returns a warning if the limit is very low or a restricted port has used 90% of its share; otherwise null. */
    @Nullable
    Problem problem() {
        boolean nearlyFull = restricted.stream().anyMatch(port -> port.connections() >= 0.9 * port.maxConnections());
        if (limit >= MIN_LIMIT && !nearlyFull) {
            return null;
        }
        StringBuilder message = new StringBuilder("The master's limit of " + limit + " open files is too low.");
        for (ConnectionLimits port : restricted) {
            message.append(" The " + port.port() + " port accepts only " + port.maxConnections() + " connections.");
        }
        return Problem.warning(
                ProblemCode.OPEN_FILE_LIMIT_LOW,
                message.toString(),
                "Raise the limit to 65536 (LimitNOFILE, or ulimit -n) and restart the master.");
    }
}
