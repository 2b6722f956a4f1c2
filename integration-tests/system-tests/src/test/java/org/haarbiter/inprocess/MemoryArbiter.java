package org.haarbiter.inprocess;

import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.daemon.AgentNode;
import org.haarbiter.agent.daemon.WatchdogReporter;
import org.haarbiter.agent.engine.memory.MemoryEngine;
import org.haarbiter.agent.engine.memory.MemoryFleet;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.logging.LogSettings;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsDocument;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.systemd.SystemdNotifier;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.dns.memory.MemoryDns;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.daemon.MasterNode;
import org.haarbiter.master.daemon.MasterSettings;
import org.haarbiter.master.raft.RaftStartException;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.jspecify.annotations.Nullable;

/**
 * An arbiter cluster in this JVM, with real masters, agents, Raft and loopback connections. Servers and DNS are in
 * memory.
 */
final class MemoryArbiter implements AutoCloseable {
    /** Agents all use the same port, so each test process needs its own addresses. */
    private static final String NETWORK = "127.9." + Integer.getInteger("fork", 1) + ".";

    static final String GROUP = "orders";

    /** Long timeouts for a busy machine, for tests of behaviour rather than speed. */
    static final Timing RELAXED_TIMING = new Timing(100, 2_000, 10_000, 500, 10, 250, 1_500, 1_000, 10_000, 250);

    private static final long TIMEOUT_MILLIS = 60_000;

    final MemoryFleet fleet = new MemoryFleet();
    final MemoryDns dns = new MemoryDns("test.");
    final Map<String, MemoryServer> servers = new LinkedHashMap<>();
    final List<String> errors = new CopyOnWriteArrayList<>();
    private final Map<String, String> groupsByMember = new TreeMap<>();
    private final Path directory;
    private final Timing timing;
    private final TreeMap<String, MasterAddresses> addresses = new TreeMap<>();
    private final TreeMap<String, MasterNode> masters = new TreeMap<>();
    private final TreeMap<String, AgentNode> agents = new TreeMap<>();
    private final TreeMap<String, CollectorRegistry> registries = new TreeMap<>();

    /** The CA for masters and agents that are started later; null disables TLS. */
    @Nullable
    TestCa ca;

    /** The master that is started with {@code allow-plaintext}; empty for none. */
    String plaintextMaster = "";

    /** The login for the Sentinel ports of masters that start later, which then use TLS; null for neither. */
    @Nullable
    Credentials sentinelTlsLogin;

    /** The initial settings of masters that start later. {@link #dns} replaces their DNS provider. */
    private SettingsDocument initial = SettingsDocument.EMPTY
            .with("adoption", "automatic")
            .with("rebuild.policy", "manual")
            .with("failover-cooldown.initial-millis", "0")
            .with("access.certificates.alice", "admin")
            .with(
                    "dns",
                    "{provider: rfc2136, zone: test, update-server: '127.0.0.1:53', authoritative-servers: ['127.0.0.1:53'],"
                            + " key-file: zone-key.yaml, timeout-millis: 500, verify-interval-millis: 1000}");

    MemoryArbiter(Path directory, Timing timing, int masterCount) throws IOException {
        this.directory = directory;
        this.timing = timing;
        WorkDirectories.writeSecret(
                Files.createDirectories(directory).resolve("zone-key.yaml"), "user: key\npassword: c2VjcmV0\n");
        for (int i = 1; i <= masterCount; i++) {
            addresses.put(
                    "m" + i, new MasterAddresses(freeAddress(), freeAddress(), freeAddress(), "", freeAddress(), null));
        }
    }

    private static HostPort freeAddress() throws IOException {
        return FreeEndpoint.at("127.78.0.1");
    }

    /** Sets an initial setting, as {@code hactl config set} would. Files must be in the arbiter's directory. */
    void setInitially(String key, String value) {
        initial = initial.with(key, value);
    }

    void startMasters() throws IOException, RaftStartException {
        for (String name : addresses.keySet()) {
            startMaster(name);
        }
    }

    void startMaster(String name) throws IOException, RaftStartException {
        startMaster(name, false);
    }

    /** With {@code join}, a master with an empty log waits to be added. */
    void startMaster(String name, boolean join) throws IOException, RaftStartException {
        Path home = Files.createDirectories(directory.resolve(name));
        MasterSettings settings = new MasterSettings(
                "memory",
                name,
                addresses,
                join,
                new MasterSettings.Storage(
                        home.resolve("raft"),
                        home.resolve("audit.jsonl"),
                        256,
                        new MasterSettings.Backups(home.resolve("backups"), 0, 1)),
                timing,
                QuorumLossPolicy.PEER_LEASE,
                new MasterSettings.Security(
                        sentinelTlsLogin,
                        sentinelTlsLogin != null,
                        tls(name, "ip:127.78.0.1,uri:ha-arbiter://memory/master/" + name),
                        name.equals(plaintextMaster)),
                directory,
                initial,
                LogSettings.DEFAULTS);
        CollectorRegistry registry = new CollectorRegistry();
        registries.put(name, registry);
        MasterNode node = new MasterNode(settings, null, dns, registry, SystemdNotifier.none(), (message, cause) -> {
            cause.printStackTrace();
            errors.add(message + ": " + cause);
        });
        masters.put(name, node);
        node.start();
    }

    void stopMaster(String name) {
        MasterNode node = masters.remove(name);
        if (node != null) {
            node.close();
        }
    }

    private @Nullable TlsSettings tls(String alias, String subjectAltNames) throws IOException {
        try {
            return ca == null ? null : ca.issue(alias, "EC", subjectAltNames);
        } catch (IOException e) {
            throw e;
        } catch (Exception e) {
            throw new IOException("no certificate for " + alias, e);
        }
    }

    /** The first server is the source of the others. */
    void startAgents(String... names) throws IOException {
        startAgentsOf(GROUP, names);
    }

    /** Starts another group. Member names must be unique across groups. */
    void startAgentsOf(String group, String... names) throws IOException {
        MemoryServer primary = null;
        for (String name : names) {
            MemoryServer server = fleet.add(new HostPort(host(servers.size() + 1), 3306));
            if (primary == null) {
                primary = server;
            } else {
                server.configureSource(primary.address());
            }
            servers.put(name, server);
            groupsByMember.put(name, group);
            startAgent(name);
        }
    }

    void startAgent(String name) throws IOException {
        HostPort address = server(name).address();
        startAgent(name, address, address.host());
    }

    /** Starts an agent that reports this server address. With TLS, its certificate names {@code certifiedHost}. */
    void startAgent(String name, HostPort address, String certifiedHost) throws IOException {
        MemoryServer server = server(name);
        String group = groupsByMember.getOrDefault(name, GROUP);
        TlsSettings tlsSettings =
                tls("agent-" + name, "ip:" + certifiedHost + ",uri:ha-arbiter://memory/agent/" + group + "/" + name);
        agents.put(
                name,
                new AgentNode(
                        new MemberIdentity(group, name, "here", address, new HostPort(address.host(), 7401), true),
                        new MemoryEngine(fleet, server),
                        timing,
                        0,
                        directory.resolve("agent-" + name),
                        addresses.values().stream().map(MasterAddresses::agents).toList(),
                        tlsSettings == null ? null : TlsContext.load(tlsSettings),
                        WatchdogReporter.none()));
        announceMetrics(name, address.host());
    }

    void announceMetrics(String member, String host) {
        Objects.requireNonNull(agents.get(member)).announceMetrics(new HostPort(host, 9101));
    }

    void stopAgent(String name) {
        AgentNode node = agents.remove(name);
        if (node != null) {
            node.close();
        }
    }

    MemoryServer server(String name) {
        MemoryServer server = servers.get(name);
        if (server == null) {
            throw new IllegalArgumentException("no server " + name);
        }
        return server;
    }

    /** Waits until a master leads; returns its name. */
    String awaitLeader() {
        AtomicReference<String> leader = new AtomicReference<>();
        await("a leader", () -> {
            leader.set(currentLeader());
            return leader.get() != null;
        });
        return leader.get();
    }

    /** The current leader, or null if there is none. */
    @Nullable
    String currentLeader() {
        for (Map.Entry<String, MasterNode> master : masters.entrySet()) {
            if (master.getValue().loop().query(a -> a.isLeader()).join()) {
                return master.getKey();
            }
        }
        return null;
    }

    /** Submits the command, and retries while the group is not steady or there is no leader. */
    void command(AdminCommand command) {
        await("the leader to accept " + command, () -> trySubmit(command));
    }

    private boolean trySubmit(AdminCommand command) {
        return master(awaitLeader())
                        .loop()
                        .submitCommand(command)
                        .join()
                        .outcome()
                        .entry()
                != null;
    }

    /** The group's state on any master. */
    @Nullable
    Group group() {
        for (MasterNode master : masters.values()) {
            Group group = master.loop().group(GROUP);
            if (group != null) {
                return group;
            }
        }
        return null;
    }

    /**
     * With TLS, an agent that starts too slowly for the automatic adoption waits for an admin. Returns true once none
     * does.
     */
    private boolean acceptLateMembers(Group group) {
        List<String> late = agents.keySet().stream()
                .filter(name -> group.name().equals(groupsByMember.get(name))
                        && !group.members().containsKey(name))
                .toList();
        late.forEach(
                name -> trySubmit(new AdminCommand.AcceptMember(group.name(), name, null, "test", "it started late")));
        return late.isEmpty();
    }

    /** Waits until the group is steady with a primary other than these, and DNS shows it; returns the primary. */
    String awaitPrimary(String... excluded) {
        List<String> oldPrimaries = List.of(excluded);
        await("a steady primary other than " + oldPrimaries, () -> {
            Group group = master(awaitLeader()).loop().group(GROUP);
            return group != null
                    && (ca == null || acceptLateMembers(group))
                    && group.phase() instanceof Phase.Steady
                    && !oldPrimaries.contains(group.primary())
                    && dns.addresses("orders-rw")
                            .equals(List.of(group.primaryMember().address().host()));
        });
        Group group = group();
        return group == null ? "" : group.primary();
    }

    MasterAddresses addresses(String master) {
        MasterAddresses found = addresses.get(master);
        if (found == null) {
            throw new IllegalArgumentException("no master " + master);
        }
        return found;
    }

    /** The values of all series of one of the leader's metrics. */
    List<Double> leaderMetric(String name) {
        return Collections.list(
                        Objects.requireNonNull(registries.get(awaitLeader())).filteredMetricFamilySamples(Set.of(name)))
                .stream()
                .flatMap(family -> family.samples.stream())
                .filter(sample -> sample.name.equals(name))
                .map(sample -> sample.value)
                .toList();
    }

    /** The value of a master's problem metric for this code and severity; 0 if there is no such series. */
    double problemCount(String master, ProblemCode code, String severity) {
        return problemCount(master, GROUP, code, severity);
    }

    /** The same for another group, which is empty for the problems of masters, sites and endpoint groups. */
    double problemCount(String master, String group, ProblemCode code, String severity) {
        CollectorRegistry registry = registries.get(master);
        Double count = registry == null
                ? null
                : registry.getSampleValue("ha_problems", new String[] {"group", "code", "severity"}, new String[] {
                    group, code.name(), severity
                });
        return count == null ? 0 : count;
    }

    /** The number of rejections on a master's port since the master last started. */
    double rejectedCount(String master, String port, String reason) {
        CollectorRegistry registry = registries.get(master);
        Double count = registry == null
                ? null
                : registry.getSampleValue(
                        "ha_requests_rejected_total", new String[] {"port", "reason"}, new String[] {port, reason});
        return count == null ? 0 : count;
    }

    MasterNode master(String name) {
        MasterNode node = masters.get(name);
        if (node == null) {
            throw new IllegalArgumentException("no master " + name);
        }
        return node;
    }

    void await(String description, BooleanSupplier condition) {
        if (!Polling.becomesTrue(Duration.ofMillis(TIMEOUT_MILLIS), Duration.ofMillis(2), condition::getAsBoolean)) {
            throw new AssertionError("waited " + TIMEOUT_MILLIS + " ms for " + description + "; group: " + group()
                    + "; errors: " + errors);
        }
    }

    /** The address of a member's server; members are numbered from 1. */
    static String host(int member) {
        return NETWORK + member;
    }

    @Override
    public void close() {
        agents.values().forEach(AgentNode::close);
        masters.values().forEach(MasterNode::close);
    }
}
