package org.haarbiter.common.api;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import java.util.List;
import org.haarbiter.common.model.Problem;

/**
 * The masters. {@code GET /v1/masters}.
 *
 * @param cluster the arbiter's identity
 * @param answeredBy the master that answered
 * @param leader the leader's name; empty while there is none
 * @param term the Raft term
 * @param appliedIndex how far the answering master has applied the log
 * @param masters every voting member
 * @param dates of the answering master
 * @param problems worst first
 */
public record MastersView(
        String cluster,
        String answeredBy,
        String leader,
        long term,
        long appliedIndex,
        List<MasterView> masters,
        @JsonUnwrapped Timestamps dates,
        List<Problem> problems) {
    /** Copies the lists. */
    public MastersView {
        masters = List.copyOf(masters);
        problems = List.copyOf(problems);
    }

    /**
     * The dates of one master, by its wall clock.
     *
     * @param leadsSinceWallMillis since when the master leads; 0 if it doesn't
     * @param certificateUntilWallMillis when its certificate ends; 0 without TLS
     */
    public record Timestamps(long leadsSinceWallMillis, long certificateUntilWallMillis) implements Inline {}
}
