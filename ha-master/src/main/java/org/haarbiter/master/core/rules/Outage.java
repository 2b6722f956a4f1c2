package org.haarbiter.master.core.rules;

import java.util.List;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.HighWaterMarks;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.words.Position;
import org.jspecify.annotations.Nullable;

/**
 * Chooses a primary when the old primary was restarted and no member that kept running can take over, as after a power cut.
 * Restarted servers can't be compared by positions, since Redis begins a new history then. But each agent knows how much the restart
 * can have cost its server.
 */
final class Outage {

    /** Servers that were restarted together come back within so long of each other. */
    static final long TOGETHER_NANOS = Limits.nanos(10_000);

    /** The verdict on such an outage; null if this isn't one, or nothing is known that would decide it. */
    static @Nullable Verdict check(View view, Phase.Sealing sealing, List<Heard> sealed) {
        Group group = view.adopted();
        Heard old = Stopped.cutOff(view, group.primary());
        if (!group.positionKind().copiedByFollowing()
                || sealing.acceptDataLoss()
                || old == null
                || old.sighting().historyComplete()
                || sealed.stream().anyMatch(follower -> electable(view, follower) && ranOn(view, follower))) {
            return null;
        }
        boolean allBack = sealed.size() == group.followers().size();
        long lost = old.sighting().fitness().lostMillis();
        if (rolledBack(old, sealed)) {
            return afterRollback(view, sealing, old, sealed);
        }
        if (lost >= 0 && within(group.policy(), lost) && Candidacy.mayBeAgain(view, old, sealing)) {
            if (Holders.awaitsComparison(view, old)) {
                return new Hold(
                        "replicas would be overwritten with the data of " + group.primary()
                                + Choice.restores(view, sealed),
                        Advice.overrides(view));
            }
            return lost == 0 || allBack || view.phaseNanos() >= TOGETHER_NANOS
                    ? Choice.choose(view, old, old.received(), sealed, "it was restarted and " + kept(lost))
                    : new Hold(group.primary() + " was restarted and " + kept(lost)
                            + ": its replicas have another "
                            + (TOGETHER_NANOS - view.phaseNanos()) / 1_000_000 + " ms to come back with more");
        }
        if (!allBack) {
            return null;
        }
        List<Heard> full = sealed.stream()
                .filter(heard -> !heard.sighting().fitness().empty())
                .toList();
        if (old.sighting().fitness().empty()) {
            List<Heard> able =
                    full.stream().filter(heard -> electable(view, heard)).toList();
            String other = full.isEmpty() ? notKnownToBeEmpty(view) : null;
            if (other != null) {
                return new Hold(
                        "all followers are empty, as " + group.primary() + " is, and " + other + " may have data",
                        Advice.overrides(view));
            }
            if (full.isEmpty() && Candidacy.mayBeAgain(view, old, sealing)) {
                return Choice.choose(
                        view,
                        old,
                        old.received(),
                        sealed,
                        "all servers of the group were restarted and are empty, so nothing is left to lose");
            }
            if (!able.isEmpty()) {
                Heard best = Preference.best(view, leastLost(view, able));
                if (!Candidacy.mayBe(view, best, sealing)) {
                    return null;
                }
                List<Heard> newest = leastLost(view, full);
                if (newest.stream().noneMatch(able::contains)) {
                    String name = newest.get(0).sighting().member();
                    return new Hold(
                            name + " has newer data than " + best.sighting().member()
                                    + ", and isn't promoted by itself: " + Suitability.unfit(view, group.member(name)),
                            Advice.overrides(view));
                }
                Heard ranOn = mayHoldMore(view, best, able);
                if (ranOn != null) {
                    return new Hold(
                            group.primary() + " came back empty, and it isn't known whether "
                                    + best.sighting().member() + ", which was restarted, has all that "
                                    + ranOn.sighting().member() + " has",
                            Advice.overrides(view));
                }
                Heard ahead = furtherThanLagging(view, best, full);
                if (ahead != null) {
                    return new Hold(
                            group.primary() + " came back empty, "
                                    + best.sighting().member()
                                    + " is beyond the lag limit, and "
                                    + ahead.sighting().member()
                                    + " has a higher replication offset",
                            Advice.run(
                                    "To accept data loss",
                                    "promote " + group.name() + " "
                                            + ahead.sighting().member() + " --accept-data-loss"));
                }
                return Choice.choose(
                        view,
                        best,
                        best.received(),
                        sealed,
                        group.primary() + " came back empty, and of what the restarts have left "
                                + best.sighting().member() + " has the newest; it "
                                + kept(best.sighting().fitness().lostMillis()));
            }
        }
        return lost > 0
                ? new Hold(
                        group.primary() + " was restarted and " + kept(lost) + " (the limit is "
                                + group.policy().maxLagMillis() + " ms)",
                        Advice.run(
                                "To accept data loss",
                                "promote " + group.name() + " " + group.primary() + " --accept-data-loss"))
                : null;
    }

    /** True if the restarted primary has less than its append-only file should have kept, so that its own estimate of the loss is wrong. */
    private static boolean rolledBack(Heard old, List<Heard> sealed) {
        return (old.lostAppliedTransactions()
                        && (old.hasPriorPosition() || old.sighting().fitness().lostMillis() >= 0))
                || behindAnother(old, sealed);
    }

    /**
     * True if another member got further than this restarted one. Members of unrelated histories count only if no other is related: then it
     * is not known which side is outdated.
     */
    private static boolean behindAnother(Heard member, List<Heard> all) {
        if (!member.hasPriorPosition()) {
            return false;
        }
        List<Position> others = all.stream()
                .filter(other ->
                        !other.sighting().member().equals(member.sighting().member()))
                .map(Heard::comparablePosition)
                .filter(position -> position.transactions() > 1)
                .toList();
        List<Position> related = others.stream()
                .filter(position -> Holders.share(member.comparablePosition(), position))
                .toList();
        return (related.isEmpty() ? others : related).stream().anyMatch(member::isBehind);
    }

    /** Chooses a replica that has what a restored primary had before, once all replicas can be compared. */
    private static Verdict afterRollback(View view, Phase.Sealing sealing, Heard old, List<Heard> sealed) {
        Group group = view.adopted();
        String fact = group.primary() + " came back with older data, as after a restore from a snapshot";
        if (sealed.size() < group.followers().size()) {
            return new Hold(fact + ": waiting until all its replicas are sealed", Advice.overrides(view));
        }
        HighWaterMarks.Mark mark = old.missedMark();
        boolean bounded = group.durability() == Durability.BOUNDED;
        Position needed = mark != null && bounded ? mark.received() : old.comparablePosition();
        List<Heard> current = sealed.stream()
                .filter(heard -> Candidacy.mayBe(view, heard, sealing)
                        && !heard.sighting().fitness().empty()
                        && !heard.lostAppliedTransactions()
                        && !heard.isBehind(needed)
                        && (old.sighting().fitness().prior().rolledBack()
                                || heard.comparablePosition().covers(old.comparablePosition()))
                        && (!bounded || within(group.policy(), lost(heard)))
                        && sealed.stream()
                                .allMatch(other -> other.comparablePosition().transactions() <= 1
                                        || !heard.isBehind(other.comparablePosition())))
                .toList();
        if (current.isEmpty()) {
            return new Hold(
                    fact + ", and no eligible replica is known to have the newest data", Advice.overrides(view));
        }
        Heard best = Preference.best(view, leastLost(view, current));
        return Choice.choose(
                view,
                best,
                best.received(),
                sealed,
                fact + ", and " + best.sighting().member() + " has the newest");
    }

    /** A member, following or not, that may have what the others lack, or one that was removed and has data; null where there is none. */
    private static @Nullable String notKnownToBeEmpty(View view) {
        Group group = view.adopted();
        for (String member : group.members().keySet()) {
            Heard heard = Stopped.cutOff(view, member);
            if (heard == null || !heard.sighting().fitness().empty()) {
                return member;
            }
        }
        for (String removed : group.history().past().removed()) {
            Heard heard = view.heardOf(removed);
            boolean mayComeBack = heard == null && view.phaseNanos() < TOGETHER_NANOS;
            if (mayComeBack || (heard != null && !heard.sighting().fitness().empty())) {
                return removed + ", which was removed,";
            }
        }
        return null;
    }

    /**
     * A follower that ran on and may hold more than a restarted one, if losses are bounded; otherwise null. A restart that cost nothing
     * says nothing of how far behind the server was.
     */
    private static @Nullable Heard mayHoldMore(View view, Heard restarted, List<Heard> able) {
        if (view.adopted().durability() != Durability.BOUNDED
                || restarted.sighting().fitness().lostMillis() < 0) {
            return null;
        }
        return able.stream()
                .filter(other -> other.sighting().historyComplete()
                        && other.sighting().fitness().lostMillis() < 0)
                .filter(other -> !restarted.received().covers(other.received()))
                .findFirst()
                .orElse(null);
    }

    /**
     * A replica with a higher offset than a candidate that kept running beyond the lag limit; otherwise null. Such a candidate lost
     * nothing in a restart, but may have been disconnected for any length of time. Offsets are compared as numbers, because a full
     * resync hides which earlier replication IDs a history continues.
     */
    private static @Nullable Heard furtherThanLagging(View view, Heard candidate, List<Heard> replicas) {
        if (!candidate.sighting().historyComplete() || ranOn(view, candidate)) {
            return null;
        }
        return replicas.stream()
                .filter(other ->
                        other.received().transactions() > candidate.received().transactions())
                .findFirst()
                .orElse(null);
    }

    private static boolean electable(View view, Heard follower) {
        return Suitability.electable(
                view, view.adopted().member(follower.sighting().member()));
    }

    /** True if the candidate holds all that it ever acknowledged, and lacks no more than the policy allows. */
    private static boolean ranOn(View view, Heard candidate) {
        return candidate.sighting().historyComplete()
                && (view.adopted().durability() != Durability.BOUNDED || view.beyondBound(candidate) == null);
    }

    private static boolean within(Policy policy, long lostMillis) {
        return lostMillis == 0
                || policy.durability() == Durability.AVAILABLE
                || (policy.maxLagTransactions() == 0 && lostMillis <= policy.maxLagMillis());
    }

    private static String kept(long lostMillis) {
        return lostMillis == 0
                ? "has kept everything"
                : lostMillis < 0
                        ? "may lack the newest writes"
                        : "may lack what was written in the last " + lostMillis + " ms before";
    }

    /** The members that lack the least, according to their agents and the other members' positions; never empty. */
    static List<Heard> leastLost(View view, List<Heard> able) {
        // A restored member's estimate of its loss is worth nothing.
        List<Heard> current =
                able.stream().filter(heard -> !rolledBack(heard, able)).toList();
        List<Heard> intact =
                able.stream().filter(heard -> !heard.lostAppliedTransactions()).toList();
        List<Heard> compared = !current.isEmpty() ? current : !intact.isEmpty() ? intact : able;
        long least = compared.stream().mapToLong(Outage::lost).min().orElseThrow();
        List<Heard> alike =
                compared.stream().filter(heard -> lost(heard) == least).toList();
        // Of those of whom nobody knows, one that is still of the group's history has run on; the newest part of it
        // first.
        List<Heard> present = Holders.ofPresentHistory(view, alike);
        Position newest = view.said().history().newest();
        List<Heard> latest = newest == null
                ? List.of()
                : present.stream()
                        .filter(heard -> Holders.share(newest, heard.received()))
                        .toList();
        return latest.isEmpty() ? present : latest;
    }

    private static long lost(Heard heard) {
        long known = heard.sighting().historyComplete()
                ? 0
                : heard.sighting().fitness().lostMillis();
        return known < 0 ? Long.MAX_VALUE : known;
    }
}
