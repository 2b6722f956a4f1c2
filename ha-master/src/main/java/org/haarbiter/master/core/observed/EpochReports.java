package org.haarbiter.master.core.observed;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.StampAuthenticator;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * Compares the stamps that a group's agents report with the log. A restored log carries no marker, so every master
 * process starts by assuming that its log may be outdated. Agents that have not reached their server count too, as does
 * every node of an Elasticsearch cluster. Confined to the arbiter's thread.
 */
public final class EpochReports {
    /**
     * No log issues a higher epoch. Higher reports are ignored, so that a faulty agent cannot make the epoch overflow.
     */
    public static final long MAX_EPOCH = 1L << 53;

    /** The highest epoch that counts without a signature. A group that is adopted above it still has epochs left. */
    private static final long MAX_UNVERIFIED_EPOCH = MAX_EPOCH / 2;

    /**
     * How far an unverified epoch can raise that of an adoption above the verified ones: more than any group switches
     * in its life.
     */
    private static final long MAX_UNVERIFIED_LEAD = 1L << 20;

    private static final class AgentStamp {
        private final String member;
        private final HostPort address;
        private EpochStamp stamp = EpochStamp.NONE;

        /** The newest release that the agent has reported, as a decision at the release's epoch. */
        private EpochStamp release = EpochStamp.NONE;

        private boolean stampAuthentic;
        private boolean releaseAuthentic;
        private long probedAfterSequence = -1;
        private ServerRole role;

        /** When the agent last appeared, or reported a new stamp or a new response from any leader. */
        private long changedNanos;

        private long arrivedNanos;

        AgentStamp(MemberReport report) {
            this.address = report.address();
            this.member = report.member();
            this.role = ServerRole.of(report);
        }

        boolean isReleasedAfter(Group group) {
            return release.epoch() > group.epoch()
                    && release.groupId() == group.stamp().groupId();
        }

        EpochStamp newestDecision(Group group) {
            return isReleaseNewest(group) ? release : stamp;
        }

        private boolean isReleaseNewest(Group group) {
            return isReleasedAfter(group) && release.isAfter(stamp);
        }

        /**
         * A forged stamp must not outlive the agent's recovery, or it would block the group once that member is
         * promoted.
         */
        void dropClaimsAbove(EpochStamp reported) {
            if (!stampAuthentic && stamp.isAfter(reported)) {
                stamp = EpochStamp.NONE;
            }
            if (!releaseAuthentic && release.epoch() > reported.releasedEpoch()) {
                release = EpochStamp.NONE;
            }
        }

        boolean hasAuthenticReleaseAfter(EpochStamp other) {
            return releaseAuthentic && release.groupId() == other.groupId() && release.epoch() > other.epoch();
        }

        boolean isAheadOf(Group group) {
            return !group.issued(newestDecision(group));
        }

        boolean isAuthentic(Group group) {
            return isReleaseNewest(group) ? releaseAuthentic : stampAuthentic;
        }
    }

    /** The part of a report that is kept for each agent. Whole reports would let fake nodes fill the heap. */
    private record ServerRole(
            boolean reached, boolean writable, boolean unleased, boolean hasSource, boolean receiving) {
        static ServerRole of(MemberReport report) {
            boolean unleased = report.state() == ServerState.RUNNING && report.writableEpoch() <= 0;
            return new ServerRole(
                    report.serverReached(), report.writable(), unleased, report.source() != null, report.receiving());
        }
    }

    private final PerAgent<AgentStamp> agents = new PerAgent<>(agent -> {});
    private final StampAuthenticator authenticator;
    private boolean confirmed;

    public EpochReports(StampAuthenticator authenticator) {
        this.authenticator = authenticator;
    }

    /** Records a heartbeat, and returns true if it has a newer stamp than the agent reported before. */
    public boolean record(Heartbeat heartbeat, long arrivedNanos, long timeoutNanos) {
        MemberReport memberReport = heartbeat.report();
        AgentStamp agent =
                agents.touch(memberReport.member(), memberReport.agentName(), () -> new AgentStamp(memberReport));
        EpochStamp stamp = memberReport.agentStatus().stamp();
        long releasedEpoch = stamp.releasedEpoch();
        if (confirmed) {
            agent.dropClaimsAbove(stamp);
        }
        if (!agent.stampAuthentic && stamp.isSignedAgain(agent.stamp)) {
            agent.stamp = stamp;
            agent.stampAuthentic = authenticator.isAuthentic(memberReport);
        }
        long knownRelease = stamp.groupId() == agent.release.groupId() ? agent.release.epoch() : 0;
        boolean newer = false;
        if (stamp.isAfter(agent.stamp) || releasedEpoch > knownRelease) {
            boolean authentic = authenticator.isAuthentic(memberReport);
            long maxEpoch = authentic ? MAX_EPOCH : MAX_UNVERIFIED_EPOCH;
            if (stamp.isAfter(agent.stamp) && stamp.epoch() <= maxEpoch) {
                agent.stamp = stamp;
                agent.stampAuthentic = authentic;
                newer = true;
            }
            if (releasedEpoch > knownRelease && releasedEpoch <= maxEpoch) {
                agent.release = new EpochStamp(stamp.groupId(), releasedEpoch, 0, 0, "", releasedEpoch, "");
                agent.releaseAuthentic = authentic;
                newer = true;
            }
        }
        if (newer
                || agent.probedAfterSequence != heartbeat.probedAfterSequence()
                || arrivedNanos - agent.arrivedNanos >= timeoutNanos) {
            agent.probedAfterSequence = heartbeat.probedAfterSequence();
            agent.changedNanos = arrivedNanos;
        }
        agent.arrivedNanos = arrivedNanos;

        agent.role = ServerRole.of(memberReport);
        return newer;
    }

    /**
     * True if an agent of another group with the same name has reported. That is only possible before this master knows
     * the group.
     */
    public boolean hasForeignAgent(Group group) {
        return agents.values().stream().anyMatch(agent -> group.isForeign(agent.member, agent.address, agent.stamp));
    }

    /** Records that the log's primary was seen writable, or that a rule or an operator has decided on the primary. */
    public void confirm() {
        confirmed = true;
    }

    /** True if decisions may be based on the log, provided that no agent is {@linkplain #unknownTo ahead of it}. */
    public boolean isConfirmed(Group group) {
        return confirmed || (enoughReported(group) && !hasUnmanagedRoles(group));
    }

    /**
     * True if the log is unconfirmed, and the servers' roles were changed without the masters, as after a release.
     * No stamp shows that release if the agents were reinstalled since.
     */
    public boolean hasUnmanagedRoles(Group group) {
        if (confirmed) {
            return false;
        }
        if (group.protocol().electsPrimary()) {
            // Redis Cluster changes the roles without the masters.
            return false;
        }
        SortedMap<String, EpochStamp> stamps = stamps();
        boolean noStamps = newest(stamps).epoch() == 0;
        return agents.values().stream().anyMatch(agent -> {
            boolean stamped = hasStamp(stamps, agent.member);
            if (agent.member.equals(group.primary())) {
                return wasDemoted(group, agent.role, stamps);
            }
            // A new server that is about to join a managed group may be writable too.
            boolean released =
                    !stamped && agent.role.reached() && group.members().containsKey(agent.member);
            return agent.role.writable() && (noStamps || released);
        });
    }

    private boolean wasDemoted(Group group, ServerRole primary, SortedMap<String, EpochStamp> stamps) {
        if (!(group.phase() instanceof Phase.Steady)
                || !primary.unleased()
                || group.protocol().streamed()) {
            return false;
        }
        if (primary.hasSource() && primary.receiving()) {
            return true;
        }
        // Read-only alone proves nothing: an agent that has lost its state directory fences its primary.
        return !primary.writable()
                && !hasStamp(stamps, group.primary())
                && group.replicas().stream()
                        .anyMatch(replica -> !hasStamp(stamps, replica.name()) && isDetached(replica));
    }

    private boolean isDetached(Member replica) {
        return agents.values().stream()
                .anyMatch(agent ->
                        agent.member.equals(replica.name()) && agent.role.unleased() && !agent.role.hasSource());
    }

    /** True if the log's primary is writable and needs a lease for that, which a released server does not. */
    public boolean isManagedWriter(Group group, MemberReport primary) {
        return primary.writable()
                && (primary.writableEpoch() > 0 || (hasStamp(stamps(), primary.member()) && !hasUnmanagedRoles(group)));
    }

    /**
     * True if a failover that is missing from the log would have been reported by now. That requires stamps from half
     * of the members, counting the primary and its replicas, including at least one replica. An agent without a stamp
     * may have lost it, and counts only once all members have reported.
     */
    public boolean enoughReported(Group group) {
        SortedMap<String, EpochStamp> stamps = stamps();
        List<Member> replicas = group.replicas();
        long stampedReplicas = replicas.stream()
                .filter(replica -> hasStamp(stamps, replica.name()))
                .count();
        long stampedMembers = stampedReplicas + (hasStamp(stamps, group.primary()) ? 1 : 0);
        return stamps.keySet().containsAll(group.members().keySet())
                || (2 * stampedMembers >= replicas.size() + 1 && (stampedReplicas > 0 || replicas.isEmpty()));
    }

    private static boolean hasStamp(SortedMap<String, EpochStamp> stamps, String member) {
        return stamps.getOrDefault(member, EpochStamp.NONE).epoch() > 0;
    }

    /**
     * The newest stamp of each member that has reported since this master started; {@link EpochStamp#NONE} if it has
     * none.
     */
    public SortedMap<String, EpochStamp> stamps() {
        return byMember(agents.values(), agent -> agent.stamp);
    }

    /** The highest epoch that an agent knows, including those of releases. An adoption must use a higher one. */
    public long highestEpoch() {
        long authentic = 0;
        long any = 0;
        for (AgentStamp agent : agents.values()) {
            authentic = Math.max(
                    authentic,
                    Math.max(
                            agent.stampAuthentic ? agent.stamp.epoch() : 0,
                            agent.releaseAuthentic ? agent.release.epoch() : 0));
            any = Math.max(any, Math.max(agent.stamp.epoch(), agent.release.epoch()));
        }
        return authentic == 0 ? any : Math.min(any, authentic + MAX_UNVERIFIED_LEAD);
    }

    /**
     * The newest stamp that is missing from the log, for each member that has reported one. Empty unless the log is
     * outdated.
     */
    public SortedMap<String, EpochStamp> unknownTo(Group group) {
        return byMember(agentsAheadOfLog(group), agent -> agent.newestDecision(group));
    }

    /**
     * The last time an agent that is ahead of the log appeared or received a response, which can only come from other
     * masters.
     */
    public long lastChangeNanos(Group group) {
        return agentsAheadOfLog(group).stream()
                .mapToLong(agent -> agent.changedNanos)
                .max()
                .orElse(Long.MIN_VALUE);
    }

    /** The members among {@link #unknownTo} whose stamp may be forged. No rule acts on such a stamp. */
    public SortedSet<String> unverified(Group group) {
        return membersOf(agentsAheadOfLog(group).stream().filter(agent -> !agent.isAuthentic(group)));
    }

    /** The members whose stamp is missing from the log, and is ignored because it must be forged. */
    public SortedSet<String> ignored(Group group) {
        List<AgentStamp> counted = agentsAheadOfLog(group);
        return membersOf(agents.values().stream().filter(agent -> agent.isAheadOf(group) && !counted.contains(agent)));
    }

    /** The members that have reported, and cannot prove with a stamp that these masters have managed them. */
    public SortedSet<String> withoutAuthenticStamp() {
        SortedSet<String> members = membersOf(agents.values().stream());
        agents.forEach(agent -> {
            if (agent.stampAuthentic || !authenticator.isEnabled()) {
                members.remove(agent.member);
            }
        });
        return members;
    }

    /**
     * As {@link #withoutAuthenticStamp}, but empty if no member has one, as when the masters have another secret or
     * none.
     */
    public SortedSet<String> outsiders() {
        return hasAuthenticStamp() ? withoutAuthenticStamp() : Collections.emptySortedSet();
    }

    /**
     * The newest stamp of a member that is not one of the {@link #outsiders}; {@link EpochStamp#NONE} if there is none.
     */
    public EpochStamp newestOfMembers() {
        SortedMap<String, EpochStamp> stamps = stamps();
        stamps.keySet().removeAll(outsiders());
        return newest(stamps);
    }

    private boolean hasAuthenticStamp() {
        return provesEpochAbove(0, null);
    }

    /**
     * True if the masters authenticate agents, and this member, or any if null, has an authentic stamp above this
     * epoch. A stamp from before an authentic release proves nothing: its agent has missed the release, or replays the
     * stamp.
     */
    public boolean provesEpochAbove(long epoch, @Nullable String member) {
        List<AgentStamp> all = agents.values();
        return authenticator.isEnabled()
                && all.stream()
                        .filter(agent -> agent.stampAuthentic && agent.stamp.epoch() > epoch)
                        .filter(agent -> member == null || agent.member.equals(member))
                        .anyMatch(
                                agent -> all.stream().noneMatch(other -> other.hasAuthenticReleaseAfter(agent.stamp)));
    }

    /** True if the log has recorded this secret for the group, so that the stamps of honest members can be verified. */
    private boolean isSecretKnown(Group group) {
        return !authenticator.secretId().isEmpty()
                && authenticator.secretId().equals(group.history().stamps().secretId());
    }

    /**
     * True if the log has another secret for the group, and no member can have a stamp from it that is still unknown.
     */
    public boolean allHaveNewSecret(Group group) {
        return !authenticator.secretId().isEmpty()
                && !isSecretKnown(group)
                && group.members().keySet().stream().allMatch(member -> provesEpochAbove(0, member));
    }

    /** True if the member has an authentic stamp that is missing from the log: it may have joined after the backup. */
    public boolean hasJoinedSince(Group group, String member) {
        return agents.values().stream()
                .anyMatch(agent -> agent.member.equals(member) && agent.stampAuthentic && !group.issued(agent.stamp));
    }

    /** Discards what the agents of this member have reported. */
    public void forget(String member) {
        agents.remove(member);
    }

    private static SortedSet<String> membersOf(Stream<AgentStamp> agentStamps) {
        return agentStamps.map(agent -> agent.member).collect(Collectors.toCollection(TreeSet::new));
    }

    /**
     * An unverified stamp may be forged, or come from masters with another secret or none. To ignore an honest one
     * could leave two writers, and to count a forged one lets a replica have the primary fenced. So a member's stamp is
     * ignored only if the log is confirmed and has this secret, and it is the only such stamp and not the primary's.
     */
    private List<AgentStamp> agentsAheadOfLog(Group group) {
        List<AgentStamp> ahead = new ArrayList<>();
        agents.forEach(agent -> {
            if (agent.isAheadOf(group)) {
                ahead.add(agent);
            }
        });
        if (ahead.isEmpty()) {
            return ahead;
        }
        boolean secretKnown = isSecretKnown(group);
        ahead.removeIf(
                agent -> (confirmed || secretKnown) && !agent.isAuthentic(group) && !group.isAccepted(agent.member));
        SortedSet<String> unverified = membersOf(ahead.stream().filter(agent -> !agent.isAuthentic(group)));
        if (confirmed && secretKnown && unverified.size() == 1 && !unverified.contains(group.primary())) {
            ahead.removeIf(agent -> !agent.isAuthentic(group));
        }
        return ahead;
    }

    private static SortedMap<String, EpochStamp> byMember(
            List<AgentStamp> agentStamps, Function<AgentStamp, EpochStamp> stampOf) {
        TreeMap<String, EpochStamp> stamps = new TreeMap<>();
        agentStamps.forEach(agent -> stamps.merge(agent.member, stampOf.apply(agent), (a, b) -> b.isAfter(a) ? b : a));
        return stamps;
    }

    /**
     * True if the masters must make no decisions for the group, because its log is outdated or not known to be current.
     */
    public boolean blocksDecisions(@Nullable Group group) {
        return group != null && (!isConfirmed(group) || !agentsAheadOfLog(group).isEmpty());
    }

    /** The newest of some stamps; {@link EpochStamp#NONE} if there are none. */
    public static EpochStamp newest(SortedMap<String, EpochStamp> stamps) {
        return stamps.values().stream().reduce(EpochStamp.NONE, (a, b) -> b.isAfter(a) ? b : a);
    }
}
