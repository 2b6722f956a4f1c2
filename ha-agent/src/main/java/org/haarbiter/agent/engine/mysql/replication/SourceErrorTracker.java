package org.haarbiter.agent.engine.mysql.replication;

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
 * Remembers that a source has rejected the replica's binary log request. The error arrives within a second of each
 * attempt, and until then the receiver appears to run. After a rejection the receiver counts as running only once data
 * has arrived. Confined to one thread.
 */
public final class SourceErrorTracker {
    /**
     * The errors for a binary log that the source cannot read: MariaDB's code, and MySQL's, whose message also contains
     * MariaDB's.
     */
    private static final Set<Integer> BINLOG_READ_ERRORS = Set.of(1236, 13114);

    private @Nullable HostPort failedSource;
    private String activityAtError = "";

    /**
     * The given status, with the receiver as connecting if the source has rejected it and nothing has arrived since.
     */
    public ReplicaStatus adjust(ReplicaStatus status) {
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
     * The server's eligibility, given its positions and its last error.
     *
     * @param base the eligibility from the other checks
     * @param lostMillis as {@link Eligibility#lostMillis}
     */
    public static Eligibility eligibility(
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
