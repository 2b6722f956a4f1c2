package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.haarbiter.testkit.cluster.TestCluster.GROUP;
import static org.haarbiter.testkit.cluster.TestTopology.CONTROL;
import static org.haarbiter.testkit.cluster.TestTopology.VIRTUAL_IPS;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.DataClient;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * An IPv4 and an IPv6 virtual IP on a lossless MariaDB group, and the keepalived samples. Each host is a network
 * namespace.
 */
@Tag("routing")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class VirtualIpIT {
    @RegisterExtension
    static final SharedResources SHARED = new SharedResources("vip");

    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final String CLIENT = "client";
    private static final List<String> BALANCERS = List.of("lb-1", "lb-2");
    private static final String BALANCER_IP = "127.77.0.240";

    private final Set<Long> written = new TreeSet<>();
    private @Nullable TestCluster started;

    private TestCluster cluster() {
        return Objects.requireNonNull(started);
    }

    @BeforeEach
    void startOrRecover() throws Exception {
        RootPrivileges.assumeNetworkNamespaces();
        assumeTrue(NetworkInterface.getByInetAddress(InetAddress.getAllByName("::1")[0]) != null, "needs IPv6");
        if (started == null) {
            started = SHARED.add(TestCluster.open(new TestClusterSpec(
                            TestClusterSpec.Engine.MARIADB,
                            3,
                            SHARED.workDir(),
                            TestClusterSpec.Layout.VIRTUAL_IP,
                            1,
                            TestClusterSpec.LONG_LEASE_PROFILE,
                            "lossless",
                            "")
                    .withExtraHosts(
                            Stream.concat(Stream.of(CLIENT), BALANCERS.stream()).toList())));
        }
        cluster().topology().network().healAll();
        cluster().recover(TIMEOUT);
        awaitOnlyHolder(primary());
    }

    @Test
    @Order(1)
    void primaryHoldsAddressesWithLifetimeAndReportsThem() throws Exception {
        DatabaseServer primary = primary();
        for (String address : VIRTUAL_IPS) {
            assertThat(ip(primary.name(), "-o addr show to " + address)).containsPattern("valid_lft ([1-9]|10)sec");
        }
        assertThat(ip(primary.name(), "route get fd77::1")).doesNotContain(VIRTUAL_IPS.get(1));
        assertThat(HactlRunner.capture(cluster(), "group", "show", GROUP).out())
                .contains(
                        "Virtual IP:      127.77.0.250 on " + primary.name() + "\n",
                        "fd77::250 on " + primary.name() + "\n");
        assertThat(run(CLIENT, "curl", "-s", "http://" + cluster().agents().metricsAddress(primary) + "/metrics")
                        .out())
                .containsPattern("ha_virtual_ip_held\\{.*} 1");

        ip(primary.name(), "addr del " + VIRTUAL_IPS.get(0) + "/32 dev eth0");
        awaitOnlyHolder(primary);
        writeThroughEachAddress(primary);
    }

    @Test
    @Order(2)
    void killedPrimaryResetsWaitingClientsAndLosesAddresses() throws Exception {
        DatabaseServer old = primary();
        // On another port than the server's, where neither its exit nor a fence closes a connection.
        try (ServerSocket listener = host(old.name()).call(() -> new ServerSocket(0));
                Socket ipv4 = host(CLIENT).call(() -> new Socket(VIRTUAL_IPS.get(0), listener.getLocalPort()));
                Socket ipv6 = host(CLIENT).call(() -> new Socket(VIRTUAL_IPS.get(1), listener.getLocalPort()))) {
            old.kill9();
            for (Socket waiting : List.of(ipv4, ipv6)) {
                waiting.setSoTimeout((int) TIMEOUT.toMillis());
                assertThatThrownBy(() -> waiting.getInputStream().read())
                        .isInstanceOf(SocketException.class)
                        .hasMessageContaining("reset");
            }
        }
        awaitMove(old);
    }

    @Test
    @Order(3)
    void switchoverMovesAddresses() throws Exception {
        DatabaseServer old = primary();
        cluster().switchOver("", "moving the virtual IP");
        awaitMove(old);
    }

    @Test
    @Order(4)
    void clientStaysWithNewPrimaryWhileTwoHostsHoldAddresses() throws Exception {
        DatabaseServer old = primary();
        VirtualNetwork network = cluster().topology().network();
        List<VirtualNetwork.Node> others = network.hosts();
        others.removeAll(List.of(host(old.name()), host(CLIENT)));
        // The client reaches both sides. A lossless failover does not wait for the old lease.
        network.partition(List.of(host(old.name())), others);
        Polling.await("two holders", TIMEOUT)
                .until(() -> holders(VIRTUAL_IPS.get(1)).size() == 2);

        DatabaseServer successor = awaitSuccessor(old);
        awaitClientPointsTo(successor);
        // As one ARP or neighbour discovery packet from the old holder would.
        for (String address : VIRTUAL_IPS) {
            ip(CLIENT, "neigh replace " + address + " dev eth0 nud stale lladdr " + mac(old));
        }
        awaitMove(old);
    }

    @Test
    @Order(5)
    void addressesOfFrozenPrimaryExpireAndThawedAgentLeavesThem() throws Exception {
        DatabaseServer old = primary();
        cluster().agent(old.name()).freeze();
        old.freeze();
        Path events = SHARED.workDir().resolve("address-events");
        try (ChildProcess monitor = new ChildProcess(
                "monitor",
                host(old.name()),
                List.of(ServerBinaries.onPath("ip").toString(), "monitor", "address"),
                events)) {
            try {
                awaitMove(old);
                monitor.start();
                awaitMonitored(old, events, "127.77.0.201");
            } finally {
                old.thaw();
                cluster().agent(old.name()).thaw();
            }
            cluster().recover(TIMEOUT);
            awaitMonitored(old, events, "127.77.0.202");
        }
        assertThat(events).content().doesNotContain(VIRTUAL_IPS);
        writeThroughEachAddress(primary());
    }

    /** Waits until the monitor has logged a change of the marker address, and so all earlier changes. */
    private void awaitMonitored(DatabaseServer server, Path events, String marker) {
        Polling.await("the address monitor", TIMEOUT).until(() -> {
            ip(server.name(), "addr replace " + marker + "/32 dev eth0");
            return Files.readString(events).contains(marker);
        });
    }

    @Test
    @Order(6)
    void stopWithoutSwitchoverLeavesAddressesAndStopHookRemovesThem() throws Exception {
        DatabaseServer primary = primary();
        ChildProcess agent = cluster().agent(primary.name());
        assertThat(HactlRunner.capture(cluster(), "pause", GROUP, "--reason", "a test")
                        .exitCode())
                .isZero();
        agent.terminate();
        agent.awaitExit(TIMEOUT);
        for (String address : VIRTUAL_IPS) {
            assertThat(holders(address)).containsExactly(primary.name());
            // Without a lifetime, only the hook can remove it.
            ip(primary.name(), "addr replace " + address + " dev eth0");
        }

        CommandOutput hook = run(
                primary.name(),
                "env",
                "SERVICE_RESULT=signal",
                Checkout.launcher("ha-agent"),
                "fence-after-stop",
                "--config",
                config(primary).toString());

        assertThat(hook.combined()).containsSubsequence("fenced the server", "removed the virtual IP");
        for (String address : VIRTUAL_IPS) {
            assertThat(holders(address)).doesNotContain(primary.name());
        }
        cluster().agents().restart(primary.name(), List.of());
        assertThat(HactlRunner.capture(cluster(), "resume", GROUP, "--reason", "a test")
                        .exitCode())
                .isZero();
    }

    @Test
    @Order(7)
    void watchdogRemovesAddressesOfFrozenAgent() throws Exception {
        DatabaseServer primary = primary();
        Path log = SHARED.workDir().resolve("watchdog.log");
        try (ChildProcess watchdog = new ChildProcess(
                "watchdog",
                host(primary.name()),
                List.of(
                        Checkout.launcher("ha-agent"),
                        "watchdog",
                        "--config",
                        config(primary).toString()),
                log)) {
            watchdog.start();
            Polling.await("the watchdog to guard the agent", TIMEOUT)
                    .until(() -> Files.readString(log).contains("guarding the agent"));
            // The first keep-alive arms the watchdog.
            cluster()
                    .api()
                    .await(
                            GROUP,
                            "has a guarded primary",
                            TIMEOUT,
                            group -> group.members().stream()
                                            .map(member -> member.agent().watchdog())
                                            .distinct()
                                            .count()
                                    == 2);
            cluster().agent(primary.name()).freeze();
            for (String address : VIRTUAL_IPS) {
                // An agent that has just started has a timeout that outlasts the address's lifetime.
                ip(primary.name(), "addr replace " + address + " dev eth0");
            }
            Polling.await("the watchdog to remove both addresses", TIMEOUT)
                    .until(() -> Files.readString(log).contains("removed the virtual IP fd77::250"));
        }
        assertThat(log).content().containsSubsequence("fenced the server", "removed the virtual IP 127.77.0.250");
        assertThat(holders(VIRTUAL_IPS.get(0))).doesNotContain(primary.name());
        cluster().agents().restart(primary.name(), List.of());
    }

    @Test
    @Order(8)
    void primaryWithoutCarrierOnItsOnlyDataInterfaceIsReplaced() throws Exception {
        // The agent's request leads to a failover only if each replica has already reported 2 s of silence. After a
        // late report it leads to a switchover, which is correct too, but does not test that rule.
        DatabaseServer old;
        String log;
        int attempts = 0;
        do {
            old = primary();
            log = unplugAndAwaitSwitch(old);
        } while (++attempts < 3 && log.contains("cannot serve clients at the virtual IP"));
        assertThat(log).contains("the interface of " + old.name() + " has no carrier");
    }

    /** Returns the log of the switch. */
    private String unplugAndAwaitSwitch(DatabaseServer old) throws Exception {
        writeThroughEachAddress(old);
        // The master still reaches its agent, and no commit waits.
        Closeable unplugged = cluster().topology().network().unplug(host(old.name()), host(CONTROL));
        try (unplugged) {
            awaitMove(old);
        }
        String log =
                HactlRunner.capture(cluster(), "log", GROUP, "--limit", "1").out();
        cluster().recover(TIMEOUT);
        awaitOnlyHolder(primary());
        return log;
    }

    @Test
    @Order(9)
    void reportsAnotherHolderOfEachAddressWithoutSwitch() throws Exception {
        DatabaseServer primary = primary();
        for (String address : VIRTUAL_IPS) {
            ip("lb-1", "addr add " + address + " dev eth0" + (address.contains(":") ? " nodad" : ""));
            try {
                Polling.await("the conflict of " + address, TIMEOUT)
                        .until(() -> check().contains("also holds the virtual IP " + address));
                assertThat(check()).containsIgnoringCase("critical");
            } finally {
                ip("lb-1", "addr flush dev eth0 to " + address);
            }
        }
        Polling.await("the end of the conflict", TIMEOUT).until(() -> !check().contains("also holds"));
        assertThat(primary()).isSameAs(primary);
    }

    private String check() throws Exception {
        return HactlRunner.capture(cluster(), "check").out().replaceAll("\\s+", " ");
    }

    @Test
    @Order(10)
    void keepalivedMovesAddressToHostThatPassesHealthCheck() throws Exception {
        String keepalived = ServerBinaries.onPath("keepalived").toString();
        Path samples = Checkout.root().resolve("conf/routing");
        CommandOutput lvs = run(
                "lb-1",
                keepalived,
                "--config-test",
                "--use-file",
                samples.resolve("keepalived-lvs.conf").toString());
        assertThat(lvs.exitCode()).as(lvs.combined()).isZero();

        DatabaseServer backend = primary();
        List<ChildProcess> proxies = new ArrayList<>();
        for (String name : BALANCERS) {
            Path directory = Files.createDirectories(SHARED.workDir().resolve(name));
            // An agent's readiness check stands in for the member service's.
            Path nginx = Files.writeString(directory.resolve("nginx.conf"), """
                    daemon off; master_process off; pid nginx.pid; events {}
                    http { access_log off; server { listen 8000;
                      location = /readyz { proxy_pass http://%s/readiness; }
                      location / { return 200 %s; } } }
                    """.formatted(
                            cluster().agents().healthAddress(backend), name));
            Path sample = Files.writeString(
                    directory.resolve("keepalived.conf"),
                    Files.readString(samples.resolve("keepalived-nginx.conf")).replace("10.0.1.70", BALANCER_IP));
            ChildProcess proxy = SHARED.add(new ChildProcess(
                    "nginx",
                    host(name),
                    List.of(
                            ServerBinaries.onPath("nginx").toString(),
                            "-e",
                            "stderr",
                            "-p",
                            directory.toString(),
                            "-c",
                            nginx.toString()),
                    directory.resolve("nginx.log")));
            proxy.start();
            proxies.add(proxy);
            ChildProcess vrrp = new ChildProcess(
                    "keepalived",
                    host(name),
                    List.of(
                            keepalived,
                            "--dont-fork",
                            "--log-console",
                            "--no-syslog",
                            "--vrrp",
                            "--use-file",
                            sample.toString(),
                            "--pid",
                            directory + "/main.pid",
                            "--vrrp_pid",
                            directory + "/vrrp.pid"),
                    directory.resolve("keepalived.log"));
            SHARED.add(vrrp).start();
            awaitBalancer("lb-1");
        }

        proxies.get(0).freeze();
        awaitBalancer("lb-2");
        proxies.get(0).thaw();
        cluster().topology().network().cut(host("lb-2"), host(backend.name()));
        awaitBalancer("lb-1");
    }

    private void awaitBalancer(String name) {
        Polling.await(name + " to serve the address", TIMEOUT)
                .until(
                        () -> run(CLIENT, "curl", "-s", "--max-time", "1", "http://" + BALANCER_IP + ":8000/")
                                .out(),
                        name::equals);
    }

    @Test
    @Order(11)
    void unsuitableMembersAreRejected() throws Exception {
        String primary = primary().name();
        DatabaseServer replica = cluster().servers().group().servers().stream()
                .filter(server -> !server.name().equals(primary))
                .findFirst()
                .orElseThrow();
        ChildProcess agent = cluster().agent(replica.name());
        agent.terminate();
        agent.awaitExit(TIMEOUT);
        String settings = Files.readString(config(replica));

        Files.writeString(config(replica), settings.replace("fd77::250", "fd78::250"));
        String outside = "the virtual IP fd78::250 is outside the subnets of this host's Ethernet interfaces";
        CommandOutput check = run(
                replica.name(),
                Checkout.launcher("ha-agent"),
                "check",
                "--config",
                config(replica).toString());
        assertThat(check.out()).contains("FAIL  virtual-ips", outside);
        assertThat(check.exitCode()).isEqualTo(9);
        CommandOutput start = run(
                replica.name(),
                "timeout",
                "100",
                Checkout.launcher("ha-agent"),
                "--config",
                config(replica).toString());
        assertThat(start.combined()).contains(outside);
        assertThat(start.exitCode()).isEqualTo(1);

        Files.writeString(config(replica), settings.replace("fd77::250", "fd77::251"));
        // These words follow 'env', which runs them as a command.
        cluster().agents().restart(replica.name(), List.of("setpriv", "--bounding-set=-net_raw"));
        cluster()
                .api()
                .await(
                        GROUP,
                        "reports the other address and the missing capability",
                        TIMEOUT,
                        group -> group.problems().stream()
                                        .anyMatch(problem -> problem.code() == ProblemCode.CONFIGURATION_DRIFT
                                                && problem.message().contains("fd77::251"))
                                && group.problems().stream()
                                        .anyMatch(problem -> problem.code() == ProblemCode.VIRTUAL_IP_UNAVAILABLE
                                                && problem.message().contains("CAP_NET_RAW")));
        CommandOutput promote =
                HactlRunner.capture(cluster(), "promote", GROUP, replica.name(), "--yes", "--reason", "a test");
        assertThat(promote.combined()).contains("is not eligible for promotion", "CAP_NET_RAW");
    }

    private DatabaseServer primary() {
        return cluster().awaitPrimary(TIMEOUT);
    }

    private Path config(DatabaseServer server) {
        return cluster().agents().configFile(server.name()).toAbsolutePath();
    }

    private DatabaseServer awaitSuccessor(DatabaseServer old) {
        return cluster()
                .database(cluster()
                        .api()
                        .await(
                                GROUP,
                                "has a new writable primary",
                                TIMEOUT,
                                group -> !group.primary().equals(old.name())
                                        && group.members().stream()
                                                .anyMatch(member ->
                                                        member.name().equals(group.primary()) && member.healthy()))
                        .primary());
    }

    private void awaitMove(DatabaseServer old) throws Exception {
        DatabaseServer successor = awaitSuccessor(old);
        awaitClientPointsTo(successor);
        awaitOnlyHolder(successor);
        writeThroughEachAddress(successor);
    }

    /** The client sends nothing meanwhile, so only an announcement can change its neighbour table. */
    private void awaitClientPointsTo(DatabaseServer server) throws Exception {
        String mac = mac(server);
        for (String address : VIRTUAL_IPS) {
            Polling.await("the client to learn that " + address + " is on " + server.name(), TIMEOUT)
                    .until(() -> ip(CLIENT, "neigh show " + address), entry -> entry.contains(mac));
        }
    }

    private void awaitOnlyHolder(DatabaseServer server) {
        for (String address : VIRTUAL_IPS) {
            Polling.await("only " + server.name() + " to hold " + address, TIMEOUT)
                    .until(() -> holders(address), List.of(server.name())::equals);
        }
        cluster()
                .api()
                .await(
                        GROUP,
                        "shows the holder",
                        TIMEOUT,
                        group -> group.members().stream()
                                .allMatch(member -> member.virtualIps().held()
                                        == member.name().equals(server.name())));
    }

    /** Also checks that the server has all earlier writes. */
    private void writeThroughEachAddress(DatabaseServer expected) throws Exception {
        DataClient client = cluster().servers().dataClient();
        for (String address : VIRTUAL_IPS) {
            long id = written.size() + 1L;
            String reached = host(CLIENT).call(() -> {
                DataClient.Session session =
                        client.connect(new HostPort(address, expected.address().port()), 60_000, 60_000);
                try {
                    session.write(id);
                    return session.serverHost();
                } finally {
                    session.abort();
                }
            });
            written.add(id);
            assertThat(reached).isEqualTo(expected.address().host());
        }
        assertThat(host(CLIENT).call(() -> client.storedIds(expected, 1))).isEqualTo(written);
    }

    private List<String> holders(String address) throws Exception {
        List<String> names = new ArrayList<>();
        for (DatabaseServer server : cluster().servers().group().servers()) {
            String shown = ip(server.name(), "-o addr show to " + address);
            if (!shown.isBlank()) {
                names.add(server.name());
            }
        }
        return names;
    }

    private String mac(DatabaseServer server) throws Exception {
        return run(server.name(), "cat", "/sys/class/net/eth0/address").out().strip();
    }

    private VirtualNetwork.Node host(String name) {
        return cluster().topology().network().host(name);
    }

    private String ip(String host, String arguments) throws IOException, InterruptedException {
        CommandOutput output = run(host, (ServerBinaries.onPath("ip") + " " + arguments).split(" ", -1));
        assertThat(output.exitCode()).as(output.combined()).isZero();
        return output.out();
    }

    private CommandOutput run(String host, String... command) throws IOException, InterruptedException {
        return CommandOutput.run(
                new ProcessBuilder(Stream.concat(host(host).commandPrefix().stream(), Stream.of(command))
                        .toList()));
    }
}
