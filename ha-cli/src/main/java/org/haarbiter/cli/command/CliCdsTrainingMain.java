package org.haarbiter.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.HttpServer;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.Reader;
import java.io.Writer;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.RecordReflection;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.WhyView;
import org.jspecify.annotations.Nullable;

/**
 * Runs read-only commands against a canned response and prints nothing, so that {@code archive-classes.sh} can record
 * the loaded classes in a CDS archive.
 */
final class CliCdsTrainingMain {
    private static final String CANNED_RESPONSE = """
            {"cluster": "training", "leader": "m1", "masters": [{"name": "m1", "state": "leader"}],
             "groups": [{"name": "g", "state": "ok"}],
             "problems": [{"code": "CHECK_INCOMPLETE", "severity": "info", "message": "None.", "remedy": "None."}],
             "name": "g", "state": "ok", "members": [{"name": "a", "role": "primary", "state": "running"}],
             "dns": {"state": "current"},
             "group": "g", "rules": [{"rule": "PAUSED", "verdict": "skipped"}],
             "switches": [{"group": "g", "epoch": 2, "kind": "failover", "outcome": "completed",
                           "outage": {"totalMillis": 2, "detectionMillis": 1, "failoverMillis": 1},
                           "phasesMillis": {"promoted": 1.5}, "evidence": {"a": "dead"},
                           "events": [{"index": 1, "kind": "switch-started", "details": {"from": "a"}}]}]}
            """;

    private static final List<List<String>> COMMANDS = List.of(
            List.of("status"),
            List.of("group", "list"),
            List.of("group", "show", "g"),
            List.of("why", "g"),
            List.of("check"),
            List.of("log"),
            List.of("log", "--full"),
            List.of("status", "-o", "yaml"));

    private CliCdsTrainingMain() {}

    /** Exits with the exit code of the first command that fails. */
    public static void main(String[] arguments) throws IOException {
        ObjectMapper json = new ObjectMapper();
        HttpServer master = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        master.createContext("/", exchange -> {
            JsonNode view = json.readTree(CANNED_RESPONSE);
            fillMissingFields(view, viewTypeFor(exchange.getRequestURI().getPath()));
            byte[] response = json.writeValueAsBytes(view);
            exchange.sendResponseHeaders(200, response.length);
            try (OutputStream out = exchange.getResponseBody()) {
                out.write(response);
            }
        });
        master.start();
        CliEnvironment process = CliEnvironment.ofProcess();
        CliEnvironment quiet = new CliEnvironment(
                Map.of("HA_MASTERS", "127.0.0.1:" + master.getAddress().getPort()),
                List.of(),
                process.user(),
                true,
                new BufferedReader(Reader.nullReader()),
                new PrintWriter(Writer.nullWriter()),
                process.err());
        for (List<String> command : COMMANDS) {
            int code = Hactl.run(quiet, command.toArray(String[]::new));
            if (code != ExitCode.OK) {
                System.exit(code);
            }
        }
        master.stop(0);
    }

    private static Class<?> viewTypeFor(String path) {
        return switch (path) {
            case "/v1/status" -> StatusView.class;
            case "/v1/groups/g" -> GroupView.class;
            case "/v1/groups/g/why" -> WhyView.class;
            case "/v1/log" -> AuditLogView.class;
            default -> throw new IllegalArgumentException("the canned response has no view for " + path);
        };
    }

    /** Adds an empty value for each field that the canned response omits. */
    private static void fillMissingFields(JsonNode node, Type type) {
        if (type instanceof ParameterizedType collection) {
            Type[] arguments = collection.getActualTypeArguments();
            node.forEach(element -> fillMissingFields(element, arguments[arguments.length - 1]));
        } else if (node instanceof ObjectNode object && type instanceof Class<?> view && view.isRecord()) {
            for (RecordComponent component : view.getRecordComponents()) {
                if (object.has(component.getName())) {
                    fillMissingFields(object.get(component.getName()), component.getGenericType());
                } else if (component.getType().isRecord()
                        && !component.getAnnotatedType().isAnnotationPresent(Nullable.class)) {
                    fillMissingFields(object.putObject(component.getName()), component.getType());
                } else {
                    object.putPOJO(component.getName(), RecordReflection.defaultValue(component.getType()));
                }
            }
        }
    }
}
