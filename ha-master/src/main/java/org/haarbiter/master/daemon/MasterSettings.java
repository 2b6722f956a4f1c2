package org.haarbiter.master.daemon;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.logging.LogSettings;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.PlaintextSetting;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.DnsSettings;
import org.haarbiter.dns.rfc2136.Rfc2136Settings;
import org.haarbiter.dns.zonefile.ZoneFileSettings;
import org.haarbiter.master.admin.AccessRole;
import org.haarbiter.master.admin.Authorizer;
import org.haarbiter.master.admin.ConsoleSettings;
import org.haarbiter.master.admin.TokenFile;
import org.haarbiter.master.core.observed.AdoptionMode;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.FailoverCooldown;
import org.haarbiter.master.core.observed.MassFailureSettings;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.RebuildLimits;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.PromotionPolicy;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.RebuildPolicy;
import org.haarbiter.master.core.state.Survival;
import org.haarbiter.master.dns.EmbeddedDnsSettings;
import org.haarbiter.master.dns.GroupRecordPlanner;
import org.haarbiter.master.hooks.HookSettings;
import org.haarbiter.master.raft.JraftNode;
import org.haarbiter.master.report.ReportSettings;
import org.haarbiter.master.sentinel.SentinelSettings;
import org.jspecify.annotations.Nullable;

/**
 * All settings of a master, from one file.
 *
 * @param clusterId the arbiter cluster's ID; masters and data with another ID are rejected
 * @param name this master's name among {@code masters}
 * @param masters every voter by name, including this master
 * @param join true if this master starts with an empty log and waits to be added to a running quorum
 * @param storage where the master keeps its files
 * @param timing the intervals and timeouts
 * @param decisions the settings of the failover rules, other than timing
 * @param dns the DNS settings; null if the arbiter manages no DNS records
 * @param security the authentication and authorization settings
 * @param hooks the executables that are run before and after switches; null for none
 * @param reports the availability target and the scheduled reports
 * @param console the console's address and links
 * @param log the log level and format
 */
public record MasterSettings(
        String clusterId,
        String name,
        SortedMap<String, MasterAddresses> masters,
        boolean join,
        Storage storage,
        Timing timing,
        DecisionSettings decisions,
        @Nullable Dns dns,
        Security security,
        @Nullable HookSettings hooks,
        ReportSettings reports,
        ConsoleSettings console,
        LogSettings log) {

    /** The default lag limit, in ms: a replica that lags more serves no reads. */
    static final int DEFAULT_READ_MAX_LAG_MILLIS = 10_000;

    /**
     * The longest that a failover may wait for a hook. A program of unknown running time must not block writes for
     * longer.
     */
    private static final int MAX_FAILOVER_WAIT_MILLIS = 1_000;

    private static final Pattern LABEL_WITH_GROUP = Pattern.compile("[A-Za-z0-9_.-]*\\{group\\}[A-Za-z0-9_.-]*");

    public MasterSettings {
        masters = Collections.unmodifiableSortedMap(new TreeMap<>(masters));
    }

    /**
     * Where the master keeps its files.
     *
     * @param dataDirectory the directory of the Raft log and its snapshots
     * @param auditFile the audit log as JSON lines
     * @param snapshotEveryEntries the number of entries between snapshots
     * @param backups the scheduled backups
     */
    public record Storage(Path dataDirectory, Path auditFile, int snapshotEveryEntries, Backups backups) {}

    /**
     * The settings of the scheduled backups.
     *
     * @param directory where this master writes them; created if it is missing
     * @param intervalSeconds the time between two backups; 0 for no backups
     * @param keep the number of backups that are kept, at least 1
     */
    public record Backups(Path directory, int intervalSeconds, int keep) {}

    /**
     * The settings of the failover rules, other than timing.
     *
     * @param policies the default policies for newly adopted groups
     * @param syncReplicaTimeoutMillis how long commits may wait without a sync replica before the arbiter intervenes
     * @param onQuorumLoss what primaries do without masters
     * @param drainTimeoutMillis how long a switchover may keep a primary drained
     * @param adoptionDelayMillis how long an unambiguous topology must be stable before it is adopted
     * @param massFailure the limits that apply when many groups lose their primaries at once
     * @param cooldown how long a group waits after an automatic failover before the next one
     * @param rebuilds the limits on automatic rebuilds
     */
    public record DecisionSettings(
            DefaultPolicies policies,
            int syncReplicaTimeoutMillis,
            QuorumLossPolicy onQuorumLoss,
            int drainTimeoutMillis,
            int adoptionDelayMillis,
            MassFailureSettings massFailure,
            FailoverCooldown cooldown,
            RebuildLimits rebuilds) {}

    /**
     * The authentication and authorization settings.
     *
     * @param sentinelCredentials the credentials required from Redis Sentinel clients; null for none
     * @param sentinelTls true if the Sentinel port uses TLS, which requires {@code sentinelCredentials} and {@code tls}
     * @param tls the TLS settings for agents, Raft and the admin port; null for plaintext
     * @param allowPlaintext true if the operator allows plaintext on other addresses than loopback
     * @param access the access rules of the admin port; null if unset, which the settings file allows only without TLS
     */
    public record Security(
            @Nullable Credentials sentinelCredentials,
            boolean sentinelTls,
            @Nullable TlsSettings tls,
            boolean allowPlaintext,
            @Nullable AccessSettings access) {}

    /**
     * The access rules of the admin port.
     *
     * @param certificates the roles, by a name in the certificate or by {@code OU=UNIT}
     * @param tokensFile the file with the API tokens; null for none
     * @param anonymousMetrics whether metrics are served without authentication
     */
    public record AccessSettings(
            SortedMap<String, AccessRole> certificates,
            @Nullable Path tokensFile,
            boolean anonymousMetrics) {}

    /**
     * The settings of the groups' DNS records.
     *
     * @param writeName template of the name that resolves to the primary; {@code {group}} stands for the group
     * @param readName template of the name that resolves to the healthy replicas
     * @param ttlSeconds the TTL of both names
     * @param readMaxLagMillis the maximum lag of a replica in the read name
     * @param timeoutMillis the timeout of an update or a read-back
     * @param verifyIntervalMillis the interval at which published records are verified again
     * @param provider where the zone is, and how it is updated
     */
    public record Dns(
            String writeName,
            String readName,
            int ttlSeconds,
            int readMaxLagMillis,
            int timeoutMillis,
            int verifyIntervalMillis,
            DnsSettings provider) {

        /** The embedded DNS server's settings; null with an external provider. */
        public @Nullable EmbeddedDnsSettings embedded() {
            return provider instanceof EmbeddedDnsSettings found ? found : null;
        }

        /** The provider as the API shows it. */
        DnsView.Provider providerView() {
            if (provider instanceof Rfc2136Settings rfc2136) {
                return new DnsView.Provider(
                        DnsView.Provider.Kind.RFC2136, rfc2136.updateServer().toString());
            }
            return new DnsView.Provider(
                    embedded() == null ? DnsView.Provider.Kind.ZONE_FILE : DnsView.Provider.Kind.EMBEDDED, "");
        }
    }

    /** The fully qualified name of a group's primary, without the final dot; empty if the arbiter manages no DNS records. */
    List<String> writeNames(String group) {
        if (dns == null) {
            return List.of();
        }
        String name = new GroupRecordPlanner(dns.writeName(), dns.readName(), dns.ttlSeconds()).writeNameOf(group);
        return List.of((name + "." + dns.provider().zone()).replaceFirst("\\.$", ""));
    }

    /** The sites for each client region, nearest first; empty if all clients get the same answers. */
    SortedMap<String, List<String>> sitesByRegion() {
        EmbeddedDnsSettings zone = dns == null ? null : dns.embedded();
        return zone == null ? new TreeMap<>() : zone.sitesByRegion();
    }

    /** This master's own addresses. */
    public MasterAddresses self() {
        MasterAddresses found = masters.get(name);
        if (found == null) {
            throw new IllegalStateException("master " + name + " is not among " + masters.keySet());
        }
        return found;
    }

    /** Returns the name of the master with this Raft address, or the address itself if the settings do not list it. */
    String nameOf(HostPort raft) {
        for (Map.Entry<String, MasterAddresses> master : masters.entrySet()) {
            if (master.getValue().raft().equals(raft)) {
                return master.getKey();
            }
        }
        return raft.toString();
    }

    /** The masters and their sites, for the decision thread. */
    QuorumTopology quorum() {
        TreeMap<String, String> sites = new TreeMap<>();
        masters.forEach((master, addresses) -> sites.put(master, addresses.site()));
        return new QuorumTopology(name, sites);
    }

    /**
     * Reads the file, and the roster if the master has one.
     *
     * @throws SettingsException listing every error
     */
    public static MasterSettings read(Path file) {
        MasterSettings settings = SettingsReader.file(file).read(MasterSettings::from);
        TlsDirectory directory = settings.tlsDirectory();
        return directory == null ? settings : settings.withRoster(directory.roster());
    }

    /** The directory of the built-in CA; null if this master issues no certificates. */
    @Nullable
    TlsDirectory tlsDirectory() {
        return security.tls() == null ? null : security.tls().directory();
    }

    /**
     * These settings with the other masters as the roster lists them. So a master that has lost its log knows that it is
     * not alone, and one that is not a voter waits to be added; neither bootstraps a second arbiter cluster.
     */
    MasterSettings withRoster(Roster roster) {
        TreeMap<String, MasterAddresses> all = new TreeMap<>(masters);
        all.values().removeIf(master -> roster.removed().containsValue(master.agents()));
        all.putAll(roster.masters());
        all.put(name, self());
        boolean waits = join || (roster.version() > 0 && !roster.masters().containsKey(name));
        return new MasterSettings(
                clusterId, name, all, waits, storage, timing, decisions, dns, security, hooks, reports, console, log);
    }

    static MasterSettings from(SettingsSection root) {
        String name = root.name("name");
        TreeMap<String, MasterAddresses> masters = new TreeMap<>();
        List<HostPort> seen = new ArrayList<>();
        for (Map.Entry<String, SettingsSection> master :
                root.sectionMap("masters").entrySet()) {
            SettingsSection section = master.getValue();
            MasterAddresses addresses = new MasterAddresses(
                    section.hostPort("raft"),
                    section.hostPort("agents"),
                    section.hostPort("admin"),
                    section.name("site", ""),
                    section.has("sentinel") ? section.hostPort("sentinel") : null,
                    section.has("join") ? section.hostPort("join") : null);
            for (HostPort endpoint : addresses.all()) {
                section.check(!seen.contains(endpoint), "raft", endpoint, "each address must be unique within masters");
                seen.add(endpoint);
            }
            masters.put(master.getKey(), addresses);
        }
        root.check(
                !masters.isEmpty(), "masters", "none", "must list every master with raft, agents and admin addresses");
        root.check(
                masters.containsKey(name),
                "name",
                name,
                "must be one of masters: " + String.join(", ", masters.keySet()));
        Path dataDirectory = root.path("data-directory");
        root.check(
                masters.size() % 2 == 1 || root.flag("join", false) || JraftNode.isInitialized(dataDirectory),
                "masters",
                masters.size() + " masters",
                "must be 1, 3 or 5 to bootstrap an arbiter cluster; a master that is added to one needs 'join: true'");
        Timing timing = Timing.read(root.section("timing"));
        SettingsSection dns = root.section("dns");
        SettingsSection rebuild = root.section("rebuild");
        SettingsSection tls = root.section("tls");
        SettingsSection access = root.section("access");
        root.check(
                !tls.isPresent() || access.isPresent(),
                "access",
                "missing",
                "must assign roles when 'tls' is set, such as access: {certificates: {alice: admin}}");
        MasterAddresses self = masters.get(name);
        root.check(
                self == null || (self.join() != null) == tls.has("directory"),
                "masters",
                name,
                "must have a 'join' address if and only if tls.directory is set");
        return new MasterSettings(
                root.name("cluster-id"),
                name,
                masters,
                root.flag("join", false),
                new Storage(
                        dataDirectory,
                        root.path("audit-file"),
                        root.intAt("snapshot-every-entries", 1_000, 10, 1_000_000),
                        backups(root.section("backup"), dataDirectory)),
                timing,
                new DecisionSettings(
                        policies(root, timing, rebuild),
                        root.intAt("sync-replica-timeout-millis", 10_000, timing.heartbeatTimeoutMillis(), 86_400_000),
                        root.oneOf("on-quorum-loss", QuorumLossPolicy.PEER_LEASE),
                        root.intAt("drain-timeout-millis", 5_000, 100, 600_000),
                        root.intAt("adoption-delay-millis", 2 * timing.heartbeatTimeoutMillis(), 100, 600_000),
                        massFailure(root.section("mass-failure"), timing),
                        cooldown(root.section("failover-cooldown")),
                        rebuilds(rebuild)),
                dns.isPresent() ? dns(dns) : null,
                new Security(
                        sentinelCredentials(root),
                        sentinelTls(root, tls.isPresent()),
                        TlsSettings.readForArbiter(tls, root.name("cluster-id")),
                        PlaintextSetting.read(
                                root,
                                tls.isPresent(),
                                masters.values().stream()
                                        .flatMap(master -> Stream.of(master.raft(), master.agents(), master.admin()))
                                        .toList(),
                                "every client that reaches a master could control all groups"),
                        access(access, tls.isPresent(), masters.get(name))),
                hooks(root.section("hooks")),
                ReportSettings.read(root.section("reports")),
                ConsoleSettings.read(root.section("console")),
                LogSettings.read(root.section("log")));
    }

    private static Backups backups(SettingsSection section, Path dataDirectory) {
        return new Backups(
                section.has("directory") ? section.path("directory") : Path.of(dataDirectory.normalize() + "-backups"),
                section.intAt("interval-seconds", 3_600, 0, 604_800),
                section.intAt("keep", 48, 1, 10_000));
    }

    private static @Nullable HookSettings hooks(SettingsSection section) {
        if (!section.isPresent()) {
            return null;
        }
        Path before = executable(section, "before");
        Path after = executable(section, "after");
        section.check(
                before != null || after != null, "before", "none", "must name an executable, or 'after' must name one");
        return new HookSettings(
                before,
                after,
                section.intAt("timeout-millis", 10_000, 10, 600_000),
                section.flag("veto", true),
                section.intAt("failover-wait-millis", 0, 0, MAX_FAILOVER_WAIT_MILLIS));
    }

    private static @Nullable Path executable(SettingsSection section, String key) {
        if (!section.has(key)) {
            return null;
        }
        Path file = section.path(key);
        section.check(
                Files.isRegularFile(file) && Files.isExecutable(file),
                key,
                file,
                "must be a file that this user may execute; it is run without a shell and without arguments");
        return file;
    }

    private static @Nullable AccessSettings access(
            SettingsSection section, boolean encrypted, @Nullable MasterAddresses self) {
        if (!section.isPresent()) {
            return null;
        }
        Map<String, String> roleNames = section.has("certificates") ? section.stringMap("certificates") : Map.of();
        String problem = Authorizer.problem(roleNames);
        section.check(problem == null, "certificates", roleNames.keySet(), String.valueOf(problem));
        TreeMap<String, AccessRole> certificates = new TreeMap<>();
        roleNames.forEach((certificate, roleName) -> {
            AccessRole role = Authorizer.parseRole(roleName);
            if (role != null) {
                certificates.put(certificate, role);
            }
        });
        Path tokens = section.has("tokens-file") ? section.path("tokens-file") : null;
        section.check(
                encrypted || certificates.isEmpty(),
                "certificates",
                roleNames.keySet(),
                "must be omitted if the admin port has no TLS (section 'tls'), because clients cannot present certificates");
        section.check(
                encrypted || tokens == null || self == null || self.admin().onLoopback(),
                "tokens-file",
                String.valueOf(tokens),
                "must be omitted if the admin port has no TLS (section 'tls') and is not on loopback, because tokens could be intercepted");
        section.check(
                tokens != null || !certificates.isEmpty(),
                "certificates",
                "none",
                "must list at least one caller unless tokens-file is set; otherwise all access is denied");
        if (tokens != null) {
            try {
                var unused = new TokenFile(tokens, Ticker.SYSTEM);
            } catch (SettingsException e) {
                section.check(false, "tokens-file", tokens, "must have lines of NAME ROLE SHA256: " + e.getMessage());
            }
        }
        return new AccessSettings(certificates, tokens, section.flag("anonymous-metrics", false));
    }

    private static @Nullable Credentials sentinelCredentials(SettingsSection root) {
        String key = "sentinel-credentials-file";
        return root.has(key) ? Credentials.read(root, key, root.path(key)) : null;
    }

    private static boolean sentinelTls(SettingsSection root, boolean hasTls) {
        String key = "sentinel-tls";
        boolean enabled = root.flag(key, false);
        root.check(
                !enabled || hasTls,
                key,
                true,
                "requires a 'tls' section, whose certificate the Sentinel port presents");
        // Without a login, every client would get the limits of a known address, which allow many handshakes.
        root.check(
                !enabled || root.has("sentinel-credentials-file"),
                key,
                true,
                "requires sentinel-credentials-file, because clients authenticate with a password");
        return enabled;
    }

    /** The Sentinel listener's settings; null if this master has none. */
    @Nullable
    SentinelSettings sentinel() {
        TreeMap<String, HostPort> sentinelAddresses = new TreeMap<>();
        masters.forEach((master, addresses) -> {
            if (addresses.sentinel() != null) {
                sentinelAddresses.put(master, addresses.sentinel());
            }
        });
        return sentinelAddresses.containsKey(name)
                ? new SentinelSettings(clusterId, name, sentinelAddresses, security.sentinelCredentials())
                : null;
    }

    private static MassFailureSettings massFailure(SettingsSection section, Timing timing) {
        MassFailureSettings defaults = MassFailureSettings.defaults(timing.heartbeatTimeoutMillis());
        return new MassFailureSettings(
                section.intAt("min-groups", defaults.minGroups(), 1, 1_000_000),
                section.intAt("min-percent", defaults.minPercent(), 1, 100),
                section.intAt(
                        "confirm-timeout-millis",
                        defaults.confirmTimeoutMillis(),
                        timing.heartbeatTimeoutMillis(),
                        3_600_000),
                section.intAt("max-concurrent-failovers", defaults.maxConcurrent(), 1, 1_000_000),
                section.intAt("max-concurrent-failovers-per-site", defaults.maxConcurrentPerSite(), 1, 1_000_000));
    }

    private static FailoverCooldown cooldown(SettingsSection section) {
        int initialMillis = section.intAt("initial-millis", FailoverCooldown.DEFAULTS.initialMillis(), 0, 86_400_000);
        int maxMillis = section.intAt(
                "max-millis", Math.max(initialMillis, FailoverCooldown.DEFAULTS.maxMillis()), 0, 604_800_000);
        section.check(
                maxMillis >= initialMillis,
                "max-millis",
                maxMillis,
                "must be at least initial-millis, " + initialMillis);
        return new FailoverCooldown(
                initialMillis,
                maxMillis,
                section.intAt("reset-after-millis", FailoverCooldown.DEFAULTS.resetAfterMillis(), 1_000, 604_800_000));
    }

    private static RebuildLimits rebuilds(SettingsSection section) {
        RebuildLimits defaults = RebuildLimits.DEFAULTS;
        int slots = section.intAt("max-concurrent", defaults.maxConcurrent(), 1, 10_000);
        int bandwidth = section.intAt("max-mib-per-second", defaults.maxMibPerSecond(), 0, 1_000_000);
        section.check(
                bandwidth == 0 || bandwidth >= slots,
                "max-mib-per-second",
                bandwidth,
                "must be at least " + slots + " (1 for each of max-concurrent), or 0 for no limit");
        // An agent waits 30 s between two rebuilds.
        int initialMillis =
                section.intAt("initial-backoff-millis", defaults.initialBackoffMillis(), 30_000, 86_400_000);
        int maxMillis = section.intAt(
                "max-backoff-millis", Math.max(initialMillis, defaults.maxBackoffMillis()), 30_000, 604_800_000);
        section.check(
                maxMillis >= initialMillis,
                "max-backoff-millis",
                maxMillis,
                "must be at least initial-backoff-millis, " + initialMillis);
        return new RebuildLimits(slots, bandwidth, initialMillis, maxMillis);
    }

    private static DefaultPolicies policies(SettingsSection root, Timing timing, SettingsSection rebuild) {
        boolean namesRebuild = rebuild.has("policy");
        RebuildPolicy rebuildPolicy =
                namesRebuild ? rebuild.oneOf("policy", RebuildPolicy.class) : RebuildPolicy.MANUAL;
        Policy defaults = policy(root, timing, Policy.LOSSLESS);
        SettingsSection redis = root.section("redis");
        long minLagMillis = RuleSettings.minLagLimitMillis(
                timing.leaseMillis(),
                timing.maxClockDriftPerMille(),
                timing.heartbeatTimeoutMillis(),
                timing.replicaWaitMillis());
        Policy fallback = DefaultPolicies.ASYNCHRONOUS.withMaxLagMillis(
                Math.max(minLagMillis, DefaultPolicies.ASYNCHRONOUS.maxLagMillis()));
        Policy asynchronous = policy(redis, timing, fallback);
        String problem = DefaultPolicies.problem(ReplicationProtocol.REDIS, asynchronous.durability());
        redis.check(
                problem == null,
                "durability",
                asynchronous.durability().name().toLowerCase(Locale.ROOT),
                String.valueOf(problem));
        PromotionPolicy promotion = new PromotionPolicy(
                root.oneOf("site-policy", PromotionPolicy.DEFAULT.sitePolicy()),
                root.longAt(
                        "catch-up-timeout-millis",
                        PromotionPolicy.DEFAULT.catchUpTimeoutMillis(),
                        0,
                        PolicyPatch.MAX_CATCH_UP_TIMEOUT_MILLIS),
                PromotionPolicy.DEFAULT.priorities());
        return new DefaultPolicies(
                defaults.withPromotion(promotion)
                        .withRebuild(rebuildPolicy)
                        .withSurvive(root.oneOf("survive", Survival.AUTO)),
                (problem == null ? asynchronous : fallback).withPromotion(promotion),
                policy(root.section("elasticsearch"), timing, Policy.LOSSLESS).withPromotion(promotion),
                root.oneOf("adoption", AdoptionMode.MANUAL),
                namesRebuild);
    }

    private static Policy policy(SettingsSection root, Timing timing, Policy defaults) {
        Durability durability = root.oneOf("durability", defaults.durability());
        int millis = root.intAt(
                "max-lag-millis",
                durability == defaults.durability() ? (int) defaults.maxLagMillis() : 0,
                0,
                86_400_000);
        int transactions = root.intAt("max-lag-transactions", 0, 0, Integer.MAX_VALUE);
        NoSyncReplicaPolicy onNoSyncReplica = root.oneOf("on-no-sync-replica", defaults.onNoSyncReplica());
        String problem = Policy.problem(durability, millis, transactions, Policy.DEFAULT_PRIORITY);
        long minLagMillis = RuleSettings.minLagLimitMillis(
                timing.leaseMillis(),
                timing.maxClockDriftPerMille(),
                timing.heartbeatTimeoutMillis(),
                timing.replicaWaitMillis());
        root.check(
                durability != Durability.BOUNDED || millis == 0 || millis >= minLagMillis,
                "max-lag-millis",
                millis,
                "must be at least " + minLagMillis + " (lease + heartbeat timeout + replica wait), or 0 for no limit");
        root.check(problem == null, "durability", durability.name().toLowerCase(Locale.ROOT), String.valueOf(problem));
        return problem == null
                ? new Policy(durability, millis, transactions, onNoSyncReplica, Policy.DEFAULT_PRIORITY)
                : defaults;
    }

    private static Dns dns(SettingsSection section) {
        return new Dns(
                section.string("write-name", "{group}-rw", LABEL_WITH_GROUP, "a name with {group} in it"),
                section.string("read-name", "{group}-ro", LABEL_WITH_GROUP, "a name with {group} in it"),
                // The default is not 0: resolvers that serve stale answers have been seen to cache such a record
                // forever.
                section.intAt("ttl-seconds", 1, 0, 86_400),
                section.intAt("read-max-lag-millis", DEFAULT_READ_MAX_LAG_MILLIS, 100, 86_400_000),
                section.intAt("timeout-millis", 1_000, 50, 60_000),
                section.intAt("verify-interval-millis", 30_000, 100, 3_600_000),
                provider(section));
    }

    /** How the zone is written. */
    private enum Provider {
        RFC2136,
        ZONE_FILE,
        EMBEDDED
    }

    private static DnsSettings provider(SettingsSection section) {
        String zone = section.string("zone");
        return switch (section.oneOf("provider", Provider.RFC2136)) {
            case RFC2136 -> rfc2136(section, zone);
            case ZONE_FILE -> zoneFile(section, zone);
            case EMBEDDED -> EmbeddedDnsSettings.read(section, zone);
        };
    }

    private static DnsSettings rfc2136(SettingsSection section, String zone) {
        HostPort server = requireIpAddress(section, "update-server", section.hostPort("update-server"));
        List<HostPort> authoritative = section.hostPorts("authoritative-servers", 1, 32);
        String algorithm = section.string("algorithm", Rfc2136Settings.DEFAULT_ALGORITHM);
        Path keyFile = section.path("key-file");
        String keyName = "placeholder";
        String secret = "AA==";
        try {
            Credentials key = Credentials.read(keyFile);
            keyName = key.user();
            secret = key.password();
        } catch (SettingsException e) {
            section.check(
                    false,
                    "key-file",
                    keyFile,
                    "must contain 'user: KEY-NAME' and 'password: SECRET': " + e.getMessage());
        }
        try {
            return new Rfc2136Settings(
                    zone,
                    server,
                    authoritative.isEmpty() ? List.of(server) : authoritative,
                    keyName,
                    algorithm,
                    secret,
                    1);
        } catch (IllegalArgumentException e) {
            section.check(false, "zone", zone, String.valueOf(e.getMessage()));
            return invalidProvider();
        }
    }

    private static DnsSettings zoneFile(SettingsSection section, String zone) {
        Path file = section.path("file");
        ZoneFileSettings.Format format = section.oneOf("format", ZoneFileSettings.Format.class);
        String soa = section.has("soa") ? section.string("soa") : null;
        // No shell and no quoting: use a script for anything more complex.
        String command = section.string("reload-command", "").strip();
        List<String> reload = command.isEmpty() ? List.of() : List.of(command.split("\\s+", -1));
        int timeoutMillis = section.intAt("reload-timeout-millis", 2_000, 10, 60_000);
        List<HostPort> authoritative = section.hostPorts("authoritative-servers", 0, 32);
        try {
            return new ZoneFileSettings(zone, file, format, soa, reload, timeoutMillis, authoritative);
        } catch (IllegalArgumentException e) {
            section.check(false, "zone", zone, String.valueOf(e.getMessage()));
            return invalidProvider();
        }
    }

    /** A placeholder for invalid DNS settings. The error is reported, and the placeholder is never opened. */
    private static DnsSettings invalidProvider() {
        return new DnsSettings() {
            @Override
            public String zone() {
                return "invalid.";
            }

            @Override
            public DnsProvider open() {
                throw new IllegalStateException("these settings are invalid");
            }
        };
    }

    private static HostPort requireIpAddress(SettingsSection section, String key, HostPort endpoint) {
        boolean literal = endpoint.host().matches("[0-9.]+") || endpoint.host().indexOf(':') >= 0;
        section.check(literal, key, endpoint, "must be an address, not a host name");
        return literal ? endpoint : new HostPort("127.0.0.1", endpoint.port());
    }
}
