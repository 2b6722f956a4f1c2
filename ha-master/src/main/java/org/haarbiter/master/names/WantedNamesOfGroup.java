package org.haarbiter.master.names;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.dns.WantedNames;
import org.haarbiter.dns.server.RecordData;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.FormerGroup;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.TrafficClass;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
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
public record WantedNamesOfGroup(String writeName, String readName, int ttlSeconds) {

    private static final String GROUP = "{group}";

    /**
     * A group's names, and their problems.
     *
     * @param names the names that the zone shall hold
     * @param problems traffic classes that aren't where they belong, and members that no name can lead to
     */
    public record Reading(WantedNames names, List<Problem> problems) {
        /** Copies the problems. */
        public Reading {
            problems = List.copyOf(problems);
        }
    }

    /** The group's names. Until a switch has chosen its candidate, the names and their epoch stay as they were. */
    public Reading of(Group group) {
        List<WantedNames.AddressName> names = new ArrayList<>();
        names.add(named(written(group.name()), primary(group), group));
        names.add(named(read(group.name()), readers(group), group));
        List<Problem> problems = new ArrayList<>();
        for (String member : group.members().keySet()) {
            if (addressesOf(group, member).isEmpty()) {
                problems.add(Problem.warning(
                                ProblemCode.MEMBER_WITHOUT_IP_ADDRESS,
                                "No DNS record can point to "
                                        + group.hostsOf(member).first() + ", which is not an IP address.",
                                "Use an IP address in 'address' in its agent's settings.")
                        .about(member));
            }
        }
        for (Map.Entry<String, TrafficClass> each : group.names().classes().entrySet()) {
            SortedSet<String> members = switch (each.getValue().follows()) {
                case PRIMARY -> primary(group);
                case REPLICAS -> readers(group);
                case NOBODY -> new TreeSet<String>();
                case MEMBERS -> pinned(each, group, problems);
            };
            names.add(named(each.getKey(), members, group));
        }
        return new Reading(new WantedNames(group.name(), group.namesEpoch(), epochName(group.name()), names), problems);
    }

    /**
     * The name of a group of endpoints, as it is served to clients that belong to no region.
     *
     * @param sitesByRegion the sites of each region, the nearest first. Other regions' clients take a part of the endpoints' capacity
     */
    public WantedNames of(EndpointGroup group, SortedMap<String, List<String>> sitesByRegion) {
        List<String> addresses = group.addresses(sitesByRegion).getOrDefault("", List.of());
        return new WantedNames(
                group.name(),
                group.namesIndex(),
                epochName(group.name()),
                List.of(new WantedNames.AddressName(group.name(), addresses, group.ttlSeconds())));
    }

    /**
     * The name of a removed group of endpoints, marked as a name that must not exist.
     *
     * @param index the index of the log entry that removed the group
     */
    public WantedNames ofFormerEndpoints(String name, long index) {
        return new WantedNames(
                name, index, epochName(name), List.of(new WantedNames.AddressName(name, List.of(), ttlSeconds)));
    }

    /** The names of a forgotten group of databases, all marked as names that must not exist. */
    public WantedNames ofFormerGroup(String group, FormerGroup former) {
        List<WantedNames.AddressName> names = new ArrayList<>();
        names.add(new WantedNames.AddressName(written(group), List.of(), ttlSeconds));
        names.add(new WantedNames.AddressName(read(group), List.of(), ttlSeconds));
        former.classes().forEach(name -> names.add(new WantedNames.AddressName(name, List.of(), ttlSeconds)));
        return new WantedNames(group, former.epoch(), epochName(group), names);
    }

    /** Why no traffic class or group of endpoints may have this name; null where one may. */
    public @Nullable String problem(String name, SortedSet<String> groups) {
        for (String group : groups) {
            if (name.equals(written(group)) || name.equals(read(group)) || name.equals(epochName(group))) {
                return "the name '" + name + "' is that of group '" + group + "' itself (another name)";
            }
        }
        return null;
    }

    /**
     * The reason why a future group of databases might need this name. Null if no group could, or if the templates would let any name
     * be a group's.
     */
    public @Nullable String laterProblem(String name) {
        for (String template : List.of(writeName, readName)) {
            String before = template.substring(0, template.indexOf(GROUP));
            String behind = template.substring(template.indexOf(GROUP) + GROUP.length());
            if (!template.equals(GROUP)
                    && name.length() > before.length() + behind.length()
                    && name.startsWith(before)
                    && name.endsWith(behind)) {
                return "the name '" + name + "' is what a group '"
                        + name.substring(before.length(), name.length() - behind.length())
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
                .filter(host -> new RecordData.Host(host).problem() == null)
                .toList();
    }

    private static SortedSet<String> pinned(Map.Entry<String, TrafficClass> each, Group group, List<Problem> problems) {
        TrafficClass trafficClass = each.getValue();
        TreeSet<String> well = new TreeSet<>(trafficClass.pins());
        well.retainAll(group.names().serving().well());
        if (!well.isEmpty()) {
            return well;
        }
        String unwell = "Traffic class " + each.getKey() + " is pinned to " + String.join(", ", trafficClass.pins())
                + (trafficClass.pins().size() == 1 ? ", which is not" : ", none of which is")
                + " known to be healthy. ";
        if (trafficClass.fallBack() == TrafficClass.FallBack.NONE) {
            problems.add(unhealthyClass(unwell + "It stays there, because it has no fallback."));
            return trafficClass.pins();
        }
        SortedSet<String> replicas = group.wellReplicas();
        if (!replicas.isEmpty()) {
            problems.add(unhealthyClass(unwell + "It has fallen back to " + String.join(", ", replicas) + "."));
            return replicas;
        }
        if (trafficClass.fallBack() == TrafficClass.FallBack.ANY) {
            problems.add(unhealthyClass(unwell + "It has fallen back to " + group.primary() + ", the primary."));
            return primary(group);
        }
        problems.add(unhealthyClass(unwell + "It stays there, because there is no healthy replica to fall back to."));
        return trafficClass.pins();
    }

    private static Problem unhealthyClass(String message) {
        return Problem.warning(
                ProblemCode.TRAFFIC_CLASS_UNHEALTHY,
                message,
                "Restore a pinned member, or pin the class to another one.");
    }

    private WantedNames.AddressName named(String name, SortedSet<String> members, Group group) {
        TreeSet<String> hosts = new TreeSet<>();
        members.forEach(member -> hosts.addAll(addressesOf(group, member)));
        return new WantedNames.AddressName(name, List.copyOf(hosts), ttlSeconds);
    }

    /** The group's read name. */
    String readNameOf(String group) {
        return read(group);
    }

    private String written(String group) {
        return writeName.replace(GROUP, group);
    }

    private String read(String group) {
        return readName.replace(GROUP, group);
    }
}
