package org.haarbiter.master.core.rules.adoption;

import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PreparationStatus;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.DataState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.Transition;
import org.jspecify.annotations.Nullable;

/**
 * The members that take part in an adoption or a release, and what their agents report about it. A view of one
 * snapshot.
 */
public final class TransitionMembers {

    private final GroupSnapshot snapshot;
    private final Purpose purpose;
    private final long taskId;
    private final TreeSet<String> names = new TreeSet<>();

    /**
     * Creates the view.
     *
     * @param taskId the task whose results count
     * @param required the members of a group that is not adopted that count even if their agents do not report
     */
    public TransitionMembers(GroupSnapshot snapshot, Purpose purpose, long taskId, Set<String> required) {
        this.snapshot = snapshot;
        this.purpose = purpose;
        this.taskId = taskId;
        if (snapshot.group() != null) {
            names.addAll(snapshot.adopted().members().keySet());
        } else {
            names.addAll(required);
            names.addAll(snapshot.unconnected().keySet());
            snapshot.reports().keySet().stream().filter(snapshot::isFresh).forEach(names::add);
        }
    }

    /** The members of a transition that is in progress. */
    public static TransitionMembers of(GroupSnapshot snapshot, Transition transition) {
        return new TransitionMembers(
                snapshot,
                transition.purpose(),
                transition.taskId(),
                transition.request().members());
    }

    /** The names of the members, in a new set. */
    public SortedSet<String> names() {
        return new TreeSet<>(names);
    }

    /** The members that match, in a new set. */
    public SortedSet<String> matching(Predicate<String> filter) {
        return names.stream().filter(filter).collect(Collectors.toCollection(TreeSet::new));
    }

    /** The latest report of a member that is known to have reported. */
    public MemberReport report(String member) {
        return Objects.requireNonNull(snapshot.reportOf(member), member).report();
    }

    /** The state of the data of a member that is known to have reported. */
    DataState data(String member) {
        return Objects.requireNonNull(snapshot.reportOf(member), member).data();
    }

    /** The member's result of the task; null if it has not reported one. */
    public @Nullable PreparationStatus status(String member) {
        PreparationStatus status = snapshot.isFresh(member) ? report(member).preparation() : null;
        return status != null && status.taskId() == taskId && status.purpose() == purpose ? status : null;
    }

    /** The member's pending changes; empty if they are unknown. */
    public List<ServerChange> changes(String member) {
        PreparationStatus status = status(member);
        return status == null ? List.of() : status.changes();
    }

    /**
     * The members that have a pending change with this method, other than that of {@link #needingVerification}, in a
     * new set.
     */
    public SortedSet<String> needing(Method method) {
        return matching(member -> changes(member).stream()
                .anyMatch(change -> change.method() == method && change.stage() != ServerChange.VERIFICATION_STAGE));
    }

    /** The members that have a pending change of {@link ServerChange#VERIFICATION_STAGE}, in a new set. */
    public SortedSet<String> needingVerification() {
        return matching(member ->
                changes(member).stream().anyMatch(change -> change.stage() == ServerChange.VERIFICATION_STAGE));
    }

    /**
     * True if an adoption may still give the primary its certificate without a restart. A member that joined later can
     * be promoted without one, and the replicas that verify their source cannot connect until it has it.
     */
    public boolean primaryAwaitsCertificate() {
        return purpose == Purpose.ADOPTION
                && needing(Method.ONLINE).contains(primary())
                && needingVerification().contains(primary());
    }

    /** Describes the replicas that are connected to a member that has reported its result of the task. */
    public List<String> connectedReplicas(String member) {
        List<String> listed = Objects.requireNonNull(status(member), member).replicas();
        return listed.isEmpty()
                ? report(member).ackStatus().replicas().connections().stream()
                        .map(ReplicaConnections.Connection::describe)
                        .toList()
                : listed;
    }

    /** True if every member has reported its result of the task. */
    public boolean allAnswered() {
        return names.stream().allMatch(member -> status(member) != null);
    }

    /** The first error that an agent reports for the task; null if there is none. */
    public @Nullable String error() {
        for (String member : names) {
            PreparationStatus status = status(member);
            if (status != null && !status.error().isEmpty()) {
                return member + ": " + status.error();
            }
        }
        return null;
    }

    /** Describes the first member that is not running; null if all are. */
    public @Nullable String notRunning() {
        for (String member : names) {
            if (snapshot.unconnected().containsKey(member)) {
                return "the agent of " + member + " is not connected to its server";
            }
            if (!snapshot.isFresh(member)) {
                return "the agent of " + member + " does not report";
            }
            if (!snapshot.isInState(ServerState.RUNNING, member)) {
                return "the server of " + member + " is "
                        + report(member).state().name().toLowerCase(Locale.ROOT);
            }
        }
        return null;
    }

    /** The primary; empty if the group is not adopted and has no unambiguous one. All members must be running. */
    public String primary() {
        if (snapshot.group() != null) {
            return snapshot.adopted().primary();
        }
        SortedSet<String> roots = matching(member -> AdoptionCheck.isRoot(report(member)));
        return roots.size() == 1 ? roots.first() : "";
    }

    /**
     * Describes the first replica that does not replicate from the primary; null if there is none. A group that was
     * started fenced replicates only once it is adopted. All members must be running.
     */
    public @Nullable String notReplicating() {
        String primary = primary();
        if (primary.isEmpty()) {
            return "the primary is ambiguous";
        }
        Group group = snapshot.group();
        for (String member : matching(name -> !name.equals(primary))) {
            MemberReport report = report(member);
            if (group != null && group.member(member).status() != MembershipStatus.IN_SYNC) {
                return member + " is out of sync";
            }
            if (report(primary).writable()
                    && !report.protocol().streamed()
                    && !(report.receiving()
                            && report.applying()
                            && report.hasSource(report(primary).address()))) {
                return member + " does not replicate from " + primary;
            }
        }
        return null;
    }

    /**
     * The member that should be the primary after the release of an adopted group: the original one, which the servers'
     * own configuration files and clients with a fixed address expect. All members must be running.
     */
    public String primaryAfterRelease() {
        Transition transition = snapshot.state().transitions().get(snapshot.name());
        if (transition != null && names.contains(transition.originalPrimary())) {
            return transition.originalPrimary();
        }
        String primary = primary();
        SortedSet<String> others =
                matching(member -> !member.equals(primary) && report(member).electable());
        return others.isEmpty() || !needing(Method.RESTART).contains(primary) ? primary : others.first();
    }

    /**
     * Why the restart of a replica would block commits before the group is adopted; null if none would. The masters do
     * not turn an operator's own semi-sync off. All members must be running.
     */
    public @Nullable String restartObstacle() {
        String primary = primary();
        if (snapshot.group() != null
                || primary.isEmpty()
                || needing(Method.RESTART).stream().allMatch(primary::equals)) {
            return null;
        }
        MemberReport report = report(primary);
        return report.requiredAcks() > 0 && report.syncReplicas() <= report.requiredAcks()
                ? "commits on " + primary + " wait for all its semi-sync replicas, and would hang while one restarts"
                        + " (lower its semi-sync timeout to a second, or add a semi-sync replica)"
                : null;
    }

    /** True if the member, which must have reported, lags on purpose. */
    public boolean isDelayed(String member) {
        return report(member).checks().delayed();
    }
}
