package org.haarbiter.master.admin;

import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.admin.Act;
import org.haarbiter.admin.AddressChange;
import org.haarbiter.admin.ClassChange;
import org.haarbiter.admin.EndpointsChange;
import org.haarbiter.admin.ExpectedGroup;
import org.haarbiter.admin.PolicyChange;
import org.haarbiter.admin.RecordsChange;
import org.haarbiter.admin.SiteChange;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.state.CheckedEndpoint;
import org.haarbiter.master.core.state.Drills;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.EndpointCheck;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.OnNoAcknowledger;
import org.haarbiter.master.core.state.RecordsByHand;
import org.haarbiter.master.core.state.TrafficClass;
import org.haarbiter.settings.Section;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.PositionKind;
import org.jspecify.annotations.Nullable;

/** Translates acts into commands for the decision thread. */
public final class Requests {
    private Requests() {}

    /**
     * The command for an act.
     *
     * @throws AdminException for a word that isn't known
     * @throws IllegalArgumentException if the decision thread has no part in the act: {@link Act.OfMaster} and {@link Act.RepairDns}
     */
    public static Command command(Act act) throws AdminException {
        String by = act.by();
        String reason = act.reason();
        if (act instanceof Act.Promote a) {
            return onEpoch(a.onEpoch(), new Command.Promote(a.group(), a.member(), a.acceptDataLoss(), by, reason));
        } else if (act instanceof Act.Switchover a) {
            return a.atWallMillis() == 0
                    ? onEpoch(a.onEpoch(), new Command.Switchover(a.group(), a.member(), by, reason))
                    : new Command.Schedule(a.group(), a.member(), a.atWallMillis(), by, reason);
        } else if (act instanceof Act.CancelSwitchover a) {
            return new Command.Unschedule(a.group(), by, reason);
        } else if (act instanceof Act.Failover a) {
            return onEpoch(a.onEpoch(), new Command.Failover(a.group(), a.member(), a.acceptDataLoss(), by, reason));
        } else if (act instanceof Act.Demote a) {
            return new Command.Demote(a.group(), a.member(), by, reason);
        } else if (act instanceof Act.Drill a) {
            return new Command.Drill(a.group(), false, by, reason);
        } else if (act instanceof Act.DrillKill a) {
            return onEpoch(a.onEpoch(), new Command.Drill(a.group(), true, by, reason));
        } else if (act instanceof Act.Fence a) {
            return onEpoch(a.onEpoch(), new Command.Fence(a.group(), a.member(), by, reason));
        } else if (act instanceof Act.Unfence a) {
            return new Command.Unfence(a.group(), a.member(), by, reason);
        } else if (act instanceof Act.Rebuild a) {
            return onEpoch(a.onEpoch(), new Command.Rebuild(a.group(), a.member(), a.donor(), by, reason));
        } else if (act instanceof Act.Ack a) {
            return new Command.Acknowledge(a.group(), by, reason);
        } else if (act instanceof Act.Note a) {
            return new Command.Note(a.group(), a.epoch(), by, reason);
        } else if (act instanceof Act.Pause a) {
            return a.site() == null
                    ? new Command.Pause(orEmpty(a.group()), by, reason, a.forMillis())
                    : new Command.PauseSite(siteOnly(a.site(), a.group()), by, reason, a.forMillis());
        } else if (act instanceof Act.Resume a) {
            return a.site() == null
                    ? new Command.Resume(orEmpty(a.group()), by, reason)
                    : new Command.ResumeSite(siteOnly(a.site(), a.group()), by, reason);
        } else if (act instanceof Act.StartDowntime a) {
            return new Command.StartDowntime(a.group(), a.member(), a.forMillis(), by, reason);
        } else if (act instanceof Act.EndDowntime a) {
            return new Command.EndDowntime(a.group(), a.member(), by, reason);
        } else if (act instanceof Act.Evacuate a) {
            return evacuate(a.site(), Evacuation.Act.EVACUATE, act);
        } else if (act instanceof Act.StopEvacuation a) {
            return evacuate(a.site(), Evacuation.Act.STOP, act);
        } else if (act instanceof Act.Return a) {
            return evacuate(a.site(), Evacuation.Act.RETURN, act);
        } else if (act instanceof Act.EndEvacuation a) {
            return evacuate(a.site(), Evacuation.Act.END, act);
        } else if (act instanceof Act.OfEndpoint a) {
            return new Command.OrderEndpoint(a.group(), a.member(), order(a), by, reason);
        } else if (act instanceof Act.SetPolicy a) {
            return changePolicy(a.group(), a.policy(), act);
        } else if (act instanceof Act.ExpectGroup a) {
            return expectGroup(a);
        } else if (act instanceof Act.ForgetGroup a) {
            return new Command.ForgetGroup(a.group(), by, reason);
        } else if (act instanceof Act.ReserveGroup a) {
            check("group", Section.groupProblem(a.group()));
            check("from", nameProblem(a.from()));
            return new Command.ReserveGroup(a.group(), a.from(), a.epoch(), by, reason);
        } else if (act instanceof Act.ReleaseGroup a) {
            check("to", nameProblem(a.to()));
            return onEpoch(a.onEpoch(), new Command.ReleaseGroup(a.group(), a.to(), by, reason));
        } else if (act instanceof Act.TakeOverGroup a) {
            return new Command.TakeOverGroup(a.group(), a.anyway(), by, reason);
        } else if (act instanceof Act.RemoveMember a) {
            return new Command.RemoveMember(a.group(), a.member(), by, reason);
        } else if (act instanceof Act.ConfirmAddresses a) {
            return confirmAddresses(a);
        } else if (act instanceof Act.SetClass a) {
            return setClass(a);
        } else if (act instanceof Act.RemoveClass a) {
            return new Command.SetClass(a.group(), className(a.trafficClass()), TrafficClass.REMOVED, by, reason);
        } else if (act instanceof Act.SetRecords a) {
            check("values", a.records().values().isEmpty() ? "none (must be one at least)" : null);
            return setRecords(a.records(), a.records().ttlSeconds(), act);
        } else if (act instanceof Act.RemoveRecords a) {
            check("values", a.records().values().isEmpty() ? null : a.records().values() + " (must be none)");
            return setRecords(a.records(), 0, act);
        } else if (act instanceof Act.SetEndpoints a) {
            return setEndpoints(a);
        } else if (act instanceof Act.RemoveEndpoints a) {
            return new Command.RemoveEndpoints(a.group(), by, reason);
        }
        throw new IllegalArgumentException(act + " is no command");
    }

    private static Command onEpoch(long epoch, Command.OfView command) {
        return epoch == 0 ? command : new Command.OnEpoch(command, epoch);
    }

    private static String siteOnly(SiteChange site, @Nullable String group) throws AdminException {
        check("group", group == null ? null : "'" + group + "' (must be missing where a site is given)");
        return siteName(site);
    }

    private static String siteName(SiteChange site) throws AdminException {
        check("site: name", site.name().isEmpty() ? "missing" : null);
        return site.name();
    }

    private static Command evacuate(SiteChange site, Evacuation.Act stage, Act act) throws AdminException {
        return new Command.Evacuate(siteName(site), stage, site.parallel(), act.by(), act.reason());
    }

    private static Command.EndpointAct order(Act.OfEndpoint act) {
        if (act instanceof Act.DrainEndpoint) {
            return Command.EndpointAct.DRAIN;
        } else if (act instanceof Act.UndrainEndpoint) {
            return Command.EndpointAct.UNDRAIN;
        } else if (act instanceof Act.HoldEndpoint) {
            return Command.EndpointAct.HOLD;
        } else if (act instanceof Act.HoldEndpointIn) {
            return Command.EndpointAct.HOLD_IN;
        } else if (act instanceof Act.HoldEndpointOut) {
            return Command.EndpointAct.HOLD_OUT;
        }
        return Command.EndpointAct.RELEASE;
    }

    private static Command expectGroup(Act.ExpectGroup act) throws AdminException {
        ExpectedGroup expected = act.expected();
        check("group", Section.groupProblem(act.group()));
        check(
                "engine",
                Section.NAME.matcher(expected.engine()).matches()
                        ? null
                        : "'" + expected.engine()
                                + "' (must be the word that the group's agents have in their settings)");
        return new Command.ExpectGroup(
                expected.engine(),
                Objects.requireNonNull(word("positionKind", expected.positionKind(), List.of(PositionKind.values()))),
                addresses(expected.members()),
                changePolicy(act.group(), act.policy() == null ? PolicyChange.NONE : act.policy(), act));
    }

    private static Command confirmAddresses(Act.ConfirmAddresses act) throws AdminException {
        check("changes", act.changes().isEmpty() ? "none (must be at least one)" : null);
        TreeMap<String, MemberEntries.Move> moves = new TreeMap<>();
        for (AddressChange change : act.changes()) {
            check("changes: member", nameProblem(change.member()));
            check(
                    "changes",
                    moves.containsKey(change.member()) ? change.member() + " is listed twice (must be once)" : null);
            moves.put(
                    change.member(),
                    new MemberEntries.Move(
                            endpoint("changes: from", change.from()), endpoint("changes: to", change.to())));
        }
        return new Command.ConfirmAddresses(act.group(), moves, act.by(), act.reason());
    }

    private static Endpoint endpoint(String field, String text) throws AdminException {
        try {
            return Endpoint.parse(text);
        } catch (IllegalArgumentException e) {
            throw new AdminException(AdminException.Kind.BAD_REQUEST, field + ": " + e.getMessage(), e);
        }
    }

    private static Command setClass(Act.SetClass act) throws AdminException {
        ClassChange change = act.trafficClass();
        String name = className(change);
        TrafficClass.Follows follows = word(
                "follows",
                change.follows(),
                List.of(TrafficClass.Follows.PRIMARY, TrafficClass.Follows.REPLICAS, TrafficClass.Follows.MEMBERS));
        TrafficClass.FallBack fallBack = change.fallBack().isEmpty()
                ? TrafficClass.FallBack.NONE
                : word("fallBack", change.fallBack(), List.of(TrafficClass.FallBack.values()));
        TreeSet<String> pins = new TreeSet<>(change.pins());
        check(
                "trafficClass",
                TrafficClass.problem(Objects.requireNonNull(follows), pins, Objects.requireNonNull(fallBack)));
        return new Command.SetClass(
                act.group(), name, new TrafficClass(follows, pins, fallBack), act.by(), act.reason());
    }

    private static String className(ClassChange change) throws AdminException {
        check("trafficClass: name", Section.groupProblem(change.name()));
        return change.name();
    }

    private static Command setRecords(RecordsChange change, int ttlSeconds, Act act) {
        return new Command.SetRecords(
                new RecordsByHand(
                        change.name().toLowerCase(Locale.ROOT),
                        change.type().toUpperCase(Locale.ROOT),
                        change.region(),
                        ttlSeconds,
                        change.values()),
                act.by(),
                act.reason());
    }

    private static Command setEndpoints(Act.SetEndpoints act) throws AdminException {
        EndpointsChange change = act.endpoints();
        String name = act.group();
        check("group", Section.groupProblem(name));
        check(
                "group",
                name.equals(name.toLowerCase(Locale.ROOT))
                        ? null
                        : "'" + name + "' (must be in small letters: the DNS doesn't tell them apart)");
        EndpointsChange.Check given = change.check();
        EndpointCheck check = new EndpointCheck(
                Objects.requireNonNull(word("check: kind", given.kind(), List.of(EndpointCheck.Kind.values()))),
                given.port(),
                given.path(),
                given.host(),
                given.expectedStatus(),
                given.expectedBody(),
                given.trusted(),
                given.intervalMillis(),
                given.timeoutMillis(),
                given.rise(),
                given.fall());
        TreeMap<String, CheckedEndpoint> endpoints = new TreeMap<>();
        for (Map.Entry<String, EndpointsChange.Endpoint> each :
                change.endpoints().entrySet()) {
            EndpointsChange.Endpoint wanted = each.getValue();
            check("endpoints", nameProblem(each.getKey()));
            check("endpoint " + each.getKey() + ": site", wanted.site().isEmpty() ? null : nameProblem(wanted.site()));
            endpoints.put(
                    each.getKey(),
                    new CheckedEndpoint(
                            address(each.getKey(), wanted.address()),
                            wanted.site(),
                            wanted.weight(),
                            wanted.order(),
                            wanted.capacity(),
                            new CheckedEndpoint.State(CheckedEndpoint.Health.UNCHECKED, "", 0, false, null)));
        }
        for (String region : change.loads().keySet()) {
            check("loads", region.isEmpty() ? null : nameProblem(region));
        }
        return new Command.SetEndpoints(
                new EndpointGroup(
                        name,
                        change.ttlSeconds(),
                        Objects.requireNonNull(word("mode", change.mode(), List.of(EndpointGroup.Mode.values()))),
                        change.minHealthy(),
                        check,
                        change.loads(),
                        0,
                        0,
                        endpoints),
                act.by(),
                act.reason());
    }

    private static @Nullable String nameProblem(String name) {
        return Section.NAME.matcher(name).matches() ? null : "'" + name + "' (must be a name)";
    }

    /** The canonical form of an address, in which addresses are compared. */
    private static String address(String endpoint, String given) throws AdminException {
        byte[] bytes = given.indexOf('%') >= 0 ? null : NetUtil.createByteArrayFromIpAddressString(given);
        if (bytes == null) {
            throw new AdminException(
                    AdminException.Kind.BAD_REQUEST,
                    "endpoint " + endpoint + ": address: '" + given
                            + "' (must be an IPv4 or IPv6 address, not a host name)");
        }
        try {
            return NetUtil.toAddressString(InetAddress.getByAddress(bytes));
        } catch (UnknownHostException e) {
            throw new AdminException(
                    AdminException.Kind.BAD_REQUEST, "endpoint " + endpoint + ": address: '" + given + "'", e);
        }
    }

    private static void check(String what, @Nullable String problem) throws AdminException {
        if (problem != null) {
            throw new AdminException(AdminException.Kind.BAD_REQUEST, what + ": " + problem);
        }
    }

    private static TreeSet<Endpoint> addresses(List<String> texts) throws AdminException {
        TreeSet<Endpoint> addresses = new TreeSet<>();
        for (String text : texts) {
            addresses.add(endpoint("members", text));
        }
        if (addresses.isEmpty() || texts.size() > ExpectedGroup.MOST_MEMBERS) {
            throw new AdminException(
                    AdminException.Kind.BAD_REQUEST,
                    "members: " + texts.size() + " addresses (must be 1 to " + ExpectedGroup.MOST_MEMBERS + ")");
        }
        return addresses;
    }

    private static Command.ChangePolicy changePolicy(String group, PolicyChange policy, Act act) throws AdminException {
        return new Command.ChangePolicy(
                group,
                word("durability", policy.durability(), List.of(Durability.values())),
                policy.maxLagMillis(),
                policy.maxLagTransactions(),
                word("onNoAcknowledger", policy.onNoAcknowledger(), List.of(OnNoAcknowledger.values())),
                policy.priority(),
                word("drills", policy.drills(), List.of(Drills.values())),
                act.by(),
                act.reason());
    }

    private static <E extends Enum<E>> @Nullable E word(String field, @Nullable String given, List<E> values)
            throws AdminException {
        if (given == null) {
            return null;
        }
        List<String> words = values.stream().map(Views::word).toList();
        int at = words.indexOf(given);
        if (at < 0) {
            throw new AdminException(
                    AdminException.Kind.BAD_REQUEST,
                    field + ": '" + given + "' (must be one of " + String.join(", ", words) + ")");
        }
        return values.get(at);
    }

    private static String orEmpty(@Nullable String text) {
        return text == null ? "" : text;
    }
}
