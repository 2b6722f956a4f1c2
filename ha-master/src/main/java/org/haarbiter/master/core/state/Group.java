package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.PositionKind;
import org.jspecify.annotations.Nullable;

/**
 * One replicated database as the log has it. Immutable.
 *
 * @param name the group's name
 * @param engine the engine's name, for people only
 * @param positionKind how the group's positions compare
 * @param policy the group's guarantees
 * @param epoch the group's fencing number; never falls
 * @param primaryTerm the primary, and the facts that every proof about it relies on
 * @param phase where the group is between two steady states
 * @param members the members, by name
 * @param maintenance the operators' standing orders
 * @param history the facts of earlier epochs that still count
 * @param dns the facts that the group's DNS names follow from, beside its primary
 * @param pendingHooks the switches for which a hook may still have to be run
 */
public record Group(
        String name,
        String engine,
        PositionKind positionKind,
        Policy policy,
        long epoch,
        PrimaryTerm primaryTerm,
        Phase phase,
        SortedMap<String, Member> members,
        Maintenance maintenance,
        History history,
        DnsState dns,
        PendingHooks pendingHooks) {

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
     * @param requiredAcks a lower bound of how many acknowledgements each commit of the primary has waited for; 0 if that isn't
     *     known. Every proof that nothing is lost relies on this number
     * @param floor the position that every candidate of a lossless group must hold: the last candidate's position when it was chosen.
     *     Otherwise a write that only the last candidate had would be lost if it died before passing the write on
     * @param peers the members whose agents must all extend the lease when the primary goes on without masters. Every list that the
     *     primary's agent has contains them all, so one refusal is enough. Empty until that agent has confirmed a list; without a list
     *     the primary can't go on
     * @param unmanagedAcks describes the clients outside the group that may have acknowledged writes which the replicas lack; empty
     *     if there are none. Otherwise {@code requiredAcks} proves nothing
     */
    public record PrimaryTerm(
            String primary,
            String primaryInstance,
            int requiredAcks,
            String floor,
            SortedSet<String> peers,
            String unmanagedAcks) {
        /** Copies the collection. */
        public PrimaryTerm {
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
    public record DnsState(SortedMap<String, TrafficClass> classes, ServingMembers serving, long publishedEpoch) {
        /** Copies the collection. */
        public DnsState {
            classes = Collections.unmodifiableSortedMap(new TreeMap<>(classes));
        }
    }

    /**
     * The operators' standing orders.
     *
     * @param pause the pause of this group; null if there is none
     * @param downtimes the members under maintenance, by name, with the operator and the end time; never the primary
     * @param overrides the operators' lasting orders
     */
    public record Maintenance(@Nullable Pause pause, SortedMap<String, Pause> downtimes, OperatorOverrides overrides) {
        /** Copies the collection. */
        public Maintenance {
            downtimes = Collections.unmodifiableSortedMap(new TreeMap<>(downtimes));
        }

        /** True if by this time of the wall clock the pause or a downtime ends, or a switchover is scheduled. */
        public boolean hasDeadlineBy(long timestampMillis) {
            OperatorOverrides.Scheduled scheduled = overrides.switchover();
            return (pause != null && pause.hasExpired(timestampMillis))
                    || (scheduled != null && scheduled.atMillis() <= timestampMillis)
                    || (!downtimes.isEmpty()
                            && downtimes.values().stream().anyMatch(downtime -> downtime.hasExpired(timestampMillis)));
        }
    }

    /**
     * The facts of earlier epochs that still count.
     *
     * @param consecutiveFailovers the group's automatic failovers in a row
     * @param writerHistory the servers from which the group's history can have come
     * @param membership the facts that the group must remember about operators' removals
     */
    public record History(
            ConsecutiveFailovers consecutiveFailovers, WriterHistory writerHistory, MembershipHistory membership) {}

    /** See {@link PrimaryTerm#primary}. */
    public String primary() {
        return primaryTerm.primary();
    }

    /** See {@link PrimaryTerm#primaryInstance}. */
    public String primaryInstance() {
        return primaryTerm.primaryInstance();
    }

    /** See {@link PrimaryTerm#requiredAcks}. */
    public int requiredAcks() {
        return primaryTerm.requiredAcks();
    }

    /** See {@link PrimaryTerm#floor}. */
    public String floor() {
        return primaryTerm.floor();
    }

    /** {@link #floor}, parsed. */
    public Position floorPosition() {
        return positionKind.parse(primaryTerm.floor());
    }

    /** See {@link PrimaryTerm#peers}. */
    public SortedSet<String> peers() {
        return primaryTerm.peers();
    }

    /** The group's guarantee for acknowledged writes. */
    public Durability durability() {
        return policy.durability();
    }

    /** True if acknowledgements prove that nothing is lost, rather than a stream that was applied to its end. */
    public boolean isLosslessByAcks() {
        return durability() == Durability.LOSSLESS && !positionKind.streamed();
    }

    /** True if the primary confirms no write to a client before replicas have it. */
    public boolean commitsWait() {
        return primaryTerm.requiredAcks() > 0 && positionKind.maxRequiredAcks() > 0;
    }

    /** True if no member has been given a lease yet. */
    public boolean isJustAdopted() {
        return isAtFirstEpoch() && phase instanceof Phase.Promoting;
    }

    /** The member that takes writes, or is to. */
    public Member primaryMember() {
        return member(primaryTerm.primary());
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
    public SortedSet<String> pinnedMembers() {
        TreeSet<String> pins = new TreeSet<>();
        dns.classes().values().forEach(trafficClass -> pins.addAll(trafficClass.pinnedMembers()));
        return pins;
    }

    /** The members that may acknowledge the primary's commits, in the order of their names. */
    public List<Member> replicas() {
        // Several rules ask this at each heartbeat, and a stream costs more than the work.
        List<Member> replicas = new ArrayList<>(members.size());
        for (Member member : members.values()) {
            if (member.status() == MembershipStatus.IN_SYNC && !member.name().equals(primaryTerm.primary())) {
                replicas.add(member);
            }
        }
        return replicas;
    }

    /** The members that the read name leads to: the replicas that are well and have no class pinned, or else the primary. */
    public SortedSet<String> readers() {
        SortedSet<String> readers = healthyReplicas();
        return readers.isEmpty() ? new TreeSet<>(List.of(primaryTerm.primary())) : readers;
    }

    /** The replicas that are well and to which no class is pinned. */
    public SortedSet<String> healthyReplicas() {
        SortedSet<String> pinned = pinnedMembers();
        TreeSet<String> replicas = new TreeSet<>();
        for (Member replica : replicas()) {
            if (dns.serving().healthy().contains(replica.name()) && !pinned.contains(replica.name())) {
                replicas.add(replica.name());
            }
        }
        return replicas;
    }

    /** True if an operator has taken the member out of service. */
    public boolean isOutOfService(String member) {
        return maintenance.overrides().fenced().containsKey(member);
    }

    /** The text that follows the name of a member that lacks transactions which the primary can't hand out any more. */
    public String rebuildRequiredMessage(String member) {
        return "lacks transactions that " + primaryTerm.primary() + " has purged: hactl rebuild " + name + " " + member
                + " --reason ...";
    }

    /** The hosts at which a member serves clients: its own address, or the addresses of a cluster's nodes. */
    public SortedSet<String> hostsOf(String member) {
        return dns.serving()
                .hosts()
                .getOrDefault(
                        member, new TreeSet<>(List.of(member(member).address().host())));
    }

    /** The epoch that the group's names belong to. Until a candidate is chosen, the names lead where they led before the switch. */
    public long dnsEpoch() {
        return isSelectingCandidate() ? epoch - 1 : epoch;
    }

    /** True if both groups agree in everything that their DNS names follow from. */
    boolean hasSameDnsAs(Group other) {
        return primaryTerm.primary().equals(other.primaryTerm.primary())
                && dnsEpoch() == other.dnsEpoch()
                && members.equals(other.members)
                && dns.classes().equals(other.dns.classes())
                && dns.serving().equals(other.dns.serving());
    }

    /**
     * The number of followers that must be cut off: R - W + 1. Then the old primary can't collect its acknowledgements any more, and
     * every acknowledged write is known to one of those followers.
     */
    public int requiredSeals() {
        return replicas().size() - primaryTerm.requiredAcks() + 1;
    }

    /**
     * The number of acknowledgements that the primary should wait for. It is half of the followers, so that both one lost follower and
     * one lost primary can be borne. It is at least one, and no more than the engine supports. If losses are bounded, an engine that
     * doesn't wait refuses writes while no replica is attached.
     */
    public int desiredAcks() {
        if (positionKind.maxRequiredAcks() == 0) {
            return positionKind.supportsMinReplicas() && durability() == Durability.BOUNDED ? 1 : 0;
        }
        if (durability() != Durability.LOSSLESS) {
            return 0;
        }
        return Math.max(1, Math.min(positionKind.maxRequiredAcks(), (replicas().size() + 1) / 2));
    }

    /**
     * The number of acknowledgements that a new primary waits for from the start. If the engine doesn't wait, refusing writes at first
     * would spare nothing.
     */
    public int initialAcks() {
        return positionKind.maxRequiredAcks() == 0 ? 0 : desiredAcks();
    }

    /**
     * The peers that a primary would have to ask, if they were chosen now: all followers that may be promoted automatically, in name
     * order.
     */
    public SortedSet<String> desiredPeers() {
        TreeSet<String> peers = new TreeSet<>();
        for (Member replica : replicas()) {
            if (replica.electable() && !maintenance.downtimes().containsKey(replica.name())) {
                peers.add(replica.name());
            }
        }
        return peers;
    }

    /** The epoch of the current or last switch. For a switch that is being prepared, the epoch that it will have. */
    public long nextEpoch() {
        return phase instanceof Phase.Preparing || phase instanceof Phase.Drilling ? epoch + 1 : epoch;
    }

    /** The stamp of the newest decision, which every goal carries. */
    public EpochStamp stamp() {
        Revisions revisions = history.membership().revisions();
        return new EpochStamp(
                history.membership().groupId(),
                epoch,
                revisions.newest(),
                revisions.newestToken(),
                isSelectingCandidate() ? "" : primaryTerm.primary());
    }

    /** True if this log issued the stamp, or adopted the group after it. False means that an agent with the stamp knows more than the log. */
    public boolean issued(EpochStamp stamp) {
        return stamp.epoch() < history.membership().firstEpoch()
                || (stamp.epoch() <= epoch && history.membership().revisions().includes(stamp));
    }

    /**
     * True if an agent with this stamp belongs to another group of the same name. A server at the member's recorded address is never foreign:
     * it may have been adopted anew by masters that this log does not know.
     */
    public boolean isForeign(String member, HostPort address, EpochStamp stamp) {
        if (stamp.groupId() == 0 || stamp.groupId() == history.membership().groupId()) {
            return false;
        }
        Member loggedMember = members.get(member);
        return loggedMember == null || !loggedMember.address().equals(address);
    }

    private boolean isSelectingCandidate() {
        return phase instanceof Phase.Sealing || phase instanceof Phase.Draining;
    }

    /** This group with a new revision, if the event has changed anything that a failover relies on. */
    Group withRevision(@Nullable Group before, AuditEvent event) {
        boolean unchanged = before != null
                && epoch == before.epoch
                && isSelectingCandidate() == before.isSelectingCandidate()
                && durability() == before.durability()
                && primaryTerm.equals(before.primaryTerm)
                && members.equals(before.members);
        return unchanged
                ? this
                : with(builder -> builder.membership = history.membership().withRevision(event));
    }

    Group withEpoch(long newEpoch, Phase newPhase) {
        return with(builder -> {
            builder.epoch = newEpoch;
            builder.phase = newPhase;
        });
    }

    Group withPhase(Phase newPhase) {
        return with(builder -> builder.phase = newPhase);
    }

    Group withPeers(SortedSet<String> newPeers) {
        return with(builder -> builder.peers = newPeers);
    }

    Group withPrimary(String newPrimary, String instance, int newRequiredAcks, String newFloor, Phase newPhase) {
        return with(builder -> {
            if (!newPrimary.equals(primaryTerm.primary())) {
                // The new floor has the old primary's acknowledged writes, or their loss was accepted.
                builder.unmanagedAcks = "";
            }
            builder.primary = newPrimary;
            // Whoever makes it the primary doesn't work on it any more.
            builder.downtimes = downtimesWithout(newPrimary);
            builder.primaryInstance = instance;
            builder.requiredAcks = newRequiredAcks;
            builder.floor = newFloor;
            builder.phase = newPhase;
        });
    }

    Group withMember(Member member) {
        TreeMap<String, Member> changed = new TreeMap<>(members);
        changed.put(member.name(), member);
        return with(builder -> {
            builder.members = changed;
            builder.membership = history.membership().removed().contains(member.name())
                    ? history.membership().withRemoved(member.name(), false)
                    : history.membership();
        });
    }

    /**
     * The group without a member, and without all records about that member. The member stays among the peers that the primary's agent
     * must ask for a lease, until that agent is known to ask others.
     *
     * @param newFloor the position that every later candidate of a lossless group must hold
     */
    Group withoutMember(String name, String newFloor) {
        TreeMap<String, Member> remaining = new TreeMap<>(members);
        remaining.remove(name);
        return with(builder -> {
            builder.members = remaining;
            builder.downtimes = downtimesWithout(name);
            builder.serving = dns.serving().without(name);
            builder.overrides = maintenance.overrides().withFenced(name, null);
            builder.floor = newFloor;
            builder.membership = history.membership().withRemoved(name, true);
        });
    }

    /** True if no member has been promoted since the group was adopted. Its primary may have been open before the adoption. */
    public boolean isAtFirstEpoch() {
        return epoch == history.membership().firstEpoch();
    }

    Group withRequiredAcks(int newRequiredAcks) {
        return with(builder -> builder.requiredAcks = newRequiredAcks);
    }

    Group withUnmanagedAcks(String clients) {
        return with(builder -> builder.unmanagedAcks = clients);
    }

    Group withPolicy(Policy newPolicy) {
        return with(builder -> builder.policy = newPolicy);
    }

    Group withPause(@Nullable Pause newPause) {
        return with(builder -> builder.pause = newPause);
    }

    private SortedMap<String, Pause> downtimesWithout(String member) {
        TreeMap<String, Pause> remaining = new TreeMap<>(maintenance.downtimes());
        remaining.remove(member);
        return remaining;
    }

    /** The group with a member under maintenance; a null downtime ends the maintenance. */
    Group withDowntime(String member, @Nullable Pause downtime) {
        SortedMap<String, Pause> changed = downtimesWithout(member);
        if (downtime != null) {
            changed.put(member, downtime);
        }
        return with(builder -> builder.downtimes = changed);
    }

    Group withConsecutiveFailovers(ConsecutiveFailovers failovers) {
        return with(builder -> builder.consecutiveFailovers = failovers);
    }

    Group withTrafficClass(String className, TrafficClass trafficClass) {
        TreeMap<String, TrafficClass> changed = new TreeMap<>(dns.classes());
        changed.put(className, trafficClass);
        return with(builder -> builder.classes = changed);
    }

    Group withoutTrafficClass(String className) {
        TreeMap<String, TrafficClass> remaining = new TreeMap<>(dns.classes());
        remaining.remove(className);
        return with(builder -> builder.classes = remaining);
    }

    Group withServing(ServingMembers newServing) {
        return with(builder -> builder.serving = newServing);
    }

    Group withPublishedEpoch(long newPublishedEpoch) {
        return with(builder -> builder.publishedEpoch = newPublishedEpoch);
    }

    Group withOverrides(OperatorOverrides newOverrides) {
        return with(builder -> builder.overrides = newOverrides);
    }

    Group withWriterHistory(WriterHistory newWriterHistory) {
        return with(builder -> builder.writerHistory = newWriterHistory);
    }

    Group withActiveWriter(String member) {
        return with(builder -> {
            builder.writerHistory = history.writerHistory().withActiveWriter(member);
            builder.membership = history.membership().withLeaseGranted();
        });
    }

    /** The part of a member's history that can have been promised to clients. */
    public Position committedPart(Position position) {
        return history.writerHistory().isKnown()
                ? position.guaranteedPart(history.writerHistory().writers(), floorPosition())
                : position;
    }

    /**
     * The part of a member's history that can have been acknowledged, if the group is {@link #isLosslessByAcks}. Each choice
     * proved that {@link #floor} has what earlier primaries acknowledged, or an operator accepted the loss. So only the newest primary's
     * writes count beyond the floor.
     */
    public Position acknowledgedPart(Position position) {
        return history.writerHistory().isKnown()
                ? position.guaranteedPart(history.writerHistory().newestWriter(), floorPosition())
                : position;
    }

    Group withPendingHooks(PendingHooks newPendingHooks) {
        return with(builder -> builder.pendingHooks = newPendingHooks);
    }

    private Group with(Consumer<GroupBuilder> change) {
        GroupBuilder builder = new GroupBuilder(this);
        change.accept(builder);
        return builder.build();
    }
}
