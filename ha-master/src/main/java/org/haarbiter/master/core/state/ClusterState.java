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
 * @param registered the groups that aren't adopted yet and for whose agents adoption waits, by name; never an adopted group
 * @param fleetPause the pause of every group; null if there is none
 * @param sites the data centres for which operators have given orders as a whole, by name
 * @param records the records that operators have put into the zone, by {@link StaticRecords#key}
 * @param endpoints the groups of endpoints, by name; no database, traffic class or manual address has the name of such a group
 * @param removedEndpoints the removed groups of endpoints that may still be in the DNS, by name, each with the log index of its
 *     removal
 * @param tombstones the groups of databases that were adopted and are forgotten, by name; never a group that is adopted now
 * @param dnsIndex the log index of the newest entry by which DNS names may have changed; 0 before the first. It runs ahead
 *     of the log once an operator has {@linkplain DnsEntries.SerialRaised raised} it
 * @param recentEvents the newest lines of the switch log, oldest first, at most {@link #MAX_RECENT_EVENTS}
 */
public record ClusterState(
        SortedMap<String, Group> groups,
        SortedMap<String, RegisteredGroup> registered,
        @Nullable Pause fleetPause,
        SortedMap<String, SiteState> sites,
        SortedMap<String, StaticRecords> records,
        SortedMap<String, EndpointGroup> endpoints,
        SortedMap<String, Long> removedEndpoints,
        SortedMap<String, GroupTombstone> tombstones,
        long dnsIndex,
        List<AuditEvent> recentEvents) {

    /** How many lines of the switch log are kept in the state, so that a master restored from a snapshot has them. */
    public static final int MAX_RECENT_EVENTS = 2_000;

    /** Copies the collections. */
    public ClusterState {
        groups = persistent(groups);
        registered = persistent(registered);
        sites = persistent(sites);
        records = persistent(records);
        endpoints = persistent(endpoints);
        removedEndpoints = persistent(removedEndpoints);
        tombstones = persistent(tombstones);
        recentEvents = List.copyOf(recentEvents);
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
                .filter(group -> group.dns().classes().containsKey(name))
                .findFirst()
                .orElse(null);
    }

    /** The group that is expected under this name, or null. */
    public @Nullable RegisteredGroup registeredGroup(String name) {
        return registered.get(name);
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
        int eventCount = recentEvents.size();
        Group onlyChanged = eventCount > 1
                        && !before.recentEvents.isEmpty()
                        && recentEvents.get(eventCount - 2) == before.recentEvents.get(before.recentEvents.size() - 1)
                ? groups.get(recentEvents.get(eventCount - 1).group())
                : null;
        if (onlyChanged != null) {
            return List.of(onlyChanged);
        }
        List<Group> changed = new ArrayList<>();
        Iterator<Group> previousGroups = before.groups.values().iterator();
        Group previous = previousGroups.hasNext() ? previousGroups.next() : null;
        for (Group group : groups.values()) {
            while (previous != null && previous != group && previous.name().compareTo(group.name()) < 0) {
                previous = previousGroups.hasNext() ? previousGroups.next() : null;
            }
            if (previous != group) {
                changed.add(group);
            } else {
                previous = previousGroups.hasNext() ? previousGroups.next() : null;
            }
        }
        return changed;
    }

    ClusterState with(Group group, AuditEvent event) {
        Group before = groups.get(group.name());
        SortedMap<String, Group> changed = persistent(groups).plus(group.name(), group.withRevision(before, event));
        boolean sameDns = before != null && before.hasSameDnsAs(group);
        return new ClusterState(
                changed,
                registered,
                fleetPause,
                Evacuation.trackMove(sites, before, group),
                records,
                endpoints,
                removedEndpoints,
                tombstones,
                sameDns ? dnsIndex : nextDnsIndex(event),
                eventsWith(event));
    }

    private long nextDnsIndex(AuditEvent event) {
        return Math.max(event.index(), dnsIndex + 1);
    }

    /** The state in which the zone's serial number and the epochs of all groups of endpoints are at least this high. */
    ClusterState withSerial(long minimum, AuditEvent event) {
        long serial = Math.max(minimum, nextDnsIndex(event));
        TreeMap<String, EndpointGroup> changed = new TreeMap<>(endpoints);
        changed.replaceAll((name, group) -> group.withDnsIndex(serial));
        TreeMap<String, Long> removed = new TreeMap<>(removedEndpoints);
        removed.replaceAll((name, index) -> serial);
        return withEndpoints(changed, removed, serial, event);
    }

    ClusterState withServing(SortedMap<String, Group> newGroups, AuditEvent event) {
        SortedMap<String, Group> changed = persistent(groups).plusAll(newGroups);
        return new ClusterState(
                changed,
                registered,
                fleetPause,
                sites,
                records,
                endpoints,
                removedEndpoints,
                tombstones,
                nextDnsIndex(event),
                eventsWith(event));
    }

    ClusterState withRecords(StaticRecords newRecords, AuditEvent event) {
        TreeMap<String, StaticRecords> changed = new TreeMap<>(records);
        if (newRecords.values().isEmpty()) {
            changed.remove(newRecords.key());
        } else {
            changed.put(newRecords.key(), newRecords);
        }
        return new ClusterState(
                groups,
                registered,
                fleetPause,
                sites,
                changed,
                endpoints,
                removedEndpoints,
                tombstones,
                nextDnsIndex(event),
                eventsWith(event));
    }

    /** The state with these groups of endpoints replacing the groups of the same names. */
    ClusterState withEndpoints(Iterable<EndpointGroup> changes, AuditEvent event) {
        TreeMap<String, EndpointGroup> changed = new TreeMap<>(endpoints);
        TreeMap<String, Long> removed = new TreeMap<>(removedEndpoints);
        boolean sameDns = true;
        for (EndpointGroup group : changes) {
            EndpointGroup before = endpoints.get(group.name());
            boolean same = before != null && before.hasSameDnsAs(group);
            changed.put(group.name(), same ? group : group.withDnsIndex(nextDnsIndex(event)));
            removed.remove(group.name());
            sameDns &= same;
        }
        return withEndpoints(changed, removed, sameDns ? dnsIndex : nextDnsIndex(event), event);
    }

    ClusterState withoutEndpoints(String name, AuditEvent event) {
        TreeMap<String, EndpointGroup> remaining = new TreeMap<>(endpoints);
        remaining.remove(name);
        TreeMap<String, Long> removed = new TreeMap<>(removedEndpoints);
        removed.put(name, nextDnsIndex(event));
        return withEndpoints(remaining, removed, nextDnsIndex(event), event);
    }

    /** The state after these names of removed groups of endpoints have left the DNS. */
    ClusterState withoutRemovedEndpoints(Iterable<String> names, AuditEvent event) {
        TreeMap<String, Long> removed = new TreeMap<>(removedEndpoints);
        names.forEach(removed::remove);
        return withEndpoints(endpoints, removed, nextDnsIndex(event), event);
    }

    /**
     * The state from which restored or recovered masters start. The zone's serial number and the DNS epochs of endpoint groups must
     * exceed whatever the lost masters have published: log indexes, or the Unix time of a {@link DnsEntries.SerialRaised} that the backup
     * lacks.
     */
    public ClusterState withNewGeneration(AuditEvent event) {
        return withSerial(Math.max(event.index(), event.timestampMillis() / 1_000), event);
    }

    private ClusterState withEndpoints(
            SortedMap<String, EndpointGroup> changed, SortedMap<String, Long> removed, long index, AuditEvent event) {
        return new ClusterState(
                groups, registered, fleetPause, sites, records, changed, removed, tombstones, index, eventsWith(event));
    }

    /** The state with this group adopted. No group of its name counts as expected or forgotten any more. */
    ClusterState withAdopted(Group group, AuditEvent event) {
        SortedMap<String, GroupTombstone> newTombstones = persistent(tombstones).minus(group.name());
        return dropRegistration(group.name())
                .withTombstones(groups, newTombstones, sites, dnsIndex, recentEvents)
                .with(group, event);
    }

    /** The state with an adopted group forgotten; the group's names are to go. */
    ClusterState withoutGroup(Group group, AuditEvent event) {
        SortedMap<String, Group> remaining = persistent(groups).minus(group.name());
        TreeMap<String, GroupTombstone> newTombstones = new TreeMap<>(tombstones);
        newTombstones.put(
                group.name(),
                new GroupTombstone(
                        group.epoch() + 1, new TreeSet<>(group.dns().classes().keySet()), false, ""));
        return withTombstones(
                remaining,
                newTombstones,
                Evacuation.withoutGroup(sites, group.name()),
                nextDnsIndex(event),
                eventsWith(event));
    }

    /** The state in which another cluster keeps the group, or none does where empty. The group's names stay in the DNS as they are. */
    ClusterState withOwner(String name, String cluster, long epoch, AuditEvent event) {
        GroupTombstone before = tombstones.get(name);
        GroupTombstone tombstone = new GroupTombstone(
                Math.max(epoch + 1, before == null ? 0 : before.epoch()), new TreeSet<>(), true, cluster);
        return withTombstones(
                persistent(groups).minus(name),
                persistent(tombstones).plus(name, tombstone),
                Evacuation.withoutGroup(sites, name),
                nextDnsIndex(event),
                eventsWith(event));
    }

    /** True if another cluster keeps the group. */
    public boolean isOwnedElsewhere(String name) {
        GroupTombstone tombstone = tombstones.get(name);
        return tombstone != null && !tombstone.ownerCluster().isEmpty();
    }

    /** The state once no DNS server shows the names of these forgotten groups any more. */
    ClusterState withDnsRemoved(Iterable<String> names, AuditEvent event) {
        TreeMap<String, GroupTombstone> newTombstones = new TreeMap<>(tombstones);
        names.forEach(name -> newTombstones.computeIfPresent(
                name,
                (n, previous) -> new GroupTombstone(previous.epoch(), new TreeSet<>(), true, previous.ownerCluster())));
        return withTombstones(groups, newTombstones, sites, nextDnsIndex(event), eventsWith(event));
    }

    private ClusterState withTombstones(
            SortedMap<String, Group> remaining,
            SortedMap<String, GroupTombstone> newTombstones,
            SortedMap<String, SiteState> newSites,
            long index,
            List<AuditEvent> newEvents) {
        return new ClusterState(
                remaining,
                registered,
                fleetPause,
                newSites,
                records,
                endpoints,
                removedEndpoints,
                newTombstones,
                index,
                newEvents);
    }

    /** The forgotten group that had a traffic class of this name, which is still to go from the DNS; null if there is none. */
    public @Nullable String deletedGroupOfClass(String name) {
        return tombstones.entrySet().stream()
                .filter(entry -> entry.getValue().reservesClassName(name))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse(null);
    }

    ClusterState withRegistered(RegisteredGroup group, AuditEvent event) {
        SortedMap<String, RegisteredGroup> changed = persistent(registered).plus(group.group(), group);
        return new ClusterState(
                groups,
                changed,
                fleetPause,
                sites,
                records,
                endpoints,
                removedEndpoints,
                tombstones,
                dnsIndex,
                eventsWith(event));
    }

    ClusterState withoutRegistered(String group, AuditEvent event) {
        return dropRegistration(group).withEvent(event);
    }

    private ClusterState dropRegistration(String name) {
        SortedMap<String, RegisteredGroup> remaining = persistent(registered).minus(name);
        return new ClusterState(
                groups,
                remaining,
                fleetPause,
                sites,
                records,
                endpoints,
                removedEndpoints,
                tombstones,
                dnsIndex,
                recentEvents);
    }

    ClusterState withFleetPause(@Nullable Pause pause, AuditEvent event) {
        return new ClusterState(
                groups,
                registered,
                pause,
                sites,
                records,
                endpoints,
                removedEndpoints,
                tombstones,
                dnsIndex,
                eventsWith(event));
    }

    /** The orders for a data centre; {@link SiteState#DEFAULT} if there are none. */
    public SiteState site(String name) {
        return sites.getOrDefault(name, SiteState.DEFAULT);
    }

    ClusterState withSite(String name, SiteState site, AuditEvent event) {
        TreeMap<String, SiteState> changed = new TreeMap<>(sites);
        if (site.equals(SiteState.DEFAULT)) {
            changed.remove(name);
        } else {
            changed.put(name, site);
        }
        return new ClusterState(
                groups,
                registered,
                fleetPause,
                changed,
                records,
                endpoints,
                removedEndpoints,
                tombstones,
                dnsIndex,
                eventsWith(event));
    }

    ClusterState withEvent(AuditEvent event) {
        return new ClusterState(
                groups,
                registered,
                fleetPause,
                sites,
                records,
                endpoints,
                removedEndpoints,
                tombstones,
                dnsIndex,
                eventsWith(event));
    }

    private List<AuditEvent> eventsWith(AuditEvent event) {
        List<AuditEvent> eventCount = new ArrayList<>(recentEvents.size() + 1);
        eventCount.addAll(
                recentEvents.size() < MAX_RECENT_EVENTS
                        ? recentEvents
                        : recentEvents.subList(recentEvents.size() - MAX_RECENT_EVENTS + 1, recentEvents.size()));
        eventCount.add(event);
        return eventCount;
    }

    /** A map that can't be changed. The next state shares all of it but what an entry changes, so an entry costs the same in any fleet. */
    static <V> TreePMap<String, V> persistent(SortedMap<String, V> map) {
        return map instanceof TreePMap<String, V> persistentMap ? persistentMap : TreePMap.from(map);
    }

    /** True if a pause of the fleet or of a site, or the stage of an evacuation, is another than before. These concern many groups. */
    public boolean overridesDifferFrom(ClusterState before) {
        return !Objects.equals(fleetPause, before.fleetPause)
                || !sites.keySet().equals(before.sites.keySet())
                || sites.keySet().stream().anyMatch(name -> !site(name).hasSameOverridesAs(before.site(name)));
    }
}
