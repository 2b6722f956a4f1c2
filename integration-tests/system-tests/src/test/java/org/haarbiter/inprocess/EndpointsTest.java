package org.haarbiter.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.CheckKind;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.master.core.commands.CommandArguments;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Three real masters check three real web servers. */
@Tag("full-only")
class EndpointsTest {
    private static final List<String> MASTERS = List.of("m1", "m2", "m3");

    @TempDir
    Path directory;

    private final TreeMap<String, HttpServer> servers = new TreeMap<>();
    private MemoryArbiter arbiter;
    private int port;

    @BeforeEach
    void start() throws Exception {
        port = FreeEndpoint.at(address("a")).port();
        for (String endpoint : List.of("a", "b", "c")) {
            serve(endpoint);
        }
        arbiter =
                new MemoryArbiter(directory, new Timing(100, 1_500, 3_000, 500, 10, 250, 1_500, 1_000, 3_000, 250), 3);
        arbiter.startMasters();
        arbiter.command(
                new AdminCommand.SetEndpoints("shop", CommandArguments.toSpec(initialGroup()), "ann", "shop frontend"));
    }

    @AfterEach
    void stop() {
        arbiter.close();
        servers.values().forEach(server -> server.stop(0));
        assertThat(arbiter.errors).isEmpty();
    }

    /** Each endpoint has its own address; all use the same port. */
    private static String address(String endpoint) {
        return "127.78.3." + (endpoint.charAt(0) - 'a' + 1);
    }

    private void serve(String endpoint) throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(address(endpoint), port), 50);
        server.createContext("/up", exchange -> {
            exchange.sendResponseHeaders(200, 2);
            exchange.getResponseBody().write("ok".getBytes(StandardCharsets.US_ASCII));
            exchange.close();
        });
        server.start();
        servers.put(endpoint, server);
    }

    private void kill(String endpoint) {
        Objects.requireNonNull(servers.remove(endpoint)).stop(0);
    }

    private EndpointGroup initialGroup() {
        TreeMap<String, CheckedEndpoint> endpoints = new TreeMap<>();
        servers.keySet()
                .forEach(endpoint -> endpoints.put(
                        endpoint,
                        new CheckedEndpoint(
                                address(endpoint),
                                "",
                                1,
                                0,
                                0,
                                new CheckedEndpoint.State(CheckedEndpoint.Health.UNCHECKED, "", 0, false, null))));
        return new EndpointGroup(
                "shop",
                5,
                EndpointGroup.Mode.ALL,
                1,
                new EndpointCheck(CheckKind.HTTP, port, "/up", "", 200, "ok", "", false, false, 500, 400, 2, 2),
                new TreeMap<>(),
                0,
                0,
                endpoints);
    }

    private EndpointGroup shopGroup(String master) {
        return arbiter.master(master).loop().state().endpoints().getOrDefault("shop", initialGroup());
    }

    private void awaitServed(List<String> masters, String... endpoints) {
        arbiter.await(
                "the served endpoints to be " + List.of(endpoints) + " on " + masters,
                () -> masters.stream()
                        .allMatch(master -> shopGroup(master).served().equals(new TreeSet<>(List.of(endpoints)))));
    }

    private void awaitHealth(String endpoint, CheckedEndpoint.Health health) {
        arbiter.await(endpoint + " to be " + health, () -> {
            CheckedEndpoint found = shopGroup(arbiter.awaitLeader()).endpoints().get(endpoint);
            return found != null && found.state().health() == health;
        });
    }

    @Test
    void recordsFollowMajorityHealthAcrossLeaderChange() throws Exception {
        for (String endpoint : List.of("a", "b", "c")) {
            awaitHealth(endpoint, CheckedEndpoint.Health.HEALTHY);
        }
        awaitServed(MASTERS, "a", "b", "c");

        kill("b");
        awaitServed(MASTERS, "a", "c");
        assertThat(Objects.requireNonNull(shopGroup("m1").endpoints().get("b"))
                        .state()
                        .reason())
                .contains("Connection refused");

        String leader = arbiter.awaitLeader();
        arbiter.stopMaster(leader);
        List<String> survivors = MASTERS.stream().filter(m -> !m.equals(leader)).toList();
        kill("c");
        awaitServed(survivors, "a");
        AuditEvent event = lastEvent(survivors.get(0));
        assertThat(event.kind()).isEqualTo("endpoint-health-changed");
        assertThat(event.message()).contains("c is unhealthy").contains("clients are no longer sent to it");

        kill("a");
        awaitHealth("a", CheckedEndpoint.Health.UNHEALTHY);
        awaitServed(survivors, "a");

        serve("b");
        awaitServed(survivors, "b");
    }

    @Test
    void servedEndpointsDoNotChangeWithoutQuorum() throws Exception {
        awaitHealth("a", CheckedEndpoint.Health.HEALTHY);
        arbiter.stopMaster("m2");
        arbiter.stopMaster("m3");
        kill("a");
        arbiter.await("m1 to lose its leadership", () -> arbiter.currentLeader() == null);
        assertThat(shopGroup("m1").served()).contains("a");
        arbiter.startMaster("m2");
        awaitServed(List.of("m1", "m2"), "b", "c");
    }

    @Test
    void drainedEndpointIsRemovedOnEveryMaster() throws Exception {
        for (String endpoint : List.of("a", "b", "c")) {
            awaitHealth(endpoint, CheckedEndpoint.Health.HEALTHY);
        }
        arbiter.command(new AdminCommand.DrainEndpoint("shop", "a", "ann", "new kernel"));
        awaitServed(MASTERS, "b", "c");
        arbiter.command(new AdminCommand.UndrainEndpoint("shop", "a", "ann", "done"));
        awaitServed(MASTERS, "a", "b", "c");
    }

    private AuditEvent lastEvent(String master) {
        List<AuditEvent> events = arbiter.master(master).loop().state().recentEvents();
        return events.getLast();
    }
}
