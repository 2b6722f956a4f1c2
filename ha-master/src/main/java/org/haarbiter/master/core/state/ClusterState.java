package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.pcollections.TreePMap;

/**
 * The state that results from the log. Immutable; the same on every master at the same index.
 *
 * @param groups the adopted groups, by name
 * @param expected the groups that aren't adopted yet and for whose agents adoption waits, by name; never an adopted group
 * @param fleetPause the pause of every group; null if there is none
 * @param sites the data centres for which operators have given orders as a whole, by name
 * @param records the records that operators have put into the zone, by {@link RecordsByHand#key}
 * @param endpoints the groups of endpoints, by name; no database, traffic class or manual address has the name of such a group
 * @param formerEndpoints the removed groups of endpoints that may still be in the DNS, by name, each with the log index of its
 *     removal
 * @param formerGroups the groups of databases that were adopted and are forgotten, by name; never a group that is adopted now
 * @param namesIndex the log index of the newest entry by which DNS names may have changed; 0 before the first. It runs ahead
 *     of the log once an operator has {@linkplain NameEntries.SerialRaised raised} it
 * @param recent the newest lines of the switch log, oldest first, at most {@link #RECENT_LIMIT}
 */
public record ClusterState(
        SortedMap<String, Group> groups,
        SortedMap<String, Expected> expected,
        @Nullable Pause fleetPause,
        SortedMap<String, Site> sites,
        SortedMap<String, RecordsByHand> records,
        SortedMap<String, EndpointGroup> endpoints,
        SortedMap<String, Long> formerEndpoints,
        SortedMap<String, FormerGroup> formerGroups,
        long namesIndex,
        List<AuditEvent> recent) {

    /** How many lines of the switch log are kept in the state, so that a master restored from a snapshot has them. */
    public static final int RECENT_LIMIT = 2_000;

    /** Copies the collections. */
    public ClusterState {
        groups = lasting(groups);
        expected = lasting(expected);
        sites = lasting(sites);
        records = lasting(records);
        endpoints = lasting(endpoints);
        formerEndpoints = lasting(formerEndpoints);
        formerGroups = lasting(formerGroups);
        recent = List.copyOf(recent);
    }

    /** The state before the first entry. */
    public static ClusterState empty() {
        return new ClusterState(
                new TreeMap<>(),
                new TreeMap<>(),
                null,
                new TreeMap<>(),
                new TreeMap<>(),
                new TreeMap<>(),
                new TreeMap<>(),
                new TreeMap<>(),
                0,
                List.of());
    }

    /** The group, or null. */
    public @Nullable Group group(String name) {
        return groups.get(name);
    }

    /** The group that has this traffic class, even a removed class whose name is still to go; null if no group has it. */
    public @Nullable Group groupOfClass(String name) {
        return groups.values().stream()
                .filter(group -> group.names().classes().containsKey(name))
                .findFirst()
                .orElse(null);
    }

    /** The group that is expected under this name, or null. */
    public @Nullable Expected expectedGroup(String name) {
        return expected.get(name);
    }

    /**
     * The groups that are new, or may differ from an earlier state's. An entry keeps the very objects of the groups that it leaves alone, so
     * nothing is compared or searched: a storm has thousands of entries, and each would otherwise cost as much as a look at all groups.
     */
    @SuppressWarnings("ReferenceEquality")
    public List<Group> changedSince(ClusterState before) {
        if (groups == before.groups) {
            return List.of();
        }
        // Mostly this is the very next state, after an entry about one group.
        int events = recent.size();
        Group one = events > 1
                        && !before.recent.isEmpty()
                        && recent.get(events - 2) == before.recent.get(before.recent.size() - 1)
                ? groups.get(recent.get(events - 1).group())
                : null;
        if (one != null) {
            return List.of(one);
        }
        List<Group> changed = new ArrayList<>();
        Iterator<Group> earlier = before.groups.values().iterator();
        Group was = earlier.hasNext() ? earlier.next() : null;
        for (Group group : groups.values()) {
            while (was != null && was != group && was.name().compareTo(group.name()) < 0) {
                was = earlier.hasNext() ? earlier.next() : null;
            }
            if (was != group) {
                changed.add(group);
            } else {
                was = earlier.hasNext() ? earlier.next() : null;
            }
        }
        return changed;
    }

    ClusterState with(Group group, AuditEvent event) {
        Group before = groups.get(group.name());
        SortedMap<String, Group> changed = lasting(groups).plus(group.name(), group.revisedSince(before, event));
        boolean sameNames = before != null && before.namedAs(group);
        return new ClusterState(
                changed,
                expected,
                fleetPause,
                Evacuation.followed(sites, before, group),
                records,
                endpoints,
                formerEndpoints,
                formerGroups,
                sameNames ? namesIndex : nextNamesIndex(event),
                appended(event));
    }

    private long nextNamesIndex(AuditEvent event) {
        return Math.max(event.index(), namesIndex + 1);
    }

    /** The state in which the zone's serial number and the epochs of all groups of endpoints are at least this high. */
    ClusterState withSerial(long minimum, AuditEvent event) {
        long serial = Math.max(minimum, nextNamesIndex(event));
        TreeMap<String, EndpointGroup> changed = new TreeMap<>(endpoints);
        changed.replaceAll((name, group) -> group.named(serial));
        TreeMap<String, Long> former = new TreeMap<>(formerEndpoints);
        former.replaceAll((name, index) -> serial);
        return withEndpoints(changed, former, serial, event);
    }

    ClusterState withServing(SortedMap<String, Group> newGroups, AuditEvent event) {
        SortedMap<String, Group> changed = lasting(groups).plusAll(newGroups);
        return new ClusterState(
                changed,
                expected,
                fleetPause,
                sites,
                records,
                endpoints,
                formerEndpoints,
                formerGroups,
                nextNamesIndex(event),
                appended(event));
    }

    ClusterState withRecords(RecordsByHand set, AuditEvent event) {
        TreeMap<String, RecordsByHand> changed = new TreeMap<>(records);
        if (set.values().isEmpty()) {
            changed.remove(set.key());
        } else {
            changed.put(set.key(), set);
        }
        return new ClusterState(
                groups,
                expected,
                fleetPause,
                sites,
                changed,
                endpoints,
                formerEndpoints,
                formerGroups,
                nextNamesIndex(event),
                appended(event));
    }

    /** The state with these groups of endpoints replacing the groups of the same names. */
    ClusterState withEndpoints(Iterable<EndpointGroup> changes, AuditEvent event) {
        TreeMap<String, EndpointGroup> changed = new TreeMap<>(endpoints);
        TreeMap<String, Long> former = new TreeMap<>(formerEndpoints);
        boolean sameNames = true;
        for (EndpointGroup group : changes) {
            EndpointGroup before = endpoints.get(group.name());
            boolean same = before != null && before.namedAs(group);
            changed.put(group.name(), same ? group : group.named(nextNamesIndex(event)));
            former.remove(group.name());
            sameNames &= same;
        }
        return withEndpoints(changed, former, sameNames ? namesIndex : nextNamesIndex(event), event);
    }

    ClusterState withoutEndpoints(String name, AuditEvent event) {
        TreeMap<String, EndpointGroup> left = new TreeMap<>(endpoints);
        left.remove(name);
        TreeMap<String, Long> former = new TreeMap<>(formerEndpoints);
        former.put(name, nextNamesIndex(event));
        return withEndpoints(left, former, nextNamesIndex(event), event);
    }

    /** The state after these names of removed groups of endpoints have left the DNS. */
    ClusterState withoutFormerEndpoints(Iterable<String> names, AuditEvent event) {
        TreeMap<String, Long> former = new TreeMap<>(formerEndpoints);
        names.forEach(former::remove);
        return withEndpoints(endpoints, former, nextNamesIndex(event), event);
    }

    /**
     * The state from which restored or recovered masters start. The zone's serial number and the DNS epochs of endpoint groups must
     * exceed whatever the lost masters have published: log indexes, or the Unix time of a {@link NameEntries.SerialRaised} that the backup
     * lacks.
     */
    public ClusterState withNewGeneration(AuditEvent event) {
        return withSerial(Math.max(event.index(), event.wallMillis() / 1_000), event);
    }

    private ClusterState withEndpoints(
            SortedMap<String, EndpointGroup> changed, SortedMap<String, Long> former, long index, AuditEvent event) {
        return new ClusterState(
                groups, expected, fleetPause, sites, records, changed, former, formerGroups, index, appended(event));
    }

    /** The state with this group adopted. No group of its name counts as expected or forgotten any more. */
    ClusterState withAdopted(Group group, AuditEvent event) {
        SortedMap<String, FormerGroup> former = lasting(formerGroups).minus(group.name());
        return without(group.name())
                .withFormerGroups(groups, former, sites, namesIndex, recent)
                .with(group, event);
    }

    /** The state with an adopted group forgotten; the group's names are to go. */
    ClusterState withoutGroup(Group group, AuditEvent event) {
        SortedMap<String, Group> left = lasting(groups).minus(group.name());
        TreeMap<String, FormerGroup> former = new TreeMap<>(formerGroups);
        former.put(
                group.name(),
                new FormerGroup(
                        group.epoch() + 1, new TreeSet<>(group.names().classes().keySet()), false, ""));
        return withFormerGroups(
                left, former, Evacuation.without(sites, group.name()), nextNamesIndex(event), appended(event));
    }

    /** The state in which another cluster keeps the group, or none does where empty. The group's names stay in the DNS as they are. */
    ClusterState withKeeper(String name, String cluster, long epoch, AuditEvent event) {
        FormerGroup before = formerGroups.get(name);
        FormerGroup former = new FormerGroup(
                Math.max(epoch + 1, before == null ? 0 : before.epoch()), new TreeSet<>(), true, cluster);
        return withFormerGroups(
                lasting(groups).minus(name),
                lasting(formerGroups).plus(name, former),
                Evacuation.without(sites, name),
                nextNamesIndex(event),
                appended(event));
    }

    /** True if another cluster keeps the group. */
    public boolean keptElsewhere(String name) {
        FormerGroup former = formerGroups.get(name);
        return former != null && !former.keptBy().isEmpty();
    }

    /** The state once no DNS server shows the names of these forgotten groups any more. */
    ClusterState withNamesGone(Iterable<String> names, AuditEvent event) {
        TreeMap<String, FormerGroup> former = new TreeMap<>(formerGroups);
        names.forEach(name -> former.computeIfPresent(
                name, (n, was) -> new FormerGroup(was.epoch(), new TreeSet<>(), true, was.keptBy())));
        return withFormerGroups(groups, former, sites, nextNamesIndex(event), appended(event));
    }

    private ClusterState withFormerGroups(
            SortedMap<String, Group> left,
            SortedMap<String, FormerGroup> former,
            SortedMap<String, Site> newSites,
            long index,
            List<AuditEvent> events) {
        return new ClusterState(
                left, expected, fleetPause, newSites, records, endpoints, formerEndpoints, former, index, events);
    }

    /** The forgotten group that had a traffic class of this name, which is still to go from the DNS; null if there is none. */
    public @Nullable String formerGroupOfClass(String name) {
        return formerGroups.entrySet().stream()
                .filter(former -> former.getValue().holds(name))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse(null);
    }

    ClusterState withExpected(Expected group, AuditEvent event) {
        SortedMap<String, Expected> changed = lasting(expected).plus(group.group(), group);
        return new ClusterState(
                groups,
                changed,
                fleetPause,
                sites,
                records,
                endpoints,
                formerEndpoints,
                formerGroups,
                namesIndex,
                appended(event));
    }

    ClusterState withoutExpected(String group, AuditEvent event) {
        return without(group).withEvent(event);
    }

    private ClusterState without(String name) {
        SortedMap<String, Expected> left = lasting(expected).minus(name);
        return new ClusterState(
                groups, left, fleetPause, sites, records, endpoints, formerEndpoints, formerGroups, namesIndex, recent);
    }

    ClusterState withFleetPause(@Nullable Pause pause, AuditEvent event) {
        return new ClusterState(
                groups,
                expected,
                pause,
                sites,
                records,
                endpoints,
                formerEndpoints,
                formerGroups,
                namesIndex,
                appended(event));
    }

    /** The orders for a data centre; {@link Site#PLAIN} if there are none. */
    public Site site(String name) {
        return sites.getOrDefault(name, Site.PLAIN);
    }

    ClusterState withSite(String name, Site site, AuditEvent event) {
        TreeMap<String, Site> changed = new TreeMap<>(sites);
        if (site.equals(Site.PLAIN)) {
            changed.remove(name);
        } else {
            changed.put(name, site);
        }
        return new ClusterState(
                groups,
                expected,
                fleetPause,
                changed,
                records,
                endpoints,
                formerEndpoints,
                formerGroups,
                namesIndex,
                appended(event));
    }

    ClusterState withEvent(AuditEvent event) {
        return new ClusterState(
                groups,
                expected,
                fleetPause,
                sites,
                records,
                endpoints,
                formerEndpoints,
                formerGroups,
                namesIndex,
                appended(event));
    }

    private List<AuditEvent> appended(AuditEvent event) {
        List<AuditEvent> events = new ArrayList<>(recent.size() + 1);
        events.addAll(
                recent.size() < RECENT_LIMIT
                        ? recent
                        : recent.subList(recent.size() - RECENT_LIMIT + 1, recent.size()));
        events.add(event);
        return events;
    }

    /** A map that can't be changed. The next state shares all of it but what an entry changes, so an entry costs the same in any fleet. */
    static <V> TreePMap<String, V> lasting(SortedMap<String, V> map) {
        return map instanceof TreePMap<String, V> already ? already : TreePMap.from(map);
    }

    /** True if a pause of the fleet or of a site, or the stage of an evacuation, is another than before. These concern many groups. */
    public boolean ordersDifferFrom(ClusterState before) {
        return !Objects.equals(fleetPause, before.fleetPause)
                || !sites.keySet().equals(before.sites.keySet())
                || sites.keySet().stream().anyMatch(name -> !site(name).orderedAs(before.site(name)));
    }
}
