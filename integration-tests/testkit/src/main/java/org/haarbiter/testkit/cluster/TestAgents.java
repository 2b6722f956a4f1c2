package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.ElasticsearchNode;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;

/** The {@code ha-agent} processes of a {@link TestCluster}. Each has the name of its server. Not thread-safe. */
public final class TestAgents {
    // An agent listens on each of these ports plus an offset that depends on its member.
    private static final int METRICS_PORT = 17_400;
    private static final int PEER_PORT = 17_500;
    private static final int HEALTH_PORT = 17_800;

    private static final int ELECTABLE_CLUSTERS = 2;

    private final TestClusterSpec spec;
    private final TestTopology topology;
    private final TestMasters masters;
    private final TestServers servers;
    private final DaemonProcesses processes;

    TestAgents(
            TestClusterSpec spec, TestTopology topology, TestMasters masters, TestServers servers, DaemonSetup setup) {
        this.spec = spec;
        this.topology = topology;
        this.masters = masters;
        this.servers = servers;
        this.processes = new DaemonProcesses("ha-agent", spec.workDir(), "agent-", setup);
    }

    DaemonProcesses processes() {
        return processes;
    }

    /** Configures and starts the agents of the main group, whose servers must be running. */
    void start(TestDisks disks) throws IOException {
        for (int i = 1; i <= spec.members(); i++) {
            DatabaseServer server = servers.group().servers().get(i - 1);
            if (server instanceof ElasticsearchCluster cluster) {
                for (ElasticsearchNode node : cluster.nodes()) {
                    configureNode(TestCluster.GROUP, ElasticsearchCluster.WRITE_ALIAS, i, cluster, node);
                }
            } else {
                configure(TestCluster.GROUP, i, server, spec.engine());
                disks.mount(server.name(), processes.directory(server.name()).resolve("state"));
            }
        }
        processes.startAll();
    }

    /** Starts one process for all the agents that are configured in a directory. */
    public ChildProcess startShared(Path directory) throws IOException {
        ChildProcess process = processes.register(
                "shared", topology.clientHost(), processes.launcher(List.of()), directory, directory);
        process.start();
        return process;
    }

    /** The configuration file of a server's agent. */
    public Path configFile(String server) {
        return processes.configFile(server);
    }

    /** Copies an agent's configuration into the directory of a shared agent, and returns the copy. */
    public Path copyConfig(String server, Path directory) throws IOException {
        Path file = configFile(server);
        return Files.writeString(
                Files.createDirectories(directory).resolve(server + ".yaml"),
                Files.readString(file)
                        .replaceAll(
                                "(state-directory|credentials-file): ",
                                "$1: " + file.toAbsolutePath().getParent() + "/"));
    }

    /**
     * Stops an agent gracefully and starts it with another launcher, as an upgrade does. Does not wait for it to be
     * ready.
     */
    public void upgrade(String server, Path launcher) throws IOException {
        processes.restart(
                server, topology.host(server), List.of(launcher.toAbsolutePath().toString()));
    }

    /**
     * Restarts an agent with these environment variables, each as {@code NAME=VALUE}. Does not wait for it to be ready.
     */
    public void restart(String server, List<String> environment) throws IOException {
        processes.restart(server, topology.host(server), processes.launcher(environment));
    }

    /** The address of an agent's health check for load balancers. Not for Elasticsearch. */
    public HostPort healthAddress(DatabaseServer server) {
        return healthAddress(server, servers.number(server));
    }

    /** The same for a member of any group, given its number in that group, from 1. */
    public HostPort healthAddress(DatabaseServer server, int number) {
        return new HostPort(server.address().host(), HEALTH_PORT + number);
    }

    /** The address of an agent's metrics. Not for Elasticsearch. */
    public HostPort metricsAddress(DatabaseServer server) {
        return new HostPort(server.address().host(), METRICS_PORT + servers.number(server));
    }

    /**
     * Writes the configuration of a database server's agent. {@code number} is the member's position in its group,
     * from 1.
     */
    public ChildProcess configure(String groupName, int number, DatabaseServer server, TestClusterSpec.Engine engine)
            throws IOException {
        Path directory = Files.createDirectories(processes.directory(server.name()));
        Path credentials = directory.resolve("credentials.yaml");
        WorkDirectories.writeSecret(
                credentials,
                "user: " + TestAccount.AGENT.user() + "\npassword: " + TestAccount.AGENT.password() + "\n");
        Path replication = directory.resolve("replication.yaml");
        WorkDirectories.writeSecret(
                replication,
                "user: " + TestAccount.REPLICATION.user() + "\npassword: " + TestAccount.REPLICATION.password() + "\n");
        String config = """
                group: %s
                member: %s
                site: %s
                address: "%s"
                agent-address: "%s:%d"
                masters: [%s]
                state-directory: state
                metrics: "%s:%d"
                health: "%s"
                timing: {profile: %s}
                engine: %s
                server:
                  socket: %s
                  credentials-file: credentials.yaml
                  replication-credentials-file: replication.yaml
                  data-directory: %s
                %s""".formatted(
                        groupName,
                        server.name(),
                        topology.siteOfMember(number),
                        server.address(),
                        server.address().host(),
                        PEER_PORT + number,
                        masterAddresses(),
                        server.address().host(),
                        METRICS_PORT + number,
                        healthAddress(server, number),
                        spec.profile(),
                        engine.label(),
                        server.socket().toAbsolutePath(),
                        server.dataDir().toAbsolutePath(),
                        server instanceof SqlServer sql ? sqlLines(sql) : "");
        if (!spec.productDefaults()) {
            // The test clients cache no names.
            config = "client-eviction-millis: 1000\n" + config;
        }
        if (spec.layout() == TestClusterSpec.Layout.VIRTUAL_IP && groupName.equals(TestCluster.GROUP)) {
            config += "virtual-ips: [\"" + String.join("\", \"", TestTopology.VIRTUAL_IPS) + "\"]\n";
        }
        return processes.configure(
                server.name(), topology.host(server.name()), server.address().host(), config);
    }

    /**
     * Writes the configuration of an Elasticsearch node's agent, with additional lines for its {@code server} section.
     */
    public ChildProcess configureNode(
            String groupName,
            String alias,
            int number,
            ElasticsearchCluster cluster,
            ElasticsearchNode node,
            String... serverSettings)
            throws IOException {
        int index = cluster.nodes().indexOf(node);
        String config = """
                group: %s
                member: %s
                site: %s
                address: "%s"
                agent-address: "%s:%d"
                masters: [%s]
                state-directory: state
                metrics: "%s:%d"
                timing: {profile: %s}
                electable: %s
                engine: elasticsearch
                server:
                  aliases: [%s]
                """.formatted(
                        groupName,
                        cluster.name(),
                        topology.siteOfMember(number),
                        node.http(),
                        node.http().host(),
                        PEER_PORT + 10 * number + index,
                        masterAddresses(),
                        node.http().host(),
                        METRICS_PORT + 10 * number + index,
                        spec.profile(),
                        number <= ELECTABLE_CLUSTERS,
                        alias);
        config += String.join("\n", serverSettings).indent(2);
        if (node.hasSecurity()) {
            WorkDirectories.writeSecret(
                    Files.createDirectories(processes.directory(node.name())).resolve("credentials.yaml"),
                    "user: " + TestAccount.AGENT.user() + "\npassword: " + TestAccount.AGENT.password() + "\n");
            config += "  credentials-file: credentials.yaml\n";
        }
        return processes.configure(
                node.name(), topology.host(node.name()), node.http().host(), config);
    }

    private String masterAddresses() {
        return masters.agentListenerAddresses().stream()
                .map(address -> "\"" + address + "\"")
                .collect(Collectors.joining(", "));
    }

    private String sqlLines(SqlServer server) {
        Path ca = servers.tlsFiles(server.name()).ca();
        return (spec.tls() ? "  replication-ca-file: " + ca + "\n" : "  replication-tls: disabled\n")
                + """
                  tools-directory: %s
                  stop-command: %s
                  start-command: %s
                  backup-port: 17600
                """.formatted(server.toolsDir().toAbsolutePath(), server.stopCommand(), server.startCommand());
    }
}
