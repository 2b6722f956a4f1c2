package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.dns.ServingMembers;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.haarbiter.master.core.state.history.ConsecutiveFailovers;
import org.haarbiter.master.core.state.history.ErrantHistory;
import org.haarbiter.master.core.state.history.Fork;
import org.haarbiter.master.core.state.history.LoggedKills;
import org.haarbiter.master.core.state.history.MembershipHistory;
import org.haarbiter.master.core.state.history.Revisions;
import org.haarbiter.master.core.state.history.ServerIdHistory;
import org.haarbiter.master.core.state.history.StampHistory;
import org.haarbiter.master.core.state.history.WriterHistory;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.core.state.policy.SitePolicy;
import org.jspecify.annotations.Nullable;

/**
 * The replicated state of one database group. Immutable.
 *
 * @param name the group's name
 * @param engine the engine's name, for display only
 * @param protocol how the group's positions compare
 * @param policy the group's guarantees
 * @param epoch the group's fencing token; never decreases
 * @param primaryTerm the primary, and the facts that every proof about it relies on
 * @param phase the current switch phase
 * @param members the members, by name
 * @param maintenance the active pause, downtimes and operator overrides
 * @param history the state from earlier epochs that is still relevant
 * @param dns the inputs of the group's DNS records, other than its primary
 * @param pendingHooks the switches for which a hook may still have to be run
 * @param unfinishedSwitch null unless a switch has started, and no primary has been writable since
 */
public record Group(
        String name,
        String engine,
        ReplicationProtocol protocol,
        Policy policy,
        long epoch,
        PrimaryTerm primaryTerm,
        Phase phase,
        SortedMap<String, Member> members,
        Maintenance maintenance,
        History history,
        DnsState dns,
        PendingHooks pendingHooks,
        @Nullable UnfinishedSwitch unfinishedSwitch) {

    public Group {
        members = Collections.unmodifiableSortedMap(new TreeMap<>(members));
    }

    /**
     * The primary, and the facts that every proof about it relies on.
     *
     * @param primary the member that is or is becoming writable; during {@link Phase.Sealing} and
     *     {@link Phase.Draining} the member that is being replaced
     * @param primaryInstance the server process that may become writable at this epoch; a server that was restarted
     *     since stays fenced
     * @param selectionEpoch the epoch at which that process was selected in place of another; 0 if it was adopted. The
     *     member has accepted no write between that selection and its first goal as the primary
     * @param requiredAcks a lower bound on the acks that each commit of the primary has waited for; 0 if unknown. The
     *     lossless proof relies on this number
     * @param minPosition the position that every candidate of a lossless group must have: the last candidate's position
     *     when it was selected. Otherwise a write that only the last candidate had would be lost if it died before
     *     replicating it. It is raised for writes that fewer than {@code requiredAcks} replicas may have. See also
     *     {@link UnfinishedSwitch#waitingPosition}
     * @param lineage what a Redis primary's data descended from when it was selected
     * @param peers the members whose agents must all renew the lease when the primary runs without masters. Every peer
     *     list that its agent may be using includes them, so a denial by any one of them ends the lease. Empty until
     *     that agent has confirmed a list; without a list there is no peer lease
     * @param unmanagedAcks describes the clients outside the group that may have acknowledged writes which the replicas
     *     are missing; empty if there are none. Otherwise {@code requiredAcks} proves nothing
     * @param configEpoch in a Redis Cluster shard, the primary's configuration epoch when it was logged; otherwise 0. A
     *     claim to the shard's slots at a lower epoch is outdated
     * @param restartId the {@linkplain org.haarbiter.common.model.Leases#restartMillis restart lease} that the primary
     *     may hold; 0 for none
     */
    public record PrimaryTerm(
            String primary,
            String primaryInstance,
            long selectionEpoch,
            int requiredAcks,
            String minPosition,
            SelectionLineage lineage,
            SortedSet<String> peers,
            String unmanagedAcks,
            long configEpoch,
            long restartId) {
        public PrimaryTerm {
            peers = Collections.unmodifiableSortedSet(new TreeSet<>(peers));
        }
    }

    /**
     * The inputs of the group's DNS records, other than its primary.
     *
     * @param classes the traffic classes by name; names are unique across groups
     * @param serving the members that clients may be sent to
     * @param publishedEpoch the latest epoch whose DNS records were verified on every server
     */
    public record DnsState(SortedMap<String, TrafficClass> classes, ServingMembers serving, long publishedEpoch) {
        public DnsState {
            classes = Collections.unmodifiableSortedMap(new TreeMap<>(classes));
        }
    }

    /**
     * The group's active pause, downtimes and operator overrides.
     *
     * @param pause the pause of this group; null if there is none
     * @param downtimes the members in downtime, by name, with the operator and the expiry; never the primary
     * @param overrides the fenced members and the scheduled switchover
     */
    public record Maintenance(@Nullable Pause pause, SortedMap<String, Pause> downtimes, OperatorOverrides overrides) {
        public Maintenance {
            downtimes = Collections.unmodifiableSortedMap(new TreeMap<>(downtimes));
        }

        /** True if the pause or a downtime expires, or a scheduled switchover is due, by this wall-clock time. */
        public boolean hasDeadlineBy(long timestampMillis) {
            OperatorOverrides.Scheduled scheduled = overrides.switchover();
            return (pause != null && pause.hasExpired(timestampMillis))
                    || (scheduled != null && scheduled.atMillis() <= timestampMillis)
                    || (!downtimes.isEmpty()
                            && downtimes.values().stream().anyMatch(downtime -> downtime.hasExpired(timestampMillis)));
        }
    }

    /**
     * The state from earlier epochs that is still relevant.
     *
     * @param consecutiveFailovers the group's consecutive automatic failovers
     * @param writerHistory the servers that may have written the group's history
     * @param serverIds the member that has written under each server ID
     * @param membership the accepted and the removed members
     * @param stamps the stamps that the log has issued
     * @param kills the kills of its servers that the audit log has
     * @param errant the errant transactions that members may skip
     */
    public record History(
            ConsecutiveFailovers consecutiveFailovers,
            WriterHistory writerHistory,
            ServerIdHistory serverIds,
            MembershipHistory membership,
            StampHistory stamps,
            LoggedKills kills,
            ErrantHistory errant) {
        /** The history of a group of which nothing is known. */
        public static final History UNKNOWN = new History(
                ConsecutiveFailovers.NONE,
                WriterHistory.UNKNOWN,
                ServerIdHistory.NONE,
                MembershipHistory.NONE,
                StampHistory.NONE,
                LoggedKills.NONE,
                ErrantHistory.NONE);
    }

    public String primary() {
        return primaryTerm.primary();
    }

    public String primaryInstance() {
        return primaryTerm.primaryInstance();
    }

    public int requiredAcks() {
        return primaryTerm.requiredAcks();
    }

    public String minPosition() {
        return primaryTerm.minPosition();
    }

    /** {@link #minPosition}, parsed. */
    public Position parsedMinPosition() {
        return protocol.parse(primaryTerm.minPosition());
    }

    /** True if this Redis position shows that its server has all that the primary had when it was selected. */
    public boolean includesSelection(Position position) {
        return Stream.of(minPosition(), primaryTerm.lineage().priorPosition())
                .anyMatch(selected -> !selected.isEmpty() && position.covers(protocol.parse(selected)));
    }

    /** True if this Redis position is known to contain no write since the primary's selection. */
    public boolean predatesSelection(Position position) {
        return parsedMinPosition().covers(position)
                || primaryTerm.lineage().earlierHistories().stream()
                        .map(protocol::parse)
                        .anyMatch(earlier -> earlier.countAheadOf(position) < earlier.transactions());
    }

    public SortedSet<String> peers() {
        return primaryTerm.peers();
    }

    /** The group's guarantee for acknowledged writes. */
    public Durability durability() {
        return policy.durability();
    }

    /** True if the group is lossless through acks, rather than through a stream that is applied to its end. */
    public boolean isLosslessByAcks() {
        return durability() == Durability.LOSSLESS && !protocol.streamed();
    }

    /** The confirmed writes that an automatic failover may lose, as a noun phrase for operators. */
    public String describeFailoverLoss() {
        List<String> limits = new ArrayList<>();
        if (policy.maxLagMillis() > 0) {
            limits.add(String.format(Locale.ROOT, "%.1f s", policy.maxLagMillis() / 1e3));
        }
        if (policy.maxLagTransactions() > 0) {
            limits.add(policy.maxLagTransactions() + " " + protocol.unit());
        }
        return switch (durability()) {
            case LOSSLESS -> isLosslessByAcks() ? "nothing" : "writes that are not in the stream";
            case BOUNDED -> "recent writes, up to " + String.join(" and ", limits);
            case AVAILABLE -> "recent writes, without a limit";
        };
    }

    /** True if the primary confirms no write to a client before replicas have it. */
    public boolean commitsWait() {
        return primaryTerm.requiredAcks() > 0 && protocol.maxRequiredAcks() > 0;
    }

    /** True if writes stop for as long as no replica acknowledges them. */
    public boolean blocksWithoutSyncReplica() {
        return commitsWait() && policy.onNoSyncReplica() != NoSyncReplicaPolicy.DEGRADE;
    }

    /** True if no member has been granted a lease yet. */
    public boolean isJustAdopted() {
        return isAtFirstEpoch() && phase instanceof Phase.Promoting;
    }

    /** The member that is or is becoming writable. */
    public Member primaryMember() {
        return member(primaryTerm.primary());
    }

    /** The site to which the {@link SitePolicy} refers. A candidate that never became writable does not change it. */
    public String homeSite() {
        return members.getOrDefault(history.writerHistory().lastWritable(), primaryMember())
                .site();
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

    /** The members that replicate from the primary, in the order of their names. */
    public List<Member> replicas() {
        // Several rules call this at each heartbeat, and a stream would cost more than the work itself.
        List<Member> replicas = new ArrayList<>(members.size());
        for (Member member : members.values()) {
            if (member.status() == MembershipStatus.IN_SYNC && !member.name().equals(primaryTerm.primary())) {
                replicas.add(member);
            }
        }
        return replicas;
    }

    /**
     * The names of the members, except those that are still {@linkplain Addition being added} and so prove nothing
     * about the data.
     */
    public List<String> establishedMembers() {
        return members.values().stream()
                .filter(member -> member.addition() == null)
                .map(Member::name)
                .toList();
    }

    /** The {@link #replicas} that may acknowledge the primary's commits: the R replicas of the lossless proof. */
    public List<Member> syncSet() {
        List<Member> counted = replicas();
        counted.removeIf(replica -> replica.ackRole() == AckRole.ASYNC);
        return counted;
    }

    /** The members of the {@link #syncSet} that are meant to acknowledge commits: all but those that are leaving it. */
    public List<Member> syncReplicas() {
        List<Member> acknowledging = replicas();
        acknowledging.removeIf(replica -> replica.ackRole() != AckRole.SYNC);
        return acknowledging;
    }

    /** True if the member is in the {@link #syncSet}. */
    public boolean isInSyncSet(String member) {
        Member known = members.get(member);
        return known != null
                && known.status() == MembershipStatus.IN_SYNC
                && known.ackRole() != AckRole.ASYNC
                && !member.equals(primary());
    }

    /** True if the group must survive the loss of any one site. */
    public boolean mustSurviveSite() {
        return policy.survive().coversSite(members.values().stream().anyMatch(this::isRemote));
    }

    /** True if the member is outside the primary's site. */
    public boolean isRemote(Member member) {
        return !member.site().equals(primaryMember().site());
    }

    /** The members that the read name resolves to: the {@link #healthyReplicas}, or else the primary. */
    public SortedSet<String> readers() {
        SortedSet<String> readers = healthyReplicas();
        return readers.isEmpty() ? new TreeSet<>(List.of(primaryTerm.primary())) : readers;
    }

    /** The healthy replicas to which no traffic class is pinned. */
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

    /** True if this is the name of a member, or one that an admin has accepted. */
    public boolean isAccepted(String member) {
        return members.containsKey(member) || history.membership().accepted().contains(member);
    }

    /** True if this name is neither accepted nor that of a removed member. */
    public boolean isUnknownName(String member) {
        return !isAccepted(member) && !history.membership().removed().contains(member);
    }

    /** True if an operator has taken the member out of service. */
    public boolean isOutOfService(String member) {
        return maintenance.overrides().fenced().containsKey(member);
    }

    /**
     * The message for a member that needs a rebuild, with the command. The cause is a predicate of the member's name.
     */
    public String rebuildRequiredMessage(String member, String cause) {
        return member + " " + cause + ": hactl rebuild " + name + " " + member + " --reason ...";
    }

    /**
     * True if the member is a single server that is recorded by host name. A cluster reports its nodes' addresses
     * itself.
     */
    public boolean isResolvedByLeader(String member) {
        return !protocol.streamed() && !member(member).address().numeric();
    }

    /** True if an address record can point to the member. */
    public boolean hasIpAddress(String member) {
        return clientAddressOf(member).numeric();
    }

    /** The one address that a client is given for a member: the first of {@link #hostsOf}, preferring IPv4. */
    public HostPort clientAddressOf(String member) {
        SortedSet<String> hosts = hostsOf(member);
        return new HostPort(
                hosts.stream().filter(host -> host.indexOf(':') < 0).findFirst().orElse(hosts.first()),
                member(member).address().port());
    }

    /**
     * The hosts at which a member serves clients: its own address, those of its host name, or those of a cluster's
     * nodes.
     */
    public SortedSet<String> hostsOf(String member) {
        return dns.serving()
                .hosts()
                .getOrDefault(
                        member, new TreeSet<>(List.of(member(member).address().host())));
    }

    /** The epoch of the group's DNS records. They keep their previous values until a candidate is selected. */
    public long dnsEpoch() {
        return phase.isSelectingCandidate() ? epoch - 1 : epoch;
    }

    /** True if both groups have the same inputs for their DNS records. */
    boolean hasSameDnsAs(Group other) {
        return primaryTerm.primary().equals(other.primaryTerm.primary())
                && dnsEpoch() == other.dnsEpoch()
                && members.equals(other.members)
                && dns.classes().equals(other.dns.classes())
                && dns.serving().equals(other.dns.serving());
    }

    /**
     * The number of replicas that must be sealed: R - W + 1. The old primary can then no longer collect its acks, and
     * every acknowledged write is on one of those replicas.
     */
    public int requiredSeals() {
        return syncSet().size() - primaryTerm.requiredAcks() + 1;
    }

    /**
     * The number of acks that the primary should wait for: half of the sync replicas, so that the group tolerates the
     * loss of either one replica or the primary. At least one, and at most what the engine supports. With bounded
     * durability, an engine that cannot wait rejects writes while no replica is attached.
     */
    public int desiredAcks() {
        if (maintenance.overrides().acksSuspended()) {
            return 0;
        }
        if (protocol.maxRequiredAcks() == 0) {
            return protocol.supportsMinReplicas() && durability() == Durability.BOUNDED ? 1 : 0;
        }
        if (durability() != Durability.LOSSLESS) {
            return 0;
        }
        List<Member> acknowledging = syncReplicas();
        int remote = (int) acknowledging.stream().filter(this::isRemote).count();
        // Local replicas that stand in for remote ones are no reason to require more.
        return acksFor(protocol, remote > 0 && mustSurviveSite() ? remote : acknowledging.size());
    }

    /** The {@link #desiredAcks} of a lossless group with this many sync replicas. */
    public static int acksFor(ReplicationProtocol protocol, int syncReplicas) {
        return Math.max(1, Math.min(protocol.maxRequiredAcks(), (syncReplicas + 1) / 2));
    }

    /**
     * The number of acks that a new primary requires from the start. If the engine cannot wait, rejecting the first
     * writes would gain nothing.
     */
    public int initialAcks() {
        return protocol.maxRequiredAcks() == 0 ? 0 : desiredAcks();
    }

    /** The lease peers if they were chosen now: all replicas that may be promoted automatically, in name order. */
    public SortedSet<String> desiredPeers() {
        TreeSet<String> peers = new TreeSet<>();
        for (Member replica : replicas()) {
            if (replica.electable()
                    && !policy.promotion().forbids(replica.name())
                    && !maintenance.downtimes().containsKey(replica.name())) {
                peers.add(replica.name());
            }
        }
        return peers;
    }

    /** The epoch of the current or last switch. For a switch that is being prepared, the epoch that it will have. */
    public long nextEpoch() {
        return switch (phase.kind()) {
            case PREPARING, DRILLING -> epoch + 1;
            case STEADY, SEALING, DRAINING, ELECTING, PROMOTING -> epoch;
        };
    }

    /**
     * True if the member's status lets an operator promote it without accepting data loss: it is in sync, or the last
     * writer during a switch. Whether it has all transactions is proved after it is sealed.
     */
    public boolean isInSyncOrLastWriter(String memberName) {
        String lastWriter = history.writerHistory().lastWritable();
        return member(memberName).status() == MembershipStatus.IN_SYNC
                || (!(phase instanceof Phase.Steady) && memberName.equals(lastWriter));
    }

    /** The stamp of the newest decision, which every goal carries. */
    public EpochStamp stamp() {
        Revisions revisions = history.stamps().revisions();
        return new EpochStamp(
                history.stamps().groupId(),
                epoch,
                revisions.newest(),
                revisions.newestToken(),
                phase.isSelectingCandidate() ? "" : primaryTerm.primary());
    }

    /**
     * True if this log issued the stamp, or adopted the group after it. False means that an agent with the stamp is
     * ahead of the log.
     */
    public boolean issued(EpochStamp stamp) {
        return stamp.epoch() < history.stamps().firstEpoch()
                || (stamp.epoch() <= epoch && history.stamps().revisions().includes(stamp));
    }

    /**
     * True if an agent with this stamp belongs to another group of the same name. A server at the member's recorded
     * address is never foreign: it may have been adopted again by masters that this log does not know.
     */
    public boolean isForeign(String member, HostPort address, EpochStamp stamp) {
        if (stamp.epoch() == 0
                || stamp.groupId() == 0
                || stamp.groupId() == history.stamps().groupId()) {
            return false;
        }
        Member loggedMember = members.get(member);
        return loggedMember == null || !loggedMember.address().equals(address);
    }

    /** This group with a new revision, if the event has changed anything that a failover relies on. */
    Group withRevision(@Nullable Group before, AuditEvent event) {
        boolean unchanged = before != null
                && epoch == before.epoch
                && phase.isSelectingCandidate() == before.phase.isSelectingCandidate()
                && durability() == before.durability()
                && primaryTerm.equals(before.primaryTerm)
                && members.equals(before.members);
        return unchanged
                ? this
                : with(builder -> builder.stamps = history.stamps().withRevision(event));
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

    Group withRestartId(long restartId) {
        return with(builder -> builder.restartId = restartId);
    }

    Group withPrimary(String newPrimary, String instance, int newRequiredAcks, String newMinPosition, Phase newPhase) {
        return with(builder -> {
            if (!newPrimary.equals(primaryTerm.primary())) {
                // The new minimum position has the old primary's acknowledged writes, or their loss was accepted.
                builder.unmanagedAcks = "";
                builder.restartId = 0;
            }
            if (!newPrimary.equals(primary()) || !instance.equals(primaryInstance())) {
                builder.selectionEpoch = epoch;
            }
            builder.primary = newPrimary;
            // Promotion ends the member's downtime.
            builder.downtimes = downtimesWithout(newPrimary);
            builder.primaryInstance = instance;
            builder.requiredAcks = newRequiredAcks;
            builder.minPosition = newMinPosition;
            builder.phase = newPhase;
        });
    }

    Group withLineage(SelectionLineage lineage) {
        return with(builder -> builder.lineage = lineage);
    }

    Group withConfigEpoch(long configEpoch) {
        return with(builder -> builder.configEpoch = configEpoch);
    }

    /** The group with a member at another address. The IP addresses of its former host name no longer apply. */
    Group withAddress(Member member, HostPort address) {
        TreeMap<String, SortedSet<String>> hosts = new TreeMap<>(dns.serving().hosts());
        if (isResolvedByLeader(member.name()) && !member.address().host().equals(address.host())) {
            hosts.remove(member.name());
        }
        return withMember(member.withAddress(address))
                .withServing(new ServingMembers(dns.serving().healthy(), hosts));
    }

    /** The group with these roles, by member. Names that are no members are ignored. */
    public Group withAckRoles(Map<String, AckRole> roles) {
        TreeMap<String, Member> changed = new TreeMap<>(members);
        changed.replaceAll((member, before) -> before.withAckRole(roles.getOrDefault(member, before.ackRole())));
        return with(builder -> builder.members = changed);
    }

    Group withMember(Member member) {
        TreeMap<String, Member> changed = new TreeMap<>(members);
        changed.put(member.name(), member);
        return with(builder -> {
            builder.members = changed;
            builder.membership = history.membership().withJoined(member.name());
        });
    }

    /**
     * The group without a member and all records about it. The member remains a lease peer until the primary's agent
     * has confirmed a new list.
     *
     * @param newMinPosition the position that every later candidate of a lossless group must have
     */
    Group withoutMember(String name, String newMinPosition) {
        TreeMap<String, Member> remaining = new TreeMap<>(members);
        remaining.remove(name);
        return with(builder -> {
            builder.members = remaining;
            builder.policy = policy.withPromotion(policy.promotion().without(name));
            builder.downtimes = downtimesWithout(name);
            builder.serving = dns.serving().without(name);
            builder.overrides = maintenance.overrides().withFenced(name, null);
            builder.minPosition = newMinPosition;
            builder.membership = history.membership().withRemoved(name);
            builder.serverIds = history.serverIds().without(name);
        });
    }

    /**
     * True if no member has been promoted since the group was adopted. Its primary may have been writable before the
     * adoption.
     */
    public boolean isAtFirstEpoch() {
        return epoch == history.stamps().firstEpoch();
    }

    Group withSecretId(String secretId) {
        return with(builder -> builder.stamps = history.stamps().withSecretId(secretId));
    }

    Group withAccepted(String member) {
        return isAccepted(member)
                ? this
                : with(builder -> builder.membership = history.membership().withAccepted(member));
    }

    Group withRequiredAcks(int newRequiredAcks) {
        return with(builder -> builder.requiredAcks = newRequiredAcks);
    }

    Group withMinPositionCovering(String position) {
        return with(builder -> builder.minPosition =
                parsedMinPosition().union(protocol.parse(position)).toString());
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

    /** The group with a member in downtime; null ends the downtime. */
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

    Group withLoggedKill(String agent, long atMillis) {
        return with(builder -> builder.kills = history.kills().with(agent, atMillis));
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

    Group withServerIds(ServerIdHistory newServerIds) {
        return with(builder -> builder.serverIds = newServerIds);
    }

    Group withWriterHistory(WriterHistory newWriterHistory) {
        return with(builder -> builder.writerHistory = newWriterHistory);
    }

    Group withUnfinishedSwitch(@Nullable UnfinishedSwitch unfinished) {
        return with(builder -> builder.unfinishedSwitch = unfinished);
    }

    /** What the switches since the last writable primary may have lost. */
    public DataLoss lossSoFar() {
        return unfinishedSwitch == null ? DataLoss.NONE : unfinishedSwitch.loss();
    }

    /** See {@link UnfinishedSwitch#waitingPosition}; empty outside a switch. */
    public String waitingPosition() {
        return unfinishedSwitch == null ? "" : unfinishedSwitch.waitingPosition();
    }

    Group withActiveWriter(String member, long timestampMillis) {
        return withWriterHistory(history.writerHistory().withActiveWriter(member, timestampMillis));
    }

    /**
     * The position beyond which this member's GTIDs may have been reused for other transactions; null if none has. See
     * {@link Fork}.
     */
    public @Nullable Position reusedBeyond(String member) {
        Fork fork = history.writerHistory().divergenceOf(member).fork();
        return fork != null && fork.reused() ? protocol.parse(fork.position()) : null;
    }

    /** The part of a member's history that may have been confirmed to clients. */
    public Position committedPart(Position position) {
        return history.writerHistory().isKnown()
                ? position.guaranteedPart(history.writerHistory().writers(), parsedMinPosition())
                : position;
    }

    /**
     * The part of a member's history that may have been acknowledged, if the group is {@link #isLosslessByAcks}. Each
     * candidate selection proved that {@link #minPosition} contains the writes that earlier primaries acknowledged, or
     * an operator accepted the loss. So only the latest primary's writes count beyond the minimum position.
     */
    public Position acknowledgedPart(Position position) {
        return history.writerHistory().isKnown()
                ? position.guaranteedPart(history.writerHistory().newestWriter(), parsedMinPosition())
                : position;
    }

    Group withErrantHistory(ErrantHistory errant) {
        return with(builder -> builder.errant = errant);
    }

    /** The position without the errant transactions that have been accepted. */
    public Position withoutAcceptedErrant(Position position) {
        String accepted = history.errant().accepted();
        return accepted.isEmpty() || !(position instanceof MysqlGtidSet)
                ? position
                : position.minus(protocol.parse(accepted));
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
