package org.haarbiter.common.api;

import java.util.List;

/**
 * The plan or the progress of a group's adoption or release.
 *
 * @param group the group
 * @param command {@code adopt} or {@code release}; empty if the group has had neither
 * @param state of a plan: {@code planning} until the agents have answered, then {@code ready}, {@code rejected}, or
 *     {@code done} if there is nothing to do. Of the progress: {@code running}, {@code blocked} or {@code done}
 * @param message the current step, the result, or the obstacle
 * @param changes the pending changes of the servers
 * @param steps the steps of a plan, in order
 * @param notices what applications and operators will notice
 */
public record TransitionView(
        String group,
        String command,
        String state,
        String message,
        List<PendingChange> changes,
        List<String> steps,
        List<String> notices) {

    public TransitionView {
        changes = List.copyOf(changes);
        steps = List.copyOf(steps);
        notices = List.copyOf(notices);
    }

    /**
     * A change that one or more servers need.
     *
     * @param members the servers
     * @param setting the server's name for what changes
     * @param current the value before the change; empty if it is not set
     * @param desired the value after the change; empty if it is removed
     * @param method {@code online}, {@code config-file} or {@code restart}
     * @param reason why the change is needed; may be empty
     */
    public record PendingChange(
            List<String> members, String setting, String current, String desired, String method, String reason) {

        public PendingChange {
            members = List.copyOf(members);
        }
    }
}
