package org.haarbiter.master.codec;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.List;

/**
 * Keeps the JSON of a record flat, though the record has parts: the records that are declared inside it. Masters of the build before read
 * and write that form. Jackson's own unwrapping would accept unknown fields, which a master must refuse. Immutable.
 */
final class FlatParts {
    private record Part(String name, List<String> fields) {}

    private final List<Part> parts;

    FlatParts(Class<? extends Record> whole) {
        parts = Arrays.stream(whole.getRecordComponents())
                .filter(component -> component.getType().getDeclaringClass() == whole)
                .map(component -> new Part(
                        component.getName(),
                        Arrays.stream(component.getType().getRecordComponents())
                                .map(RecordComponent::getName)
                                .toList()))
                .toList();
    }

    /** Moves the fields of each part up into the whole. */
    void flatten(JsonNode whole) {
        for (Part part : parts) {
            ((ObjectNode) whole).setAll((ObjectNode) ((ObjectNode) whole).remove(part.name()));
        }
    }

    /** Moves the fields of each part down into an object of its own. What is missing or unknown stays so, for the reader to refuse. */
    void nest(JsonNode written) {
        if (written instanceof ObjectNode whole) {
            for (Part part : parts) {
                ObjectNode nested = whole.withObjectProperty(part.name());
                for (String field : part.fields()) {
                    if (whole.has(field)) {
                        nested.set(field, whole.remove(field));
                    }
                }
            }
        }
    }
}
