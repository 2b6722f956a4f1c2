package org.haarbiter.common.api;

import java.lang.reflect.Constructor;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Facts about the API's records that the JSON readers at both ends need. Stateless. */
public final class RecordReflection {
    private RecordReflection() {}

    /** The constructor that takes every component. */
    public static <T> Constructor<T> canonicalConstructor(Class<T> type) {
        try {
            return type.getDeclaredConstructor(Arrays.stream(type.getRecordComponents())
                    .map(RecordComponent::getType)
                    .toArray(Class<?>[]::new));
        } catch (NoSuchMethodException e) {
            throw new IllegalStateException("a record without its constructor: " + type, e);
        }
    }

    /** The value of a component that isn't given: 0, false or empty; null if its type has no such value. */
    public static @Nullable Object defaultValue(Class<?> type) {
        if (type == boolean.class) {
            return false;
        }
        if (type == long.class) {
            return 0L;
        }
        if (type == int.class) {
            return 0;
        }
        if (type == double.class) {
            return 0.0;
        }
        if (type == String.class) {
            return "";
        }
        return type == List.class ? List.of() : type == SortedMap.class ? new TreeMap<>() : null;
    }
}
