package org.haarbiter.master.core.rules;

import java.util.List;
import java.util.stream.Collectors;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.HighWaterMarks;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries.MemberAway;
import org.haarbiter.master.core.state.MemberEntries.MemberJoined;
import org.haarbiter.master.core.state.MemberEntries.RebuildStarted;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.words.Position;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/** The rules that decide which members count as followers. */
final class Membership {

    static Verdict leaving(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        String unproved = null;
        for (Member follower : group.followers()) {
            Heard gone = view.heardOf(follower.name());
            // Said after it had heard of this leader: an earlier one may have let its next process follow already.
            if (gone == null
                    || !view.in(ServerState.DEAD, follower.name())
                    || !view.saidToThisLeader(gone)
                    || Holders.mayBeClone(view, gone)) {
                continue;
            }
            // Others that have ended hold nothing more than those that are left.
            List<Member> others = group.followers().stream()
                    .filter(m -> !view.in(ServerState.DEAD, m.name()))
                    .toList();
            // Compared with a look at the primary after the death, when the dead one's connection was gone and
            // its last acknowledgements had come: what it acknowledged is part of that.
            boolean held = primary != null
                    && view.lookedAfter(gone.since().stateNanos(), primary)
                    && (group.durability() != Durability.LOSSLESS
                            || primary.sighting().acknowledgers() <= others.size())
                    && view.in(ServerState.RUNNING, group.primary())
                    && primary.sighting().openEpoch() == group.epoch()
                    && !others.isEmpty()
                    && others.stream().allMatch(m -> {
                        Heard heard = view.heardOf(m.name());
                        return heard != null
                                && view.in(ServerState.RUNNING, m.name())
                                && view.lookedAfter(gone.since().stateNanos(), heard)
                                && heard.sighting().receiving()
                                && heard.received().covers(primary.received());
                    });
            if (held) {
                return new Act(
                        new MemberAway(
                                group.name(),
                                group.epoch(),
                                follower.name(),
                                gone.sighting().detail(),
                                view.wallMillis()),
                        follower.name() + " has ended, and the others hold everything");
            }
            unproved = follower.name();
        }
        Act stranded = stranded(view);
        if (stranded != null) {
            return stranded;
        }
        Act retired = retired(view);
        if (retired != null) {
            return retired;
        }
        if (unproved != null) {
            return new Pass(unproved + " has ended, and it isn't proved yet that the others hold everything");
        }
        return new Pass(group.followers().stream()
                .map(Member::name)
                .filter(group::outOfService)
                .findFirst()
                .map(name -> name + " is to be out of service, and it isn't known yet that it is cut off and the others"
                        + " hold everything")
                .orElse("no follower has ended"));
    }

    /**
     * Marks a follower as away if it doesn't receive, and lacks what the primary purged before the follower was probed. Such a follower
     * can't attach any more, so its position and its acknowledgements are final. It must be rebuilt, and a member that counts as a
     * follower is never rebuilt.
     */
    private static @Nullable Act stranded(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        if (primary == null
                || !view.in(ServerState.RUNNING, group.primary())
                || !view.saidToThisLeader(primary)
                || primary.sighting().openEpoch() != group.epoch()) {
            return null;
        }
        for (Member follower : group.followers()) {
            String name = follower.name();
            Heard last = view.heardOf(name);
            if (last == null
                    || !view.in(ServerState.RUNNING, name)
                    || last.sighting().receiving()
                    || !last.lacksPurgedOf(primary)
                    || !view.lookedAfter(primary.since().purgedNanos(), last)
                    || !primary.received().covers(last.received())) {
                continue;
            }
            // Where nobody else follows, the primary alone has everything with and without it.
            boolean only = group.followers().size() == 1 && primary.sighting().acknowledgers() <= 0;
            if (only || othersHold(view, name, last)) {
                String cause = name + " " + group.mustBeRebuilt(name);
                return new Act(new MemberAway(group.name(), group.epoch(), name, cause, view.wallMillis()), cause);
            }
        }
        return null;
    }

    /** True if all other live followers hold what this follower can have acknowledged, and the primary no longer counts it. */
    private static boolean othersHold(View view, String name, Heard last) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        List<Member> others = group.followers().stream()
                .filter(m -> !m.name().equals(name) && !view.in(ServerState.DEAD, m.name()))
                .toList();
        HighWaterMarks.Mark mark = last.missedMark();
        return primary != null
                && !Holders.mayBeClone(view, last)
                // Or a proof would miss it: it isn't gone before the primary says so.
                && (group.durability() != Durability.LOSSLESS
                        || primary.sighting().acknowledgers() <= others.size())
                && !others.isEmpty()
                && others.stream().allMatch(m -> {
                    Heard heard = view.heardOf(m.name());
                    return heard != null
                            && view.in(ServerState.RUNNING, m.name())
                            && view.saidToThisLeader(heard)
                            && heard.sighting().historyComplete()
                            && (!last.unverified() || heard.received().covers(group.promised(primary.received())))
                            && (mark == null || heard.received().covers(group.promised(mark.received())))
                            && heard.received().covers(group.promised(last.received()));
                });
    }

    /** Marks a follower as away if it is out of service, alive and cut off. Its position is final, and includes all that it acknowledged. */
    private static @Nullable Act retired(View view) {
        Group group = view.adopted();
        for (Member follower : group.followers()) {
            String name = follower.name();
            Heard last = view.heardOf(name);
            if (last == null
                    || !group.outOfService(name)
                    || !view.in(ServerState.RUNNING, name)
                    // It has obeyed since the order was given: before it may have been sealed for another reason.
                    || !view.lookedAfter(
                            Math.max(
                                    view.remembered().ordersSinceNanos(),
                                    view.leadership().leaderSinceNanos()),
                            last)
                    || last.sighting().fencedEpoch() != group.epoch()
                    || last.sighting().sealedEpoch() != group.epoch()
                    || last.sighting().receiving()) {
                continue;
            }
            if (othersHold(view, name, last)) {
                return new Act(
                        new MemberAway(group.name(), group.epoch(), name, "it is out of service", view.wallMillis()),
                        name + " is out of service and cut off, and the others hold everything");
            }
        }
        return null;
    }

    static Verdict joining(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        if (primary == null
                || primary.sighting().openEpoch() != group.epoch()
                || !view.in(ServerState.RUNNING, group.primary())) {
            return new Pass(group.primary() + " isn't known to be open");
        }
        // Opening may have taken from it what it had received and couldn't apply.
        if (!primary.applied().covers(primary.received())
                && !view.lookedAfter(primary.since().openedNanos(), primary)) {
            return new Pass("it isn't known yet what " + group.primary() + " holds since it opened");
        }
        Act changed = changedSettings(view);
        if (changed != null) {
            return changed;
        }
        String waiting = "";
        for (Heard heard : view.heard().values()) {
            Sighting s = heard.sighting();
            Member known = group.members().get(s.member());
            boolean outside = known == null || known.standing() == Standing.AWAY;
            if (!outside
                    || s.member().equals(group.primary())
                    || !view.in(ServerState.RUNNING, s.member())
                    || s.writable()
                    || s.positionKind() != group.positionKind()) {
                continue;
            }
            if (group.outOfService(s.member())) {
                waiting = s.member() + " is out of service (hactl unfence " + group.name() + " " + s.member()
                        + " --reason ... ends it)";
                continue;
            }
            Problem unsupported = s.fitness().unsupportedMode();
            if (unsupported != null) {
                waiting = s.member() + " cannot be managed: " + unsupported.text();
                continue;
            }
            if (Holders.mayBeClone(view, heard)) {
                waiting = s.member() + " reports from " + s.address()
                        + " and may be a clone: stop it, or confirm its new address";
                continue;
            }
            String resting = resting(view, s.member());
            if (resting != null) {
                waiting = resting;
                continue;
            }
            if (s.rebuilding()) {
                waiting = s.member() + "'s data isn't whole: "
                        + s.problems().stream().map(Problem::text).collect(Collectors.joining(" "));
                continue;
            }
            if (known != null && known.donor() != null && !knowsOfItsRebuild(view, known, heard, primary)) {
                waiting = s.member() + " is to be rebuilt";
                continue;
            }
            // Nothing was asked of it: what it follows is the primary, or nobody.
            boolean stranger = known == null
                    && !group.history().past().removed().contains(s.member())
                    && (s.source() == null || group.primaryMember().address().equals(s.source()));
            // Of everybody else the position is final only once it is sealed in this epoch: what an old source
            // still has may come yet, and so may commits of an old primary that wait for acknowledgements.
            if (!stranger && (s.fencedEpoch() != group.epoch() || s.sealedEpoch() != group.epoch())) {
                waiting = s.member() + " isn't fenced and sealed yet, so what it holds isn't final";
                continue;
            }
            if (!heard.beyond(primary).isEmpty() && !itsOwn(group, heard, primary)) {
                waiting = surplus(heard, primary);
                continue;
            }
            if (heard.lacksPurgedOf(primary)) {
                waiting = s.member() + " " + group.mustBeRebuilt(s.member());
                continue;
            }
            // A known member keeps its address, or a stolen agent key could change it by leaving and rejoining.
            Member member = Member.of(s, Standing.FOLLOWING).at(known == null ? s.address() : known.address());
            return new Act(
                    new MemberJoined(
                            group.name(),
                            group.epoch(),
                            member,
                            "what it holds is part of the primary's history: "
                                    + heard.received().words()
                                    + (s.surplus().isEmpty() ? "" : "; " + s.surplus()),
                            view.wallMillis()),
                    s.member() + " joins");
        }
        return new Pass(waiting.isEmpty() ? "nobody waits to join" : waiting);
    }

    /** True if the member's agent was told to rebuild the member before it last reported the state of its data. */
    private static boolean knowsOfItsRebuild(View view, Member member, Heard heard, Heard primary) {
        long toldNanos = Math.max(
                Math.max(view.remembered().ordersSinceNanos(), view.remembered().phaseSinceNanos()),
                Math.max(view.leadership().leaderSinceNanos(), primary.since().openedNanos()));
        return Goals.donorNow(view.adopted(), member, view.heard()) != null && view.lookedAfter(toldNanos, heard);
    }

    /** The reason why a member that keeps coming and going has to wait; null if it needn't. */
    private static @Nullable String resting(View view, String name) {
        Long again = view.remembered().againNanos().get(name);
        return again == null || again - view.nowNanos() <= 0
                ? null
                : name + " has come and gone too often lately: it may join again in "
                        + (1 + (again - view.nowNanos()) / 1_000_000_000) + " s (its agent's log says why it went)";
    }

    /** Updates whether a follower may be promoted, if an operator has changed the setting since the log recorded it on joining. */
    private static @Nullable Act changedSettings(View view) {
        Group group = view.adopted();
        for (Member follower : group.followers()) {
            String name = follower.name();
            Heard last = view.heardOf(name);
            if (last == null
                    || !view.in(ServerState.RUNNING, name)
                    || Holders.mayBeClone(view, last)
                    || last.sighting().electable() == follower.electable()
                    || (!follower.electable() && resting(view, name) != null)) {
                continue;
            }
            String cause = "its settings " + (follower.electable() ? "forbid" : "allow") + " its promotion now";
            return new Act(
                    new MemberJoined(
                            group.name(),
                            group.epoch(),
                            new Member(
                                    name,
                                    follower.site(),
                                    follower.address(),
                                    follower.serverId(),
                                    !follower.electable(),
                                    Standing.FOLLOWING,
                                    null),
                            cause,
                            view.wallMillis()),
                    name + ": " + cause);
        }
        return null;
    }

    /**
     * True if the member's transactions beyond the primary were written on the member while it followed. It had them before it went
     * away, and was a replica with them.
     */
    private static boolean itsOwn(Group group, Heard heard, Heard primary) {
        String name = heard.sighting().member();
        Position more = heard.received().minus(primary.received());
        return group.history().lineage().known()
                && group.members().containsKey(name)
                && !group.history().lineage().parted().contains(name)
                && heard.applied().contradicting(primary.applied()).isEmpty()
                && group.promised(more).isEmpty();
    }

    static Verdict copying(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        if (!group.positionKind().copiedByFollowing()
                || primary == null
                || primary.sighting().openEpoch() != group.epoch()
                || !view.in(ServerState.RUNNING, group.primary())) {
            return new Pass("nobody takes a copy by itself");
        }
        List<Member> donors = Goals.donors(group, view.heard());
        for (Member member : group.members().values()) {
            Heard heard = view.heardOf(member.name());
            if (member.standing() == Standing.AWAY
                    && !group.outOfService(member.name())
                    && member.donor() == null
                    && resting(view, member.name()) == null
                    && heard != null
                    && view.in(ServerState.RUNNING, member.name())
                    && heard.sighting().fencedEpoch() == group.epoch()
                    && heard.sighting().sealedEpoch() == group.epoch()
                    && !primary.received().covers(heard.received())
                    && !donors.isEmpty()) {
                String reason = surplus(heard, primary);
                return new Act(
                        new RebuildStarted(
                                group.name(),
                                group.epoch(),
                                member.name(),
                                null,
                                donors.get(0).name(),
                                "rule MEMBER_COPIES",
                                reason,
                                view.evidence(),
                                view.wallMillis()),
                        member.name() + " takes a copy: " + reason);
            }
        }
        return new Pass("nobody holds what " + group.primary() + " lacks");
    }

    static String surplus(Heard holder, Heard other) {
        return holder.sighting().member() + " holds " + holder.beyond(other).words() + ", which "
                + other.sighting().member() + " lacks";
    }
}
