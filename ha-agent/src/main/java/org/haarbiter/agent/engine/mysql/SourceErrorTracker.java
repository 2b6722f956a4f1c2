package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import org.haarbiter.common.model.Eligibility;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * Remembers that a source has refused to send what the replica asks for. The source says so within a second of each attempt, and
 * until then the replica's input seems to run. After a refusal the input counts as running only once something has arrived. One
 * thread.
 */
final class SourceErrorTracker {
    /** The errors for a log that the source can't read: MariaDB's number, and MySQL's, whose text also contains MariaDB's. */
    private static final Set<Integer> BINLOG_READ_ERRORS = Set.of(1236, 13114);

    private @Nullable HostPort failedSource;
    private String activityAtError = "";

    /** The given state, but with the input only trying if the source has refused and nothing has arrived since. */
    ReplicaStatus adjust(ReplicaStatus status) {
        String activity = status.activityMarker() + " " + status.received();
        if (BINLOG_READ_ERRORS.contains(status.receiverErrno())) {
            failedSource = status.source();
            activityAtError = activity;
        } else if (failedSource != null
                && (!failedSource.equals(status.source()) || !activityAtError.equals(activity))) {
            failedSource = null;
        }
        return failedSource != null && status.receiver() == ReplicaStatus.ReceiverState.RUNNING
                ? status.asConnecting()
                : status;
    }

    /**
     * The server's fitness, judged by its positions and its last error.
     *
     * @param base the fitness from the other checks
     * @param lostMillis as {@link Eligibility#lostMillis}
     */
    static Eligibility eligibility(
            ProbeResult probe, @Nullable ReplicaStatus status, Eligibility base, long lostMillis) {
        List<Problem> blockers = new ArrayList<>(base.blockers());
        if (status != null
                && BINLOG_READ_ERRORS.contains(status.receiverErrno())
                && status.receiverError().contains("purged")
                && blockers.stream().noneMatch(blocker -> blocker.code() == ProblemCode.REBUILD_REQUIRED)) {
            blockers.add(Problem.warning(
                    ProblemCode.REBUILD_REQUIRED,
                    "The replica is missing transactions that " + status.source() + " has purged.",
                    "Rebuild the member with hactl rebuild."));
        }
        return new Eligibility(
                        blockers,
                        Collections.emptySortedMap(),
                        probe.purged(),
                        lostMillis,
                        probe.applied().isEmpty()
                                && (status == null || status.received().isEmpty()))
                .withRejectsReads(base.rejectsReads())
                .withConfig(base.config());
    }
}
