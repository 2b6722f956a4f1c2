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
import java.util.function.BiFunction;
import org.haarbiter.common.model.ConnectivityFailure;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ReplicationStatus;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tries once in a while whether a replica beside this agent could follow each of the group's other servers, so that a wrong address, a
 * closed port or a changed password shows before a switch needs it. Has a thread of its own, since a trial may wait.
 */
final class ConnectivityChecker implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ConnectivityChecker.class);

    private static final long TICK_MILLIS = 1_000;
    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    /** The delay before the first trial. Servers start together, and a server that has only just started is in nobody's way yet. */
    private static final long INITIAL_DELAY_NANOS = TimeUnit.SECONDS.toNanos(4);

    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** The delay before a trial is repeated after its first failure, which may be chance. */
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(4);

    private static final int TOLERATED_FAILURES = 1;

    /** How long a source may send nothing before it counts as silent. It sends five heartbeats a second. */
    private static final long SOURCE_TIMEOUT_MILLIS = 1_000;

    private record Check(HostPort server, long dueNanos, int failures) {}

    private final BiFunction<HostPort, Duration, @Nullable ConnectivityFailure> connector;
    private final Ticker ticker;
    private final ScheduledExecutorService scheduler;
    private volatile SortedMap<String, HostPort> targets = Collections.emptySortedMap();
    private volatile SortedMap<String, ConnectivityFailure> connectivityFailures = Collections.emptySortedMap();

    private volatile @Nullable HostPort staleSource;

    /** The silent source at the previous turn, and for how many turns it has been silent. Only the trials' thread uses them. */
    private @Nullable HostPort previousStaleSource;

    private long staleTicks;

    /** The trials, by member. Only the trials' thread uses the map. */
    private final Map<String, Check> checks = new HashMap<>();

    /**
     * Nothing is tried before {@link #start}.
     *
     * @param connector says, within a time limit, why a server can't be followed; null if it can be followed
     */
    ConnectivityChecker(BiFunction<HostPort, Duration, @Nullable ConnectivityFailure> connector, Ticker ticker) {
        this.connector = connector;
        this.ticker = ticker;
        this.scheduler = Executors.newSingleThreadScheduledExecutor(task -> {
            Thread thread = new Thread(task, "agent-sources");
            thread.setDaemon(true);
            return thread;
        });
    }

    void start() {
        scheduler.scheduleWithFixedDelay(this::tick, TICK_MILLIS, TICK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Takes the agent's accepted goal, which names the members to try. One thread at a time. */
    void onGoal(Goal goal) {
        targets = goal.otherMembers();
    }

    /**
     * Takes the replication status of a MySQL or MariaDB server. A source that falls silent is tried ahead of schedule, since a
     * failover from an isolated primary waits for the result. Any thread.
     */
    void onReplicationStatus(ReplicationStatus status) {
        staleSource =
                !status.receiving() || status.sourceLastSeenMillis() >= SOURCE_TIMEOUT_MILLIS ? status.source() : null;
    }

    /** The members that can't be followed from here, by name, with the reason. Any thread. */
    SortedMap<String, ConnectivityFailure> connectivityFailures() {
        return connectivityFailures;
    }

    /** Tries the members whose trial is due. */
    void tick() {
        try {
            SortedMap<String, HostPort> members = targets;
            checks.keySet().retainAll(members.keySet());
            TreeMap<String, ConnectivityFailure> found = new TreeMap<>(connectivityFailures);
            HostPort stale = staleSource;
            staleTicks = Objects.equals(stale, previousStaleSource) ? staleTicks + 1 : 1;
            previousStaleSource = stale;
            // Once for each silence, and not for the short one of a switch.
            HostPort urgent = staleTicks == 2 ? stale : null;
            members.forEach((member, server) -> {
                Check last = checks.get(member);
                if (last == null || !last.server().equals(server)) {
                    checks.put(member, new Check(server, ticker.nanos() + INITIAL_DELAY_NANOS, 0));
                    found.remove(member);
                } else if (ticker.nanos() - last.dueNanos() >= 0 || (server.equals(urgent) && last.failures() == 0)) {
                    check(member, last, found);
                }
            });
            found.keySet().retainAll(members.keySet());
            connectivityFailures = Collections.unmodifiableSortedMap(found);
        } catch (RuntimeException e) {
            LOG.error("trying whether other servers can be followed", e);
        }
    }

    private void check(String member, Check last, SortedMap<String, ConnectivityFailure> found) {
        ConnectivityFailure failure = connector.apply(last.server(), TIMEOUT);
        if (failure == null) {
            if (found.remove(member) != null) {
                LOG.info("a replica here can follow {} again", member);
            }
            checks.put(member, new Check(last.server(), ticker.nanos() + INTERVAL_NANOS, 0));
            return;
        }
        int failures = last.failures() + 1;
        boolean tolerated = failures <= TOLERATED_FAILURES;
        if (!tolerated && !failure.equals(found.put(member, failure))) {
            LOG.warn("a replica here couldn't follow {}: {}", member, failure.reason());
        }
        checks.put(
                member,
                new Check(last.server(), ticker.nanos() + (tolerated ? RETRY_NANOS : INTERVAL_NANOS), failures));
    }

    @Override
    public void close() {
        scheduler.shutdownNow();
    }
}
