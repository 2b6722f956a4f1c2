package org.haarbiter.master.codec;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.introspect.AnnotatedClassResolver;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.Field;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.formats.ReleasedFormats;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the log entries and the state against those of the released format versions. */
class LogFormatTest {
    private final StateCodec codec = new StateCodec();
    private final ObjectMapper json = codec.mapper();

    @ParameterizedTest
    @MethodSource(ReleasedFormats.VERSIONS)
    void everyPartIsReleasedOrMarkedAsAdded(int version) throws Exception {
        Schema schema = new Schema(version);
        schema.describe("state", ClusterState.class);
        schema.describe("entry", LogEntry.class);
        List<String> released = ReleasedFormats.readLines(version, "log-schema.txt", schema.lines);
        assertThat(schema.lines).as(ReleasedFormats.ADVICE).containsExactlyInAnyOrderElementsOf(released);
    }

    /** Lists the JSON's fields by path, so that a class may be renamed. It omits whatever a later version has added. */
    private final class Schema {
        final List<String> lines = new ArrayList<>();
        private final Map<Class<?>, String> firstPaths = new HashMap<>();
        private final int version;

        Schema(int version) {
            this.version = version;
        }

        void describe(String path, Type type) {
            if (type instanceof ParameterizedType generic) {
                Type[] arguments = generic.getActualTypeArguments();
                if (arguments.length == 2 && arguments[0] != String.class) {
                    describe(path + "{key}", arguments[0]);
                }
                describe(path + (arguments.length == 2 ? "{}" : "[]"), arguments[arguments.length - 1]);
                return;
            }
            Class<?> raw = (Class<?>) type;
            if (!raw.isEnum() && !raw.isRecord() && !raw.isSealed()) {
                lines.add(path + ": " + raw.getSimpleName());
            } else if (firstPaths.putIfAbsent(raw, path) != null) {
                lines.add(path + ": as " + firstPaths.get(raw));
            } else if (raw.isEnum()) {
                lines.add(path + ": "
                        + Stream.of(raw.getFields())
                                .filter(field -> field.isEnumConstant() && RequiredFormat.markOf(field) <= version)
                                .map(Field::getName)
                                .sorted()
                                .collect(Collectors.joining(" | ")));
            } else if (raw.isRecord()) {
                describeRecord(path, raw);
            } else {
                describeKinds(path, raw);
            }
        }

        private void describeRecord(String path, Class<?> type) {
            List<RecordComponent> components = Stream.of(type.getRecordComponents())
                    .filter(component -> RequiredFormat.markOf(component) <= version)
                    .sorted(Comparator.comparing(RecordComponent::getName))
                    .toList();
            if (components.isEmpty()) {
                lines.add(path);
            }
            components.forEach(component -> describe(path + "." + component.getName(), component.getGenericType()));
        }

        private void describeKinds(String path, Class<?> type) {
            var config = json.getDeserializationConfig();
            json
                    .getSubtypeResolver()
                    .collectAndResolveSubtypesByTypeId(
                            config, AnnotatedClassResolver.resolveWithoutSuperTypes(config, type))
                    .stream()
                    .filter(kind -> kind.hasName() && RequiredFormat.markOf(kind.getType()) <= version)
                    .sorted(Comparator.comparing(NamedType::getName))
                    .forEach(kind -> describe(path + "<" + kind.getName() + ">", kind.getType()));
        }
    }

    /** Masters of two versions apply the same log, and send each other their snapshots. */
    @ParameterizedTest
    @MethodSource(ReleasedFormats.VERSIONS)
    void releasedLogIsWrittenAlikeAndHasTheSameEffects(int version) throws Exception {
        List<String> log = ReleasedFormats.readLines(
                version,
                "log.jsonl",
                StateCodecTest.allEntries().stream()
                        .map(entry -> new String(codec.entry(entry), UTF_8))
                        .toList());
        ClusterState state = ClusterState.empty();
        List<String> effects = new ArrayList<>();
        for (String line : log) {
            LogEntry entry = codec.entry(line.getBytes(UTF_8));
            assertThat(json.readTree(codec.entry(entry)))
                    .as(ReleasedFormats.ADVICE)
                    .isEqualTo(json.readTree(line));
            int index = effects.size() + 1;
            ClusterState next = entry.applyTo(state, index);
            // An older master could not read a snapshot of this state.
            assertThat(RequiredFormat.of(next))
                    .as("the format of the state after %s", line)
                    .isLessThanOrEqualTo(version);
            ObjectNode changes = json.createObjectNode().put("index", index);
            addChanges("", withoutEvents(state), withoutEvents(next), changes);
            effects.add(changes.toString());
            state = next;
        }
        List<String> released = ReleasedFormats.readLines(version, "log-effects.jsonl", effects);
        for (int i = 0; i < log.size(); i++) {
            assertThat(json.readTree(effects.get(i)))
                    .as("the effect of %s: %s", log.get(i), ReleasedFormats.ADVICE)
                    .isEqualTo(json.readTree(released.get(i)));
        }
        ClusterState last = state;
        byte[] snapshot = ReleasedFormats.read(version, "snapshot.json", () -> codec.state(last));
        assertThat(json.readTree(codec.state(codec.state(snapshot))))
                .as(ReleasedFormats.ADVICE)
                .isEqualTo(json.readTree(snapshot));
    }

    /** A release may reword an event, so only the kind of the latest one is compared. */
    private JsonNode withoutEvents(ClusterState state) throws Exception {
        List<AuditEvent> events = state.recentEvents();
        return ((ObjectNode) json.readTree(codec.state(state)))
                .put("recentEvents", events.isEmpty() ? "" : events.getLast().kind());
    }

    /** Records each changed value under its JSON pointer, and a removed one as null. */
    private static void addChanges(String pointer, JsonNode before, JsonNode after, ObjectNode changes) {
        if (before.isObject() && after.isObject()) {
            Stream.concat(before.properties().stream(), after.properties().stream())
                    .map(Map.Entry::getKey)
                    .distinct()
                    .forEach(name -> addChanges(pointer + "/" + name, before.path(name), after.path(name), changes));
        } else if (!before.equals(after)) {
            changes.set(pointer, after.isMissingNode() ? changes.nullNode() : after);
        }
    }
}
