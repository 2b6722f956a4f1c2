package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.HighWaterMarks;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.words.Position;
import org.jspecify.annotations.Nullable;

/** Finds the members that hold every write which must not be lost, and says where that can't be proved. */
final class Holders {
    private Holders() {}

    /** Why it can't be proved that every acknowledged write is known; null where it is proved. */
    static @Nullable String gapInProof(View view, List<Heard> sealed) {
        Group group = view.adopted();
        if (group.acknowledgers() < 1) {
            return "it isn't known that commits waited for acknowledgements";
        }
        long complete = complete(view, sealed);
        if (complete < group.sealsNeeded()) {
            return complete + " of the " + group.sealsNeeded()
                    + " followers that are needed are sealed with a whole history";
        }
        String ahead = outOfSyncAndAhead(view, sealed);
        return ahead != null
                ? ahead + " is out of sync, but may have acknowledged writes that no sealed replica has"
                : UnmanagedAcksRule.gapInProof(view);
    }

    /**
     * A member that does not count as a replica, yet has more of the primary's own writes than every sealed replica; null if there is
     * none. It may have replicated under an outdated goal, for too short a time to be noticed by {@link UnmanagedAcksRule}.
     */
    private static @Nullable String outOfSyncAndAhead(View view, List<Heard> sealed) {
        Group group = view.adopted();
        if (!group.history().lineage().known()) {
            return null;
        }
        for (Member member : group.members().values()) {
            Heard heard = view.heardOf(member.name());
            if (heard == null || member.standing() != Standing.AWAY || member.donor() != null) {
                continue;
            }
            Position writes = group.acknowledged(heard.received());
            if (!group.floorPosition().covers(writes)
                    && sealed.stream().noneMatch(replica -> replica.received().covers(writes))) {
                return member.name();
            }
        }
        return null;
    }

    static long complete(View view, List<Heard> sealed) {
        return sealed.stream()
                .filter(h -> h.sighting().historyComplete() && !mayBeRestored(view, h, sealed) && !mayBeClone(view, h))
                .count();
    }

    /**
     * True if nothing but the member's own report says that its restart was not a restore. That is harmless if it, or a sealed replica, has
     * everything that the primary was last known to have.
     */
    static boolean mayBeRestored(View view, Heard heard, List<Heard> sealed) {
        if (!heard.unverified()) {
            return false;
        }
        Position last = lastPrimaryPosition(view);
        return last == null
                || (heard.isBehind(last)
                        && sealed.stream().noneMatch(other -> other.received().covers(last)));
    }

    /**
     * True if a newly started server reports from another address than the member's. The original may still be running out of the masters'
     * reach, so sealing or fencing this server proves nothing.
     */
    static boolean mayBeClone(View view, Heard heard) {
        Member member = view.adopted().members().get(heard.sighting().member());
        return member != null
                && heard.sighting().contents().unconfirmedStart()
                && !heard.sighting().address().equals(member.address());
    }

    private static @Nullable Position lastPrimaryPosition(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        Position last = primary == null
                        || restarted(group, primary)
                        || primary.received().isEmpty()
                        || primary.missedMark() != null
                ? view.said().history().newest()
                : primary.received();
        return last == null ? null : group.promised(last);
    }

    /**
     * True if a member that may have been restored must wait for the other replicas to be compared with. After {@link
     * Outage#TOGETHER_NANOS} one other member is enough. This is for groups whose commits do not wait for replicas.
     */
    static boolean awaitsComparison(View view, Heard heard) {
        if (!mayBeRestored(view, heard, List.of())) {
            return false;
        }
        Group group = view.adopted();
        List<String> back = group.members().keySet().stream()
                .filter(member -> !member.equals(heard.sighting().member()) && Stopped.cutOff(view, member) != null)
                .toList();
        boolean allReplicas = group.followers().stream()
                .map(Member::name)
                .allMatch(name -> name.equals(heard.sighting().member()) || back.contains(name));
        return !allReplicas && (back.isEmpty() || view.phaseNanos() < Outage.TOGETHER_NANOS);
    }

    /**
     * True if the primary's own report proves that it has every write that it acknowledged. A restarted server may have been restored from
     * a snapshot, which neither its agent nor a restarted master can detect. So if commits waited for replicas, these must prove it.
     */
    private static boolean trustsOwnHistory(View view, Heard primary) {
        boolean needsOthers = needsReplicasProof(view.adopted(), primary) || awaitsComparison(view, primary);
        return primary.sighting().historyComplete() && !needsOthers && !mayBeClone(view, primary);
    }

    static boolean needsReplicasProof(Group group, Heard primary) {
        return group.losslessByAcknowledgements() && group.commitsWait() && restarted(group, primary);
    }

    static boolean restarted(Group group, Heard primary) {
        return !primary.sighting().instance().equals(group.primaryInstance());
    }

    /** True if the member has or may have lost transactions that it had applied, and a member that may still have them has not reported. */
    static boolean unconfirmedAfterLoss(View view, Heard heard) {
        if (awaitsComparison(view, heard)) {
            return true;
        }
        return heard.lostAppliedTransactions()
                && !view.adopted().members().keySet().stream().allMatch(member -> {
                    Heard other = Stopped.cutOff(view, member);
                    return other != null && coversAll(view, heard.received(), List.of(other));
                });
    }

    /** True if the position has the acknowledged writes that members were seen to apply and have lost since. */
    private static boolean coversLostWrites(Group group, Position position, List<Heard> all) {
        for (Heard heard : all) {
            String name = heard.sighting().member();
            HighWaterMarks.Mark mark = heard.missedMark();
            // Crash recovery may remove a primary's commits that waited in vain. The replicas' marks have the others.
            boolean counts = name.equals(group.primary())
                    ? !group.commitsWait()
                    : group.member(name).standing() == Standing.FOLLOWING;
            if (mark != null && counts && !position.covers(group.acknowledged(mark.applied()))) {
                return false;
            }
        }
        return true;
    }

    /**
     * The old primary, if it is back, fenced, and may be the candidate: it holds all that the sealed followers have. A restart may have
     * cost it writes that it had acknowledged. Then enough followers must be sealed, since one of them acknowledged each write too.
     */
    static @Nullable Heard oldPrimary(View view, List<Heard> sealed) {
        Group group = view.adopted();
        Heard from = view.heardOf(group.primary());
        return from != null
                        && from.fenced(group.epoch())
                        && (trustsOwnHistory(view, from)
                                || (group.losslessByAcknowledgements() && gapInProof(view, sealed) == null))
                        && coversAll(view, from.received(), sealed)
                        && from.received().covers(group.floorPosition())
                ? from
                : null;
    }

    /**
     * A member that was away but may become the primary, since the abandoned candidate has written nothing that the member lacks. The
     * member that took writes last is preferred. Null if there is none. For the primary itself see {@link #oldPrimary}.
     */
    static @Nullable Heard returned(View view, List<Heard> sealed, Phase.Sealing sealing) {
        Group group = view.adopted();
        Heard given = view.heardOf(group.primary());
        // Whatever a restart took from a MySQL or MariaDB server, its position shows whether it has all that is needed.
        boolean positionsTell = group.positionKind().ofTransactions();
        List<Heard> whole = new ArrayList<>();
        for (Member member : group.members().values()) {
            Heard heard = view.heardOf(member.name());
            if (heard == null
                    || member.name().equals(group.primary())
                    || member.standing() == Standing.FOLLOWING
                    || heard.sighting().rebuilding()
                    || !heard.fenced(group.epoch())
                    || heard.sighting().sealedEpoch() != group.epoch()
                    || !(heard.sighting().historyComplete() || positionsTell)
                    || !Candidacy.mayBeAgain(view, heard, sealing)
                    || !coversAll(view, heard.received(), sealed)
                    || !heard.received().covers(group.floorPosition())) {
                continue;
            }
            boolean wroteLast = member.name().equals(group.history().lineage().opened());
            // The candidate may have opened unheard: what it wrote then is in its own history, or some follower has
            // it.
            boolean knowsAll = given != null
                    && given.fenced(group.epoch())
                    && trustsOwnHistory(view, given)
                    && heard.received().covers(group.promised(given.received()));
            if (knowsAll || (wroteLast && group.losslessByAcknowledgements() && gapInProof(view, sealed) == null)) {
                if (wroteLast) {
                    return heard;
                }
                whole.add(heard);
            }
        }
        return whole.isEmpty() ? null : Preference.best(view, whole);
    }

    /**
     * The member that holds all that any member has, and all known promised writes, once every member is back and cut off. If it can't
     * be proved that every acknowledged write is known, an operator couldn't choose better. Null if there is no such member. A member
     * whose rebuild an operator has ordered doesn't count: its data was given up with that order.
     */
    static @Nullable Heard newestOfAll(View view, Phase.Sealing sealing) {
        Group group = view.adopted();
        if (group.positionKind().copiedByFollowing()) {
            return null;
        }
        List<Heard> all = new ArrayList<>();
        for (Member member : group.members().values()) {
            if (member.donor() != null) {
                continue;
            }
            Heard heard = Stopped.cutOff(view, member.name());
            if (heard == null || heard.sighting().fitness().empty()) {
                return null;
            }
            if (mayBeClone(view, heard)) {
                return null;
            }
            all.add(heard);
        }
        List<Heard> most = covering(view, all, all);
        List<Heard> newest = (most.isEmpty() ? holdingWhatWasAcknowledged(view, all) : most)
                .stream()
                        .filter(heard -> Candidacy.mayBe(view, heard, sealing)
                                && coversLostWrites(group, heard.received(), all)
                                && heard.received().covers(group.floorPosition()))
                        .toList();
        return newest.isEmpty() ? null : Preference.best(view, newest);
    }

    /**
     * The replicas, and other members without errant transactions, that hold every write that can have been acknowledged, for histories that have parted. An old primary may hold
     * unacknowledged commits, beside what its successor wrote.
     */
    private static List<Heard> holdingWhatWasAcknowledged(View view, List<Heard> all) {
        Group group = view.adopted();
        return all.stream()
                .filter(heard -> group.member(heard.sighting().member()).standing() == Standing.FOLLOWING
                        || group.acknowledged(heard.received()).covers(heard.received()))
                .filter(heard ->
                        all.stream().allMatch(other -> heard.received().covers(group.acknowledged(other.received()))))
                .toList();
    }

    /** True if unreachable followers may hold data that a restart took from a reachable follower, which would then overwrite them. */
    static boolean mayHoldMore(Group group, List<Heard> sealed) {
        return group.positionKind().copiedByFollowing()
                && sealed.size() < group.followers().size();
    }

    /** The sealed members that hold all that the others hold. */
    static List<Heard> newest(View view, List<Heard> sealed) {
        if (!view.adopted().positionKind().copiedByFollowing()) {
            return covering(view, sealed, sealed);
        }
        List<Heard> whole = sealed.stream()
                .filter(heard -> heard.sighting().historyComplete())
                .toList();
        List<Heard> present = ofPresentHistory(view, sealed);
        List<Heard> newest = covering(view, present, present).stream()
                .filter(heard -> heard.sighting().historyComplete() || coversAll(view, heard.received(), sealed))
                .toList();
        return newest.isEmpty() ? covering(view, whole, whole) : newest;
    }

    private static List<Heard> covering(View view, List<Heard> some, List<Heard> others) {
        return some.stream()
                .filter(heard -> coversAll(view, heard.received(), others))
                .toList();
    }

    /**
     * The sealed members that share the present history. A Redis server that was restarted, or was away while two histories began,
     * doesn't know that it is part of the present history. It can't be compared with the servers that do.
     */
    static List<Heard> ofPresentHistory(View view, List<Heard> sealed) {
        Group group = view.adopted();
        Position floor = group.floorPosition();
        Position newest = view.said().history().newest();
        List<Heard> present = sealed.stream()
                .filter(h -> share(floor, h.received()) || (newest != null && share(newest, h.received())))
                .toList();
        return present.isEmpty() ? sealed : present;
    }

    static boolean share(Position some, Position other) {
        return some.minus(other).transactions() < some.transactions();
    }

    /** True if the position holds every write of the other members that can have been promised to clients. */
    static boolean coversAll(View view, Position position, List<Heard> others) {
        return others.stream().allMatch(other -> position.covers(view.adopted().promised(other.received())));
    }
}
