package org.haarbiter.master.dns;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.server.RecordData;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.GroupTombstone;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.jspecify.annotations.Nullable;

/**
 * Derives a group's desired DNS records from the replicated state alone. The write name resolves to the primary, or to
 * its nodes if the primary is an Elasticsearch cluster. The read name resolves to the healthy replicas, or to the
 * primary if there are none, so that it always resolves. Each traffic class resolves according to its target.
 *
 * @param writeName template of the write name, containing {@code {group}}, relative to the zone
 * @param readName template of the read name, in the same form
 * @param ttlSeconds the TTL of all these records
 */
public record GroupRecordPlanner(String writeName, String readName, int ttlSeconds) {

    /** The default of {@code dns.write-name}. */
    public static final String DEFAULT_WRITE_NAME = "{group}-rw";

    /** The default of {@code dns.read-name}. */
    public static final String DEFAULT_READ_NAME = "{group}-ro";

    private static final String GROUP_PLACEHOLDER = "{group}";

    /**
     * A group's DNS records and their problems.
     *
     * @param records the desired records
     * @param problems traffic classes without a healthy pinned member, and members without an IP address
     */
    public record Plan(DesiredRecords records, List<Problem> problems) {
        public Plan {
            problems = List.copyOf(problems);
        }
    }

    /**
     * Plans a group's records. During a switch, the records and their epoch stay unchanged until a candidate is
     * selected.
     */
    public Plan plan(Group group) {
        List<DesiredRecords.AddressName> names = new ArrayList<>();
        names.add(addressName(writeNameOf(group.name()), primary(group), group));
        names.add(addressName(readNameOf(group.name()), readers(group), group));
        List<Problem> problems = new ArrayList<>();
        for (String member : group.members().keySet()) {
            if (addressesOf(group, member).isEmpty()) {
                problems.add(Problem.warning(
                                ProblemCode.MEMBER_WITHOUT_IP_ADDRESS,
                                "No DNS record can point to "
                                        + group.hostsOf(member).first()
                                        + ", which the leader has not resolved to an IP address.",
                                "Make the name resolvable on the masters' hosts, or use an IP address in 'address' in the agent's settings.")
                        .withSubject(member));
            }
        }
        for (Map.Entry<String, TrafficClass> entry : group.dns().classes().entrySet()) {
            names.add(addressName(entry.getKey(), membersOf(entry, group, problems), group));
        }
        return new Plan(new DesiredRecords(group.name(), group.dnsEpoch(), epochName(group.name()), names), problems);
    }

    private static SortedSet<String> membersOf(
            Map.Entry<String, TrafficClass> entry, Group group, List<Problem> problems) {
        return switch (entry.getValue().target()) {
            case PRIMARY -> primary(group);
            case REPLICAS -> readers(group);
            case NONE -> new TreeSet<String>();
            case MEMBERS -> resolvePinned(entry, group, problems);
        };
    }

    /**
     * The members of the read name, and then those of each traffic class that does not follow the primary.
     *
     * @param sites the sites of the client's region, nearest first; empty for a client outside all regions
     */
    public Map<String, SortedSet<String>> readMembers(Group group, List<String> sites) {
        Map<String, SortedSet<String>> members = new LinkedHashMap<>();
        SortedSet<String> nearest = nearestReaders(group, sites);
        members.put(readNameOf(group.name()), nearest.isEmpty() ? readers(group) : nearest);
        for (Map.Entry<String, TrafficClass> entry : group.dns().classes().entrySet()) {
            if (entry.getValue().target() != TrafficClass.Target.PRIMARY) {
                members.put(entry.getKey(), membersOf(entry, group, new ArrayList<>()));
            }
        }
        return members;
    }

    /** The readers with an IP address in the first of these sites that has any; empty if none has. */
    static SortedSet<String> nearestReaders(Group group, List<String> sites) {
        TreeSet<String> nearest = new TreeSet<>();
        for (int i = 0; i < sites.size() && nearest.isEmpty(); i++) {
            for (String reader : group.readers()) {
                if (group.member(reader).site().equals(sites.get(i))
                        && !addressesOf(group, reader).isEmpty()) {
                    nearest.add(reader);
                }
            }
        }
        return nearest;
    }

    /**
     * Plans an endpoint group's record as served to clients outside any region.
     *
     * @param sitesByRegion the sites of each region, nearest first. Clients of other regions use part of the endpoints'
     *     capacity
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
     * Plans the removal of a deleted endpoint group's record.
     *
     * @param index the index of the log entry that removed the group
     */
    public DesiredRecords planRemovedEndpoints(String name, long index) {
        return new DesiredRecords(
                name, index, epochName(name), List.of(new DesiredRecords.AddressName(name, List.of(), ttlSeconds)));
    }

    /** Plans the removal of all records of a deleted database group. */
    public DesiredRecords planDeletedGroup(String group, GroupTombstone tombstone) {
        List<DesiredRecords.AddressName> names = new ArrayList<>();
        names.add(new DesiredRecords.AddressName(writeNameOf(group), List.of(), ttlSeconds));
        names.add(new DesiredRecords.AddressName(readNameOf(group), List.of(), ttlSeconds));
        tombstone.classes().forEach(name -> names.add(new DesiredRecords.AddressName(name, List.of(), ttlSeconds)));
        return new DesiredRecords(group, tombstone.epoch(), epochName(group), names);
    }

    /** Returns why a traffic class or endpoint group cannot have this name; null if it can. */
    public @Nullable String nameConflict(String name, SortedSet<String> groups) {
        for (String group : groups) {
            if (name.equals(writeNameOf(group)) || name.equals(readNameOf(group)) || name.equals(epochName(group))) {
                return "the name '" + name + "' is used by group '" + group + "' (choose another name)";
            }
        }
        return null;
    }

    /**
     * Returns why this name could conflict with a future database group. Null if it cannot, or if the templates match
     * every name.
     */
    public @Nullable String potentialNameConflict(String name) {
        for (String template : List.of(writeName, readName)) {
            String prefix = template.substring(0, template.indexOf(GROUP_PLACEHOLDER));
            String suffix = template.substring(template.indexOf(GROUP_PLACEHOLDER) + GROUP_PLACEHOLDER.length());
            if (!template.equals(GROUP_PLACEHOLDER)
                    && name.length() > prefix.length() + suffix.length()
                    && name.startsWith(prefix)
                    && name.endsWith(suffix)) {
                return "the name '" + name + "' is reserved for a database group '"
                        + name.substring(prefix.length(), name.length() - suffix.length()) + "' (choose another name)";
            }
        }
        return null;
    }

    /** The name of the record that holds the epoch of the group's current records. */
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
     * The member's IP addresses, without host names. No address record can hold a host name, and such a member must not
     * block updates of its group's other records.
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
        return readName.replace(GROUP_PLACEHOLDER, group);
    }

    /** The name of a group's primary, relative to the zone. */
    public String writeNameOf(String group) {
        return writeName.replace(GROUP_PLACEHOLDER, group);
    }
}
