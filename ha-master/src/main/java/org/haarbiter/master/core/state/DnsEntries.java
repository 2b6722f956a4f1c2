package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.dns.ServingMembers;
import org.haarbiter.master.core.state.dns.StaticRecords;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.jspecify.annotations.Nullable;

/** The log entries about DNS records. */
public final class DnsEntries {

    /** The entries of this file that are an {@link LogEntry.AtEpoch}. */
    sealed interface AtEpoch extends LogEntry.AtEpoch {}

    /** The entries of this file that are an {@link LogEntry.AtAnyEpoch}. */
    sealed interface AtAnyEpoch extends LogEntry.AtAnyEpoch {}

    /** The records of this epoch were verified on every authoritative server. */
    @LogEntry.Kind("dns-published")
    public record DnsPublished(String group, long epoch, SortedMap<String, Long> phaseMicros, long timestampMillis)
            implements AtEpoch {
        public DnsPublished {
            phaseMicros = Collections.unmodifiableSortedMap(new TreeMap<>(phaseMicros));
        }

        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (current.dns().publishedEpoch() >= epoch) {
                return null;
            }
            return GroupChange.of(current.withPublishedEpoch(epoch), "DNS shows " + current.primary() + " as primary")
                    .withFacts(null, null, phaseMicros);
        }
    }

    /**
     * An operator has raised the group's epoch above that of its DNS records, which were published from a lost log. The
     * primary stays writable.
     *
     * @param dnsEpoch the epoch in the zone
     */
    @LogEntry.Kind("epoch-raised")
    public record EpochRaised(
            String group, long epoch, long dnsEpoch, String actor, String reason, long timestampMillis)
            implements AtEpoch {
        @Override
        public @Nullable GroupChange change(Group current, ClusterState state, long index) {
            if (!current.phase().isSteady() || dnsEpoch <= epoch) {
                return null;
            }
            return GroupChange.of(
                            current.withEpoch(dnsEpoch + 1, new Phase.Promoting("")),
                            "DNS has epoch " + dnsEpoch + ": " + reason)
                    .by(actor);
        }
    }

    /**
     * An operator has raised the numbers that derive from the log index above those published from a lost log: the
     * serial number of the embedded DNS server's zone, and the epochs of endpoint groups.
     */
    @LogEntry.Kind("serial-raised")
    public record SerialRaised(long minimum, String actor, String reason, long timestampMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return state.withSerial(
                    minimum,
                    event(
                            index,
                            this,
                            0,
                            "serial-raised",
                            actor,
                            "to at least " + minimum + ": " + reason,
                            new TreeMap<>()));
        }
    }

    /**
     * An operator has set or removed a traffic class of the group.
     *
     * @param name the name of the class, which is also its DNS name
     */
    @LogEntry.Kind("traffic-class-set")
    public record TrafficClassSet(
            String group, String name, TrafficClass trafficClass, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            Group owner = state.groupOfClass(name);
            if (current == null
                    || (owner != null && !owner.name().equals(group))
                    || state.deletedGroupOfClass(name) != null
                    || !current.members().keySet().containsAll(trafficClass.pinnedMembers())
                    || state.endpoints().containsKey(name)) {
                return state;
            }
            TrafficClass before = current.dns().classes().get(name);
            return state.with(
                    current.withTrafficClass(name, trafficClass),
                    event(
                            index,
                            this,
                            current.epoch(),
                            trafficClass.equals(TrafficClass.REMOVED) ? "traffic-class-removed" : "traffic-class-set",
                            actor,
                            "traffic class '" + name + "': " + trafficClass.describe()
                                    + (before == null ? "" : " (before: " + before.describe() + ")") + ": " + reason,
                            details("traffic_class", name)));
        }
    }

    /** The records of a removed class are gone from every DNS server, so another group may use its name. */
    @LogEntry.Kind("traffic-class-deleted")
    public record TrafficClassDeleted(String group, String name, long timestampMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group);
            if (current == null
                    || !TrafficClass.REMOVED.equals(current.dns().classes().get(name))) {
                return state;
            }
            return state.with(
                    current.withoutTrafficClass(name),
                    event(
                            index,
                            this,
                            current.epoch(),
                            "traffic-class-deleted",
                            "arbiter",
                            "no DNS server has records for '" + name + "' any more",
                            details("traffic_class", name)));
        }
    }

    /**
     * The serving members have changed. One entry covers many groups, so that it never delays a decision on one of
     * them. It applies at any epoch, because it describes members regardless of which is primary.
     *
     * @param changes the new serving members, by group
     */
    @LogEntry.Kind("routing-changed")
    public record ServingChanged(SortedMap<String, ServingMembers> changes, long timestampMillis)
            implements AtAnyEpoch {
        public ServingChanged {
            changes = Collections.unmodifiableSortedMap(new TreeMap<>(changes));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            TreeMap<String, Group> changed = new TreeMap<>();
            TreeMap<String, String> details = new TreeMap<>();
            changes.forEach((name, serving) -> {
                Group current = state.group(name);
                if (current != null && !current.dns().serving().equals(serving)) {
                    changed.put(name, current.withServing(serving));
                    details.put(name, serving.describeChanges(current.dns().serving()));
                }
            });
            if (changed.isEmpty()) {
                return state;
            }
            Group first = changed.firstEntry().getValue();
            boolean single = changed.size() == 1;
            return state.withServing(
                    changed,
                    new AuditEvent(
                            index,
                            timestampMillis,
                            single ? first.name() : "",
                            single ? first.epoch() : 0,
                            "routing-changed",
                            "arbiter",
                            single
                                    ? "client routing changed: " + details.get(first.name())
                                    : "the client routing of " + changed.size() + " groups changed",
                            single ? new TreeMap<>() : details));
        }
    }

    /** An operator has set static records in the zone, or removed them if they have no values. */
    @LogEntry.Kind("records-set")
    public record RecordsSet(StaticRecords records, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            if (records.conflictWith(state.records()) != null
                    || state.endpoints().containsKey(records.name())) {
                return state;
            }
            boolean removed = records.values().isEmpty();
            return state.withRecords(
                    records,
                    event(
                            index,
                            this,
                            0,
                            removed ? "records-removed" : "records-set",
                            actor,
                            "DNS records " + (removed ? records.key() + " removed" : records.describe()) + ": "
                                    + reason,
                            details("reason", reason)));
        }
    }

    /**
     * An operator has created or updated an endpoint group. Existing endpoints keep their state.
     *
     * @param desired the endpoint group; only the fields that an operator can set are read
     */
    @LogEntry.Kind("endpoints-set")
    public record EndpointGroupSet(EndpointGroup desired, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            EndpointGroup before = state.endpoints().get(desired.name());
            EndpointGroup after = desired.mergedWith(before, index, timestampMillis);
            if (after.problem() != null
                    || (before == null && DnsNameConflicts.forEndpointGroup(state, desired.name()) != null)) {
                return state;
            }
            return state.withEndpoints(
                    List.of(after),
                    new AuditEvent(
                            index,
                            timestampMillis,
                            desired.name(),
                            0,
                            "endpoints-set",
                            actor,
                            "endpoints: " + after.describe() + ": " + reason,
                            details("reason", reason)));
        }
    }

    /** An operator has removed an endpoint group. */
    @LogEntry.Kind("endpoints-removed")
    public record EndpointGroupRemoved(String name, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            EndpointGroup before = state.endpoints().get(name);
            return before == null
                    ? state
                    : state.withoutEndpoints(
                            name,
                            new AuditEvent(
                                    index,
                                    timestampMillis,
                                    name,
                                    0,
                                    "endpoints-removed",
                                    actor,
                                    "endpoint group removed (before: " + before.describe() + "): " + reason,
                                    details("reason", reason)));
        }
    }

    /**
     * The records of these removed endpoint groups are gone from every DNS server.
     *
     * @param removed by name, the log index of the entry that removed the group; a later removal is not affected
     */
    @LogEntry.Kind("endpoint-dns-removed")
    public record EndpointDnsRemoved(SortedMap<String, Long> removed, long timestampMillis) implements AtAnyEpoch {
        public EndpointDnsRemoved {
            removed = Collections.unmodifiableSortedMap(new TreeMap<>(removed));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            TreeSet<String> removedNames = new TreeSet<>();
            removed.forEach((name, removalIndex) -> {
                if (removalIndex.equals(state.removedEndpoints().get(name))) {
                    removedNames.add(name);
                }
            });
            return removedNames.isEmpty()
                    ? state
                    : state.withoutRemovedEndpoints(
                            removedNames, removalEvent(index, timestampMillis, "endpoint-dns-removed", removedNames));
        }
    }

    /**
     * The records of these deleted database groups are gone from every DNS server.
     *
     * @param epochs by group, the epoch of its tombstone; a later deletion is not affected
     */
    @LogEntry.Kind("group-dns-removed")
    public record GroupDnsRemoved(SortedMap<String, Long> epochs, long timestampMillis) implements AtAnyEpoch {
        public GroupDnsRemoved {
            epochs = Collections.unmodifiableSortedMap(new TreeMap<>(epochs));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            TreeSet<String> removedNames = new TreeSet<>();
            epochs.forEach((name, epoch) -> {
                GroupTombstone tombstone = state.tombstones().get(name);
                if (tombstone != null && !tombstone.dnsRemoved() && tombstone.epoch() == epoch) {
                    removedNames.add(name);
                }
            });
            return removedNames.isEmpty()
                    ? state
                    : state.withDnsRemoved(
                            removedNames, removalEvent(index, timestampMillis, "group-dns-removed", removedNames));
        }
    }

    /**
     * The health of endpoints has changed, according to a quorum of masters. One entry covers many groups, so that it
     * never delays a decision on a database group.
     *
     * @param changes the verdicts, by endpoint group and endpoint
     */
    @LogEntry.Kind("endpoint-health-changed")
    public record EndpointHealthChanged(SortedMap<String, GroupVerdicts> changes, long timestampMillis)
            implements AtAnyEpoch {
        /**
         * The verdicts for one endpoint group.
         *
         * @param setIndex the setIndex of the group as it was checked; the verdicts do not apply to another version
         * @param verdicts the verdicts, by endpoint
         */
        public record GroupVerdicts(long setIndex, SortedMap<String, EndpointGroup.HealthVerdict> verdicts) {
            public GroupVerdicts {
                verdicts = Collections.unmodifiableSortedMap(new TreeMap<>(verdicts));
            }
        }

        public EndpointHealthChanged {
            changes = Collections.unmodifiableSortedMap(new TreeMap<>(changes));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            TreeMap<String, EndpointGroup> changed = new TreeMap<>();
            TreeMap<String, String> details = new TreeMap<>();
            changes.forEach((name, groupVerdicts) -> {
                EndpointGroup current = state.endpoints().get(name);
                if (current == null || current.setIndex() != groupVerdicts.setIndex()) {
                    return;
                }
                EndpointGroup after = current.withVerdicts(groupVerdicts.verdicts(), timestampMillis);
                if (!after.equals(current)) {
                    changed.put(name, after);
                    details.put(name, after.describeChanges(current));
                }
            });
            if (changed.isEmpty()) {
                return state;
            }
            boolean single = changed.size() == 1;
            String first = changed.firstKey();
            return state.withEndpoints(
                    changed.values(),
                    new AuditEvent(
                            index,
                            timestampMillis,
                            single ? first : "",
                            0,
                            "endpoint-health-changed",
                            "arbiter",
                            single ? "endpoints: " + details.get(first) : "endpoints of " + changed.size() + " groups",
                            single ? new TreeMap<>() : details));
        }
    }

    /**
     * An operator has set or cleared the manual override of an endpoint.
     *
     * @param override the override; null if it was cleared
     */
    @LogEntry.Kind("endpoint-overridden")
    public record EndpointOverridden(
            String name,
            String endpoint,
            CheckedEndpoint.@Nullable ManualOverride override,
            String actor,
            String reason,
            long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            EndpointGroup current = state.endpoints().get(name);
            if (current == null || current.overrideProblem(endpoint, override) != null) {
                return state;
            }
            EndpointGroup after = current.withOverride(endpoint, override);
            if (after.equals(current)) {
                return state;
            }
            return state.withEndpoints(
                    List.of(after),
                    new AuditEvent(
                            index,
                            timestampMillis,
                            name,
                            0,
                            "endpoint-overridden",
                            actor,
                            "endpoint " + endpoint + " is "
                                    + (override == null
                                            ? "controlled by health checks again"
                                            : override.mode().describe())
                                    + ", clients are sent to " + String.join(", ", after.served()) + ": " + reason,
                            details("endpoint", endpoint, "reason", reason)));
        }
    }

    private DnsEntries() {}

    private static AuditEvent removalEvent(long index, long timestampMillis, String kind, TreeSet<String> names) {
        String message = "no DNS server has records for " + String.join(", ", names) + " any more";
        String group = names.size() == 1 ? names.first() : "";
        return new AuditEvent(index, timestampMillis, group, 0, kind, "arbiter", message, new TreeMap<>());
    }
}
