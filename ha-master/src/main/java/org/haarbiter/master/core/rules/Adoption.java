package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.hearing.EpochReports;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Expected;
import org.haarbiter.master.core.state.FormerGroup;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Lineage;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries.GroupAdopted;
import org.haarbiter.master.core.state.Orders;
import org.haarbiter.master.core.state.Past;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.Serving;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.master.core.state.Streak;
import org.haarbiter.master.core.state.Switches;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.EpochStamp;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/** The rule that adopts groups. */
public final class Adoption {

    /** {@link Rule#ADOPT}. */
    static Verdict check(View view) {
        if (view.group() != null) {
            return new Pass("the group is adopted");
        }
        String elsewhere = keptElsewhere(view);
        return elsewhere != null ? new Hold(elsewhere) : ifFree(view);
    }

    /** Why the group isn't adopted whatever its agents report, as a sentence; null unless another cluster keeps it. */
    public static @Nullable String keptElsewhere(View view) {
        return view.around().keptBy().isEmpty()
                ? null
                : "not adopted: cluster " + view.around().keptBy() + " keeps it ("
                        + (view.around().expected() == null
                                ? "take these masters out of its agents' settings"
                                : "it is to move here: hactl group move " + view.name()
                                        + " --to CLUSTER --reason ... goes on")
                        + ")";
    }

    /** Why not even an operator may adopt the group; null unless one of its servers runs in a mode that agents cannot manage. */
    public static @Nullable Hold unsupportedMember(View view) {
        for (Heard heard : view.heard().values()) {
            Problem unsupported = heard.sighting().fitness().unsupportedMode();
            if (unsupported != null) {
                return new Hold(
                        "not adopted: " + heard.sighting().member() + " cannot be managed: " + unsupported.message(),
                        Advice.of(unsupported));
            }
        }
        return null;
    }

    /** The verdict on a group that isn't adopted, if no other cluster kept it. */
    public static Verdict ifFree(View view) {
        if (view.around().taken() != null) {
            return new Hold(view.around().taken());
        }
        Hold unsupported = unsupportedMember(view);
        if (unsupported != null) {
            return unsupported;
        }
        List<Heard> members = List.copyOf(view.heard().values());
        if (!view.said().speechless().isEmpty()) {
            return new Hold(speechless(view));
        }
        FormerGroup former = view.around().former();
        for (Heard heard : members) {
            if (heard.sighting().acceptedEpoch() > (former == null ? 0 : former.epoch())) {
                return new Hold(
                        "not adopted: the agent of " + heard.sighting().member() + " obeys other masters, at epoch "
                                + heard.sighting().acceptedEpoch()
                                + " (a group that comes from another cluster must be moved: docs/clusters.md;"
                                + " if those masters are gone for good, restart its agents or name the primary)",
                        namePrimary(view));
            }
        }
        String unexpected = unlikeExpected(view);
        if (unexpected != null) {
            return new Hold(
                    "not adopted: " + unexpected,
                    Advice.adopts(view, "", "To adopt the group as it is")
                            .after(Advice.run("To stop waiting", "group forget " + view.name())
                                    .remedy()));
        }
        if (members.size() < 2) {
            return new Hold(
                    "not adopted: " + (members.isEmpty() ? "no member is" : "only one member is") + " heard of",
                    Advice.adopts(view, "", "To adopt the group anyway"));
        }
        long settledSince =
                Math.max(view.leadership().leaderSinceNanos(), view.leadership().listeningSinceNanos());
        List<Heard> heads = new ArrayList<>();
        for (Heard heard : members) {
            Sighting s = heard.sighting();
            settledSince = Math.max(
                    settledSince,
                    Math.max(heard.since().firstNanos(), heard.since().stateNanos()));
            if (!view.in(ServerState.RUNNING, s.member())) {
                return new Hold("not adopted: " + s.member() + " is " + view.describe(s.member(), heard));
            }
            if (s.rebuilding()) {
                return new Hold("not adopted: the data of " + s.member() + " isn't whole");
            }
            if (s.positionKind().streamed() ? s.writable() : s.source() == null) {
                heads.add(heard);
            }
        }
        if (heads.size() != 1) {
            boolean streamed = members.get(0).sighting().positionKind().streamed();
            return new Hold(
                    "not adopted: " + heads.size()
                            + (streamed ? " members take writes (" : " members follow nobody (")
                            + String.join(
                                    ", ",
                                    heads.stream()
                                            .map(h -> h.sighting().member())
                                            .toList())
                            + "), so it isn't clear which is the primary",
                    namePrimary(view));
        }
        Heard head = heads.get(0);
        String replaced = replaced(view, head);
        if (replaced != null) {
            return new Hold("not adopted: " + replaced, namePrimary(view));
        }
        List<Problem> obstacles = head.sighting().fitness().obstacles();
        if (!obstacles.isEmpty()) {
            // Once adopted it would be fenced and opened by an agent that can't do either.
            return new Hold(
                    "not adopted: " + head.sighting().member() + " can't do a primary's work: "
                            + obstacles.get(0).message(),
                    Advice.of(obstacles.get(0)));
        }
        if (!head.sighting().historyComplete() && !head.sighting().writable()) {
            return new Hold(
                    "not adopted: " + head.sighting().member()
                            + " was restarted and may have dropped acknowledged writes",
                    Advice.adopts(view, " --accept-data-loss", "To accept data loss"));
        }
        for (Heard heard : members) {
            Sighting s = heard.sighting();
            if (s.member().equals(head.sighting().member())) {
                continue;
            }
            if (!s.positionKind().streamed() && !head.sighting().address().equals(s.source())) {
                return new Hold("not adopted: " + s.member() + " follows " + s.source()
                        + ", which is not the address of " + head.sighting().member() + " ("
                        + head.sighting().address() + ")");
            }
            if (s.writable()) {
                return new Hold("not adopted: " + s.member() + " is a replica and takes writes (set it read-only)");
            }
            if (s.positionKind() != head.sighting().positionKind()) {
                return new Hold(
                        "not adopted: " + s.member() + " and " + head.sighting().member() + " are different engines");
            }
            if (!head.received().covers(heard.received()) && !head.sighting().writable()) {
                return new Hold(
                        "not adopted: " + Membership.surplus(heard, head),
                        Advice.adopts(view, " --accept-data-loss", "To adopt the group without those writes"));
            }
        }
        if (view.nowNanos() - settledSince < Limits.nanos(view.limits().waits().adoptMillis())) {
            return new Hold("not adopted yet: the topology is new");
        }
        return adopt(
                view,
                head,
                false,
                "rule ADOPT",
                "the others follow " + head.sighting().address());
    }

    private static Advice namePrimary(View view) {
        String primary = EpochReports.newest(view.said().epochs().stamps()).primary();
        if (primary.isEmpty()) {
            return Advice.adopts(view, "", "To name the primary");
        }
        return Advice.run("To name the primary once it is running", "promote " + view.name() + " " + primary);
    }

    /** Why a read-only member may lack writes: the agents know of another primary that the log does not. Null if they do not. */
    public static @Nullable String replaced(View view, Heard member) {
        Group group = view.group();
        EpochReports epochs = view.said().epochs();
        EpochStamp newest = EpochReports.newest(group == null ? epochs.stamps() : epochs.unknownTo(group));
        FormerGroup former = view.around().former();
        String name = member.sighting().member();
        return member.sighting().writable()
                        || newest.epoch() <= (former == null ? 0 : former.epoch())
                        || newest.primary().equals(name)
                ? null
                : name + " may have outdated data, because the agents know " + LogRecovery.describe(newest);
    }

    /**
     * Explains that adoption waits for agents that haven't reached their servers. A part of a group isn't enough: an unseen server may
     * be its primary.
     */
    private static String speechless(View view) {
        List<String> names = List.copyOf(view.said().speechless().keySet());
        return names.size() == 1
                ? "not adopted: the agent of " + names.get(0) + " hasn't reached its server yet"
                : "not adopted: the agents of " + String.join(", ", names) + " haven't reached their servers yet";
    }

    /** The differences from an operator's announcement, with the remedy; null if there are none, or nothing was announced. */
    public static @Nullable String unlikeExpected(View view) {
        Expected expected = view.around().expected();
        if (expected == null) {
            return null;
        }
        List<String> differences = new ArrayList<>();
        for (Heard heard : view.heard().values()) {
            Sighting s = heard.sighting();
            if (!expected.members().contains(s.address())) {
                differences.add(s.member() + " is at " + s.address() + ", and expected are "
                        + Expected.words(expected.members()) + " (see 'address' in its agent's settings)");
            }
            if (!s.engine().equals(expected.engine())) {
                differences.add(s.member() + " is a server of engine " + s.engine() + ", and expected is "
                        + expected.engine() + " (see 'group' and 'engine' in its agent's settings)");
            }
        }
        SortedSet<Endpoint> awaited = view.awaited();
        if (!awaited.isEmpty()) {
            differences.add("nothing is heard of the agents of " + Expected.words(awaited)
                    + ", which are expected (start ha-agent beside these servers)");
        }
        return differences.isEmpty() ? null : String.join("; ", differences);
    }

    /** The ID that the log or the agents already have for the group; 0 if there is none. */
    private static long groupId(View view, Sighting primary) {
        Group outdated = view.group();
        if (outdated != null) {
            return outdated.stamp().groupId();
        }
        long ofPrimary = primary.peering().stamp().groupId();
        return ofPrimary != 0
                ? ofPrimary
                : EpochReports.newest(view.said().epochs().stamps()).groupId();
    }

    public static Act adopt(View view, Heard head, boolean acceptDataLoss, String by, String evidence) {
        Sighting primary = head.sighting();
        Group outdated = view.group();
        Policy policy = outdated == null ? view.policyOnAdoption(primary.positionKind()) : outdated.policy();
        TreeMap<String, Member> members = new TreeMap<>();
        if (outdated != null) {
            // A member that does not report may have been left behind by a switch that the log lacks.
            outdated.members()
                    .forEach((name, m) -> members.put(
                            name,
                            new Member(name, m.site(), m.address(), m.serverId(), m.electable(), Standing.AWAY, null)));
        }
        for (Heard heard : view.heard().values()) {
            Sighting s = heard.sighting();
            // Whoever follows the primary may have acknowledged, and counts even while it is down. Others join once
            // they are fenced and their history is known: one that took writes before may have commits that still
            // wait, and show in no position until its server is restarted.
            boolean follows = (primary.positionKind().streamed()
                            ? !s.writable()
                            : primary.address().equals(s.source()))
                    && (head.received().covers(heard.received()) || (primary.writable() && !acceptDataLoss));
            boolean there = s.member().equals(primary.member()) || follows;
            Standing standing = there ? Standing.FOLLOWING : Standing.AWAY;
            members.put(s.member(), Member.of(s, standing));
        }
        Group group = new Group(
                view.name(),
                primary.engine(),
                primary.positionKind(),
                policy,
                1,
                new Group.Reign(primary.member(), primary.instance(), 0, "", new TreeSet<>(), ""),
                new Phase.Steady(),
                members,
                new Group.Maintenance(null, new TreeMap<>(), Orders.NONE),
                new Group.History(Streak.NONE, Lineage.UNKNOWN, Past.NONE),
                new Group.Names(new TreeMap<>(), Serving.ofAll(members.navigableKeySet()), 0),
                Switches.NONE);
        // A primary that is open already promises only what it does already; a fenced one opens on our terms.
        int acknowledgers = primary.writable()
                ? Math.min(primary.acknowledgersRequired(), group.acknowledgersWanted())
                : group.acknowledgersAtFirst();
        return new Act(
                new GroupAdopted(
                        view.name(),
                        primary.engine(),
                        primary.positionKind(),
                        policy,
                        new GroupAdopted.Start(primary.member(), primary.instance(), acknowledgers, primary.received()),
                        acceptDataLoss,
                        members,
                        outdated == null ? 0 : outdated.epoch(),
                        EpochReports.newest(view.said().epochs().stamps()).epoch(),
                        groupId(view, primary),
                        by,
                        evidence,
                        view.wallMillis()),
                "adopted with primary " + primary.member());
    }
}
