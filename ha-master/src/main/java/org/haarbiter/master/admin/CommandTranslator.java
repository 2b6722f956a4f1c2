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
import org.haarbiter.common.api.AddressChange;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.DnsRecordSpec;
import org.haarbiter.common.api.EndpointGroupSpec;
import org.haarbiter.common.api.GroupRegistration;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.SiteSpec;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.PositionKind;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.master.core.commands.Command;
import org.haarbiter.master.core.state.CheckedEndpoint;
import org.haarbiter.master.core.state.DrillPolicy;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.EndpointCheck;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.StaticRecords;
import org.haarbiter.master.core.state.TrafficClass;
import org.jspecify.annotations.Nullable;

/** Translates acts into commands for the decision thread. */
public final class CommandTranslator {
    private CommandTranslator() {}

    /**
     * The command for an act.
     *
     * @throws AdminException for a word that isn't known
     * @throws IllegalArgumentException if the decision thread has no part in the act: {@link AdminCommand.MasterScoped} and {@link AdminCommand.RepairDns}
     */
    public static Command translate(AdminCommand request) throws AdminException {
        String actor = request.actor();
        String reason = request.reason();
        if (request instanceof AdminCommand.Promote r) {
            return withExpectedEpoch(
                    r.expectedEpoch(), new Command.Promote(r.group(), r.member(), r.acceptDataLoss(), actor, reason));
        } else if (request instanceof AdminCommand.Switchover r) {
            return r.scheduledAtMillis() == 0
                    ? withExpectedEpoch(r.expectedEpoch(), new Command.Switchover(r.group(), r.member(), actor, reason))
                    : new Command.Schedule(r.group(), r.member(), r.scheduledAtMillis(), actor, reason);
        } else if (request instanceof AdminCommand.CancelSwitchover r) {
            return new Command.Unschedule(r.group(), actor, reason);
        } else if (request instanceof AdminCommand.Failover r) {
            return withExpectedEpoch(
                    r.expectedEpoch(), new Command.Failover(r.group(), r.member(), r.acceptDataLoss(), actor, reason));
        } else if (request instanceof AdminCommand.Demote r) {
            return new Command.Demote(r.group(), r.member(), actor, reason);
        } else if (request instanceof AdminCommand.Drill r) {
            return new Command.Drill(r.group(), false, actor, reason);
        } else if (request instanceof AdminCommand.DrillKill r) {
            return withExpectedEpoch(r.expectedEpoch(), new Command.Drill(r.group(), true, actor, reason));
        } else if (request instanceof AdminCommand.Fence r) {
            return withExpectedEpoch(r.expectedEpoch(), new Command.Fence(r.group(), r.member(), actor, reason));
        } else if (request instanceof AdminCommand.Unfence r) {
            return new Command.Unfence(r.group(), r.member(), actor, reason);
        } else if (request instanceof AdminCommand.Rebuild r) {
            return withExpectedEpoch(
                    r.expectedEpoch(), new Command.Rebuild(r.group(), r.member(), r.donor(), actor, reason));
        } else if (request instanceof AdminCommand.Ack r) {
            return new Command.Acknowledge(r.group(), actor, reason);
        } else if (request instanceof AdminCommand.Note r) {
            return new Command.Note(r.group(), r.epoch(), actor, reason);
        } else if (request instanceof AdminCommand.Pause r) {
            return r.site() == null
                    ? new Command.Pause(orEmpty(r.group()), actor, reason, r.durationMillis())
                    : new Command.PauseSite(siteOnly(r.site(), r.group()), actor, reason, r.durationMillis());
        } else if (request instanceof AdminCommand.Resume r) {
            return r.site() == null
                    ? new Command.Resume(orEmpty(r.group()), actor, reason)
                    : new Command.ResumeSite(siteOnly(r.site(), r.group()), actor, reason);
        } else if (request instanceof AdminCommand.StartDowntime r) {
            return new Command.StartDowntime(r.group(), r.member(), r.durationMillis(), actor, reason);
        } else if (request instanceof AdminCommand.EndDowntime r) {
            return new Command.EndDowntime(r.group(), r.member(), actor, reason);
        } else if (request instanceof AdminCommand.Evacuate r) {
            return evacuate(r.site(), Evacuation.Action.EVACUATE, request);
        } else if (request instanceof AdminCommand.StopEvacuation r) {
            return evacuate(r.site(), Evacuation.Action.STOP, request);
        } else if (request instanceof AdminCommand.Failback r) {
            return evacuate(r.site(), Evacuation.Action.RETURN, request);
        } else if (request instanceof AdminCommand.EndEvacuation r) {
            return evacuate(r.site(), Evacuation.Action.END, request);
        } else if (request instanceof AdminCommand.EndpointScoped r) {
            return new Command.OverrideEndpoint(r.group(), r.member(), endpointAction(r), actor, reason);
        } else if (request instanceof AdminCommand.SetPolicy r) {
            return changePolicy(r.group(), r.policy(), request);
        } else if (request instanceof AdminCommand.RegisterGroup r) {
            return registerGroup(r);
        } else if (request instanceof AdminCommand.DeleteGroup r) {
            return new Command.DeleteGroup(r.group(), actor, reason);
        } else if (request instanceof AdminCommand.ReserveGroup r) {
            check("group", SettingsSection.groupNameError(r.group()));
            check("from", nameProblem(r.from()));
            return new Command.ReserveGroup(r.group(), r.from(), r.epoch(), actor, reason);
        } else if (request instanceof AdminCommand.ReleaseGroup r) {
            check("to", nameProblem(r.to()));
            return withExpectedEpoch(r.expectedEpoch(), new Command.ReleaseGroup(r.group(), r.to(), actor, reason));
        } else if (request instanceof AdminCommand.TakeOverGroup r) {
            return new Command.TakeOverGroup(r.group(), r.force(), actor, reason);
        } else if (request instanceof AdminCommand.RemoveMember r) {
            return new Command.RemoveMember(r.group(), r.member(), actor, reason);
        } else if (request instanceof AdminCommand.ConfirmAddresses r) {
            return confirmAddresses(r);
        } else if (request instanceof AdminCommand.SetTrafficClass r) {
            return setTrafficClass(r);
        } else if (request instanceof AdminCommand.RemoveTrafficClass r) {
            return new Command.SetTrafficClass(
                    r.group(), trafficClassName(r.trafficClass()), TrafficClass.REMOVED, actor, reason);
        } else if (request instanceof AdminCommand.SetRecords r) {
            check("values", r.records().values().isEmpty() ? "none (must be one at least)" : null);
            return setRecords(r.records(), r.records().ttlSeconds(), request);
        } else if (request instanceof AdminCommand.RemoveRecords r) {
            check("values", r.records().values().isEmpty() ? null : r.records().values() + " (must be none)");
            return setRecords(r.records(), 0, request);
        } else if (request instanceof AdminCommand.SetEndpoints r) {
            return setEndpoints(r);
        } else if (request instanceof AdminCommand.RemoveEndpoints r) {
            return new Command.RemoveEndpoints(r.group(), actor, reason);
        }
        throw new IllegalArgumentException(request + " is no command");
    }

    private static Command withExpectedEpoch(long epoch, Command.SnapshotCommand command) {
        return epoch == 0 ? command : new Command.IfEpoch(command, epoch);
    }

    private static String siteOnly(SiteSpec site, @Nullable String group) throws AdminException {
        check("group", group == null ? null : "'" + group + "' (must be missing where a site is given)");
        return siteName(site);
    }

    private static String siteName(SiteSpec site) throws AdminException {
        check("site: name", site.name().isEmpty() ? "missing" : null);
        return site.name();
    }

    private static Command evacuate(SiteSpec site, Evacuation.Action stage, AdminCommand request)
            throws AdminException {
        return new Command.Evacuate(siteName(site), stage, site.parallel(), request.actor(), request.reason());
    }

    private static Command.EndpointAction endpointAction(AdminCommand.EndpointScoped request) {
        if (request instanceof AdminCommand.DrainEndpoint) {
            return Command.EndpointAction.DRAIN;
        } else if (request instanceof AdminCommand.UndrainEndpoint) {
            return Command.EndpointAction.UNDRAIN;
        } else if (request instanceof AdminCommand.OverrideEndpoint) {
            return Command.EndpointAction.FREEZE;
        } else if (request instanceof AdminCommand.OverrideEndpointUp) {
            return Command.EndpointAction.FORCE_UP;
        } else if (request instanceof AdminCommand.OverrideEndpointDown) {
            return Command.EndpointAction.FORCE_DOWN;
        }
        return Command.EndpointAction.CLEAR;
    }

    private static Command registerGroup(AdminCommand.RegisterGroup request) throws AdminException {
        GroupRegistration spec = request.registration();
        check("group", SettingsSection.groupNameError(request.group()));
        check(
                "engine",
                SettingsSection.NAME.matcher(spec.engine()).matches()
                        ? null
                        : "'" + spec.engine() + "' (must be the word that the group's agents have in their settings)");
        return new Command.RegisterGroup(
                spec.engine(),
                Objects.requireNonNull(parseEnum("positionKind", spec.positionKind(), List.of(PositionKind.values()))),
                parseAddresses(spec.members()),
                changePolicy(request.group(), request.policy() == null ? PolicyPatch.NONE : request.policy(), request));
    }

    private static Command confirmAddresses(AdminCommand.ConfirmAddresses request) throws AdminException {
        check("changes", request.changes().isEmpty() ? "none (must be at least one)" : null);
        TreeMap<String, MemberEntries.Move> moves = new TreeMap<>();
        for (AddressChange change : request.changes()) {
            check("changes: member", nameProblem(change.member()));
            check(
                    "changes",
                    moves.containsKey(change.member()) ? change.member() + " is listed twice (must be once)" : null);
            moves.put(
                    change.member(),
                    new MemberEntries.Move(
                            parseHostPort("changes: from", change.from()), parseHostPort("changes: to", change.to())));
        }
        return new Command.ConfirmAddresses(request.group(), moves, request.actor(), request.reason());
    }

    private static HostPort parseHostPort(String field, String text) throws AdminException {
        try {
            return HostPort.parse(text);
        } catch (IllegalArgumentException e) {
            throw new AdminException(AdminException.Kind.BAD_REQUEST, field + ": " + e.getMessage(), e);
        }
    }

    private static Command setTrafficClass(AdminCommand.SetTrafficClass request) throws AdminException {
        TrafficClassSpec spec = request.trafficClass();
        String name = trafficClassName(spec);
        TrafficClass.Target target = parseEnum(
                "target",
                spec.target(),
                List.of(TrafficClass.Target.PRIMARY, TrafficClass.Target.REPLICAS, TrafficClass.Target.MEMBERS));
        TrafficClass.Fallback fallback = spec.fallback().isEmpty()
                ? TrafficClass.Fallback.NONE
                : parseEnum("fallback", spec.fallback(), List.of(TrafficClass.Fallback.values()));
        TreeSet<String> pins = new TreeSet<>(spec.pins());
        check(
                "trafficClass",
                TrafficClass.problem(Objects.requireNonNull(target), pins, Objects.requireNonNull(fallback)));
        return new Command.SetTrafficClass(
                request.group(), name, new TrafficClass(target, pins, fallback), request.actor(), request.reason());
    }

    private static String trafficClassName(TrafficClassSpec spec) throws AdminException {
        check("trafficClass: name", SettingsSection.groupNameError(spec.name()));
        return spec.name();
    }

    private static Command setRecords(DnsRecordSpec spec, int ttlSeconds, AdminCommand request) {
        return new Command.SetRecords(
                new StaticRecords(
                        spec.name().toLowerCase(Locale.ROOT),
                        spec.type().toUpperCase(Locale.ROOT),
                        spec.region(),
                        ttlSeconds,
                        spec.values()),
                request.actor(),
                request.reason());
    }

    private static Command setEndpoints(AdminCommand.SetEndpoints request) throws AdminException {
        EndpointGroupSpec spec = request.endpoints();
        String name = request.group();
        check("group", SettingsSection.groupNameError(name));
        check(
                "group",
                name.equals(name.toLowerCase(Locale.ROOT))
                        ? null
                        : "'" + name + "' (must be in small letters: the DNS doesn't tell them apart)");
        EndpointGroupSpec.Check checkSpec = spec.check();
        EndpointCheck check = new EndpointCheck(
                Objects.requireNonNull(
                        parseEnum("check: kind", checkSpec.kind(), List.of(EndpointCheck.Kind.values()))),
                checkSpec.port(),
                checkSpec.path(),
                checkSpec.host(),
                checkSpec.expectedStatus(),
                checkSpec.expectedBody(),
                checkSpec.verifyCertificate(),
                checkSpec.intervalMillis(),
                checkSpec.timeoutMillis(),
                checkSpec.rise(),
                checkSpec.fall());
        TreeMap<String, CheckedEndpoint> endpoints = new TreeMap<>();
        for (Map.Entry<String, EndpointGroupSpec.Endpoint> entry :
                spec.endpoints().entrySet()) {
            EndpointGroupSpec.Endpoint endpointSpec = entry.getValue();
            check("endpoints", nameProblem(entry.getKey()));
            check(
                    "endpoint " + entry.getKey() + ": site",
                    endpointSpec.site().isEmpty() ? null : nameProblem(endpointSpec.site()));
            endpoints.put(
                    entry.getKey(),
                    new CheckedEndpoint(
                            canonicalAddress(entry.getKey(), endpointSpec.address()),
                            endpointSpec.site(),
                            endpointSpec.weight(),
                            endpointSpec.order(),
                            endpointSpec.capacity(),
                            new CheckedEndpoint.State(CheckedEndpoint.Health.UNCHECKED, "", 0, false, null)));
        }
        for (String region : spec.loads().keySet()) {
            check("loads", region.isEmpty() ? null : nameProblem(region));
        }
        return new Command.SetEndpoints(
                new EndpointGroup(
                        name,
                        spec.ttlSeconds(),
                        Objects.requireNonNull(parseEnum("mode", spec.mode(), List.of(EndpointGroup.Mode.values()))),
                        spec.minHealthy(),
                        check,
                        spec.loads(),
                        0,
                        0,
                        endpoints),
                request.actor(),
                request.reason());
    }

    private static @Nullable String nameProblem(String name) {
        return SettingsSection.NAME.matcher(name).matches() ? null : "'" + name + "' (must be a name)";
    }

    /** The canonical form of an address, in which addresses are compared. */
    private static String canonicalAddress(String endpoint, String text) throws AdminException {
        byte[] bytes = text.indexOf('%') >= 0 ? null : NetUtil.createByteArrayFromIpAddressString(text);
        if (bytes == null) {
            throw new AdminException(
                    AdminException.Kind.BAD_REQUEST,
                    "endpoint " + endpoint + ": address: '" + text
                            + "' (must be an IPv4 or IPv6 address, not a host name)");
        }
        try {
            return NetUtil.toAddressString(InetAddress.getByAddress(bytes));
        } catch (UnknownHostException e) {
            throw new AdminException(
                    AdminException.Kind.BAD_REQUEST, "endpoint " + endpoint + ": address: '" + text + "'", e);
        }
    }

    private static void check(String field, @Nullable String problem) throws AdminException {
        if (problem != null) {
            throw new AdminException(AdminException.Kind.BAD_REQUEST, field + ": " + problem);
        }
    }

    private static TreeSet<HostPort> parseAddresses(List<String> texts) throws AdminException {
        TreeSet<HostPort> addresses = new TreeSet<>();
        for (String text : texts) {
            addresses.add(parseHostPort("members", text));
        }
        if (addresses.isEmpty() || texts.size() > GroupRegistration.MAX_MEMBERS) {
            throw new AdminException(
                    AdminException.Kind.BAD_REQUEST,
                    "members: " + texts.size() + " addresses (must be 1 to " + GroupRegistration.MAX_MEMBERS + ")");
        }
        return addresses;
    }

    private static Command.ChangePolicy changePolicy(String group, PolicyPatch policy, AdminCommand request)
            throws AdminException {
        return new Command.ChangePolicy(
                group,
                parseEnum("durability", policy.durability(), List.of(Durability.values())),
                policy.maxLagMillis(),
                policy.maxLagTransactions(),
                parseEnum("onNoSyncReplica", policy.onNoSyncReplica(), List.of(NoSyncReplicaPolicy.values())),
                policy.priority(),
                parseEnum("drills", policy.drills(), List.of(DrillPolicy.values())),
                request.actor(),
                request.reason());
    }

    private static <E extends Enum<E>> @Nullable E parseEnum(String field, @Nullable String text, List<E> values)
            throws AdminException {
        if (text == null) {
            return null;
        }
        List<String> labels = values.stream().map(Views::label).toList();
        int index = labels.indexOf(text);
        if (index < 0) {
            throw new AdminException(
                    AdminException.Kind.BAD_REQUEST,
                    field + ": '" + text + "' (must be one of " + String.join(", ", labels) + ")");
        }
        return values.get(index);
    }

    private static String orEmpty(@Nullable String text) {
        return text == null ? "" : text;
    }
}
