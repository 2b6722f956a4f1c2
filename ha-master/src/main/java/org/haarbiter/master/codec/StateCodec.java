package org.haarbiter.master.codec;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import java.util.SortedMap;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Drills;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.FormerGroup;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.Orders;
import org.haarbiter.master.core.state.Past;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.Switches;
import org.jspecify.annotations.Nullable;

/**
 * Entries, snapshots and lines of the switch log as JSON. Kinds have names of their own, so that a class may be renamed
 * without an old log becoming unreadable; what isn't known is refused, never skipped. Thread-safe.
 */
public final class StateCodec {

    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
    private interface Kind {}

    /** Omits these fields of a group while they are empty, since older masters don't know them. */
    interface WithOrders {
        @JsonInclude(value = JsonInclude.Include.CUSTOM, valueFilter = NoOrders.class)
        Orders orders();
    }

    /** The same for switches. */
    interface WithSwitches {
        @JsonInclude(value = JsonInclude.Include.CUSTOM, valueFilter = NoSwitches.class)
        Switches switches();
    }

    /** The same for a group's past. */
    interface WithPast {
        @JsonInclude(value = JsonInclude.Include.CUSTOM, valueFilter = NoPast.class)
        Past past();
    }

    /** The same for drills. */
    interface WithDrills {
        @JsonInclude(value = JsonInclude.Include.CUSTOM, valueFilter = NoDrills.class)
        Drills drills();
    }

    /** Omits the former groups if there are none, since older masters don't know the field. */
    interface WithFormerGroups {
        @JsonInclude(JsonInclude.Include.NON_EMPTY)
        SortedMap<String, FormerGroup> formerGroups();
    }

    /** Omits the cluster that keeps a former group if none does, since older masters don't know the field. */
    interface WithKeeper {
        @JsonInclude(JsonInclude.Include.NON_EMPTY)
        String keptBy();
    }

    /** Omits an epoch of 0, since older masters don't know the field. The entry that forgets an expected group keeps its old form. */
    interface WithEpoch {
        @JsonInclude(JsonInclude.Include.NON_DEFAULT)
        long epoch();
    }

    /** Omits a null stranger, since older masters don't know the field. The entry that rebuilds a member keeps its old form. */
    interface WithStranger {
        @JsonInclude(JsonInclude.Include.NON_NULL)
        @Nullable
        Member stranger();
    }

    private static final class NoPast {
        @Override
        public boolean equals(@Nullable Object other) {
            return Past.NONE.equals(other);
        }

        @Override
        public int hashCode() {
            return Past.NONE.hashCode();
        }
    }

    private static final class NoDrills {
        @Override
        public boolean equals(@Nullable Object other) {
            return other == Drills.NONE;
        }

        @Override
        public int hashCode() {
            return Drills.NONE.hashCode();
        }
    }

    private static final class NoSwitches {
        @Override
        public boolean equals(@Nullable Object other) {
            return Switches.NONE.equals(other);
        }

        @Override
        public int hashCode() {
            return Switches.NONE.hashCode();
        }
    }

    private static final class NoOrders {
        @Override
        public boolean equals(@Nullable Object other) {
            return Orders.NONE.equals(other);
        }

        @Override
        public int hashCode() {
            return Orders.NONE.hashCode();
        }
    }

    private static final Map<String, Class<? extends Phase>> PHASES = Map.of(
            "steady", Phase.Steady.class,
            "drilling", Phase.Drilling.class,
            "sealing", Phase.Sealing.class,
            "preparing", Phase.Preparing.class,
            "draining", Phase.Draining.class,
            "promoting", Phase.Promoting.class);

    private static final FlatParts GROUP_PARTS = new FlatParts(Group.class);
    private static final FlatParts ADOPTED_PARTS = new FlatParts(MemberEntries.GroupAdopted.class);

    private static final String KIND = "kind";
    private static final String GROUP_ADOPTED = "group-adopted";
    private static final String PAUSED = "paused";
    private static final String FOR_MILLIS = "forMillis";
    private static final String UNTIL_MILLIS = "untilMillis";
    private static final String EXPECTED = "expected";
    private static final String CLASSES = "classes";
    private static final String ORDERS = "orders";
    private static final String SERVING = "serving";
    private static final String SWITCHES = "switches";
    private static final String RECORDS = "records";
    private static final String ENDPOINTS = "endpoints";
    private static final String FORMER_ENDPOINTS = "formerEndpoints";
    private static final String FORMER_GROUPS = "formerGroups";
    private static final String GROUP_FORGOTTEN = "group-forgotten";
    private static final String KEPT_BY = "keptBy";
    private static final String EPOCH = "epoch";
    private static final String REBUILD_STARTED = "rebuild-started";
    private static final String STRANGER = "stranger";
    private static final String PAST = "past";
    private static final String PERMITTED = "permitted";
    private static final String NAMES_INDEX = "namesIndex";
    private static final String DRILLS = "drills";
    private static final String DOWNTIMES = "downtimes";
    private static final String SITES = "sites";
    private static final String LINEAGE = "lineage";

    private final ObjectMapper json;

    /** Creates a codec that is ready to use. */
    public StateCodec() {
        json = JsonMapper.builder()
                .enable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
                .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
                .disable(SerializationFeature.FAIL_ON_EMPTY_BEANS)
                .addMixIn(Entry.class, Kind.class)
                .addMixIn(Phase.class, Kind.class)
                .addMixIn(Group.class, WithSwitches.class)
                .addMixIn(Group.Maintenance.class, WithOrders.class)
                .addMixIn(Group.History.class, WithPast.class)
                .addMixIn(ClusterState.class, WithFormerGroups.class)
                .addMixIn(MemberEntries.GroupForgotten.class, WithEpoch.class)
                .addMixIn(MemberEntries.RebuildStarted.class, WithStranger.class)
                .addMixIn(FormerGroup.class, WithKeeper.class)
                .addMixIn(Policy.class, WithDrills.class)
                .build();
        registerEntries(Entry.class);
        PHASES.forEach((name, type) -> json.registerSubtypes(new NamedType(type, name)));
    }

    private void registerEntries(Class<?> type) {
        if (type.isSealed()) {
            Arrays.stream(type.getPermittedSubclasses()).forEach(this::registerEntries);
            return;
        }
        Entry.Kind kind = type.getAnnotation(Entry.Kind.class);
        if (kind == null) {
            throw new IllegalStateException(type + " has no name in the log (must have an @Entry.Kind)");
        }
        json.registerSubtypes(new NamedType(type, kind.value()));
    }

    /** An entry for the log. */
    public byte[] entry(Entry entry) {
        if (!(entry instanceof MemberEntries.GroupAdopted)) {
            return write(json.writerFor(Entry.class), entry);
        }
        JsonNode root = json.valueToTree(entry);
        ADOPTED_PARTS.flatten(root);
        return write(json.writer(), root);
    }

    /**
     * An entry from the log.
     *
     * @throws IOException where the bytes aren't an entry that this version knows; the node must stop
     */
    public Entry entry(byte[] bytes) throws IOException {
        JsonNode root = json.readTree(bytes);
        withoutDrills(root);
        if (root instanceof ObjectNode written
                && PAUSED.equals(written.path(KIND).textValue())
                && !written.has(FOR_MILLIS)) {
            // Written before a pause could end by itself.
            written.put(FOR_MILLIS, 0);
        }
        if (root instanceof ObjectNode written
                && GROUP_FORGOTTEN.equals(written.path(KIND).textValue())
                && !written.has(EPOCH)) {
            written.put(EPOCH, 0);
        }
        if (root instanceof ObjectNode written
                && REBUILD_STARTED.equals(written.path(KIND).textValue())
                && !written.has(STRANGER)) {
            written.putNull(STRANGER);
        }
        if (GROUP_ADOPTED.equals(root.path(KIND).textValue())) {
            ADOPTED_PARTS.nest(root);
        }
        return json.treeToValue(root, Entry.class);
    }

    /** The whole state. */
    public byte[] state(ClusterState state) {
        JsonNode root = json.valueToTree(state);
        root.path("groups").forEach(GROUP_PARTS::flatten);
        return write(json.writer(), root);
    }

    /**
     * The whole state from a snapshot.
     *
     * @throws IOException where the bytes aren't a state that this version knows; the node must stop
     */
    public ClusterState state(byte[] bytes) throws IOException {
        JsonNode root = json.readTree(bytes);
        withoutDrills(root);
        if (root instanceof ObjectNode snapshot && !snapshot.has(EXPECTED)) {
            // Written before groups could be expected.
            snapshot.putObject(EXPECTED);
        }
        if (root instanceof ObjectNode snapshot && !snapshot.has(NAMES_INDEX)) {
            // Written before the zone followed from the log alone.
            snapshot.put(NAMES_INDEX, 0);
            snapshot.putObject(RECORDS);
        }
        if (root instanceof ObjectNode snapshot && !snapshot.has(ENDPOINTS)) {
            // Written before there were endpoints.
            snapshot.putObject(ENDPOINTS);
            snapshot.putObject(FORMER_ENDPOINTS);
        }
        if (root instanceof ObjectNode snapshot && !snapshot.has(FORMER_GROUPS)) {
            snapshot.putObject(FORMER_GROUPS);
        }
        if (root instanceof ObjectNode snapshot && !snapshot.has(SITES)) {
            // Written before anything could be said of a site.
            snapshot.putObject(SITES);
        }
        for (JsonNode former : root.path(FORMER_GROUPS)) {
            if (former instanceof ObjectNode written && !written.has(KEPT_BY)) {
                written.put(KEPT_BY, "");
            }
        }
        endless(root.path("fleetPause"));
        for (JsonNode group : root.path("groups")) {
            endless(group.path("pause"));
            if (group instanceof ObjectNode written && !written.has(ORDERS)) {
                written.putObject(ORDERS).putNull("switchover").putObject("fenced");
            }
            if (group instanceof ObjectNode written && !written.has(SWITCHES)) {
                written.putObject(SWITCHES).putArray("list");
            }
            if (group instanceof ObjectNode written && !written.has(PAST)) {
                written.putObject(PAST).put("firstEpoch", 1).putArray("removed");
            }
            if (group.path(PAST) instanceof ObjectNode past && !past.has(PERMITTED)) {
                past.put(PERMITTED, true);
            }
            if (group instanceof ObjectNode written && !written.has(CLASSES)) {
                // Written before groups could have traffic classes.
                written.putObject(CLASSES);
            }
            if (group instanceof ObjectNode written && !written.has(LINEAGE)) {
                // Written before the log knew from whom a history can have come: all of it counts as promised.
                ObjectNode lineage = written.putObject(LINEAGE).put("opened", "");
                lineage.putArray("writers").add("");
                lineage.putArray("parted");
            }
            if (group instanceof ObjectNode written && !written.has(DOWNTIMES)) {
                // Written before a member could be under maintenance.
                written.putObject(DOWNTIMES);
            }
            if (group instanceof ObjectNode written && !written.has(SERVING)) {
                // Written before the log knew who is well: nobody is left out on a guess.
                ObjectNode serving = written.putObject(SERVING);
                ArrayNode well = serving.putArray("well");
                written.path("members").fieldNames().forEachRemaining(well::add);
                serving.putObject("hosts");
            }
            GROUP_PARTS.nest(group);
        }
        return json.treeToValue(root, ClusterState.class);
    }

    /** Fills in the drills of policies that allow none: such policies are written without the field. */
    private static void withoutDrills(JsonNode root) {
        for (JsonNode policy : root.findParents("onNoAcknowledger")) {
            if (policy instanceof ObjectNode written && !written.has(DRILLS)) {
                written.put(DRILLS, Drills.NONE.name());
            }
        }
    }

    /** Marks a pause as endless if it was written before pauses could end by themselves. */
    private static void endless(JsonNode pause) {
        if (pause instanceof ObjectNode written && !written.has(UNTIL_MILLIS)) {
            written.put(UNTIL_MILLIS, 0);
        }
    }

    /** One line of the switch log, without a line end. */
    public String line(AuditEvent event) {
        return new String(write(json.writer(), event), StandardCharsets.UTF_8);
    }

    /**
     * Parses a line of the switch log.
     *
     * @throws IOException if the text isn't such a line
     */
    public AuditEvent line(String line) throws IOException {
        return json.readValue(line, AuditEvent.class);
    }

    private static byte[] write(com.fasterxml.jackson.databind.ObjectWriter writer, Object value) {
        try {
            return writer.writeValueAsBytes(value);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("can't be written as JSON: " + value, e);
        }
    }
}
