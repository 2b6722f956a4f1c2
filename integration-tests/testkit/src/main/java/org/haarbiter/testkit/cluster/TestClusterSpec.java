package org.haarbiter.testkit.cluster;

import java.nio.file.Path;
import java.util.List;

/**
 * The specification of a test cluster.
 *
 * @param engine the kind of servers
 * @param members the number of servers in the group; 2 to 9
 * @param workDir the directory for all files; it is created
 * @param layout which processes share a host
 * @param masters 1, 3 or 5
 * @param profile the timing profile's name
 * @param durability the durability, as the masters' settings name it
 * @param masterSettings further lines of the masters' settings, each with its line end; may be empty
 * @param nodes if members are clusters, the number of nodes in the first cluster, 1 to 3. The second has one fewer, at least one
 * @param extraHosts further hosts, named like the servers of groups that are added later; only in the layouts that have hosts
 * @param embeddedDns true if the masters answer for the zone themselves, and the DNS server copies it from them. Otherwise the DNS server
 *     takes their updates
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
        List<String> extraHosts) {

    private static final int DEFAULT_NODES = 3;

    /** The length of a lease under {@link #LONG_LEASE_PROFILE}, in ms. */
    public static final int LONG_LEASE_MILLIS = 10_000;

    /**
     * The timing for tests that count switches, fail a specific primary, or allow no failed write. A busy machine holds everything up
     * for a second now and then, and for longer where Java starts twice.
     */
    public static final String LONG_LEASE_PROFILE = "normal, lease-millis: " + LONG_LEASE_MILLIS;

    /** The engines there are real servers for. */
    public enum Engine {
        /** MySQL 8.4 or newer. */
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

        /** True if this engine's servers speak SQL. */
        public boolean isSql() {
            return this == MYSQL || this == MARIADB;
        }

        /** The engine's name, as settings and commands write it. */
        public String label() {
            return name().toLowerCase(java.util.Locale.ROOT);
        }
    }

    /** Which processes share a host. All but the first are network namespaces, which need root. */
    public enum Layout {
        /** Everything is on this machine. */
        ONE_MACHINE,
        /** Each database server, or each node of a cluster, has a host of its own, with its agent. All other processes share one host. */
        SEPARATE_HOSTS,
        /**
         * Each database server or cluster node, each master, and the DNS server have a host of their own. The hosts are in three sites. The
         * first half of the servers and the first master are in {@code north}. The other servers and the second master are in {@code south}.
         * The third master and DNS are in {@code west}. North and south have a host for clients.
         */
        SITES
    }

    /** Creates a plan in which the first cluster, if members are clusters, has three nodes, so that one node may be lost. */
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
                List.of());
    }

    /** Creates a plan with each database server on a host of its own, or with everything on this machine. */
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
     * The default plan: a primary and three replicas, three masters, the fast profile; lossless, or bounded if the engine can't be
     * lossless. With clusters there are two members and the normal profile. A dozen Java processes on one machine don't always answer
     * within the fast profile's times. Nor does a cluster whose node has just come back always stop its writes within the usual time for
     * draining.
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

    /** A copy of this plan with another number of servers; 2 to 9. */
    public TestClusterSpec withMembers(int count) {
        if (count < 2 || count > 9) {
            throw new IllegalArgumentException("members: " + count + " (must be 2 to 9)");
        }
        return new TestClusterSpec(
                engine,
                count,
                workDir,
                layout,
                masters,
                profile,
                durability,
                masterSettings,
                nodes,
                embeddedDns,
                extraHosts);
    }

    /** A copy of this plan with further hosts. */
    public TestClusterSpec withExtraHosts(List<String> names) {
        return new TestClusterSpec(
                engine,
                members,
                workDir,
                layout,
                masters,
                profile,
                durability,
                masterSettings,
                nodes,
                embeddedDns,
                List.copyOf(names));
    }

    /** A copy of this plan with another timing profile. */
    public TestClusterSpec withProfile(String name) {
        return new TestClusterSpec(
                engine,
                members,
                workDir,
                layout,
                masters,
                name,
                durability,
                masterSettings,
                nodes,
                embeddedDns,
                extraHosts);
    }

    /** A copy of this plan with another number of nodes in the first cluster; 1 to 3. */
    public TestClusterSpec withNodes(int count) {
        if (count < 1 || count > DEFAULT_NODES) {
            throw new IllegalArgumentException("nodes: " + count + " (must be 1 to " + DEFAULT_NODES + ")");
        }
        return new TestClusterSpec(
                engine,
                members,
                workDir,
                layout,
                masters,
                profile,
                durability,
                masterSettings,
                count,
                embeddedDns,
                extraHosts);
    }

    /** A copy of this plan in which the masters answer for the zone themselves. */
    public TestClusterSpec withEmbeddedDns() {
        return new TestClusterSpec(
                engine,
                members,
                workDir,
                layout,
                masters,
                profile,
                durability,
                masterSettings,
                nodes,
                true,
                extraHosts);
    }
}
