package org.haarbiter.agent.engine.mysql.workarounds;

import java.time.Duration;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.ToIntFunction;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/**
 * Detects a MySQL server that waits for an ack which it can never receive. An account statement, such as CREATE USER or
 * GRANT, holds the ACL cache lock until its commit is acknowledged, and a replica needs that lock to log in. So does
 * every SET GLOBAL and every query of performance_schema, and KILL does not end the wait. Only a restart does. MariaDB
 * holds only a lock that no login needs.
 *
 * <p>The probe takes no lock, so such a server looks healthy, while one status query stays pending and no commit
 * completes. That is only a suspicion: an account statement or a backup behind one large commit looks the same. The
 * evidence is that fewer replicas are connected than the commit needs, and that no other can log in. Whatever is
 * unknown counts against a deadlock. Confined to the probe thread, except for {@link #expectAcks}.
 */
public final class CommitDeadlockDetector {
    /** A pause of the host lets the timeout pass between two probes. */
    private static final int MIN_PROBES = 4;

    private final long timeoutNanos;
    private final ToIntFunction<Set<Integer>> responsiveClients;
    private final BooleanSupplier loginBlocked;

    private int probes;
    private long sinceNanos;
    private String position = "";

    /** The required acks of a promotion that no status reflects yet. A deadlock may begin before the first one does. */
    private volatile int expectedAcks;

    public CommitDeadlockDetector(LocalServer local) {
        this(
                local.settings().timeouts(),
                ports -> local.connectionReset().countResponsiveClients(ports, DeadDumpThreadKiller.RETRANSMISSIONS),
                () -> isLoginBlocked(local));
    }

    CommitDeadlockDetector(
            ServerTimeouts timeouts, ToIntFunction<Set<Integer>> responsiveClients, BooleanSupplier loginBlocked) {
        this.timeoutNanos = Math.max(timeouts.busyTimeoutMillis(), timeouts.diskTimeoutMillis()) * 1_000_000L;
        this.responsiveClients = responsiveClients;
        this.loginBlocked = loginBlocked;
    }

    /** Discards the evidence: the server has responded to the status query, or is another process. */
    public void reset() {
        probes = 0;
    }

    /** Records the acks that commits will wait for once the server is writable. Call it before a promotion. */
    public void expectAcks(int requiredAcks) {
        expectedAcks = requiredAcks;
    }

    /**
     * Records that the status was read after this response to a probe. A promotion sets the acks before it enables
     * writes.
     */
    public void onStatus(ProbeResult probe) {
        if (probe.writable()) {
            expectedAcks = 0;
        }
    }

    /**
     * Records a response to a probe, and returns true if the server is deadlocked. The last check may take one probe
     * timeout.
     *
     * @param statusBlocked true if the status query is pending, and no disk failure explains that
     * @param requiredAcks the acks that a commit waited for without a timeout, in the last status
     * @param replicaPorts the remote ports of the semi-sync replicas in the last status; null if unknown
     */
    public boolean isDeadlocked(
            ProbeResult probe,
            boolean statusBlocked,
            int requiredAcks,
            @Nullable Set<Integer> replicaPorts,
            long nowNanos) {
        int acks = Math.max(requiredAcks, probe.writable() ? expectedAcks : 0);
        if (!statusBlocked || probe.waitingCommits().isEmpty() || !lacksReplicas(acks, replicaPorts)) {
            reset();
            return false;
        }
        String applied = probe.applied().toString();
        if (probes == 0 || !applied.equals(position)) {
            probes = 0;
            position = applied;
            sinceNanos = nowNanos;
        }
        if (++probes < MIN_PROBES || nowNanos - sinceNanos < timeoutNanos) {
            return false;
        }
        reset();
        return loginBlocked.getAsBoolean();
    }

    /** Asks the kernel, because the server's own count needs the lock. */
    private boolean lacksReplicas(int requiredAcks, @Nullable Set<Integer> replicaPorts) {
        int connected = replicaPorts == null ? -1 : responsiveClients.applyAsInt(replicaPorts);
        return connected >= 0 && connected < requiredAcks;
    }

    private static boolean isLoginBlocked(LocalServer local) {
        try {
            local.openSession(Deadline.after(
                            Duration.ofMillis(local.settings().timeouts().probeTimeoutMillis())))
                    .close();
            return false;
        } catch (MysqlException e) {
            // Blocked logins keep their connections, so clients that retry soon use up all of them.
            return e.kind() == MysqlException.Kind.TIMEOUT || e.isTooManyConnections();
        }
    }
}
