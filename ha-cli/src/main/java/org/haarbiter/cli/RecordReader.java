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
import java.util.Arrays;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.admin.Inline;
import org.haarbiter.admin.RecordParts;
import org.haarbiter.words.Printable;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * Reads the records of the admin API from JSON: numbers, booleans, strings, enums, records, lists and sorted maps. Jackson's own binding
 * could do that, but spends a third of hactl's start on dates, locales and other unused types. For one thread.
 *
 * <p>Unknown fields are skipped. A missing field is an error: a default could hide a problem that the master has. Terminal control
 * characters are removed from texts.
 */
final class RecordReader {
    private record Component(int place, Type type) {}

    /**
     * The fields of a record's JSON.
     *
     * @param components by name, those of its {@link Inline} parts among them
     * @param absent the value of each field that is null in the JSON
     */
    private record Shape(Maker maker, Map<String, Component> components, List<@Nullable Object> absent) {}

    /**
     * Makes a record of the values of its fields.
     *
     * @param parts for each component, the maker of an {@link Inline} part, or null for a plain value
     */
    private record Maker(Constructor<?> constructor, List<@Nullable Maker> parts) {
        Object make(Iterator<@Nullable Object> values) throws ReflectiveOperationException {
            @Nullable Object[] arguments = new Object[parts.size()];
            for (int i = 0; i < arguments.length; i++) {
                Maker part = parts.get(i);
                arguments[i] = part == null ? values.next() : part.make(values);
            }
            return constructor.newInstance(arguments);
        }
    }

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
        Class<?> plain = (Class<?>) type;
        return plain.isEnum() ? constant(parser, plain) : object(parser, plain);
    }

    private static Object constant(JsonParser parser, Class<?> type) throws IOException {
        for (Object constant : type.getEnumConstants()) {
            if (((Enum<?>) constant).name().equalsIgnoreCase(parser.getText())) {
                return constant;
            }
        }
        if (type == ProblemCode.class) {
            // A master of a later version may know more codes. One of them must not make the whole status unreadable.
            return ProblemCode.UNKNOWN_PROBLEM;
        }
        throw new JsonParseException(
                parser,
                parser.currentName() + " must be one of " + Arrays.toString(type.getEnumConstants()) + ", got '"
                        + Printable.lines(parser.getText()) + "'");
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
        List<@Nullable Object> values = new ArrayList<>(shape.absent());
        Set<String> missing = new TreeSet<>(shape.components().keySet());
        while (parser.nextToken() != JsonToken.END_OBJECT) {
            Component component = shape.components().get(parser.currentName());
            missing.remove(parser.currentName());
            parser.nextToken();
            if (component == null) {
                parser.skipChildren();
                continue;
            }
            Object value = value(parser, component.type());
            if (value != null || component.type() == String.class) {
                values.set(component.place(), value);
            }
        }
        if (!missing.isEmpty()) {
            throw new JsonParseException(parser, type.getSimpleName() + " lacks the fields " + missing);
        }
        try {
            return shape.maker().make(values.iterator());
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
        Map<String, Component> byName = new HashMap<>();
        List<@Nullable Object> absent = new ArrayList<>();
        return new Shape(maker(type, byName, absent), byName, absent);
    }

    private static Maker maker(Class<?> type, Map<String, Component> byName, List<@Nullable Object> absent) {
        RecordComponent[] components = type.getRecordComponents();
        if (components == null) {
            throw new IllegalArgumentException(type + " isn't a record");
        }
        List<@Nullable Maker> parts = new ArrayList<>();
        for (RecordComponent component : components) {
            if (Inline.class.isAssignableFrom(component.getType())) {
                parts.add(maker(component.getType(), byName, absent));
            } else {
                parts.add(null);
                byName.put(component.getName(), new Component(absent.size(), component.getGenericType()));
                absent.add(RecordParts.absent(component.getType()));
            }
        }
        return new Maker(RecordParts.constructor(type), parts);
    }
}
