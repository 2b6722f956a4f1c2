package org.haarbiter.member.settings;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.logging.LogSettings;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.tls.PlaintextSetting;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * The settings from {@code conf/member/member.yaml}.
 *
 * @param listen the service's listen address
 * @param tls the service's certificate; null for plain HTTP
 * @param hostNames the allowed host names in requests, besides addresses; in lower case
 * @param reads the staleness bounds and the local networks
 * @param access how the service connects to the groups
 * @param groups the groups, by their names in this file; empty if only derived stores are updated
 * @param shards the map from each key to its group and schema
 * @param stores the derived stores
 * @param traffic the callers and their rate limits
 * @param shutdownDelayMillis how long the service accepts requests after SIGTERM, while it reports that it is not ready
 * @param audit the settings of the audit
 * @param migration the legacy database; null if no migration is configured
 * @param log the log level and format
 */
public record MemberSettings(
        HostPort listen,
        @Nullable TlsSettings tls,
        List<String> hostNames,
        ReadSettings reads,
        Access access,
        Map<String, Group> groups,
        ShardMap shards,
        DerivedTargets stores,
        TrafficRules traffic,
        int shutdownDelayMillis,
        Audit audit,
        @Nullable MigrationSettings migration,
        LogSettings log) {
    /**
     * How the service connects to the groups.
     *
     * @param masters the masters' Sentinel listeners, which announce the primaries; empty to find these only by their
     *     names
     * @param masterCredentials the login of those listeners; null if they have none
     * @param clusterPin the {@code haCluster} that authenticates the masters; empty if they have no TLS
     * @param dns the DNS servers for the groups' names; empty for the system resolver
     * @param credentials the account used on all groups
     * @param ca the CA of the servers' certificates; null if servers are not verified
     * @param graceMillis how long a request may wait for a group that is failing over
     * @param connections the maximum number of connections per group; further requests are queued
     */
    public record Access(
            List<HostPort> masters,
            @Nullable Credentials masterCredentials,
            String clusterPin,
            List<HostPort> dns,
            Credentials credentials,
            @Nullable Path ca,
            int graceMillis,
            int connections) {
        public Access {
            masters = List.copyOf(masters);
            dns = List.copyOf(dns);
        }
    }

    /**
     * The derived stores and the stream that feeds them.
     *
     * @param site this service's site; empty if there are no caches
     * @param caches the caches, by site; may be empty
     * @param search null if there are no search clusters
     * @param streams the streams, each of which carries every change; empty if the service updates the derived stores
     *     directly
     */
    public record DerivedTargets(
            String site,
            Map<String, Cache> caches,
            @Nullable Search search,
            List<Stream> streams) {}

    /** The name of the only stream, if there is not one per site. */
    public static final String STREAM = "stream";

    private static final HostPort UNUSED_ADDRESS = new HostPort("unused", 1);
    private static final Pattern RANGE = Pattern.compile("(\\d{1,4})-(\\d{1,4})");
    private static final Pattern SERIES = Pattern.compile("[A-Za-z0-9.-]{0,200}\\{}[A-Za-z0-9.-]{0,200}");
    private static final Pattern PINS = Pattern.compile("[0-9a-f]{40}(,[0-9a-f]{40})*");
    private static final Pattern SCHEMA = Pattern.compile("[A-Za-z0-9_]{1,40}");
    private static final Pattern HOST = Pattern.compile("[A-Za-z0-9]([A-Za-z0-9.-]{0,250}[A-Za-z0-9])?\\.?");

    /** Returns these settings without the stream, so that the service updates the derived stores directly. */
    public MemberSettings withoutStream() {
        return new MemberSettings(
                listen,
                tls,
                hostNames,
                reads,
                access,
                groups,
                shards,
                new DerivedTargets(stores.site(), stores.caches(), stores.search(), List.of()),
                traffic,
                shutdownDelayMillis,
                audit,
                migration,
                log);
    }

    /**
     * A database group managed by the arbiter.
     *
     * @param writes the DNS name and port of its primary
     * @param reads the DNS name and port of its local replicas; null to read only from the primary
     */
    public record Group(HostPort writes, @Nullable HostPort reads) {
        static Group of(String writes, @Nullable String reads, int port) {
            return new Group(new HostPort(writes, port), reads == null ? null : new HostPort(reads, port));
        }
    }

    /**
     * A Redis group managed by the arbiter.
     *
     * @param sentinels the addresses of the masters' Sentinel listeners
     * @param group the group's name in the arbiter
     * @param security for the Redis servers
     * @param sentinelSecurity for the Sentinel listeners
     */
    public record Cache(
            List<HostPort> sentinels, String group, ClientSecurity security, ClientSecurity sentinelSecurity) {}

    /**
     * An Elasticsearch or OpenSearch cluster. It is updated through its nodes, not through a DNS name that changes on
     * failover.
     *
     * @param credentials the login; null for a cluster without security
     * @param ca the CA of the nodes' certificates; null for a cluster without TLS
     */
    public record Cluster(
            List<HostPort> nodes,
            @Nullable Credentials credentials,
            @Nullable Path ca) {}

    /**
     * The settings for searching members by their accounts.
     *
     * @param index the member index in each cluster
     * @param reads the arbiter-managed DNS name of the cluster to query
     * @param shards the number of shards with which the index is created
     * @param shardsPerNode the maximum number of shards and replica shards per node; -1 for no limit
     */
    public record Search(String index, HostPort reads, Map<String, Cluster> clusters, int shards, int shardsPerNode) {}

    /**
     * A RocketMQ topic.
     *
     * @param name the stream's name in the outbox and in metrics: {@code stream}, or {@code stream-SITE}
     */
    public record Stream(String name, List<HostPort> nameServers, String topic, ClientSecurity security) {}

    /**
     * The thresholds above which an audit reports an anomaly, and its speed.
     *
     * @param maxAccounts the maximum number of accounts per member
     * @param maxFormerMembers the maximum number of members that unbind the same account within 30 days
     * @param threads the number of shards that one process audits at a time
     * @param rowsPerSecond the maximum average rate of one process
     */
    public record Audit(int maxAccounts, int maxFormerMembers, int threads, int rowsPerSecond) {}

    /** The display name of a site's cache. */
    public static String cacheName(String site) {
        return "cache-" + site;
    }

    /** The display name of a search cluster. */
    public static String clusterName(String cluster) {
        return "search-" + cluster;
    }

    /** The sinks that must receive each change: the streams, or every derived store if there is no stream. */
    public List<String> sinks() {
        if (!stores.streams().isEmpty()) {
            return stores.streams().stream().map(Stream::name).toList();
        }
        List<String> sinks = new ArrayList<>();
        stores.caches().keySet().forEach(site -> sinks.add(cacheName(site)));
        if (stores.search() != null) {
            stores.search().clusters().keySet().forEach(cluster -> sinks.add(clusterName(cluster)));
        }
        return sinks;
    }

    /**
     * Reads the file.
     *
     * @throws SettingsException with all errors in it
     */
    public static MemberSettings read(Path file) {
        return SettingsReader.file(file).read(MemberSettings::read);
    }

    static MemberSettings read(SettingsSection root) {
        List<Shard> buckets = new ArrayList<>(Collections.nCopies(ShardMap.BUCKETS, new Shard("", "")));
        TreeMap<String, Group> groups = new TreeMap<>();
        root.sectionMap("groups").forEach((name, section) -> {
            String host = section.string("writes", HOST, "the DNS name of the group's primary");
            String reads =
                    section.has("reads") ? section.string("reads", HOST, "a DNS name of the group's replicas") : null;
            groups.put(name, Group.of(host, reads, section.intAt("port", 3306, 1, 65_535)));
            String range = section.string("buckets", RANGE, "FROM-TO, such as 0-2047");
            int schemas = section.intAt("schemas", 1, 1, ShardMap.BUCKETS);
            String prefix = section.string("schema-prefix", "member", SCHEMA, "letters, digits and '_'");
            Matcher bounds = RANGE.matcher(range);
            int from = bounds.matches() ? Integer.parseInt(bounds.group(1)) : 0;
            int to = bounds.matches() ? Integer.parseInt(bounds.group(2)) : 0;
            boolean valid = from <= to && to < ShardMap.BUCKETS && schemas <= to - from + 1;
            section.check(
                    valid,
                    "buckets",
                    range,
                    "must be within 0-" + (ShardMap.BUCKETS - 1) + ", with at least one bucket per schema");
            for (int bucket = from; valid && bucket <= to; bucket++) {
                section.check(
                        buckets.get(bucket).group().isEmpty(),
                        "buckets",
                        range,
                        "must not overlap with another group: " + bucket + " belongs to "
                                + buckets.get(bucket).group());
                int schema = (bucket - from) * schemas / (to - from + 1);
                buckets.set(bucket, new Shard(name, prefix + "_" + schema));
            }
        });
        if (root.has("series")) {
            series(root.section("series"), buckets, groups);
        }
        boolean consumerOnly = groups.isEmpty();
        int missing = buckets.indexOf(new Shard("", ""));
        root.check(
                missing < 0 || consumerOnly,
                "groups",
                "no group has bucket " + missing,
                "each of 0-4095 must be in one group");
        TreeMap<String, Cache> caches = new TreeMap<>();
        root.sectionMap("caches")
                .forEach((site, section) -> caches.put(
                        site,
                        new Cache(
                                section.hostPorts("sentinels", 1, 9),
                                section.groupName("group"),
                                ClientSecurity.read(section, ""),
                                ClientSecurity.read(section, "sentinel-"))));
        String site = caches.isEmpty() ? "" : root.name("site");
        root.check(
                caches.isEmpty() || caches.containsKey(site),
                "site",
                site,
                "must be one of " + String.join(", ", caches.keySet()) + ", which have caches");
        SettingsSection audit = root.section("audit");
        HostPort listen = consumerOnly ? UNUSED_ADDRESS : root.hostPort("listen");
        TlsSettings tls = TlsSettings.read(root.section("tls"));
        TrafficRules traffic = TrafficRules.read(root);
        PlaintextSetting.read(
                root,
                tls != null,
                traffic.byDigest().isEmpty() ? List.of() : List.of(listen),
                "the callers' tokens could be intercepted");
        return new MemberSettings(
                listen,
                tls,
                root.strings("allowed-hosts", 0, 99, HOST, "host names").stream()
                        .map(name -> name.toLowerCase(Locale.ROOT))
                        .toList(),
                ReadSettings.read(root.section("reads")),
                new Access(
                        root.hostPorts("masters", 0, 9),
                        ClientSecurity.readCredentials(root, "sentinel-credentials-file"),
                        root.has("cluster-pin")
                                ? root.string("cluster-pin", PINS, "the haCluster of 'hactl group show', 40 hex digits")
                                : "",
                        root.hostPorts("dns", 0, 9),
                        consumerOnly ? new Credentials("?", "?") : credentials(root),
                        ClientSecurity.readCa(root, "ca-file"),
                        root.intAt("retry-timeout-millis", 2_000, 0, 60_000),
                        root.intAt("connections", 24, 2, 100)),
                Collections.unmodifiableMap(groups),
                new ShardMap(buckets),
                new DerivedTargets(
                        site,
                        Collections.unmodifiableMap(caches),
                        root.has("search") ? search(root.section("search")) : null,
                        streams(root, consumerOnly)),
                traffic,
                root.intAt("shutdown-delay-millis", 0, 0, 30_000),
                new Audit(
                        audit.intAt("max-accounts", 10, 1, 1_000),
                        audit.intAt("max-former-members", 2, 1, 1_000),
                        audit.intAt("threads", 4, 1, 16),
                        audit.intAt("rows-per-second", 20_000, 1, 1_000_000)),
                root.has("migration") ? MigrationSettings.read(root.section("migration")) : null,
                LogSettings.read(root.section("log")));
    }

    /** Reads a series of groups whose names differ only by a number. They share the buckets evenly. */
    private static void series(SettingsSection section, List<Shard> buckets, Map<String, Group> groups) {
        int count = section.intAt("count", 1, ShardMap.BUCKETS);
        String writes = section.string("writes", SERIES, "a DNS name with {} for the group number");
        String reads = section.has("reads")
                ? section.string("reads", SERIES, "a DNS name with {} for the group number")
                : null;
        int port = section.intAt("port", 3306, 1, 65_535);
        int schemas = section.intAt("schemas", 1, 1, ShardMap.BUCKETS);
        String prefix = section.string("schema-prefix", "member", SCHEMA, "letters, digits and '_'");
        boolean valid = groups.isEmpty() && (long) count * schemas <= ShardMap.BUCKETS;
        section.check(
                valid,
                "count",
                count,
                "multiplied by 'schemas' must be at most " + ShardMap.BUCKETS + ", and 'groups' must be absent");
        int digits = Integer.toString(count - 1).length();
        for (int bucket = 0; valid && bucket < ShardMap.BUCKETS; bucket++) {
            int schema = bucket * count * schemas / ShardMap.BUCKETS;
            String number = String.format("%0" + digits + "d", schema / schemas);
            groups.putIfAbsent(
                    number,
                    Group.of(writes.replace("{}", number), reads == null ? null : reads.replace("{}", number), port));
            buckets.set(bucket, new Shard(number, prefix + "_" + schema % schemas));
        }
    }

    private static List<Stream> streams(SettingsSection root, boolean consumerOnly) {
        List<Stream> streams = new ArrayList<>();
        Map<String, SettingsSection> sites = root.sectionMap("streams");
        sites.forEach((site, section) -> streams.add(stream(STREAM + "-" + site, section)));
        // Only the service's outbox guarantees that each stream has every change.
        root.check(
                sites.isEmpty() || !(consumerOnly || root.has(STREAM)),
                "streams",
                String.join(", ", sites.keySet()),
                "requires 'groups' or 'series', and must not be combined with 'stream'");
        if (root.has(STREAM)) {
            streams.add(stream(STREAM, root.section(STREAM)));
        }
        return List.copyOf(streams);
    }

    private static Stream stream(String name, SettingsSection section) {
        return new Stream(
                name,
                section.hostPorts("name-servers", 1, 9),
                section.name("topic", "members"),
                ClientSecurity.read(section, ""));
    }

    private static Search search(SettingsSection section) {
        TreeMap<String, Cluster> clusters = new TreeMap<>();
        section.sectionMap("clusters")
                .forEach((name, cluster) -> clusters.put(
                        name,
                        new Cluster(
                                cluster.hostPorts("nodes", 1, 99),
                                cluster.has("credentials-file") ? credentials(cluster) : null,
                                ClientSecurity.readCa(cluster, "ca-file"))));
        section.check(!clusters.isEmpty(), "clusters", "none", "must list at least one");
        return new Search(
                section.name("index", "members-1"),
                section.hostPort(
                        "reads",
                        clusters.isEmpty()
                                ? UNUSED_ADDRESS
                                : clusters.firstEntry().getValue().nodes().get(0)),
                Collections.unmodifiableMap(clusters),
                section.intAt("shards", 1, 1, 1_024),
                section.has("shards-per-node") ? section.intAt("shards-per-node", 1, 1_024) : -1);
    }

    private static Credentials credentials(SettingsSection section) {
        return Credentials.read(section, "credentials-file", section.path("credentials-file"));
    }
}
