package org.haarbiter.master.core.state;

import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.state.dns.StaticRecords;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;

/** The part of the state that a {@link Change} affects, with its value at one time. Immutable. */
public sealed interface Setting {

    /** What the value belongs to, such as {@code policy of shop}. Unique in the state. */
    String subject();

    /**
     * The approximate size in characters. It decides what is evicted, so it must not depend on the wording of messages.
     */
    default int size() {
        return 200;
    }

    /** A setting whose changes can be undone. */
    sealed interface Restorable extends Setting {
        /** The same setting in this state; null if its group or endpoint does not exist. */
        @Nullable
        Restorable in(ClusterState state);

        /** True if both have the same value. */
        default boolean hasSameValueAs(Setting other) {
            return equals(other);
        }
    }

    /** A group's policy. */
    record GroupPolicy(String group, Policy policy) implements Restorable {
        @Override
        public String subject() {
            return "policy of " + group;
        }

        @Override
        public @Nullable Restorable in(ClusterState state) {
            Group current = state.group(group);
            return current == null ? null : new GroupPolicy(group, current.policy());
        }
    }

    /** A group's primary, and the epoch at which it was the primary. */
    record Primary(String group, String member, long epoch) implements Restorable {
        static @Nullable Primary of(@Nullable Group group) {
            return group == null ? null : new Primary(group.name(), group.primary(), group.epoch());
        }

        @Override
        public String subject() {
            return "primary of " + group;
        }

        @Override
        public @Nullable Restorable in(ClusterState state) {
            return of(state.group(group));
        }
    }

    /** A traffic class; the rule is {@link TrafficClass#REMOVED} if it does not exist. */
    record TrafficRule(String group, String name, TrafficClass rule) implements Restorable {
        @Override
        public String subject() {
            return "traffic class " + name;
        }

        @Override
        public @Nullable Restorable in(ClusterState state) {
            Group current = state.group(group);
            return current == null
                    ? null
                    : new TrafficRule(group, name, current.dns().classes().getOrDefault(name, TrafficClass.REMOVED));
        }
    }

    /** Static records; they have no values if they do not exist. */
    record Records(StaticRecords records) implements Restorable {
        @Override
        public String subject() {
            return "DNS records " + records.key();
        }

        @Override
        public int size() {
            return 200
                    + records.values().stream()
                            .mapToInt(value -> value.length() + 20)
                            .sum();
        }

        @Override
        public Restorable in(ClusterState state) {
            return new Records(state.records()
                    .getOrDefault(
                            records.key(),
                            new StaticRecords(records.name(), records.type(), records.region(), 0, List.of())));
        }
    }

    /**
     * An endpoint group.
     *
     * @param group the settings and overrides, without check results; null if the group does not exist
     */
    record Endpoints(String name, @Nullable EndpointGroup group) implements Restorable {
        @Override
        public String subject() {
            return "endpoint group " + name;
        }

        @Override
        public int size() {
            if (group == null) {
                return 200;
            }
            int size = 200
                    + group.check().path().length()
                    + group.check().expectedBody().length()
                    + 50 * group.loads().size();
            for (CheckedEndpoint endpoint : group.endpoints().values()) {
                CheckedEndpoint.ManualOverride override = endpoint.state().override();
                size += 200 + (override == null ? 0 : override.reason().length());
            }
            return size;
        }

        @Override
        public Restorable in(ClusterState state) {
            return new Endpoints(name, withoutResults(state.endpoints().get(name), true));
        }

        /** Overrides are settings of their own, and are not compared. */
        @Override
        public boolean hasSameValueAs(Setting other) {
            return other instanceof Endpoints endpoints
                    && Objects.equals(withoutResults(group, false), withoutResults(endpoints.group, false));
        }

        private static @Nullable EndpointGroup withoutResults(@Nullable EndpointGroup group, boolean keepOverrides) {
            if (group == null) {
                return null;
            }
            TreeMap<String, CheckedEndpoint> endpoints = new TreeMap<>(group.endpoints());
            endpoints.replaceAll((name, endpoint) -> endpoint.withState(CheckedEndpoint.unchecked(
                    false, 0, keepOverrides ? endpoint.state().override() : null)));
            return new EndpointGroup(
                    group.name(),
                    group.ttlSeconds(),
                    group.mode(),
                    group.minHealthy(),
                    group.check(),
                    group.loads(),
                    0,
                    0,
                    endpoints);
        }
    }

    /**
     * The manual override of an endpoint.
     *
     * @param mode null if there is no override
     */
    record EndpointOverride(String group, String endpoint, CheckedEndpoint.@Nullable OverrideMode mode)
            implements Restorable {
        @Override
        public String subject() {
            return "endpoint " + group + "/" + endpoint;
        }

        @Override
        public @Nullable Restorable in(ClusterState state) {
            EndpointGroup current = state.endpoints().get(group);
            CheckedEndpoint checked =
                    current == null ? null : current.endpoints().get(endpoint);
            if (checked == null) {
                return null;
            }
            CheckedEndpoint.ManualOverride override = checked.state().override();
            return new EndpointOverride(group, endpoint, override == null ? null : override.mode());
        }
    }

    /** All shared settings. */
    record Shared(SortedMap<String, String> values) implements Restorable {
        @Override
        public String subject() {
            return "shared configuration";
        }

        @Override
        public int size() {
            return 200
                    + values.entrySet().stream()
                            .mapToInt(entry ->
                                    entry.getKey().length() + entry.getValue().length())
                            .sum();
        }

        @Override
        public Restorable in(ClusterState state) {
            return new Shared(state.config().settings());
        }
    }

    /**
     * A value that is only displayed.
     *
     * @param text empty if the value is not set
     */
    record Described(String subject, String name, String text) implements Setting {}
}
