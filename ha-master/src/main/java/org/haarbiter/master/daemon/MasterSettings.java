package org.haarbiter.master.daemon;

import java.lang.reflect.RecordComponent;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.haarbiter.common.logging.LogSettings;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsDocument;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.tls.PlaintextSetting;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.raft.JraftNode;
import org.haarbiter.master.sentinel.SentinelSettings;
import org.jspecify.annotations.Nullable;

/**
 * The settings in a master's own file. The others are {@link SharedSettings}.
 *
 * @param clusterId the arbiter cluster's ID; masters and data with another ID are rejected
 * @param name this master's name among {@code masters}
 * @param masters every voter by name, including this master
 * @param join true if this master starts with an empty log and waits to be added to a running quorum
 * @param storage where the master keeps its files
 * @param timing the intervals and timeouts
 * @param onQuorumLoss what primaries do without masters
 * @param security the TLS settings and the login of the Sentinel port
 * @param filesDirectory holds every file that a shared setting names. Only this master's own file sets it, so that an
 *     admin of the API cannot make a master run or read any other file
 * @param initial the shared settings until the log has some; the first leader logs its own
 * @param log the log level and format
 */
public record MasterSettings(
        String clusterId,
        String name,
        SortedMap<String, MasterAddresses> masters,
        boolean join,
        Storage storage,
        Timing timing,
        QuorumLossPolicy onQuorumLoss,
        Security security,
        Path filesDirectory,
        SettingsDocument initial,
        LogSettings log) {

    /** The section of the file with the shared settings of a new arbiter cluster. */
    static final String INITIAL = "initial-settings";

    public MasterSettings {
        masters = Collections.unmodifiableSortedMap(new TreeMap<>(masters));
    }

    /**
     * Where the master keeps its files.
     *
     * @param dataDirectory the directory of the Raft log and its snapshots
     * @param auditFile the audit log as JSON lines
     * @param auditMaxMegabytes the size limit of the audit log with its rotated files
     * @param backups the scheduled backups
     */
    public record Storage(Path dataDirectory, Path auditFile, int auditMaxMegabytes, Backups backups) {}

    /**
     * The settings of the scheduled backups.
     *
     * @param directory where this master writes them; created if it is missing
     * @param intervalSeconds the time between two backups; 0 for no backups
     * @param keep the number of backups that are kept, at least 1
     */
    public record Backups(Path directory, int intervalSeconds, int keep) {}

    /**
     * The TLS settings and the login of the Sentinel port.
     *
     * @param sentinelCredentials the credentials required from Redis Sentinel clients; null for none
     * @param sentinelTls true if the Sentinel port accepts only TLS, which requires {@code sentinelCredentials} and
     *     {@code tls}
     * @param tls the TLS settings for agents, Raft and the admin port; null for plaintext
     * @param allowPlaintext true if the operator allows plaintext on other addresses than loopback
     */
    public record Security(
            @Nullable Credentials sentinelCredentials,
            boolean sentinelTls,
            @Nullable TlsSettings tls,
            boolean allowPlaintext) {}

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
     * These settings with the other masters as the roster lists them. So a master that has lost its log knows that it
     * is not alone, and one that is not a voter waits to be added; neither bootstraps a second arbiter cluster.
     */
    MasterSettings withRoster(Roster roster) {
        TreeMap<String, MasterAddresses> all = new TreeMap<>(masters);
        all.values().removeIf(master -> roster.removed().containsValue(master.agents()));
        all.putAll(roster.masters());
        all.put(name, self());
        boolean waits = join || (roster.version() > 0 && !roster.masters().containsKey(name));
        return new MasterSettings(
                clusterId, name, all, waits, storage, timing, onQuorumLoss, security, filesDirectory, initial, log);
    }

    private static MasterSettings from(SettingsSection root) {
        MasterSettings settings = ownKeys(root);
        SharedSettings.KEYS.forEach(key -> root.reject(
                key,
                "is a shared setting (change it with 'hactl config set'; for a new arbiter cluster, put it in the section "
                        + INITIAL + ")"));
        // A master that gets its settings from a log must start even if a file of the initial ones has long been
        // deleted.
        if (!settings.join
                && !JraftNode.isInitialized(settings.storage.dataDirectory())
                && !settings.masters.isEmpty()) {
            var _ = SharedSettings.read(root.section(INITIAL), settings.withListedName());
        }
        return settings;
    }

    /** A wrong name is an error of its own, which must not hide those of the initial settings. */
    private MasterSettings withListedName() {
        String listed = masters.containsKey(name) ? name : masters.firstKey();
        return new MasterSettings(
                clusterId,
                listed,
                masters,
                join,
                storage,
                timing,
                onQuorumLoss,
                security,
                filesDirectory,
                initial,
                log);
    }

    /** Reads the file without validating the initial settings. */
    static MasterSettings ownKeys(SettingsSection root) {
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
        SettingsSection tls = root.section("tls");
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
                        root.intAt("audit-max-megabytes", 256, 1, 1_000_000),
                        backups(root.section("backup"), dataDirectory)),
                timing,
                root.oneOf("on-quorum-loss", QuorumLossPolicy.PEER_LEASE),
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
                                "every client that reaches a master could control all groups")),
                root.path("files-directory", "master-files"),
                root.document(INITIAL),
                LogSettings.read(root.section("log")));
    }

    private static Backups backups(SettingsSection section, Path dataDirectory) {
        return new Backups(
                section.has("directory") ? section.path("directory") : Path.of(dataDirectory.normalize() + "-backups"),
                section.intAt("interval-seconds", 3_600, 0, 604_800),
                section.intAt("keep", 48, 1, 10_000));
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
                ? new SentinelSettings(
                        clusterId, name, sentinelAddresses, security.sentinelCredentials(), security.sentinelTls())
                : null;
    }

    /**
     * The values that leases depend on, by key. They must be the same on every master, and change only with a restart.
     */
    SortedMap<String, String> leaseSettings() {
        TreeMap<String, String> values = new TreeMap<>(Map.of("on-quorum-loss", EnumLabels.kebab(onQuorumLoss)));
        for (RecordComponent component : Timing.class.getRecordComponents()) {
            try {
                values.put(
                        "timing."
                                + component
                                        .getName()
                                        .replaceAll("(?=[A-Z])", "-")
                                        .toLowerCase(Locale.ROOT),
                        String.valueOf(component.getAccessor().invoke(timing)));
            } catch (ReflectiveOperationException e) {
                throw new IllegalStateException("cannot read " + component, e);
            }
        }
        return values;
    }
}
