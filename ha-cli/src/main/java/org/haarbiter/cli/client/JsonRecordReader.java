package org.haarbiter.cli.client;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.api.RecordReflection;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;
import org.jspecify.annotations.Nullable;

/**
 * Reads admin API records from JSON: numbers, booleans, strings, enums, records, lists and sorted maps. Jackson's data
 * binding would add about 50% to the CPU time of {@code hactl status}, even with a CDS archive. Not thread-safe.
 *
 * <p>Unknown fields are skipped. A missing field is an error, because a default could hide a problem that the master
 * has. Terminal control characters are removed from strings.
 */
public final class JsonRecordReader {
    private record Component(int index, Type type) {}

    /**
     * The fields of a record's JSON.
     *
     * @param components by name
     * @param defaults the value of each field that is null in the JSON
     */
    private record Shape(
            Constructor<?> constructor, Map<String, Component> components, List<@Nullable Object> defaults) {}

    private final JsonFactory jsonFactory = new JsonFactory();
    private final Map<Class<?>, Shape> shapes = new HashMap<>();

    /**
     * Reads one object.
     *
     * @throws IOException if the text is not JSON or does not match the record type
     */
    public <T> T read(String text, Class<T> type) throws IOException {
        try (JsonParser parser = jsonFactory.createParser(text)) {
            if (parser.nextToken() != JsonToken.START_OBJECT) {
                throw new JsonParseException(parser, "must be a JSON object");
            }
            return type.cast(readRecord(parser, type));
        }
    }

    private @Nullable Object readValue(JsonParser parser, Type type) throws IOException {
        JsonToken token = parser.currentToken();
        if (token == JsonToken.VALUE_NULL) {
            return null;
        }
        if (type instanceof ParameterizedType generic) {
            Type[] typeArguments = generic.getActualTypeArguments();
            return generic.getRawType() == List.class
                    ? readList(parser, typeArguments[0])
                    : readMap(parser, typeArguments[1]);
        }
        if (type == String.class) {
            return TextSanitizer.sanitizeLines(parser.getText());
        }
        if (type == long.class) {
            return parser.getLongValue();
        }
        if (type == int.class) {
            return parser.getIntValue();
        }
        if (type == double.class || type == Double.class) {
            return parser.getDoubleValue();
        }
        if (type == boolean.class || type == Boolean.class) {
            return parser.getBooleanValue();
        }
        if (type == Long.class) {
            return parser.getLongValue();
        }
        if (type == Integer.class) {
            return parser.getIntValue();
        }
        Class<?> rawType = (Class<?>) type;
        return rawType.isEnum() ? readEnum(parser, rawType) : readRecord(parser, rawType);
    }

    private static Object readEnum(JsonParser parser, Class<?> type) throws IOException {
        for (Object constant : type.getEnumConstants()) {
            if (((Enum<?>) constant).name().equalsIgnoreCase(parser.getText())) {
                return constant;
            }
        }
        if (type == ProblemCode.class) {
            // A newer master may report unknown codes, which must not make the entire status unreadable.
            return ProblemCode.UNKNOWN_PROBLEM;
        }
        throw new JsonParseException(
                parser,
                parser.currentName() + " must be one of " + Arrays.toString(type.getEnumConstants()) + ", got '"
                        + TextSanitizer.sanitizeLines(parser.getText()) + "'");
    }

    private List<Object> readList(JsonParser parser, Type elementType) throws IOException {
        expect(parser, JsonToken.START_ARRAY, "a list");
        List<Object> values = new ArrayList<>();
        while (parser.nextToken() != JsonToken.END_ARRAY) {
            Object value = readValue(parser, elementType);
            if (value != null) {
                values.add(value);
            }
        }
        return values;
    }

    private SortedMap<String, @Nullable Object> readMap(JsonParser parser, Type valueType) throws IOException {
        expect(parser, JsonToken.START_OBJECT, "an object");
        TreeMap<String, @Nullable Object> values = new TreeMap<>();
        while (parser.nextToken() != JsonToken.END_OBJECT) {
            String name = TextSanitizer.sanitizeLines(parser.currentName());
            parser.nextToken();
            values.put(name, readValue(parser, valueType));
        }
        return values;
    }

    private Object readRecord(JsonParser parser, Class<?> type) throws IOException {
        expect(parser, JsonToken.START_OBJECT, "an object");
        Shape shape = shapes.get(type);
        if (shape == null) {
            shape = shape(type);
            shapes.put(type, shape);
        }
        List<@Nullable Object> values = new ArrayList<>(shape.defaults());
        Set<String> missing = new TreeSet<>(shape.components().keySet());
        while (parser.nextToken() != JsonToken.END_OBJECT) {
            Component component = shape.components().get(parser.currentName());
            missing.remove(parser.currentName());
            parser.nextToken();
            if (component == null) {
                parser.skipChildren();
                continue;
            }
            Object value = readValue(parser, component.type());
            if (value != null || component.type() == String.class) {
                values.set(component.index(), value);
            }
        }
        if (!missing.isEmpty()) {
            throw new JsonParseException(parser, type.getSimpleName() + " is missing the fields " + missing);
        }
        try {
            return shape.constructor().newInstance(values.toArray());
        } catch (InvocationTargetException e) {
            throw new JsonParseException(parser, type.getSimpleName() + ": " + ErrorText.of(e.getCause()), e);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(type + " is not an API record", e);
        }
    }

    private static void expect(JsonParser parser, JsonToken expected, String description) throws IOException {
        if (parser.currentToken() != expected) {
            throw new JsonParseException(
                    parser, parser.currentName() + ": " + parser.getText() + " (must be " + description + ")");
        }
    }

    private static Shape shape(Class<?> type) {
        RecordComponent[] components = type.getRecordComponents();
        if (components == null) {
            throw new IllegalArgumentException(type + " is not a record");
        }
        Map<String, Component> byName = new HashMap<>();
        List<@Nullable Object> defaults = new ArrayList<>();
        for (RecordComponent component : components) {
            byName.put(component.getName(), new Component(defaults.size(), component.getGenericType()));
            defaults.add(RecordReflection.defaultValue(component.getType()));
        }
        return new Shape(RecordReflection.canonicalConstructor(type), byName, defaults);
    }
}
