package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.BaseSettings;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.BankApplication;
import org.jspecify.annotations.Nullable;

/**
 * A complete deployment: masters, a group of database servers with their agents, and a DNS server. All are real
 * processes, started as an operator would start them, with their files in the work directory. Not thread-safe.
 */
public final class TestCluster implements AutoCloseable {
    /** The masters' {@code cluster-id}. */
    public static final String CLUSTER_ID = "staging";

    /** The name of the main group. */
    public static final String GROUP = "members";

    /** The zone of the groups' DNS records. */
    public static final String ZONE = "ha.test";

    /** The number of servers in each group that {@link #addGroup} adds. */
    public static final int EXTRA_GROUP_MEMBERS = 3;

    /** A name for JUnit's {@code ResourceLock}: clusters use fixed ports, so parallel test classes must take turns. */
    public static final String PORTS = "ports of TestCluster";

    static final Duration START_TIMEOUT = Duration.ofSeconds(60);

    private final TestClusterSpec spec;
    private final TestTopology topology;
    private final TestDisks disks;
    private final TestDns dns;
    private final TestMasters masters;
    private final TestServers servers;
    private final TestAgents agents;

    // Both are null unless the specification has TLS.
    private final @Nullable TestCertificateAuthority authority;
    private final @Nullable TlsDirectory adminFiles;

    private TestCluster(TestClusterSpec spec, TestTopology topology, DaemonSetup additions) throws IOException {
        if (spec.tls() && !additions.equals(DaemonSetup.NONE)) {
            throw new IllegalArgumentException("A cluster with TLS cannot have another DaemonSetup.");
        }
        this.authority = spec.tls() ? new TestCertificateAuthority(TestCertificateAuthority.YEAR) : null;
        DaemonSetup setup = authority == null ? additions : authority;
        this.adminFiles = authority == null
                ? null
                : authority.writeAdminFiles(spec.workDir().resolve("admin"));
        this.spec = spec;
        this.topology = topology;
        this.disks = new TestDisks(spec);
        this.dns = new TestDns(spec, topology);
        this.masters = new TestMasters(spec, topology, setup);
        this.servers = new TestServers(spec, topology, disks, authority);
        this.agents = new TestAgents(spec, topology, masters, servers, setup);
    }

    /** Starts all processes. Use {@link #awaitPrimary} to wait until the group has been adopted. */
    public static TestCluster open(TestClusterSpec spec) throws IOException, SQLException {
        return open(spec, MysqlServer::new);
    }

    /** As {@link #open(TestClusterSpec)}, with this MariaDB, Elasticsearch or OpenSearch for the main group. */
    public static TestCluster open(TestClusterSpec spec, ServerBinaries.Program program) throws IOException {
        return create(spec, DaemonSetup.NONE, cluster -> {
            cluster.servers.useProgram(program);
            cluster.start(MysqlServer::new, List.of());
        });
    }

    /**
     * As {@link #open(TestClusterSpec)}, with a factory that chooses the version of each MySQL server of the main
     * group.
     */
    public static TestCluster open(TestClusterSpec spec, Function<ServerSpec, SqlServer> mysqlFactory)
            throws IOException, SQLException {
        return open(spec, mysqlFactory, List.of());
    }

    /** The same with additional lines in each server's configuration file. */
    public static TestCluster open(
            TestClusterSpec spec, Function<ServerSpec, SqlServer> mysqlFactory, List<String> serverSettings)
            throws IOException, SQLException {
        return create(spec, DaemonSetup.NONE, cluster -> cluster.start(mysqlFactory, serverSettings));
    }

    /** As {@link #open(TestClusterSpec)}, with additions to each master and agent. */
    public static TestCluster openWith(TestClusterSpec spec, DaemonSetup setup) throws IOException {
        return create(spec, setup, cluster -> cluster.start(MysqlServer::new, List.of()));
    }

    /**
     * Starts only the hosts and the main group's servers, with stock settings, for another HA system to manage. Does
     * not start replication.
     *
     * @param settings additional lines for each server's configuration file
     */
    public static TestCluster openWithoutArbiter(
            TestClusterSpec spec, Function<ServerSpec, SqlServer> mysqlFactory, List<String> settings)
            throws IOException {
        return create(
                spec.withServerSettings(BaseSettings.STOCK).withTls(false),
                DaemonSetup.NONE,
                cluster -> cluster.servers.start(mysqlFactory, number -> settings));
    }

    /**
     * Starts the control of a run with this specification: the same hosts, disks and servers, but with stock settings,
     * and without masters and agents. The first server is the primary, also after a restart, and the write name points
     * to it. With TLS, the SQL replicas verify it. Returns when the replicas are connected. Not for Elasticsearch.
     *
     * @param semiSync whether a SQL commit waits for one replica, up to the server's default timeout of 10 s
     */
    public static TestCluster openControl(TestClusterSpec spec, boolean semiSync) throws IOException {
        return openControl(spec, semiSync, List.of());
    }

    /** The same with additional lines in each server's configuration file. */
    public static TestCluster openControl(TestClusterSpec spec, boolean semiSync, List<String> settings)
            throws IOException {
        return create(spec.withServerSettings(BaseSettings.STOCK), DaemonSetup.NONE, cluster -> {
            cluster.servers.startControl(semiSync, settings);
            cluster.disks.sync();
            cluster.dns
                    .server()
                    .start(cluster.dns.writeName() + " A "
                            + cluster.servers.group().primary().address().host());
            cluster.dns.server().awaitReady(START_TIMEOUT);
        });
    }

    private interface Startup {
        void start(TestCluster cluster) throws IOException;
    }

    private static TestCluster create(TestClusterSpec spec, DaemonSetup setup, Startup startup) throws IOException {
        Files.createDirectories(spec.workDir());
        TestTopology topology = new TestTopology(spec);
        TestCluster cluster = null;
        try {
            cluster = new TestCluster(spec, topology, setup);
            startup.start(cluster);
            return cluster;
        } catch (IOException | RuntimeException e) {
            if (cluster == null) {
                topology.close();
            } else {
                cluster.close();
            }
            throw e;
        }
    }

    private void start(Function<ServerSpec, SqlServer> mysqlFactory, List<String> serverSettings) throws IOException {
        if (spec.layout() == TestClusterSpec.Layout.VIRTUAL_IP) {
            topology.network().enableIpv6();
        }
        if (!spec.embeddedDns()) {
            dns.server().start();
        }
        masters.configure(dns, disks);
        masters.processes().startAll();
        servers.startForArbiter(mysqlFactory, serverSettings);
        if (!spec.embeddedDns()) {
            dns.server().awaitReady(START_TIMEOUT);
        }
        disks.sync();
        agents.start(disks);
    }

    /** The specification from which this cluster was created. */
    public TestClusterSpec spec() {
        return spec;
    }

    /** The CA of all certificates. Throws unless the specification has TLS. */
    TestCertificateAuthority authority() {
        return Objects.requireNonNull(authority, "The cluster has no TLS.");
    }

    /** False for a cluster without masters and agents. */
    public boolean hasArbiter() {
        return !masters.names().isEmpty();
    }

    /** The hosts and sites. */
    public TestTopology topology() {
        return topology;
    }

    /** The hosts' disks. */
    public TestDisks disks() {
        return disks;
    }

    /** The DNS server and the group's DNS names. */
    public TestDns dns() {
        return dns;
    }

    /** The masters. */
    public TestMasters masters() {
        return masters;
    }

    /** The database servers. */
    public TestServers servers() {
        return servers;
    }

    /** The agents. */
    public TestAgents agents() {
        return agents;
    }

    /** The client of the masters' admin API. */
    public ArbiterApi api() {
        return masters.api();
    }

    /** The variables with which {@code hactl} reaches the masters as an admin. */
    Map<String, String> hactlEnvironment() {
        return api().hactlEnvironment(adminFiles);
    }

    /**
     * The main group's URL for {@code ha-client} with the driver {@code mysql} or {@code mariadb}. If the masters have
     * TLS, it has the {@code haCluster} that they recommend.
     */
    public String clientUrl(String driver) {
        String recommended = api().await(
                        GROUP,
                        "has a JDBC URL",
                        START_TIMEOUT,
                        group -> !group.jdbcUrl().isEmpty())
                .jdbcUrl();
        Matcher pin = Pattern.compile("&haCluster=[^&]+").matcher(recommended);
        return BankApplication.clientUrl(driver, GROUP, masters.sentinelAddresses()) + (pin.find() ? pin.group() : "");
    }

    /** A master's process. */
    public ChildProcess master(String name) {
        return masters.processes().get(name);
    }

    /** The process of a server's agent. */
    public ChildProcess agent(String server) {
        return agents.processes().get(server);
    }

    /** A server of the main group. Throws unless its engine is MySQL or MariaDB. */
    public SqlServer server(String name) {
        return TestServers.findByName(servers.sqlGroup().servers(), name);
    }

    /** A server of the main group, of any engine. */
    public DatabaseServer database(String name) {
        return TestServers.findByName(servers.group().servers(), name);
    }

    /**
     * Starts an additional group for the same masters: three servers with their agents. The servers' names begin with
     * the group's.
     *
     * @param number 1 to 99; determines the group's addresses
     */
    public ReplicatedGroup<? extends DatabaseServer> addGroup(String name, int number, TestClusterSpec.Engine engine)
            throws IOException {
        ReplicatedGroup<? extends DatabaseServer> added = prepareGroup(name, number, engine);
        for (DatabaseServer server : added.servers()) {
            agent(server.name()).start();
        }
        return added;
    }

    /** Like {@link #addGroup}, but does not start the agents. */
    public ReplicatedGroup<? extends DatabaseServer> prepareGroup(
            String name, int number, TestClusterSpec.Engine engine) throws IOException {
        ReplicatedGroup<? extends DatabaseServer> added = servers.startUnmanagedGroup(name, number, engine);
        for (int i = 1; i <= EXTRA_GROUP_MEMBERS; i++) {
            agents.configure(name, i, added.servers().get(i - 1), engine);
        }
        return added;
    }

    /**
     * Waits until the primary is writable, all other members replicate from it, and DNS resolves to it. Returns the
     * primary.
     */
    public DatabaseServer awaitPrimary(Duration timeout) {
        return database(api().awaitSteady(GROUP, timeout));
    }

    /** Like {@link #awaitPrimary}, but throws unless the engine is MySQL or MariaDB. */
    public SqlServer awaitSteady(Duration timeout) {
        return server(api().awaitSteady(GROUP, timeout));
    }

    /**
     * Waits until all members are healthy. Like an operator, it restarts a server that has exited and rebuilds one that
     * has diverged; either can be necessary after a kill under load.
     *
     * @param timeout applies to each wait
     */
    public GroupView recover(Duration timeout) throws IOException {
        while (true) {
            GroupView group = api().await(
                            GROUP,
                            "has recovered or needs an operator",
                            timeout,
                            g -> ArbiterApi.isRecovered(g, spec.members())
                                    || g.members().stream().anyMatch(m -> ArbiterApi.needsRebuild(m) || hasExited(m)));
            if (ArbiterApi.isRecovered(group, spec.members())) {
                return group;
            }
            for (MemberView member : group.members()) {
                if (hasExited(member)) {
                    database(member.name()).restart();
                } else if (ArbiterApi.needsRebuild(member)) {
                    rebuild(member.name());
                    api().await(
                                    GROUP,
                                    "has " + member.name() + " back",
                                    timeout,
                                    g -> g.members().stream()
                                            .noneMatch(
                                                    m -> m.name().equals(member.name()) && ArbiterApi.needsRebuild(m)));
                }
            }
        }
    }

    private boolean hasExited(MemberView member) {
        return !database(member.name()).isAlive();
    }

    /** Rebuilds a member with {@code hactl}, and waits for the result. */
    public void rebuild(String member) throws IOException {
        try {
            CommandOutput hactl = HactlRunner.capture(
                    this, "rebuild", GROUP, member, "--yes", "--wait-timeout=300", "--reason", "errant transactions");
            if (hactl.exitCode() != 0) {
                throw new IOException("hactl rebuild of " + member + " failed: " + hactl.combined());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while " + member + " is rebuilt", e);
        }
    }

    /** Requests a switchover, to the best candidate if {@code to} is empty. Does not wait for it. */
    public void switchOver(String to, String reason) throws IOException {
        switchOver(GROUP, to, reason);
    }

    /** Requests a switchover of any group of these masters. Does not wait for it. */
    void switchOver(String group, String to, String reason) throws IOException {
        api().command(new AdminCommand.Switchover(group, to, 0, 0, "bench", reason));
    }

    /** The text of {@code conf/routing/haproxy.cfg} for the main group, which must have three SQL servers. */
    public String haproxySample(HostPort writeFrontend, HostPort readFrontend, int checkPort) throws IOException {
        String text = Files.readString(Checkout.root().resolve("conf/routing/haproxy.cfg"))
                .replace("3308", String.valueOf(checkPort))
                .replace("10.0.1.5:3306", writeFrontend.toString())
                .replace("10.0.1.5:3307", readFrontend.toString());
        int number = 0;
        for (SqlServer server : servers.sqlGroup().servers()) {
            number++;
            String address = "10.0.1.2" + number + ":3306";
            text = text.replace(
                            address + " check port 9201",
                            address + " check port "
                                    + agents.healthAddress(server).port())
                    .replace(address, server.address().toString())
                    .replace("orders-" + number, server.name());
        }
        if (text.contains("10.0.1.")) {
            throw new IllegalStateException("the sample has an address that was not replaced:\n" + text);
        }
        return text;
    }

    /** Gracefully stops the agents, which leaves the servers as they are, and then the masters. */
    public void stopArbiter() throws IOException {
        agents.processes().stopAll();
        masters.processes().stopAll();
    }

    /** Stops every process and removes the hosts, but keeps the files. Fails if a process has logged a password. */
    @Override
    public void close() throws IOException {
        IOException failure = null;
        List<AutoCloseable> closeables = new ArrayList<>(agents.processes().all());
        closeables.addAll(masters.processes().all());
        closeables.addAll(servers.resources());
        closeables.addAll(disks.all());
        closeables.add(dns.server());
        closeables.add(topology::close);
        for (AutoCloseable resource : closeables) {
            try {
                resource.close();
            } catch (Exception e) {
                failure = failure == null ? new IOException("can't close everything", e) : failure;
            }
        }
        if (failure != null) {
            throw failure;
        }
        SecretLeakScanner.assertNoLeaks(spec.workDir());
    }
}
