package org.haarbiter.master.daemon;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.goal.StampAuthenticator;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.dns.DnsSettings;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.haarbiter.dns.rfc2136.Rfc2136Settings;
import org.haarbiter.master.admin.AccessRole;
import org.haarbiter.master.admin.Authorizer;
import org.haarbiter.master.admin.ConsoleSettings;
import org.haarbiter.master.core.observed.AdoptionMode;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.FailoverCooldown;
import org.haarbiter.master.core.observed.MassFailureSettings;
import org.haarbiter.master.core.observed.RebuildLimits;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.core.state.policy.PromotionPolicy;
import org.haarbiter.master.core.state.policy.RebuildPolicy;
import org.haarbiter.master.core.state.policy.Survival;
import org.haarbiter.master.dns.EmbeddedDnsSettings;
import org.haarbiter.master.dns.GroupRecordPlanner;
import org.haarbiter.master.hooks.HookSettings;
import org.haarbiter.master.report.ReportSettings;
import org.jspecify.annotations.Nullable;

/**
 * The settings in the Raft log, as one master reads them. They differ between masters only in the contents of the files
 * that they name.
 *
 * @param decisions the settings of the failover rules, other than timing
 * @param dns the DNS settings; null if the arbiter manages no DNS records
 * @param access the access rules of the admin port, which apply only with TLS
 * @param hooks the executables that are run before and after switches
 * @param reports the availability target and the scheduled reports
 * @param console the console's address and links
 */
public record SharedSettings(
        Decisions decisions,
        @Nullable Dns dns,
        Access access,
        HookSettings hooks,
        ReportSettings reports,
        ConsoleSettings console) {

    /** The top-level keys. */
    public static final Set<String> KEYS = Set.of(
            "access",
            "adoption",
            "adoption-delay-millis",
            "catch-up-timeout-millis",
            "console",
            "dns",
            "drain-timeout-millis",
            "durability",
            "elasticsearch",
            "failover-cooldown",
            "hooks",
            "mass-failure",
            "max-lag-millis",
            "max-lag-transactions",
            "on-no-sync-replica",
            "rebuild",
            "redis",
            "reports",
            "site-policy",
            "survive",
            "switchover-grace-millis",
            "sync-replica-timeout-millis");

    /** The default lag limit, in ms: a replica that lags more serves no reads. */
    private static final int DEFAULT_READ_MAX_LAG_MILLIS = 10_000;

    /**
     * The longest that a failover may wait for a hook. A program of unknown running time must not block writes for
     * longer.
     */
    private static final int MAX_FAILOVER_WAIT_MILLIS = 1_000;

    /** Enough for interactive transactions. New ones wait meanwhile, so a batch job must not hold them for longer. */
    private static final int DEFAULT_SWITCHOVER_GRACE_MILLIS = 1_000;

    private static final Pattern LABEL_WITH_GROUP =
            Pattern.compile("(?!\\.|.*\\.\\.|.*\\.$)[A-Za-z0-9_.-]*\\{group\\}[A-Za-z0-9_.-]*");

    private static final Pattern ZONE = Pattern.compile("[A-Za-z0-9_.-]+");

    /**
     * The settings of the failover rules, other than timing.
     *
     * @param policies the default policies for newly adopted groups
     * @param waits the timeouts and delays of individual steps
     * @param massFailure the limits that apply when many groups lose their primaries at once
     * @param cooldown how long a group waits after an automatic failover before the next one
     * @param rebuilds the limits on automatic rebuilds
     * @param switchoverGraceMillis how long a switchover waits for the open transactions of {@code ha-client}
     */
    record Decisions(
            DefaultPolicies policies,
            RuleSettings.Waits waits,
            MassFailureSettings massFailure,
            FailoverCooldown cooldown,
            RebuildLimits rebuilds,
            int switchoverGraceMillis) {}

    /**
     * The access rules of the admin port, other than the users.
     *
     * @param certificates the roles, by a name in the certificate or by {@code OU=UNIT}
     * @param anonymousMetrics whether metrics are served without authentication
     */
    record Access(SortedMap<String, AccessRole> certificates, boolean anonymousMetrics) {}

    /**
     * The settings of the groups' DNS records.
     *
     * @param zone the zone's name, in lower case with a trailing dot
     * @param planner has the groups' names and their TTL
     * @param readMaxLagMillis the maximum lag of a replica in the read name
     * @param timeoutMillis the timeout of an update or a read-back
     * @param verifyIntervalMillis the interval at which published records are verified again
     * @param provider where the zone is, and how it is updated; null if this master cannot use these settings
     */
    record Dns(
            String zone,
            GroupRecordPlanner planner,
            int readMaxLagMillis,
            int timeoutMillis,
            int verifyIntervalMillis,
            @Nullable DnsSettings provider) {

        /** The embedded DNS server's settings; null with an external provider. */
        @Nullable
        EmbeddedDnsSettings embedded() {
            return provider instanceof EmbeddedDnsSettings found ? found : null;
        }

        /** The sites for each client region, nearest first; empty if all clients get the same answers. */
        SortedMap<String, List<String>> sitesByRegion() {
            return provider instanceof EmbeddedDnsSettings found ? found.sitesByRegion() : new TreeMap<>();
        }

        Dns withoutProvider() {
            return new Dns(zone, planner, readMaxLagMillis, timeoutMillis, verifyIntervalMillis, null);
        }

        /** The provider as the API shows it. */
        DnsView.Provider providerView() {
            if (provider instanceof Rfc2136Settings rfc2136) {
                return new DnsView.Provider(
                        DnsView.Provider.Kind.RFC2136, rfc2136.updateServer().toString());
            }
            return provider == null ? DnsView.Provider.NONE : new DnsView.Provider(DnsView.Provider.Kind.EMBEDDED, "");
        }
    }

    /** The fully qualified name of a primary, with {@code {group}} and without the final dot; empty without DNS. */
    String writeName() {
        return dns == null ? "" : (dns.planner().writeName() + "." + dns.zone()).replaceFirst("\\.$", "");
    }

    /** The sites for each client region; see {@link Dns#sitesByRegion}. */
    SortedMap<String, List<String>> sitesByRegion() {
        return dns == null ? new TreeMap<>() : dns.sitesByRegion();
    }

    SharedSettings withDns(@Nullable Dns other) {
        return new SharedSettings(decisions, other, access, hooks, reports, console);
    }

    SharedSettings withAccess(Access other) {
        return new SharedSettings(decisions, dns, other, hooks, reports, console);
    }

    RuleSettings rules(MasterSettings local, StampAuthenticator stamps) {
        Timing timing = local.timing();
        return new RuleSettings(
                timing.heartbeatTimeoutMillis(),
                timing.leaseMillis(),
                timing.maxClockDriftPerMille(),
                timing.replicaWaitMillis(),
                decisions.waits(),
                decisions.policies(),
                local.onQuorumLoss(),
                decisions.massFailure(),
                decisions.cooldown(),
                dns == null ? DEFAULT_READ_MAX_LAG_MILLIS : dns.readMaxLagMillis(),
                hooks.toTimeouts(),
                decisions.rebuilds(),
                stamps);
    }

    /** Reads the settings and the files that they name, and records every error in the section. */
    static SharedSettings read(SettingsSection root, MasterSettings local) {
        root.confineFilesTo(local.filesDirectory());
        for (String key : List.of("timing", "on-quorum-loss")) {
            root.reject(
                    key,
                    "is not a shared setting, because leases depend on it (change it in every master's file, and restart them)");
        }
        Timing timing = local.timing();
        SettingsSection dns = root.section("dns");
        SettingsSection rebuild = root.section("rebuild");
        int drainMillis = root.intAt("drain-timeout-millis", 5_000, 100, 600_000);
        return new SharedSettings(
                new Decisions(
                        policies(root, timing, rebuild),
                        new RuleSettings.Waits(
                                drainMillis,
                                root.intAt("adoption-delay-millis", 2 * timing.heartbeatTimeoutMillis(), 100, 600_000),
                                root.intAt(
                                        "sync-replica-timeout-millis",
                                        10_000,
                                        timing.heartbeatTimeoutMillis(),
                                        86_400_000),
                                timing.heartbeatIntervalMillis()),
                        massFailure(root.section("mass-failure"), timing),
                        cooldown(root.section("failover-cooldown")),
                        rebuilds(rebuild),
                        switchoverGraceMillis(root, timing, drainMillis)),
                dns.isPresent() ? dns(dns, local) : null,
                access(root.section("access"), local),
                hooks(root.section("hooks")),
                ReportSettings.read(root.section("reports")),
                ConsoleSettings.read(root.section("console")));
    }

    /** The wait is part of the drain, during which the primary's lease is not renewed. */
    private static int switchoverGraceMillis(SettingsSection root, Timing timing, int drainMillis) {
        String key = "switchover-grace-millis";
        int leaseLimit = maxGraceMillis(timing.leaseMillis(), timing);
        int max = Math.min(leaseLimit, drainMillis / 2);
        int millis = root.intAt(key, Math.min(DEFAULT_SWITCHOVER_GRACE_MILLIS, max), 0, 300_000);
        root.check(
                millis <= max,
                key,
                millis,
                "must be at most " + max
                        + (max == leaseLimit
                                ? " (which the lease of " + timing.leaseMillis() + " ms allows)"
                                : " (half of drain-timeout-millis)"));
        return millis;
    }

    /**
     * The longest wait for open transactions during which a primary with this lease stays writable. Later its agent
     * asks its peers for a lease, learns of the switchover's epoch, and fences the server. The last renewal may be one
     * interval old, and a fifth of an interval allows for delays. Every lease covers one interval.
     */
    static int maxGraceMillis(long leaseMillis, Timing timing) {
        int interval = timing.heartbeatIntervalMillis();
        return (int) Math.max(interval, Leases.peerRequestAge(leaseMillis) - interval - interval / 5);
    }

    private static HookSettings hooks(SettingsSection section) {
        return new HookSettings(
                executable(section, "before"),
                executable(section, "after"),
                section.intAt("timeout-millis", HookSettings.NONE.timeoutMillis(), 10, 600_000),
                section.flag("veto", HookSettings.NONE.veto()),
                section.intAt(
                        "failover-wait-millis", HookSettings.NONE.failoverWaitMillis(), 0, MAX_FAILOVER_WAIT_MILLIS));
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
                "must be a file that the master's user may execute; it is run without a shell and without arguments");
        return file;
    }

    private static Access access(SettingsSection section, MasterSettings local) {
        Map<String, String> roleNames = section.stringMap("certificates");
        String problem = Authorizer.problem(roleNames);
        section.check(problem == null, "certificates", roleNames.keySet(), String.valueOf(problem));
        TreeMap<String, AccessRole> certificates = new TreeMap<>();
        roleNames.forEach((certificate, roleName) -> {
            AccessRole role = Authorizer.parseRole(roleName);
            if (role != null) {
                certificates.put(certificate, role);
            }
        });
        // Tokens can be lost, but the owner of the CA can always issue this certificate. The built-in CA has its own
        // admins.
        section.check(
                local.security().tls() == null
                        || local.tlsDirectory() != null
                        || certificates.containsValue(AccessRole.ADMIN),
                "certificates",
                "no admin",
                "must give a certificate the role admin when 'tls' is set, such as {alice: admin}");
        return new Access(certificates, section.flag("anonymous-metrics", false));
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
        return new FailoverCooldown(initialMillis, maxMillis, FailoverCooldown.DEFAULTS.resetAfterMillis());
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
        return new RebuildLimits(slots, bandwidth, defaults.initialBackoffMillis(), defaults.maxBackoffMillis());
    }

    private static DefaultPolicies policies(SettingsSection root, Timing timing, SettingsSection rebuild) {
        boolean namesRebuild = rebuild.has("policy");
        RebuildPolicy rebuildPolicy =
                namesRebuild ? rebuild.oneOf("policy", RebuildPolicy.class) : RebuildPolicy.MANUAL;
        Policy defaults = policy(root, timing, Policy.LOSSLESS, "max-lag-transactions");
        SettingsSection redis = root.section("redis");
        long minLagMillis = RuleSettings.minLagLimitMillis(
                timing.leaseMillis(),
                timing.maxClockDriftPerMille(),
                timing.heartbeatTimeoutMillis(),
                timing.replicaWaitMillis());
        Policy fallback = DefaultPolicies.ASYNCHRONOUS.withMaxLagMillis(
                Math.max(minLagMillis, DefaultPolicies.ASYNCHRONOUS.maxLagMillis()));
        Policy asynchronous = policy(redis, timing, fallback, "max-lag-bytes");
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
                policy(root.section("elasticsearch"), timing, Policy.LOSSLESS, "max-lag-transactions")
                        .withPromotion(promotion),
                root.oneOf("adoption", AdoptionMode.MANUAL),
                namesRebuild);
    }

    /** Reads one engine's policy. {@code distanceKey} names the lag limit in the unit of that engine's positions. */
    private static Policy policy(SettingsSection root, Timing timing, Policy defaults, String distanceKey) {
        Durability durability = root.oneOf("durability", defaults.durability());
        int millis = root.intAt(
                "max-lag-millis",
                durability == defaults.durability() ? (int) defaults.maxLagMillis() : 0,
                0,
                86_400_000);
        int transactions = root.intAt(distanceKey, 0, 0, Integer.MAX_VALUE);
        NoSyncReplicaPolicy onNoSyncReplica = root.oneOf("on-no-sync-replica", defaults.onNoSyncReplica());
        String problem = Policy.problem(durability, millis, transactions, Policy.DEFAULT_PRIORITY, distanceKey);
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

    private static Dns dns(SettingsSection section, MasterSettings local) {
        String zone = DnsNameSyntax.absolute(section.string("zone", ZONE, "a domain name"));
        String writeName = section.string(
                "write-name",
                GroupRecordPlanner.DEFAULT_WRITE_NAME,
                LABEL_WITH_GROUP,
                "a name within the zone, with {group} in it");
        String readName = section.string(
                "read-name",
                GroupRecordPlanner.DEFAULT_READ_NAME,
                LABEL_WITH_GROUP,
                "a name within the zone, with {group} in it");
        section.check(!readName.equalsIgnoreCase(writeName), "read-name", readName, "must differ from write-name");
        return new Dns(
                zone,
                // The default is not 0: resolvers that serve stale answers have been seen to cache such a record
                // forever.
                new GroupRecordPlanner(writeName, readName, section.intAt("ttl-seconds", 1, 0, 86_400)),
                section.intAt("read-max-lag-millis", DEFAULT_READ_MAX_LAG_MILLIS, 100, 86_400_000),
                section.intAt("timeout-millis", 1_000, 50, 60_000),
                section.intAt("verify-interval-millis", 30_000, 100, 3_600_000),
                switch (section.oneOf("provider", Provider.EMBEDDED)) {
                    case EMBEDDED -> EmbeddedDnsSettings.read(section, zone, local.name(), local.masters());
                    case RFC2136 -> rfc2136(section, zone);
                });
    }

    /** How the zone is written. */
    private enum Provider {
        EMBEDDED,
        RFC2136
    }

    private static @Nullable DnsSettings rfc2136(SettingsSection section, String zone) {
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
            return null;
        }
    }

    private static HostPort requireIpAddress(SettingsSection section, String key, HostPort endpoint) {
        boolean literal = endpoint.host().matches("[0-9.]+") || endpoint.host().indexOf(':') >= 0;
        section.check(literal, key, endpoint, "must be an address, not a host name");
        return literal ? endpoint : new HostPort("127.0.0.1", endpoint.port());
    }
}
