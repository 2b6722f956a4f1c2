package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.abortMessage;
import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;
import static org.haarbiter.master.core.state.Entries.steadyGroup;

import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/** The log entries of failovers and switchovers. */
public final class SwitchEntries {

    /** The entries of this file that are an {@link LogEntry.AtEpoch}. */
    sealed interface AtEpoch extends LogEntry.AtEpoch {}

    /** The entries of this file that are an {@link LogEntry.AtAnyEpoch}. */
    sealed interface AtAnyEpoch extends LogEntry.AtAnyEpoch {}

    /** An operator has scheduled a switchover. */
    @LogEntry.Kind("switchover-scheduled")
    public record SwitchoverScheduled(String group, OperatorOverrides.Scheduled schedule, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            return current == null
                    ? state
                    : state.with(
                            current.withOverrides(
                                    current.maintenance().overrides().withSwitchover(schedule)),
                            event(
                                    index,
                                    this,
                                    current.epoch(),
                                    "switchover-scheduled",
                                    schedule.actor(),
                                    schedule.describe() + ": " + schedule.reason(),
                                    new TreeMap<>()));
        }
    }

    /**
     * A scheduled switchover is cancelled.
     *
     * @param atMillis the scheduled time; a switchover that is scheduled for another time is not affected
     */
    @LogEntry.Kind("switchover-unscheduled")
    public record SwitchoverUnscheduled(String group, long atMillis, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            OperatorOverrides.Scheduled schedule =
                    current == null ? null : current.maintenance().overrides().switchover();
            return current == null || schedule == null || schedule.atMillis() != atMillis
                    ? state
                    : state.with(
                            current.withOverrides(
                                    current.maintenance().overrides().withSwitchover(null)),
                            event(
                                    index,
                                    this,
                                    current.epoch(),
                                    "switchover-unscheduled",
                                    actor,
                                    "the " + schedule.describe() + " is cancelled: " + reason,
                                    new TreeMap<>()));
        }
    }

    /**
     * Starts the preparation of a switchover. The primary stays writable at its epoch while the candidate catches up.
     *
     * @param repointedReplica the replica that is repointed to the candidate beforehand; null for none
     * @param drill true if the switchover is a drill
     */
    @LogEntry.Kind("preparation-started")
    public record PreparationStarted(
            String group,
            long epoch,
            String candidate,
            @Nullable String repointedReplica,
            String actor,
            String reason,
            boolean drill,
            long timestampMillis)
            implements AtEpoch {
        /** The same switchover, as a drill. */
        public PreparationStarted asDrill() {
            return new PreparationStarted(
                    group, epoch, candidate, repointedReplica, actor, reason, true, timestampMillis);
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = steadyGroup(state, group, epoch);
            if (current == null || !current.members().containsKey(candidate)) {
                return state;
            }
            TreeMap<String, String> details = new TreeMap<>();
            details.put("candidate", candidate);
            details.put("from", current.primary());
            if (repointedReplica != null) {
                details.put("repointed_replica", repointedReplica);
            }
            OperatorOverrides.Scheduled scheduled =
                    current.maintenance().overrides().switchover();
            // Clear a schedule that is due; keep one that is in the future.
            OperatorOverrides overrides = scheduled != null && scheduled.atMillis() <= timestampMillis
                    ? current.maintenance().overrides().withSwitchover(null)
                    : current.maintenance().overrides();
            PendingHooks.Switch prepared = new PendingHooks.Switch(
                    index, epoch + 1, true, false, false, current.primary(), candidate, actor, reason, false, null);
            return state.with(
                    current.withPhase(new Phase.Preparing(candidate, repointedReplica, actor, reason, drill))
                            .withOverrides(overrides)
                            .withPendingHooks(current.pendingHooks().with(prepared)),
                    event(index, this, epoch, "preparation-started", actor, reason, details));
        }
    }

    /** A switchover is aborted before the primary was drained. */
    @LogEntry.Kind("preparation-aborted")
    public record PreparationAborted(String group, long epoch, String cause, long timestampMillis) implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            if (current == null || current.epoch() != epoch || !(current.phase() instanceof Phase.Preparing)) {
                return state;
            }
            String message = abortMessage(current, cause);
            return state.with(
                    current.withPhase(new Phase.Steady())
                            .withPendingHooks(
                                    current.pendingHooks().withEnded(new PendingHooks.End(index, false, message))),
                    event(index, this, epoch, "preparation-aborted", "arbiter", message, new TreeMap<>()));
        }
    }

    /** An operator has started a drill that kills the primary's server. */
    @LogEntry.Kind("drill-started")
    public record DrillStarted(String group, long epoch, String actor, String reason, long timestampMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            return current == null || current.epoch() != epoch || !(current.phase() instanceof Phase.Steady)
                    ? state
                    : state.with(
                            current.withPhase(new Phase.Drilling()),
                            event(
                                    index,
                                    this,
                                    epoch,
                                    "drill-started",
                                    actor,
                                    "killing the server of " + current.primary() + " for a drill: " + reason,
                                    details("member", current.primary())));
        }
    }

    /** A drill has ended without the primary's server being killed. */
    @LogEntry.Kind("drill-aborted")
    public record DrillAborted(String group, long epoch, String cause, long timestampMillis) implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            return current == null || current.epoch() != epoch || !(current.phase() instanceof Phase.Drilling)
                    ? state
                    : state.with(
                            current.withPhase(new Phase.Steady()),
                            event(
                                    index,
                                    this,
                                    epoch,
                                    "drill-aborted",
                                    "arbiter",
                                    "the drill is aborted: " + cause,
                                    new TreeMap<>()));
        }
    }

    /**
     * Starts a switch and increments the epoch. A failover fences the old primary and seals the replicas; a switchover
     * drains the primary.
     *
     * @param baseEpoch the epoch at which the switch was decided; the new epoch is one higher
     * @param switchover drain the primary instead of sealing the replicas
     * @param target the only member that may be selected; null for the best candidate, but never null in a switchover
     * @param repointedReplica in a switchover, the replica that already replicates from the candidate; null for none
     * @param acceptDataLoss an operator has accepted that acknowledged writes may be lost
     * @param failoverCount the number of the group's consecutive automatic failovers, including this one; 0 if this
     *     switch is not one
     * @param detection how long the primary had served no writes; ignored if this switch supersedes another
     * @param hookAfter true if a hook must run after the switch, even if another leader completes the switch
     * @param evidence the observed state; for the audit log only
     */
    @LogEntry.Kind("switch-started")
    public record SwitchStarted(
            String group,
            long baseEpoch,
            Trigger trigger,
            boolean switchover,
            @Nullable String target,
            @Nullable String repointedReplica,
            boolean acceptDataLoss,
            int failoverCount,
            boolean hookAfter,
            String actor,
            String cause,
            Detection detection,
            SortedMap<String, String> evidence,
            long timestampMillis)
            implements AtEpoch {
        @Override
        public long epoch() {
            return baseEpoch;
        }

        /** Copies the evidence. */
        public SwitchStarted {
            evidence = Collections.unmodifiableSortedMap(new TreeMap<>(evidence));
            if (switchover && target == null) {
                throw new IllegalArgumentException("a switchover requires a target");
            }
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            if (current == null || current.epoch() != baseEpoch) {
                return state;
            }
            Phase phase = switchover
                    ? new Phase.Draining(Objects.requireNonNull(target), repointedReplica)
                    : new Phase.Sealing(trigger, target, acceptDataLoss, null);
            TreeMap<String, String> details = new TreeMap<>(evidence);
            details.put("from", current.primary());
            details.put("trigger", trigger.name());
            if (target != null) {
                details.put("target", target);
            }
            if (switchover) {
                details.put("switchover", "true");
            }
            if (repointedReplica != null) {
                details.put("repointed_replica", repointedReplica);
            }
            if (acceptDataLoss) {
                details.put("accept_data_loss", "true");
            }
            WriteOutage outage = outage(current);
            details.putAll(outage.details());
            // A drill does not indicate a fault, and must not start a cooldown.
            boolean countsAsFailover = trigger.isFailover() && !(current.phase() instanceof Phase.Drilling);
            ConsecutiveFailovers consecutiveFailovers = countsAsFailover
                    ? new ConsecutiveFailovers(failoverCount, timestampMillis)
                    : current.history().consecutiveFailovers();
            if (trigger == Trigger.MANUAL) {
                consecutiveFailovers = ConsecutiveFailovers.NONE;
            }
            PendingHooks.Switch started = new PendingHooks.Switch(
                    index,
                    baseEpoch + 1,
                    switchover,
                    true,
                    trigger == Trigger.MANUAL,
                    current.primary(),
                    target == null ? "" : target,
                    actor,
                    cause,
                    hookAfter,
                    null);
            Group next = acceptDataLoss || trigger == Trigger.PRIMARY_RESET ? current.withoutProof() : current;
            return state.with(
                    next.withEpoch(baseEpoch + 1, phase)
                            .withConsecutiveFailovers(consecutiveFailovers)
                            .withPendingHooks(
                                    current.pendingHooks().withStarted(started).withOutage(outage)),
                    event(index, this, baseEpoch + 1, SwitchStep.SWITCH_STARTED.kind(), actor, cause, details));
        }

        private WriteOutage outage(Group current) {
            WriteOutage ongoing = current.pendingHooks().outage();
            if (ongoing != null) {
                return ongoing.continuedAt(timestampMillis);
            }
            // An operator's failover during a drill is not part of the drill, nor is a failure during a drill's
            // preparation.
            boolean drill = switchover
                    ? current.phase() instanceof Phase.Preparing preparing && preparing.drill()
                    : current.phase() instanceof Phase.Drilling && trigger != Trigger.MANUAL;
            return new WriteOutage(switchover, drill, detection, timestampMillis);
        }
    }

    /**
     * Preferred replicas start to catch up from the most advanced one.
     *
     * @param target the member that an operator named, unless it has timed out; otherwise null
     */
    @LogEntry.Kind("catch-up-started")
    public record CatchUpStarted(
            String group,
            long epoch,
            Phase.CatchUp catchUp,
            @Nullable String target,
            String reason,
            long timestampMillis)
            implements AtEpoch {

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            if (current == null || current.epoch() != epoch || !(current.phase() instanceof Phase.Sealing sealing)) {
                return state;
            }
            boolean acceptDataLoss = sealing.acceptDataLoss() && Objects.equals(target, sealing.target());
            return state.with(
                    current.withPhase(new Phase.Sealing(sealing.trigger(), target, acceptDataLoss, catchUp)),
                    event(
                            index,
                            this,
                            epoch,
                            "catch-up-started",
                            "arbiter",
                            reason,
                            details("target_position", catchUp.position())));
        }
    }

    /** A replica of a Redis Cluster shard may request its election. Has no effect while another election in that cluster may be running. */
    @LogEntry.Kind("election-started")
    public record ElectionStarted(
            String group, long epoch, Phase.Electing election, String reason, long timestampMillis) implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            if (current == null
                    || current.epoch() != epoch
                    || !current.phase().isSelectingCandidate()
                    || election.competitor(state) != null) {
                return state;
            }
            return state.with(
                    current.withPhase(election),
                    event(
                            index,
                            this,
                            epoch,
                            "election-started",
                            "arbiter",
                            reason,
                            details("candidate", election.candidate())));
        }
    }

    /**
     * The next primary is selected. From here on only this candidate may get a lease.
     *
     * @param instance the candidate's server process; no other process may become writable at this epoch
     * @param writerId the candidate's server ID, as it appears in the transactions that it writes; empty if unknown
     * @param configEpoch see {@link Group.PrimaryTerm#configEpoch}
     * @param targetPosition the position that the candidate must apply before it becomes writable
     * @param compatible the members whose entire history is part of the candidate's. Every other replica is marked out
     *     of sync, because its extra writes would make it diverge silently from the new primary
     * @param proof why no acknowledged write is lost, or a statement that some may be lost
     * @param evidence the observed state; for the audit log only
     */
    @LogEntry.Kind("candidate-selected")
    public record CandidateSelected(
            String group,
            long epoch,
            String candidate,
            String instance,
            String writerId,
            long configEpoch,
            String targetPosition,
            SortedSet<String> compatible,
            String proof,
            SortedMap<String, String> evidence,
            long timestampMillis)
            implements AtEpoch {
        /** An evidence key, present if the proof is a comparison of all members after a restart instead of their acks. */
        public static final String COMPARED_MEMBERS = "compared_members";

        /** Copies the collections. */
        public CandidateSelected {
            compatible = Collections.unmodifiableSortedSet(new TreeSet<>(compatible));
            evidence = Collections.unmodifiableSortedMap(new TreeMap<>(evidence));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            if (current == null
                    || current.epoch() != epoch
                    || !current.members().containsKey(candidate)) {
                return state;
            }
            boolean selecting = current.phase().isSelectingCandidate();
            if (!selecting) {
                return state;
            }
            boolean lossless = current.phase() instanceof Phase.Draining
                    || (current.isLosslessByAcks()
                            && current.commitsWait()
                            && current.primaryTerm().unmanagedAcks().isEmpty());
            Group next = lossless ? current : current.withoutProof();
            // Any member that is not known to be compatible with the candidate may have diverged.
            TreeSet<String> diverged = new TreeSet<>(current.members().keySet());
            diverged.removeAll(compatible);
            diverged.remove(candidate);
            for (Member replica : current.replicas()) {
                if (!compatible.contains(replica.name()) && !replica.name().equals(candidate)) {
                    next = next.withMember(replica.withStatus(MembershipStatus.OUT_OF_SYNC));
                }
            }
            if (!candidate.equals(current.primary())) {
                next = next.withMember(current.primaryMember().withStatus(MembershipStatus.OUT_OF_SYNC));
                next = next.withMember(next.member(candidate).withStatus(MembershipStatus.IN_SYNC));
            }
            Position target = current.positionKind().parse(targetPosition);
            String minPosition = current.committedPart(target).toString();
            WriterHistory history = next.history().writerHistory();
            if (current.positionKind().gtidBased()) {
                List<String> rebuilding = current.members().values().stream()
                        .filter(member -> member.donor() != null)
                        .map(Member::name)
                        .toList();
                history = history.withForks(diverged, rebuilding, candidate, writerId, target, current.positionKind());
            }
            next = next.withPrimary(
                            candidate,
                            instance,
                            current.requiredAcks(),
                            minPosition,
                            new Phase.Promoting(targetPosition))
                    .withWriterHistory(history.withCandidate(writerId, diverged));
            // The new primary has no peer list yet, so it cannot get a peer lease at this epoch until the log records
            // one.
            next = next.withRequiredAcks(next.initialAcks())
                    .withConfigEpoch(configEpoch)
                    .withPeers(new TreeSet<>())
                    .withPendingHooks(next.pendingHooks().withCandidate(candidate));
            TreeMap<String, String> details = new TreeMap<>(evidence);
            details.put("candidate", candidate);
            details.put("writer_id", writerId);
            details.put("target_position", targetPosition);
            details.put("proof", proof);
            return state.with(
                    next,
                    event(
                            index,
                            this,
                            epoch,
                            SwitchStep.CANDIDATE_SELECTED.kind(),
                            "arbiter",
                            candidate + ": " + proof,
                            details));
        }
    }

    /**
     * The new primary is writable.
     *
     * @param durations the phase durations as measured by the leader, with keys ending in {@code _micros}
     * @param timestampMillis when the leader learned that the primary is writable; the end of the {@link WriteOutage}
     */
    @LogEntry.Kind("switch-completed")
    public record SwitchCompleted(String group, long epoch, SortedMap<String, String> durations, long timestampMillis)
            implements AtEpoch {
        /** Copies the durations. */
        public SwitchCompleted {
            durations = Collections.unmodifiableSortedMap(new TreeMap<>(durations));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            if (current == null || current.epoch() != epoch || !(current.phase() instanceof Phase.Promoting)) {
                return state;
            }
            String message = current.primary() + " is writable";
            TreeMap<String, String> details = new TreeMap<>(durations);
            WriteOutage outage = current.pendingHooks().outage();
            if (outage != null) {
                details.putAll(outage.details());
            }
            return state.with(
                    current.withPhase(new Phase.Steady())
                            .withActiveWriter(current.primary())
                            .withPendingHooks(current.pendingHooks()
                                    .withEnded(new PendingHooks.End(index, true, message))
                                    .withOutage(null)),
                    event(index, this, epoch, SwitchStep.SWITCH_COMPLETED.kind(), "arbiter", message, details));
        }
    }

    /** A switchover is aborted; the primary becomes writable again at the new epoch. */
    @LogEntry.Kind("switch-aborted")
    public record SwitchAborted(String group, long epoch, String cause, long timestampMillis) implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            if (current == null
                    || current.epoch() != epoch
                    || !(current.phase() instanceof Phase.Draining || current.phase() instanceof Phase.Electing)) {
                return state;
            }
            String message = abortMessage(current, cause);
            return state.with(
                    current.withPhase(new Phase.Promoting(""))
                            .withPendingHooks(
                                    current.pendingHooks().withEnded(new PendingHooks.End(index, false, message))),
                    event(index, this, epoch, SwitchStep.SWITCH_ABORTED.kind(), "arbiter", message, new TreeMap<>()));
        }
    }

    private SwitchEntries() {}
}
