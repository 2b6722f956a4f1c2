package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.dns.BindServer;
import org.haarbiter.testkit.dns.ZoneKey;
import org.haarbiter.testkit.workload.WriteWorkload;

/** The DNS of a {@link TestCluster}: a BIND server that receives dynamic updates, or the masters' embedded servers. */
public final class TestDns {
    private static final int PORT = 15_353;

    private final TestClusterSpec spec;
    private final TestTopology topology;
    private final ZoneKey key = ZoneKey.random("arbiter");
    private final Path keyFile;
    private final BindServer server;

    /** Writes the configuration, but does not start the server. */
    TestDns(TestClusterSpec spec, TestTopology topology) throws IOException {
        this.spec = spec;
        this.topology = topology;
        this.keyFile = spec.workDir().resolve("zone-key.yaml");
        WorkDirectories.writeSecret(keyFile, "user: " + key.name() + "\npassword: \"" + key.secret() + "\"\n");
        Path directory = spec.workDir().resolve("dns");
        HostPort address = new HostPort(topology.address(topology.dnsHostName(), "127.0.0.1"), PORT);
        Host host = topology.host(topology.dnsHostName());
        this.server = BindServer.primary(directory, address, TestCluster.ZONE, key, host);
    }

    /** The BIND server, which is not started if the masters serve the zone. */
    public BindServer server() {
        return server;
    }

    /** The addresses of the masters' embedded DNS servers, in the order of the masters. */
    public List<HostPort> embeddedServers() {
        return IntStream.rangeClosed(1, spec.masters())
                .mapToObj(i -> new HostPort(topology.masterAddress(i), PORT + 10 + i))
                .toList();
    }

    /** The group's write name, fully qualified. */
    public String writeName() {
        return TestCluster.GROUP + "-rw." + TestCluster.ZONE + ".";
    }

    /** The group's read name, fully qualified. */
    public String readName() {
        return TestCluster.GROUP + "-ro." + TestCluster.ZONE + ".";
    }

    /** The target for a client that knows only the write name. */
    public WriteWorkload.DnsName writeTarget() {
        HostPort nameServer = spec.embeddedDns() ? embeddedServers().get(0) : server.address();
        return new WriteWorkload.DnsName(nameServer, writeName(), TestServers.PORT);
    }

    /** The provider's keys in the {@code dns} section of a master's configuration, not indented. */
    String providerConfig() throws IOException {
        return spec.embeddedDns() ? embeddedConfig() : rfc2136Config();
    }

    private String rfc2136Config() {
        return """
                provider: rfc2136
                update-server: "%s"
                authoritative-servers: ["%s"]
                key-file: %s
                """.formatted(server.address(), server.address(), keyFile.toAbsolutePath());
    }

    /**
     * Clients on the loopback network, which tests and masters use, are in region {@code near} and prefer the south
     * site.
     */
    private String embeddedConfig() throws IOException {
        Path regions = Files.writeString(
                keyFile.resolveSibling("regions"), "127.0.0.0/8 near # this machine\n10.0.0.0/8 far\n");
        return """
                listen: {%s}
                name-servers: {ns1: %s}
                region-sites: {near: [south, north], far: [north, south]}
                server:
                  regions-file: %s
                """.formatted(
                IntStream.rangeClosed(1, spec.masters())
                        .mapToObj(i -> "m" + i + ": [\"" + embeddedServers().get(i - 1) + "\"]")
                        .collect(Collectors.joining(", ")),
                embeddedServers().get(0).host(),
                regions.toAbsolutePath());
    }
}
