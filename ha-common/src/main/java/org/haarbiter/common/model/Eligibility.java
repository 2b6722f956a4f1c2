package org.haarbiter.common.model;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A server's eligibility for promotion, apart from its current state. The agent determines it while the server is a
 * replica, so that operators learn of blockers before a failure.
 *
 * @param blockers the promotion blockers; any of them prevents automatic promotion
 * @param connectivityFailures the members that this server could not replicate from, by name
 * @param purged the history that the server can no longer send to a replica, in the engine's format; empty if none or
 *     unknown
 * @param lostMillis the longest span of writes that the server may have lost in its last restart, in ms; 0 for none, -1
 *     if unknown
 * @param empty true if the server has no data
 * @param rejectsReads true if the server rejects read-only clients, so none should be routed to it; it can still be
 *     promoted
 * @param config the unreplicated accounts and settings that should match the primary's
 * @param prior the position before the server's last restart, until the server has replicated or accepted writes again
 */
public record Eligibility(
        List<Problem> blockers,
        SortedMap<String, ConnectivityFailure> connectivityFailures,
        String purged,
        long lostMillis,
        boolean empty,
        boolean rejectsReads,
        ConfigSnapshot config,
        PriorPosition prior) {

    /** The eligibility is unknown. */
    public static final Eligibility UNKNOWN = new Eligibility(List.of(), Collections.emptySortedMap(), "", -1, false);

    public Eligibility {
        blockers = List.copyOf(blockers);
        connectivityFailures = Collections.unmodifiableSortedMap(new TreeMap<>(connectivityFailures));
    }

    /** Creates the eligibility of a server that accepts reads and whose configuration is not compared. */
    public Eligibility(
            List<Problem> blockers,
            SortedMap<String, ConnectivityFailure> connectivityFailures,
            String purged,
            long lostMillis,
            boolean empty) {
        this(
                blockers,
                connectivityFailures,
                purged,
                lostMillis,
                empty,
                false,
                ConfigSnapshot.UNKNOWN,
                PriorPosition.NONE);
    }

    /**
     * The blocker that forbids managing the server in any role, even on an operator's command; null if there is none.
     */
    public @Nullable Problem unsupportedMode() {
        for (Problem blocker : blockers) {
            if (blocker.code() == ProblemCode.SERVER_MODE_UNSUPPORTED) {
                return blocker;
            }
        }
        return null;
    }

    /** A copy with these blockers. */
    public Eligibility withBlockers(List<Problem> newBlockers) {
        return new Eligibility(
                newBlockers, connectivityFailures, purged, lostMillis, empty, rejectsReads, config, prior);
    }

    /** A copy with these connectivity failures. */
    public Eligibility withConnectivityFailures(SortedMap<String, ConnectivityFailure> failures) {
        return new Eligibility(blockers, failures, purged, lostMillis, empty, rejectsReads, config, prior);
    }

    /** A copy with this configuration snapshot. */
    public Eligibility withConfig(ConfigSnapshot newConfig) {
        return new Eligibility(
                blockers, connectivityFailures, purged, lostMillis, empty, rejectsReads, newConfig, prior);
    }

    /** A copy with this position from before the last restart. */
    public Eligibility withPrior(PriorPosition newPrior) {
        return new Eligibility(
                blockers, connectivityFailures, purged, lostMillis, empty, rejectsReads, config, newPrior);
    }

    /** A copy with this value of {@link #rejectsReads}. */
    public Eligibility withRejectsReads(boolean rejects) {
        return new Eligibility(blockers, connectivityFailures, purged, lostMillis, empty, rejects, config, prior);
    }
}
