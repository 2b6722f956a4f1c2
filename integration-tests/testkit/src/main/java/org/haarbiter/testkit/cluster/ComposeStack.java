package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import javax.net.ssl.SSLSocketFactory;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.jspecify.annotations.Nullable;
import org.testcontainers.containers.ComposeContainer;

/**
 * The shipped {@code compose.yaml}, started by Testcontainers with three masters and one group, which is named after
 * its engine. {@code scripts/containers.sh} provides the Docker engine and the image names. The engine must be local,
 * because clients connect to the containers' own addresses. Not thread-safe.
 */
public final class ComposeStack implements AutoCloseable {
    /** The number of members of each group in {@code compose.yaml}. */
    public static final int MEMBERS = 3;

    /** Generous, because a stack starts a dozen JVMs and initializes three servers at once. */
    public static final Duration TIMEOUT = Duration.ofMinutes(4);

    /** The host's loopback address of the console. */
    public static final HostPort CONSOLE = new HostPort("localhost", 17301);

    /** The host's loopback address of Prometheus. */
    public static final HostPort PROMETHEUS = new HostPort("localhost", 19090);

    /** Like the ports, it differs from the default, so that a user's own stack can keep running. */
    private static final String NETWORK = "172.29.48";

    private static final Map<String, String> ENVIRONMENT = Map.of(
            "HA_NETWORK", NETWORK,
            "HA_CONSOLE_PORT", Integer.toString(CONSOLE.port()),
            "HA_PROMETHEUS_PORT", Integer.toString(PROMETHEUS.port()),
            "APP_PASSWORD", TestAccount.APPLICATION.password());

    private final Path workDir;
    private final Engine engine;
    private final ComposeContainer compose;
    private @Nullable ArbiterApi api;
    private String project = "";

    private ComposeStack(Path workDir, Engine engine) {
        this.workDir = workDir;
        this.engine = engine;
        List<String> services = new ArrayList<>(List.of("master-1", "master-2", "master-3"));
        members().forEach(member -> services.addAll(List.of(member, member + "-agent")));
        // scripts/containers.sh finds leftovers by this name.
        compose = new ComposeContainer(
                        "ha-arbiter-test",
                        Checkout.root().resolve("compose.yaml").toFile())
                .withServices(services.toArray(String[]::new))
                .withEnv(ENVIRONMENT)
                .withEnv("COMPOSE_PROFILES", engine.label())
                .withPull(false)
                .withRemoveVolumes(true);
    }

    /**
     * Starts the containers, and waits until the group has a primary and is healthy.
     *
     * @param workDir receives the containers' output as {@code containers.log} when the stack is closed
     */
    public static ComposeStack start(Path workDir, Engine engine) throws IOException {
        ComposeStack stack = new ComposeStack(workDir, engine);
        try {
            stack.compose.start();
            stack.project = stack.compose
                    .getContainerByServiceName("master-1-1")
                    .orElseThrow()
                    .getContainerInfo()
                    .getConfig()
                    .getLabels()
                    .getOrDefault("com.docker.compose.project", "");
            stack.logIn();
            stack.promoteFirstPrimary();
            stack.awaitRecovered();
            return stack;
        } catch (IOException | RuntimeException e) {
            try (stack) {
                throw e;
            }
        }
    }

    private void logIn() throws IOException {
        Files.writeString(workDir.resolve("ca.crt"), credential("ca.crt"));
        // The command is repeated until the masters have elected a leader.
        String token = Polling.await("a login", TIMEOUT)
                .until(
                        () -> tryCompose("run", "--rm", "hactl", "user", "add", "test", "--role", "admin"),
                        added -> added.exitCode() == 0)
                .out()
                .replaceFirst("(?s).*([0-9a-f]{64}).*", "$1");
        api = new ArbiterApi(
                IntStream.of(11, 12, 13)
                        .mapToObj(host -> new HostPort(NETWORK + "." + host, 7301))
                        .toList(),
                Host.local(),
                new ArbiterApi.Login(sockets(), token));
    }

    private String credential(String file) throws IOException {
        return compose("run", "--rm", "--entrypoint", "cat", "hactl", "/run/credentials/" + file);
    }

    /** Creates sockets that trust the stack's CA, and present no certificate. */
    public SSLSocketFactory sockets() {
        return TlsContext.trustingContext(workDir.resolve("ca.crt")).getSocketFactory();
    }

    /** Runs the script that gives a new group its first primary. */
    public String promoteFirstPrimary() throws IOException {
        return compose(
                "run", "--rm", "--entrypoint", "bash", "hactl", "/etc/ha-arbiter/containers/promote-first.sh", group());
    }

    public Engine engine() {
        return engine;
    }

    public String group() {
        return engine.label();
    }

    public ArbiterApi api() {
        return Objects.requireNonNull(api);
    }

    /** The members' names, which are also the services of their servers. */
    public List<String> members() {
        return IntStream.rangeClosed(1, MEMBERS)
                .mapToObj(number -> group() + "-" + number)
                .toList();
    }

    /** Waits until all members are healthy and caught up, and returns the primary's name. */
    public String awaitRecovered() {
        return api().await(group(), "has recovered", TIMEOUT, view -> ArbiterApi.isRecovered(view, MEMBERS))
                .primary();
    }

    /** The group's write name, as the first master serves it. */
    public WriteWorkload.DnsName writeName() {
        return new WriteWorkload.DnsName(new HostPort(NETWORK + ".11", 53), group() + "-rw.db.test", port());
    }

    /** The network that connects masters and members. */
    public String network() {
        return project + "_default";
    }

    /** The name of the volume with a member's data. */
    public String volume(String member) {
        return project + "_" + member;
    }

    /** The name of a service's container. */
    public String container(String service) {
        return project + "-" + service + "-1";
    }

    /** The current address of a member's server in one of the networks that it is connected to. */
    public HostPort address(String member, String network) throws IOException {
        return new HostPort(
                docker(
                        "inspect",
                        "--format",
                        "{{(index .NetworkSettings.Networks \"" + network + "\").IPAddress}}",
                        container(member + "-watchdog")),
                port());
    }

    private int port() {
        return engine.isSql() ? 3306 : 6379;
    }

    /** Runs {@code docker compose} for this stack, whatever its exit code. */
    public CommandOutput tryCompose(String... arguments) throws IOException {
        return run(List.of("docker", "compose", "--project-name", project, "--profile", group()), arguments);
    }

    /**
     * Runs {@code docker compose} for this stack, and returns its standard output without surrounding white space.
     *
     * @throws IOException with the command's output, if it fails
     */
    public String compose(String... arguments) throws IOException {
        return successful(tryCompose(arguments), arguments);
    }

    /** Runs a shell command line whose {@code docker compose} refers to this stack, like {@link #compose}. */
    public String shell(String commandLine) throws IOException {
        return successful(run(List.of("env", "COMPOSE_PROJECT_NAME=" + project, "sh", "-c"), commandLine), commandLine);
    }

    /** Runs {@code docker}, like {@link #compose}. */
    public static String docker(String... arguments) throws IOException {
        return successful(run(List.of("docker"), arguments), arguments);
    }

    private static String successful(CommandOutput output, String... arguments) throws IOException {
        if (output.exitCode() != 0) {
            throw new IOException(List.of(arguments) + " exited with " + output.exitCode() + ": " + output.combined());
        }
        return output.out().strip();
    }

    private static CommandOutput run(List<String> program, String... arguments) throws IOException {
        ProcessBuilder command = new ProcessBuilder(new ArrayList<>(program))
                .directory(Checkout.root().toFile());
        command.command().addAll(List.of(arguments));
        command.environment().putAll(ENVIRONMENT);
        try {
            return CommandOutput.run(command);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while running " + command.command());
        }
    }

    /** Saves the containers' output, and removes the containers with their networks and volumes. */
    @Override
    public void close() throws IOException {
        try (compose) {
            if (!project.isEmpty()) {
                Files.writeString(workDir.resolve("containers.log"), compose("logs", "--no-color", "--timestamps"));
                // A graceful stop of every server would only cost time.
                compose("kill");
            }
        }
    }
}
