package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;
import static org.haarbiter.master.core.state.Entries.givenUp;
import static org.haarbiter.master.core.state.Entries.steady;

import java.util.Collections;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The log entries on the way from one primary to the next. */
public final class SwitchEntries {

    /** The entries of this file that are an {@link Entry.AtEpoch}. */
    sealed interface AtEpoch extends Entry.AtEpoch {}

    /** The entries of this file that are an {@link Entry.AtAnyEpoch}. */
    sealed interface AtAnyEpoch extends Entry.AtAnyEpoch {}

    /** An operator has scheduled a planned switch for later. */
    @Entry.Kind("switchover-scheduled")
    public record SwitchoverScheduled(String group, Orders.Scheduled order, long wallMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            return present == null
                    ? state
                    : state.with(
                            present.withOrders(present.maintenance().orders().withSwitchover(order)),
                            event(
                                    index,
                                    this,
                                    present.epoch(),
                                    "switchover-scheduled",
                                    order.by(),
                                    order.words() + ": " + order.reason(),
                                    new TreeMap<>()));
        }
    }

    /**
     * A scheduled switch is cancelled.
     *
     * @param atWallMillis the time for which the switch was scheduled; a switch scheduled for another time isn't affected
     */
    @Entry.Kind("switchover-unscheduled")
    public record SwitchoverUnscheduled(String group, long atWallMillis, String by, String reason, long wallMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            Orders.Scheduled order =
                    present == null ? null : present.maintenance().orders().switchover();
            return present == null || order == null || order.atWallMillis() != atWallMillis
                    ? state
                    : state.with(
                            present.withOrders(present.maintenance().orders().withSwitchover(null)),
                            event(
                                    index,
                                    this,
                                    present.epoch(),
                                    "switchover-unscheduled",
                                    by,
                                    "there is no " + order.words() + " any more: " + reason,
                                    new TreeMap<>()));
        }
    }

    /**
     * A person wants a planned switch. The primary writes on under its epoch while the candidate catches up.
     *
     * @param vanguard the replica that goes over to the candidate beforehand; null for none
     * @param drill true if the switchover is a drill
     */
    @Entry.Kind("preparation-started")
    public record PreparationStarted(
            String group,
            long epoch,
            String candidate,
            @Nullable String vanguard,
            String by,
            String reason,
            boolean drill,
            long wallMillis)
            implements AtEpoch {
        /** The same switchover, as a drill. */
        public PreparationStarted asDrill() {
            return new PreparationStarted(group, epoch, candidate, vanguard, by, reason, true, wallMillis);
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = steady(state, group, epoch);
            if (present == null || !present.members().containsKey(candidate)) {
                return state;
            }
            TreeMap<String, String> details = new TreeMap<>();
            details.put("candidate", candidate);
            details.put("from", present.primary());
            if (vanguard != null) {
                details.put("vanguard", vanguard);
            }
            Orders.Scheduled scheduled = present.maintenance().orders().switchover();
            // It is made now; one that is to come stays.
            Orders orders = scheduled != null && scheduled.atWallMillis() <= wallMillis
                    ? present.maintenance().orders().withSwitchover(null)
                    : present.maintenance().orders();
            Switches.Switch prepared = new Switches.Switch(
                    index, epoch + 1, true, false, false, present.primary(), candidate, by, reason, false, null);
            return state.with(
                    present.withPhase(new Phase.Preparing(candidate, vanguard, by, reason, drill))
                            .withOrders(orders)
                            .withSwitches(present.switches().with(prepared)),
                    event(index, this, epoch, "preparation-started", by, reason, details));
        }
    }

    /** A planned switch is given up before the primary was drained. */
    @Entry.Kind("preparation-ended")
    public record PreparationEnded(String group, long epoch, String cause, long wallMillis) implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (present == null || present.epoch() != epoch || !(present.phase() instanceof Phase.Preparing)) {
                return state;
            }
            String sentence = givenUp(present, cause);
            return state.with(
                    present.withPhase(new Phase.Steady())
                            .withSwitches(present.switches().ended(new Switches.End(index, false, sentence))),
                    event(index, this, epoch, "preparation-ended", "arbiter", sentence, new TreeMap<>()));
        }
    }

    /** A person wants to see that the group survives the death of its primary's server. */
    @Entry.Kind("drill-started")
    public record DrillStarted(String group, long epoch, String by, String reason, long wallMillis) implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            return present == null || present.epoch() != epoch || !(present.phase() instanceof Phase.Steady)
                    ? state
                    : state.with(
                            present.withPhase(new Phase.Drilling()),
                            event(
                                    index,
                                    this,
                                    epoch,
                                    "drill-started",
                                    by,
                                    "the server of " + present.primary() + " is killed for a drill: " + reason,
                                    details("member", present.primary())));
        }
    }

    /** A drill has ended without the primary's server being killed. */
    @Entry.Kind("drill-ended")
    public record DrillEnded(String group, long epoch, String cause, long wallMillis) implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            return present == null || present.epoch() != epoch || !(present.phase() instanceof Phase.Drilling)
                    ? state
                    : state.with(
                            present.withPhase(new Phase.Steady()),
                            event(
                                    index,
                                    this,
                                    epoch,
                                    "drill-ended",
                                    "arbiter",
                                    "the drill is given up: " + cause,
                                    new TreeMap<>()));
        }
    }

    /**
     * A switch begins: the epoch grows, the old primary is to be fenced (or drained, when planned) and the replicas sealed.
     *
     * @param baseEpoch the epoch at which the switch was decided; the new epoch is one more
     * @param planned drain the primary instead of sealing the replicas
     * @param target the only member that may be chosen; null for the best candidate, but never null when planned
     * @param vanguard when planned, the replica that follows the candidate already; null for none
     * @param acceptDataLoss an operator has accepted that acknowledged writes may be lost
     * @param failovers the number of the group's automatic failovers in a row, this one included; 0 if this switch is no such
     *     failover
     * @param detection how long the primary had served no writes; ignored if this switch supersedes another
     * @param hookAfter true if a hook must run after the switch, even if another leader completes the switch
     * @param evidence the facts that were seen; for the audit log only
     */
    @Entry.Kind("switch-started")
    public record SwitchStarted(
            String group,
            long baseEpoch,
            Trigger trigger,
            boolean planned,
            @Nullable String target,
            @Nullable String vanguard,
            boolean acceptDataLoss,
            int failovers,
            boolean hookAfter,
            String by,
            String cause,
            Detection detection,
            SortedMap<String, String> evidence,
            long wallMillis)
            implements AtEpoch {
        @Override
        public long epoch() {
            return baseEpoch;
        }

        /** Copies the evidence. */
        public SwitchStarted {
            evidence = Collections.unmodifiableSortedMap(new TreeMap<>(evidence));
            if (planned && target == null) {
                throw new IllegalArgumentException("a planned switch names its candidate");
            }
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (present == null || present.epoch() != baseEpoch) {
                return state;
            }
            Phase phase = planned
                    ? new Phase.Draining(Objects.requireNonNull(target), vanguard)
                    : new Phase.Sealing(trigger, target, acceptDataLoss);
            TreeMap<String, String> details = new TreeMap<>(evidence);
            details.put("from", present.primary());
            details.put("trigger", trigger.name());
            if (target != null) {
                details.put("target", target);
            }
            if (planned) {
                details.put("planned", "true");
            }
            if (vanguard != null) {
                details.put("vanguard", vanguard);
            }
            if (acceptDataLoss) {
                details.put("accept_data_loss", "true");
            }
            WriteOutage outage = outage(present);
            details.putAll(outage.details());
            // A drill is no sign of a fault, and must not make the next failover wait.
            boolean counts = trigger.isFailover() && !(present.phase() instanceof Phase.Drilling);
            Streak streak = counts
                    ? new Streak(failovers, wallMillis)
                    : present.history().streak();
            if (trigger == Trigger.MANUAL) {
                streak = Streak.NONE;
            }
            Switches.Switch begun = new Switches.Switch(
                    index,
                    baseEpoch + 1,
                    planned,
                    true,
                    trigger == Trigger.MANUAL,
                    present.primary(),
                    target == null ? "" : target,
                    by,
                    cause,
                    hookAfter,
                    null);
            return state.with(
                    present.withEpoch(baseEpoch + 1, phase)
                            .withStreak(streak)
                            .withSwitches(present.switches().begun(begun).withOutage(outage)),
                    event(index, this, baseEpoch + 1, SwitchStep.SWITCH_STARTED.word(), by, cause, details));
        }

        private WriteOutage outage(Group present) {
            WriteOutage ongoing = present.switches().outage();
            if (ongoing != null) {
                return ongoing.continuedAt(wallMillis);
            }
            // An operator's failover during a drill is no part of it, nor is a failure during a drill's preparation.
            boolean drill = planned
                    ? present.phase() instanceof Phase.Preparing preparing && preparing.drill()
                    : present.phase() instanceof Phase.Drilling && trigger != Trigger.MANUAL;
            return new WriteOutage(planned, drill, detection, wallMillis);
        }
    }

    /**
     * The next primary is chosen. From here on only this candidate may get a lease.
     *
     * @param instance the candidate's server process; no other process may open under this epoch
     * @param writer the candidate's server ID, as it appears in the transactions that it writes; empty if unknown
     * @param upTo the position that the candidate must have applied before it opens
     * @param behind the members whose whole history is part of the candidate's. Every other follower is away from here on, since
     *     its extra writes would silently part its history from the new primary's
     * @param proof why no acknowledged write is lost, or a statement that some may be lost
     * @param evidence the facts that were seen; for the audit log only
     */
    @Entry.Kind("candidate-chosen")
    public record CandidateChosen(
            String group,
            long epoch,
            String candidate,
            String instance,
            String writer,
            String upTo,
            SortedSet<String> behind,
            String proof,
            SortedMap<String, String> evidence,
            long wallMillis)
            implements AtEpoch {
        /** Copies the collections. */
        public CandidateChosen {
            behind = Collections.unmodifiableSortedSet(new TreeSet<>(behind));
            evidence = Collections.unmodifiableSortedMap(new TreeMap<>(evidence));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (present == null
                    || present.epoch() != epoch
                    || !present.members().containsKey(candidate)) {
                return state;
            }
            boolean choosing = present.phase() instanceof Phase.Sealing || present.phase() instanceof Phase.Draining;
            if (!choosing) {
                return state;
            }
            Group next = present;
            // Of whom isn't known to hold only what the candidate holds, the history may have parted from here on.
            TreeSet<String> parted = new TreeSet<>(present.members().keySet());
            parted.removeAll(behind);
            parted.remove(candidate);
            for (Member follower : present.followers()) {
                if (!behind.contains(follower.name()) && !follower.name().equals(candidate)) {
                    next = next.withMember(follower.with(Standing.AWAY));
                }
            }
            if (!candidate.equals(present.primary())) {
                next = next.withMember(present.primaryMember().with(Standing.AWAY));
                next = next.withMember(next.member(candidate).with(Standing.FOLLOWING));
            }
            String floor = present.promised(present.positionKind().parse(upTo)).toString();
            next = next.withPrimary(candidate, instance, present.acknowledgers(), floor, new Phase.Promoting(upTo))
                    .withLineage(present.history().lineage().chosen(writer, parted));
            // The new primary has no list yet. Under this epoch it can't go on without masters until the log says that
            // it has.
            next = next.withAcknowledgers(next.acknowledgersAtFirst())
                    .withPeers(new TreeSet<>())
                    .withSwitches(next.switches().chosen(candidate));
            TreeMap<String, String> details = new TreeMap<>(evidence);
            details.put("candidate", candidate);
            details.put("writer", writer);
            details.put("up_to", upTo);
            details.put("proof", proof);
            return state.with(
                    next,
                    event(
                            index,
                            this,
                            epoch,
                            SwitchStep.CANDIDATE_CHOSEN.word(),
                            "arbiter",
                            candidate + ": " + proof,
                            details));
        }
    }

    /**
     * The new primary has opened writes.
     *
     * @param times durations of the phases as the leader saw them, names ending in {@code _micros}
     * @param wallMillis when the leader learned that the primary is writable; the end of the {@link WriteOutage}
     */
    @Entry.Kind("switch-completed")
    public record SwitchCompleted(String group, long epoch, SortedMap<String, String> times, long wallMillis)
            implements AtEpoch {
        /** Copies the times. */
        public SwitchCompleted {
            times = Collections.unmodifiableSortedMap(new TreeMap<>(times));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (present == null || present.epoch() != epoch || !(present.phase() instanceof Phase.Promoting)) {
                return state;
            }
            String sentence = present.primary() + " takes writes";
            TreeMap<String, String> details = new TreeMap<>(times);
            WriteOutage outage = present.switches().outage();
            if (outage != null) {
                details.putAll(outage.details());
            }
            return state.with(
                    present.withPhase(new Phase.Steady())
                            .openedBy(present.primary())
                            .withSwitches(present.switches()
                                    .ended(new Switches.End(index, true, sentence))
                                    .withOutage(null)),
                    event(index, this, epoch, SwitchStep.SWITCH_COMPLETED.word(), "arbiter", sentence, details));
        }
    }

    /** A planned switch is given up; the primary opens again, under the new epoch. */
    @Entry.Kind("switch-abandoned")
    public record SwitchAbandoned(String group, long epoch, String cause, long wallMillis) implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (present == null || present.epoch() != epoch || !(present.phase() instanceof Phase.Draining)) {
                return state;
            }
            String sentence = givenUp(present, cause);
            return state.with(
                    present.withPhase(new Phase.Promoting(""))
                            .withSwitches(present.switches().ended(new Switches.End(index, false, sentence))),
                    event(
                            index,
                            this,
                            epoch,
                            SwitchStep.SWITCH_ABANDONED.word(),
                            "arbiter",
                            sentence,
                            new TreeMap<>()));
        }
    }

    private SwitchEntries() {}
}
