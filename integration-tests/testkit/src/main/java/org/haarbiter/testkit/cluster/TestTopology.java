package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.VirtualNetwork;
import org.jspecify.annotations.Nullable;

/**
 * The hosts, sites and IP addresses of a {@link TestCluster}. In the one-machine layout, every host is the local one.
 */
public final class TestTopology {
    /** The main group's IPv4 and IPv6 address in the layout {@link TestClusterSpec.Layout#VIRTUAL_IP}. */
    public static final List<String> VIRTUAL_IPS = List.of("127.77.0.250", "fd77::250");

    /** The sites in which clients can run. */
    public static final List<String> CLIENT_SITES = List.of("north", "south");

    /** All sites, in the order of their masters. */
    public static final List<String> SITES = List.of("north", "south", "west");

    /** The host from which the test queries the masters. It is never partitioned. */
    public static final String CONTROL = "control";

    /** The host of the DNS server in the multi-site layout. */
    public static final String DNS = "dns";

    private final TestClusterSpec spec;
    private final @Nullable VirtualNetwork network;

    /** Creates the network namespaces, if the layout needs any. */
    TestTopology(TestClusterSpec spec) throws IOException {
        this.spec = spec;
        this.network = spec.layout() == TestClusterSpec.Layout.ONE_MACHINE ? null : VirtualNetwork.open(hostNames());
    }

    private List<String> hostNames() {
        List<String> hosts = new ArrayList<>();
        hosts.add(CONTROL);
        hosts.addAll(spec.extraHosts());
        for (int i = 1; i <= spec.members(); i++) {
            hosts.addAll(serverHosts(i));
        }
        if (spec.layout() == TestClusterSpec.Layout.SITES) {
            for (int i = 1; i <= spec.masters(); i++) {
                hosts.add("m" + i);
            }
            hosts.add(DNS);
            CLIENT_SITES.forEach(site -> hosts.add(clientHostName(site)));
        }
        return hosts;
    }

    private static String clientHostName(String site) {
        return "client-" + site;
    }

    /** The name of a member, given its number from 1. */
    public String memberName(int number) {
        return spec.engine().label() + "-" + number;
    }

    /**
     * The names of a member's servers, which are also those of their hosts: one, or the nodes of an Elasticsearch
     * cluster.
     */
    List<String> serverHosts(int number) {
        String member = memberName(number);
        if (spec.engine() != TestClusterSpec.Engine.ELASTICSEARCH) {
            return List.of(member);
        }
        // Clusters after the second have one node and are never promoted; they serve traffic classes.
        int nodes = number == 1 ? spec.nodes() : number == 2 ? Math.max(1, spec.nodes() - 1) : 1;
        return IntStream.rangeClosed(1, nodes).mapToObj(i -> member + "-" + i).toList();
    }

    Host host(String name) {
        return network == null ? Host.local() : network.host(name);
    }

    /** The IP address of a host, or {@code loopback} in the one-machine layout. */
    String address(String host, String loopback) {
        return network == null ? loopback : network.host(host).address();
    }

    String dnsHostName() {
        return spec.layout() == TestClusterSpec.Layout.SITES ? DNS : CONTROL;
    }

    private String masterHostName(int number) {
        return spec.layout() == TestClusterSpec.Layout.SITES ? "m" + number : CONTROL;
    }

    Host masterHost(int number) {
        return host(masterHostName(number));
    }

    String masterAddress(int number) {
        return address(masterHostName(number), "127.0.0.1");
    }

    static String siteOfMaster(int number) {
        return SITES.get((number - 1) % SITES.size());
    }

    /** The site of a member, given its number from 1. */
    public String siteOfMember(int number) {
        if (!spec.memberSites().isEmpty()) {
            return spec.memberSites().get(number - 1);
        }
        return number <= (spec.members() + 1) / 2 ? "north" : "south";
    }

    /** The hosts of a site, including the clients' or the DNS server's. Only in the multi-site layout. */
    public List<VirtualNetwork.Node> siteHosts(String name) {
        List<VirtualNetwork.Node> hosts = new ArrayList<>();
        for (int i = 1; i <= spec.members(); i++) {
            if (siteOfMember(i).equals(name)) {
                serverHosts(i).forEach(host -> hosts.add(node(host)));
            }
        }
        for (int i = 1; i <= spec.masters(); i++) {
            if (siteOfMaster(i).equals(name)) {
                hosts.add(node("m" + i));
            }
        }
        hosts.add(node(CLIENT_SITES.contains(name) ? clientHostName(name) : DNS));
        return hosts;
    }

    /** The host of a server or master, {@code dns} or {@code client-SITE}. */
    public VirtualNetwork.Node node(String name) {
        return network().host(name);
    }

    /** The network between the hosts. Throws in the one-machine layout. */
    public VirtualNetwork network() {
        VirtualNetwork current = network;
        if (current == null) {
            throw new IllegalStateException("The one-machine layout has no virtual network.");
        }
        return current;
    }

    /** The host on which clients run. It is never partitioned. */
    public Host clientHost() {
        return host(CONTROL);
    }

    /** The IP address of {@link #clientHost()}. */
    public String clientAddress() {
        return address(CONTROL, "127.0.0.1");
    }

    /** The host on which a site's clients run. Only in the multi-site layout. */
    public VirtualNetwork.Node clientHost(String site) {
        return node(clientHostName(site));
    }

    void close() throws IOException {
        if (network != null) {
            network.close();
        }
    }
}
