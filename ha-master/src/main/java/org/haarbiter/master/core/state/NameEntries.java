package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The log entries about DNS names, and where the names lead. */
public final class NameEntries {

    /** The entries of this file that are an {@link Entry.AtEpoch}. */
    sealed interface AtEpoch extends Entry.AtEpoch {}

    /** The entries of this file that are an {@link Entry.AtAnyEpoch}. */
    sealed interface AtAnyEpoch extends Entry.AtAnyEpoch {}

    /** Every authoritative server was read back with the names of this epoch. */
    @Entry.Kind("names-published")
    public record NamesPublished(String group, long epoch, SortedMap<String, String> times, long wallMillis)
            implements AtEpoch {
        /** Copies the times. */
        public NamesPublished {
            times = Collections.unmodifiableSortedMap(new TreeMap<>(times));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (present == null || present.epoch() != epoch || present.names().publishedEpoch() >= epoch) {
                return state;
            }
            return state.with(
                    present.withPublishedEpoch(epoch),
                    event(
                            index,
                            this,
                            epoch,
                            SwitchStep.NAMES_PUBLISHED.word(),
                            "arbiter",
                            "every DNS server shows " + present.primary() + " as primary",
                            times));
        }
    }

    /**
     * An operator has raised the group's epoch above that of its DNS records, which a lost log wrote. The primary stays writable.
     *
     * @param dnsEpoch the epoch that the zone holds
     */
    @Entry.Kind("epoch-raised")
    public record EpochRaised(String group, long epoch, long dnsEpoch, String by, String reason, long wallMillis)
            implements AtEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = Entries.steady(state, group, epoch);
            if (present == null || dnsEpoch <= epoch) {
                return state;
            }
            return state.with(
                    present.withEpoch(dnsEpoch + 1, new Phase.Promoting("")),
                    event(
                            index,
                            this,
                            dnsEpoch + 1,
                            "epoch-raised",
                            by,
                            "the DNS holds epoch " + dnsEpoch + ": " + reason,
                            new TreeMap<>()));
        }
    }

    /**
     * An operator has raised the numbers that derive from the log index above those that a lost log published: the serial number of the
     * embedded DNS server's zone, and the epochs of groups of endpoints.
     */
    @Entry.Kind("serial-raised")
    public record SerialRaised(long minimum, String by, String reason, long wallMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return state.withSerial(
                    minimum,
                    event(
                            index,
                            this,
                            0,
                            "serial-raised",
                            by,
                            "to at least " + minimum + ": " + reason,
                            new TreeMap<>()));
        }
    }

    /**
     * An operator has set where a traffic class of the group's clients is sent, or has removed the class.
     *
     * @param name the name of the class, which is also its name in the DNS
     */
    @Entry.Kind("class-set")
    public record ClassSet(
            String group, String name, TrafficClass trafficClass, String by, String reason, long wallMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            Group carrier = state.groupOfClass(name);
            if (present == null
                    || (carrier != null && !carrier.name().equals(group))
                    || state.formerGroupOfClass(name) != null
                    || !present.members().keySet().containsAll(trafficClass.pins())
                    || state.endpoints().containsKey(name)) {
                return state;
            }
            TrafficClass before = present.names().classes().get(name);
            return state.with(
                    present.withClass(name, trafficClass),
                    event(
                            index,
                            this,
                            present.epoch(),
                            trafficClass.equals(TrafficClass.REMOVED) ? "class-removed" : "class-set",
                            by,
                            "traffic class '" + name + "': " + trafficClass.words()
                                    + (before == null ? "" : " (before: " + before.words() + ")") + ": " + reason,
                            details("class", name)));
        }
    }

    /** No DNS server shows the name of a removed class any more: another group may have it. */
    @Entry.Kind("class-forgotten")
    public record ClassForgotten(String group, String name, long wallMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group present = state.group(group);
            if (present == null
                    || !TrafficClass.REMOVED.equals(present.names().classes().get(name))) {
                return state;
            }
            return state.with(
                    present.withoutClass(name),
                    event(
                            index,
                            this,
                            present.epoch(),
                            "class-forgotten",
                            "arbiter",
                            "no DNS server shows '" + name + "' any more",
                            details("class", name)));
        }
    }

    /**
     * The members that clients may be sent to have changed. One entry covers many groups, so that it never comes between a group and
     * a decision about it. The entry is based on no epoch, since it describes members, whichever of them is primary.
     *
     * @param changes the new serving members, by group
     */
    @Entry.Kind("serving-changed")
    public record ServingChanged(SortedMap<String, Serving> changes, long wallMillis) implements AtAnyEpoch {
        /** Copies the changes. */
        public ServingChanged {
            changes = Collections.unmodifiableSortedMap(new TreeMap<>(changes));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            TreeMap<String, Group> changed = new TreeMap<>();
            TreeMap<String, String> details = new TreeMap<>();
            changes.forEach((name, serving) -> {
                Group present = state.group(name);
                if (present != null && !present.names().serving().equals(serving)) {
                    changed.put(name, present.withServing(serving));
                    details.put(name, serving.changedFrom(present.names().serving()));
                }
            });
            if (changed.isEmpty()) {
                return state;
            }
            Group first = changed.firstEntry().getValue();
            boolean one = changed.size() == 1;
            return state.withServing(
                    changed,
                    new AuditEvent(
                            index,
                            wallMillis,
                            one ? first.name() : "",
                            one ? first.epoch() : 0,
                            "serving-changed",
                            "arbiter",
                            one
                                    ? "where clients are sent: " + details.get(first.name())
                                    : "where clients of " + changed.size() + " groups are sent",
                            one ? new TreeMap<>() : details));
        }
    }

    /** An operator has put records into the zone, or has removed them if they have no values. */
    @Entry.Kind("records-set")
    public record RecordsSet(RecordsByHand records, String by, String reason, long wallMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            if (records.problemBeside(state.records()) != null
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
                            by,
                            "DNS records " + (removed ? records.key() + " removed" : records.words()) + ": " + reason,
                            details("reason", reason)));
        }
    }

    /**
     * An operator has set the endpoints that a name leads to. Endpoints that the group had before keep their known state.
     *
     * @param wanted the group of endpoints; only the parts that an operator can set are read
     */
    @Entry.Kind("endpoints-set")
    public record EndpointGroupSet(EndpointGroup wanted, String by, String reason, long wallMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            EndpointGroup before = state.endpoints().get(wanted.name());
            EndpointGroup after = wanted.after(before, index, wallMillis);
            if (after.problem() != null || (before == null && TakenNames.nameProblem(state, wanted.name()) != null)) {
                return state;
            }
            return state.withEndpoints(
                    List.of(after),
                    new AuditEvent(
                            index,
                            wallMillis,
                            wanted.name(),
                            0,
                            "endpoints-set",
                            by,
                            "endpoints: " + after.words() + ": " + reason,
                            details("reason", reason)));
        }
    }

    /** A person has removed a group of endpoints. */
    @Entry.Kind("endpoints-removed")
    public record EndpointGroupRemoved(String name, String by, String reason, long wallMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            EndpointGroup before = state.endpoints().get(name);
            return before == null
                    ? state
                    : state.withoutEndpoints(
                            name,
                            new AuditEvent(
                                    index,
                                    wallMillis,
                                    name,
                                    0,
                                    "endpoints-removed",
                                    by,
                                    "no endpoints any more (before: " + before.words() + "): " + reason,
                                    details("reason", reason)));
        }
    }

    /**
     * No DNS server shows the names of these removed groups of endpoints any more.
     *
     * @param removed by name, the log index of the entry that removed the group; a later removal isn't affected
     */
    @Entry.Kind("endpoint-names-gone")
    public record EndpointNamesGone(SortedMap<String, Long> removed, long wallMillis) implements AtAnyEpoch {
        /** Copies the names. */
        public EndpointNamesGone {
            removed = Collections.unmodifiableSortedMap(new TreeMap<>(removed));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            TreeSet<String> gone = new TreeSet<>();
            removed.forEach((name, removal) -> {
                if (removal.equals(state.formerEndpoints().get(name))) {
                    gone.add(name);
                }
            });
            return gone.isEmpty()
                    ? state
                    : state.withoutFormerEndpoints(
                            gone,
                            new AuditEvent(
                                    index,
                                    wallMillis,
                                    gone.size() == 1 ? gone.first() : "",
                                    0,
                                    "endpoint-names-gone",
                                    "arbiter",
                                    "no DNS server shows " + String.join(", ", gone) + " any more",
                                    new TreeMap<>()));
        }
    }

    /**
     * No DNS server shows the names of these forgotten groups of databases any more.
     *
     * @param epochs by group, the epoch at which it was forgotten; a group that was forgotten again later isn't affected
     */
    @Entry.Kind("group-names-gone")
    public record GroupNamesGone(SortedMap<String, Long> epochs, long wallMillis) implements AtAnyEpoch {
        /** Copies the epochs. */
        public GroupNamesGone {
            epochs = Collections.unmodifiableSortedMap(new TreeMap<>(epochs));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            TreeSet<String> gone = new TreeSet<>();
            epochs.forEach((name, epoch) -> {
                FormerGroup former = state.formerGroups().get(name);
                if (former != null && !former.namesGone() && former.epoch() == epoch) {
                    gone.add(name);
                }
            });
            return gone.isEmpty()
                    ? state
                    : state.withNamesGone(
                            gone,
                            new AuditEvent(
                                    index,
                                    wallMillis,
                                    gone.size() == 1 ? gone.first() : "",
                                    0,
                                    "group-names-gone",
                                    "arbiter",
                                    "no DNS server shows names of " + String.join(", ", gone) + " any more",
                                    new TreeMap<>()));
        }
    }

    /**
     * The judgement of endpoints by a quorum of masters has changed. One entry covers many groups, so that it never comes between a
     * group of databases and a decision about it.
     *
     * @param judgements the judgements, by group of endpoints and endpoint
     */
    @Entry.Kind("endpoints-judged")
    public record EndpointsJudged(SortedMap<String, OfEndpointGroup> judgements, long wallMillis)
            implements AtAnyEpoch {
        /**
         * The judgements for one group of endpoints.
         *
         * @param setIndex the setIndex of the group as it was checked; the judgements don't apply to a group with another setIndex
         * @param found the judgements, by endpoint
         */
        public record OfEndpointGroup(long setIndex, SortedMap<String, EndpointGroup.Judgement> found) {
            /** Copies the findings. */
            public OfEndpointGroup {
                found = Collections.unmodifiableSortedMap(new TreeMap<>(found));
            }
        }

        /** Copies the judgements. */
        public EndpointsJudged {
            judgements = Collections.unmodifiableSortedMap(new TreeMap<>(judgements));
        }

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            TreeMap<String, EndpointGroup> changed = new TreeMap<>();
            TreeMap<String, String> details = new TreeMap<>();
            judgements.forEach((name, judged) -> {
                EndpointGroup present = state.endpoints().get(name);
                if (present == null || present.setIndex() != judged.setIndex()) {
                    return;
                }
                EndpointGroup after = present.judged(judged.found(), wallMillis);
                if (!after.equals(present)) {
                    changed.put(name, after);
                    details.put(name, after.changedFrom(present));
                }
            });
            if (changed.isEmpty()) {
                return state;
            }
            boolean one = changed.size() == 1;
            String first = changed.firstKey();
            return state.withEndpoints(
                    changed.values(),
                    new AuditEvent(
                            index,
                            wallMillis,
                            one ? first : "",
                            0,
                            "endpoints-judged",
                            "arbiter",
                            one ? "endpoints: " + details.get(first) : "endpoints of " + changed.size() + " groups",
                            one ? new TreeMap<>() : details));
        }
    }

    /**
     * An operator has ordered where clients of a group of endpoints are sent.
     *
     * @param order the order; null if an earlier order has ended
     */
    @Entry.Kind("endpoint-ordered")
    public record EndpointOrdered(
            String name,
            String endpoint,
            CheckedEndpoint.@Nullable ByHand order,
            String by,
            String reason,
            long wallMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            EndpointGroup present = state.endpoints().get(name);
            if (present == null || present.orderProblem(endpoint, order) != null) {
                return state;
            }
            EndpointGroup after = present.ordered(endpoint, order);
            if (after.equals(present)) {
                return state;
            }
            return state.withEndpoints(
                    List.of(after),
                    new AuditEvent(
                            index,
                            wallMillis,
                            name,
                            0,
                            "endpoint-ordered",
                            by,
                            "endpoint " + endpoint + " is "
                                    + (order == null
                                            ? "left to the checks again"
                                            : order.order().words())
                                    + ", clients are sent to " + String.join(", ", after.served()) + ": " + reason,
                            details("endpoint", endpoint, "reason", reason)));
        }
    }

    private NameEntries() {}
}
