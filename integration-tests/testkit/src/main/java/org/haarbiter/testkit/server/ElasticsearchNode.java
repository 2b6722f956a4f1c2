package org.haarbiter.testkit.server;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.Shell;
import org.jspecify.annotations.Nullable;

/**
 * One node of an {@link ElasticsearchCluster}: a process with its own directory. The transport port is 100 above the
 * HTTP port. Thread-safe.
 */
public final class ElasticsearchNode implements AutoCloseable {

    private static final int TRANSPORT_PORT_OFFSET = 100;
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(60);
    private static final int CONNECT_TIMEOUT_MILLIS = 2_000;
    private static final int RESPONSE_TIMEOUT_MILLIS = 300_000;

    /** The UID of the user {@code nobody}. Elasticsearch refuses to run as root. */
    private static final String NOBODY_UID = "65534";

    /** The logging configuration: standard output only, which goes to the log of the process. */
    private static final String LOGGING = """
            status = error
            appender.console.type = Console
            appender.console.name = console
            appender.console.layout.type = PatternLayout
            appender.console.layout.pattern = %d{ISO8601} %-5p %c{1.} %m%n
            rootLogger.level = info
            rootLogger.appenderRef.console.ref = console
            """;

    /**
     * The node's JVM options. With /tmp as its temporary directory, Elasticsearch refuses to start from anywhere
     * below /tmp.
     */
    private static final String JVM_OPTIONS = """
            -XX:+UseSerialGC
            -XX:TieredStopAtLevel=1
            -XX:+UnlockDiagnosticVMOptions
            -XX:-BytecodeVerificationRemote
            -XX:-AlwaysPreTouch
            -Djava.io.tmpdir=${ES_TMPDIR}
            -Xms256m
            -Xmx256m
            """;

    /** OpenSearch does not start without the Java agent that enforces its security policy. */
    private static final String OPENSEARCH_JVM_OPTIONS =
            JVM_OPTIONS.replace("ES_TMPDIR", "OPENSEARCH_TMPDIR") + "-javaagent:agent/opensearch-agent.jar\n";

    private final ServerSpec spec;
    private final ServerBinaries.Program program;
    private final ChildProcess process;
    private @Nullable HttpSession session;

    ElasticsearchNode(ServerSpec spec, ServerBinaries.Program program) {
        this.spec = spec;
        this.program = program;
        List<String> command = command(spec, executable(spec, program), isOpenSearch());
        // OpenSearch has no launcher process: its start script execs the server.
        this.process = isOpenSearch()
                ? new ChildProcess(spec.name(), spec.host(), command, log())
                : ChildProcess.launcher(spec.name(), spec.host(), command, log());
    }

    private static Path executable(ServerSpec spec, ServerBinaries.Program program) {
        try {
            return spec.settings().containsAll(ElasticsearchSecurity.SETTINGS)
                    ? ElasticsearchSecurity.program(
                            program.path(), spec.workDir().toAbsolutePath().resolveSibling("elasticsearch-home"))
                    : program.path();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** True if the node has {@link ElasticsearchSecurity}. */
    public boolean hasSecurity() {
        return spec.settings().containsAll(ElasticsearchSecurity.SETTINGS);
    }

    /** The directory of the node's configuration files. */
    public Path configDir() {
        return directory("config");
    }

    private static List<String> command(ServerSpec spec, Path executable, boolean openSearch) {
        Path directory = spec.directory().toAbsolutePath();
        List<String> command = new ArrayList<>();
        if (isRoot()) {
            // The unprivileged user owns the node's directories, but needs CAP_DAC_READ_SEARCH to reach them and the
            // program through directories of root. Without no_setuid_fixup, the kernel honors the capability for
            // open(2) but not for access(2).
            command.addAll(List.of(
                    "setpriv",
                    "--reuid=" + NOBODY_UID,
                    "--regid=" + NOBODY_UID,
                    "--clear-groups",
                    "--securebits=+no_setuid_fixup",
                    "--bounding-set=-all,+dac_read_search",
                    "--inh-caps=-all,+dac_read_search",
                    "--ambient-caps=-all,+dac_read_search"));
        }
        String prefix = openSearch ? "OPENSEARCH" : "ES";
        command.addAll(List.of(
                "env",
                prefix + "_JAVA_HOME=" + System.getProperty("java.home"),
                prefix + "_PATH_CONF=" + directory.resolve("config"),
                prefix + "_TMPDIR=" + directory.resolve("tmp"),
                // Keep the launcher's JVM small, because it runs as long as the server.
                "CLI_JAVA_OPTS=-Xms16m -Xmx32m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
                executable.toString()));
        return command;
    }

    private boolean isOpenSearch() {
        return program.path().endsWith("opensearch");
    }

    private static boolean isRoot() {
        return "root".equals(System.getProperty("user.name"));
    }

    static HostPort transport(HostPort http) {
        return new HostPort(http.host(), http.port() + TRANSPORT_PORT_OFFSET);
    }

    /** The node's name, used in messages, for its directory, and in the cluster. */
    public String name() {
        return spec.name();
    }

    /** The address to which clients connect. */
    public HostPort http() {
        return spec.address();
    }

    /** The address to which the other nodes connect. */
    public HostPort transport() {
        return transport(http());
    }

    /** The node's data directory. */
    public Path dataDir() {
        return spec.directory().resolve("data").toAbsolutePath();
    }

    /** The file with the node's output. */
    public Path log() {
        return spec.directory().resolve("output.log").toAbsolutePath();
    }

    /** The pid of the server process itself, as soon as its launcher has started it. */
    public long pid() {
        return process.pid();
    }

    /** Whether the process exists; true also while it is frozen. */
    public boolean isAlive() {
        return process.isAlive();
    }

    /** Writes the configuration of a node of this cluster. */
    void configure(String cluster, List<ElasticsearchNode> nodes) throws IOException {
        Map<String, String> settings = new LinkedHashMap<>();
        settings.put("cluster.name", cluster);
        settings.put("node.name", name());
        settings.put("path.data", dataDir().toString());
        settings.put("path.logs", directory("logs").toString());
        settings.put("http.host", http().host());
        settings.put("http.port", Integer.toString(http().port()));
        settings.put("transport.host", transport().host());
        settings.put("transport.port", Integer.toString(transport().port()));
        settings.put(
                "discovery.seed_hosts",
                nodes.stream().map(n -> quoted(n.transport().toString())).collect(Collectors.joining(", ", "[", "]")));
        settings.put(
                "cluster.initial_master_nodes",
                nodes.stream().map(n -> quoted(n.name())).collect(Collectors.joining(", ", "[", "]")));
        settings.put("cluster.routing.allocation.disk.threshold_enabled", "false");
        settings.put(ElasticsearchCluster.START_FENCE, "0");
        // Writes block on a hung node until the cluster detects the failure, which takes 30 s by default.
        settings.put("cluster.fault_detection.follower_check.timeout", "3s");
        if (!isOpenSearch()) {
            settings.put("xpack.security.enabled", "false");
            settings.put("xpack.security.autoconfiguration.enabled", "false");
        }
        if (Files.isDirectory(home().resolve("modules/x-pack-ml"))) {
            settings.put("xpack.ml.enabled", "false");
        }
        for (String line : spec.settings()) {
            int colon = line.indexOf(": ");
            if (colon <= 0) {
                throw new IllegalArgumentException(name() + ": setting '" + line + "' (must be NAME: VALUE)");
            }
            settings.put(line.substring(0, colon), line.substring(colon + 2));
        }
        for (String subdirectory : List.of("config", "tmp", "logs", "data")) {
            Files.createDirectories(directory(subdirectory));
        }
        Path config = directory("config");
        write(
                config.resolve(isOpenSearch() ? "opensearch.yml" : "elasticsearch.yml"),
                settings.entrySet().stream()
                        .map(e -> e.getKey() + ": " + e.getValue() + "\n")
                        .collect(Collectors.joining()));
        write(config.resolve("jvm.options"), isOpenSearch() ? OPENSEARCH_JVM_OPTIONS : JVM_OPTIONS);
        write(config.resolve("log4j2.properties"), LOGGING);
        if (hasSecurity() && !Files.exists(config.resolve("users"))) {
            ElasticsearchSecurity.writeAccount(config);
        }
        if (isRoot()) {
            Shell.run(
                    List.of(
                            "chown",
                            "-R",
                            NOBODY_UID + ":" + NOBODY_UID,
                            spec.directory().toString()),
                    "");
        }
    }

    private static void write(Path file, String text) throws IOException {
        Files.writeString(file, text, StandardCharsets.UTF_8);
    }

    private static String quoted(String text) {
        return '"' + text + '"';
    }

    private Path directory(String name) {
        return spec.directory().resolve(name).toAbsolutePath();
    }

    private Path home() {
        Path bin = program.path().toAbsolutePath().getParent();
        Path home = bin == null ? null : bin.getParent();
        if (home == null) {
            throw new IllegalStateException(program.path() + " (must be DIRECTORY/bin/elasticsearch)");
        }
        return home;
    }

    /** Starts the process without waiting for it to be ready. Does nothing if it is already running. */
    public void start() throws IOException {
        process.start();
    }

    /** Kills the process if it is running, waits for it to exit, and starts it again. */
    public void restart() throws IOException {
        kill9();
        awaitExit(EXIT_TIMEOUT);
        start();
    }

    /** Deletes the node's data. The node must not be running. */
    void deleteData() throws IOException {
        Shell.run(List.of("rm", "-rf", dataDir().toString()), "");
    }

    /** Sends SIGKILL and returns at once. */
    public void kill9() {
        process.kill9();
    }

    /** Sends SIGTERM and returns at once. */
    public void terminate() {
        process.terminate();
    }

    /** Sends SIGSTOP and waits until all threads have stopped. */
    public void freeze() {
        process.freeze();
    }

    /** Sends SIGCONT. */
    public void thaw() {
        process.thaw();
    }

    /** Waits for the process to exit; throws on timeout. */
    public void awaitExit(Duration timeout) throws IOException {
        process.awaitExit(timeout);
    }

    /** The tail of the node's log, for error messages. */
    String logTail() {
        return process.logTail();
    }

    /**
     * Sends a request to this node, from the node's own host.
     *
     * @param path the path and query string, such as {@code /_cluster/health?timeout=0s}
     * @param body JSON, or newline-delimited JSON for {@code _bulk}; empty for none
     * @throws IOException if the node does not respond within 300 s
     */
    public Response request(String method, String path, String body) throws IOException {
        return request(method, path, body, RESPONSE_TIMEOUT_MILLIS);
    }

    /** Sends a request to this node with the given response timeout. */
    public Response request(String method, String path, String body, int timeoutMillis) throws IOException {
        try {
            return spec.host().call(() -> session().request(method, path, body, timeoutMillis));
        } catch (IOException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IOException("can't query " + this + " from its host", e);
        }
    }

    /** Sends a request, and throws unless the response status is 2xx. */
    JsonNode execute(String method, String path, String body) throws IOException {
        Response response = request(method, path, body);
        if (!response.isSuccess()) {
            throw new IOException(this + ": " + method + " " + path + ": " + response);
        }
        return response.body();
    }

    private synchronized HttpSession session() {
        HttpSession current = session;
        if (current == null) {
            current = new HttpSession(http(), CONNECT_TIMEOUT_MILLIS);
            session = current;
        }
        return current;
    }

    /** Kills the node and waits for it to exit. The directory is kept. */
    @Override
    public void close() throws IOException {
        process.close();
    }

    @Override
    public String toString() {
        return name() + " at " + http();
    }

    /**
     * A node's response.
     *
     * @param status the HTTP status
     * @param body the body as JSON; a string if the body is not JSON
     */
    public record Response(int status, JsonNode body) {

        /** True if the status is 2xx. */
        public boolean isSuccess() {
            return status >= 200 && status < 300;
        }

        /** The status, followed by the error reason or else the body, truncated to 300 characters. */
        @Override
        public String toString() {
            JsonNode error = body.path("error");
            String reason = error.isMissingNode()
                    ? body.toString()
                    : error.path("type").asText(error.asText())
                            + ": "
                            + error.path("reason").asText();
            return status + " " + reason.substring(0, Math.min(300, reason.length()));
        }
    }
}
