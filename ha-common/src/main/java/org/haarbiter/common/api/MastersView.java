package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;

/**
 * The masters. {@code GET /v1/masters}.
 *
 * @param cluster the arbiter's identity
 * @param respondingMaster the master that answered
 * @param leader the leader's name; empty while there is none
 * @param term the Raft term
 * @param appliedIndex how far the answering master has applied the log
 * @param masters every voting member
 * @param timestamps of the answering master
 * @param problems worst first
 */
public record MastersView(
        String cluster,
        String respondingMaster,
        String leader,
        long term,
        long appliedIndex,
        List<MasterView> masters,
        Timestamps timestamps,
        List<Problem> problems) {
    /** Copies the lists. */
    public MastersView {
        masters = List.copyOf(masters);
        problems = List.copyOf(problems);
    }

    /**
     * The dates of one master, by its wall clock.
     *
     * @param leaderSinceMillis since when the master leads; 0 if it doesn't
     * @param certificateExpiresAtMillis when its certificate ends; 0 without TLS
     */
    public record Timestamps(long leaderSinceMillis, long certificateExpiresAtMillis) {}
}
