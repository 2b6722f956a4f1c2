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

    /**
     * What a choice starts from.
     *
     * @param sealed the followers that are sealed at this epoch
     * @param candidates those of them that hold the most, and may be promoted
     * @param old the old primary, if it may take over again
     * @param returned a member that was away, and may take over
     * @param another see {@link #wantsAnother}
     */
    private record Field(
            Phase.Sealing sealing,
            List<Heard> sealed,
            List<Heard> candidates,
            @Nullable Heard old,
            @Nullable Heard returned,
            boolean another) {}

    /** The first question: who is sealed? */
    private static Verdict afterSeal(View view, Phase.Sealing began) {
        Group group = view.adopted();
        // A member that an operator named has as long as a planned switch. Then any will do: the group takes no writes.
        // If a loss was accepted for the named member, it is waited for while it runs.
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
        return amongSealed(view, sealing, sealed, wantsAnother(view, sealing, !missing.isEmpty()));
    }

    /**
     * True while the old primary must not take over again, because the switch is meant to replace it and a replica may only be late. A
     * replica that is trying to reconnect to its source can take seconds to seal.
     *
     * @param sealPending true if a running replica is not sealed yet
     */
    private static boolean wantsAnother(View view, Phase.Sealing sealing, boolean sealPending) {
        Limits limits = view.limits();
        if (sealing.trigger() == Trigger.PRIMARY_ISOLATED) {
            return sealPending && view.phaseNanos() < Limits.nanos(IsolatedPrimaryRule.CONFIRMATION_MILLIS);
        }
        int timeoutMillis =
                Math.max(limits.silenceMillis(), sealPending ? limits.waits().drainMillis() : 0);
        return sealing.trigger() == Trigger.MANUAL
                && sealing.target() == null
                && view.phaseNanos() < Limits.nanos(timeoutMillis);
    }

    /** The second question: can the old primary still write? Acknowledgements make that irrelevant; others wait until it can't. */
    private static Verdict amongSealed(View view, Phase.Sealing sealing, List<Heard> sealed, boolean another) {
        Group group = view.adopted();
        List<Heard> candidates = new ArrayList<>();
        Heard old = another ? null : Holders.oldPrimary(view, sealed);
        boolean oldFirst = sealing.trigger() == Trigger.PRIMARY_RESTARTED;
        if (old != null && Candidacy.mayBe(view, old, sealing) && (oldFirst || sealing.target() != null)) {
            return choose(view, old, upTo(old, sealing), sealed, "its own history holds every write it acknowledged");
        }
        for (Heard heard : Holders.newest(view, sealed)) {
            if (Candidacy.mayBe(view, heard, sealing)) {
                candidates.add(heard);
            }
        }
        String stopped = Stopped.why(view);
        Heard returned = Holders.returned(view, sealed, sealing);
        Heard named = sealing.acceptDataLoss() ? Stopped.cutOff(view, sealing.target()) : null;
        if (named != null && stopped != null) {
            return choose(
                    view,
                    named,
                    upTo(named, sealing),
                    sealed,
                    "data loss accepted by a person; " + stopped + lost(view, named));
        }
        Field field = new Field(sealing, sealed, candidates, old, returned, another);
        if (group.losslessByAcknowledgements() && !sealing.acceptDataLoss()) {
            return provedByAcknowledgements(view, field, stopped);
        }
        if (stopped == null) {
            return new Hold("it isn't sure yet that " + group.primary() + " takes no writes; " + Stopped.whyNot(view));
        }
        return provedByPositions(view, field, stopped);
    }

    /** The third question, for a lossless group of MySQL or MariaDB: what is proved? */
    private static Verdict provedByAcknowledgements(View view, Field field, @Nullable String stopped) {
        Group group = view.adopted();
        Phase.Sealing sealing = field.sealing();
        List<Heard> sealed = field.sealed();
        Heard old = field.old();
        List<Heard> candidates = field.candidates();
        Heard returned = field.returned();
        String gap = Holders.gapInProof(view, sealed);
        List<Heard> whole = gap != null
                ? List.of()
                : candidates.stream()
                        .filter(c -> c.received().covers(group.floorPosition()))
                        .toList();
        if (!whole.isEmpty()) {
            Heard best = Preference.best(view, whole);
            return choose(
                    view,
                    best,
                    best.received(),
                    sealed,
                    guarantee(view, sealing) + ": " + Holders.complete(view, sealed) + " of "
                            + group.followers().size() + " followers are sealed, commits waited for "
                            + group.acknowledgers() + ", and it holds all that any of them has"
                            + (stopped == null ? "" : "; " + stopped));
        }
        if (returned != null) {
            return choose(view, returned, returned.received(), sealed, RETURNED);
        }
        if (old != null && Candidacy.mayBeAgain(view, old, sealing)) {
            return choose(view, old, old.received(), sealed, "its own history holds every write it acknowledged");
        }
        Heard newest = Holders.newestOfAll(view, sealing);
        if (newest != null) {
            return choose(
                    view,
                    newest,
                    newest.received(),
                    sealed,
                    "all servers of the group are back, and none has more: what restarts may have taken from them is"
                            + (group.reign().unmanagedAcks().isEmpty()
                                    ? " nowhere"
                                    : " at most on " + group.reign().unmanagedAcks()));
        }
        return new Hold(
                "no proof that nothing is lost: " + (gap != null ? gap : noCandidate(sealed)) + restores(view, sealed),
                Advice.overrides(view));
    }

    /** What the sealed replicas prove. After a log reset the primary may acknowledge writes that no replica has. */
    private static String guarantee(View view, Phase.Sealing sealing) {
        String primary = view.adopted().primary();
        Heard heard = view.heardOf(primary);
        boolean reset = sealing.trigger() == Trigger.PRIMARY_RESET
                || (heard != null && heard.sighting().rebuilding());
        return reset
                ? "writes that " + primary
                        + " acknowledged during or after its log reset or restore may be lost (after a reset,"
                        + " a rebuild saves its new log to a file); earlier writes are kept"
                : "lossless";
    }

    /**
     * The third question, for all other groups.
     *
     * @param stopped why the old primary surely takes no writes
     */
    private static Verdict provedByPositions(View view, Field field, String stopped) {
        Group group = view.adopted();
        Phase.Sealing sealing = field.sealing();
        List<Heard> sealed = field.sealed();
        Heard old = field.old();
        List<Heard> candidates = field.candidates();
        Heard returned = field.returned();
        if (returned != null && !sealing.acceptDataLoss()) {
            return choose(view, returned, returned.received(), sealed, RETURNED + "; " + stopped);
        }
        Verdict outage = field.another() ? null : Outage.check(view, sealing, sealed);
        if (outage != null) {
            return outage;
        }
        if (!sealing.acceptDataLoss()) {
            candidates = candidates.stream()
                    .filter(candidate -> !Holders.unconfirmedAfterLoss(view, candidate))
                    .toList();
        }
        if (!sealing.acceptDataLoss() && !candidates.isEmpty() && Holders.mayHoldMore(group, sealed)) {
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
                return new Hold(
                        "no proof that nothing is lost: "
                                + candidates.get(0).sighting().member()
                                + " hasn't been told yet how far its stream goes since "
                                + stopped,
                        Advice.overrides(view));
            }
            candidates = drained;
        }
        if (group.durability() == Durability.BOUNDED && !sealing.acceptDataLoss() && !candidates.isEmpty()) {
            List<Heard> close = candidates.stream()
                    .filter(candidate -> view.beyondBound(candidate) == null)
                    .toList();
            if (close.isEmpty()) {
                return old != null && Candidacy.mayBeAgain(view, old, sealing)
                        ? choose(view, old, old.received(), sealed, "its own history is the newest, and it is back")
                        : new Hold(
                                candidates.stream()
                                        .map(candidate -> String.valueOf(view.beyondBound(candidate)))
                                        .collect(Collectors.joining("; ")),
                                Advice.overrides(view));
            }
            candidates = close;
        }
        if (candidates.isEmpty()) {
            return withoutCandidate(view, field);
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
                                        : "newest replica, which may lack the last writes; ")
                        + stopped
                        + lost(view, best));
    }

    /** No replica can take over: the old primary does, if it is back. */
    private static Verdict withoutCandidate(View view, Field field) {
        Group group = view.adopted();
        Phase.Sealing sealing = field.sealing();
        List<Heard> sealed = field.sealed();
        Heard old = field.old();
        if (field.another()) {
            return new Hold("a person wants another primary than " + group.primary() + ", and " + noCandidate(sealed));
        }

        // Where nobody else is left its own history is the newest there is, even if a restart has shortened it.
        boolean whole = old != null;
        old = whole ? old : Stopped.cutOff(view, group.primary());
        if (old != null && !whole && Holders.mayHoldMore(group, sealed)) {
            return comeBackAlone(view, group.primary());
        }
        String beyond = old == null || group.durability() != Durability.BOUNDED || sealing.acceptDataLoss()
                ? null
                : view.beyondBound(old);
        if (beyond != null) {
            return new Hold(beyond, Advice.overrides(view));
        }
        return old != null
                        && Candidacy.mayBeAgain(view, old, sealing)
                        && (sealing.acceptDataLoss() || !Holders.unconfirmedAfterLoss(view, old))
                        && Holders.coversAll(view, old.received(), sealed)
                ? choose(view, old, old.received(), sealed, "no replica could take over, and it is back")
                : new Hold(noCandidate(sealed) + restores(view, sealed), Advice.overrides(view));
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

    private static Hold comeBackAlone(View view, String member) {
        Group group = view.adopted();
        return new Hold(
                member
                        + " was restarted and came back without its history, and whoever followed it would lose what"
                        + " it has: waiting until all of "
                        + String.join(
                                ", ",
                                group.followers().stream().map(Member::name).toList())
                        + " are sealed",
                Advice.overrides(view));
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

    /** Names the members that were or may have been restored, and the members to start, as the end of a sentence; empty if none was. */
    static String restores(View view, List<Heard> sealed) {
        Group group = view.adopted();
        StringBuilder text = new StringBuilder();
        List<String> absent = new ArrayList<>();
        for (String member : group.members().keySet()) {
            Heard heard = view.heardOf(member);
            if (heard == null || !view.in(ServerState.RUNNING, member)) {
                absent.add(member);
            } else if (Holders.mayBeClone(view, heard)) {
                text.append("; " + member + " reports from " + heard.sighting().address() + " and may be a clone");
            } else if (heard.lostAppliedTransactions()) {
                text.append(
                        "; " + member + " has less data than it reported before, as after a restore from a snapshot");
            } else if (member.equals(group.primary())
                    && Holders.needsReplicasProof(group, heard)
                    && Holders.gapInProof(view, sealed) != null) {
                text.append("; " + member + " was restarted, so its replicas must prove that its data is current");
            } else if (Holders.mayBeRestored(view, heard, sealed)) {
                text.append("; " + member + " was restarted, and nothing shows yet that its data is current");
            }
        }
        // The advice that follows names this member already.
        absent.remove(group.history().lineage().opened());
        return text.isEmpty() || absent.isEmpty()
                ? text.toString()
                : text + ". Start the server and agent of " + String.join(", ", absent);
    }

    private static String noCandidate(List<Heard> sealed) {
        return sealed.isEmpty()
                ? "no replica is sealed"
                : "no sealed, electable and reachable replica holds all that the others have";
    }

    static Act choose(View view, Heard candidate, Position upTo, List<Heard> sealed, String proof) {
        Group group = view.adopted();
        TreeSet<String> behind = new TreeSet<>();
        // The followers of a primary hold nothing that it lacks, unless it has lost something itself; of other
        // members only the final positions count. A restarted SQL server may have been restored unnoticed.
        boolean whole = candidate.sighting().member().equals(group.primary())
                && upTo.covers(candidate.received())
                && !(group.positionKind().ofTransactions() && Holders.restarted(group, candidate))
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
        return new Act(
                new CandidateChosen(
                        group.name(),
                        group.epoch(),
                        candidate.sighting().member(),
                        candidate.sighting().instance(),
                        candidate.sighting().serverId(),
                        upTo.toString(),
                        behind,
                        proof,
                        evidence,
                        view.wallMillis()),
                candidate.sighting().member() + " is chosen: " + proof);
    }
}
