package org.haarbiter.master.core.rules;

import java.util.Locale;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.OnNoAcknowledger;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.PromiseEntries.AcknowledgersChanged;
import org.haarbiter.master.core.state.PromiseEntries.Degraded;
import org.haarbiter.words.Sighting;

/** The rules for commits that wait for acknowledgements that no replica gives. */
final class Acknowledging {
    static Verdict check(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        int required = group.acknowledgers();
        if (primary == null
                || required == 0
                || !view.fresh(group.primary())
                || primary.sighting().openEpoch() != group.epoch()
                || primary.sighting().acknowledgersRequired() != required) {
            return new Pass("commits aren't known to wait");
        }
        Sighting s = primary.sighting();
        long patience = Limits.nanos(view.limits().waits().noAcknowledgerMillis());
        boolean tooFew = s.acknowledgers() < required;
        long missing = tooFew ? view.nowNanos() - primary.since().shortNanos() : 0;
        long waited = Limits.nanos(Math.max(0, s.waitingMillis()));
        if (!tooFew && waited == 0) {
            return new Pass(s.acknowledgers() + " replicas acknowledge, " + required + " must");
        }
        String evidence = tooFew
                ? s.acknowledgers() + " replicas acknowledge, " + required + " must, for " + missing / 1_000_000 + " ms"
                : "a commit has waited " + s.waitingMillis() + " ms for an acknowledgement";
        // Counted from when it was heard that they wait for so many: what went before was another number's fault.
        if (view.nowNanos() - primary.since().requiredNanos() < patience || Math.max(missing, waited) < patience) {
            return new Pass(evidence + "; something is done about it after "
                    + view.limits().waits().noAcknowledgerMillis() + " ms");
        }
        // One that is attached and doesn't answer is worth as little as one that is gone.
        int left = Math.max(0, Math.min(s.acknowledgers(), required - 1));
        if (left > 0) {
            return changed(
                    view,
                    left,
                    evidence + "; after a failure " + (group.followers().size() - left + 1) + " of "
                            + group.followers().size() + " followers must be reached");
        }
        boolean hopeless = Suitability.refusesItsFollowers(view);
        if (hopeless) {
            evidence += "; each replica is there, and " + group.primary() + " refuses the account that it logs in with";
        }
        OnNoAcknowledger wanted = group.policy().onNoAcknowledger();
        return wanted == OnNoAcknowledger.DEGRADE || (wanted == OnNoAcknowledger.WAIT && hopeless)
                ? new Act(
                        new Degraded(group.name(), group.epoch(), evidence, view.wallMillis()),
                        "commits go on without acknowledgement: " + evidence)
                : new Pass(evidence + "; writes wait, since on-no-acknowledger is "
                        + wanted.name().toLowerCase(Locale.ROOT));
    }

    static Act changed(View view, int acknowledgers, String evidence) {
        Group group = view.adopted();
        return new Act(
                new AcknowledgersChanged(group.name(), group.epoch(), acknowledgers, evidence, view.wallMillis()),
                group.positionKind().acknowledgement(acknowledgers) + " now: " + evidence);
    }

    /** {@link Rule#ACKNOWLEDGERS_DRIFTED}. */
    static Verdict drifted(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        return primary != null && group.phase() instanceof Phase.Steady && primary.waitsForFewer(group)
                ? changed(
                        view,
                        primary.sighting().acknowledgersRequired(),
                        "somebody else changed the settings of " + group.primary())
                : new Pass("commits wait for what the log says");
    }

    /** {@link Rule#FEWER_ACKNOWLEDGERS}. */
    static Verdict fewer(View view) {
        Group group = view.adopted();
        int wanted = group.acknowledgersWanted();
        return wanted < group.acknowledgers()
                ? changed(
                        view,
                        wanted,
                        group.durability() == Durability.LOSSLESS
                                ? group.followers().size() + " followers"
                                : "the group is " + group.policy().words(group.positionKind()))
                : new Pass("commits wait for no more acknowledgements than wanted");
    }

    /** {@link Rule#MORE_ACKNOWLEDGERS}. */
    static Verdict more(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        if (primary == null
                || primary.sighting().openEpoch() != group.epoch()
                || primary.sighting().acknowledgersRequired() <= group.acknowledgers()
                || group.acknowledgersWanted() <= group.acknowledgers()) {
            return new Pass(group.positionKind().acknowledgement(group.acknowledgers()));
        }
        int reached = Math.min(primary.sighting().acknowledgersRequired(), group.acknowledgersWanted());
        // Whoever was told to let them wait for fewer may yet do so, until a look follows another answer.
        if (!view.lookedAfter(
                Math.max(
                        view.remembered().fewerAskedNanos() + 1,
                        view.leadership().leaderSinceNanos()),
                primary)) {
            return new Pass("it isn't known yet that " + group.primary() + " has obeyed the newest answer");
        }
        // A heartbeat that was under way for long tells of a time since when somebody may have changed it again.
        if (view.nowNanos() - primary.lookedNanos() > Limits.nanos(view.limits().silenceMillis())) {
            return new Pass("what is known of " + group.primary() + " is too old");
        }
        // What was committed before may have waited for fewer: as many followers must hold that, too.
        long holders = !view.lookedAfter(primary.since().requiredNanos(), primary)
                ? 0
                : view.reachableFollowers().stream()
                        .map(m -> view.heard().get(m.name()))
                        .filter(h -> h != null
                                && h.sighting().receiving()
                                && h.received().covers(primary.received()))
                        .count();
        if (holders < reached) {
            return new Pass(
                    holders + " followers are known to hold what was committed before commits waited for " + reached);
        }
        return changed(view, reached, group.primary() + " says so");
    }
}
