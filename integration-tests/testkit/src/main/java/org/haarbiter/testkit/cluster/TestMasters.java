package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.net.ssl.SSLSocketFactory;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;

/**
 * The {@code ha-master} processes of a {@link TestCluster}, named {@code m1}, {@code m2} and so on. Not thread-safe.
 */
public final class TestMasters {
    // A master listens on each of these ports plus its number.
    private static final int RAFT_PORT = 17_100;
    private static final int AGENT_PORT = 17_200;
    private static final int ADMIN_PORT = 17_300;
    private static final int SENTINEL_PORT = 17_700;

    private static final Duration POLL_INTERVAL = Duration.ofMillis(5);

    private final TestClusterSpec spec;
    private final TestTopology topology;
    private final DaemonProcesses processes;
    private final ArbiterApi api;

    TestMasters(TestClusterSpec spec, TestTopology topology, DaemonSetup setup) {
        this.spec = spec;
        this.topology = topology;
        this.processes = new DaemonProcesses("ha-master", spec.workDir(), "", setup);
        SSLSocketFactory sockets = setup.adminSockets();
        this.api = new ArbiterApi(
                addresses(ADMIN_PORT),
                topology.clientHost(),
                sockets == null ? null : new ArbiterApi.Login(sockets, null));
    }

    DaemonProcesses processes() {
        return processes;
    }

    ArbiterApi api() {
        return api;
    }

    /** Writes the configuration of the initial masters. */
    void configure(TestDns dns, TestDisks disks) throws IOException {
        StringBuilder masterLines = new StringBuilder("masters:\n");
        for (int i = 1; i <= spec.masters(); i++) {
            masterLines.append(masterLine(i));
        }
        for (int i = 1; i <= spec.masters(); i++) {
            String config = """
                    cluster-id: %s
                    name: m%d
                    %sdata-directory: raft
                    audit-file: audit.jsonl
                    %s%s%s
                    timing: {profile: %s}
                    dns:
                      zone: %s
                    %s""".formatted(
                    TestCluster.CLUSTER_ID,
                    i,
                    masterLines,
                    (spec.masterSettings().contains("adoption:") ? "" : "adoption: automatic\n")
                            // Most tests examine a diverged member before they rebuild it.
                            + (spec.productDefaults() || spec.masterSettings().contains("rebuild:")
                                    ? ""
                                    : "rebuild: {policy: manual}\n")
                            + (spec.tls() ? TestCertificateAuthority.ACCESS_SETTING : "")
                            + spec.masterSettings(),
                    // Most tests inject repeated faults, and a cooldown would delay each failover.
                    spec.productDefaults() || spec.masterSettings().contains("failover-cooldown")
                            ? ""
                            : "failover-cooldown: {initial-millis: 0}\n",
                    durabilityLines(),
                    spec.profile(),
                    TestCluster.ZONE,
                    (dns.providerConfig() + (spec.productDefaults() ? "" : "verify-interval-millis: 5000\n"))
                            .indent(2));
            processes.configure("m" + i, topology.masterHost(i), topology.masterAddress(i), MasterFile.of(config));
            disks.mount("m" + i, processes.directory("m" + i).resolve("raft"));
        }
    }

    private String durabilityLines() {
        String line = "durability: " + spec.durability();
        return spec.engine().isSql() ? line : spec.engine().label() + ":\n  " + line;
    }

    private String masterLine(int number) {
        return "  m%d: {raft: \"%s\", agents: \"%s\", admin: \"%s\", sentinel: \"%s\", site: %s}\n"
                .formatted(
                        number,
                        address(number, RAFT_PORT),
                        address(number, AGENT_PORT),
                        address(number, ADMIN_PORT),
                        address(number, SENTINEL_PORT),
                        TestTopology.siteOfMaster(number));
    }

    /** Configures one more master, which joins the running quorum. It is not started. */
    public ChildProcess newJoiningMaster() throws IOException {
        int number = spec.masters() + 1;
        String name = "m" + number;
        String config = Files.readString(processes.configFile("m1"))
                .replace("name: m1\n", "name: " + name + "\njoin: true\n")
                .replace("data-directory:", masterLine(number) + "data-directory:");
        return processes.configure(name, topology.masterHost(number), topology.masterAddress(number), config);
    }

    /** The masters' names, sorted. */
    public List<String> names() {
        return processes.names();
    }

    /** The address of a master's admin API. */
    public HostPort adminAddress(String name) {
        return address(number(name), ADMIN_PORT);
    }

    /** The Raft address of this master. */
    public HostPort raftAddress(String name) {
        return address(number(name), RAFT_PORT);
    }

    /** The addresses at which agents reach the initial masters. */
    public List<HostPort> agentListenerAddresses() {
        return addresses(AGENT_PORT);
    }

    /** The addresses at which the masters serve Redis Sentinel clients. */
    public List<HostPort> sentinelAddresses() {
        return names().stream()
                .map(name -> address(number(name), SENTINEL_PORT))
                .toList();
    }

    private List<HostPort> addresses(int basePort) {
        return IntStream.rangeClosed(1, spec.masters())
                .mapToObj(number -> address(number, basePort))
                .toList();
    }

    private HostPort address(int number, int basePort) {
        return new HostPort(topology.masterAddress(number), basePort + number);
    }

    private static int number(String name) {
        return Integer.parseInt(name.substring(1));
    }

    /**
     * Stops a master gracefully and starts it with another launcher, as an upgrade does. Does not wait for it to be
     * ready.
     */
    public void upgrade(String name, Path launcher) throws IOException {
        processes.restart(
                name,
                topology.masterHost(number(name)),
                List.of(launcher.toAbsolutePath().toString()));
    }

    /**
     * Restarts a master with these environment variables, each as {@code NAME=VALUE}, and waits until it knows a
     * leader.
     */
    public void restart(String name, List<String> environment) throws IOException {
        processes.restart(name, topology.masterHost(number(name)), processes.launcher(environment));
        if (!Polling.becomesTrue(TestCluster.START_TIMEOUT, Duration.ofMillis(20), () -> {
            StatusView status = api.localStatus(adminAddress(name));
            return status != null && !status.leader().isEmpty();
        })) {
            throw new IllegalStateException(
                    name + " knows no leader " + TestCluster.START_TIMEOUT.toSeconds() + " s after its start");
        }
    }

    /** Waits until a master is the leader, and returns its name. */
    public String awaitLeader(Duration timeout) {
        return Polling.await("a master is the leader", timeout)
                .pollInterval(POLL_INTERVAL)
                .until(this::leader, leader -> !leader.isEmpty());
    }

    /** Empty if there is no leader, or no master responds. */
    private String leader() {
        StatusView status = api.status();
        return status == null ? "" : status.leader();
    }

    /**
     * Makes this master the leader. Retries while the transfer is rejected, for example because that master is still
     * starting.
     */
    public void transferLeadership(String name, Duration timeout) throws IOException {
        AdminCommand transfer =
                new AdminCommand.TransferLeader(address(number(name), RAFT_PORT).toString(), "test", "test setup");
        Polling.await(name + " is the leader", timeout)
                .until(
                        () -> awaitLeader(timeout).equals(name)
                                ? Optional.<CommandResult>empty()
                                : Optional.of(api.tryCommand(transfer)),
                        Optional::isEmpty);
    }

    /** Waits until a master's audit log contains all these texts. A follower writes them shortly after the leader. */
    public void awaitAudited(String name, Duration timeout, String... texts) throws IOException {
        Path file = processes.directory(name).resolve("audit.jsonl");
        Polling.await(file + " contains all of " + List.of(texts), timeout)
                .until(() -> Stream.of(texts).allMatch(Files.readString(file)::contains));
    }
}
