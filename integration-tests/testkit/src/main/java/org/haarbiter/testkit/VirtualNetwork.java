package org.haarbiter.testkit;

import com.sun.jna.LastErrorException;
import com.sun.jna.Library;
import com.sun.jna.Native;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;

/**
 * A virtual network whose hosts are network namespaces, connected by a bridge in a separate namespace. Hosts get the
 * addresses 127.77.0.1, 127.77.0.2 and so on, in the order given; the machine's own network is not modified. Faults
 * drop packets silently at the bridge, as if a cable were pulled.
 *
 * <p>Use {@link Host#commandPrefix()} to run a process on a host, and {@link Host#threadFactory} or {@link Host#call}
 * to open sockets there from this JVM. Requires root. Thread-safe; changes are serialized.
 */
public final class VirtualNetwork implements AutoCloseable {

    private static final int CLONE_NEWNET = 0x40000000;
    private static final int O_RDONLY = 0;
    private static final AtomicInteger INSTANCES = new AtomicInteger();

    private interface LibC extends Library {
        LibC INSTANCE = Native.load("c", LibC.class);

        int open(String path, int flags) throws LastErrorException;

        int setns(int descriptor, int kind) throws LastErrorException;

        int close(int descriptor) throws LastErrorException;
    }

    /** A host in the virtual network. */
    public static final class Node implements Host {
        private final String name;
        private final String namespace;
        private final String address;
        private final String port;

        private Node(String name, String namespace, String address, String port) {
            this.name = name;
            this.namespace = namespace;
            this.address = address;
            this.port = port;
        }

        /** The host's name. */
        public String name() {
            return name;
        }

        /** The host's address. */
        public String address() {
            return address;
        }

        @Override
        public List<String> commandPrefix() {
            return List.of(ServerBinaries.onPath("ip").toString(), "netns", "exec", namespace);
        }

        @Override
        public ThreadFactory threadFactory(String threadName) {
            return runnable -> {
                Thread thread = new Thread(
                        () -> {
                            enterNamespace();
                            runnable.run();
                        },
                        name + "-" + threadName);
                thread.setDaemon(true);
                return thread;
            };
        }

        @Override
        public <T> T call(Callable<T> callable) throws Exception {
            FutureTask<T> task = new FutureTask<>(() -> {
                enterNamespace();
                return callable.call();
            });
            // Use a new thread: the network namespace is per thread, and the caller's must not change.
            Thread thread = new Thread(task, name + "-call");
            thread.setDaemon(true);
            thread.start();
            try {
                return task.get();
            } catch (ExecutionException e) {
                if (e.getCause() instanceof Exception cause) {
                    throw cause;
                }
                throw e;
            }
        }

        /** Sends a signal, such as {@code STOP}, to every process on this host. */
        public void signalAll(String signal) throws IOException {
            // A process may exit between the listing and the signal.
            Shell.run(
                    List.of(
                            "sh",
                            "-ec",
                            "pids=$(\"$0\" netns pids $1); for pid in $pids; do kill -s $2 $pid || [ ! -e /proc/$pid ]; done",
                            ServerBinaries.onPath("ip").toString(),
                            namespace,
                            signal),
                    "");
        }

        private String lossChain() {
            return "loss-" + port;
        }

        private void enterNamespace() {
            int descriptor = LibC.INSTANCE.open("/var/run/netns/" + namespace, O_RDONLY);
            try {
                LibC.INSTANCE.setns(descriptor, CLONE_NEWNET);
            } finally {
                LibC.INSTANCE.close(descriptor);
            }
        }

        @Override
        public String toString() {
            return name + " (" + address + ")";
        }
    }

    private final String ip = ServerBinaries.onPath("ip").toString();
    private final String nft = ServerBinaries.onPath("nft").toString();
    private final String switchNamespace;
    private final AtomicInteger faultTables = new AtomicInteger();
    private final Map<String, Node> nodes = new LinkedHashMap<>();
    private final Map<Node, DelayedLink> delayed = new LinkedHashMap<>();
    private final List<DelayedLink> siteLinks = new ArrayList<>();
    private final Thread cleaner = new Thread(this::removeQuietly, "virtual-network-cleanup");

    private VirtualNetwork(String switchNamespace) {
        this.switchNamespace = switchNamespace;
    }

    /** The reason why this machine can't create a virtual network; empty if it can. */
    public static Optional<String> unavailableReason() {
        if (!"root".equals(System.getProperty("user.name"))) {
            return Optional.of("network namespaces need root; run as root");
        }
        try {
            open(List.of("probe")).close();
            return Optional.empty();
        } catch (IOException | IllegalStateException e) {
            return Optional.of("network namespaces can't be created here: " + e.getMessage());
        }
    }

    /** Creates and connects the hosts, at most 200. Cleans up on failure. */
    public static VirtualNetwork open(List<String> names) throws IOException {
        if (names.isEmpty() || names.size() > 200) {
            throw new IllegalArgumentException("hosts: " + names.size() + " (must be 1 to 200)");
        }
        String prefix = "ha" + ProcessHandle.current().pid() + "x" + INSTANCES.incrementAndGet();
        VirtualNetwork network = new VirtualNetwork(prefix + "-switch");
        for (int i = 0; i < names.size(); i++) {
            String name = names.get(i);
            network.nodes.put(name, new Node(name, prefix + "-" + (i + 1), "127.77.0." + (i + 1), "port" + (i + 1)));
        }
        try {
            network.build();
        } catch (IOException e) {
            network.removeQuietly();
            throw e;
        }
        Runtime.getRuntime().addShutdownHook(network.cleaner);
        return network;
    }

    private void build() throws IOException {
        StringBuilder script = new StringBuilder("set -e\n");
        appendLine(script, ip, "netns add", switchNamespace);
        appendLine(script, ip, "-n", switchNamespace, "link add bridge type bridge");
        appendLine(script, ip, "-n", switchNamespace, "link set bridge up");
        for (Node node : nodes.values()) {
            appendLine(script, ip, "netns add", node.namespace);
            appendLine(
                    script,
                    ip,
                    "-n",
                    node.namespace,
                    "link add eth0 type veth peer name",
                    node.port,
                    "netns",
                    switchNamespace);
            appendLine(script, ip, "-n", switchNamespace, "link set", node.port, "master bridge up");
            // Set route_localnet and remove the local route, so that 127.77.0.0/24 is routed like an ordinary subnet
            // instead of as loopback.
            String settings = "/proc/sys/net/ipv4/conf/";
            appendLine(
                    script,
                    ip,
                    "netns exec",
                    node.namespace,
                    "sh -c 'echo 1 > " + settings + "all/route_localnet; echo 1 > " + settings
                            + "eth0/route_localnet'");
            appendLine(script, ip, "-n", node.namespace, "link set lo up");
            appendLine(script, ip, "-n", node.namespace, "route del local 127.0.0.0/8 dev lo table local");
            appendLine(script, ip, "-n", node.namespace, "addr add", node.address + "/24", "dev eth0");
            appendLine(script, ip, "-n", node.namespace, "link set eth0 up");
        }
        Shell.run(List.of("sh"), script.toString());
        StringBuilder chains = new StringBuilder();
        StringBuilder jumps = new StringBuilder();
        for (Node node : nodes.values()) {
            appendLine(chains, "chain", node.lossChain(), "{ }");
            appendLine(jumps, "iifname", node.port, "jump", node.lossChain());
            appendLine(jumps, "oifname", node.port, "jump", node.lossChain());
        }
        applyRules("""
                table bridge testkit {
                  set from { type ifname; }
                  set to { type ifname; }
                  set pairs { type ifname . ifname; }
                  %schain forward {
                    type filter hook forward priority 0;
                    iifname @from drop
                    oifname @to drop
                    iifname . oifname @pairs drop
                    %s}
                }
                """.formatted(chains, jumps));
    }

    /** Also gives the hosts the addresses fd77::1/64, fd77::2/64 and so on. */
    public void enableIpv6() throws IOException {
        StringBuilder script = new StringBuilder("set -e\n");
        int number = 0;
        for (Node node : nodes.values()) {
            appendLine(script, ip, "-n", node.namespace, "addr add fd77::" + ++number + "/64 dev eth0 nodad");
        }
        Shell.run(List.of("sh"), script.toString());
    }

    /**
     * Gives hosts other addresses in 127.77.0.0/24, by name, and clears all ARP caches. {@link Node#address} keeps the
     * first one.
     */
    public void renumber(Map<String, String> addresses) throws IOException {
        StringBuilder script = new StringBuilder("set -e\n");
        addresses.forEach((name, address) -> {
            appendLine(script, ip, "-n", host(name).namespace, "-4 addr flush dev eth0");
            appendLine(script, ip, "-n", host(name).namespace, "addr add", address + "/24", "dev eth0");
        });
        nodes.values().forEach(node -> appendLine(script, ip, "-n", node.namespace, "neigh flush dev eth0"));
        Shell.run(List.of("sh"), script.toString());
    }

    private static void appendLine(StringBuilder script, String... tokens) {
        script.append(String.join(" ", tokens)).append('\n');
    }

    private synchronized void applyRules(String rules) throws IOException {
        Shell.run(List.of(ip, "netns", "exec", switchNamespace, nft, "-f", "-"), rules);
    }

    /** Returns the host with the given name. */
    public Node host(String name) {
        Node node = nodes.get(name);
        if (node == null) {
            throw new IllegalArgumentException("no host '" + name + "' (must be one of " + nodes.keySet() + ")");
        }
        return node;
    }

    /** All hosts, in order. */
    public List<Node> hosts() {
        return new ArrayList<>(nodes.values());
    }

    /** Drops all traffic to and from these hosts, at the same moment. */
    public void cutAll(List<Node> hosts) throws IOException {
        hosts.forEach(this::requireNotDelayed);
        String ports = hosts.stream().map(host -> host.port).collect(Collectors.joining(", ", "{ ", " }"));
        applyRules("add element bridge testkit from " + ports + "\nadd element bridge testkit to " + ports + "\n");
    }

    /** Drops all traffic to and from the host. */
    public void cut(Node host) throws IOException {
        cutAll(List.of(host));
    }

    /**
     * Takes the carrier from the host's interface until the result is closed. Only {@code manager} still reaches it,
     * over a link of their own.
     */
    public Closeable unplug(Node host, Node manager) throws IOException {
        StringBuilder script = new StringBuilder("set -e\n");
        appendLine(script, ip, "-n", host.namespace, "link add mgmt type veth peer name mgmt netns", manager.namespace);
        appendLine(script, ip, "-n", host.namespace, "link set mgmt up");
        appendLine(script, ip, "-n", manager.namespace, "link set mgmt up");
        appendLine(script, ip, "-n", host.namespace, "route add", manager.address, "dev mgmt src", host.address);
        appendLine(script, ip, "-n", manager.namespace, "route add", host.address, "dev mgmt src", manager.address);
        appendLine(script, ip, "-n", switchNamespace, "link set", host.port, "down");
        Shell.run(List.of("sh"), script.toString());
        return () -> {
            Shell.run(List.of(ip, "-n", switchNamespace, "link", "set", host.port, "up"), "");
            Shell.run(List.of(ip, "-n", host.namespace, "link", "del", "mgmt"), "");
        };
    }

    /** Drops the host's outbound traffic. Inbound traffic is unaffected. */
    public void cutFrom(Node host) throws IOException {
        requireNotDelayed(host);
        applyRules("add element bridge testkit from { " + host.port + " }\n");
    }

    /** Drops the host's inbound traffic. Outbound traffic is unaffected. */
    public void cutTo(Node host) throws IOException {
        requireNotDelayed(host);
        applyRules("add element bridge testkit to { " + host.port + " }\n");
    }

    /** Drops traffic between the two hosts, in both directions. */
    public void cut(Node first, Node second) throws IOException {
        requireOneBridge();
        requireNotDelayed(first);
        requireNotDelayed(second);
        applyRules("add element bridge testkit pairs { " + first.port + " . " + second.port + ", " + second.port + " . "
                + first.port + " }\n");
    }

    /** Drops traffic between the two sets of hosts, in both directions at the same moment. */
    public void partition(List<Node> side, List<Node> others) throws IOException {
        applyRules(dropRules(side, others) + dropRules(others, side));
    }

    /** Drops traffic from the senders to the receivers. The opposite direction is unaffected. */
    public void partitionOneWay(List<Node> senders, List<Node> receivers) throws IOException {
        applyRules(dropRules(senders, receivers));
    }

    private String dropRules(List<Node> senders, List<Node> receivers) {
        requireOneBridge();
        StringBuilder rules = new StringBuilder();
        for (Node sender : senders) {
            for (Node receiver : receivers) {
                requireNotDelayed(sender);
                requireNotDelayed(receiver);
                if (sender == receiver) {
                    throw new IllegalArgumentException(sender + " is on both sides (must be on one)");
                }
                appendLine(rules, "add element bridge testkit pairs {", sender.port, ".", receiver.port, "}");
            }
        }
        return rules.toString();
    }

    /**
     * Drops a percentage (1 to 100) of the packets from the senders to the receivers until the result is closed. Unlike
     * the other faults, it can overlap with any other and end on its own; {@link #heal} and {@link #healAll} do not end
     * it.
     *
     * @param bothWays true to drop the packets in the opposite direction too
     */
    public Closeable dropUntilClosed(List<Node> senders, List<Node> receivers, boolean bothWays, int percent)
            throws IOException {
        String table = "table bridge fault" + faultTables.incrementAndGet();
        String verdict = percent < 100 ? "numgen random mod 100 < " + percent + " drop" : "drop";
        StringBuilder rules = new StringBuilder(table + " {\nchain forward {\ntype filter hook forward priority 0;\n");
        if (!senders.isEmpty() && !receivers.isEmpty()) {
            appendLine(rules, "iifname", portSet(senders), "oifname", portSet(receivers), verdict);
            if (bothWays) {
                appendLine(rules, "iifname", portSet(receivers), "oifname", portSet(senders), verdict);
            }
        }
        applyRules(rules + "}\n}\n");
        return () -> applyRules("delete " + table + "\n");
    }

    private String portSet(List<Node> hosts) {
        requireOneBridge();
        hosts.forEach(this::requireNotDelayed);
        return hosts.stream().map(host -> host.port).collect(Collectors.joining(", ", "{ ", " }"));
    }

    /** Randomly drops the given percentage (1 to 100) of the packets to and from the host. */
    public void dropPackets(Node host, int percent) throws IOException {
        if (percent < 1 || percent > 100) {
            throw new IllegalArgumentException("percent: " + percent + " (must be 1 to 100)");
        }
        requireNotDelayed(host);
        applyRules("flush chain bridge testkit " + host.lossChain() + "\nadd rule bridge testkit " + host.lossChain()
                + " numgen random mod 100 < " + percent + " drop\n");
    }

    /**
     * Delays all traffic to and from the host by the given time each way, plus or minus {@code jitter}. Can't be
     * combined with a partition or packet loss on the same host.
     */
    public void delay(Node host, Duration delay, Duration jitter) throws IOException {
        synchronized (this) {
            requireOneBridge();
            if (delayed.containsKey(host)) {
                throw new IllegalStateException(host + " is delayed already (heal it first)");
            }
            String near = "near" + host.port;
            String far = "far" + host.port;
            StringBuilder script = new StringBuilder("set -e\n");
            appendLine(script, ip, "-n", switchNamespace, "link add", near, "type veth peer name", far);
            appendLine(script, ip, "-n", switchNamespace, "link set", near, "up");
            appendLine(script, ip, "-n", switchNamespace, "link set", far, "up");
            Shell.run(List.of("sh"), script.toString());
            delayed.put(host, join(host.port, near, delay, jitter));
            script.setLength(0);
            appendLine(script, "set -e");
            appendLine(script, ip, "-n", switchNamespace, "link set", host.port, "nomaster");
            appendLine(script, ip, "-n", switchNamespace, "link set", far, "master bridge");
            Shell.run(List.of("sh"), script.toString());
        }
    }

    /**
     * Delays the traffic between any two of these sites by the given time each way, until the network is closed. Other
     * hosts count as part of the first site. Afterwards hosts can be {@linkplain #cutAll cut off}, but not partitioned
     * from particular others.
     */
    public synchronized void delayBetween(List<List<Node>> sites, Duration delay) throws IOException {
        requireOneBridge();
        sites.forEach(site -> site.forEach(this::requireNotDelayed));
        List<String> bridges = new ArrayList<>(List.of("bridge"));
        StringBuilder links = new StringBuilder("set -e\n");
        StringBuilder moves = new StringBuilder();
        List<String> trunks = new ArrayList<>();
        for (int site = 1; site < sites.size(); site++) {
            bridges.add("bridge" + site);
            appendLine(links, ip, "-n", switchNamespace, "link add", bridges.get(site), "up type bridge");
            for (int other = 0; other < site; other++) {
                trunks.add(addTrunk(links, bridges.get(site), site + "to" + other));
                trunks.add(addTrunk(links, bridges.get(other), other + "to" + site));
            }
            for (Node node : sites.get(site)) {
                appendLine(moves, "link set", node.port, "master", bridges.get(site));
            }
        }
        Shell.run(List.of("sh"), links.toString());
        for (int i = 0; i < trunks.size(); i += 2) {
            siteLinks.add(join(trunks.get(i), trunks.get(i + 1), delay, Duration.ZERO));
        }
        // One process moves all ports, because a site is cut in two until its last host has moved.
        Shell.run(List.of(ip, "-n", switchNamespace, "-batch", "-"), moves.toString());
    }

    /**
     * Adds a port for the link to another site, and returns its far end. Isolated ports forward nothing to each other,
     * which prevents loops.
     */
    private String addTrunk(StringBuilder script, String bridge, String name) {
        appendLine(
                script,
                ip,
                "-n",
                switchNamespace,
                "link add",
                "trunk" + name,
                "master",
                bridge,
                "type veth peer name",
                "line" + name);
        appendLine(script, ip, "-n", switchNamespace, "link set", "trunk" + name, "type bridge_slave isolated on");
        appendLine(script, ip, "-n", switchNamespace, "link set", "trunk" + name, "up");
        appendLine(script, ip, "-n", switchNamespace, "link set", "line" + name, "up");
        return "line" + name;
    }

    /** A rule for a pair of hosts matches only frames that enter and leave by the same bridge. */
    private synchronized void requireOneBridge() {
        if (!siteLinks.isEmpty()) {
            throw new IllegalStateException(
                    "The traffic between the sites is delayed, so hosts can only be cut off entirely.");
        }
    }

    /**
     * Throws if the host is delayed: its frames then enter the bridge through another port, which the nftables rules
     * don't match.
     */
    private synchronized void requireNotDelayed(Node host) {
        if (delayed.containsKey(host)) {
            throw new IllegalStateException(
                    host + " is delayed: it can't be cut or lose packets as well (heal it first)");
        }
    }

    private DelayedLink join(String port, String near, Duration delay, Duration jitter) throws IOException {
        Node switchNode = new Node("switch", switchNamespace, "", "");
        try {
            return switchNode.call(
                    () -> DelayedLink.join(port, near, delay, jitter, switchNode.threadFactory("delays-" + port)));
        } catch (IOException | RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IOException("can't delay " + port, e);
        }
    }

    private synchronized void removeDelay(Node host) throws IOException {
        DelayedLink link = delayed.remove(host);
        if (link != null) {
            StringBuilder script = new StringBuilder("set -e\n");
            appendLine(script, ip, "-n", switchNamespace, "link del", "near" + host.port);
            appendLine(script, ip, "-n", switchNamespace, "link set", host.port, "master bridge");
            Shell.run(List.of("sh"), script.toString());
            link.close();
        }
    }

    /** Removes all partitions, packet loss and delay from the host. */
    public void heal(Node host) throws IOException {
        removeDelay(host);
        StringBuilder rules = new StringBuilder();
        appendLine(rules, "flush chain bridge testkit", host.lossChain());
        // nft fails to delete a missing element, so add each element before deleting it.
        for (String set : List.of("from", "to")) {
            addAndDelete(rules, set, host.port);
        }
        for (Node other : nodes.values()) {
            if (other != host) {
                addAndDelete(rules, "pairs", host.port + " . " + other.port);
                addAndDelete(rules, "pairs", other.port + " . " + host.port);
            }
        }
        applyRules(rules.toString());
    }

    private static void addAndDelete(StringBuilder rules, String set, String element) {
        rules.append("add element bridge testkit ")
                .append(set)
                .append(" { ")
                .append(element)
                .append(" }\n");
        rules.append("delete element bridge testkit ")
                .append(set)
                .append(" { ")
                .append(element)
                .append(" }\n");
    }

    /** Restores all traffic. */
    public void healAll() throws IOException {
        for (Node node : nodes.values()) {
            removeDelay(node);
        }
        StringBuilder rules = new StringBuilder(
                "flush set bridge testkit from\nflush set bridge testkit to\nflush set bridge testkit pairs\n");
        nodes.values().forEach(node -> appendLine(rules, "flush chain bridge testkit", node.lossChain()));
        applyRules(rules.toString());
    }

    /**
     * Deletes the namespaces. Stop all processes on the hosts first, because a running process keeps its namespace
     * alive.
     */
    @Override
    public void close() throws IOException {
        for (Node node : nodes.values()) {
            removeDelay(node);
        }
        siteLinks.forEach(DelayedLink::close);
        removeAll();
        Runtime.getRuntime().removeShutdownHook(cleaner);
    }

    private void removeAll() throws IOException {
        String existing = Shell.run(List.of(ip, "netns", "list"), "");
        List<String> namespaces = new ArrayList<>(List.of(switchNamespace));
        nodes.values().forEach(node -> namespaces.add(node.namespace));
        for (String namespace : namespaces) {
            if (existing.lines().anyMatch(l -> l.equals(namespace) || l.startsWith(namespace + " "))) {
                Shell.run(List.of(ip, "netns", "del", namespace), "");
            }
        }
    }

    /**
     * Deletes the namespaces and prints any error instead of throwing. Used at JVM shutdown and after a failed start.
     */
    private void removeQuietly() {
        try {
            removeAll();
        } catch (IOException e) {
            System.err.println("the test's network namespaces couldn't be removed: " + e.getMessage()
                    + ". 'ip netns list' shows them, 'ip netns del NAME' removes one.");
        }
    }
}
