package org.haarbiter.cli.client;

import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.tls.TlsDirectory;
import org.jspecify.annotations.Nullable;

/**
 * The masters' addresses and the caller's credentials. The command line takes precedence over the environment, and the
 * environment over the settings file.
 *
 * @param masters the masters' admin addresses
 * @param ca the CA that issues the masters' certificates; null for plain HTTP
 * @param certificate the client certificate; null for none
 * @param key the certificate's key; set if and only if {@code certificate} is
 * @param tokenFile a file that contains the caller's token; null for none
 */
public record ClientConfig(
        List<HostPort> masters,
        @Nullable Path ca,
        @Nullable Path certificate,
        @Nullable Path key,
        @Nullable Path tokenFile) {

    /** The name of the single cluster if the settings define no named clusters. */
    static final String UNNAMED = "";

    /** The values from the command line; null if not given. */
    public record Options(
            @Nullable String masters,
            @Nullable Path ca,
            @Nullable Path certificate,
            @Nullable Path key,
            @Nullable Path tokenFile) {}

    /** Settings for plain HTTP, without credentials. */
    static ClientConfig plain(List<HostPort> masters) {
        return new ClientConfig(masters, null, null, null, null);
    }

    /**
     * Resolves the configured clusters, by name. There is a single unnamed cluster, unless the file has
     * {@code clusters} and neither the command line nor the environment specifies masters. The result is empty if no
     * masters are configured.
     */
    public static SortedMap<String, ClientConfig> resolve(Options options, CliEnvironment context) throws CliException {
        String envValue = context.environment().get("HA_MASTERS");
        boolean mastersGiven = options.masters() != null || (envValue != null && !envValue.isBlank());
        SortedMap<String, ClientConfig> fileConfigs = readFile(context, mastersGiven);
        ClientConfig defaults = Objects.requireNonNull(fileConfigs.get(UNNAMED));
        if (mastersGiven) {
            List<HostPort> masters = options.masters() != null
                    ? parse("--masters", options.masters())
                    : parse("HA_MASTERS", Objects.requireNonNull(envValue));
            return new TreeMap<>(Map.of(UNNAMED, defaults.withOverrides(masters, options, context.environment())));
        }
        TreeMap<String, ClientConfig> configs = new TreeMap<>();
        for (Map.Entry<String, ClientConfig> entry : fileConfigs.entrySet()) {
            ClientConfig config = entry.getValue();
            if (!config.masters().isEmpty()) {
                configs.put(entry.getKey(), config.withOverrides(config.masters(), options, context.environment()));
            }
        }
        return configs;
    }

    /** The same credentials for a single master. */
    ClientConfig onlyFor(HostPort master) {
        return new ClientConfig(List.of(master), ca, certificate, key, tokenFile);
    }

    private ClientConfig withOverrides(List<HostPort> addresses, Options options, Map<String, String> environment)
            throws CliException {
        ClientConfig config = new ClientConfig(
                addresses,
                firstConfigured(options.ca(), environment.get("HA_CA"), ca),
                firstConfigured(options.certificate(), environment.get("HA_CERT"), certificate),
                firstConfigured(options.key(), environment.get("HA_KEY"), key),
                firstConfigured(options.tokenFile(), environment.get("HA_TOKEN_FILE"), tokenFile));
        if ((config.certificate() == null) != (config.key() == null)) {
            throw new CliException(ExitCode.USAGE, "--cert and --key: one of them is missing (give both or neither)");
        }
        if (config.certificate() != null && config.ca() == null) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--cert: given without --ca (also give the CA that issues the masters' certificates)");
        }
        return config;
    }

    private static @Nullable Path firstConfigured(
            @Nullable Path option, @Nullable String envValue, @Nullable Path fileValue) {
        if (option != null) {
            return option;
        }
        return envValue != null && !envValue.isBlank() ? Path.of(envValue) : fileValue;
    }

    private static SortedMap<String, ClientConfig> readFile(CliEnvironment context, boolean mastersGiven)
            throws CliException {
        for (Path file : context.settingsFiles()) {
            if (Files.exists(file)) {
                try {
                    return SettingsReader.file(file).read(ClientConfig::from);
                } catch (SettingsException e) {
                    if (mastersGiven && e.getCause() instanceof AccessDeniedException) {
                        // On a master's host the settings name root's credentials. Other users bring their own.
                        break;
                    }
                    throw new CliException(ExitCode.USAGE, String.valueOf(e.getMessage()));
                }
            }
        }
        return new TreeMap<>(Map.of(UNNAMED, plain(List.of())));
    }

    /**
     * Reads the top-level keys as {@link #UNNAMED}, and the named clusters, which inherit unset values from the top
     * level.
     */
    public static SortedMap<String, ClientConfig> from(SettingsSection root) {
        if (root.has("tls-directory")) {
            return new TreeMap<>(Map.of(UNNAMED, ofLocalMaster(root)));
        }
        Map<String, SettingsSection> clusters = root.sectionMap("clusters");
        boolean singleCluster = !root.has("clusters") || root.has("masters");
        root.check(
                !singleCluster || clusters.isEmpty(),
                "masters",
                "given together with clusters",
                "must set only one of them");
        ClientConfig defaults =
                read(root, singleCluster ? root.hostPorts("masters", 1, 15) : List.of(), plain(List.of()));
        TreeMap<String, ClientConfig> configs = new TreeMap<>(Map.of(UNNAMED, defaults));
        clusters.forEach(
                (name, cluster) -> configs.put(name, read(cluster, cluster.hostPorts("masters", 1, 15), defaults)));
        return configs;
    }

    /** Uses the roster and the client certificate that the master on this host keeps current. */
    private static ClientConfig ofLocalMaster(SettingsSection root) {
        TlsDirectory files = new TlsDirectory(root.path("tls-directory"));
        List<HostPort> masters = files.roster().masters().values().stream()
                .map(MasterAddresses::admin)
                .toList();
        root.check(!masters.isEmpty(), "tls-directory", files.path(), "must belong to a master that has been started");
        return new ClientConfig(masters, files.ca(), files.clientCertificate(), files.clientKey(), null);
    }

    private static ClientConfig read(SettingsSection section, List<HostPort> masters, ClientConfig defaults) {
        return new ClientConfig(
                masters,
                path(section, "ca", defaults.ca()),
                path(section, "certificate", defaults.certificate()),
                path(section, "key", defaults.key()),
                path(section, "token-file", defaults.tokenFile()));
    }

    private static @Nullable Path path(SettingsSection section, String key, @Nullable Path defaultPath) {
        return section.has(key) ? section.path(key) : defaultPath;
    }

    private static List<HostPort> parse(String source, String text) throws CliException {
        List<HostPort> masters = new ArrayList<>();
        for (String part : text.split("[,\\s]+", -1)) {
            if (!part.isEmpty()) {
                try {
                    masters.add(HostPort.parse(part));
                } catch (IllegalArgumentException e) {
                    throw new CliException(ExitCode.USAGE, source + ": " + e.getMessage());
                }
            }
        }
        if (masters.isEmpty()) {
            throw new CliException(ExitCode.USAGE, source + ": '" + text + "' (must be HOST:PORT,...)");
        }
        return masters;
    }
}
