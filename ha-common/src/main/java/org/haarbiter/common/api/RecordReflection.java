package org.haarbiter.common.api;

import java.lang.reflect.Constructor;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Reflection helpers for the API records, shared by the JSON readers of server and client. Stateless. */
public final class RecordReflection {
    private RecordReflection() {}

    /** Returns the record's canonical constructor. */
    public static <T> Constructor<T> canonicalConstructor(Class<T> type) {
        try {
            return type.getDeclaredConstructor(Arrays.stream(type.getRecordComponents())
                    .map(RecordComponent::getType)
                    .toArray(Class<?>[]::new));
        } catch (NoSuchMethodException e) {
            throw new IllegalStateException("no canonical constructor in " + type, e);
        }
    }

    /** The default for an omitted component: 0, false or empty; null if its type has no default. */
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
