package org.haarbiter.master.core.acts;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.rules.PlannedSwitch;
import org.haarbiter.master.core.rules.Preference;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Detection;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Trigger;
import org.jspecify.annotations.Nullable;

/**
 * The plan of a manual switch that would start now. The switch is judged like a real one, but nothing is done.
 *
 * @param planned whether the primary is drained first; otherwise it is replaced as if it were lost
 * @param to the member that would take over, as far as that can be known before replicas are cut off; null if none would
 * @param accepted whether the switch would begin
 * @param sentence the answer that the operator would get
 * @param candidates all other members, the best first
 * @param after the group once the switch is done and its old primary, if well, follows; null if the switch wouldn't begin
 */
public record Plan(
        boolean planned,
        @Nullable String to,
        boolean accepted,
        String sentence,
        List<Candidate> candidates,
        @Nullable Group after) {

    private static final String BY = "plan";

    /** Copies the candidates. */
    public Plan {
        candidates = List.copyOf(candidates);
    }

    /**
     * A member that could take over.
     *
     * @param refusal the reason why the member can't take over; empty if it can
     * @param electable whether the member may be chosen automatically; other members must be named
     * @param lacks how much the primary was heard to have that this member hasn't received; -1 if either of them wasn't heard
     */
    public record Candidate(Member member, String refusal, boolean electable, long lacks) {}

    /**
     * Makes a plan.
     *
     * @param view the view of an adopted group
     * @param failover whether the primary is to be replaced as if it were lost, even if it is well
     * @param to the member that is to take over; null for the best
     */
    public static Plan of(ClusterState state, View view, boolean failover, @Nullable String to) {
        Group group = view.adopted();
        boolean planned = !failover && PlannedSwitch.primaryIsWell(view, group);
        List<Heard> able = new ArrayList<>();
        List<Candidate> named = new ArrayList<>();
        List<Candidate> unable = new ArrayList<>();
        for (Member member : group.members().values()) {
            if (member.name().equals(group.primary())) {
                continue;
            }
            Outcome outcome = command(group, planned, member.name()).judge(view);
            Heard heard = view.heardOf(member.name());
            if (outcome.entry() != null && heard != null && Suitability.electable(view, member)) {
                able.add(heard);
            } else {
                (outcome.entry() == null ? unable : named).add(candidate(view, member, outcome));
            }
        }
        List<Candidate> candidates = new ArrayList<>();
        while (!able.isEmpty()) {
            Heard best = Preference.best(view, able);
            able.remove(best);
            Member member = group.member(best.sighting().member());
            candidates.add(candidate(
                    view, member, command(group, planned, member.name()).judge(view)));
        }
        String best = candidates.isEmpty() ? null : candidates.get(0).member().name();
        candidates.addAll(named);
        candidates.addAll(unable);
        Outcome outcome = command(group, planned, to).judge(view);
        Entry entry = outcome.entry();
        String next = entry == null
                ? null
                : entry instanceof SwitchEntries.PreparationStarted p ? p.candidate() : to == null ? best : to;
        return new Plan(
                planned,
                next,
                entry != null,
                outcome.sentence(),
                candidates,
                next == null ? null : after(state, view, planned, next));
    }

    private static Command.OfView command(Group group, boolean planned, @Nullable String to) {
        return planned
                ? new Command.Switchover(group.name(), to, BY, BY)
                : new Command.Failover(group.name(), to, false, BY, BY);
    }

    private static Candidate candidate(View view, Member member, Outcome outcome) {
        Heard heard = view.heardOf(member.name());
        Heard primary = view.heardOf(view.adopted().primary());
        return new Candidate(
                member,
                outcome.entry() == null ? outcome.sentence() : "",
                Suitability.electable(view, member),
                heard == null || primary == null ? -1 : primary.received().beyond(heard.received()));
    }

    /** The group after the switch, computed from the very entries that the switch would write. */
    private static @Nullable Group after(ClusterState state, View view, boolean planned, String to) {
        Group group = view.adopted();
        TreeSet<String> followers = new TreeSet<>();
        group.followers().forEach(follower -> followers.add(follower.name()));
        long epoch = group.epoch() + 1;
        TreeMap<String, String> nothing = new TreeMap<>();
        List<Entry> entries = new ArrayList<>(List.of(
                new SwitchEntries.SwitchStarted(
                        group.name(),
                        group.epoch(),
                        Trigger.MANUAL,
                        planned,
                        to,
                        null,
                        false,
                        0,
                        false,
                        BY,
                        BY,
                        Detection.NONE,
                        nothing,
                        view.wallMillis()),
                new SwitchEntries.CandidateChosen(
                        group.name(), epoch, to, "", "", "", followers, BY, nothing, view.wallMillis()),
                new SwitchEntries.SwitchCompleted(group.name(), epoch, nothing, view.wallMillis())));
        if (PlannedSwitch.primaryIsWell(view, group)) {
            entries.add(
                    new MemberEntries.MemberJoined(group.name(), epoch, group.primaryMember(), BY, view.wallMillis()));
        }
        ClusterState next = state;
        for (Entry entry : entries) {
            next = entry.applyTo(next, state.namesIndex() + 1);
        }
        return next.group(group.name());
    }
}
