package org.haarbiter.cli;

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
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.admin.RecordParts;
import org.haarbiter.words.Printable;
import org.jspecify.annotations.Nullable;

/**
 * Reads the records of the admin API from JSON: numbers, booleans, strings, records, lists and sorted maps. Jackson's own binding
 * could do that, but spends a third of hactl's start on dates, locales and other unused types. For one thread.
 *
 * <p>Unknown fields are skipped, since a master of a later version may send more. Fields that an earlier version doesn't send get
 * defaults: collections and strings are empty, numbers 0 and the rest null. Terminal control characters are removed from texts.
 */
final class RecordReader {
    private record Component(int place, Type type) {}

    /**
     * The constructor and components of a record type.
     *
     * @param absent the value of each component if the JSON lacks it
     */
    private record Shape(
            Constructor<?> constructor, Map<String, Component> components, List<@Nullable Object> absent) {}

    private final JsonFactory factory = new JsonFactory();
    private final Map<Class<?>, Shape> shapes = new HashMap<>();

    /**
     * Reads one object.
     *
     * @throws IOException where the text isn't JSON, or isn't such a record
     */
    <T> T read(String text, Class<T> type) throws IOException {
        try (JsonParser parser = factory.createParser(text)) {
            if (parser.nextToken() != JsonToken.START_OBJECT) {
                throw new JsonParseException(parser, "must be a JSON object");
            }
            return type.cast(object(parser, type));
        }
    }

    private @Nullable Object value(JsonParser parser, Type type) throws IOException {
        JsonToken token = parser.currentToken();
        if (token == JsonToken.VALUE_NULL) {
            return null;
        }
        if (type instanceof ParameterizedType generic) {
            Type[] of = generic.getActualTypeArguments();
            return generic.getRawType() == List.class ? list(parser, of[0]) : map(parser, of[1]);
        }
        if (type == String.class) {
            return Printable.lines(parser.getText());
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
        return object(parser, (Class<?>) type);
    }

    private List<Object> list(JsonParser parser, Type of) throws IOException {
        expect(parser, JsonToken.START_ARRAY, "a list");
        List<Object> values = new ArrayList<>();
        while (parser.nextToken() != JsonToken.END_ARRAY) {
            Object value = value(parser, of);
            if (value != null) {
                values.add(value);
            }
        }
        return values;
    }

    private SortedMap<String, @Nullable Object> map(JsonParser parser, Type of) throws IOException {
        expect(parser, JsonToken.START_OBJECT, "an object");
        TreeMap<String, @Nullable Object> values = new TreeMap<>();
        while (parser.nextToken() != JsonToken.END_OBJECT) {
            String name = Printable.lines(parser.currentName());
            parser.nextToken();
            values.put(name, value(parser, of));
        }
        return values;
    }

    private Object object(JsonParser parser, Class<?> type) throws IOException {
        expect(parser, JsonToken.START_OBJECT, "an object");
        Shape shape = shapes.get(type);
        if (shape == null) {
            shape = shape(type);
            shapes.put(type, shape);
        }
        @Nullable Object[] values = shape.absent().toArray();
        while (parser.nextToken() != JsonToken.END_OBJECT) {
            Component component = shape.components().get(parser.currentName());
            parser.nextToken();
            if (component == null) {
                parser.skipChildren();
                continue;
            }
            Object value = value(parser, component.type());
            if (value != null || component.type() == String.class) {
                values[component.place()] = value;
            }
        }
        try {
            return shape.constructor().newInstance(values);
        } catch (InvocationTargetException e) {
            throw new JsonParseException(parser, type.getSimpleName() + ": " + e.getCause(), e);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(type + " isn't a record of the API", e);
        }
    }

    private static void expect(JsonParser parser, JsonToken wanted, String word) throws IOException {
        if (parser.currentToken() != wanted) {
            throw new JsonParseException(
                    parser, parser.currentName() + ": " + parser.getText() + " (must be " + word + ")");
        }
    }

    private static Shape shape(Class<?> type) {
        RecordComponent[] components = type.getRecordComponents();
        if (components == null) {
            throw new IllegalArgumentException(type + " isn't a record");
        }
        Map<String, Component> byName = new HashMap<>();
        List<@Nullable Object> absent = new ArrayList<>();
        for (int i = 0; i < components.length; i++) {
            byName.put(components[i].getName(), new Component(i, components[i].getGenericType()));
            absent.add(RecordParts.absent(components[i].getType()));
        }
        return new Shape(RecordParts.constructor(type), byName, absent);
    }
}
