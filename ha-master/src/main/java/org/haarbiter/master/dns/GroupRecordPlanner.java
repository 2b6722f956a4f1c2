package org.haarbiter.master.dns;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.server.RecordData;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.GroupTombstone;
import org.haarbiter.master.core.state.TrafficClass;
import org.jspecify.annotations.Nullable;

/**
 * The names that the zone shall hold for a group; they follow from the log alone. The write name holds only the primary's address,
 * or its nodes' addresses if the primary is a cluster. The read name holds the addresses of the replicas that are well. If there
 * is none it holds the primary's, since a name that doesn't resolve helps nobody. The name of each traffic class follows its rule.
 *
 * @param writeName template of the write name, with {@code {group}} in it, relative to the zone
 * @param readName template of the read name, in the same form
 * @param ttlSeconds the TTL of all these names
 */
public record GroupRecordPlanner(String writeName, String readName, int ttlSeconds) {

    private static final String GROUP_PLACEHOLDER = "{group}";

    /**
     * A group's names, and their problems.
     *
     * @param records the names that the zone shall hold
     * @param problems traffic classes that aren't where they belong, and members that no name can lead to
     */
    public record Plan(DesiredRecords records, List<Problem> problems) {
        /** Copies the problems. */
        public Plan {
            problems = List.copyOf(problems);
        }
    }

    /** The group's names. Until a switch has chosen its candidate, the names and their epoch stay as they were. */
    public Plan plan(Group group) {
        List<DesiredRecords.AddressName> names = new ArrayList<>();
        names.add(addressName(writeNameOf(group.name()), primary(group), group));
        names.add(addressName(expandReadName(group.name()), readers(group), group));
        List<Problem> problems = new ArrayList<>();
        for (String member : group.members().keySet()) {
            if (addressesOf(group, member).isEmpty()) {
                problems.add(Problem.warning(
                                ProblemCode.MEMBER_WITHOUT_IP_ADDRESS,
                                "No DNS record can point to "
                                        + group.hostsOf(member).first() + ", which is not an IP address.",
                                "Use an IP address in 'address' in its agent's settings.")
                        .withSubject(member));
            }
        }
        for (Map.Entry<String, TrafficClass> entry : group.dns().classes().entrySet()) {
            SortedSet<String> members = switch (entry.getValue().target()) {
                case PRIMARY -> primary(group);
                case REPLICAS -> readers(group);
                case NONE -> new TreeSet<String>();
                case MEMBERS -> resolvePinned(entry, group, problems);
            };
            names.add(addressName(entry.getKey(), members, group));
        }
        return new Plan(new DesiredRecords(group.name(), group.dnsEpoch(), epochName(group.name()), names), problems);
    }

    /**
     * The name of a group of endpoints, as it is served to clients that belong to no region.
     *
     * @param sitesByRegion the sites of each region, the nearest first. Other regions' clients take a part of the endpoints' capacity
     */
    public DesiredRecords plan(EndpointGroup group, SortedMap<String, List<String>> sitesByRegion) {
        List<String> addresses = group.addresses(sitesByRegion).getOrDefault("", List.of());
        return new DesiredRecords(
                group.name(),
                group.dnsIndex(),
                epochName(group.name()),
                List.of(new DesiredRecords.AddressName(group.name(), addresses, group.ttlSeconds())));
    }

    /**
     * The name of a removed group of endpoints, marked as a name that must not exist.
     *
     * @param index the index of the log entry that removed the group
     */
    public DesiredRecords planRemovedEndpoints(String name, long index) {
        return new DesiredRecords(
                name, index, epochName(name), List.of(new DesiredRecords.AddressName(name, List.of(), ttlSeconds)));
    }

    /** The names of a forgotten group of databases, all marked as names that must not exist. */
    public DesiredRecords planDeletedGroup(String group, GroupTombstone tombstone) {
        List<DesiredRecords.AddressName> names = new ArrayList<>();
        names.add(new DesiredRecords.AddressName(writeNameOf(group), List.of(), ttlSeconds));
        names.add(new DesiredRecords.AddressName(expandReadName(group), List.of(), ttlSeconds));
        tombstone.classes().forEach(name -> names.add(new DesiredRecords.AddressName(name, List.of(), ttlSeconds)));
        return new DesiredRecords(group, tombstone.epoch(), epochName(group), names);
    }

    /** Why no traffic class or group of endpoints may have this name; null where one may. */
    public @Nullable String nameConflict(String name, SortedSet<String> groups) {
        for (String group : groups) {
            if (name.equals(writeNameOf(group))
                    || name.equals(expandReadName(group))
                    || name.equals(epochName(group))) {
                return "the name '" + name + "' is that of group '" + group + "' itself (another name)";
            }
        }
        return null;
    }

    /**
     * The reason why a future group of databases might need this name. Null if no group could, or if the templates would let any name
     * be a group's.
     */
    public @Nullable String potentialNameConflict(String name) {
        for (String template : List.of(writeName, readName)) {
            String prefix = template.substring(0, template.indexOf(GROUP_PLACEHOLDER));
            String suffix = template.substring(template.indexOf(GROUP_PLACEHOLDER) + GROUP_PLACEHOLDER.length());
            if (!template.equals(GROUP_PLACEHOLDER)
                    && name.length() > prefix.length() + suffix.length()
                    && name.startsWith(prefix)
                    && name.endsWith(suffix)) {
                return "the name '" + name + "' is what a group '"
                        + name.substring(prefix.length(), name.length() - suffix.length())
                        + "' of databases would be called by (another name)";
            }
        }
        return null;
    }

    /** The name of the record that says since which epoch the group's names are as they are. */
    static String epochName(String group) {
        return "_ha-epoch." + group;
    }

    private static SortedSet<String> primary(Group group) {
        return new TreeSet<>(List.of(group.primary()));
    }

    private static SortedSet<String> readers(Group group) {
        SortedSet<String> readers = group.readers();
        return readers.stream().allMatch(member -> addressesOf(group, member).isEmpty()) ? primary(group) : readers;
    }

    /**
     * The member's IP addresses, without host names. No address record can hold a host name, and such a member must not block updates
     * of its group's other records.
     */
    static List<String> addressesOf(Group group, String member) {
        return group.hostsOf(member).stream()
                .filter(host -> new RecordData.Host(host).validate() == null)
                .toList();
    }

    private static SortedSet<String> resolvePinned(
            Map.Entry<String, TrafficClass> entry, Group group, List<Problem> problems) {
        TrafficClass trafficClass = entry.getValue();
        TreeSet<String> healthy = new TreeSet<>(trafficClass.pinnedMembers());
        healthy.retainAll(group.dns().serving().healthy());
        if (!healthy.isEmpty()) {
            return healthy;
        }
        String messagePrefix =
                "Traffic class " + entry.getKey() + " is pinned to " + String.join(", ", trafficClass.pinnedMembers())
                        + (trafficClass.pinnedMembers().size() == 1 ? ", which is not" : ", none of which is")
                        + " known to be healthy. ";
        if (trafficClass.fallback() == TrafficClass.Fallback.NONE) {
            problems.add(unhealthyClass(messagePrefix + "It stays there, because it has no fallback."));
            return trafficClass.pinnedMembers();
        }
        SortedSet<String> replicas = group.healthyReplicas();
        if (!replicas.isEmpty()) {
            problems.add(unhealthyClass(messagePrefix + "It has fallen back to " + String.join(", ", replicas) + "."));
            return replicas;
        }
        if (trafficClass.fallback() == TrafficClass.Fallback.ANY) {
            problems.add(unhealthyClass(messagePrefix + "It has fallen back to " + group.primary() + ", the primary."));
            return primary(group);
        }
        problems.add(
                unhealthyClass(messagePrefix + "It stays there, because there is no healthy replica to fall back to."));
        return trafficClass.pinnedMembers();
    }

    private static Problem unhealthyClass(String message) {
        return Problem.warning(
                ProblemCode.TRAFFIC_CLASS_UNHEALTHY,
                message,
                "Restore a pinned member, or pin the class to another one.");
    }

    private DesiredRecords.AddressName addressName(String name, SortedSet<String> members, Group group) {
        TreeSet<String> hosts = new TreeSet<>();
        members.forEach(member -> hosts.addAll(addressesOf(group, member)));
        return new DesiredRecords.AddressName(name, List.copyOf(hosts), ttlSeconds);
    }

    /** The group's read name. */
    String readNameOf(String group) {
        return expandReadName(group);
    }

    private String writeNameOf(String group) {
        return writeName.replace(GROUP_PLACEHOLDER, group);
    }

    private String expandReadName(String group) {
        return readName.replace(GROUP_PLACEHOLDER, group);
    }
}
