package org.haarbiter.master.core.rules;

import java.util.function.Function;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.jspecify.annotations.Nullable;

/**
 * The leader's rules for a group, as an ordered table. The first rule that acts or holds ends the search. Each sentence says what
 * its rule does.
 */
public enum Rule {
    ADOPT(
            "A group is adopted once every expected member is heard of, one follows nobody, all others follow it, and nothing speaks against it.",
            Adoption::check),
    LOG_OUTDATED(
            "Nothing is decided while an agent knows a decision that the log lacks, or too few agents have reported to tell; the group is adopted again once its members prove which is the primary.",
            LogRecovery::check),
    UNMANAGED_ACKS(
            "When a semi-sync client outside the group may acknowledge commits, the log records it; no failover is lossless until that client has left and the replicas have caught up.",
            UnmanagedAcksRule::check),
    COMPLETE(
            "A switch is complete when the new primary says that it opened writes under the switch's epoch.",
            Promoted::complete),
    CANDIDATE_LOST(
            "A candidate that dies, hangs or falls silent before it has opened is given up for another; so is one that gets nowhere, where another could open at once.",
            Promoted::lost),
    PREPARE(
            "Before a planned switch the candidate catches up and another replica goes over to it; then the primary is drained.",
            Preparation::check),
    DRAIN_LOST(
            "A planned switch becomes an unplanned one when the old primary is lost while it is drained.",
            Drained::lost),
    CHOOSE_DRAINED(
            "In a planned switch the candidate is chosen once it holds everything that the drained primary has.",
            Drained::choose),
    ABANDON(
            "A planned switch whose primary can't be drained, or whose candidate doesn't catch up in time, is given up.",
            Drained::abandon),
    CHOOSE_SEALED(
            "After a failure the candidate is chosen when it is proved that the old primary can't write and nothing is lost.",
            Choice::check),
    NAMES_PUBLISHED(
            "The DNS part of a switch is complete when every authoritative server shows the new epoch.",
            Published::switched),
    CLASS_GONE(
            "A traffic class that was removed is forgotten once no DNS server shows its name any more.",
            Published::classGone),
    ACKNOWLEDGERS_DRIFTED(
            "Where somebody else made commits wait for fewer acknowledgements, the log says so before they wait again.",
            Acknowledging::drifted),
    PAUSE_OVER("A pause that was set for a while ends by itself.", Paused::over),
    DOWNTIME_OVER("A member's maintenance ends by itself once its time is over.", Paused::downtimeOver),
    DRILL(
            "In a drill that kills the primary's server the rules for lost primaries do the rest; one that hits nothing ends.",
            Drilled::check),
    REOPEN_PAUSED(
            "A primary that is restarted while its group is paused opens again. If it has lost writes, a replica that has them is promoted.",
            Paused::reopen),
    PAUSED("A pause stops everything automatic; commands still work.", Paused::check),
    PRIMARY_DEAD("When the primary's process has ended, a replica takes over.", Lost::dead),
    PRIMARY_RESTARTED(
            "A primary that was restarted comes up fenced; it opens again, or a replica does, under a new epoch.",
            Lost::restarted),
    PRIMARY_HUNG(
            "When the primary's process lives but answers nothing, it is killed and a replica takes over.", Lost::hung),
    PRIMARY_RESET(
            "When the log of a MySQL or MariaDB primary was reset, a replica takes over, which has everything from before; later writes may be lost, and the old primary must be rebuilt.",
            Lost::reset),
    PRIMARY_SILENT(
            "When neither the masters nor its replicas hear of the primary any more, a replica takes over.",
            Silence::check),
    PRIMARY_ISOLATED(
            "When commits wait because no replica can connect to the primary, a replica takes over, provided that the failover is lossless and another replica can acknowledge.",
            IsolatedPrimaryRule::check),
    SWITCH_SCHEDULED(
            "A planned switch that a person has scheduled is made when its time has come, or given up where it can't be made within ten minutes of it.",
            PlannedSwitch::scheduled),
    FEWER_ACKNOWLEDGERS("Before commits may wait for fewer acknowledgements, the log says so.", Acknowledging::fewer),
    ACKNOWLEDGERS_LOST(
            "When too few are left to acknowledge, commits wait for fewer; for none only where the group's policy says so.",
            Acknowledging::check),
    MEMBER_AWAY(
            "A replica whose server has ended, that lacks what the primary has purged, or that a person has taken out of service, stops counting, once all others hold everything it can have acknowledged.",
            Membership::leaving),
    MEMBER_JOINS(
            "A fenced member whose history is part of the primary's follows it. One that comes and goes without end waits for up to 20 s each time.",
            Membership::joining),
    MEMBER_COPIES(
            "A fenced Redis member that holds what the primary lacks has it saved, and takes a copy of the data.",
            Membership::copying),
    PEERS(
            "Whoever may be promoted must permit a primary to go on without masters; the log says so before it counts.",
            Permitting::check),
    MORE_ACKNOWLEDGERS(
            "Once commits wait for more acknowledgements, the log says so, and proofs may count on it.",
            Acknowledging::more),
    EVACUATE(
            "A group whose primary is in an evacuated site is switched over to a member elsewhere, as planned.",
            Relocation::away),
    RETURN(
            "A group that left an evacuated site is switched back, as planned, once a person wants it back.",
            Relocation::back);

    private final String sentence;

    /** A static function without state of its own. */
    @SuppressWarnings("ImmutableEnumChecker")
    private final Function<View, Verdict> check;

    Rule(String sentence, Function<View, Verdict> check) {
        this.sentence = sentence;
        this.check = check;
    }

    /** The rule's description, for operators. */
    public String sentence() {
        return sentence;
    }

    /** The rule's verdict on this view. Every rule but {@link #ADOPT} needs an adopted group. Same view, same verdict. */
    public Verdict check(View view) {
        return check.apply(view);
    }

    /** The first verdict that acts or holds; null where every rule passes. */
    public static @Nullable Verdict decide(View view) {
        for (Rule rule : values()) {
            Verdict verdict = rule.check(view);
            if (!(verdict instanceof Pass)) {
                return verdict;
            }
            if (view.group() == null) {
                return null;
            }
        }
        return null;
    }

    /** The name that stands in the switch log. */
    String by() {
        return "rule " + name();
    }
}
