package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;

/**
 * The masters.
 *
 * @param cluster the arbiter cluster ID
 * @param respondingMaster the master that responded
 * @param version the HA Arbiter version of the responding master
 * @param leader the leader's name; empty while there is none
 * @param term the Raft term
 * @param appliedIndex the last log index applied by the responding master
 * @param masters every voting member
 * @param timestamps those of the responding master
 * @param problems most severe first
 */
public record MastersView(
        String cluster,
        String respondingMaster,
        String version,
        String leader,
        long term,
        long appliedIndex,
        List<MasterView> masters,
        Timestamps timestamps,
        List<Problem> problems) {
    public MastersView {
        masters = List.copyOf(masters);
        problems = List.copyOf(problems);
    }

    /**
     * Wall-clock timestamps of one master.
     *
     * @param leaderSinceMillis when the master became leader; 0 if it is not the leader
     * @param certificateExpiresAtMillis when its certificate expires; 0 without TLS
     */
    public record Timestamps(long leaderSinceMillis, long certificateExpiresAtMillis) {}
}
