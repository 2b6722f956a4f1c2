package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.master.core.state.SwitchEntries.CandidateChosen;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.words.Position;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/** Chooses the member that becomes the primary. */
public final class Choice {
    private static final String RETURNED =
            "the candidate before it opened nothing, and it holds all that clients were promised";

    /** The follower that takes over in a planned switch without a named candidate; null if none can. */
    public static @Nullable Heard bestFollower(View view) {
        return bestFollower(view, follower -> true);
    }

    /** The best of the wanted followers. */
    public static @Nullable Heard bestFollower(View view, Predicate<Member> wanted) {
        List<Heard> able = new ArrayList<>();
        for (Member follower : view.reachableFollowers()) {
            Heard heard = view.heard().get(follower.name());
            if (heard != null
                    && wanted.test(follower)
                    && Suitability.electable(view, follower)
                    && Suitability.unfitness(view, follower) == null
                    && heard.replicates()) {
                able.add(heard);
            }
        }
        return able.isEmpty() ? null : Preference.best(view, able);
    }

    /** {@link Rule#CHOOSE_SEALED}. */
    static Verdict check(View view) {
        return view.adopted().phase() instanceof Phase.Sealing sealing
                ? afterSeal(view, sealing)
                : new Pass("no switch is under way");
    }

    private static Verdict afterSeal(View view, Phase.Sealing began) {
        Group group = view.adopted();
        // Whom a person named has as long as a planned switch; then anybody will do, since the group takes no
        // writes. Where
        // a loss was accepted for the one that was named, it is waited for while it runs.
        String target = began.target();
        boolean givenUp = target != null
                && !(began.acceptDataLoss() && view.in(ServerState.RUNNING, target))
                && view.phaseNanos() >= Limits.nanos(view.limits().waits().drainMillis());
        Phase.Sealing sealing = givenUp ? new Phase.Sealing(began.trigger(), null, false) : began;
        if (view.remembered().hookVeto() == null
                && view.phaseNanos() < Limits.nanos(view.limits().hooks().unplannedMillis())) {
            return new Hold("the hook that runs before the switch has "
                    + view.limits().hooks().unplannedMillis() + " ms, and hasn't ended yet");
        }
        List<Heard> sealed = new ArrayList<>();
        List<String> missing = new ArrayList<>();
        for (Member follower : group.followers()) {
            Heard heard = view.heardOf(follower.name());
            if (heard != null && heard.sighting().sealedEpoch() == group.epoch()) {
                sealed.add(heard);
            } else if (view.in(ServerState.RUNNING, follower.name())) {
                missing.add(follower.name());
            }
        }
        // A write that Redis has confirmed to a waiting client may be on a single replica, and that one busy just now.
        int patience = group.positionKind().copiedByFollowing()
                ? Math.max(view.limits().gatherMillis(), view.limits().waits().drainMillis())
                : view.limits().gatherMillis();
        if (!missing.isEmpty() && view.phaseNanos() < Limits.nanos(patience)) {
            return new Hold("waiting for " + String.join(", ", missing) + " to be sealed");
        }
        List<Heard> candidates = new ArrayList<>();
        // Whoever is replaced by a person's wish takes over again only where nobody else can: not because one
        // answers late.
        boolean another = sealing.trigger() == Trigger.MANUAL
                && sealing.target() == null
                && view.phaseNanos() < Limits.nanos(view.limits().silenceMillis());
        Heard old = another ? null : oldPrimary(view, sealed);
        boolean oldFirst = sealing.trigger() == Trigger.PRIMARY_RESTARTED;
        if (old != null && mayBe(view, old, sealing) && (oldFirst || sealing.target() != null)) {
            return choose(view, old, upTo(old, sealing), sealed, "its own history holds every write it acknowledged");
        }
        for (Heard heard : newest(view, sealed)) {
            if (mayBe(view, heard, sealing)) {
                candidates.add(heard);
            }
        }
        String stopped = Stopped.why(view);
        Heard returned = returned(view, sealed, sealing);
        Heard named = sealing.acceptDataLoss() ? Stopped.cutOff(view, sealing.target()) : null;
        if (named != null && stopped != null) {
            return choose(
                    view,
                    named,
                    upTo(named, sealing),
                    sealed,
                    "data loss accepted by a person; " + stopped + lost(view, named));
        }
        if (group.losslessByAcknowledgements() && !sealing.acceptDataLoss()) {
            String gap = gapInProof(view, sealed);
            List<Heard> whole = gap != null
                    ? List.of()
                    : candidates.stream()
                            .filter(c ->
                                    c.received().covers(group.positionKind().parse(group.floor())))
                            .toList();
            if (!whole.isEmpty()) {
                Heard best = Preference.best(view, whole);
                return choose(
                        view,
                        best,
                        best.received(),
                        sealed,
                        "lossless: " + complete(sealed) + " of "
                                + group.followers().size() + " followers are sealed, commits waited for "
                                + group.acknowledgers() + ", and it holds all that any of them has"
                                + (stopped == null ? "" : "; " + stopped));
            }
            if (returned != null) {
                return choose(view, returned, returned.received(), sealed, RETURNED);
            }
            if (old != null && mayBeAgain(view, old, sealing)) {
                return choose(view, old, old.received(), sealed, "its own history holds every write it acknowledged");
            }
            Heard newest = newestOfAll(view, sealing);
            if (newest != null) {
                return choose(
                        view,
                        newest,
                        newest.received(),
                        sealed,
                        "all servers of the group are back, and none has more: what restarts may have taken from them is"
                                + " nowhere");
            }
            return new Hold("no proof that nothing is lost: " + (gap != null ? gap : noCandidate(sealed))
                    + Advice.overrides(view));
        }
        if (stopped == null) {
            return new Hold("it isn't sure yet that " + group.primary() + " takes no writes; " + Stopped.whyNot(view));
        }
        if (returned != null && !sealing.acceptDataLoss()) {
            return choose(view, returned, returned.received(), sealed, RETURNED + "; " + stopped);
        }
        Verdict outage = another ? null : Outage.check(view, sealing, sealed);
        if (outage != null) {
            return outage;
        }
        if (!sealing.acceptDataLoss() && !candidates.isEmpty() && mayHoldMore(group, sealed)) {
            List<Heard> whole = candidates.stream()
                    .filter(candidate -> candidate.sighting().historyComplete())
                    .toList();
            if (whole.isEmpty()) {
                return comeBackAlone(view, candidates.get(0).sighting().member());
            }
            candidates = whole;
        }
        if (group.durability() == Durability.LOSSLESS && !sealing.acceptDataLoss() && !candidates.isEmpty()) {
            List<Heard> drained =
                    candidates.stream().filter(view::knowsStreamsEnd).toList();
            if (drained.isEmpty()) {
                return new Hold("no proof that nothing is lost: "
                        + candidates.get(0).sighting().member()
                        + " hasn't been told yet how far its stream goes since "
                        + stopped + Advice.overrides(view));
            }
            candidates = drained;
        }
        if (group.durability() == Durability.BOUNDED && !sealing.acceptDataLoss() && !candidates.isEmpty()) {
            List<Heard> close = candidates.stream()
                    .filter(candidate -> view.beyondBound(candidate) == null)
                    .toList();
            if (close.isEmpty()) {
                return old != null && mayBeAgain(view, old, sealing)
                        ? choose(view, old, old.received(), sealed, "its own history is the newest, and it is back")
                        : new Hold(candidates.stream()
                                        .map(candidate -> String.valueOf(view.beyondBound(candidate)))
                                        .collect(Collectors.joining("; "))
                                + Advice.overrides(view));
            }
            candidates = close;
        }
        if (candidates.isEmpty() && another) {
            return new Hold("a person wants another primary than " + group.primary() + ", and " + noCandidate(sealed));
        }
        if (candidates.isEmpty()) {
            // Where nobody else is left its own history is the newest there is, even if a restart has shortened it.
            boolean whole = old != null;
            old = whole ? old : Stopped.cutOff(view, group.primary());
            if (old != null && !whole && mayHoldMore(group, sealed)) {
                return comeBackAlone(view, group.primary());
            }
            String beyond = old == null || group.durability() != Durability.BOUNDED || sealing.acceptDataLoss()
                    ? null
                    : view.beyondBound(old);
            if (beyond != null) {
                return new Hold(beyond + Advice.overrides(view));
            }
            return old != null && mayBeAgain(view, old, sealing) && coversAll(view, old.received(), sealed)
                    ? choose(view, old, old.received(), sealed, "no replica could take over, and it is back")
                    : new Hold(noCandidate(sealed) + Advice.overrides(view));
        }
        Heard best = Preference.best(view, candidates);
        return choose(
                view,
                best,
                upTo(best, sealing),
                sealed,
                (sealing.acceptDataLoss()
                                ? "data loss accepted by a person; "
                                : group.durability() == Durability.LOSSLESS
                                        ? "lossless: it opens once it has applied its stream to the end; "
                                        : "newest replica; ")
                        + stopped
                        + lost(view, best));
    }

    /**
     * The position that the candidate must have applied before it opens. Transactions that it can't apply are lost if an operator has
     * accepted that.
     */
    private static Position upTo(Heard candidate, Phase.Sealing sealing) {
        Sighting s = candidate.sighting();
        return sealing.acceptDataLoss()
                        && !s.applying()
                        && !s.fitness().obstacles().isEmpty()
                ? candidate.applied()
                : candidate.received();
    }

    /**
     * A member that was away but may become the primary, since the abandoned candidate has written nothing that the member lacks. The
     * member that took writes last is preferred. Null if there is none. For the primary itself see {@link #oldPrimary}.
     */
    private static @Nullable Heard returned(View view, List<Heard> sealed, Phase.Sealing sealing) {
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
                    || !mayBeAgain(view, heard, sealing)
                    || !coversAll(view, heard.received(), sealed)
                    || !heard.received().covers(group.positionKind().parse(group.floor()))) {
                continue;
            }
            boolean wroteLast = member.name().equals(group.history().lineage().opened());
            // The candidate may have opened unheard: what it wrote then is in its own history, or some follower has
            // it.
            boolean knowsAll = given != null
                    && given.fenced(group.epoch())
                    && given.sighting().historyComplete()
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
    private static @Nullable Heard newestOfAll(View view, Phase.Sealing sealing) {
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
            all.add(heard);
        }
        List<Heard> most = covering(view, all, all);
        List<Heard> newest = (most.isEmpty() ? holdingWhatWasAcknowledged(view, all) : most)
                .stream()
                        .filter(heard -> mayBe(view, heard, sealing)
                                && heard.received().covers(group.positionKind().parse(group.floor())))
                        .toList();
        return newest.isEmpty() ? null : Preference.best(view, newest);
    }

    /**
     * The followers that hold every write that can have been acknowledged, for histories that have parted. An old primary may hold
     * unacknowledged commits, beside what its successor wrote.
     */
    private static List<Heard> holdingWhatWasAcknowledged(View view, List<Heard> all) {
        Group group = view.adopted();
        return all.stream()
                .filter(heard -> group.member(heard.sighting().member()).standing() == Standing.FOLLOWING)
                .filter(heard ->
                        all.stream().allMatch(other -> heard.received().covers(group.acknowledged(other.received()))))
                .toList();
    }

    /** True if unreachable followers may hold data that a restart took from a reachable follower, which would then overwrite them. */
    private static boolean mayHoldMore(Group group, List<Heard> sealed) {
        return group.positionKind().copiedByFollowing()
                && sealed.size() < group.followers().size();
    }

    private static Hold comeBackAlone(View view, String member) {
        Group group = view.adopted();
        return new Hold(member
                + " was restarted and came back without its history, and whoever followed it would lose what"
                + " it has: waiting until all of "
                + String.join(", ", group.followers().stream().map(Member::name).toList())
                + " are sealed" + Advice.overrides(view));
    }

    /** Describes the writes that the old primary had and the candidate lacks, as far as they are known. */
    private static String lost(View view, Heard candidate) {
        Heard from = view.heardOf(view.adopted().primary());
        if (from == null) {
            return "";
        }
        Position beyond = from.received().minus(candidate.received());
        return beyond.isEmpty() ? "" : "; lost at least " + beyond.words();
    }

    private static String noCandidate(List<Heard> sealed) {
        return sealed.isEmpty()
                ? "no replica is sealed"
                : "no sealed, electable and reachable replica holds all that the others have";
    }

    /** Why it can't be proved that every acknowledged write is known; null where it is proved. */
    private static @Nullable String gapInProof(View view, List<Heard> sealed) {
        Group group = view.adopted();
        if (group.acknowledgers() < 1) {
            return "it isn't known that commits waited for acknowledgements";
        }
        long complete = complete(sealed);
        if (complete < group.sealsNeeded()) {
            return complete + " of the " + group.sealsNeeded()
                    + " followers that are needed are sealed with a whole history";
        }
        Heard from = view.heardOf(group.primary());
        if (from != null && from.sighting().acknowledgers() > group.followers().size()) {
            return group.primary() + " had " + from.sighting().acknowledgers()
                    + " acknowledgers, and the group has only "
                    + group.followers().size() + " followers";
        }
        return null;
    }

    private static long complete(List<Heard> sealed) {
        return sealed.stream().filter(h -> h.sighting().historyComplete()).count();
    }

    /**
     * The old primary, if it is back, fenced, and may be the candidate: it holds all that the sealed followers have. A restart may have
     * cost it writes that it had acknowledged. Then enough followers must be sealed, since one of them acknowledged each write too.
     */
    private static @Nullable Heard oldPrimary(View view, List<Heard> sealed) {
        Group group = view.adopted();
        Heard from = view.heardOf(group.primary());
        return from != null
                        && from.fenced(group.epoch())
                        && (from.sighting().historyComplete()
                                || (group.losslessByAcknowledgements() && gapInProof(view, sealed) == null))
                        && coversAll(view, from.received(), sealed)
                        && from.received().covers(group.positionKind().parse(group.floor()))
                ? from
                : null;
    }

    /** The sealed members that hold all that the others hold. */
    private static List<Heard> newest(View view, List<Heard> sealed) {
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
        Position floor = group.positionKind().parse(group.floor());
        Position newest = view.said().history().newest();
        List<Heard> present = sealed.stream()
                .filter(h -> share(floor, h.received()) || (newest != null && share(newest, h.received())))
                .toList();
        return present.isEmpty() ? sealed : present;
    }

    static boolean share(Position some, Position other) {
        return some.minus(other).transactions() < some.transactions();
    }

    static boolean mayBe(View view, Heard heard, Phase.Sealing sealing) {
        return sealing.target() == null
                ? Suitability.electable(
                                view, view.adopted().member(heard.sighting().member()))
                        && mayBeAgain(view, heard, sealing)
                : mayBeAgain(view, heard, sealing);
    }

    /**
     * True if a member that took writes before may be the primary again. The obstacles that its agent finds existed then too, and no
     * other candidate is there.
     */
    static boolean mayBeAgain(View view, Heard heard, Phase.Sealing sealing) {
        String name = heard.sighting().member();
        return view.in(ServerState.RUNNING, name)
                && (sealing.target() == null
                        ? Suitability.forbidden(view, view.adopted().member(name)) == null
                                && !Stuck.givenUp(view, heard, sealing)
                        : sealing.target().equals(name));
    }

    /** True if the position holds every write of the other members that can have been promised to clients. */
    private static boolean coversAll(View view, Position position, List<Heard> others) {
        return others.stream().allMatch(other -> position.covers(view.adopted().promised(other.received())));
    }

    static Act choose(View view, Heard candidate, Position upTo, List<Heard> sealed, String proof) {
        Group group = view.adopted();
        TreeSet<String> behind = new TreeSet<>();
        // The followers of a primary hold nothing that it lacks, unless it has lost something itself; of other
        // members only the final positions count.
        boolean whole = candidate.sighting().member().equals(group.primary())
                && upTo.covers(candidate.received())
                && (candidate.sighting().historyComplete()
                        || candidate.sighting().fitness().lostMillis() == 0);
        if (whole || group.phase() instanceof Phase.Draining) {
            group.followers().forEach(m -> behind.add(m.name()));
        } else {
            sealed.stream()
                    .filter(h -> upTo.covers(group.promised(h.received())))
                    .forEach(h -> behind.add(h.sighting().member()));
        }
        TreeMap<String, String> evidence = new TreeMap<>(view.evidence());
        evidence.putAll(view.remembered().times());
        evidence.put(CandidateChosen.WRITER, candidate.sighting().serverId());
        return new Act(
                new CandidateChosen(
                        group.name(),
                        group.epoch(),
                        candidate.sighting().member(),
                        candidate.sighting().instance(),
                        upTo.toString(),
                        behind,
                        proof,
                        evidence,
                        view.wallMillis()),
                candidate.sighting().member() + " is chosen: " + proof);
    }
}
