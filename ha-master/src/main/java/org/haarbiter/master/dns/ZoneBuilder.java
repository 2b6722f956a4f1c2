package org.haarbiter.master.dns;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.server.RecordData;
import org.haarbiter.dns.server.RecordSet;
import org.haarbiter.dns.server.RecordType;
import org.haarbiter.dns.server.StartOfAuthority;
import org.haarbiter.dns.server.ZoneContents;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.endpoints.EndpointWeights;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.dns.StaticRecords;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds the embedded DNS server's zone from the replicated state alone. The zone contains the records and epochs of
 * all groups, and the static records added by operators. The serial is the index of the entry that last changed the
 * zone. Confined to one thread; cheap if few groups changed.
 */
public final class ZoneBuilder {
    private static final Logger LOG = LoggerFactory.getLogger(ZoneBuilder.class);

    // An SOA record must have these three intervals, although only secondary servers would use them.
    private static final int REFRESH_SECONDS = 60;
    private static final int RETRY_SECONDS = 10;
    private static final int EXPIRE_SECONDS = 7 * 86_400;

    /** The negative caching TTL. */
    private static final int MINIMUM_SECONDS = 1;

    private static final int APEX_TTL_SECONDS = 3_600;
    private static final int EPOCH_TTL_SECONDS = 1;

    private final GroupRecordPlanner planner;
    private final SortedMap<String, List<String>> sitesByRegion;
    private final ZoneContents empty;
    private ZoneContents contents;
    private ClusterState previous = ClusterState.empty();

    /** The names in the zone that each database group or endpoint group owns. */
    private final TreeMap<String, SortedSet<String>> namesByGroup = new TreeMap<>();

    /** By group, why its records are invalid. */
    private final TreeMap<String, Problem> problems = new TreeMap<>();

    private SortedSet<String> staticNames = new TreeSet<>();

    /**
     * Starts with the zone of an empty state.
     *
     * @param zone the zone's name, such as {@code db.example}
     * @param nameServers the addresses of the zone's name servers, by name; the first is named in the SOA record.
     *     Relative names get address records
     * @param sitesByRegion for each client region, the sites in order of preference for reads
     */
    public ZoneBuilder(
            String zone,
            SortedMap<String, List<String>> nameServers,
            GroupRecordPlanner planner,
            SortedMap<String, List<String>> sitesByRegion) {
        this.planner = planner;
        this.sitesByRegion = Collections.unmodifiableSortedMap(new TreeMap<>(sitesByRegion));
        ZoneContents.Builder builder = ZoneContents.of(
                zone,
                0,
                new StartOfAuthority(
                        nameServers.firstKey(),
                        "hostmaster",
                        REFRESH_SECONDS,
                        RETRY_SECONDS,
                        EXPIRE_SECONDS,
                        MINIMUM_SECONDS,
                        APEX_TTL_SECONDS),
                List.copyOf(nameServers.keySet()));
        nameServers.forEach((name, addresses) -> {
            if (!name.endsWith(".")) {
                builder.put(name, addressSets(addresses, APEX_TTL_SECONDS, new TreeMap<>()));
            }
        });
        this.empty = builder.build();
        this.contents = empty;
    }

    /** Returns the zone for this state. */
    public ZoneContents build(ClusterState state) {
        long serial = state.dnsIndex() & ZoneContents.MAX_SERIAL;
        ZoneContents.Builder builder = contents.next(serial);
        for (Group group : state.changedSince(previous)) {
            if (!group.equals(previous.group(group.name()))) {
                put(group, builder);
            }
        }
        putDeletedGroups(state, builder);
        putEndpoints(state, builder);
        if (!state.records().equals(previous.records())) {
            putStaticRecords(state, builder);
        }
        previous = state;
        contents = builder.build();
        return contents;
    }

    /**
     * Removes the records of deleted groups. The epoch record stays until the removal is verified on every server,
     * because the read-back needs it.
     */
    private void putDeletedGroups(ClusterState state, ZoneContents.Builder builder) {
        state.tombstones().forEach((name, tombstone) -> {
            if (tombstone.equals(previous.tombstones().get(name))) {
                return;
            }
            Group released = tombstone.released();
            if (released != null) {
                put(released, builder);
            } else if (tombstone.dnsRemoved()) {
                put(name, new TreeMap<>(), builder);
                namesByGroup.remove(name);
            } else {
                put(
                        name,
                        new TreeMap<>(Map.of(GroupRecordPlanner.epochName(name), epochRecord(tombstone.epoch()))),
                        builder);
            }
        });
    }

    private void putEndpoints(ClusterState state, ZoneContents.Builder builder) {
        for (EndpointGroup group : state.endpoints().values()) {
            if (!group.equals(previous.endpoints().get(group.name()))) {
                put(group.name(), recordSets(group), builder);
            }
        }
        // The epoch record stays until the removal is verified on every server, because the read-back needs it.
        state.removedEndpoints().forEach((name, index) -> {
            if (!index.equals(previous.removedEndpoints().get(name))) {
                put(name, new TreeMap<>(Map.of(GroupRecordPlanner.epochName(name), epochRecord(index))), builder);
            }
        });
        for (String name : previous.removedEndpoints().keySet()) {
            if (!state.removedEndpoints().containsKey(name)
                    && !state.endpoints().containsKey(name)) {
                put(name, new TreeMap<>(), builder);
                namesByGroup.remove(name);
            }
        }
    }

    private SortedMap<String, List<RecordSet>> recordSets(EndpointGroup group) {
        SortedMap<String, SortedMap<String, Integer>> shares =
                EndpointWeights.of(group, sitesByRegion).perMille();
        List<RecordSet> addresses = new ArrayList<>();
        for (RecordType type : List.of(RecordType.A, RecordType.AAAA)) {
            TreeMap<String, Map<RecordData, Integer>> weightsByRegion = new TreeMap<>();
            TreeMap<String, List<RecordData>> byRegion = new TreeMap<>();
            shares.forEach((region, endpointShares) -> {
                LinkedHashMap<RecordData, Integer> hosts = new LinkedHashMap<>();
                endpointShares.forEach((endpoint, perMille) -> {
                    CheckedEndpoint checked = group.endpoints().get(endpoint);
                    if (checked != null) {
                        hosts(type, List.of(checked.address())).forEach(host -> hosts.put(host, perMille));
                    }
                });
                if (!hosts.isEmpty()) {
                    byRegion.put(region, List.copyOf(hosts.keySet()));
                    weightsByRegion.put(region, hosts);
                }
            });
            List<RecordData> defaults = byRegion.remove(RecordSet.DEFAULT_REGION);
            if (defaults != null) {
                addresses.add(new RecordSet(type, group.ttlSeconds(), defaults, byRegion, weightsByRegion));
            }
        }
        return new TreeMap<>(Map.of(
                group.name(), addresses, GroupRecordPlanner.epochName(group.name()), epochRecord(group.dnsIndex())));
    }

    private static List<RecordSet> epochRecord(long epoch) {
        return List.of(
                new RecordSet(RecordType.TXT, EPOCH_TTL_SECONDS, List.of(new RecordData.Text(Long.toString(epoch)))));
    }

    /** Returns, by group, why its records are invalid, as of the last build. */
    public SortedMap<String, Problem> problems() {
        return Collections.unmodifiableSortedMap(new TreeMap<>(problems));
    }

    /** Returns why these static records cannot be added to the zone; null if they can. */
    public @Nullable String problem(StaticRecords records, ClusterState state) {
        if (!records.region().isEmpty()) {
            if (!sitesByRegion.containsKey(records.region())) {
                return "no region '" + records.region() + "' (known: " + String.join(", ", sitesByRegion.keySet())
                        + ")";
            }
            StaticRecords defaults = new StaticRecords(records.name(), records.type(), "", 0, List.of());
            if (!state.records().containsKey(defaults.key())) {
                return "there are no default records " + defaults.key()
                        + " for clients of other regions (set those first)";
            }
        }
        String group = groupOf(records.name());
        if (group != null) {
            return "the name '" + records.name() + "' is used by group '" + group + "' (choose another name)";
        }
        if (!empty.names().getOrDefault(records.name(), List.of()).isEmpty()) {
            return "the name '" + records.name() + "' is used by a name server of the zone (choose another name)";
        }
        try {
            RecordType type = parseType(records.type());
            empty.next(1)
                    .put(records.name(), new RecordSet(type, records.ttlSeconds(), parseData(type, records.values())))
                    .build();
            return null;
        } catch (IllegalArgumentException e) {
            return String.valueOf(e.getMessage());
        }
    }

    private void put(Group group, ZoneContents.Builder builder) {
        DesiredRecords records = planner.plan(group).records();
        TreeMap<String, List<RecordSet>> sets = new TreeMap<>();
        String readName = planner.readNameOf(group.name());
        for (DesiredRecords.AddressName name : records.names()) {
            SortedMap<String, List<String>> regional =
                    name.name().equals(readName) ? readersByRegion(group) : new TreeMap<>();
            if (!name.addresses().isEmpty()) {
                sets.put(name.name(), addressSets(name.addresses(), name.ttlSeconds(), regional));
            }
        }
        sets.put(records.epochName(), epochRecord(records.epoch()));
        put(group.name(), sets, builder);
    }

    /** Replaces all records of the group with these. */
    private void put(String group, SortedMap<String, List<RecordSet>> sets, ZoneContents.Builder builder) {
        String problem = problem(sets);
        if (problem != null) {
            problems.put(
                    group,
                    Problem.warning(
                            ProblemCode.DNS_NAME_INVALID,
                            Problem.withPeriod("The group's DNS records are not valid in the zone: " + problem),
                            "Shorten or correct the name of the group or traffic class, or the name templates."));
            return;
        }
        problems.remove(group);
        for (String old : namesByGroup.getOrDefault(group, new TreeSet<>())) {
            if (!sets.containsKey(old)) {
                builder.remove(old);
            }
        }
        sets.forEach(builder::put);
        namesByGroup.put(group, new TreeSet<>(sets.keySet()));
    }

    /**
     * Returns why these records are invalid; null if they are valid. One group's error must not block zone updates for
     * all other groups.
     */
    private @Nullable String problem(SortedMap<String, List<RecordSet>> sets) {
        ZoneContents.Builder scratch = empty.next(1);
        sets.forEach(scratch::put);
        try {
            scratch.build();
            return null;
        } catch (IllegalArgumentException e) {
            return String.valueOf(e.getMessage());
        }
    }

    /**
     * For each region, the readers' addresses in the first of its sites that has readers. A region without readers has
     * no entry.
     */
    private SortedMap<String, List<String>> readersByRegion(Group group) {
        TreeMap<String, List<String>> byRegion = new TreeMap<>();
        sitesByRegion.forEach((region, sites) -> {
            TreeSet<String> hosts = new TreeSet<>();
            GroupRecordPlanner.nearestReaders(group, sites)
                    .forEach(reader -> hosts.addAll(GroupRecordPlanner.addressesOf(group, reader)));
            if (!hosts.isEmpty()) {
                byRegion.put(region, List.copyOf(hosts));
            }
        });
        return byRegion;
    }

    /**
     * The A and AAAA records for the addresses. A region with only one address family gets the default records of the
     * other.
     */
    private static List<RecordSet> addressSets(
            List<String> addresses, int ttlSeconds, SortedMap<String, List<String>> byRegion) {
        List<RecordSet> sets = new ArrayList<>();
        for (RecordType type : List.of(RecordType.A, RecordType.AAAA)) {
            List<RecordData> defaults = hosts(type, addresses);
            TreeMap<String, List<RecordData>> regional = new TreeMap<>();
            byRegion.forEach((region, regionAddresses) -> {
                List<RecordData> hosts = hosts(type, regionAddresses);
                if (!hosts.isEmpty()) {
                    regional.put(region, hosts);
                }
            });
            if (!defaults.isEmpty()) {
                sets.add(new RecordSet(type, ttlSeconds, defaults, regional));
            }
        }
        return sets;
    }

    private static List<RecordData> hosts(RecordType type, List<String> addresses) {
        List<RecordData> hosts = new ArrayList<>();
        for (String address : addresses) {
            RecordData.Host host = new RecordData.Host(address);
            if (host.type() == type) {
                hosts.add(host);
            }
        }
        return hosts;
    }

    private void putStaticRecords(ClusterState state, ZoneContents.Builder builder) {
        TreeMap<String, List<StaticRecords>> byName = new TreeMap<>();
        for (StaticRecords records : state.records().values()) {
            byName.computeIfAbsent(records.name(), n -> new ArrayList<>()).add(records);
        }
        for (String old : staticNames) {
            if (!byName.containsKey(old) && groupOf(old) == null) {
                builder.remove(old);
            }
        }
        byName.forEach((name, staticRecords) -> {
            if (groupOf(name) != null) {
                return; // a group created later now owns this name
            }
            List<RecordSet> sets = List.of();
            String problem;
            try {
                sets = toRecordSets(staticRecords);
                problem = sets.isEmpty() ? null : problem(new TreeMap<>(Map.of(name, sets)));
            } catch (IllegalArgumentException e) {
                problem = e.getMessage();
            }
            if (problem != null) {
                // They were validated before the commit, but possibly against other DNS settings.
                LOG.error("the static records at {} are not valid in the zone: {}", name, problem);
            }
            if (problem != null || sets.isEmpty()) {
                builder.remove(name);
            } else {
                builder.put(name, sets);
            }
        });
        staticNames = new TreeSet<>(byName.keySet());
    }

    private @Nullable String groupOf(String name) {
        return namesByGroup.entrySet().stream()
                .filter(group -> group.getValue().contains(name))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse(null);
    }

    /**
     * The record sets of one name. Regional records are omitted while they have no default records, or their region is
     * not in the settings.
     */
    private List<RecordSet> toRecordSets(List<StaticRecords> staticRecords) {
        List<RecordSet> sets = new ArrayList<>();
        for (StaticRecords defaults : staticRecords) {
            if (!defaults.region().isEmpty()) {
                continue;
            }
            RecordType type = parseType(defaults.type());
            TreeMap<String, List<RecordData>> regional = new TreeMap<>();
            for (StaticRecords records : staticRecords) {
                if (records.type().equals(defaults.type()) && sitesByRegion.containsKey(records.region())) {
                    regional.put(records.region(), parseData(type, records.values()));
                }
            }
            sets.add(new RecordSet(type, defaults.ttlSeconds(), parseData(type, defaults.values()), regional));
        }
        return sets;
    }

    private static RecordType parseType(String typeName) {
        for (RecordType type : RecordType.values()) {
            if (type.name().equals(typeName)) {
                return type;
            }
        }
        throw new IllegalArgumentException(
                "type: '" + typeName + "' (must be one of " + List.of(RecordType.values()) + ")");
    }

    private static List<RecordData> parseData(RecordType type, List<String> values) {
        return values.stream().map(value -> RecordData.parse(type, value)).toList();
    }
}
