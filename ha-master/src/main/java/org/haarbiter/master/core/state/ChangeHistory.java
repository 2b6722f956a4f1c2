package org.haarbiter.master.core.state;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.jspecify.annotations.Nullable;

/**
 * The operators' latest changes, and the change freeze. Automatic decisions are not recorded, so a mass failure evicts
 * nothing. Immutable.
 *
 * @param entries oldest first, with consecutive IDs; limited by {@link #MAX_ENTRIES} and {@link #MAX_SIZE}
 * @param freeze who started the change freeze, why, and when it expires; null if there is none
 */
public record ChangeHistory(List<Change> entries, @Nullable Pause freeze) {

    /** The maximum number of changes. */
    public static final int MAX_ENTRIES = 1_000;

    /** The maximum total size of the changes, in characters. Every snapshot and backup contains them. */
    public static final int MAX_SIZE = 1_000_000;

    /** No changes and no freeze. */
    public static final ChangeHistory EMPTY = new ChangeHistory(List.of(), null);

    /** After these commands, a group of the same name may be another group. */
    private static final Set<String> GROUP_ENDING_COMMANDS = Set.of("delete-group", "release");

    public ChangeHistory {
        entries = List.copyOf(entries);
    }

    /** The change with this ID; null if there is none, or it was evicted. */
    public @Nullable Change find(long id) {
        long offset = entries.isEmpty() ? -1 : id - entries.get(0).id();
        return offset < 0 || offset >= entries.size() ? null : entries.get((int) offset);
    }

    /** The ID of the latest change; 0 before the first. */
    public long lastId() {
        return entries.isEmpty() ? 0 : entries.getLast().id();
    }

    /** The message for an ID that {@link #find} does not know. */
    public String unknownMessage(long id) {
        return "no change " + id + " ("
                + (entries.isEmpty()
                        ? "the history is empty"
                        : "the history has changes " + entries.get(0).id() + " to " + lastId())
                + ")";
    }

    /** The freeze at this wall-clock time; null if there is none, or it has expired. */
    public @Nullable Pause freezeAt(long timestampMillis) {
        return freeze == null || freeze.hasExpired(timestampMillis) ? null : freeze;
    }

    /** The reason why a planned change is rejected at this wall-clock time; null if it is allowed. */
    public @Nullable String freezeProblem(long timestampMillis) {
        Pause active = freezeAt(timestampMillis);
        if (active == null) {
            return null;
        }
        Instant until = Instant.ofEpochSecond(active.untilMillis() / 1_000);
        return "planned changes are frozen by " + active.actor() + (active.untilMillis() == 0 ? "" : " until " + until)
                + ": " + active.reason() + " (hactl unfreeze --reason ... ends the freeze)";
    }

    /**
     * The reason why a change cannot be undone in this state; null if it can. The reverse command may still be
     * rejected.
     */
    public @Nullable String undoProblem(long id, ClusterState state) {
        Change change = find(id);
        if (change == null) {
            return unknownMessage(id);
        }
        if (!change.reversible() || !(change.after() instanceof Setting.Restorable after)) {
            return "change " + id + " cannot be undone: " + irreversibleReason(change);
        }
        String problem = switch (change.outcome()) {
            case APPLIED -> supersession(change, after, state);
            case IN_PROGRESS -> "cannot be undone yet: the switchover is in progress";
            case ABORTED -> "cannot be undone: the switchover was aborted, and the primary did not change";
            case INTERRUPTED -> "cannot be undone: a failover interrupted the switchover";
        };
        return problem == null ? null : "change " + id + " " + problem;
    }

    private static String irreversibleReason(Change change) {
        if (change.before() instanceof Setting.Primary primary) {
            return "it was a failover, after which the old primary may be down or have errant transactions (once it"
                    + " replicates: hactl switchover " + primary.group() + " --to " + primary.member()
                    + " --reason ...)";
        }
        return change.request().command().equals(ChangeEntries.ReleaseMarked.COMMAND)
                ? "it is a release marker (roll the release back with your deployment tool)"
                : "'" + change.request().command() + "' has no undo (only changes of policy, DNS records, endpoints,"
                        + " traffic classes and shared settings, and completed switchovers, have one)";
    }

    private @Nullable String supersession(Change change, Setting.Restorable after, ClusterState state) {
        List<Change> later = entries.subList((int) (change.id() - entries.get(0).id()) + 1, entries.size());
        long undoneFromId = Long.MAX_VALUE;
        for (int i = later.size() - 1; i >= 0; i--) {
            Change other = later.get(i);
            Change.Request request = other.request();
            if (GROUP_ENDING_COMMANDS.contains(request.command())
                    && request.group().equals(change.request().group())) {
                return "was superseded by " + other.describe();
            }
            boolean tookEffect =
                    other.outcome() == Change.Outcome.APPLIED || other.outcome() == Change.Outcome.IN_PROGRESS;
            if (other.id() >= undoneFromId || !tookEffect || !affects(other, after)) {
                continue;
            }
            if (request.undoes() <= change.id()) {
                return (request.undoes() == change.id() ? "was already undone by " : "was superseded by ")
                        + other.describe();
            }
            // A later change and its undo cancel each other, so that several changes can be undone newest first.
            undoneFromId = request.undoes();
        }
        Setting expected = after;
        for (Change other : later) {
            // A switchover that is aborted while draining keeps the primary, but raises the epoch.
            if (other.outcome() == Change.Outcome.ABORTED && expected.equals(other.before())) {
                expected = Objects.requireNonNull(other.after());
            }
        }
        Setting.Restorable current = after.in(state);
        if (current == null) {
            return "was superseded: the " + after.subject() + " no longer exists";
        }
        if (!current.hasSameValueAs(expected)) {
            if (current instanceof Setting.Primary primary && expected instanceof Setting.Primary old) {
                return primary.member().equals(old.member())
                        ? "was superseded: the epoch of group '" + primary.group() + "' has changed since, from "
                                + old.epoch() + " to " + primary.epoch()
                        : "was superseded: group '" + primary.group() + "' has switched since, and " + primary.member()
                                + " is its primary at epoch " + primary.epoch();
            }
            return "was superseded: the " + after.subject() + " has changed since";
        }
        return current instanceof Setting.Endpoints endpoints && change.before() instanceof Setting.Endpoints before
                ? discardedOverride(endpoints.group(), before.group())
                : null;
    }

    private static boolean affects(Change change, Setting setting) {
        if (setting instanceof Setting.EndpointOverride override
                && change.before() instanceof Setting.Endpoints before
                && change.after() instanceof Setting.Endpoints after) {
            // After a removal, an endpoint group of the same name is another group, unless an undo has restored it.
            return after.name().equals(override.group()) && (before.group() == null || after.group() == null);
        }
        return change.after() != null && change.after().subject().equals(setting.subject());
    }

    /** An endpoint that the change added had no override then, so its override is a later change. */
    private static @Nullable String discardedOverride(
            @Nullable EndpointGroup current, @Nullable EndpointGroup restored) {
        Map<String, CheckedEndpoint> endpoints = current == null ? Map.of() : current.endpoints();
        for (Map.Entry<String, CheckedEndpoint> entry : endpoints.entrySet()) {
            CheckedEndpoint.ManualOverride override = entry.getValue().state().override();
            if (override != null && (restored == null || !restored.endpoints().containsKey(entry.getKey()))) {
                return "was superseded: it added endpoint " + entry.getKey() + ", which is now "
                        + override.mode().describe() + " by " + override.actor() + " (end that override first)";
            }
        }
        return null;
    }

    /** The history with this change appended, and the oldest evicted. The new change is always kept. */
    ChangeHistory with(Change change) {
        int first = entries.size();
        int size = change.size();
        while (first > 0 && entries.size() - first + 1 < MAX_ENTRIES) {
            size += entries.get(first - 1).size();
            if (size > MAX_SIZE) {
                break;
            }
            first--;
        }
        List<Change> kept = new ArrayList<>(entries.subList(first, entries.size()));
        kept.add(change);
        return new ChangeHistory(kept, freeze);
    }

    ChangeHistory withFreeze(@Nullable Pause newFreeze) {
        return new ChangeHistory(entries, newFreeze);
    }

    /** The history after a change of a group, which may have ended a switch that an operator started. */
    ChangeHistory trackSwitch(@Nullable Group before, Group group) {
        if (before == null || before.phase() instanceof Phase.Steady) {
            return this;
        }
        boolean interrupted = group.phase() instanceof Phase.Sealing
                && group.epoch() != before.epoch()
                && !(before.phase() instanceof Phase.Drilling);
        if (!interrupted && !(group.phase() instanceof Phase.Steady)) {
            return this;
        }
        List<Change> updated = new ArrayList<>(entries);
        updated.replaceAll(change -> {
            if (change.outcome() != Change.Outcome.IN_PROGRESS
                    || !(change.before() instanceof Setting.Primary old)
                    || !old.group().equals(group.name())) {
                return change;
            }
            if (interrupted || group.epoch() > old.epoch() + 1) {
                return change.ended(Change.Outcome.INTERRUPTED, old);
            }
            // A failover may promote the old primary again.
            boolean aborted =
                    group.primary().equals(old.member()) && (change.reversible() || group.epoch() == old.epoch());
            return change.ended(aborted ? Change.Outcome.ABORTED : Change.Outcome.APPLIED, Setting.Primary.of(group));
        });
        return new ChangeHistory(updated, freeze);
    }
}
