package org.haarbiter.testkit.chaos;

import java.util.Collections;
import java.util.Optional;
import java.util.Set;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.model.report.KillReason;
import org.haarbiter.testkit.chaos.ScheduledFault.Kind;
import org.haarbiter.testkit.cluster.EnumNames;

/** Checks that the faults of an episode justify the reason for which an agent has killed its server. Pure. */
final class KillChecks {
    /** The faults that shut a server down. */
    static final Set<Kind> STOPS = Set.of(Kind.RESTART, Kind.SHUTDOWN);

    /** The faults that keep a server from obeying a fence. */
    private static final Set<Kind> STALLS = Set.of(Kind.HANG, Kind.PAUSE, Kind.DISK_FULL, Kind.RESTART, Kind.SHUTDOWN);

    private KillChecks() {}

    /**
     * Checks an event of the kind {@code server-killed}.
     *
     * @param faults the kinds of the faults that have hit the killed server's host
     * @param replaced true if another member has become the primary in this episode
     */
    static Optional<Violation> check(EventView kill, Set<Kind> faults, boolean replaced) {
        boolean justified =
                switch (EnumNames.parse(KillReason.class, kill.details().getOrDefault("kill_reason", ""))) {
                    case FENCE_TIMEOUT -> !Collections.disjoint(faults, STALLS);
                    case UNACKNOWLEDGED_COMMITS -> replaced || !Collections.disjoint(faults, STOPS);
                    // No client runs an account statement, and no operator a drill.
                    case DEADLOCK, DRILL -> false;
                };
        return justified
                ? Optional.empty()
                : Optional.of(new Violation(Violation.Kind.KILLED, "no fault justifies that " + kill.message()));
    }
}
