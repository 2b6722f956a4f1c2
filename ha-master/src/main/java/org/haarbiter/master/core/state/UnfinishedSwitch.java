package org.haarbiter.master.core.state;

import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.Proof;
import org.haarbiter.master.core.state.audit.WriteOutage;
import org.jspecify.annotations.Nullable;

/**
 * What a group keeps from the start of a switch until a primary is writable. A switch that supersedes another continues
 * it, so that the one that completes accounts for both.
 *
 * @param outage the time without writes
 * @param loss what may be lost so far, by a failure of the old primary's log or by a selection
 * @param proof the proof of the latest selection; null before the first
 * @param waitingPosition the position of a MariaDB primary that was selected again and has kept its minimum position;
 *     otherwise empty. Its promotion completes the waiting commits without an ack, and clients then rely on them: a
 *     retry that changes no row succeeds at once. So a successor needs this position too, unless a crash has removed
 *     them. The end of the switch adds it to the minimum position
 */
public record UnfinishedSwitch(
        WriteOutage outage, DataLoss loss, @Nullable Proof proof, String waitingPosition) {}
