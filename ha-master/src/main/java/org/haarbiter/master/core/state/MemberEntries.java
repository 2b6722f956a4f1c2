package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;

import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.KillReason;
import org.haarbiter.master.core.state.audit.SwitchStep;
import org.haarbiter.master.core.state.dns.ServingMembers;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.haarbiter.master.core.state.history.ConsecutiveFailovers;
import org.haarbiter.master.core.state.history.ErrantHistory;
import org.haarbiter.master.core.state.history.LoggedKills;
import org.haarbiter.master.core.state.history.MembershipHistory;
import org.haarbiter.master.core.state.history.Revisions;
import org.haarbiter.master.core.state.history.ServerIdHistory;
import org.haarbiter.master.core.state.history.StampHistory;
import org.haarbiter.master.core.state.history.WriterHistory;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;

/** The log entries for adopting and deleting groups, and for members joining, leaving and being rebuilt. */
public final class MemberEntries {

    /** The entries of this file that are an {@link LogEntry.AtEpoch}. */
    sealed interface AtEpoch extends LogEntry.AtEpoch {}

    /** The entries of this file that are an {@link LogEntry.AtAnyEpoch}. */
    sealed interface AtAnyEpoch extends LogEntry.AtAnyEpoch {}

    /** The entries of this file that are an {@link LogEntry.OfGroup} at any epoch. */
    sealed interface OfGroup extends LogEntry.OfGroup {}

    /**
     * A group is adopted: its topology was unambiguous, or an operator named the primary.
     *
     * @param initial the primary at the time of adoption
     * @param acceptDataLoss whether an operator accepts that data on other members may be lost
     * @param replacedEpoch the epoch of the log's outdated record of the group, which this adoption replaces; 0 if the
     *     log has none
     * @param reportedEpoch the highest epoch that an agent reported; the group continues above it
     * @param groupId the group's existing ID; 0 to generate a new one
     * @param secretId see {@link StampHistory#secretId}
     */
    @LogEntry.Kind("group-adopted")
    public record GroupAdopted(
            String group,
            String engine,
            ReplicationProtocol protocol,
            Policy policy,
            InitialPrimary initial,
            boolean acceptDataLoss,
            SortedMap<String, Member> members,
            long replacedEpoch,
            long reportedEpoch,
            long groupId,
            String secretId,
            String actor,
            String evidence,
            long timestampMillis)
            implements AtAnyEpoch {
        public GroupAdopted {
            members = Collections.unmodifiableSortedMap(new TreeMap<>(members));
        }

        /**
         * The primary at the time of adoption.
         *
         * @param instance the primary's server process
         * @param requiredAcks how many acks the primary's commits are known to have waited for
         * @param minPosition the primary's position. How earlier commits were acknowledged is unknown, so every later
         *     candidate of a lossless group must have this position
         * @param configEpoch see {@link Group.PrimaryTerm#configEpoch}
         */
        public record InitialPrimary(
                String primary, String instance, int requiredAcks, String minPosition, long configEpoch) {}

        /**
         * The maintenance state that survives a recovery. A scheduled switchover is dropped, because it may already
         * have run.
         */
        private Group.Maintenance retainedMaintenance(Group.Maintenance before) {
            TreeMap<String, Pause> downtimes = new TreeMap<>(before.downtimes());
            downtimes.remove(initial.primary());
            return new Group.Maintenance(
                    before.pause(),
                    downtimes,
                    before.overrides()
                            .withFenced(initial.primary(), null)
                            .withSwitchover(null)
                            .withAcksSuspended(false));
        }

        private Group.History initialHistory(@Nullable Group outdated, long epoch, long index) {
            TreeMap<String, String> serverIds = new TreeMap<>();
            members.forEach((name, member) -> serverIds.put(name, member.serverId()));
            String writer = serverIds.getOrDefault(initial.primary(), "");
            List<String> outOfSync = members.values().stream()
                    .filter(member -> member.status() == MembershipStatus.OUT_OF_SYNC)
                    .map(Member::name)
                    .toList();
            long id = groupId == 0 ? Revisions.token(index, timestampMillis) : groupId;
            return new Group.History(
                    ConsecutiveFailovers.NONE,
                    WriterHistory.ofAdoption(initial.primary(), writer, outOfSync, timestampMillis),
                    protocol.gtidBased()
                            ? ServerIdHistory.ofAdoption(serverIds, initial.primary())
                            : ServerIdHistory.NONE,
                    MembershipHistory.NONE,
                    new StampHistory(id, secretId, epoch, Revisions.NONE),
                    outdated == null ? LoggedKills.NONE : outdated.history().kills(),
                    ErrantHistory.NONE);
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group outdated = state.group(group);
            if ((outdated == null ? 0 : outdated.epoch()) != replacedEpoch) {
                return state;
            }
            // Agents and DNS servers may know the epochs of a deleted group of this name, and reject older ones.
            GroupTombstone tombstone = state.tombstones().get(group);
            long epoch = Math.max(reportedEpoch, tombstone == null ? replacedEpoch : tombstone.epoch()) + 1;
            TreeMap<String, TrafficClass> classes = outdated == null
                    ? new TreeMap<>()
                    : new TreeMap<>(outdated.dns().classes());
            if (tombstone != null) {
                tombstone.classes().forEach(name -> classes.put(name, TrafficClass.REMOVED));
            }
            Group adopted = new Group(
                    group,
                    engine,
                    protocol,
                    policy,
                    epoch,
                    new Group.PrimaryTerm(
                            initial.primary(),
                            initial.instance(),
                            0,
                            initial.requiredAcks(),
                            initial.minPosition(),
                            SelectionLineage.NONE,
                            new TreeSet<>(),
                            "",
                            initial.configEpoch(),
                            0),
                    new Phase.Promoting(""),
                    members,
                    outdated == null
                            ? new Group.Maintenance(null, new TreeMap<>(), OperatorOverrides.NONE)
                            : retainedMaintenance(outdated.maintenance()),
                    initialHistory(outdated, epoch, index),
                    new Group.DnsState(
                            classes,
                            ServingMembers.ofAll(new TreeSet<>(members.keySet())),
                            outdated == null ? 0 : outdated.dns().publishedEpoch()),
                    PendingHooks.NONE,
                    null);
            // From this entry on only accepted names get the password, so no outsider can fetch the new one.
            List<String> outsiders =
                    outdated == null ? state.enrollments().outsidersWithPassword(group, members.keySet()) : List.of();
            ClusterState next = state.withAdopted(
                    adopted,
                    event(
                            index,
                            this,
                            epoch,
                            SwitchStep.GROUP_ADOPTED.kind(),
                            actor,
                            "adopted with primary " + initial.primary() + " and " + (members.size() - 1) + " replicas"
                                    + (outdated == null ? "" : ", replacing the log's outdated epoch " + replacedEpoch)
                                    + (acceptDataLoss ? "; data loss accepted by an operator" : "")
                                    + (outsiders.isEmpty()
                                            ? ""
                                            : "; the replication password is rotated, because "
                                                    + String.join(", ", outsiders) + " may have it"),
                            details(
                                    "evidence",
                                    evidence,
                                    "members",
                                    String.join(",", members.keySet()),
                                    "primary",
                                    initial.primary())));
            return outsiders.isEmpty() ? next : PasswordEntries.rotated(next, group, timestampMillis);
        }
    }

    /**
     * An operator has deleted an adopted or released group.
     *
     * @param epoch the adopted group's epoch; 0 for a released group
     */
    @LogEntry.Kind("group-deleted")
    public record GroupDeleted(String group, long epoch, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            if (epoch > 0) {
                return current == null || current.epoch() != epoch
                        ? state
                        : state.withoutGroup(
                                current,
                                event(
                                        index,
                                        this,
                                        epoch,
                                        "group-deleted",
                                        actor,
                                        "deleted, with members "
                                                + String.join(
                                                        ", ", current.members().keySet()) + ": " + reason,
                                        details("primary", current.primary())));
            }
            Group released = state.releasedGroup(group);
            if (released != null) {
                return state.withoutGroup(
                        released, event(index, this, 0, "group-deleted", actor, reason, new TreeMap<>()));
            }
            return state;
        }
    }

    /** Every member has a stamp that is signed with the masters' new secret. */
    @LogEntry.Kind("secret-changed")
    public record SecretChanged(String group, String secretId, long timestampMillis) implements OfGroup {

        @Override
        public GroupChange change(Group current, ClusterState state, long index) {
            return GroupChange.of(
                    current.withSecretId(secretId),
                    "all members have stamps that are signed with the masters' new secret");
        }
    }

    /**
     * An agent has killed its server. Applies in any phase.
     *
     * @param agent see {@link org.haarbiter.common.model.report.MemberReport#agentName}
     * @param atMillis see {@link org.haarbiter.common.model.report.ServerKill#atMillis}
     */
    @LogEntry.Kind("server-killed")
    public record ServerKilled(
            String group, String agent, long atMillis, KillReason reason, String detail, long timestampMillis)
            implements OfGroup {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            return current.history().kills().includes(agent, atMillis)
                    ? null
                    : GroupChange.of(
                                    current.withLoggedKill(agent, atMillis),
                                    "the server of " + agent + " was killed: " + detail,
                                    "member",
                                    agent,
                                    "kill_reason",
                                    reason.name().toLowerCase(Locale.ROOT).replace('_', '-'),
                                    "killed_at",
                                    Instant.ofEpochMilli(atMillis).toString())
                            .by("agent " + agent);
        }
    }

    /** A former primary has shown that the switch which replaced it may have lost acknowledged writes. */
    @LogEntry.Kind(LossRevealed.KIND)
    public record LossRevealed(String group, long epoch, String member, String evidence, long timestampMillis)
            implements AtEpoch {
        /** The kind of its audit event, whose detail {@code member} names the former primary. */
        public static final String KIND = "loss-revealed";

        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            WriterHistory history = current.history().writerHistory();
            return !history.divergenceOf(member).lossRevealed()
                    ? GroupChange.of(
                            current.withWriterHistory(history.withRevealedLoss(member)), evidence, "member", member)
                    : null;
        }
    }

    /**
     * An admin has accepted a new name. The masters no longer ignore its agent, so it can join. Applies in any phase.
     */
    @LogEntry.Kind("member-accepted")
    public record MemberAccepted(
            String group, String member, HostPort address, String actor, String reason, long timestampMillis)
            implements OfGroup {

        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            return current.isAccepted(member)
                    ? null
                    : GroupChange.of(
                                    current.withAccepted(member),
                                    member + " at " + address + " is accepted: " + reason,
                                    "member",
                                    member)
                            .by(actor);
        }
    }

    /**
     * A server becomes a member that is out of sync until its {@link Addition} is complete. An operator may repeat this
     * to confirm it.
     *
     * @param confirmed see {@link Addition#confirmed}
     */
    @LogEntry.Kind("member-added")
    public record MemberAdded(
            String group,
            long epoch,
            Member member,
            boolean confirmed,
            String actor,
            String reason,
            long timestampMillis)
            implements AtEpoch {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            Member known = current.members().get(member.name());
            if (!current.phase().isSteady()
                    || (known != null && (known.addition() == null || known.holdsRebuildSlot()))) {
                return null;
            }
            Group next =
                    current.withMember((known == null ? member : known).withAddition(new Addition(index, confirmed)));
            String message =
                    member.name() + " at " + member.address() + " gets the group's settings and data: " + reason;
            return GroupChange.of(next, message, "member", member.name()).by(actor);
        }
    }

    /**
     * A new or out-of-sync member becomes a replica of the primary, in the {@link AckRole} that the entry gives it.
     *
     * @param removedTransactions what its agent has removed from it, and where that is saved; empty for nothing
     */
    @LogEntry.Kind("member-joined")
    public record MemberJoined(
            String group, long epoch, Member member, String evidence, String removedTransactions, long timestampMillis)
            implements AtEpoch {
        /** Creates the entry for a member that has lost no transactions. */
        public static MemberJoined of(String group, long epoch, Member member, String evidence, long timestampMillis) {
            return new MemberJoined(group, epoch, member, evidence, "", timestampMillis);
        }

        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady() || member.name().equals(current.primary())) {
                return null;
            }
            boolean known = current.members().containsKey(member.name());
            Group next = current.withMember(member.withStatus(MembershipStatus.IN_SYNC))
                    .withWriterHistory(current.history().writerHistory().withJoined(member.name()));
            if (current.protocol().gtidBased()) {
                next = next.withServerIds(current.history().serverIds().withReplica(member.name(), member.serverId()));
            }
            boolean rejoins = known && current.member(member.name()).addition() == null;
            String message = member.name()
                    + (rejoins ? " has rejoined as a replica" : " is a new replica")
                    + (rejoins && current.member(member.name()).donor() != null ? " after a rebuild" : "")
                    + (removedTransactions.isEmpty() ? "" : "; " + removedTransactions);
            return GroupChange.of(next, message, "member", member.name(), "evidence", evidence)
                    .withKind(rejoins ? "member-rejoined" : "member-joined");
        }
    }

    /**
     * A replica no longer counts as in sync, for example after its server exited. The others have everything that it
     * acknowledged, or the minimum position does.
     *
     * @param minPosition what every later candidate must have besides the current minimum position; empty for nothing
     */
    @LogEntry.Kind("member-out-of-sync")
    public record MemberOutOfSync(
            String group, long epoch, String member, String minPosition, String evidence, long timestampMillis)
            implements AtEpoch {
        /** Creates the entry for a replica whose writes the others have. */
        public MemberOutOfSync(String group, long epoch, String member, String evidence, long timestampMillis) {
            this(group, epoch, member, "", evidence, timestampMillis);
        }

        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady()
                    || !current.members().containsKey(member)
                    || member.equals(current.primary())) {
                return null;
            }
            Group next = current.withMember(current.member(member).withStatus(MembershipStatus.OUT_OF_SYNC));
            next = minPosition.isEmpty() ? next : next.withMinPositionCovering(minPosition);
            String message = member + " is out of sync and no longer counts as a sync replica";
            return GroupChange.of(next, message, "member", member, "evidence", evidence);
        }
    }

    /**
     * An operator has permanently removed a member.
     * Model rule: {@code REMOVAL_LOGS_POSITION}.
     *
     * @param minPosition the position that every later candidate must have; it contains everything that the member may
     *     have acknowledged
     */
    @LogEntry.Kind("member-removed")
    public record MemberRemoved(
            String group,
            long epoch,
            String member,
            String minPosition,
            String actor,
            String reason,
            long timestampMillis)
            implements AtEpoch {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady()
                    || !current.members().containsKey(member)
                    || member.equals(current.primary())
                    || current.pinnedMembers().contains(member)) {
                return null;
            }
            String message = member + " is no longer a member: " + reason;
            return GroupChange.of(current.withoutMember(member, minPosition), message, "member", member)
                    .by(actor);
        }
    }

    /** A member's address in the log, and the address that replaces it. */
    public record Move(HostPort from, HostPort to) {
        @Override
        public String toString() {
            return "from " + from + " to " + to;
        }
    }

    /**
     * An operator has confirmed new addresses. They change together, so that members can swap addresses, and in any
     * phase, because a failover may be waiting for them. Nothing changes unless every member is still at its old
     * address.
     *
     * @param moves by member
     */
    @LogEntry.Kind("addresses-confirmed")
    public record AddressesConfirmed(
            String group, SortedMap<String, Move> moves, String actor, String reason, long timestampMillis)
            implements OfGroup {
        public AddressesConfirmed {
            moves = Collections.unmodifiableSortedMap(new TreeMap<>(moves));
        }

        /** The moves, as a clause. */
        public String describe() {
            return moves.entrySet().stream()
                    .map(entry -> entry.getKey() + " " + entry.getValue())
                    .collect(Collectors.joining(", "));
        }

        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            Group changed = current;
            TreeMap<String, String> details = new TreeMap<>();
            for (Map.Entry<String, Move> entry : moves.entrySet()) {
                Member member = changed.members().get(entry.getKey());
                if (member == null || !member.address().equals(entry.getValue().from())) {
                    return null;
                }
                changed = changed.withAddress(member, entry.getValue().to());
                details.put("address_" + member.name(), entry.getValue().toString());
            }
            return GroupChange.of(changed, "address changed: " + describe() + ": " + reason)
                    .by(actor)
                    .withDetails(details);
        }
    }

    /**
     * Starts replacing all data of an out-of-sync member with the donor's.
     *
     * @param newMember the reported details of a server that becomes a member with this entry; null for existing
     *     members
     * @param givenUp see {@link Member#givenUp}
     * @param limits the limits of an automatic rebuild of a MySQL or MariaDB member; null for any other
     */
    @LogEntry.Kind("rebuild-started")
    public record RebuildStarted(
            String group,
            long epoch,
            String member,
            @Nullable Member newMember,
            String donor,
            @Nullable String givenUp,
            @Nullable Limits limits,
            String actor,
            String reason,
            SortedMap<String, String> evidence,
            long timestampMillis)
            implements AtEpoch {
        /**
         * The limits are in the entry, because every master must apply it alike, whatever its settings are.
         *
         * @param maxConcurrent the number of the fleet's slots, plus those that are abandoned but cannot be released
         * @param maxMibPerSecond the bandwidth of this rebuild; 0 for no limit
         */
        public record Limits(int maxConcurrent, int maxMibPerSecond) {}

        public RebuildStarted {
            evidence = Collections.unmodifiableSortedMap(new TreeMap<>(evidence));
        }

        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            Member known = current.members().getOrDefault(member, newMember);
            if (!current.phase().isSteady()
                    || known == null
                    || known.status() != MembershipStatus.OUT_OF_SYNC
                    || member.equals(current.primary())) {
                return null;
            }
            // The leader does not order the entries of different groups, or those of the fleet, with each other.
            if (limits != null
                    && (AutoRebuild.slotsInUse(state) >= limits.maxConcurrent()
                            || state.fleetPause() != null
                            || state.changes().freezeAt(timestampMillis) != null)) {
                return null;
            }
            Member rebuilt = limits == null
                    ? known.withDonor(donor, givenUp)
                    : known.withAutoRebuild(nextAttempt(known.autoRebuild(), limits.maxMibPerSecond()));
            String message = member + " is being rebuilt from " + donor + ": " + reason;
            return GroupChange.of(current.withMember(rebuilt), message, "member", member, "donor", donor)
                    .by(actor)
                    .withDetails(evidence);
        }

        private AutoRebuild nextAttempt(@Nullable AutoRebuild last, int maxMibPerSecond) {
            return last == null
                    ? new AutoRebuild(AutoRebuild.Stage.RUNNING, epoch, donor, maxMibPerSecond, 0, "", 0)
                    : new AutoRebuild(
                            AutoRebuild.Stage.RUNNING,
                            epoch,
                            donor,
                            maxMibPerSecond,
                            last.failures(),
                            last.lastFailure(),
                            last.failedAtMillis());
        }
    }

    /**
     * The agent is no longer told to run an automatic rebuild. Applies in any phase.
     *
     * @param failed true if the next attempt must back off
     */
    @LogEntry.Kind("rebuild-stopped")
    public record RebuildStopped(
            String group, long epoch, String member, boolean failed, String cause, long timestampMillis)
            implements AtEpoch {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            AutoRebuild rebuild = autoRebuild(current, member);
            if (rebuild == null || rebuild.stage() != AutoRebuild.Stage.RUNNING) {
                return null;
            }
            AutoRebuild stopping = rebuild.withStage(AutoRebuild.Stage.STOPPING);
            Group next = current.withMember(current.member(member)
                    .withAutoRebuild(failed ? stopping.withFailure(cause, timestampMillis) : stopping));
            String message =
                    "the automatic rebuild of " + member + (failed ? " has failed: " : " is stopped: ") + cause;
            return GroupChange.of(next, message, "member", member)
                    .withKind(failed ? "rebuild-failed" : "rebuild-stopped");
        }
    }

    /** An operator's rebuild could not start. The member stays fenced. */
    @LogEntry.Kind("rebuild-failed")
    public record RebuildFailed(String group, long epoch, String member, String cause, long timestampMillis)
            implements AtEpoch {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            Member known = current.members().get(member);
            if (known == null || known.donor() == null || known.autoRebuild() != null) {
                return null;
            }
            String message = "the rebuild of " + member + " has failed: " + cause;
            return GroupChange.of(current.withMember(known.withRebuildFailure(cause)), message, "member", member);
        }
    }

    /** A stopped automatic rebuild releases its slot. Applies in any phase. */
    @LogEntry.Kind("rebuild-ended")
    public record RebuildEnded(String group, long epoch, String member, String evidence, long timestampMillis)
            implements AtEpoch {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            AutoRebuild rebuild = autoRebuild(current, member);
            if (rebuild == null || rebuild.stage() != AutoRebuild.Stage.STOPPING) {
                return null;
            }
            Group next = current.withMember(
                    current.member(member).withAutoRebuild(rebuild.withStage(AutoRebuild.Stage.ENDED)));
            return GroupChange.of(next, "the rebuild slot of " + member + " is free: " + evidence, "member", member);
        }
    }

    private static @Nullable AutoRebuild autoRebuild(Group group, String member) {
        Member known = group.members().get(member);
        return known == null ? null : known.autoRebuild();
    }

    /**
     * Errant transactions of a MySQL member become part of the group's history, without their changes.
     *
     * @param evidence what they contain, as far as that is known
     */
    @LogEntry.Kind("errant-accepted")
    public record ErrantAccepted(
            String group,
            long epoch,
            String member,
            String gtids,
            String actor,
            String reason,
            String evidence,
            long timestampMillis)
            implements AtEpoch {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady() || current.protocol() != ReplicationProtocol.MYSQL) {
                return null;
            }
            Group next = current.withErrantHistory(current.history().errant().withAccepted(gtids));
            String message = "the errant transactions " + gtids + " of " + member + " are accepted: " + reason;
            return GroupChange.of(next, message, "member", member, "evidence", evidence)
                    .by(actor);
        }
    }

    /**
     * An operator has taken a replica out of service. It is fenced, and is marked out of sync once that is proved to
     * lose nothing.
     */
    @LogEntry.Kind("member-fenced")
    public record MemberFenced(
            String group, long epoch, String member, String actor, String reason, long timestampMillis)
            implements AtEpoch {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady()
                    || !current.members().containsKey(member)
                    || member.equals(current.primary())) {
                return null;
            }
            OperatorOverrides.Fenced fenced = new OperatorOverrides.Fenced(actor, reason, timestampMillis);
            Group next = current.withOverrides(current.maintenance().overrides().withFenced(member, fenced));
            return GroupChange.of(next, member + " is out of service: " + reason, "member", member)
                    .by(actor);
        }
    }

    /** An operator has returned a member to service. */
    @LogEntry.Kind("member-unfenced")
    public record MemberUnfenced(String group, String member, String actor, String reason, long timestampMillis)
            implements OfGroup {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            Member known = current.members().get(member);
            boolean rebuildFailed = known != null && known.rebuildFailure() != null;
            if (!current.isOutOfService(member) && !rebuildFailed) {
                return null;
            }
            Group next = current.withOverrides(current.maintenance().overrides().withFenced(member, null));
            next = rebuildFailed ? next.withMember(current.member(member).withRebuildFailure(null)) : next;
            return GroupChange.of(next, member + " may return to service: " + reason, "member", member)
                    .by(actor);
        }
    }

    private MemberEntries() {}
}
