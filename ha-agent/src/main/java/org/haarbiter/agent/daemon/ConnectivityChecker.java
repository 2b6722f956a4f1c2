package org.haarbiter.agent.daemon;

import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Periodically checks whether the local server could replicate from each of the group's other servers, so that a wrong
 * address, a closed port or a changed password is detected before a switch. Runs on its own thread, since a check may
 * block.
 */
final class ConnectivityChecker implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ConnectivityChecker.class);

    private static final long TICK_MILLIS = 1_000;
    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    /**
     * The delay before the first check. Servers start together, and one that has just started does not block anything
     * yet.
     */
    private static final long INITIAL_DELAY_NANOS = TimeUnit.SECONDS.toNanos(4);

    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** The retry delay after a first failure, which may be transient. It doubles while the server is unreachable. */
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(4);

    private static final int TOLERATED_FAILURES = 1;

    /** A failed check is repeated only if the leader has responded since this long before it is due. */
    private static final long LEADER_CONTACT_NANOS = RETRY_NANOS / 2;

    /** How long a source may send nothing before it counts as stale. It sends five heartbeats per second. */
    private static final long SOURCE_TIMEOUT_MILLIS = 1_000;

    private record Check(HostPort server, long dueNanos, int failures) {}

    private final BiFunction<HostPort, Duration, @Nullable ConnectivityFailure> connector;
    private final Ticker ticker;
    private final ScheduledExecutorService scheduler;
    private volatile SortedMap<String, HostPort> targets = Collections.emptySortedMap();
    private volatile SortedMap<String, ConnectivityFailure> connectivityFailures = Collections.emptySortedMap();

    private volatile @Nullable HostPort staleSource;
    private volatile long leaderResponseNanos;

    /** Set when a partition may have ended. */
    private final AtomicBoolean recheckFailures = new AtomicBoolean();

    /** The last goal's epoch, and whether the server was last seen receiving. Confined to the agent's loop. */
    private long epoch;

    private boolean receiving;

    /**
     * The stale source at the previous tick; {@code staleTicks} counts its consecutive ticks. Confined to the checker
     * thread.
     */
    private @Nullable HostPort previousStaleSource;

    private long staleTicks;

    /** The checks, by member. Confined to the checker thread. */
    private final Map<String, Check> checks = new HashMap<>();

    /**
     * Creates the checker. No check runs before {@link #start}.
     *
     * @param connector returns, within the timeout, why replication from a server would fail; null if it would work
     */
    ConnectivityChecker(BiFunction<HostPort, Duration, @Nullable ConnectivityFailure> connector, Ticker ticker) {
        this.connector = connector;
        this.ticker = ticker;
        this.leaderResponseNanos = ticker.nanos();
        this.scheduler = Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("connectivity-checker"));
    }

    void start() {
        scheduler.scheduleWithFixedDelay(this::tick, TICK_MILLIS, TICK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Takes the members to check from the accepted goal. Must not be called concurrently. */
    void onGoal(Goal goal) {
        targets = goal.otherMembers();
        if (goal.epoch() != epoch) {
            epoch = goal.epoch();
            recheckFailures.set(true);
        }
    }

    /** Records whether the server receives from a source. Must not be called concurrently. */
    void onReceiving(boolean nowReceiving) {
        if (nowReceiving && !receiving) {
            recheckFailures.set(true);
        }
        receiving = nowReceiving;
    }

    /** Records that this host reaches the leader. Thread-safe. */
    void onLeaderResponse() {
        leaderResponseNanos = ticker.nanos();
    }

    /**
     * Processes the replication status of a MySQL or MariaDB server. A stale source is checked ahead of schedule, since
     * a failover from an isolated primary waits for the result. Thread-safe.
     */
    void onReplicationStatus(ReplicationStatus status) {
        staleSource =
                !status.receiving() || status.sourceLastSeenMillis() >= SOURCE_TIMEOUT_MILLIS ? status.source() : null;
    }

    /** The members that the local server cannot replicate from, by name, with the reason. Thread-safe. */
    SortedMap<String, ConnectivityFailure> connectivityFailures() {
        return connectivityFailures;
    }

    /** Runs the checks that are due. */
    void tick() {
        try {
            SortedMap<String, HostPort> members = targets;
            checks.keySet().retainAll(members.keySet());
            TreeMap<String, ConnectivityFailure> found = new TreeMap<>(connectivityFailures);
            HostPort stale = staleSource;
            staleTicks = Objects.equals(stale, previousStaleSource) ? staleTicks + 1 : 1;
            previousStaleSource = stale;
            // Check once per outage, and skip the brief interruption of a switch.
            HostPort urgent = staleTicks == 2 ? stale : null;
            boolean recheck = recheckFailures.getAndSet(false);
            members.forEach((member, server) -> {
                Check last = checks.get(member);
                if (last == null || !last.server().equals(server)) {
                    checks.put(member, new Check(server, ticker.nanos() + INITIAL_DELAY_NANOS, 0));
                    found.remove(member);
                } else if (isDue(last)
                        || (server.equals(urgent) && last.failures() == 0)
                        || (recheck && found.containsKey(member))) {
                    check(member, last, found);
                }
            });
            found.keySet().retainAll(members.keySet());
            connectivityFailures = Collections.unmodifiableSortedMap(found);
        } catch (RuntimeException e) {
            LOG.error("replication connectivity check failed", e);
        }
    }

    /**
     * A host that is cut off reaches no server, which says nothing about that server. Only a repeated failure is
     * reported, so the repetition waits for contact with the leader. The result would otherwise block a failover after
     * the partition has ended.
     */
    private boolean isDue(Check check) {
        return ticker.nanos() - check.dueNanos() >= 0
                && (check.failures() == 0 || check.dueNanos() - leaderResponseNanos <= LEADER_CONTACT_NANOS);
    }

    private void check(String member, Check last, SortedMap<String, ConnectivityFailure> found) {
        ConnectivityFailure failure = connector.apply(last.server(), TIMEOUT);
        if (failure == null) {
            if (found.remove(member) != null) {
                LOG.info("connectivity check for replication from {} succeeded again", member);
            }
            checks.put(member, new Check(last.server(), ticker.nanos() + INTERVAL_NANOS, 0));
            return;
        }
        int failures = last.failures() + 1;
        boolean tolerated = failures <= TOLERATED_FAILURES;
        if (!tolerated && !failure.equals(found.put(member, failure))) {
            LOG.warn("connectivity check for replication from {} failed: {}", member, failure.reason());
        }
        // Servers count rejected logins and aborted handshakes, and may lock the account or block the host.
        long backoffNanos = Math.min(INTERVAL_NANOS, RETRY_NANOS << Math.min(failures - 1, 3));
        long delayNanos = tolerated || !failure.rejected() ? backoffNanos : INTERVAL_NANOS;
        checks.put(member, new Check(last.server(), ticker.nanos() + delayNanos, failures));
    }

    @Override
    public void close() {
        scheduler.shutdownNow();
    }
}
