package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;
import static org.haarbiter.master.core.state.Entries.steady;

import java.util.Collections;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.PositionKind;
import org.jspecify.annotations.Nullable;

/** The entries that are written when a group is adopted or forgotten, and when its members come, go and are rebuilt. */
public final class MemberEntries {

    /** The entries of this file that are an {@link Entry.AtEpoch}. */
    sealed interface AtEpoch extends Entry.AtEpoch {}

    /** The entries of this file that are an {@link Entry.AtAnyEpoch}. */
    sealed interface AtAnyEpoch extends Entry.AtAnyEpoch {}

    /**
     * A group is adopted: its topology was unambiguous, or an operator named the primary.
     *
     * @param start the primary as it was found
     * @param acceptDataLoss whether an operator accepts that data on other members may be lost
     * @param replacedEpoch the epoch of the log's outdated record of the group, which this adoption replaces; 0 if the log has none
     * @param reportedEpoch the highest epoch that an agent reported; the group continues above it
     * @param groupId the ID that the group has had so far; 0 to draw a new one
     */
    @Entry.Kind("group-adopted")
    public record GroupAdopted(
            String group,
            String engine,
            PositionKind positionKind,
            Policy policy,
            Start start,
            boolean acceptDataLoss,
            SortedMap<String, Member> members,
            long replacedEpoch,
            long reportedEpoch,
            long groupId,
            String by,
            String evidence,
            long wallMillis)
            implements AtAnyEpoch {
        /** Copies the members. */
        public GroupAdopted {
            members = Collections.unmodifiableSortedMap(new TreeMap<>(members));
        }

        /**
         * The primary as it was found.
         *
         * @param instance the primary's server process
         * @param acknowledgers how many acknowledgements the primary's commits are known to have waited for
         * @param floor the position that the primary held. It isn't known how earlier commits were acknowledged, so every later candidate
         *     of a lossless group must hold this position
         */
        public record Start(String primary, String instance, int acknowledgers, String floor) {}

        /** The operators' orders that outlast a recovery. A scheduled switchover may have been carried out already. */
        private Group.Maintenance keptOrders(Group.Maintenance before) {
            TreeMap<String, Pause> downtimes = new TreeMap<>(before.downtimes());
            downtimes.remove(start.primary());
            return new Group.Maintenance(
                    before.pause(),
                    downtimes,
                    before.orders().withFenced(start.primary(), null).withSwitchover(null));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group outdated = state.group(group);
            if ((outdated == null ? 0 : outdated.epoch()) != replacedEpoch) {
                return state;
            }
            // Agents and DNS servers may know the epochs of a group of this name that was forgotten, and obey no older
            // one.
            FormerGroup former = state.formerGroups().get(group);
            long epoch = Math.max(reportedEpoch, former == null ? replacedEpoch : former.epoch()) + 1;
            TreeMap<String, TrafficClass> classes = outdated == null
                    ? new TreeMap<>()
                    : new TreeMap<>(outdated.names().classes());
            if (former != null) {
                former.classes().forEach(name -> classes.put(name, TrafficClass.REMOVED));
            }
            Group adopted = new Group(
                    group,
                    engine,
                    positionKind,
                    policy,
                    epoch,
                    new Group.Reign(
                            start.primary(),
                            start.instance(),
                            start.acknowledgers(),
                            start.floor(),
                            new TreeSet<>(),
                            ""),
                    new Phase.Promoting(""),
                    members,
                    outdated == null
                            ? new Group.Maintenance(null, new TreeMap<>(), Orders.NONE)
                            : keptOrders(outdated.maintenance()),
                    new Group.History(
                            Streak.NONE,
                            Lineage.adopted(members, start.primary()),
                            new Past(
                                    groupId == 0 ? Revisions.token(index, wallMillis) : groupId,
                                    epoch,
                                    new TreeSet<>(),
                                    false,
                                    Revisions.NONE)),
                    new Group.Names(
                            classes,
                            Serving.ofAll(new TreeSet<>(members.keySet())),
                            outdated == null ? 0 : outdated.names().publishedEpoch()),
                    Switches.NONE);
            return state.withAdopted(
                    adopted,
                    event(
                            index,
                            this,
                            epoch,
                            SwitchStep.GROUP_ADOPTED.word(),
                            by,
                            "adopted with primary " + start.primary() + " and " + (members.size() - 1) + " replicas"
                                    + (outdated == null ? "" : ", replacing the log's outdated epoch " + replacedEpoch)
                                    + (acceptDataLoss ? "; data loss accepted by a person" : ""),
                            details(
                                    "evidence",
                                    evidence,
                                    "members",
                                    String.join(",", members.keySet()),
                                    "primary",
                                    start.primary())));
        }
    }

    /**
     * An operator has announced a group whose agents haven't all reported. The group is adopted automatically once they have, with this
     * policy. A new announcement replaces the previous one; an adopted group isn't expected any more.
     *
     * @param expected the group and its policy
     */
    @Entry.Kind("group-expected")
    public record GroupExpected(Expected expected) implements AtAnyEpoch {
        @Override
        public String group() {
            return expected.group();
        }

        @Override
        public long wallMillis() {
            return expected.wallMillis();
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            if (state.group(expected.group()) != null) {
                return state;
            }
            String addresses = Expected.words(expected.members());
            return state.withExpected(
                    expected,
                    event(
                            index,
                            this,
                            0,
                            "group-expected",
                            expected.by(),
                            "expected at " + addresses + ", to be "
                                    + expected.policy().words(expected.positionKind()) + ": " + expected.reason(),
                            details("engine", expected.engine(), "members", addresses)));
        }
    }

    /**
     * An operator no longer expects the group, so that its agents' reports are enough again. Or an adopted group is gone for good.
     *
     * @param epoch the adopted group's epoch; 0 for a group that is only expected
     */
    @Entry.Kind("group-forgotten")
    public record GroupForgotten(String group, long epoch, String by, String reason, long wallMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (epoch > 0) {
                return present == null || present.epoch() != epoch
                        ? state
                        : state.withoutGroup(
                                present,
                                event(
                                        index,
                                        this,
                                        epoch,
                                        "group-forgotten",
                                        by,
                                        "gone for good, with members "
                                                + String.join(
                                                        ", ", present.members().keySet()) + ": " + reason,
                                        details("primary", present.primary())));
            }
            return state.expectedGroup(group) == null
                    ? state
                    : state.withoutExpected(
                            group, event(index, this, 0, "group-forgotten", by, reason, new TreeMap<>()));
        }
    }

    /**
     * Another cluster keeps the group from now on, or does so no more.
     *
     * @param cluster that cluster's name; empty if these masters may adopt the group again
     * @param epoch the newest epoch that the group is known to have had. A later adoption goes on above it
     * @param released true if the group was adopted here, at that epoch
     */
    @Entry.Kind("keeper-changed")
    public record KeeperChanged(
            String group, String cluster, long epoch, boolean released, String by, String reason, long wallMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            if (released ? steady(state, group, epoch) == null : state.group(group) != null) {
                return state;
            }
            String what = cluster.isEmpty()
                    ? "no other cluster keeps it any more"
                    : (released ? "released to cluster " : "left to cluster ") + cluster;
            return state.withKeeper(
                    group,
                    cluster,
                    epoch,
                    event(
                            index,
                            this,
                            released ? epoch : 0,
                            "keeper-changed",
                            by,
                            what + ": " + reason,
                            details("cluster", cluster)));
        }
    }

    /** A new member, or a member that was away, follows the primary from now on and may acknowledge. */
    @Entry.Kind("member-joined")
    public record MemberJoined(String group, long epoch, Member member, String evidence, long wallMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = steady(state, group, epoch);
            if (present == null || member.name().equals(present.primary())) {
                return state;
            }
            boolean known = present.members().containsKey(member.name());
            return state.with(
                    present.withMember(member.with(Standing.FOLLOWING))
                            .withLineage(present.history().lineage().joined(member.name())),
                    event(
                            index,
                            this,
                            epoch,
                            known ? "member-rejoined" : "member-joined",
                            "arbiter",
                            member.name() + (known ? " follows again" : " is a new replica"),
                            details("member", member.name(), "evidence", evidence)));
        }
    }

    /** A replica's server has ended and everything it acknowledged is held by the others: it counts no more. */
    @Entry.Kind("member-away")
    public record MemberAway(String group, long epoch, String member, String evidence, long wallMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = steady(state, group, epoch);
            if (present == null || !present.members().containsKey(member) || member.equals(present.primary())) {
                return state;
            }
            return state.with(
                    present.withMember(present.member(member).with(Standing.AWAY)),
                    event(
                            index,
                            this,
                            epoch,
                            "member-away",
                            "arbiter",
                            member + " no longer counts as an acknowledger",
                            details("member", member, "evidence", evidence)));
        }
    }

    /**
     * An operator has removed a member for good: the member counts no more, and nothing is expected of it.
     *
     * @param floor the position that every later candidate must hold; it contains all that the member can have acknowledged
     */
    @Entry.Kind("member-removed")
    public record MemberRemoved(
            String group, long epoch, String member, String floor, String by, String reason, long wallMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = steady(state, group, epoch);
            if (present == null
                    || !present.members().containsKey(member)
                    || member.equals(present.primary())
                    || present.pinned().contains(member)) {
                return state;
            }
            return state.with(
                    present.withoutMember(member, floor),
                    event(
                            index,
                            this,
                            epoch,
                            "member-removed",
                            by,
                            member + " is no member any more: " + reason,
                            details("member", member)));
        }
    }

    /** A member's address in the log, and the address that replaces it. */
    public record Move(Endpoint from, Endpoint to) {
        @Override
        public String toString() {
            return "from " + from + " to " + to;
        }
    }

    /**
     * An operator has confirmed new addresses. They change together, so that members can swap addresses, and in any phase, because a
     * failover may be waiting for them. Nothing changes unless every member is still at its old address.
     *
     * @param moves by member
     */
    @Entry.Kind("addresses-confirmed")
    public record AddressesConfirmed(
            String group, SortedMap<String, Move> moves, String by, String reason, long wallMillis)
            implements AtAnyEpoch {
        /** Copies the moves. */
        public AddressesConfirmed {
            moves = Collections.unmodifiableSortedMap(new TreeMap<>(moves));
        }

        /** The moves, as a clause. */
        public String describe() {
            return moves.entrySet().stream()
                    .map(each -> each.getKey() + " " + each.getValue())
                    .collect(Collectors.joining(", "));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group changed = state.group(group);
            if (changed == null) {
                return state;
            }
            TreeMap<String, String> details = new TreeMap<>();
            for (Map.Entry<String, Move> each : moves.entrySet()) {
                Member member = changed.members().get(each.getKey());
                if (member == null || !member.address().equals(each.getValue().from())) {
                    return state;
                }
                changed = changed.withMember(member.at(each.getValue().to()));
                details.put("address_" + member.name(), each.getValue().toString());
            }
            String text = "address changed: " + describe() + ": " + reason;
            return state.with(changed, event(index, this, changed.epoch(), "addresses-confirmed", by, text, details));
        }
    }

    /**
     * All data of a member that is away is to be replaced by a copy of the donor's.
     *
     * @param stranger the reported details of a server that never was a member, and becomes one by this entry; null for existing members
     */
    @Entry.Kind("rebuild-started")
    public record RebuildStarted(
            String group,
            long epoch,
            String member,
            @Nullable Member stranger,
            String donor,
            String by,
            String reason,
            SortedMap<String, String> evidence,
            long wallMillis)
            implements AtEpoch {
        /** Copies the evidence. */
        public RebuildStarted {
            evidence = Collections.unmodifiableSortedMap(new TreeMap<>(evidence));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = steady(state, group, epoch);
            Member known = present == null ? null : present.members().getOrDefault(member, stranger);
            if (present == null
                    || known == null
                    || known.standing() != Standing.AWAY
                    || member.equals(present.primary())) {
                return state;
            }
            TreeMap<String, String> details = new TreeMap<>(evidence);
            details.put("member", member);
            details.put("donor", donor);
            return state.with(
                    present.withMember(known.rebuiltFrom(donor)),
                    event(
                            index,
                            this,
                            epoch,
                            "rebuild-started",
                            by,
                            member + " is rebuilt from " + donor + ": " + reason,
                            details));
        }
    }

    /**
     * An operator has taken a replica out of service. The replica is fenced, and stops counting once it is proved that this loses
     * nothing.
     */
    @Entry.Kind("member-fenced")
    public record MemberFenced(String group, long epoch, String member, String by, String reason, long wallMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = steady(state, group, epoch);
            if (present == null || !present.members().containsKey(member) || member.equals(present.primary())) {
                return state;
            }
            Orders.Fenced order = new Orders.Fenced(by, reason, wallMillis);
            return state.with(
                    present.withOrders(present.maintenance().orders().withFenced(member, order)),
                    event(
                            index,
                            this,
                            epoch,
                            "member-fenced",
                            by,
                            member + " is out of service: " + reason,
                            details("member", member)));
        }
    }

    /** A person lets a member serve again. */
    @Entry.Kind("member-unfenced")
    public record MemberUnfenced(String group, String member, String by, String reason, long wallMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (present == null || !present.outOfService(member)) {
                return state;
            }
            return state.with(
                    present.withOrders(present.maintenance().orders().withFenced(member, null)),
                    event(
                            index,
                            this,
                            present.epoch(),
                            "member-unfenced",
                            by,
                            member + " may serve again: " + reason,
                            details("member", member)));
        }
    }

    private MemberEntries() {}
}
