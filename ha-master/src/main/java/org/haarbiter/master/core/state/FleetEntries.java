package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.applyPause;
import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;

import java.util.Collections;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.history.ConsecutiveFailovers;
import org.jspecify.annotations.Nullable;

/** The log entries for pauses, downtimes, evacuations and other operator commands on a group, a site or the fleet. */
public final class FleetEntries {

    /** The entries of this file that are an {@link LogEntry.AtAnyEpoch}. */
    sealed interface AtAnyEpoch extends LogEntry.AtAnyEpoch {}

    /** The entries of this file that are an {@link LogEntry.OfGroup} at any epoch. */
    sealed interface OfGroup extends LogEntry.OfGroup {}

    /**
     * Pauses automatic actions for a group, or for the fleet if the group is empty. Pausing again only changes the
     * reason and the expiry.
     *
     * @param durationMillis the maximum duration; 0 until an operator ends the pause
     */
    @LogEntry.Kind("paused")
    public record Paused(String group, String actor, String reason, long timestampMillis, long durationMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Pause pause = new Pause(
                    actor, reason, timestampMillis, durationMillis == 0 ? 0 : timestampMillis + durationMillis);
            String text =
                    reason + (durationMillis == 0 ? "" : " (for at most " + DurationFormat.exact(durationMillis) + ")");
            return applyPause(state, this, index, pause, "paused", actor, text);
        }
    }

    /** Resumes automatic actions. */
    @LogEntry.Kind("resumed")
    public record Resumed(String group, String actor, String reason, long timestampMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return applyPause(state, this, index, null, "resumed", actor, reason);
        }
    }

    /**
     * Starts a member's downtime: it is not promoted, gets no clients, and its problems are expected. Starting it again
     * only changes the reason and the expiry.
     *
     * @param durationMillis the maximum duration
     */
    @LogEntry.Kind("downtime-started")
    public record DowntimeStarted(
            String group, String member, String actor, String reason, long timestampMillis, long durationMillis)
            implements OfGroup {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.members().containsKey(member) || member.equals(current.primary())) {
                return null;
            }
            Pause downtime = new Pause(actor, reason, timestampMillis, timestampMillis + durationMillis);
            String message =
                    member + " is in downtime for at most " + DurationFormat.exact(durationMillis) + ": " + reason;
            return GroupChange.of(current.withDowntime(member, downtime), message, "member", member)
                    .by(actor);
        }
    }

    /** Ends a member's downtime. */
    @LogEntry.Kind("downtime-ended")
    public record DowntimeEnded(String group, String member, String actor, String reason, long timestampMillis)
            implements OfGroup {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.maintenance().downtimes().containsKey(member)) {
                return null;
            }
            String message = member + " is no longer in downtime: " + reason;
            return GroupChange.of(current.withDowntime(member, null), message, "member", member)
                    .by(actor);
        }
    }

    /**
     * Pauses automatic actions for the groups whose primary is in a site. Pausing again only changes the reason and the
     * expiry.
     *
     * @param durationMillis the maximum duration; 0 until an operator ends the pause
     */
    @LogEntry.Kind("site-paused")
    public record SitePaused(String site, String actor, String reason, long timestampMillis, long durationMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Pause pause = new Pause(
                    actor, reason, timestampMillis, durationMillis == 0 ? 0 : timestampMillis + durationMillis);
            String text = "site " + site + ": " + reason
                    + (durationMillis == 0 ? "" : " (for at most " + DurationFormat.exact(durationMillis) + ")");
            return state.withSite(
                    site,
                    new SiteState(pause, state.site(site).evacuation()),
                    event(index, this, 0, "site-paused", actor, text, details("site", site)));
        }
    }

    /** Resumes automatic actions for the groups of a site. */
    @LogEntry.Kind("site-resumed")
    public record SiteResumed(String site, String actor, String reason, long timestampMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return state.site(site).pause() == null
                    ? state
                    : state.withSite(
                            site,
                            new SiteState(null, state.site(site).evacuation()),
                            event(
                                    index,
                                    this,
                                    0,
                                    "site-resumed",
                                    actor,
                                    "site " + site + ": " + reason,
                                    details("site", site)));
        }
    }

    /**
     * An operator has started, stopped or ended the evacuation or failback of a site.
     *
     * @param parallelism how many groups are moved concurrently
     */
    @LogEntry.Kind("site-evacuated")
    public record SiteEvacuated(
            String site, Evacuation.Action action, int parallelism, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            SiteState before = state.site(site);
            Evacuation after = Evacuation.after(state, this);
            if (Objects.equals(before.evacuation(), after)) {
                return state;
            }
            String description = switch (action) {
                case EVACUATE -> "its primaries are moved to other sites, at most " + parallelism + " groups at a time";
                case STOP -> "no further groups are moved";
                case FAILBACK ->
                    after == null
                            ? "its evacuation has ended, and no group needs to fail back"
                            : after.movedGroups().size() + " groups fail back, at most " + parallelism + " at a time";
                case END -> "its evacuation has ended, and every group keeps its current primary";
            };
            return state.withSite(
                    site,
                    new SiteState(before.pause(), after),
                    event(
                            index,
                            this,
                            0,
                            switch (action) {
                                case EVACUATE -> "evacuation-started";
                                case STOP -> "evacuation-stopped";
                                case FAILBACK -> "failback-started";
                                case END -> "evacuation-ended";
                            },
                            actor,
                            "site " + site + ": " + description + ": " + reason,
                            details("site", site)));
        }
    }

    /** An operator has cleared the group's failover cooldown. */
    @LogEntry.Kind("cooldown-cleared")
    public record CooldownCleared(String group, String actor, String reason, long timestampMillis) implements OfGroup {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (current.history().consecutiveFailovers().count() == 0) {
                return null;
            }
            return GroupChange.of(current.withConsecutiveFailovers(ConsecutiveFailovers.NONE), reason)
                    .by(actor);
        }
    }

    /**
     * An operator has acknowledged a warning of a group, or of the fleet if the group is empty.
     *
     * @param code the name of a problem code. It is text, so that a new code changes no format
     * @param cleared true if the acknowledgement is withdrawn instead
     */
    @LogEntry.Kind("warning-acknowledged")
    public record WarningAcknowledged(
            String group, String code, boolean cleared, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            String kind = cleared ? "warning-unacknowledged" : "warning-acknowledged";
            AuditEvent event = event(index, this, 0, kind, actor, code + ": " + reason, details("code", code));
            if (code.equals(ProblemCode.HOOK_FAILED.name())) {
                // Not a standing acknowledgement, which would hide the next failure.
                Group current = state.group(group);
                return current == null
                        ? state
                        : state.with(
                                current.withPendingHooks(current.pendingHooks().withoutFailed()), event);
            }
            return state.withAcknowledged(state.acknowledged()
                            .with(
                                    group,
                                    code,
                                    cleared ? null : new AcknowledgedWarnings.Acknowledgement(actor, reason)))
                    .withEvent(event);
        }
    }

    /**
     * The primary of an observed group has failed, and an adopted group would have failed over. Only the audit log
     * changes.
     *
     * @param evidence each member's last report
     */
    @LogEntry.Kind(FailoverSkipped.KIND)
    public record FailoverSkipped(
            String group, String actor, String message, SortedMap<String, String> evidence, long timestampMillis)
            implements AtAnyEpoch {
        /** The kind of the entry and of its audit event. */
        public static final String KIND = "failover-skipped";

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return state.withEvent(event(index, this, 0, KIND, actor, message, new TreeMap<>(evidence)));
        }
    }

    /**
     * An operator has changed the masters' membership. Raft manages the membership itself; this entry records the actor
     * and the reason.
     *
     * @param master the master's name and Raft address, or only the address if it is not in the leader's settings
     * @param problem the reason why the removal or the leadership transfer failed; otherwise empty
     */
    @LogEntry.Kind("master-changed")
    public record MasterChanged(
            String master, MasterChange change, String problem, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            String text = "master " + master + " " + change.description()
                    + (problem.isEmpty() ? "" : " (" + problem + ")") + (reason.isEmpty() ? "" : ": " + reason);
            // Raft executes these commands, so their entries are not wrapped in a ChangeRequested.
            Change recorded = new Change(
                    state.changes().lastId() + 1,
                    index,
                    timestampMillis,
                    new Change.Request(change.kind(), "", actor, reason, text, 0),
                    problem.isEmpty() ? Change.Outcome.APPLIED : Change.Outcome.ABORTED,
                    false,
                    null,
                    null);
            return state.withChanges(state.changes().with(recorded))
                    .withEvent(event(
                            index, this, 0, change.kind(), actor, text, details("master", master, "reason", reason)));
        }
    }

    /**
     * A hook has finished. The entry belongs to no group, so that it never delays a decision on the group.
     *
     * @param groupName the group
     * @param epoch the epoch of the switch
     * @param dueIndex the index of the log entry that triggered the hook
     * @param failed true if the hook did not exit with 0
     * @param text the hook's result
     * @param details the hook and its output; for the audit log only
     */
    @LogEntry.Kind("hook-finished")
    public record HookFinished(
            String groupName,
            long epoch,
            long dueIndex,
            boolean failed,
            String text,
            SortedMap<String, String> details,
            long timestampMillis)
            implements AtAnyEpoch {
        public HookFinished {
            details = Collections.unmodifiableSortedMap(new TreeMap<>(details));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            TreeMap<String, String> allDetails = new TreeMap<>(details);
            allDetails.put("due_index", Long.toString(dueIndex));
            AuditEvent event = new AuditEvent(
                    index, timestampMillis, groupName, epoch, "hook-finished", "arbiter", text, allDetails);
            Group current = state.group(groupName);
            return current == null
                    ? state.withEvent(event)
                    : state.with(
                            current.withPendingHooks(
                                    current.pendingHooks().withHookFinished(dueIndex, failed ? text : "")),
                            event);
        }
    }

    private FleetEntries() {}
}
