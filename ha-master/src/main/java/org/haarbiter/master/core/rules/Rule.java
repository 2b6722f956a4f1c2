package org.haarbiter.master.core.rules;

import java.util.function.Function;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.Verdict.Skip;
import org.jspecify.annotations.Nullable;

/** The leader's rules for a group, as an ordered table. Evaluation stops at the first rule that fires or blocks. */
public enum Rule {
    ADOPT(
            "A group is adopted once every expected member is heard of, one follows nobody, all others follow it, and nothing speaks against it.",
            AdoptionRule::check),
    LOG_OUTDATED(
            "Nothing is decided while an agent knows a decision that the log lacks, or too few agents have reported to tell; the group is adopted again once its members prove which is the primary.",
            LogRecovery::check),
    UNMANAGED_ACKS(
            "When a semi-sync client outside the group may acknowledge commits, the log records it; no failover is lossless until that client has left and the replicas have caught up.",
            UnmanagedAcksRule::check),
    COMPLETE(
            "A switch is complete when the new primary says that it opened writes under the switch's epoch.",
            PromotionRules::checkComplete),
    CANDIDATE_LOST(
            "A candidate that dies, hangs or falls silent before it has opened is given up for another; so is one that gets nowhere, where another could open at once.",
            PromotionRules::checkCandidateLost),
    PREPARE(
            "Before a planned switch the candidate catches up and another replica goes over to it; then the primary is drained.",
            CatchUpRules::check),
    DRAIN_LOST(
            "A planned switch becomes an unplanned one when the old primary is lost while it is drained.",
            DrainRules::checkPrimaryLost),
    SELECT_SWITCHOVER_CANDIDATE(
            "In a planned switch the candidate is chosen once it holds everything that the drained primary has.",
            DrainRules::selectCandidate),
    ABORT_SWITCHOVER(
            "A planned switch whose primary can't be drained, or whose candidate doesn't catch up in time, is given up.",
            DrainRules::checkAbort),
    SELECT_FAILOVER_CANDIDATE(
            "After a failure the candidate is chosen when it is proved that the old primary can't write and nothing is lost.",
            CandidateSelector::check),
    DNS_PUBLISHED(
            "The DNS part of a switch is complete when every authoritative server shows the new epoch.",
            DnsRules::checkPublished),
    TRAFFIC_CLASS_REMOVED(
            "A traffic class that was removed is forgotten once no DNS server shows its name any more.",
            DnsRules::checkClassRemoved),
    ACKS_DRIFTED(
            "Where somebody else made commits wait for fewer acknowledgements, the log says so before they wait again.",
            SemiSyncRules::checkDrift),
    PAUSE_EXPIRED("A pause that was set for a while ends by itself.", PauseRules::checkPauseExpired),
    DOWNTIME_EXPIRED("A member's maintenance ends by itself once its time is over.", PauseRules::checkDowntimeExpired),
    DRILL(
            "In a drill that kills the primary's server the rules for lost primaries do the rest; one that hits nothing ends.",
            DrillRule::check),
    RESTARTED_WHILE_PAUSED(
            "A primary that is restarted while its group is paused opens again. If it has lost writes, a replica that has them is promoted.",
            PauseRules::checkRestartWhilePaused),
    PAUSED("A pause stops everything automatic; commands still work.", PauseRules::check),
    PRIMARY_DEAD("When the primary's process has ended, a replica takes over.", PrimaryFailureRules::checkDead),
    PRIMARY_RESTARTED(
            "A primary that was restarted comes up fenced; it opens again, or a replica does, under a new epoch.",
            PrimaryFailureRules::checkRestarted),
    PRIMARY_HUNG(
            "When the primary's process lives but answers nothing, it is killed and a replica takes over.",
            PrimaryFailureRules::checkHung),
    PRIMARY_RESET(
            "When the log of a MySQL or MariaDB primary was reset, a replica takes over, which has everything from before; later writes may be lost, and the old primary must be rebuilt.",
            PrimaryFailureRules::checkReset),
    PRIMARY_UNREACHABLE(
            "When neither the masters nor its replicas hear of the primary any more, a replica takes over.",
            PrimaryUnreachableRule::check),
    PRIMARY_ISOLATED(
            "When commits wait because no replica can connect to the primary, a replica takes over, provided that the failover is lossless and another replica can acknowledge.",
            IsolatedPrimaryRule::check),
    SWITCH_SCHEDULED(
            "A planned switch that a person has scheduled is made when its time has come, or given up where it can't be made within ten minutes of it.",
            SwitchoverInitiator::checkScheduled),
    DECREASE_ACKS("Before commits may wait for fewer acknowledgements, the log says so.", SemiSyncRules::checkDecrease),
    SYNC_REPLICAS_LOST(
            "When too few are left to acknowledge, commits wait for fewer; for none only where the group's policy says so.",
            SemiSyncRules::check),
    MEMBER_OUT_OF_SYNC(
            "A replica whose server has ended, that lacks what the primary has purged, or that a person has taken out of service, stops counting, once all others hold everything it can have acknowledged.",
            MembershipRules::checkOutOfSync),
    MEMBER_JOINS(
            "A fenced member whose history is part of the primary's follows it. One that comes and goes without end waits for up to 20 s each time.",
            MembershipRules::checkJoin),
    MEMBER_RESYNC(
            "A fenced Redis member that holds what the primary lacks has it saved, and takes a copy of the data.",
            MembershipRules::checkResync),
    UPDATE_LEASE_PEERS(
            "Whoever may be promoted must permit a primary to go on without masters; the log says so before it counts.",
            PeerLeaseRule::check),
    INCREASE_ACKS(
            "Once commits wait for more acknowledgements, the log says so, and proofs may count on it.",
            SemiSyncRules::checkIncrease),
    EVACUATE(
            "A group whose primary is in an evacuated site is switched over to a member elsewhere, as planned.",
            EvacuationRules::checkEvacuate),
    FAILBACK(
            "A group that left an evacuated site is switched back, as planned, once a person wants it back.",
            EvacuationRules::checkFailback);

    private final String description;

    /** A stateless static function. */
    @SuppressWarnings("ImmutableEnumChecker")
    private final Function<GroupSnapshot, Verdict> check;

    Rule(String description, Function<GroupSnapshot, Verdict> check) {
        this.description = description;
        this.check = check;
    }

    /** The rule's description, for operators. */
    public String description() {
        return description;
    }

    /** The rule's verdict, a pure function of the snapshot. Every rule but {@link #ADOPT} needs an adopted group. */
    public Verdict check(GroupSnapshot snapshot) {
        return check.apply(snapshot);
    }

    /** The first verdict that fires or blocks; null if every rule is skipped. */
    public static @Nullable Verdict decide(GroupSnapshot snapshot) {
        for (Rule rule : values()) {
            Verdict verdict = rule.check(snapshot);
            if (!(verdict instanceof Skip)) {
                return verdict;
            }
            if (snapshot.group() == null) {
                return null;
            }
        }
        return null;
    }

    /** The actor name in the audit log. */
    String actor() {
        return "rule " + name();
    }
}
