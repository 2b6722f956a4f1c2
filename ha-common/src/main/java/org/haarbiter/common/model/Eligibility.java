package org.haarbiter.common.model;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The facts for or against a server as a primary, beyond its present state. Its agent finds them out while the server is a
 * replica, so that an operator reads them before a failure and not during one.
 *
 * @param blockers the promotion blockers. While there is one, the server is not promoted automatically
 * @param connectivityFailures the members of the group that a replica beside this agent couldn't follow, by name
 * @param purged the history that the server can't hand out to a replica any more, in the engine's own form; empty if it has all, or
 *     that isn't known
 * @param lostMillis the longest span of writes before the server's last restart that its data may lack, in ms; 0 if it lacks
 *     nothing, -1 if that isn't known
 * @param empty the server holds no data
 * @param rejectsReads the server refuses read-only clients, so none should be sent there; it can be promoted all the same
 * @param config the accounts and settings that should be as on the primary, and aren't replicated
 * @param prior the position before the server's last restart, until the server has replicated or taken writes again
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

    /** Nothing is known against the server, nor for it. */
    public static final Eligibility UNKNOWN = new Eligibility(List.of(), Collections.emptySortedMap(), "", -1, false);

    /** Copies the collections. */
    public Eligibility {
        blockers = List.copyOf(blockers);
        connectivityFailures = Collections.unmodifiableSortedMap(new TreeMap<>(connectivityFailures));
    }

    /** The fitness of a server that takes readers, and whose setup isn't compared. */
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

    /** The obstacle that forbids managing the server in any role, even on an operator's command; null if there is none. */
    public @Nullable Problem unsupportedMode() {
        for (Problem blocker : blockers) {
            if (blocker.code() == ProblemCode.SERVER_MODE_UNSUPPORTED) {
                return blocker;
            }
        }
        return null;
    }

    /** A copy with other obstacles. */
    public Eligibility withBlockers(List<Problem> newBlockers) {
        return new Eligibility(
                newBlockers, connectivityFailures, purged, lostMillis, empty, rejectsReads, config, prior);
    }

    /** A copy with another set of members that can't be followed from here. */
    public Eligibility withConnectivityFailures(SortedMap<String, ConnectivityFailure> failures) {
        return new Eligibility(blockers, failures, purged, lostMillis, empty, rejectsReads, config, prior);
    }

    /** A copy with this setup of the server. */
    public Eligibility withConfig(ConfigSnapshot newConfig) {
        return new Eligibility(
                blockers, connectivityFailures, purged, lostMillis, empty, rejectsReads, newConfig, prior);
    }

    /** A copy with this position from before the last restart. */
    public Eligibility withPrior(PriorPosition newPrior) {
        return new Eligibility(
                blockers, connectivityFailures, purged, lostMillis, empty, rejectsReads, config, newPrior);
    }

    /** A copy that says whether the server refuses readers. */
    public Eligibility withRejectsReads(boolean rejects) {
        return new Eligibility(blockers, connectivityFailures, purged, lostMillis, empty, rejects, config, prior);
    }
}
