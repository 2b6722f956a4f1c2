package org.haarbiter.common.model.goal;

import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.report.PreparationStatus;
import org.jspecify.annotations.Nullable;

/**
 * What an agent does to its server's settings during an adoption, a release, or the addition of a member. Part of a
 * {@link Goal}, and answered by a {@link PreparationStatus}. Immutable.
 *
 * @param id the index of the log entry that assigned the task; 0 for a plan that an operator only wants to see
 * @param stage the last stage that {@link Action#APPLY_ONLINE} applies; otherwise 0
 * @param instance the server process that {@link Action#RESTART} ends, so that a repeated goal causes no second
 *     restart; otherwise empty
 * @param primaryAgent the agent to which a replica measures the round trip, for the plan of an adoption; otherwise null
 */
public record PreparationTask(
        long id,
        Purpose purpose,
        Action action,
        int stage,
        String instance,
        @Nullable HostPort primaryAgent) {
    /** Creates a task that measures nothing. */
    public PreparationTask(long id, Purpose purpose, Action action, int stage, String instance) {
        this(id, purpose, action, stage, instance, null);
    }

    /** The kinds of task. After each, the agent reports the changes that are still pending. */
    public enum Action {
        /** Changes nothing. */
        PLAN,
        /** Applies online changes. */
        APPLY_ONLINE,
        /** Installs or removes the arbiter's configuration file. */
        CONFIGURE,
        /** Restarts a server that is not the primary. */
        RESTART,
        /** Deletes the stored original values, at the end of a release. */
        FINISH,
        /**
         * Makes all changes on the fenced server of a new member, whenever any are pending. It needs no order with
         * other members.
         */
        PREPARE
    }

    /** A task that only asks for the pending changes. */
    public static PreparationTask plan(long id, Purpose purpose) {
        return new PreparationTask(id, purpose, Action.PLAN, 0, "");
    }
}
