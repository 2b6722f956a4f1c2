package org.haarbiter.master.core.observed;

import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.ClusterNode;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.PositionKind;
import org.haarbiter.master.core.state.ConsecutiveFailovers;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.SiteState;
import org.jspecify.annotations.Nullable;

/**
 * Everything a rule may look at. Times are the leader's monotonic nanoseconds.
 *
 * @param name the group's name
 * @param group the group as the log has it; null while it isn't adopted
 * @param fleet the parts of the log's state outside the group
 * @param switches the state of other groups' switches
 * @param reports the latest report of each member, by name
 * @param agents the agents' other statements
 * @param timestamps the times of the group's events, as far as this master saw them
 * @param leadership since when this master leads and listens
 * @param timeouts the times by which rules judge
 * @param nowNanos now
 * @param timestampMillis the wall clock, a label
 */
public record GroupSnapshot(
        String name,
        @Nullable Group group,
        FleetContext fleet,
        SwitchActivity switches,
        SortedMap<String, ReceivedReport> reports,
        AgentReports agents,
        GroupTimestamps timestamps,
        Leadership leadership,
        Timeouts timeouts,
        long nowNanos,
        long timestampMillis) {

    /** The allowance for the first writes after a switch. They take some ten milliseconds more if the servers have no processor to spare. */
    private static final long FIRST_WRITES_NANOS = Timeouts.nanos(100);

    /** The allowance for the first writes if no replica has a copy of them before the replicas are told that the primary is open. */
    private static final long FIRST_WRITES_ASYNC_NANOS = Timeouts.nanos(30);

    /**
     * The allowance for replicas to attach to the new primary after a switch, and for their agents to see that. It takes some ten
     * milliseconds.
     */
    private static final long ATTACHING_NANOS = Timeouts.nanos(200);

    /** True if no member in this site is to become a primary while there is another candidate. */
    public boolean isAvoided(String site) {
        SiteState siteState = fleet.sites().get(site);
        return siteState != null && siteState.isAvoided();
    }

    /** The pause that stops all automatic action on the group; null if there is none. */
    public @Nullable Pause pause() {
        Group current = adopted();
        if (current.maintenance().pause() != null) {
            return current.maintenance().pause();
        }
        SiteState site = fleet.sites().get(current.primaryMember().site());
        return site != null && site.pause() != null ? site.pause() : fleet.fleetPause();
    }

    /** The scope of {@link #pause}, as an argument for hactl. */
    public String pauseScope() {
        Group current = adopted();
        if (current.maintenance().pause() != null) {
            return current.name();
        }
        String site = current.primaryMember().site();
        SiteState siteState = fleet.sites().get(site);
        return siteState != null && siteState.pause() != null ? "--site " + site : "--fleet";
    }

    /** The adopted group; only for rules that have checked that it is there. */
    public Group adopted() {
        return Objects.requireNonNull(group, "the group isn't adopted");
    }

    /** The policy that the group gets when it is adopted with this kind of positions. */
    public Policy policyOnAdoption(PositionKind kind) {
        return fleet.registered() != null && fleet.registered().positionKind() == kind
                ? fleet.registered().policy()
                : timeouts.policies().of(kind);
    }

    /** The expected addresses that no agent speaks for now; empty where none is expected. */
    public SortedSet<HostPort> pendingMembers() {
        TreeSet<HostPort> pendingMembers = new TreeSet<>(
                fleet.registered() == null ? List.of() : fleet.registered().members());
        for (ReceivedReport lastReport : reports.values()) {
            if (isFresh(lastReport.report().member())) {
                pendingMembers.remove(lastReport.report().address());
            }
        }
        agents.unattached().values().forEach(report -> pendingMembers.remove(report.address()));
        return pendingMembers;
    }

    @Nullable
    public ReceivedReport reportOf(String member) {
        return reports.get(member);
    }

    /** The new addresses that reachable members of the adopted group report, and that no operator has confirmed yet; by member. */
    public SortedMap<String, HostPort> unconfirmedAddresses() {
        TreeMap<String, HostPort> addresses = new TreeMap<>();
        for (Member member : adopted().members().values()) {
            ReceivedReport lastReport = reports.get(member.name());
            if (lastReport != null && lastReport.addressDiffers(member) && isFresh(member.name())) {
                addresses.put(member.name(), lastReport.report().address());
            }
        }
        return addresses;
    }

    /** The arguments of {@code hactl member confirm-address} for a member. Several are confirmed together, since members may have swapped. */
    public String confirmScope(String member) {
        return name + (unconfirmedAddresses().size() > 1 ? "" : " " + member);
    }

    /** True if nothing has come from the member for the whole silence limit, while this master was listening. */
    public boolean isUnreachable(String member) {
        return nanosSinceHeartbeat(member) >= heartbeatTimeoutNanos(member);
    }

    /**
     * The length from which a silence of this member counts. On a crowded machine it is twice the member's recent delay, and at most
     * twice the usual time.
     */
    public long heartbeatTimeoutNanos(String member) {
        long defaultNanos = Timeouts.nanos(timeouts.heartbeatTimeoutMillis());
        return Math.max(
                defaultNanos, 2 * Math.min(defaultNanos, agents.maxGapNanos().getOrDefault(member, 0L)));
    }

    public long nanosSinceHeartbeat(String member) {
        return nanosSinceHeartbeat(
                reports.get(member),
                Math.max(leadership.leaderSinceNanos(), leadership.listeningSinceNanos()),
                nowNanos);
    }

    /** How long nothing has come from a member, while this master was listening. */
    public static long nanosSinceHeartbeat(
            @Nullable ReceivedReport lastReport, long listeningSinceNanos, long nowNanos) {
        return nowNanos
                - (lastReport == null ? listeningSinceNanos : Math.max(listeningSinceNanos, lastReport.arrivedNanos()));
    }

    /** True if the member was heard recently enough to be believed. */
    public boolean isFresh(String member) {
        ReceivedReport lastReport = reports.get(member);
        return lastReport != null
                && nowNanos - lastReport.arrivedNanos() < Timeouts.nanos(timeouts.heartbeatTimeoutMillis());
    }

    /** True if the report comes from a probe of the server that began after this moment, as this leader's answers prove. */
    public boolean probedAfter(long nanos, ReceivedReport lastReport) {
        return reportedInCurrentTerm(lastReport) && lastReport.probedNanos() >= nanos;
    }

    /** True if the member is fresh and in this state. */
    public boolean isInState(ServerState state, String member) {
        ReceivedReport lastReport = reports.get(member);
        return lastReport != null && isFresh(member) && lastReport.report().state() == state;
    }

    /** When the newest lease the member can have has surely run out, on this master's clock. */
    public long leaseEndNanos(String member) {
        Long grantedNanos = timestamps.leaseGrantedNanos().get(member);
        long lastGrantNanos = grantedNanos == null
                ? leadership.leaderSinceNanos()
                : Math.max(grantedNanos, leadership.leaderSinceNanos());
        return lastGrantNanos + timeouts.leaseWaitNanos();
    }

    public boolean leaseExpired(String member) {
        return nowNanos >= leaseEndNanos(member);
    }

    /**
     * The time by which a member whose lease runs out has surely been closed. Its agent takes longer if commits wait for
     * acknowledgements, according to the newest goal that it can have accepted.
     */
    public long fencedByNanos(String member) {
        long end = leaseEndNanos(member);
        return timestamps.semiSyncUntilNanos() == Long.MIN_VALUE
                ? end
                : Math.max(
                        end,
                        Math.min(end, timestamps.semiSyncUntilNanos() + timeouts.leaseWaitNanos())
                                + timeouts.fenceWaitNanos());
    }

    /**
     * True if the end of its lease doesn't close the member. A cluster is closed by the agent beside its elected node. While that agent
     * isn't known to have done so, other nodes that are at work may elect another node.
     */
    public boolean mayOutliveLease(String member) {
        ReceivedReport lastReport = reports.get(member);
        ClusterNode node = lastReport == null ? null : lastReport.report().node();
        boolean fenced = lastReport != null
                && node != null
                && node.elected()
                && isFresh(member)
                && !lastReport.report().writable();
        return agents.activeClusters().contains(member) && !fenced;
    }

    /**
     * True if the previous epoch's primary has no lease from its peers left, and will get none. That primary must ask all its peers, and
     * one of them knows the present epoch for good and keeps no promise any more.
     */
    boolean peerLeaseExpired() {
        Group current = adopted();
        return current.peers().isEmpty()
                || current.peers().stream().anyMatch(peer -> {
                    ReceivedReport lastReport = reports.get(peer);
                    return lastReport != null
                            && lastReport.report().peerLeaseStatus().persistedEpoch() >= current.epoch()
                            && !lastReport.report().peerLeaseStatus().leaseGranted();
                });
    }

    /** True if the member's agent has an address at which a primary's agent can ask it. */
    public boolean acceptsPeerRequests(String member) {
        ReceivedReport lastReport = reports.get(member);
        return lastReport != null && lastReport.report().peerLeaseStatus().agent() != null;
    }

    /** True if the member's lease has run out, and its agent has had the time to close it. */
    public boolean fenceDeadlinePassed(String member) {
        return nowNanos >= fencedByNanos(member);
    }

    /**
     * A peer that lately granted a lease to the agent of a writing primary. Null if no peer was asked, or if a peer that is heard says
     * that it wasn't: a primary asks them all.
     */
    @Nullable
    public String leaseGrantingPeer() {
        String grantor = null;
        for (String peer : adopted().peers()) {
            ReceivedReport lastReport = reports.get(peer);
            if (lastReport == null
                    || !isFresh(peer)
                    || lastReport.report().acceptedEpoch() != adopted().epoch()) {
                continue;
            }
            long requestedMillisAgo = lastReport.report().peerLeaseStatus().lastRequestMillis();
            if (requestedMillisAgo < 0
                    || requestedMillisAgo + reportAgeMillis(lastReport) >= timeouts.heartbeatTimeoutMillis()) {
                return null;
            }
            grantor = peer;
        }
        return grantor;
    }

    /**
     * The reason why a bounded group's policy forbids this candidate's automatic promotion, namely what it may lack; null if the policy
     * allows it.
     */
    public @Nullable String lagLimitViolation(ReceivedReport candidate) {
        Policy policy = adopted().policy();
        Position newest = agents.history().newest();
        String member = candidate.report().member();
        if (newest == null) {
            return "it isn't known what " + member + " lacks: this master has heard of no primary that was open";
        }
        long caughtUpNanos = agents.history().caughtUpNanos(candidate.received());
        if (policy.maxLagMillis() > 0
                && (caughtUpNanos == Long.MIN_VALUE
                        || lastPossibleWriteNanos() - caughtUpNanos > Timeouts.nanos(policy.maxLagMillis()))) {
            return member
                    + (caughtUpNanos == Long.MIN_VALUE
                            ? " was never heard to hold all that the primary had"
                            : " may lack what was written in the last "
                                    + (lastPossibleWriteNanos() - caughtUpNanos) / 1_000_000 + " ms")
                    + " (the limit is " + policy.maxLagMillis() + " ms)";
        }
        long missing = newest.countAheadOf(candidate.received());
        return policy.maxLagTransactions() > 0 && missing > policy.maxLagTransactions()
                ? member + " lacks " + missing + " " + adopted().positionKind().unit()
                        + " that the primary was heard to have (the limit is " + policy.maxLagTransactions() + ")"
                : null;
    }

    /**
     * The time since which the old primary of a switch surely takes no writes: it has ended, is fenced, or has no lease left. Only for a
     * switch for which {@code CandidateSelector} has found this to be sure.
     */
    long fencedSinceNanos() {
        String primary = adopted().primary();
        ReceivedReport lastReport = reports.get(primary);
        boolean fenced = lastReport != null
                && !lastReport.report().writable()
                && (primaryExited()
                        || lastReport.report().fencedEpoch() == adopted().epoch());
        return lastReport != null && fenced ? lastReport.since().fencedNanos() : leaseEndNanos(primary);
    }

    /**
     * True if the member is known to have heard the end of its stream at a time when the primary no longer wrote.
     *
     * @param candidate a member of a group whose positions are those of a stream
     */
    public boolean knowsEndOfStream(ReceivedReport candidate) {
        long lastSeenMillis = candidate.report().sourceLastSeenMillis();
        return lastSeenMillis >= 0 && candidate.arrivedNanos() - Timeouts.nanos(lastSeenMillis) > fencedSinceNanos();
    }

    /**
     * True if the primary's agent closes the primary when no lease is left. A primary that was open before the group's adoption goes on
     * until its agent has heard of the adoption.
     */
    private boolean leaseEnforced() {
        ReceivedReport lastReport = reportOf(adopted().primary());
        return adopted().history().membership().leaseEverGranted()
                || (lastReport != null
                        && lastReport.report().acceptedEpoch()
                                >= adopted().history().membership().firstEpoch());
    }

    /**
     * The reason why a recently adopted group can't have another primary yet; null if it can. If commits wait, a proof by
     * acknowledgements needs no lease that runs out. Without that proof an operator would be asked to accept a loss, not two writers.
     */
    @Nullable
    public String unleasedWriter() {
        return isUnreachable(adopted().primary()) ? neverLeasedReason() : null;
    }

    /** The reason why a recently adopted group can't have another primary yet, for use before the primary is known to be silent. */
    @Nullable
    public String neverLeasedReason() {
        Group current = adopted();
        boolean provable = current.isLosslessByAcks() && current.requiredAcks() > 0;
        return !leaseEnforced() && !provable
                ? current.primary() + " was adopted and hasn't been heard of since: it may be taking writes"
                        + " without a permission that could run out"
                : null;
    }

    /** True if the primary has no lease left, and its agent has had the time to close it. */
    public boolean fencedByLeaseExpiry() {
        String primary = adopted().primary();
        return leaseEnforced() && fenceDeadlinePassed(primary) && peerLeaseExpired() && !mayOutliveLease(primary);
    }

    /** How long the last part of a switch has stalled: the time in which the candidate has neither opened nor applied anything, in ns. */
    public long stalledNanos() {
        ReceivedReport candidate = reportOf(adopted().primary());
        return candidate == null
                ? 0
                : nowNanos
                        - Math.max(
                                timestamps.phaseSinceNanos(), candidate.since().appliedNanos());
    }

    /** Until when the primary may have been taking writes, or may still, without having been heard of. */
    private long lastPossibleWriteNanos() {
        String primary = adopted().primary();
        ReceivedReport lastReport = reports.get(primary);
        if (lastReport != null && primaryExited()) {
            return lastReport.since().stateNanos();
        }
        if (lastReport != null && isFresh(primary)) {
            // One that was restarted has come up closed: what it is heard of since tells of no newer write.
            return primaryRestarted() && !lastReport.report().writable()
                    ? lastReport.since().fencedNanos()
                    : lastReport.arrivedNanos();
        }
        // Its peers may have let it go on after that.
        return adopted().peers().isEmpty() ? leaseEndNanos(primary) : Math.max(nowNanos, leaseEndNanos(primary));
    }

    /** How long the group still waits before it fails over by itself again, in ms; 0 where it needn't. */
    public long cooldownRemainingMillis() {
        ConsecutiveFailovers streak = adopted().history().consecutiveFailovers();
        long cooldownMillis = timeouts.cooldown().durationMillis(streak.count());
        // By two clocks: one that was set back would prolong it, and a master that was started since knows no other.
        long remaining = Math.min(
                streak.lastAtMillis() + cooldownMillis - timestampMillis, cooldownMillis - phaseNanos() / 1_000_000);
        return Math.max(0, remaining);
    }

    /** The number that an automatic failover would have in its row of failovers. */
    public int nextFailoverCount() {
        ConsecutiveFailovers streak = adopted().history().consecutiveFailovers();
        boolean streakExpired =
                timestampMillis - streak.lastAtMillis() > timeouts.cooldown().resetAfterMillis();
        return streakExpired ? 1 : streak.count() + 1;
    }

    /** Followers that are heard of, answer, and could be sealed now. */
    public List<Member> reachableReplicas() {
        return adopted().replicas().stream()
                .filter(m -> isInState(ServerState.RUNNING, m.name()))
                .toList();
    }

    /** True if the process that may open as the group's primary has ended. */
    public boolean primaryExited() {
        ReceivedReport primary = reports.get(adopted().primary());
        return primary != null
                && primary.report().state() == ServerState.DEAD
                && (reportedInCurrentTerm(primary)
                        // The very process that may open; of a cluster the name lives on.
                        || (primary.report().node() == null
                                && primary.report().instance().equals(adopted().primaryInstance())));
    }

    /** True if the primary's process differs from the process that may open. */
    public boolean primaryRestarted() {
        ReceivedReport primary = reports.get(adopted().primary());
        return primary != null
                && reportedInCurrentTerm(primary)
                && !primary.report().instance().isEmpty()
                && !primary.report().instance().equals(adopted().primaryInstance());
    }

    /**
     * True if the report was made to this leader. An earlier report may describe a server that an earlier leader has made primary since,
     * after a restart that this master missed.
     */
    public boolean reportedInCurrentTerm(ReceivedReport lastReport) {
        return lastReport.report().acceptedTerm() == leadership.term();
    }

    public long phaseNanos() {
        return nowNanos - timestamps.phaseSinceNanos();
    }

    /** The time since which the primary reports being open under the group's epoch; {@link Long#MAX_VALUE} while it doesn't. */
    public long writableSinceNanos() {
        ReceivedReport primary = reportOf(adopted().primary());
        return primary == null
                ? Long.MAX_VALUE
                : primary.writableSinceNanos(adopted().epoch());
    }

    /**
     * The time until which clients of a newly opened primary may still wait for their first writes. It is {@link Long#MIN_VALUE} if the
     * group was only adopted, or other groups wait for the end of this switch.
     */
    public long firstWritesDeadlineNanos() {
        boolean asynchronous = adopted().positionKind().maxRequiredAcks() == 0;
        return switches.queued() > 0 || adopted().isAtFirstEpoch()
                ? Long.MIN_VALUE
                : writableSinceNanos() + (asynchronous ? FIRST_WRITES_ASYNC_NANOS : FIRST_WRITES_NANOS);
    }

    /**
     * True if the phase is so new that replicas may still be attaching to the new primary, whose first commits wait for them. Entries
     * that no write waits for are held back meanwhile: each takes processor time from opening the group again.
     */
    public boolean replicasAttaching() {
        return phaseNanos() < ATTACHING_NANOS;
    }

    /** Whether a member's server came into its state so lately that a switch may be about to begin. */
    public boolean stateJustChanged(ReceivedReport member) {
        return nowNanos - member.since().stateNanos() < ATTACHING_NANOS;
    }

    /** The evidence for the switch log, one line for each member. */
    public SortedMap<String, String> evidence() {
        TreeMap<String, String> evidence = new TreeMap<>();
        reports.forEach((member, lastReport) -> evidence.put("reported_" + member, describe(member, lastReport)));
        return evidence;
    }

    public String describe(String member, ReceivedReport lastReport) {
        var report = lastReport.report();
        return report.state().name().toLowerCase(java.util.Locale.ROOT)
                + (report.detail().isEmpty() ? "" : " (" + report.detail() + ")")
                + ", heard " + reportAgeMillis(lastReport) + " ms ago"
                + (report.writable() ? ", writable" : "")
                + (report.receiving() ? ", receiving" : "")
                + ", holds "
                + (lastReport.received().isEmpty()
                        ? "nothing"
                        : lastReport.received().abbreviated());
    }

    private long reportAgeMillis(ReceivedReport lastReport) {
        return (nowNanos - lastReport.arrivedNanos()) / 1_000_000;
    }
}
