package org.haarbiter.master.codec;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.AnnotatedMember;
import com.fasterxml.jackson.databind.introspect.JacksonAnnotationIntrospector;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import org.haarbiter.common.model.AddedInFormat;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Invariants;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Setting;
import org.haarbiter.master.core.state.audit.AuditEvent;

/**
 * Serializes log entries, snapshots and audit events as JSON. Kinds have explicit names, so that renaming a class keeps
 * old logs readable. Unknown and missing fields are errors, except that a field which is {@link AddedInFormat} is
 * omitted while null. Thread-safe.
 */
public final class StateCodec {

    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
    private interface KindMixin {}

    private static final class FormatIntrospector extends JacksonAnnotationIntrospector {
        private static final long serialVersionUID = 1L;

        @Override
        public Boolean hasRequiredMarker(AnnotatedMember field) {
            return !field.hasAnnotation(AddedInFormat.class);
        }

        @Override
        public JsonInclude.Value findPropertyInclusion(Annotated element) {
            return element instanceof AnnotatedMember && element.hasAnnotation(AddedInFormat.class)
                    ? JsonInclude.Value.empty().withValueInclusion(JsonInclude.Include.NON_NULL)
                    : super.findPropertyInclusion(element);
        }
    }

    private static final Map<String, Class<? extends Phase>> PHASES = Map.of(
            "steady", Phase.Steady.class,
            "drilling", Phase.Drilling.class,
            "sealing", Phase.Sealing.class,
            "preparing", Phase.Preparing.class,
            "draining", Phase.Draining.class,
            "electing", Phase.Electing.class,
            "promoting", Phase.Promoting.class);

    private static final Map<String, Class<? extends Setting>> SETTINGS = Map.of(
            "policy", Setting.GroupPolicy.class,
            "primary", Setting.Primary.class,
            "traffic-class", Setting.TrafficRule.class,
            "records", Setting.Records.class,
            "endpoints", Setting.Endpoints.class,
            "endpoint-override", Setting.EndpointOverride.class,
            "shared", Setting.Shared.class,
            "described", Setting.Described.class);

    private final ObjectMapper mapper;

    /** Creates a codec that is ready to use. */
    public StateCodec() {
        mapper = JsonMapper.builder()
                .enable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
                .annotationIntrospector(new FormatIntrospector())
                .disable(SerializationFeature.FAIL_ON_EMPTY_BEANS)
                // Only record components are state; a predicate such as isEligible() is derived.
                .disable(MapperFeature.AUTO_DETECT_IS_GETTERS)
                .addMixIn(LogEntry.class, KindMixin.class)
                .addMixIn(Phase.class, KindMixin.class)
                .addMixIn(Setting.class, KindMixin.class)
                .build();
        registerEntries(LogEntry.class);
        SETTINGS.forEach((name, type) -> mapper.registerSubtypes(new NamedType(type, name)));
        PHASES.forEach((name, type) -> mapper.registerSubtypes(new NamedType(type, name)));
    }

    private void registerEntries(Class<?> type) {
        if (type.isSealed()) {
            Arrays.stream(type.getPermittedSubclasses()).forEach(this::registerEntries);
            return;
        }
        LogEntry.Kind kind = type.getAnnotation(LogEntry.Kind.class);
        if (kind == null) {
            throw new IllegalStateException(type + " has no name in the log (must have a @LogEntry.Kind)");
        }
        mapper.registerSubtypes(new NamedType(type, kind.value()));
    }

    /** Serializes a log entry. */
    public byte[] entry(LogEntry entry) {
        return write(mapper.writerFor(LogEntry.class), entry);
    }

    /**
     * Parses a log entry.
     *
     * @throws IOException if the bytes are not an entry that this version knows; the node must stop
     */
    public LogEntry entry(byte[] bytes) throws IOException {
        return mapper.readValue(bytes, LogEntry.class);
    }

    /**
     * Applies an entry that was read from the log, and checks the result.
     *
     * @return the state after the entry
     * @throws IOException if the entry activates a format that this build cannot read, or violates one of the
     *     {@link Invariants}; the node must stop
     */
    public static ClusterState applyChecked(LogEntry entry, ClusterState before, long index) throws IOException {
        ClusterState after = entry.applyTo(before, index);
        checkReadable("the log", after.formatVersion());
        String violation = Invariants.findViolation(before, after, entry);
        if (violation != null) {
            throw new IOException("log entry " + index + " violates an invariant: " + violation);
        }
        return after;
    }

    /** Serializes the full state. */
    public byte[] state(ClusterState state) {
        return write(mapper.writer(), state);
    }

    /**
     * Parses the full state from a snapshot.
     *
     * @throws IOException if the bytes are not a state that this version knows; the node must stop
     */
    public ClusterState state(byte[] bytes) throws IOException {
        // Before the binding, whose error would name only some unknown field.
        try (JsonParser parser = mapper.createParser(bytes)) {
            parser.nextToken();
            if ("formatVersion".equals(parser.nextFieldName())) {
                checkReadable("the state", parser.nextIntValue(FormatVersion.NONE));
            }
        }
        return mapper.readValue(bytes, ClusterState.class);
    }

    /**
     * Checks the format version of a state, which is {@link FormatVersion#NONE} before the first entry.
     *
     * @param subject the subject of the error message
     * @throws IOException with a message for the operator, if this build does not support the version
     */
    public static void checkReadable(String subject, int formatVersion) throws IOException {
        if (formatVersion != FormatVersion.NONE && !FormatVersion.isReadable(formatVersion)) {
            throw new IOException(FormatVersion.dataMismatch(subject, formatVersion));
        }
    }

    /** The mapper, for tests of records that are not part of the state. */
    ObjectMapper mapper() {
        return mapper;
    }

    /** Serializes one line of the audit log, without a line terminator. */
    public String line(AuditEvent event) {
        return new String(write(mapper.writer(), event), StandardCharsets.UTF_8);
    }

    /**
     * Parses a line of the audit log.
     *
     * @throws IOException if the line is invalid
     */
    public AuditEvent line(String line) throws IOException {
        return mapper.readValue(line, AuditEvent.class);
    }

    private static byte[] write(com.fasterxml.jackson.databind.ObjectWriter writer, Object value) {
        try {
            return writer.writeValueAsBytes(value);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("cannot serialize as JSON: " + value, e);
        }
    }
}
