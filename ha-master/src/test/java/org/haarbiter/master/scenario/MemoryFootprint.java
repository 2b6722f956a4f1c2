package org.haarbiter.master.scenario;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The retained size of an object graph.
 *
 * @param objects the number of distinct objects
 * @param characters the total length of the strings among them
 */
record MemoryFootprint(long objects, long characters) {
    static MemoryFootprint of(Object root) throws IllegalAccessException {
        Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        ArrayDeque<Object> queue = new ArrayDeque<>();
        visit(root, seen, queue);
        long characters = 0;
        while (!queue.isEmpty()) {
            Object next = queue.remove();
            if (next instanceof String text) {
                characters += text.length();
            } else if (next instanceof Map<?, ?> map) {
                map.forEach((key, value) -> {
                    visit(key, seen, queue);
                    visit(value, seen, queue);
                });
            } else if (next instanceof Collection<?> collection) {
                collection.forEach(element -> visit(element, seen, queue));
            } else if (isProjectClass(next.getClass())) {
                visitFields(next, seen, queue);
            }
        }
        return new MemoryFootprint(seen.size(), characters);
    }

    private static boolean isProjectClass(Class<?> type) {
        return type.getName().startsWith("org.haarbiter.");
    }

    private static void visitFields(Object object, Set<Object> seen, ArrayDeque<Object> queue)
            throws IllegalAccessException {
        for (Class<?> type = object.getClass(); isProjectClass(type); type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                if (!Modifier.isStatic(field.getModifiers()) && !field.getType().isPrimitive()) {
                    field.setAccessible(true);
                    visit(field.get(object), seen, queue);
                }
            }
        }
    }

    private static void visit(@Nullable Object object, Set<Object> seen, ArrayDeque<Object> queue) {
        if (object != null && seen.add(object)) {
            queue.add(object);
        }
    }
}
