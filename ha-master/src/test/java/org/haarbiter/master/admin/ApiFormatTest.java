package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.haarbiter.common.formats.ReleasedFormats;
import org.junit.jupiter.api.Test;

/**
 * A program that was written for a release's admin API still works. Schemas are compared by content, because their
 * names are not sent.
 */
class ApiFormatTest {
    private static final ObjectMapper JSON = new ObjectMapper();

    @Test
    void servesReleasedApi() throws IOException {
        String text = OpenApiDescription.of(RouteTable.ROUTES).toPrettyString() + "\n";
        for (Path released : ReleasedFormats.generated("openapi.json", text)) {
            assertThat(new Comparison(JSON.readTree(released.toFile()), JSON.readTree(text)).incompatibilities())
                    .as(ReleasedFormats.describe(released))
                    .isEmpty();
        }
    }

    private static final class Comparison {
        private final JsonNode released;
        private final JsonNode current;
        private final Set<String> comparedReferences = new HashSet<>();
        private final List<String> found = new ArrayList<>();

        Comparison(JsonNode released, JsonNode current) {
            this.released = released;
            this.current = current;
        }

        /** Compares one member of an object. */
        private interface MemberComparison {
            void compare(String where, JsonNode before, JsonNode now);
        }

        List<String> incompatibilities() {
            members(
                    "route",
                    released.path("paths"),
                    current.path("paths"),
                    (where, before, now) -> members(where, before, now, this::operation));
            members(
                    "authentication",
                    released.at("/components/securitySchemes"),
                    current.at("/components/securitySchemes"),
                    (where, before, now) -> unchanged(where, before, now, "type", "scheme", "in", "name"));
            return found;
        }

        private void operation(String where, JsonNode before, JsonNode now) {
            unchanged(where, before, now, "x-required-role");
            JsonNode parametersBefore = parameters(before);
            JsonNode parametersNow = parameters(now);
            members(
                    where,
                    parametersBefore,
                    parametersNow,
                    (name, a, b) -> schema(name, a.path("schema"), b.path("schema"), true));
            parametersNow
                    .properties()
                    .forEach(each -> requiredInput(
                            where + " " + each.getKey(), parametersBefore.path(each.getKey()), each.getValue()));
            requiredInput(where + " body", before.path("requestBody"), now.path("requestBody"));
            content(where + " body", before.path("requestBody"), now.path("requestBody"), true);
            members(
                    where,
                    before.path("responses"),
                    now.path("responses"),
                    (status, a, b) -> content(status, a, b, false));
        }

        private static JsonNode parameters(JsonNode operation) {
            var byName = JSON.createObjectNode();
            operation
                    .path("parameters")
                    .forEach(each -> byName.set(
                            each.path("in").asText() + " " + each.path("name").asText(), each));
            return byName;
        }

        private void requiredInput(String where, JsonNode before, JsonNode now) {
            check(
                    before.path("required").asBoolean() || !now.path("required").asBoolean(),
                    where + " has become required");
        }

        private void content(String where, JsonNode before, JsonNode now, boolean input) {
            members(
                    where,
                    before.path("content"),
                    now.path("content"),
                    (type, a, b) -> schema(type, a.path("schema"), b.path("schema"), input));
        }

        private void schema(String where, JsonNode before, JsonNode now, boolean input) {
            // The description uses anyOf only for a value or null.
            if (before.has("anyOf") || now.has("anyOf")) {
                check(
                        input ? now.has("anyOf") : before.has("anyOf"),
                        where + (input ? " no longer accepts null" : " may now be null"));
                schema(where, withoutNull(before), withoutNull(now), input);
            } else if (before.has("$ref") && now.has("$ref")) {
                references(before.path("$ref"), now.path("$ref"), input);
            } else {
                definition(where, resolve(released, before), resolve(current, now), input);
            }
        }

        private void references(JsonNode before, JsonNode now, boolean input) {
            if (comparedReferences.add(before + " " + now + " " + input)) {
                definition(
                        before.asText().replaceFirst(".*/", ""),
                        released.at(before.asText().substring(1)),
                        current.at(now.asText().substring(1)),
                        input);
            }
        }

        private void definition(String where, JsonNode before, JsonNode now, boolean input) {
            unchanged(where, before, now, "type", "format", "const", "default", "x-required-role");
            check(
                    now.path("minimum").asLong(Long.MIN_VALUE)
                                    <= before.path("minimum").asLong(Long.MIN_VALUE)
                            && now.path("maximum").asLong(Long.MAX_VALUE)
                                    >= before.path("maximum").asLong(Long.MAX_VALUE),
                    where + " has a smaller range");
            check(!input || before.has("enum") || !now.has("enum"), where + " has become an enumeration");
            subset(before.path("enum"), now.path("enum"), where + " has lost the value ");
            // hactl is upgraded after the masters, and rejects a response with an unknown value other than a problem
            // code.
            if (!input && !where.equals("ProblemCode")) {
                subset(now.path("enum"), before.path("enum"), where + " has the new value ");
            }
            if (input) {
                subset(now.path("required"), before.path("required"), where + " now requires ");
            } else {
                subset(before.path("required"), now.path("required"), where + " may now omit ");
            }
            members(
                    where,
                    before.path("properties"),
                    now.path("properties"),
                    (name, a, b) -> schema(name, a, b, input));
            for (String elements : List.of("items", "additionalProperties")) {
                if (before.path(elements).isObject()) {
                    schema(where + " " + elements, before.path(elements), now.path(elements), input);
                }
            }
            unchanged(where, before.path("discriminator"), now.path("discriminator"), "propertyName");
            members(
                    where,
                    before.at("/discriminator/mapping"),
                    now.at("/discriminator/mapping"),
                    (name, a, b) -> references(a, b, input));
        }

        private static JsonNode withoutNull(JsonNode schema) {
            return schema.has("anyOf") ? schema.at("/anyOf/0") : schema;
        }

        private static JsonNode resolve(JsonNode document, JsonNode schema) {
            return schema.has("$ref") ? document.at(schema.path("$ref").asText().substring(1)) : schema;
        }

        /** Requires each member of the released object, and compares it. */
        private void members(String where, JsonNode before, JsonNode now, MemberComparison comparison) {
            for (Map.Entry<String, JsonNode> member : before.properties()) {
                String name = where + " " + member.getKey();
                if (now.has(member.getKey())) {
                    comparison.compare(name, member.getValue(), now.path(member.getKey()));
                } else {
                    found.add(name + " was removed");
                }
            }
        }

        private void unchanged(String where, JsonNode before, JsonNode now, String... keywords) {
            for (String keyword : keywords) {
                check(
                        before.path(keyword).equals(now.path(keyword)),
                        where + " had the " + keyword + " " + before.get(keyword) + ", and now has "
                                + now.get(keyword));
            }
        }

        private void subset(JsonNode part, JsonNode whole, String message) {
            Set<JsonNode> values = new HashSet<>();
            whole.forEach(values::add);
            part.forEach(value -> check(values.contains(value), message + value));
        }

        private void check(boolean compatible, String message) {
            if (!compatible) {
                found.add(message);
            }
        }
    }
}
