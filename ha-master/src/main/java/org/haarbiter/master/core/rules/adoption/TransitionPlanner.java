package org.haarbiter.master.core.rules.adoption;

import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.goal.PreparationTask.Action;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.rules.acks.SyncSetPlanner;
import org.haarbiter.master.core.rules.goals.GoalPlanner;
import org.haarbiter.master.core.rules.goals.TransitionEffects;
import org.haarbiter.master.core.rules.selection.CandidateLag;
import org.haarbiter.master.core.rules.switchover.SwitchoverInitiator;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Transition;
import org.haarbiter.master.core.state.Transition.Assignment;
import org.haarbiter.master.core.state.Transition.Stage;
import org.haarbiter.master.core.state.TransitionEntries;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the next step of an adoption or a release, as a pure function of a snapshot. A step begins only when every
 * member has reported what it still needs after the previous one.
 */
public final class TransitionPlanner {

    /** Each attempt pauses writes, so a switchover that keeps being aborted is not repeated indefinitely. */
    private static final int MAX_SWITCHOVERS = 4;

    private static final long SWITCHOVER_RETRY_NANOS = Nanos.ofMillis(5_000);

    /** Obstacles are normal for this long after a restart or a suspension of the acks. */
    private static final long RESUME_ACKS_NANOS = Nanos.ofMillis(10_000);

    /**
     * The next step.
     *
     * @param entry the entry to propose; null if the transition must wait
     * @param blocked true if the wait probably needs an operator
     */
    public record NextStep(@Nullable LogEntry entry, String message, boolean blocked) {}

    private final GroupSnapshot snapshot;
    private final Transition transition;
    private final TransitionMembers members;

    private TransitionPlanner(GroupSnapshot snapshot, Transition transition) {
        this.snapshot = snapshot;
        this.transition = transition;
        this.members = TransitionMembers.of(snapshot, transition);
    }

    /** The next step of a transition that is in progress. */
    public static NextStep next(GroupSnapshot snapshot, Transition transition) {
        TransitionPlanner planner = new TransitionPlanner(snapshot, transition);
        return transition.stage() == Stage.DETACHING
                ? planner.detach()
                : planner.resumeAcksIfBlocked(planner.proceed());
    }

    /** A transition may stay blocked for days, and the group must not be unprotected while its replicas are healthy. */
    private NextStep resumeAcksIfBlocked(NextStep next) {
        if (!next.blocked()
                || !acksSuspended()
                || snapshot.pause() != null
                || !members.allAnswered()
                || members.notRunning() != null
                || members.notReplicating() != null) {
            return next;
        }
        long settledNanos = snapshot.nowNanos() - RESUME_ACKS_NANOS;
        boolean settled = snapshot.observations().overridesSinceNanos() <= settledNanos
                && snapshot.reports().values().stream()
                        .allMatch(report -> report.sinceNanos(MemberClock.STATE) <= settledNanos);
        // The task stays the same, so that the agents keep reporting its error.
        return settled
                ? new NextStep(
                        advance(Stage.RUNNING, transition.assignment(), false).entry(), Transition.ACKS_RESUMED, false)
                : next;
    }

    private NextStep proceed() {
        Group group = snapshot.group();
        if (group == null ? AdoptionCheck.isPaused(snapshot) : snapshot.pause() != null) {
            return blocked("the group is paused");
        }
        if (group != null && !(group.phase() instanceof Phase.Steady && snapshot.isPrimaryHealthy())) {
            return waiting(transition.assignment().description());
        }
        String error = members.error();
        if (error != null) {
            return blocked(error);
        }
        String down = members.notRunning();
        boolean restarting = transition.assignment().action() == Action.RESTART
                && transition.assignment().members().stream()
                        .anyMatch(member -> snapshot.isFresh(member) && members.status(member) == null);
        if (down != null && !restarting) {
            return blocked(down);
        }
        if (!members.allAnswered()) {
            return waiting(transition.assignment().description());
        }
        if (transition.purpose() == Purpose.ADOPTION) {
            return group == null ? prepare() : completeAdoption(group);
        }
        return group == null ? restore() : beginRelease(group);
    }

    /** An adoption, while the group is not managed yet. Replicas restart now, before commits wait for them. */
    private NextStep prepare() {
        if (!members.needing(Method.ONLINE).isEmpty()) {
            return applyOnline();
        }
        String broken = members.notReplicating();
        if (broken != null) {
            return blocked(broken);
        }
        if (!replicasToRestart().isEmpty()) {
            return restartReplica(replicasToRestart().first());
        }
        Verdict verdict =
                TopologyCheck.checkRequested(snapshot, transition.request().actor(), false);
        if (verdict instanceof Verdict.Fire
                && !members.needing(Method.CONFIG_FILE).isEmpty()) {
            // Before any failover is possible: a replaced primary must not restart writable.
            return installConfigFile();
        }
        return verdict instanceof Verdict.Fire fire
                ? new NextStep(fire.entry(), fire.message(), false)
                : blocked(verdict.message());
    }

    private NextStep completeAdoption(Group group) {
        SortedSet<String> restarts = replicasToRestart();
        for (String member : restarts) {
            // The former primary, which is kept from rejoining: see TransitionEffects.mustRestartFirst.
            if (group.member(member).status() == MembershipStatus.OUT_OF_SYNC) {
                return members.report(member).sealedEpoch() == group.epoch()
                        ? restart(member)
                        : waiting("fencing " + member);
            }
        }
        if (!members.needing(Method.CONFIG_FILE).isEmpty()) {
            return installConfigFile();
        }
        String broken = members.notReplicating();
        if (broken != null && !members.primaryAwaitsCertificate()) {
            return blocked(broken);
        }
        if (!members.needing(Method.ONLINE).isEmpty()) {
            return applyOnline();
        }
        if (!restarts.isEmpty()) {
            return restartReplica(restarts.first());
        }
        if (group.requiredAcks() < group.desiredAcks() && !group.replicas().isEmpty()) {
            return waiting("waiting for the replicas to acknowledge commits");
        }
        boolean primaryPending = members.needing(Method.RESTART).contains(group.primary());
        if (primaryPending && !transition.request().noSwitchover()) {
            return switchOver(group, null);
        }
        if (acksSuspended()) {
            return setAcksSuspended(false);
        }
        if (!primaryPending && !members.needingVerification().isEmpty()) {
            return changeVerification("turning on");
        }
        SortedSet<String> behind =
                members.matching(member -> !members.data(member).isComplete());
        if (!behind.isEmpty()) {
            return waiting("waiting for " + behind.first() + " to catch up");
        }
        return complete("adopted; the primary is " + describe(group.primary())
                + (primaryPending
                        ? ", which still needs a restart (run 'hactl adopt " + group.name()
                                + "' once clients can follow a switchover)"
                        : ""));
    }

    /**
     * A release, while the group is still managed. Only a managed group can switch over, so all restarts come first.
     */
    private NextStep beginRelease(Group group) {
        String broken = members.notReplicating();
        if (broken != null) {
            return blocked(broken);
        }
        if (!members.needingVerification().isEmpty()) {
            return changeVerification("turning off");
        }
        if (!transition.request().noSwitchover()) {
            String target = members.primaryAfterRelease();
            if (members.needing(Method.RESTART).contains(target)) {
                return target.equals(group.primary()) ? switchOver(group, null) : restartReplica(target);
            }
            if (!target.equals(group.primary())) {
                return switchOver(group, target);
            }
        }
        if (!replicasToRestart().isEmpty()) {
            return restartReplica(replicasToRestart().first());
        }
        // The records are frozen from here on. A DNS server that is down delays the release, but does not prevent it.
        long published = group.dns().publishedEpoch();
        if (published > 0 && published < group.epoch() && snapshot.phaseNanos() < Nanos.ofMillis(10_000)) {
            return waiting("waiting for DNS to show " + group.primary());
        }
        // Otherwise commits would hang as soon as the replicas have their original settings.
        NextStep suspension = suspendAcks(group);
        return suspension != null
                ? suspension
                : advance(Stage.DETACHING, Assignment.plan("ending the lease of " + group.primary()), true);
    }

    /**
     * Waits until the primary's agent has stopped enforcing its lease. The group is not given up earlier, because a
     * primary whose lease expired first needs the masters to become writable again.
     */
    private NextStep detach() {
        Group group = snapshot.adopted();
        String primary = group.primary();
        if (snapshot.primaryExited() || snapshot.primaryRestarted()) {
            // The process that may have been writable without a lease is gone, and its successor starts fenced.
            return advance(
                    Stage.RUNNING,
                    Assignment.plan("managed again, because the server of " + primary + " has exited"),
                    false);
        }
        if (!snapshot.isFresh(primary)) {
            return blocked("the agent of " + primary
                    + " does not report, and may have stopped enforcing its lease, so no failover is possible");
        }
        MemberReport report = members.report(primary);
        return members.status(primary) != null && report.acceptedEpoch() == 0 && report.writable()
                ? new NextStep(
                        new TransitionEntries.GroupReleased(
                                group.name(),
                                group.epoch(),
                                transition.request().actor(),
                                snapshot.timestampMillis()),
                        primary + " no longer needs a lease",
                        false)
                : waiting(transition.assignment().description());
    }

    /** A release, once the group is no longer managed, or if its adoption did not get that far. */
    private NextStep restore() {
        String obstacle = restoreObstacle();
        if (obstacle != null) {
            return blocked(obstacle);
        }
        if (!replicasToRestart().isEmpty()) {
            return restartReplica(replicasToRestart().first());
        }
        if (!members.needing(Method.ONLINE).isEmpty()) {
            return applyOnline();
        }
        Action last = transition.assignment().action();
        SortedSet<String> pending =
                members.matching(member -> !members.changes(member).isEmpty());
        if (!members.needing(Method.CONFIG_FILE).isEmpty() || (last != Action.CONFIGURE && last != Action.FINISH)) {
            return assign(Action.CONFIGURE, 0, members.names(), "removing the arbiter's configuration");
        }
        if (last != Action.FINISH) {
            return assign(
                    Action.FINISH,
                    0,
                    members.matching(member -> !pending.contains(member)),
                    "deleting the stored original settings");
        }
        return complete(
                "released" + (members.primary().isEmpty() ? "" : "; the primary is " + describe(members.primary()))
                        + (pending.isEmpty()
                                ? ""
                                : "; some settings of " + String.join(", ", pending)
                                        + " are restored only by the next restart"));
    }

    /**
     * Why restoring the settings would leave the group without a writer, or could break its replication; null if
     * neither.
     */
    private @Nullable String restoreObstacle() {
        Group released = snapshot.state().releasedGroup(snapshot.name());
        if (released != null
                && members.names().contains(released.primary())
                && members.matching(member -> members.report(member).writable()).isEmpty()) {
            return "no member is writable, and the group is no longer managed (" + released.primary()
                    + " was the primary); enable writes on the server that has the newest data";
        }
        SortedSet<String> receiving =
                members.matching(member -> members.report(member).receiving());
        SortedSet<String> leftOut = new TreeSet<>(
                released == null
                        ? snapshot.reports().keySet()
                        : released.members().keySet());
        leftOut.removeAll(members.names());
        String primary = members.primary();
        if (!leftOut.isEmpty()
                && members.needing(Method.ONLINE).contains(primary)
                && members.report(primary).protocol().gtidBased()
                && members.connectedReplicas(primary).size() > receiving.size()) {
            return "the agent of " + leftOut.first() + " does not report, but its server may still replicate from "
                    + primary + "; start that agent, or disconnect the replicas that have no agent";
        }
        if (receiving.isEmpty()
                || members.needing(Method.ONLINE).isEmpty()
                || !members.matching(member -> AdoptionCheck.isRoot(members.report(member)))
                        .isEmpty()) {
            return null;
        }
        return receiving.first() + " replicates from "
                + members.report(receiving.first()).source()
                + ", whose agent does not report; start that agent, because both servers must be restored together";
    }

    private NextStep installConfigFile() {
        return assign(
                Action.CONFIGURE, 0, members.needing(Method.CONFIG_FILE), "installing the arbiter's configuration");
    }

    /**
     * One member at a time, because each replica reconnects, and commits wait while none is connected. The primary is
     * last, because only a replica shows whether the servers accept the certificates.
     */
    private NextStep changeVerification(String verb) {
        String member = members.needingVerification().stream()
                .filter(name -> !name.equals(members.primary()))
                .findFirst()
                .orElse(members.primary());
        int stage = ServerChange.VERIFICATION_STAGE;
        Assignment last = transition.assignment();
        return last.stage() == stage && last.members().contains(member)
                ? blocked(member + " still needs " + pendingSettings(member, Method.ONLINE))
                : advance(
                        Stage.RUNNING,
                        new Assignment(
                                Action.APPLY_ONLINE,
                                stage,
                                "",
                                new TreeSet<>(Set.of(member)),
                                verb + " the verification of sources on " + member),
                        acksSuspended());
    }

    private NextStep applyOnline() {
        if (transition.purpose() == Purpose.ADOPTION && members.primary().isEmpty()) {
            return blocked("the primary is ambiguous");
        }
        int stage = members.names().stream().mapToInt(this::firstStage).min().orElseThrow();
        return assign(
                Action.APPLY_ONLINE,
                stage,
                members.matching(member -> firstStage(member) == stage),
                "applying online changes (stage " + stage + ")");
    }

    private int firstStage(String member) {
        return members.changes(member).stream()
                .filter(change -> change.method() == Method.ONLINE)
                .mapToInt(ServerChange::stage)
                .min()
                .orElse(Integer.MAX_VALUE);
    }

    private SortedSet<String> replicasToRestart() {
        SortedSet<String> replicas = members.needing(Method.RESTART);
        replicas.remove(members.primary());
        return replicas;
    }

    /** Restarts a replica once those restarted before it can serve reads again, and no commit would wait for it. */
    private NextStep restartReplica(String member) {
        for (String earlier : members.matching(name -> transition.restarted().contains(name))) {
            if (!members.isDelayed(earlier)
                    && members.report(earlier).lagMillis() > snapshot.settings().readMaxLagMillis()) {
                return waiting("waiting for " + earlier + " to catch up");
            }
        }
        Group group = snapshot.group();
        if (group != null
                && group.replicas().size() > 1
                && !SyncSetPlanner.hasNoThirdMember(snapshot, group.primary(), member)
                && GoalPlanner.caughtUpReplicasWithout(snapshot, member) < group.desiredAcks()) {
            return waiting("waiting for the replicas other than " + member + " to catch up");
        }
        String obstacle = members.restartObstacle();
        return obstacle == null ? restart(member) : blocked(obstacle);
    }

    private NextStep restart(String member) {
        if (transition.restarted().contains(member)) {
            return blocked(member + " was restarted, but still needs " + pendingSettings(member, Method.RESTART)
                    + "; check that the server reads the arbiter's configuration file last");
        }
        Group group = snapshot.group();
        NextStep suspension = group != null && SyncSetPlanner.hasNoThirdMember(snapshot, group.primary(), member)
                ? suspendAcks(group)
                : null;
        return suspension != null
                ? suspension
                : advance(
                        Stage.RUNNING,
                        new Assignment(
                                Action.RESTART,
                                0,
                                members.report(member).instance(),
                                new TreeSet<>(Set.of(member)),
                                "restarting " + member),
                        acksSuspended());
    }

    private NextStep switchOver(Group group, @Nullable String target) {
        if (transition.switchovers() >= MAX_SWITCHOVERS) {
            return acksSuspended()
                    ? setAcksSuspended(false)
                    : blocked(MAX_SWITCHOVERS + " switchovers were attempted (hactl log " + group.name()
                            + " shows why they were aborted)");
        }
        if (snapshot.observations().switchProgress().abortedNanos() > snapshot.nowNanos() - SWITCHOVER_RETRY_NANOS) {
            return waiting("the switchover was aborted, and will be retried");
        }
        CommandOutcome outcome = SwitchoverInitiator.validateIgnoringLag(
                snapshot, target, transition.request().actor(), "hactl " + Transition.command(transition.purpose()));
        if (!(outcome.entry() instanceof SwitchEntries.PreparationStarted started)) {
            return blocked(outcome.message());
        }
        boolean allReplicas = TransitionEffects.drainsToAllReplicas(snapshot, started.candidate());
        for (String member : members.matching(name -> allReplicas || name.equals(started.candidate()))) {
            if (members.report(member).lagMillis() > CandidateLag.MAX_LAG_MILLIS) {
                return waiting("waiting for " + member + " to catch up");
            }
        }
        // The old primary will be the only replica, and is restarted next.
        NextStep suspension = SyncSetPlanner.hasNoThirdMember(snapshot, group.primary(), started.candidate())
                        && members.needing(Method.RESTART).contains(group.primary())
                ? suspendAcks(group)
                : null;
        return suspension != null
                ? suspension
                : new NextStep(started, "switching over to " + started.candidate(), false);
    }

    /** The next step towards commits that wait for no replica; null once that is so. */
    private @Nullable NextStep suspendAcks(Group group) {
        if (group.desiredAcks() > 0) {
            return setAcksSuspended(true);
        }
        return group.requiredAcks() > 0 || members.report(group.primary()).requiredAcks() > 0
                ? waiting(transition.assignment().description())
                : null;
    }

    private NextStep setAcksSuspended(boolean suspended) {
        return advance(
                Stage.RUNNING,
                Assignment.plan(suspended ? "writes no longer depend on a replica" : Transition.ACKS_RESUMED),
                suspended);
    }

    private boolean acksSuspended() {
        return snapshot.group() != null
                && snapshot.adopted().maintenance().overrides().acksSuspended();
    }

    /** Assigns a task, unless the members have just done the same one without effect. */
    private NextStep assign(Action action, int stage, SortedSet<String> targets, String description) {
        Assignment last = transition.assignment();
        if (last.action() == action && last.stage() == stage && last.members().containsAll(targets)) {
            Method method = action == Action.APPLY_ONLINE ? Method.ONLINE : Method.CONFIG_FILE;
            String member = members.needing(method).stream()
                    .filter(name -> targets.contains(name))
                    .findFirst()
                    .orElseThrow();
            return blocked(member + " still needs " + pendingSettings(member, method));
        }
        return advance(
                Stage.RUNNING,
                new Assignment(action, stage, "", targets, description + " on " + String.join(", ", targets)),
                acksSuspended());
    }

    private String pendingSettings(String member, Method method) {
        return members.changes(member).stream()
                .filter(change -> change.method() == method)
                .map(change -> change.setting() + "=" + change.desired())
                .collect(Collectors.joining(", "));
    }

    private String describe(String member) {
        return member + " (" + members.report(member).address() + ")";
    }

    private NextStep complete(String result) {
        return advance(Stage.DONE, Assignment.plan(result), false);
    }

    private NextStep advance(Stage stage, Assignment assignment, boolean acksSuspended) {
        long epoch = snapshot.group() == null ? 0 : snapshot.adopted().epoch();
        return new NextStep(
                new TransitionEntries.TransitionAdvanced(
                        snapshot.name(),
                        epoch,
                        transition.taskId(),
                        stage,
                        assignment,
                        acksSuspended,
                        snapshot.timestampMillis()),
                assignment.description(),
                false);
    }

    private static NextStep waiting(String message) {
        return new NextStep(null, message, false);
    }

    private static NextStep blocked(String message) {
        return new NextStep(null, message, true);
    }
}
