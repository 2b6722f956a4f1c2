package org.haarbiter.common.api;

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
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;

/**
 * Converts commands to and from JSON. The object has the components of an {@link AdminCommand} and a {@code command}
 * field with the record's name in lower case with hyphens. A field that is null, false, 0 or an empty string may be
 * omitted. An unknown field is an error. Stateless.
 */
public final class AdminCommandBinder {
    /** The field that holds the command name. */
    public static final String ACTION = "command";

    private static final int MAX_TEXT_LENGTH = 1_000;
    private static final SortedMap<String, Class<? extends AdminCommand>> TYPES = collectTypes();

    private AdminCommandBinder() {}

    /** All command types by name. */
    public static SortedMap<String, Class<? extends AdminCommand>> typesByAction() {
        return TYPES;
    }

    /** Returns the name of a command. */
    public static String action(AdminCommand command) {
        return action(command.getClass());
    }

    /** Returns the name of a command type. */
    public static String action(Class<?> type) {
        return type.getSimpleName().replaceAll("(?<!^)(?=[A-Z])", "-").toLowerCase(Locale.ROOT);
    }

    private static SortedMap<String, Class<? extends AdminCommand>> collectTypes() {
        TreeMap<String, Class<? extends AdminCommand>> types = new TreeMap<>();
        collect(AdminCommand.class, types);
        return Collections.unmodifiableSortedMap(types);
    }

    private static void collect(
            Class<? extends AdminCommand> parent, Map<String, Class<? extends AdminCommand>> types) {
        for (Class<?> subclass : parent.getPermittedSubclasses()) {
            Class<? extends AdminCommand> type = subclass.asSubclass(AdminCommand.class);
            if (type.isRecord()) {
                types.put(action(type), type);
            } else if (type != AdminCommand.Internal.class) {
                collect(type, types);
            }
        }
    }

    /** Serializes a command, omitting empty fields. */
    public static ObjectNode write(AdminCommand command) {
        ObjectMapper mapper = new ObjectMapper().setDefaultPropertyInclusion(JsonInclude.Include.NON_NULL);
        ObjectNode json = mapper.createObjectNode().put(ACTION, action(command));
        for (Map.Entry<String, JsonNode> field :
                mapper.<ObjectNode>valueToTree(command).properties()) {
            if (!isEmptyValue(field.getValue())) {
                json.set(field.getKey(), field.getValue());
            }
        }
        return json;
    }

    private static boolean isEmptyValue(JsonNode value) {
        return value.isNull()
                || (value.isTextual() && value.textValue().isBlank())
                || (value.isBoolean() && !value.booleanValue())
                || (value.isNumber() && value.doubleValue() == 0);
    }

    /**
     * Returns the command type of a request, without validating its other fields.
     *
     * @throws IllegalArgumentException if the command name is missing or unknown
     */
    public static Class<? extends AdminCommand> commandType(ObjectNode request) {
        JsonNode action = request.path(ACTION);
        Class<? extends AdminCommand> type = TYPES.get(action.asText());
        if (type == null) {
            throw new IllegalArgumentException(ACTION + ": '" + abbreviate(action.asText()) + "' (must be one of "
                    + String.join(", ", TYPES.keySet()) + ")");
        }
        return type;
    }

    /**
     * Parses a request.
     *
     * @throws IllegalArgumentException if it is invalid; the message gives the field, its value and the constraint
     */
    public static AdminCommand read(ObjectNode request) {
        Class<? extends AdminCommand> type = commandType(request);
        ObjectNode fields = request.deepCopy();
        fields.remove(ACTION);
        String action = action(type);
        AdminCommand command = type.cast(readRecord(type, action, "", fields));
        for (RecordComponent component : type.getRecordComponents()) {
            if (isRequired(component) && "".equals(componentValue(command, component))) {
                throw missingField(component.getName(), action);
            }
        }
        return command;
    }

    /** Whether {@link #read} rejects a request that omits this component of a command, or of a record within one. */
    public static boolean isRequired(RecordComponent component) {
        Class<?> owner = component.getDeclaringRecord();
        boolean isCommandString = component.getType() == String.class && AdminCommand.class.isAssignableFrom(owner);
        return owner.isAnnotationPresent(AllFieldsRequired.class)
                || (!isOptional(component)
                        && (isCommandString || RecordReflection.defaultValue(component.getType()) == null));
    }

    private static @Nullable Object componentValue(Object instance, RecordComponent component) {
        try {
            return component.getAccessor().invoke(instance);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot read record component " + component, e);
        }
    }

    private static IllegalArgumentException missingField(String field, String action) {
        return new IllegalArgumentException(field + ": missing (required by " + action + ")");
    }

    private static boolean isOptional(RecordComponent component) {
        AnnotatedElement type = component.getAnnotatedType();
        return type.isAnnotationPresent(Nullable.class);
    }

    /**
     * Reads a record from a JSON object.
     *
     * @param path the prefix of its field names in messages
     */
    private static Object readRecord(Class<?> type, String action, String path, JsonNode json) {
        if (!json.isObject()) {
            throw new IllegalArgumentException(path.replaceFirst(": $", "") + ": must be a JSON object");
        }
        RecordComponent[] components = type.getRecordComponents();
        List<String> names =
                Arrays.stream(components).map(RecordComponent::getName).toList();
        for (Map.Entry<String, JsonNode> field : json.properties()) {
            if (!names.contains(field.getKey())) {
                throw new IllegalArgumentException(path + "unknown field '" + abbreviate(field.getKey()) + "' ("
                        + action + " has " + String.join(", ", names) + ")");
            }
        }
        boolean allRequired = type.isAnnotationPresent(AllFieldsRequired.class);
        List<@Nullable Object> values = new ArrayList<>();
        for (RecordComponent component : components) {
            JsonNode value = json.path(component.getName());
            boolean present = !value.isMissingNode() && !value.isNull();
            String field = path + component.getName();
            if (!present && allRequired) {
                throw missingField(field, action);
            }
            if (present
                    && value.isTextual()
                    && isOptional(component)
                    && value.textValue().isBlank()) {
                present = false;
            }
            values.add(
                    present
                            ? readValue(component.getGenericType(), action, field, value, allRequired)
                            : isOptional(component) ? null : defaultValue(component.getType(), field, action));
        }
        return instantiate(type, path, values);
    }

    private static Object instantiate(Class<?> type, String path, List<@Nullable Object> values) {
        try {
            return RecordReflection.canonicalConstructor(type).newInstance(values.toArray());
        } catch (InvocationTargetException e) {
            throw new IllegalArgumentException(path + ErrorText.of(e.getCause()), e);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(type + " is not an API record", e);
        }
    }

    private static Object defaultValue(Class<?> type, String field, String action) {
        Object value = RecordReflection.defaultValue(type);
        if (value == null) {
            throw missingField(field, action);
        }
        return value;
    }

    /**
     * Reads one value from JSON.
     *
     * @param verbatim true to keep leading and trailing whitespace in strings
     */
    private static Object readValue(Type type, String action, String field, JsonNode json, boolean verbatim) {
        if (type instanceof ParameterizedType generic) {
            Type[] typeArguments = generic.getActualTypeArguments();
            return generic.getRawType() == List.class
                    ? readList(typeArguments[0], action, field, json)
                    : readMap(typeArguments[1], action, field, json, verbatim);
        }
        if (type == String.class) {
            return readText(field, json, verbatim);
        }
        if (type == boolean.class) {
            if (!json.isBoolean()) {
                throw invalidValue(field, json, "true or false");
            }
            return json.booleanValue();
        }
        if (type == int.class || type == long.class || type == Long.class) {
            long max = type == int.class ? Integer.MAX_VALUE : Long.MAX_VALUE;
            if (!json.isIntegralNumber()
                    || !json.canConvertToLong()
                    || json.longValue() < 0
                    || json.longValue() > max) {
                throw invalidValue(field, json, "a non-negative integer");
            }
            return type == int.class ? (Object) json.intValue() : (Object) json.longValue();
        }
        return readRecord((Class<?>) type, action, field + ": ", json);
    }

    private static IllegalArgumentException invalidValue(String field, JsonNode json, String expected) {
        return new IllegalArgumentException(field + ": " + abbreviate(json.toString()) + " (must be " + expected + ")");
    }

    private static String readText(String field, JsonNode json, boolean verbatim) {
        if (!json.isTextual()) {
            throw invalidValue(field, json, "a string");
        }
        String text = verbatim ? json.textValue() : json.textValue().strip();
        if (text.length() > MAX_TEXT_LENGTH || text.chars().anyMatch(Character::isISOControl)) {
            throw new IllegalArgumentException(
                    field + ": must be at most " + MAX_TEXT_LENGTH + " characters without control characters");
        }
        return text;
    }

    private static List<Object> readList(Type elementType, String action, String field, JsonNode json) {
        if (!json.isArray()) {
            throw invalidValue(field, json, "a list");
        }
        List<Object> values = new ArrayList<>();
        for (JsonNode element : json) {
            values.add(readValue(elementType, action, field, element, true));
        }
        return values;
    }

    private static SortedMap<String, Object> readMap(
            Type valueType, String action, String field, JsonNode json, boolean verbatim) {
        if (!json.isObject()) {
            throw invalidValue(field, json, "a JSON object");
        }
        TreeMap<String, Object> values = new TreeMap<>();
        for (Map.Entry<String, JsonNode> entry : json.properties()) {
            values.put(
                    entry.getKey(),
                    readValue(
                            valueType, action, field + ": " + abbreviate(entry.getKey()), entry.getValue(), verbatim));
        }
        return values;
    }

    /** Truncates a string for an error message, which is returned to the client and may be logged. */
    private static String abbreviate(String text) {
        return text.length() > 100 ? text.substring(0, 100) + "..." : text;
    }
}
