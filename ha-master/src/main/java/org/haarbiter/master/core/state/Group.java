package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.EpochStamp;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.jspecify.annotations.Nullable;

/**
 * One replicated database as the log has it. Immutable.
 *
 * @param name the group's name
 * @param engine the engine's name, for people only
 * @param positionKind how the group's positions compare
 * @param policy the group's guarantees
 * @param epoch the group's fencing number; never falls
 * @param reign the primary, and the facts that every proof about it relies on
 * @param phase where the group is between two steady states
 * @param members the members, by name
 * @param maintenance the operators' standing orders
 * @param history the facts of earlier epochs that still count
 * @param names the facts that the group's DNS names follow from, beside its primary
 * @param switches the switches for which a hook may still have to be run
 */
public record Group(
        String name,
        String engine,
        PositionKind positionKind,
        Policy policy,
        long epoch,
        Reign reign,
        Phase phase,
        SortedMap<String, Member> members,
        Maintenance maintenance,
        History history,
        Names names,
        Switches switches) {

    /** Copies the collections. */
    public Group {
        members = Collections.unmodifiableSortedMap(new TreeMap<>(members));
    }

    /**
     * The primary, and the facts that every proof about it relies on.
     *
     * @param primary the member that takes writes, or is to; during {@link Phase.Sealing} and {@link Phase.Draining} the member that
     *     is being replaced
     * @param primaryInstance the server process that may open under this epoch; a server that was restarted since stays fenced
     * @param acknowledgers a lower bound of how many acknowledgements each commit of the primary has waited for; 0 if that isn't
     *     known. Every proof that nothing is lost relies on this number
     * @param floor the position that every candidate of a lossless group must hold: the last candidate's position when it was chosen.
     *     Otherwise a write that only the last candidate had would be lost if it died before passing the write on
     * @param peers the members whose agents must all extend the lease when the primary goes on without masters. Every list that the
     *     primary's agent has contains them all, so one refusal is enough. Empty until that agent has confirmed a list; without a list
     *     the primary can't go on
     * @param unmanagedAcks describes the clients outside the group that may have acknowledged writes which the replicas lack; empty
     *     if there are none. Otherwise {@code acknowledgers} proves nothing
     */
    public record Reign(
            String primary,
            String primaryInstance,
            int acknowledgers,
            String floor,
            SortedSet<String> peers,
            String unmanagedAcks) {
        /** Copies the collection. */
        public Reign {
            peers = Collections.unmodifiableSortedSet(new TreeSet<>(peers));
        }
    }

    /**
     * The facts that the group's DNS names follow from, beside its primary.
     *
     * @param classes the traffic classes by their names, which no other group's classes have
     * @param serving the members that clients may be sent to
     * @param publishedEpoch the newest epoch whose DNS records were read back from every server
     */
    public record Names(SortedMap<String, TrafficClass> classes, Serving serving, long publishedEpoch) {
        /** Copies the collection. */
        public Names {
            classes = Collections.unmodifiableSortedMap(new TreeMap<>(classes));
        }
    }

    /**
     * The operators' standing orders.
     *
     * @param pause the pause of this group; null if there is none
     * @param downtimes the members under maintenance, by name, with the operator and the end time; never the primary
     * @param orders the operators' lasting orders
     */
    public record Maintenance(@Nullable Pause pause, SortedMap<String, Pause> downtimes, Orders orders) {
        /** Copies the collection. */
        public Maintenance {
            downtimes = Collections.unmodifiableSortedMap(new TreeMap<>(downtimes));
        }

        /** True if by this time of the wall clock the pause or a downtime ends, or a switchover is scheduled. */
        public boolean dueBy(long wallMillis) {
            Orders.Scheduled scheduled = orders.switchover();
            return (pause != null && pause.over(wallMillis))
                    || (scheduled != null && scheduled.atWallMillis() <= wallMillis)
                    || (!downtimes.isEmpty() && downtimes.values().stream().anyMatch(each -> each.over(wallMillis)));
        }
    }

    /**
     * The facts of earlier epochs that still count.
     *
     * @param streak the group's automatic failovers in a row
     * @param lineage the servers from which the group's history can have come
     * @param past the facts that the group must remember about operators' removals
     */
    public record History(Streak streak, Lineage lineage, Past past) {}

    /** See {@link Reign#primary}. */
    public String primary() {
        return reign.primary();
    }

    /** See {@link Reign#primaryInstance}. */
    public String primaryInstance() {
        return reign.primaryInstance();
    }

    /** See {@link Reign#acknowledgers}. */
    public int acknowledgers() {
        return reign.acknowledgers();
    }

    /** See {@link Reign#floor}. */
    public String floor() {
        return reign.floor();
    }

    /** {@link #floor}, parsed. */
    public Position floorPosition() {
        return positionKind.parse(reign.floor());
    }

    /** See {@link Reign#peers}. */
    public SortedSet<String> peers() {
        return reign.peers();
    }

    /** The group's guarantee for acknowledged writes. */
    public Durability durability() {
        return policy.durability();
    }

    /** True if acknowledgements prove that nothing is lost, rather than a stream that was applied to its end. */
    public boolean losslessByAcknowledgements() {
        return durability() == Durability.LOSSLESS && !positionKind.streamed();
    }

    /** True if the primary confirms no write to a client before replicas have it. */
    public boolean commitsWait() {
        return reign.acknowledgers() > 0 && positionKind.acknowledgersLimit() > 0;
    }

    /** True if no member has been given a lease yet. */
    public boolean justAdopted() {
        return atFirstEpoch() && phase instanceof Phase.Promoting;
    }

    /** The member that takes writes, or is to. */
    public Member primaryMember() {
        return member(reign.primary());
    }

    /** A member that is known to exist; throws {@link IllegalArgumentException} otherwise. */
    public Member member(String memberName) {
        Member member = members.get(memberName);
        if (member == null) {
            throw new IllegalArgumentException("group " + name + ": no member '" + memberName + "'");
        }
        return member;
    }

    /** The members to which a traffic class is pinned. Other clients are kept away from these members. */
    public SortedSet<String> pinned() {
        TreeSet<String> pins = new TreeSet<>();
        names.classes().values().forEach(trafficClass -> pins.addAll(trafficClass.pins()));
        return pins;
    }

    /** The members that may acknowledge the primary's commits, in the order of their names. */
    public List<Member> followers() {
        // Several rules ask this at each heartbeat, and a stream costs more than the work.
        List<Member> followers = new ArrayList<>(members.size());
        for (Member member : members.values()) {
            if (member.standing() == Standing.FOLLOWING && !member.name().equals(reign.primary())) {
                followers.add(member);
            }
        }
        return followers;
    }

    /** The members that the read name leads to: the replicas that are well and have no class pinned, or else the primary. */
    public SortedSet<String> readers() {
        SortedSet<String> readers = wellReplicas();
        return readers.isEmpty() ? new TreeSet<>(List.of(reign.primary())) : readers;
    }

    /** The replicas that are well and to which no class is pinned. */
    public SortedSet<String> wellReplicas() {
        SortedSet<String> pinned = pinned();
        TreeSet<String> replicas = new TreeSet<>();
        for (Member follower : followers()) {
            if (names.serving().well().contains(follower.name()) && !pinned.contains(follower.name())) {
                replicas.add(follower.name());
            }
        }
        return replicas;
    }

    /** True if an operator has taken the member out of service. */
    public boolean outOfService(String member) {
        return maintenance.orders().fenced().containsKey(member);
    }

    /** The text that follows the name of a member that lacks transactions which the primary can't hand out any more. */
    public String mustBeRebuilt(String member) {
        return "lacks transactions that " + reign.primary() + " has purged: hactl rebuild " + name + " " + member
                + " --reason ...";
    }

    /** The hosts at which a member serves clients: its own address, or the addresses of a cluster's nodes. */
    public SortedSet<String> hostsOf(String member) {
        return names.serving()
                .hosts()
                .getOrDefault(
                        member, new TreeSet<>(List.of(member(member).address().host())));
    }

    /** The epoch that the group's names belong to. Until a candidate is chosen, the names lead where they led before the switch. */
    public long namesEpoch() {
        return choosing() ? epoch - 1 : epoch;
    }

    /** True if both groups agree in everything that their DNS names follow from. */
    boolean namedAs(Group other) {
        return reign.primary().equals(other.reign.primary())
                && namesEpoch() == other.namesEpoch()
                && members.equals(other.members)
                && names.classes().equals(other.names.classes())
                && names.serving().equals(other.names.serving());
    }

    /**
     * The number of followers that must be cut off: R - W + 1. Then the old primary can't collect its acknowledgements any more, and
     * every acknowledged write is known to one of those followers.
     */
    public int sealsNeeded() {
        return followers().size() - reign.acknowledgers() + 1;
    }

    /**
     * The number of acknowledgements that the primary should wait for. It is half of the followers, so that both one lost follower and
     * one lost primary can be borne. It is at least one, and no more than the engine supports. If losses are bounded, an engine that
     * doesn't wait refuses writes while no replica is attached.
     */
    public int acknowledgersWanted() {
        if (positionKind.acknowledgersLimit() == 0) {
            return positionKind.refusesWithoutReplicas() && durability() == Durability.BOUNDED ? 1 : 0;
        }
        if (durability() != Durability.LOSSLESS) {
            return 0;
        }
        return Math.max(
                1, Math.min(positionKind.acknowledgersLimit(), (followers().size() + 1) / 2));
    }

    /**
     * The number of acknowledgements that a new primary waits for from the start. If the engine doesn't wait, refusing writes at first
     * would spare nothing.
     */
    public int acknowledgersAtFirst() {
        return positionKind.acknowledgersLimit() == 0 ? 0 : acknowledgersWanted();
    }

    /**
     * The peers that a primary would have to ask, if they were chosen now: all followers that may be promoted automatically, in name
     * order.
     */
    public SortedSet<String> peersWanted() {
        TreeSet<String> names = new TreeSet<>();
        for (Member follower : followers()) {
            if (follower.electable() && !maintenance.downtimes().containsKey(follower.name())) {
                names.add(follower.name());
            }
        }
        return names;
    }

    /** The epoch of the current or last switch. For a switch that is being prepared, the epoch that it will have. */
    public long nextEpoch() {
        return phase instanceof Phase.Preparing || phase instanceof Phase.Drilling ? epoch + 1 : epoch;
    }

    /** The stamp of the newest decision, which every goal carries. */
    public EpochStamp stamp() {
        Revisions revisions = history.past().revisions();
        return new EpochStamp(
                history.past().groupId(),
                epoch,
                revisions.newest(),
                revisions.newestToken(),
                choosing() ? "" : reign.primary());
    }

    /** True if this log issued the stamp, or adopted the group after it. False means that an agent with the stamp knows more than the log. */
    public boolean knows(EpochStamp stamp) {
        return stamp.epoch() < history.past().firstEpoch()
                || (stamp.epoch() <= epoch && history.past().revisions().includes(stamp));
    }

    /**
     * True if an agent with this stamp belongs to another group of the same name. A server at the member's recorded address is never foreign:
     * it may have been adopted anew by masters that this log does not know.
     */
    public boolean isForeign(String member, Endpoint address, EpochStamp stamp) {
        if (stamp.groupId() == 0 || stamp.groupId() == history.past().groupId()) {
            return false;
        }
        Member known = members.get(member);
        return known == null || !known.address().equals(address);
    }

    private boolean choosing() {
        return phase instanceof Phase.Sealing || phase instanceof Phase.Draining;
    }

    /** This group with a new revision, if the event has changed anything that a failover relies on. */
    Group revisedSince(@Nullable Group before, AuditEvent event) {
        boolean same = before != null
                && epoch == before.epoch
                && choosing() == before.choosing()
                && durability() == before.durability()
                && reign.equals(before.reign)
                && members.equals(before.members);
        return same ? this : with(draft -> draft.past = history.past().revisedBy(event));
    }

    Group withEpoch(long newEpoch, Phase newPhase) {
        return with(draft -> {
            draft.epoch = newEpoch;
            draft.phase = newPhase;
        });
    }

    Group withPhase(Phase newPhase) {
        return with(draft -> draft.phase = newPhase);
    }

    Group withPeers(SortedSet<String> newPeers) {
        return with(draft -> draft.peers = newPeers);
    }

    Group withPrimary(String newPrimary, String instance, int newAcknowledgers, String newFloor, Phase newPhase) {
        return with(draft -> {
            if (!newPrimary.equals(reign.primary())) {
                // The new floor has the old primary's acknowledged writes, or their loss was accepted.
                draft.unmanagedAcks = "";
            }
            draft.primary = newPrimary;
            // Whoever makes it the primary doesn't work on it any more.
            draft.downtimes = without(newPrimary);
            draft.primaryInstance = instance;
            draft.acknowledgers = newAcknowledgers;
            draft.floor = newFloor;
            draft.phase = newPhase;
        });
    }

    Group withMember(Member member) {
        TreeMap<String, Member> changed = new TreeMap<>(members);
        changed.put(member.name(), member);
        return with(draft -> {
            draft.members = changed;
            draft.past = history.past().removed().contains(member.name())
                    ? history.past().with(member.name(), false)
                    : history.past();
        });
    }

    /**
     * The group without a member, and without all records about that member. The member stays among the peers that the primary's agent
     * must ask for a lease, until that agent is known to ask others.
     *
     * @param newFloor the position that every later candidate of a lossless group must hold
     */
    Group withoutMember(String name, String newFloor) {
        TreeMap<String, Member> left = new TreeMap<>(members);
        left.remove(name);
        return with(draft -> {
            draft.members = left;
            draft.downtimes = without(name);
            draft.serving = names.serving().without(name);
            draft.orders = maintenance.orders().withFenced(name, null);
            draft.floor = newFloor;
            draft.past = history.past().with(name, true);
        });
    }

    /** True if no member has been promoted since the group was adopted. Its primary may have been open before the adoption. */
    public boolean atFirstEpoch() {
        return epoch == history.past().firstEpoch();
    }

    Group withAcknowledgers(int newAcknowledgers) {
        return with(draft -> draft.acknowledgers = newAcknowledgers);
    }

    Group withUnmanagedAcks(String clients) {
        return with(draft -> draft.unmanagedAcks = clients);
    }

    Group withPolicy(Policy newPolicy) {
        return with(draft -> draft.policy = newPolicy);
    }

    Group withPause(@Nullable Pause newPause) {
        return with(draft -> draft.pause = newPause);
    }

    private SortedMap<String, Pause> without(String member) {
        TreeMap<String, Pause> left = new TreeMap<>(maintenance.downtimes());
        left.remove(member);
        return left;
    }

    /** The group with a member under maintenance; a null downtime ends the maintenance. */
    Group withDowntime(String member, @Nullable Pause downtime) {
        SortedMap<String, Pause> changed = without(member);
        if (downtime != null) {
            changed.put(member, downtime);
        }
        return with(draft -> draft.downtimes = changed);
    }

    Group withStreak(Streak newStreak) {
        return with(draft -> draft.streak = newStreak);
    }

    Group withClass(String className, TrafficClass trafficClass) {
        TreeMap<String, TrafficClass> changed = new TreeMap<>(names.classes());
        changed.put(className, trafficClass);
        return with(draft -> draft.classes = changed);
    }

    Group withoutClass(String className) {
        TreeMap<String, TrafficClass> left = new TreeMap<>(names.classes());
        left.remove(className);
        return with(draft -> draft.classes = left);
    }

    Group withServing(Serving newServing) {
        return with(draft -> draft.serving = newServing);
    }

    Group withPublishedEpoch(long newPublishedEpoch) {
        return with(draft -> draft.publishedEpoch = newPublishedEpoch);
    }

    Group withOrders(Orders newOrders) {
        return with(draft -> draft.orders = newOrders);
    }

    Group withLineage(Lineage newLineage) {
        return with(draft -> draft.lineage = newLineage);
    }

    Group openedBy(String member) {
        return with(draft -> {
            draft.lineage = history.lineage().openedBy(member);
            draft.past = history.past().withPermission();
        });
    }

    /** The part of a member's history that can have been promised to clients. */
    public Position promised(Position held) {
        return history.lineage().known() ? held.promisedBy(history.lineage().writers(), floorPosition()) : held;
    }

    /**
     * The part of a member's history that can have been acknowledged, if the group is {@link #losslessByAcknowledgements}. Each choice
     * proved that {@link #floor} has what earlier primaries acknowledged, or an operator accepted the loss. So only the newest primary's
     * writes count beyond the floor.
     */
    public Position acknowledged(Position held) {
        return history.lineage().known() ? held.promisedBy(history.lineage().newestWriter(), floorPosition()) : held;
    }

    Group withSwitches(Switches newSwitches) {
        return with(draft -> draft.switches = newSwitches);
    }

    private Group with(Consumer<GroupDraft> change) {
        GroupDraft draft = new GroupDraft(this);
        change.accept(draft);
        return draft.group();
    }
}
