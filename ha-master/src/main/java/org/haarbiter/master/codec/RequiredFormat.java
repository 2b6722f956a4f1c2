package org.haarbiter.master.codec;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.RecordComponent;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.haarbiter.common.model.AddedInFormat;
import org.jspecify.annotations.Nullable;

/**
 * Finds the oldest format version in which a log entry can be written, from its {@link AddedInFormat} marks. Stateless.
 */
public final class RequiredFormat {
    private static final int FIRST = 1;

    private RequiredFormat() {}

    /** The newest mark on the value and on everything that it contains; 1 if there is none. Uses reflection. */
    public static int of(@Nullable Object value) {
        try {
            if (value instanceof Collection<?> values) {
                return values.stream().mapToInt(RequiredFormat::of).max().orElse(FIRST);
            }
            if (value instanceof Map<?, ?> map) {
                return of(List.of(map.keySet(), map.values()));
            }
            if (value instanceof Enum<?> constant) {
                return markOf(constant.getDeclaringClass().getField(constant.name()));
            }
            return value instanceof Record fields ? ofRecord(fields) : FIRST;
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot inspect a part of a log entry", e);
        }
    }

    private static int ofRecord(Record value) throws ReflectiveOperationException {
        int version = markOf(value.getClass());
        for (RecordComponent component : value.getClass().getRecordComponents()) {
            var accessor = component.getAccessor();
            accessor.setAccessible(true);
            Object content = accessor.invoke(value);
            if (content != null) {
                version = Math.max(version, Math.max(markOf(component), of(content)));
            }
        }
        return version;
    }

    /** The version that has added a type, a component or a constant. */
    static int markOf(AnnotatedElement element) {
        AddedInFormat mark = element.getAnnotation(AddedInFormat.class);
        return mark == null ? FIRST : mark.value();
    }
}
