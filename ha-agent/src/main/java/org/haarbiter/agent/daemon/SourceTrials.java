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
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Goal;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tries once in a while whether a replica beside this agent could follow each of the group's other servers, so that a wrong address, a
 * closed port or a changed password shows before a switch needs it. Has a thread of its own, since a trial may wait.
 */
final class SourceTrials implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SourceTrials.class);

    private static final long TURN_MILLIS = 1_000;
    private static final Duration LIMIT = Duration.ofSeconds(3);

    /** The delay before the first trial. Servers start together, and a server that has only just started is in nobody's way yet. */
    private static final long FIRST_NANOS = TimeUnit.SECONDS.toNanos(4);

    private static final long EACH_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** The delay before a trial is repeated after its first failure, which may be chance. */
    private static final long AGAIN_NANOS = TimeUnit.SECONDS.toNanos(4);

    private static final int MOST_BY_CHANCE = 1;

    /** How long a source may send nothing before it counts as silent. It sends five heartbeats a second. */
    private static final long SILENT_MILLIS = 1_000;

    private record Trial(Endpoint server, long dueNanos, int failures) {}

    private final BiFunction<Endpoint, Duration, @Nullable Unreached> engine;
    private final Ticker ticker;
    private final ScheduledExecutorService thread;
    private volatile SortedMap<String, Endpoint> wanted = Collections.emptySortedMap();
    private volatile SortedMap<String, Unreached> unreached = Collections.emptySortedMap();

    private volatile @Nullable Endpoint silentSource;

    /** The silent source at the previous turn, and for how many turns it has been silent. Only the trials' thread uses them. */
    private @Nullable Endpoint previousSilentSource;

    private long silentTurns;

    /** The trials, by member. Only the trials' thread uses the map. */
    private final Map<String, Trial> trials = new HashMap<>();

    /**
     * Nothing is tried before {@link #start}.
     *
     * @param engine says, within a time limit, why a server can't be followed; null if it can be followed
     */
    SourceTrials(BiFunction<Endpoint, Duration, @Nullable Unreached> engine, Ticker ticker) {
        this.engine = engine;
        this.ticker = ticker;
        this.thread = Executors.newSingleThreadScheduledExecutor(task -> {
            Thread made = new Thread(task, "agent-sources");
            made.setDaemon(true);
            return made;
        });
    }

    void start() {
        thread.scheduleWithFixedDelay(this::turn, TURN_MILLIS, TURN_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Takes the agent's accepted goal, which names the members to try. One thread at a time. */
    void told(Goal goal) {
        wanted = goal.others();
    }

    /**
     * Takes the replication status of a MySQL or MariaDB server. A source that falls silent is tried ahead of schedule, since a
     * failover from an isolated primary waits for the result. Any thread.
     */
    void observed(ReplicationStatus status) {
        silentSource = !status.receiving() || status.sourceHeardMillis() >= SILENT_MILLIS ? status.source() : null;
    }

    /** The members that can't be followed from here, by name, with the reason. Any thread. */
    SortedMap<String, Unreached> unreached() {
        return unreached;
    }

    /** Tries the members whose trial is due. */
    void turn() {
        try {
            SortedMap<String, Endpoint> members = wanted;
            trials.keySet().retainAll(members.keySet());
            TreeMap<String, Unreached> found = new TreeMap<>(unreached);
            Endpoint silent = silentSource;
            silentTurns = Objects.equals(silent, previousSilentSource) ? silentTurns + 1 : 1;
            previousSilentSource = silent;
            // Once for each silence, and not for the short one of a switch.
            Endpoint urgent = silentTurns == 2 ? silent : null;
            members.forEach((member, server) -> {
                Trial last = trials.get(member);
                if (last == null || !last.server().equals(server)) {
                    trials.put(member, new Trial(server, ticker.nanos() + FIRST_NANOS, 0));
                    found.remove(member);
                } else if (ticker.nanos() - last.dueNanos() >= 0 || (server.equals(urgent) && last.failures() == 0)) {
                    tryOut(member, last, found);
                }
            });
            found.keySet().retainAll(members.keySet());
            unreached = Collections.unmodifiableSortedMap(found);
        } catch (RuntimeException e) {
            LOG.error("trying whether other servers can be followed", e);
        }
    }

    private void tryOut(String member, Trial last, SortedMap<String, Unreached> found) {
        Unreached why = engine.apply(last.server(), LIMIT);
        if (why == null) {
            if (found.remove(member) != null) {
                LOG.info("a replica here can follow {} again", member);
            }
            trials.put(member, new Trial(last.server(), ticker.nanos() + EACH_NANOS, 0));
            return;
        }
        int failures = last.failures() + 1;
        boolean byChance = failures <= MOST_BY_CHANCE;
        if (!byChance && !why.equals(found.put(member, why))) {
            LOG.warn("a replica here couldn't follow {}: {}", member, why.reason());
        }
        trials.put(member, new Trial(last.server(), ticker.nanos() + (byChance ? AGAIN_NANOS : EACH_NANOS), failures));
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
