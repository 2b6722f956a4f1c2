package org.haarbiter.master.core.state;

import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.goal.PreparationTask;

/**
 * Marks a member that was added to an adopted group, until it is a replica for the first time. It gets the group's
 * settings and a copy of the data. It has acknowledged nothing, so no failover needs it. Immutable.
 *
 * @param taskId the index of the log entry that added it
 * @param confirmed true if an operator has confirmed that its own data is erased
 */
public record Addition(long taskId, boolean confirmed) {
    /** The task that gives the server the group's settings. */
    public PreparationTask task() {
        return new PreparationTask(taskId, Purpose.ADOPTION, PreparationTask.Action.PREPARE, 0, "");
    }
}
