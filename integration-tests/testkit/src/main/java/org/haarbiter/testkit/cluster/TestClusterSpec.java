package org.haarbiter.testkit.cluster;

import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;
import org.haarbiter.testkit.server.BaseSettings;

/**
 * The specification of a test cluster.
 *
 * @param engine the database engine
 * @param members the number of servers in the group; 2 to 9
 * @param workDir the directory for all files; created if missing
 * @param layout which processes share a host
 * @param masters 1, 3 or 5
 * @param profile the name of the timing profile
 * @param durability the value of the masters' durability setting
 * @param masterSettings additional lines for the masters' configuration, each ending in a newline; may be empty
 * @param nodes the number of nodes in the first Elasticsearch cluster, 1 to 3. The second has one fewer, but at least
 * one
 * @param extraHosts additional hosts, named after the servers of groups that are added later; not used in the
 * one-machine layout
 * @param embeddedDns true if the masters serve the zone; false if they send dynamic updates
 * to BIND
 * @param memberSites the site of each server, one of {@link TestTopology#SITES}; if empty, the first half is in the
 *     north
 * @param productDefaults true to omit the arbiter's settings that make tests faster, such as no failover cooldown
 * @param serverSettings the settings of the main group's servers
 * @param disks true for {@link TestDisks}, which a power loss needs
 * @param tls true for TLS wherever joining and adoption turn it on: between masters and agents, and for the replication
 *     of the main group's SQL servers. A cluster without the arbiter has none
 */
public record TestClusterSpec(
        Engine engine,
        int members,
        Path workDir,
        Layout layout,
        int masters,
        String profile,
        String durability,
        String masterSettings,
        int nodes,
        boolean embeddedDns,
        List<String> extraHosts,
        List<String> memberSites,
        boolean productDefaults,
        BaseSettings serverSettings,
        boolean disks,
        boolean tls) {

    private static final int DEFAULT_NODES = 3;

    /** The length of a lease under {@link #LONG_LEASE_PROFILE}, in ms. */
    public static final int LONG_LEASE_MILLIS = 10_000;

    /**
     * The timing for tests that count switches, fail a specific primary, or allow no failed write. The long lease
     * tolerates an overloaded host, which occasionally stalls all processes for a second, and for longer while several
     * JVMs start.
     */
    public static final String LONG_LEASE_PROFILE = "normal, lease-millis: " + LONG_LEASE_MILLIS;

    /** The engines for which the testkit can run real servers. */
    public enum Engine {
        /** MySQL 8.0.27 or newer. */
        MYSQL,
        /** MariaDB 10.11 or newer. */
        MARIADB,
        /** Redis 7.0 or newer, or Valkey. */
        REDIS,
        /** Elasticsearch 8 or newer: each member is a cluster. */
        ELASTICSEARCH;

        /** True if a group of this engine can be lossless. */
        public boolean mayBeLossless() {
            return this != REDIS;
        }

        /** True for MySQL and MariaDB. */
        public boolean isSql() {
            return this == MYSQL || this == MARIADB;
        }

        /** The engine's name in configuration files and on the command line. */
        public String label() {
            return name().toLowerCase(java.util.Locale.ROOT);
        }
    }

    /**
     * Which processes share a host. All layouts except {@link #ONE_MACHINE} use network namespaces, which require root.
     */
    public enum Layout {
        /** Everything is on this machine. */
        ONE_MACHINE,
        /**
         * Each database server, or each node of a cluster, has a host of its own, with its agent. All other processes
         * share one host.
         */
        SEPARATE_HOSTS,
        /**
         * As {@link #SEPARATE_HOSTS}, with IPv6. The agents hold {@link TestTopology#VIRTUAL_IPS}, and the servers
         * listen on all addresses. Not for Elasticsearch.
         */
        VIRTUAL_IP,
        /**
         * Each database server or cluster node, each master, and the DNS server have a host of their own. The hosts are
         * in three sites. The first half of the servers and the first master are in {@code north}. The other servers
         * and the second master are in {@code south}. The third master and DNS are in {@code west}. North and south
         * have a host for clients.
         */
        SITES
    }

    /**
     * Creates a specification with three nodes in the first Elasticsearch cluster, if any, so that it tolerates the
     * loss of one node.
     */
    public TestClusterSpec(
            Engine engine,
            int members,
            Path workDir,
            Layout layout,
            int masters,
            String profile,
            String durability,
            String masterSettings) {
        this(
                engine,
                members,
                workDir,
                layout,
                masters,
                profile,
                durability,
                masterSettings,
                DEFAULT_NODES,
                false,
                List.of(),
                List.of(),
                false,
                BaseSettings.COMPACT,
                false,
                false);
    }

    /** Creates a specification with the separate-hosts or the one-machine layout. */
    public TestClusterSpec(
            Engine engine,
            int members,
            Path workDir,
            boolean separateHosts,
            int masters,
            String profile,
            String durability,
            String masterSettings) {
        this(
                engine,
                members,
                workDir,
                separateHosts ? Layout.SEPARATE_HOSTS : Layout.ONE_MACHINE,
                masters,
                profile,
                durability,
                masterSettings);
    }

    /**
     * The default specification: a primary, three replicas, three masters and the fast profile. Durability is lossless
     * if the engine supports it, otherwise bounded. Elasticsearch gets two members and the normal profile, because a
     * dozen JVMs on one machine can exceed the fast profile's timeouts. It also gets a longer drain timeout, because a
     * cluster can be slow to block writes just after a node has rejoined.
     */
    public static TestClusterSpec of(Engine engine, Path workDir, boolean separateHosts) {
        return new TestClusterSpec(
                engine,
                engine == Engine.ELASTICSEARCH ? 2 : 4,
                workDir,
                separateHosts,
                3,
                engine == Engine.ELASTICSEARCH ? "normal" : "fast",
                engine.mayBeLossless() ? "lossless" : "bounded",
                engine == Engine.ELASTICSEARCH ? "drain-timeout-millis: 60000\n" : "");
    }

    /**
     * Three masters and one server for each of {@code memberSites}, in the layout {@link Layout#SITES}, with the
     * product's defaults.
     */
    public static TestClusterSpec withProductDefaults(
            Engine engine, List<String> memberSites, Path workDir, String masterSettings) {
        return new TestClusterSpec(
                engine,
                memberSites.size(),
                workDir,
                Layout.SITES,
                3,
                "normal",
                engine.mayBeLossless() ? "lossless" : "bounded",
                masterSettings,
                DEFAULT_NODES,
                false,
                List.of(),
                List.copyOf(memberSites),
                true,
                BaseSettings.ADOPTED,
                false,
                false);
    }

    /** A copy of this specification with the given number of servers; 2 to 9. */
    public TestClusterSpec withMembers(int count) {
        if (count < 2 || count > 9) {
            throw new IllegalArgumentException("members: " + count + " (must be 2 to 9)");
        }
        return with(copy -> copy.members = count);
    }

    /**
     * A copy with one master, for tests of servers and agents. Each further master costs about 10 s of CPU time in a
     * short test.
     */
    public TestClusterSpec withOneMaster() {
        return with(copy -> copy.masters = 1);
    }

    /**
     * A copy with all members in the north, so that every replica acknowledges commits. Call it after
     * {@link #withMembers}.
     */
    public TestClusterSpec inOneSite() {
        return with(copy -> copy.memberSites = Collections.nCopies(members, "north"));
    }

    /** A copy of this specification with the given extra hosts. */
    public TestClusterSpec withExtraHosts(List<String> names) {
        return with(copy -> copy.extraHosts = List.copyOf(names));
    }

    /** A copy of this specification with the given layout. */
    public TestClusterSpec withLayout(Layout newLayout) {
        return with(copy -> copy.layout = newLayout);
    }

    /** A copy of this specification with the given timing profile. */
    public TestClusterSpec withProfile(String name) {
        return with(copy -> copy.profile = name);
    }

    /** A copy of this specification with the given number of nodes in the first Elasticsearch cluster; 1 to 3. */
    public TestClusterSpec withNodes(int count) {
        if (count < 1 || count > DEFAULT_NODES) {
            throw new IllegalArgumentException("nodes: " + count + " (must be 1 to " + DEFAULT_NODES + ")");
        }
        return with(copy -> copy.nodes = count);
    }

    /** A copy of this specification that uses the masters' embedded DNS servers. */
    public TestClusterSpec withEmbeddedDns() {
        return with(copy -> copy.embeddedDns = true);
    }

    /** A copy with these settings for the main group's servers. */
    public TestClusterSpec withServerSettings(BaseSettings base) {
        return with(copy -> copy.serverSettings = base);
    }

    /** A copy with or without {@link TestDisks}. */
    public TestClusterSpec withDisks(boolean enabled) {
        return with(copy -> copy.disks = enabled);
    }

    /** A copy with or without {@link #tls}. */
    public TestClusterSpec withTls(boolean enabled) {
        return with(copy -> copy.tls = enabled);
    }

    private TestClusterSpec with(Consumer<Builder> change) {
        Builder copy = new Builder();
        change.accept(copy);
        return new TestClusterSpec(
                engine,
                copy.members,
                workDir,
                copy.layout,
                copy.masters,
                copy.profile,
                durability,
                masterSettings,
                copy.nodes,
                copy.embeddedDns,
                copy.extraHosts,
                copy.memberSites,
                productDefaults,
                copy.serverSettings,
                copy.disks,
                copy.tls);
    }

    /** The components that a copy may change. */
    private final class Builder {
        int members = members();
        Layout layout = layout();
        int masters = masters();
        String profile = profile();
        int nodes = nodes();
        boolean embeddedDns = embeddedDns();
        List<String> extraHosts = extraHosts();
        List<String> memberSites = memberSites();
        BaseSettings serverSettings = serverSettings();
        boolean disks = disks();
        boolean tls = tls();
    }
}
