package org.haarbiter.admin;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes acts as JSON. The object has the components of an {@link Act}, and the act's word as {@code action}. The word is
 * the record's name in lower case with hyphens. A field that is null, false, 0 or an empty text may be left out. An unknown
 * field is an error. Stateless.
 */
public final class Acts {
    /** The field with the act's word. */
    public static final String ACTION = "action";

    private static final int LONGEST_TEXT = 1_000;
    private static final SortedMap<String, Class<? extends Act>> KINDS = kinds();

    private Acts() {}

    /** All acts by their words. */
    public static SortedMap<String, Class<? extends Act>> all() {
        return KINDS;
    }

    /** The word that names an act. */
    public static String word(Act act) {
        return word(act.getClass());
    }

    private static String word(Class<?> kind) {
        return kind.getSimpleName().replaceAll("(?<!^)(?=[A-Z])", "-").toLowerCase(Locale.ROOT);
    }

    private static SortedMap<String, Class<? extends Act>> kinds() {
        TreeMap<String, Class<? extends Act>> kinds = new TreeMap<>();
        collect(Act.class, kinds);
        return Collections.unmodifiableSortedMap(kinds);
    }

    private static void collect(Class<? extends Act> from, Map<String, Class<? extends Act>> kinds) {
        for (Class<?> each : from.getPermittedSubclasses()) {
            Class<? extends Act> kind = each.asSubclass(Act.class);
            if (kind.isRecord()) {
                kinds.put(word(kind), kind);
            } else {
                collect(kind, kinds);
            }
        }
    }

    /** The JSON of an act, without the fields that may be left out. */
    public static ObjectNode write(Act act) {
        ObjectMapper mapper = new ObjectMapper().setDefaultPropertyInclusion(JsonInclude.Include.NON_NULL);
        ObjectNode written = mapper.createObjectNode().put(ACTION, word(act));
        for (Map.Entry<String, JsonNode> field :
                mapper.<ObjectNode>valueToTree(act).properties()) {
            if (!saysNothing(field.getValue())) {
                written.set(field.getKey(), field.getValue());
            }
        }
        return written;
    }

    private static boolean saysNothing(JsonNode value) {
        return value.isNull()
                || (value.isTextual() && value.textValue().isBlank())
                || (value.isBoolean() && !value.booleanValue())
                || (value.isNumber() && value.doubleValue() == 0);
    }

    /**
     * The kind of act that a request asks for. The rest of the request isn't checked.
     *
     * @throws IllegalArgumentException with what is wrong
     */
    public static Class<? extends Act> kind(ObjectNode request) {
        JsonNode word = request.path(ACTION);
        Class<? extends Act> kind = KINDS.get(word.asText());
        if (kind == null) {
            throw new IllegalArgumentException(ACTION + ": '" + shown(word.asText()) + "' (must be one of "
                    + String.join(", ", KINDS.keySet()) + ")");
        }
        return kind;
    }

    /**
     * Reads a request.
     *
     * @throws IllegalArgumentException with what is wrong: the field, its value, and what it must be
     */
    public static Act read(ObjectNode request) {
        Class<? extends Act> kind = kind(request);
        ObjectNode rest = request.deepCopy();
        rest.remove(ACTION);
        String word = word(kind);
        Act act = kind.cast(record(kind, word, "", rest));
        for (RecordComponent component : kind.getRecordComponents()) {
            // A member must have a name; that a text may be left out, only its own record can say.
            if (component.getType() == String.class && !optional(component) && "".equals(of(act, component))) {
                throw missing(component.getName(), word);
            }
        }
        return act;
    }

    private static @Nullable Object of(Object from, RecordComponent component) {
        try {
            return component.getAccessor().invoke(from);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("a record's component can't be read: " + component, e);
        }
    }

    private static IllegalArgumentException missing(String field, String word) {
        return new IllegalArgumentException(field + ": missing (" + word + " needs it)");
    }

    private static boolean optional(RecordComponent component) {
        AnnotatedElement type = component.getAnnotatedType();
        return type.isAnnotationPresent(Nullable.class);
    }

    /**
     * Reads a record from a JSON object.
     *
     * @param path the prefix of its field names in messages
     */
    private static Object record(Class<?> type, String word, String path, JsonNode json) {
        if (!json.isObject()) {
            throw new IllegalArgumentException(path.replaceFirst(": $", "") + ": must be a JSON object");
        }
        RecordComponent[] components = type.getRecordComponents();
        List<String> names =
                Arrays.stream(components).map(RecordComponent::getName).toList();
        for (Map.Entry<String, JsonNode> field : json.properties()) {
            if (!names.contains(field.getKey())) {
                throw new IllegalArgumentException(path + "unknown field '" + shown(field.getKey()) + "' (" + word
                        + " has " + String.join(", ", names) + ")");
            }
        }
        boolean whole = type.isAnnotationPresent(Whole.class);
        List<@Nullable Object> values = new ArrayList<>();
        for (RecordComponent component : components) {
            JsonNode value = json.path(component.getName());
            boolean given = !value.isMissingNode() && !value.isNull();
            String field = path + component.getName();
            if (!given && whole) {
                throw missing(field, word);
            }
            if (given
                    && value.isTextual()
                    && optional(component)
                    && value.textValue().isBlank()) {
                given = false;
            }
            values.add(
                    given
                            ? value(component.getGenericType(), word, field, value, whole)
                            : optional(component) ? null : absent(component.getType(), field, word));
        }
        return made(type, path, values);
    }

    private static Object made(Class<?> type, String path, List<@Nullable Object> values) {
        try {
            return RecordParts.constructor(type).newInstance(values.toArray());
        } catch (InvocationTargetException e) {
            throw new IllegalArgumentException(path + e.getCause(), e);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(type + " isn't a record of the API", e);
        }
    }

    private static Object absent(Class<?> type, String field, String word) {
        Object value = RecordParts.absent(type);
        if (value == null) {
            throw missing(field, word);
        }
        return value;
    }

    /**
     * Reads one value from JSON.
     *
     * @param verbatim true if texts are taken as they are, not stripped
     */
    private static Object value(Type type, String word, String field, JsonNode json, boolean verbatim) {
        if (type instanceof ParameterizedType generic) {
            Type[] of = generic.getActualTypeArguments();
            return generic.getRawType() == List.class
                    ? list(of[0], word, field, json)
                    : map(of[1], word, field, json, verbatim);
        }
        if (type == String.class) {
            return text(field, json, verbatim);
        }
        if (type == boolean.class) {
            if (!json.isBoolean()) {
                throw wrong(field, json, "true or false");
            }
            return json.booleanValue();
        }
        if (type == int.class || type == long.class || type == Long.class) {
            long most = type == int.class ? Integer.MAX_VALUE : Long.MAX_VALUE;
            if (!json.isIntegralNumber()
                    || !json.canConvertToLong()
                    || json.longValue() < 0
                    || json.longValue() > most) {
                throw wrong(field, json, "a whole number, 0 or more");
            }
            return type == int.class ? (Object) json.intValue() : (Object) json.longValue();
        }
        return record((Class<?>) type, word, field + ": ", json);
    }

    private static IllegalArgumentException wrong(String field, JsonNode json, String wanted) {
        return new IllegalArgumentException(field + ": " + shown(json.toString()) + " (must be " + wanted + ")");
    }

    private static String text(String field, JsonNode json, boolean verbatim) {
        if (!json.isTextual()) {
            throw wrong(field, json, "a text");
        }
        String text = verbatim ? json.textValue() : json.textValue().strip();
        if (text.length() > LONGEST_TEXT || text.chars().anyMatch(Character::isISOControl)) {
            throw new IllegalArgumentException(
                    field + ": must be at most " + LONGEST_TEXT + " characters without control characters");
        }
        return text;
    }

    private static List<Object> list(Type of, String word, String field, JsonNode json) {
        if (!json.isArray()) {
            throw wrong(field, json, "a list");
        }
        List<Object> values = new ArrayList<>();
        for (JsonNode each : json) {
            values.add(value(of, word, field, each, true));
        }
        return values;
    }

    private static SortedMap<String, Object> map(Type of, String word, String field, JsonNode json, boolean verbatim) {
        if (!json.isObject()) {
            throw wrong(field, json, "a JSON object");
        }
        TreeMap<String, Object> values = new TreeMap<>();
        for (Map.Entry<String, JsonNode> each : json.properties()) {
            values.put(each.getKey(), value(of, word, field + ": " + shown(each.getKey()), each.getValue(), verbatim));
        }
        return values;
    }

    /** Shortens a text for a message, which goes back to the sender and perhaps into a log. */
    private static String shown(String text) {
        return text.length() > 100 ? text.substring(0, 100) + "..." : text;
    }
}
