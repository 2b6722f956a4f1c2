package org.haarbiter.agent.daemon;

import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.engine.EngineContext;
import org.haarbiter.agent.engine.EngineSettings;
import org.haarbiter.common.logging.LogSettings;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.tls.PlaintextSetting;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;

/**
 * An agent's settings, read from one file.
 *
 * @param identity the member that the agent manages
 * @param masters each master's listen address for agents
 * @param stateDirectory where the agent persists the latest epoch
 * @param metrics the listen address for Prometheus; null for none
 * @param health the listen address for load balancer health checks; null for none
 * @param timing the intervals and timeouts; the same as the masters'
 * @param clientEvictionMillis how long a former primary keeps disconnecting its clients after it has become a replica;
 *     0 for never
 * @param virtualIps the addresses that the host holds while its server is the primary; empty for none
 * @param server the server's engine and connection settings
 * @param tls the TLS settings for connections to the masters; null for plaintext
 * @param log the log level and format
 */
public record AgentSettings(
        MemberIdentity identity,
        List<HostPort> masters,
        Path stateDirectory,
        @Nullable HostPort metrics,
        @Nullable HostPort health,
        Timing timing,
        int clientEvictionMillis,
        List<InetAddress> virtualIps,
        EngineSettings server,
        @Nullable TlsSettings tls,
        LogSettings log) {

    /** A JVM caches DNS lookups for 30 s by default. The rest covers the DNS update, secondary servers and the TTL. */
    private static final int DEFAULT_CLIENT_EVICTION_MILLIS = 40_000;

    private static final String VIRTUAL_IPS = "virtual-ips";

    public AgentSettings {
        masters = List.copyOf(masters);
        virtualIps = List.copyOf(virtualIps);
    }

    /**
     * Reads the file.
     *
     * @throws SettingsException listing every error
     */
    public static AgentSettings read(Path file) {
        return SettingsReader.file(file).read(AgentSettings::from);
    }

    /**
     * The errors in the text of a settings file, each as {@code KEY: ...}. They include a host that cannot hold the
     * virtual IPs.
     */
    public static List<String> errors(String yaml) {
        SettingsReader.Checked<AgentSettings> checked;
        try {
            checked = SettingsReader.text("", yaml).readLeniently(AgentSettings::from);
        } catch (SettingsException e) {
            return e.errors().stream()
                    .map(error -> error.replaceFirst("^:\\d+: ", ""))
                    .toList();
        }
        List<String> errors = new ArrayList<>(checked.errors());
        Problem problem =
                checked.settings().virtualIps().isEmpty() ? null : VirtualIpHolder.checkHost(checked.settings());
        if (problem != null) {
            errors.add(VIRTUAL_IPS + ": " + problem.message() + " " + problem.remedy());
        }
        return errors;
    }

    /** Where other hosts can read the metrics; null if they cannot. */
    @Nullable
    HostPort advertisedMetrics() {
        HostPort own = identity.agent();
        if (metrics == null || (metrics.onLoopback() && !own.onLoopback())) {
            return null;
        }
        InetAddress literal = NetUtil.createInetAddressFromIpAddressString(metrics.host());
        return literal != null && literal.isAnyLocalAddress() ? new HostPort(own.host(), metrics.port()) : metrics;
    }

    /** True if a running agent can adopt these settings: they differ at most in the status listeners and the log. */
    boolean needsNoRestartFrom(AgentSettings running) {
        return running.equals(new AgentSettings(
                identity,
                masters,
                stateDirectory,
                running.metrics,
                running.health,
                timing,
                clientEvictionMillis,
                virtualIps,
                server,
                tls,
                running.log));
    }

    static AgentSettings from(SettingsSection root) {
        HostPort address = root.hostPort("address");
        SettingsSection timingSection = root.section("timing");
        Timing configured = Timing.read(timingSection);
        SettingsSection tls = root.section("tls");
        String group = root.groupName("group");
        Path stateDirectory = root.path("state-directory");
        TlsSettings tlsSettings = TlsSettings.readForArbiter(tls, null);
        EngineKind kind = root.oneOf("engine", EngineKind.class);
        root.check(
                kind != EngineKind.REDIS_CLUSTER || address.numeric(),
                "address",
                address.toString(),
                "must be the IP address and port that the node announces, because Redis Cluster knows its nodes by IP address");

        // Read these before the server section: an engine's settings may reject the placeholder for an invalid value,
        // and no later key is then validated.
        MemberIdentity identity = new MemberIdentity(
                group,
                root.name("member"),
                root.name("site"),
                address,
                root.hostPort("agent-address"),
                root.flag("electable", true));
        List<HostPort> masters = root.hostPorts("masters", 1, 14);
        PlaintextSetting.read(
                root,
                tls.isPresent(),
                Stream.concat(Stream.of(identity.agent()), masters.stream()).toList(),
                "any host could pose as a master or as another agent");
        HostPort metrics = root.has("metrics") ? root.hostPort("metrics") : null;
        HostPort health = root.has("health") ? root.hostPort("health") : null;
        int clientEvictionMillis = root.intAt("client-eviction-millis", DEFAULT_CLIENT_EVICTION_MILLIS, 0, 3_600_000);
        List<InetAddress> virtualIps = root.has(VIRTUAL_IPS) ? readVirtualIps(root, kind, identity) : List.of();
        LogSettings log = LogSettings.read(root.section("log"));
        EngineSettings server = kind.read(
                root.section("server"),
                new EngineContext(address, configured, stateDirectory, tlsSettings, tls.isPresent()));
        Timing timing = server.minFenceBudgetMillis() == 0
                ? configured
                : configured.withFenceBudgetMillis(
                        timingSection.has("fence-budget-millis")
                                ? configured.fenceBudgetMillis()
                                : Math.max(configured.fenceBudgetMillis(), server.minFenceBudgetMillis()));
        return new AgentSettings(
                identity,
                masters,
                stateDirectory,
                metrics,
                health,
                timing,
                clientEvictionMillis,
                virtualIps,
                server,
                tlsSettings,
                log);
    }

    private static List<InetAddress> readVirtualIps(SettingsSection root, EngineKind kind, MemberIdentity identity) {
        List<String> texts = root.strings(
                VIRTUAL_IPS,
                1,
                VirtualIpStatus.MAX_ADDRESSES,
                Pattern.compile("[0-9a-fA-F.:]+"),
                "an IP address without a prefix length");
        root.check(
                kind == EngineKind.MYSQL || kind == EngineKind.MARIADB || kind == EngineKind.REDIS,
                VIRTUAL_IPS,
                texts,
                "not supported for engine " + EnumLabels.kebab(kind));
        List<InetAddress> own = Stream.of(identity.address(), identity.agent())
                .map(address -> NetUtil.createInetAddressFromIpAddressString(address.host()))
                .toList();
        List<InetAddress> addresses = new ArrayList<>();
        for (String text : texts) {
            InetAddress address = NetUtil.createInetAddressFromIpAddressString(text);
            root.check(
                    address != null
                            && !address.isAnyLocalAddress()
                            && !address.isMulticastAddress()
                            && !address.isLinkLocalAddress(),
                    VIRTUAL_IPS,
                    text,
                    "must be a unicast IP address that is not link-local");
            if (address != null) {
                root.check(
                        !own.contains(address),
                        VIRTUAL_IPS,
                        text,
                        "must differ from address and agent-address, which never move");
                root.check(!addresses.contains(address), VIRTUAL_IPS, text, "must be listed only once");
                addresses.add(address);
            }
        }
        return addresses;
    }
}
