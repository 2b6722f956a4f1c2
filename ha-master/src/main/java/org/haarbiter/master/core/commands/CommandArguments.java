package org.haarbiter.master.core.commands;

import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.api.AddressChange;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.DnsRecordSpec;
import org.haarbiter.common.api.EndpointGroupSpec;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.SiteSpec;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.common.model.CheckKind;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.dns.StaticRecords;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.haarbiter.master.core.state.policy.DrillPolicy;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.policy.RebuildPolicy;
import org.haarbiter.master.core.state.policy.SitePolicy;
import org.haarbiter.master.core.state.policy.Survival;
import org.jspecify.annotations.Nullable;

/**
 * Parses command arguments into the types of the replicated state. Every method throws {@link InvalidCommandException}
 * for a malformed argument; none reads the state. Stateless.
 */
public final class CommandArguments {
    private CommandArguments() {}

    /** The enum values of a {@link PolicyPatch}; null means unchanged. */
    record PolicyModes(
            @Nullable Durability durability,
            @Nullable NoSyncReplicaPolicy onNoSyncReplica,
            @Nullable DrillPolicy drills,
            @Nullable SitePolicy sitePolicy,
            @Nullable RebuildPolicy rebuild,
            @Nullable Survival survive) {}

    static PolicyModes policyModes(PolicyPatch patch) {
        checkRange("catchUpTimeoutMillis", patch.catchUpTimeoutMillis(), PolicyPatch.MAX_CATCH_UP_TIMEOUT_MILLIS);
        if (patch.promotionPriorities() != null) {
            patch.promotionPriorities().forEach((member, priority) -> {
                checkName("promotionPriorities", member);
                checkRange("promotionPriorities: " + member, priority, PolicyPatch.MAX_PROMOTION_PRIORITY);
            });
        }
        return new PolicyModes(
                parseOptionalEnum("durability", patch.durability(), Durability.values()),
                parseOptionalEnum("onNoSyncReplica", patch.onNoSyncReplica(), NoSyncReplicaPolicy.values()),
                parseOptionalEnum("drills", patch.drills(), DrillPolicy.values()),
                parseOptionalEnum("sitePolicy", patch.sitePolicy(), SitePolicy.values()),
                parseOptionalEnum("rebuild", patch.rebuild(), RebuildPolicy.values()),
                parseOptionalEnum("survive", patch.survive(), Survival.values()));
    }

    private static void checkRange(String field, @Nullable Long value, long max) {
        check(field, value == null || (value >= 0 && value <= max) ? null : value + " (must be 0 to " + max + ")");
    }

    /** Checks the site of a command, which must not name a group as well. */
    static void checkSite(@Nullable SiteSpec site, @Nullable String group) {
        if (site != null) {
            check("group", group == null ? null : "'" + group + "' (must be omitted if a site is given)");
            check("site: name", site.name().isEmpty() ? "missing" : null);
        }
    }

    /** Returns the address changes by member name. */
    static SortedMap<String, MemberEntries.Move> moves(AdminCommand.ConfirmAddresses command) {
        check("changes", command.changes().isEmpty() ? "none (must be at least one)" : null);
        TreeMap<String, MemberEntries.Move> moves = new TreeMap<>();
        for (AddressChange change : command.changes()) {
            checkName("changes: member", change.member());
            check(
                    "changes",
                    moves.containsKey(change.member()) ? change.member() + " is listed twice (must be once)" : null);
            moves.put(
                    change.member(),
                    new MemberEntries.Move(
                            parseHostPort("changes: from", change.from()), parseHostPort("changes: to", change.to())));
        }
        return moves;
    }

    static void checkTrafficClassName(TrafficClassSpec spec) {
        check("trafficClass: name", NameSyntax.groupNameError(spec.name()));
    }

    static TrafficClass trafficClass(TrafficClassSpec spec) {
        checkTrafficClassName(spec);
        TrafficClass.Target target = parseEnum(
                "target",
                spec.target(),
                List.of(TrafficClass.Target.PRIMARY, TrafficClass.Target.REPLICAS, TrafficClass.Target.MEMBERS));
        TrafficClass.Fallback fallback = spec.fallback().isEmpty()
                ? TrafficClass.Fallback.NONE
                : parseEnum("fallback", spec.fallback(), List.of(TrafficClass.Fallback.values()));
        TreeSet<String> pins = new TreeSet<>(spec.pins());
        check("trafficClass", TrafficClass.problem(target, pins, fallback));
        return new TrafficClass(target, pins, fallback);
    }

    /** Returns the records to set, with the name in lower case and the type in upper case. */
    public static StaticRecords recordsToSet(AdminCommand.SetRecords command) {
        check("values", command.records().values().isEmpty() ? "none (must be at least one)" : null);
        return records(command.records(), command.records().ttlSeconds());
    }

    /** Returns records without values, which is how the log expresses a removal. */
    static StaticRecords recordsToRemove(AdminCommand.RemoveRecords command) {
        List<String> values = command.records().values();
        check("values", values.isEmpty() ? null : values + " (must be none)");
        return records(command.records(), 0);
    }

    private static StaticRecords records(DnsRecordSpec spec, int ttlSeconds) {
        return new StaticRecords(
                spec.name().toLowerCase(Locale.ROOT),
                spec.type().toUpperCase(Locale.ROOT),
                spec.region(),
                ttlSeconds,
                spec.values());
    }

    /** Returns the desired endpoint group; all its endpoints are unchecked. */
    static EndpointGroup endpointGroup(AdminCommand.SetEndpoints command) {
        EndpointGroupSpec spec = command.endpoints();
        String name = command.group();
        check("group", NameSyntax.groupNameError(name));
        if (!name.equals(name.toLowerCase(Locale.ROOT))) {
            throw new InvalidCommandException(
                    "group", "'" + name + "' (must be lower case, because DNS names are case-insensitive)");
        }
        EndpointGroupSpec.Check checkSpec = spec.check();
        EndpointCheck check = new EndpointCheck(
                parseEnum("check: kind", checkSpec.kind(), List.of(CheckKind.values())),
                checkSpec.port(),
                checkSpec.path(),
                checkSpec.host(),
                checkSpec.expectedStatus(),
                checkSpec.expectedBody(),
                checkSpec.service(),
                checkSpec.tls(),
                checkSpec.verifyCertificate(),
                checkSpec.intervalMillis(),
                checkSpec.timeoutMillis(),
                checkSpec.rise(),
                checkSpec.fall());
        TreeMap<String, CheckedEndpoint> endpoints = new TreeMap<>();
        spec.endpoints().forEach((key, endpoint) -> endpoints.put(key, endpoint(key, endpoint)));
        spec.loads().keySet().stream()
                .filter(region -> !region.isEmpty())
                .forEach(region -> checkName("loads", region));
        EndpointGroup.Mode mode = parseEnum("mode", spec.mode(), List.of(EndpointGroup.Mode.values()));
        return new EndpointGroup(
                name, spec.ttlSeconds(), mode, spec.minHealthy(), check, spec.loads(), 0, 0, endpoints);
    }

    private static CheckedEndpoint endpoint(String name, EndpointGroupSpec.Endpoint spec) {
        checkName("endpoints", name);
        if (!spec.site().isEmpty()) {
            checkName("endpoint " + name + ": site", spec.site());
        }
        String address = spec.canonicalAddress();
        if (address == null) {
            throw new InvalidCommandException(
                    "endpoint " + name + ": address",
                    "'" + spec.address() + "' (must be an IPv4 or IPv6 address, not a host name)");
        }
        CheckedEndpoint.State state = new CheckedEndpoint.State(CheckedEndpoint.Health.UNCHECKED, "", 0, false, null);
        return new CheckedEndpoint(address, spec.site(), spec.weight(), spec.order(), spec.capacity(), state);
    }

    /** Returns the settings of an endpoint group, as {@code set-endpoints} takes them. */
    public static EndpointGroupSpec toSpec(EndpointGroup group) {
        EndpointCheck check = group.check();
        TreeMap<String, EndpointGroupSpec.Endpoint> endpoints = new TreeMap<>();
        group.endpoints()
                .forEach((name, endpoint) -> endpoints.put(
                        name,
                        new EndpointGroupSpec.Endpoint(
                                endpoint.address(),
                                endpoint.site(),
                                endpoint.weight(),
                                endpoint.order(),
                                endpoint.capacity())));
        return new EndpointGroupSpec(
                group.ttlSeconds(),
                label(group.mode()),
                group.minHealthy(),
                new EndpointGroupSpec.Check(
                        label(check.kind()),
                        check.port(),
                        check.path(),
                        check.host(),
                        check.expectedStatus(),
                        check.expectedBody(),
                        check.service(),
                        check.tls(),
                        check.verifyCertificate(),
                        check.intervalMillis(),
                        check.timeoutMillis(),
                        check.rise(),
                        check.fall()),
                group.loads(),
                endpoints);
    }

    private static void checkName(String field, String name) {
        check(field, NameSyntax.NAME.matcher(name).matches() ? null : "'" + name + "' (must be a name)");
    }

    private static void check(String field, @Nullable String problem) {
        if (problem != null) {
            throw new InvalidCommandException(field, problem);
        }
    }

    private static HostPort parseHostPort(String field, String text) {
        try {
            return HostPort.parse(text);
        } catch (IllegalArgumentException e) {
            throw new InvalidCommandException(field, String.valueOf(e.getMessage()));
        }
    }

    private static <E extends Enum<E>> @Nullable E parseOptionalEnum(String field, @Nullable String text, E[] values) {
        return text == null ? null : parseEnum(field, text, List.of(values));
    }

    private static <E extends Enum<E>> E parseEnum(String field, String text, List<E> values) {
        List<String> labels = values.stream().map(CommandArguments::label).toList();
        int index = labels.indexOf(text);
        if (index < 0) {
            throw new InvalidCommandException(
                    field, "'" + text + "' (must be one of " + String.join(", ", labels) + ")");
        }
        return values.get(index);
    }

    static String label(Enum<?> constant) {
        if (constant instanceof CheckKind kind) {
            return kind.label();
        }
        return constant instanceof SitePolicy policy
                ? policy.label()
                : constant.name().toLowerCase(Locale.ROOT);
    }
}
