package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.goal.PreparationTask;
import org.haarbiter.common.model.goal.PreparationTask.Action;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.jspecify.annotations.Nullable;

/**
 * The latest adoption or release of a group: what the operator asked for, and the task that the agents are working on.
 * The next step follows from this record and the agents' reports, so a new leader continues where the old one stopped.
 * Immutable.
 *
 * @param originalPrimary the primary at the time of the adoption, to which a release returns; empty if the group was
 *     never adopted
 * @param taskId the index of the log entry that assigned {@code assignment}
 * @param restarted the members whose restart was assigned since the request; none is restarted twice
 * @param switchovers the switchovers that were attempted since the request
 */
public record Transition(
        Request request,
        Stage stage,
        String originalPrimary,
        long taskId,
        Assignment assignment,
        SortedSet<String> restarted,
        int switchovers) {

    /** Describes the step that ends a suspension of the acks. */
    public static final String ACKS_RESUMED = "writes depend on a replica again";

    public Transition {
        restarted = Collections.unmodifiableSortedSet(new TreeSet<>(restarted));
    }

    /** How far a transition is. */
    public enum Stage {
        RUNNING,
        /** The primary's agent is told to stop enforcing its lease, so no other member may be promoted. */
        DETACHING,
        DONE
    }

    /**
     * An operator's command.
     *
     * @param members the members that must take part while the group is not adopted
     */
    public record Request(Purpose purpose, boolean noSwitchover, SortedSet<String> members, String actor) {

        public Request {
            members = Collections.unmodifiableSortedSet(new TreeSet<>(members));
        }
    }

    /**
     * A {@link PreparationTask} for some members. The others only report their plans.
     *
     * @param description the step or the result, for operators
     */
    public record Assignment(Action action, int stage, String instance, SortedSet<String> members, String description) {

        public Assignment {
            members = Collections.unmodifiableSortedSet(new TreeSet<>(members));
        }

        /** An assignment in which all members only report their plans. */
        public static Assignment plan(String description) {
            return new Assignment(Action.PLAN, 0, "", new TreeSet<>(), description);
        }
    }

    /** The transition once a group is adopted, whether on request, automatically or to replace an outdated record. */
    static Transition afterAdoption(
            @Nullable Transition before, Group group, boolean replacesOutdated, AuditEvent event) {
        String original = before != null && replacesOutdated ? before.originalPrimary : group.primary();
        Assignment adopted = Assignment.plan("adopted with primary " + group.primary());
        return before != null && before.isRunning(Purpose.ADOPTION) && !replacesOutdated
                ? new Transition(before.request, Stage.RUNNING, original, event.index(), adopted, before.restarted, 0)
                : new Transition(
                        new Request(Purpose.ADOPTION, false, new TreeSet<>(), event.actor()),
                        Stage.DONE,
                        original,
                        event.index(),
                        adopted,
                        new TreeSet<>(),
                        0);
    }

    public Purpose purpose() {
        return request.purpose();
    }

    /** True until the transition is done. */
    public boolean isRunning() {
        return stage != Stage.DONE;
    }

    /** True if the transition has this purpose and is not done. */
    public boolean isRunning(Purpose expected) {
        return isRunning() && purpose() == expected;
    }

    /** The task of a member while the transition is running. */
    public PreparationTask taskOf(String member) {
        return assignment.members().contains(member)
                ? new PreparationTask(taskId, purpose(), assignment.action(), assignment.stage(), assignment.instance())
                : PreparationTask.plan(taskId, purpose());
    }

    /** The hactl command that has this purpose. */
    public static String command(Purpose purpose) {
        return purpose == Purpose.ADOPTION ? "adopt" : "release";
    }

    Transition advance(Stage newStage, Assignment next, long index) {
        TreeSet<String> nowRestarted = new TreeSet<>(restarted);
        if (next.action() == Action.RESTART) {
            nowRestarted.addAll(next.members());
        }
        return new Transition(request, newStage, originalPrimary, index, next, nowRestarted, switchovers);
    }

    /** Counts a switchover, and asks for new plans: what a server needs depends on its role. */
    Transition afterSwitchoverStarted(String candidate, long index) {
        return new Transition(
                request,
                stage,
                originalPrimary,
                index,
                Assignment.plan("switching over to " + candidate),
                restarted,
                switchovers + 1);
    }
}
