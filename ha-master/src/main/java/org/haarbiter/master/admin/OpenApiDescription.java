package org.haarbiter.master.admin;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.ErrorView;
import org.jspecify.annotations.Nullable;

/**
 * Generates the OpenAPI 3.1 description from routes and, by reflection, from the records that they accept and return.
 * It runs only on request, so it adds nothing to a master's startup time.
 *
 * <p>A response always has every field of its record, while a request may omit some and must have no others. A record
 * therefore has a separate schema, with the suffix {@code Input}, where it is part of a command.
 */
final class OpenApiDescription {
    private static final String SCHEMA_PREFIX = "#/components/schemas/";
    private static final Pattern WORD_START = Pattern.compile("[/.](\\w)");

    private final ObjectMapper json = new ObjectMapper();
    private final Map<String, ObjectNode> schemas = new TreeMap<>();

    private OpenApiDescription() {}

    /**
     * Returns the description of these routes.
     *
     * @throws IllegalArgumentException if a record has a component of a type that the API does not use
     */
    static ObjectNode of(List<Route> routes) {
        return new OpenApiDescription().document(routes);
    }

    private ObjectNode document(List<Route> routes) {
        ObjectNode document = json.createObjectNode().put("openapi", "3.1.0");
        document.putObject("info").put("title", "HA Arbiter admin API").put("version", "1");
        ObjectNode paths = document.putObject("paths");
        routes.forEach(
                route -> paths.putObject(route.path()).set(route.method().toLowerCase(Locale.ROOT), operation(route)));
        ObjectNode components = document.putObject("components");
        components.putObject("schemas").setAll(schemas);
        ObjectNode schemes = components.putObject("securitySchemes");
        schemes.putObject("token").put("type", "http").put("scheme", "bearer");
        schemes.putObject("certificate").put("type", "mutualTLS");
        schemes.putObject("session")
                .put("type", "apiKey")
                .put("in", "cookie")
                .put("name", AdminHandlers.SESSION_COOKIE);
        ArrayNode security = document.putArray("security");
        schemes.properties().forEach(scheme -> security.addObject().putArray(scheme.getKey()));
        return document;
    }

    private ObjectNode operation(Route route) {
        ObjectNode operation = json.createObjectNode()
                .put("operationId", operationId(route))
                .put("summary", route.summary())
                .put("description", route.description())
                .put("x-required-role", route.access().label());
        if (route.access() == Route.Access.PUBLIC) {
            operation.putArray("security");
        }
        ArrayNode parameters = operation.putArray("parameters");
        if (route.path().contains(Route.NAME_VARIABLE)) {
            addRequiredString(parameters, "name", "path");
        }
        route.parameters().forEach(parameter -> parameters.add(queryParameter(parameter)));
        Class<?> requestType = route.requestType();
        if (requestType != null) {
            addRequiredString(parameters, AdminServer.COMMAND_HEADER, "header").put("const", "1");
            addContent(operation.putObject("requestBody").put("required", true), requestType);
        }
        ObjectNode responses = operation.putObject("responses");
        route.responseTypes().forEach((status, type) -> {
            String reason = HttpResponseStatus.valueOf(status).reasonPhrase();
            addContent(responses.putObject(status.toString()).put("description", reason), type);
        });
        addContent(
                responses.putObject("default").put("description", "An error, or a redirect to the leader"),
                ErrorView.class);
        return operation;
    }

    /** For example, {@code getGroupsByNameWhy}. */
    private static String operationId(Route route) {
        String path = route.path().equals("/") ? "/index" : route.path().replace("/v1/", "/");
        return route.method().toLowerCase(Locale.ROOT)
                + WORD_START
                        .matcher(path.replace(Route.NAME_VARIABLE, "byName"))
                        .replaceAll(match -> match.group(1).toUpperCase(Locale.ROOT));
    }

    /** Adds a parameter and returns its schema. */
    private static ObjectNode addRequiredString(ArrayNode parameters, String name, String location) {
        ObjectNode parameter = parameters.addObject().put("name", name).put("in", location);
        return parameter.put("required", true).putObject("schema").put("type", "string");
    }

    private ObjectNode queryParameter(QueryParameter parameter) {
        ObjectNode node = json.createObjectNode().put("name", parameter.name()).put("in", "query");
        ObjectNode schema = node.put("description", parameter.description()).putObject("schema");
        schema.put("type", parameter.type());
        String defaultValue = parameter.defaultValue();
        if (parameter.isInteger()) {
            schema.put("format", "int64").put("minimum", parameter.min());
            if (parameter.max() != QueryParameter.UNBOUNDED) {
                schema.put("maximum", parameter.max());
            }
            if (defaultValue != null) {
                schema.put("default", Long.parseLong(defaultValue));
            }
        } else if (parameter.type().equals("boolean")) {
            schema.put("default", Boolean.parseBoolean(defaultValue));
        } else if (defaultValue != null) {
            schema.put("default", defaultValue).set("enum", json.valueToTree(parameter.choices()));
        }
        return node;
    }

    private void addContent(ObjectNode message, Class<?> type) {
        if (type != Void.class) {
            String mediaType = type == String.class ? "text/plain" : "application/json";
            message.putObject("content").putObject(mediaType).set("schema", schema(type, false));
        }
    }

    private ObjectNode schema(Type type, boolean input) {
        ObjectNode schema = json.createObjectNode();
        if (type instanceof ParameterizedType generic) {
            Type[] arguments = generic.getActualTypeArguments();
            return generic.getRawType() == List.class
                    ? schema.put("type", "array").set("items", schema(arguments[0], input))
                    : schema.put("type", "object").set("additionalProperties", schema(arguments[1], input));
        } else if (type instanceof Class<?> array && array.isArray()) {
            return schema.put("type", "array").set("items", schema(array.getComponentType(), input));
        } else if (type == String.class) {
            return schema.put("type", "string");
        } else if (type == boolean.class) {
            return schema.put("type", "boolean");
        } else if (type == int.class || type == Integer.class) {
            return schema.put("type", "integer").put("format", "int32");
        } else if (type == long.class || type == Long.class) {
            return schema.put("type", "integer").put("format", "int64");
        } else if (type == double.class || type == Double.class) {
            return schema.put("type", "number");
        } else if (type == JsonNode.class) {
            return schema.put("type", "object");
        }
        return schema.put("$ref", define((Class<?>) type, input));
    }

    /** Adds the type's schema to the components, and returns a reference to it. */
    private String define(Class<?> type, boolean input) {
        String name = schemaName(type, input);
        ObjectNode schema = json.createObjectNode();
        if (schemas.putIfAbsent(name, schema) != null) {
            return SCHEMA_PREFIX + name;
        }
        if (type == AdminCommand.class) {
            defineCommands(schema);
        } else if (type.isEnum()) {
            schema.put("type", "string").set("enum", json.valueToTree(type.getEnumConstants()));
        } else if (type.isRecord()) {
            defineRecord(schema, type, input);
        } else {
            throw new IllegalArgumentException("no JSON schema for " + type + " (must be a record or an enum)");
        }
        return SCHEMA_PREFIX + name;
    }

    /** For example, {@code PlanViewOutage} or {@code PolicyPatchInput}. */
    private static String schemaName(Class<?> type, boolean input) {
        Class<?> outer = type.getNestHost();
        String prefix = outer == type || outer == AdminHandlers.class ? "" : outer.getSimpleName();
        return prefix + type.getSimpleName() + (input && !AdminCommand.class.isAssignableFrom(type) ? "Input" : "");
    }

    private void defineCommands(ObjectNode schema) {
        ArrayNode alternatives = schema.putArray("oneOf");
        ObjectNode discriminator = schema.putObject("discriminator").put("propertyName", AdminCommandBinder.ACTION);
        ObjectNode mapping = discriminator.putObject("mapping");
        AdminCommandBinder.typesByAction().forEach((action, type) -> {
            String reference = define(type, true);
            alternatives.addObject().put("$ref", reference);
            mapping.put(action, reference);
        });
    }

    private void defineRecord(ObjectNode schema, Class<?> type, boolean input) {
        ObjectNode properties = schema.put("type", "object").putObject("properties");
        ArrayNode required = schema.putArray("required");
        boolean isCommand = AdminCommand.class.isAssignableFrom(type);
        if (isCommand) {
            schema.put("x-required-role", AccessRole.requiredBy(type).label());
            properties
                    .putObject(AdminCommandBinder.ACTION)
                    .put("type", "string")
                    .put("const", AdminCommandBinder.action(type));
            required.add(AdminCommandBinder.ACTION);
        }
        for (RecordComponent component : type.getRecordComponents()) {
            ObjectNode property = schema(component.getGenericType(), input);
            if (component.getAnnotatedType().isAnnotationPresent(Nullable.class)) {
                ArrayNode alternatives =
                        properties.putObject(component.getName()).putArray("anyOf");
                alternatives.add(property).addObject().put("type", "null");
            } else {
                properties.set(component.getName(), property);
            }
            // The server fills in the actor of an authenticated caller.
            boolean isActor = isCommand && component.getName().equals(AdminHandlers.ACTOR);
            if (!input || (AdminCommandBinder.isRequired(component) && !isActor)) {
                required.add(component.getName());
            }
        }
        if (input) {
            schema.put("additionalProperties", false);
        }
    }
}
